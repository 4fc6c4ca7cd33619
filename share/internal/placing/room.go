package placing

import (
	"cmp"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
)

const (
	// RecentFor is how long the user may need to notice that a file was replaced.
	RecentFor = 24 * time.Hour
	// reserveMax is the free space that old versions leave for other programs.
	reserveMax = 1 << 30
)

// SpareBytes is the space that a download needs in addition to the size of its files, for example for directories. Only
// simulations change it, because their disks are tiny.
var SpareBytes int64 = 4 << 20

// SumTargets returns the total size of the targets.
func (b *Batch) SumTargets() (size int64) {
	for _, t := range b.Targets {
		size += t.Entry.Size
	}
	return size
}

// MakeRoom deletes old versions if a download of this size needs their space; see listDispensable. It deletes nothing if the space
// would not be enough anyway.
func (b *Batch) MakeRoom(need int64, ageMin time.Duration) {
	free := disk.FreeSpace(b.Root.Name())
	lack := need + need/64 + SpareBytes - free
	if free < 0 || lack <= 0 {
		return
	}
	if dispensable := b.listDispensable(b.listExpiring(), ageMin); sumSizes(dispensable) >= lack {
		b.deleteVersions(dispensable, lack)
	}
}

// LeaveRoom deletes old versions before the disk is full. It keeps reserveMax free, or half the size of the old versions if that
// is less. So a few small ones survive when something else fills the disk.
func LeaveRoom(old *catalog.OldVersions, root *os.Root) {
	free := disk.FreeSpace(root.Name())
	if free < 0 || free >= reserveMax {
		return
	}
	b := &Batch{Root: root, Old: old}
	all := b.listExpiring()
	b.deleteVersions(b.listDispensable(all, RecentFor), min(sumSizes(all)/2-SpareBytes, reserveMax)-free)
}

// MeasureOld returns the total size of the old versions, including the user's own files.
func MeasureOld(root *os.Root) (size int64) {
	for _, dir := range disk.NamesIn(root, disk.OldDir) {
		if !strings.HasPrefix(dir, ".") {
			walkOld(root, dir, func(v oldVersion) { size += v.info.Size() })
		}
	}
	return size
}

// walkOld visits the files in a directory of disk.OldDir that can be read.
func walkOld(root *os.Root, dir string, visit func(oldVersion)) {
	in, err := root.OpenRoot(path.Join(disk.OldDir, dir))
	if err != nil {
		return
	}
	defer in.Close()
	fs.WalkDir(in.FS(), ".", func(local string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			if info, err := d.Info(); err == nil {
				visit(oldVersion{dir, local, info})
			}
		}
		return nil
	})
}

// listExpiring returns the old versions that are not the user's own files, by their day and number.
func (b *Batch) listExpiring() (all []oldVersion) {
	for _, dir := range slices.SortedFunc(maps.Keys(b.Old.Old), func(a, b string) int {
		return cmp.Or(cmp.Compare(dayOfDir(a), dayOfDir(b)), cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	}) {
		walkOld(b.Root, dir, func(v oldVersion) { all = append(all, v) })
	}
	return all
}

func dayOfDir(dir string) string { return dir[:min(len(dir), len(time.DateOnly))] }

// listDispensable returns the versions that may give way, in this order:
//  1. those between the first and the newest version of a file on one day, except the last lasting one, which an undo would need;
//  2. those that are older than ageMin, the oldest first;
//  3. the newest one of a target, unless it is also the first of its day, because a newer one is about to follow.
func (b *Batch) listDispensable(all []oldVersion, ageMin time.Duration) []oldVersion {
	type fileAndDay struct{ local, day string }
	first, newest, targets := map[fileAndDay]string{}, map[fileAndDay]string{}, map[string]bool{}
	previous, lasting := map[string]oldVersion{}, map[string]string{}
	for _, v := range all {
		if before, has := previous[v.local]; has && v.info.ModTime().Sub(before.info.ModTime()).Abs() > briefLife {
			lasting[v.local] = before.dir
		}
		previous[v.local] = v
		key := fileAndDay{v.local, dayOfDir(v.dir)}
		first[key], newest[key] = cmp.Or(first[key], v.dir), v.dir
	}
	for _, t := range b.Targets {
		targets[t.Local] = true
	}
	var between, aged, superseded []oldVersion
	for _, v := range all {
		switch key := (fileAndDay{v.local, dayOfDir(v.dir)}); {
		case v.dir != first[key] && v.dir != newest[key] && v.dir != lasting[v.local]:
			between = append(between, v)
		case ageMin == 0 || b.Old.Clock.Sub(b.Old.Old[v.dir]) >= ageMin:
			aged = append(aged, v)
		case v.dir != first[key] && v.dir == newest[key] && targets[v.local]:
			superseded = append(superseded, v)
		}
	}
	slices.SortStableFunc(aged, func(v, w oldVersion) int { return b.Old.Old[v.dir].Compare(b.Old.Old[w.dir]) })
	return slices.Concat(between, aged, superseded)
}

func sumSizes(versions []oldVersion) (size int64) {
	for _, v := range versions {
		size += v.info.Size()
	}
	return size
}

// deleteVersions deletes the first of the versions that together have the size lack, and the directories that become empty.
func (b *Batch) deleteVersions(versions []oldVersion, lack int64) {
	for _, v := range versions {
		if lack <= 0 {
			return
		}
		if disk.Remove(b.Root, oldPath(v.dir, v.local)) != nil {
			continue
		}
		lack -= v.info.Size()
		for dir := path.Dir(v.local); disk.RemoveDir(b.Root, oldPath(v.dir, dir)) == nil; dir = path.Dir(dir) {
			if dir == "." {
				delete(b.Old.Old, v.dir)
				break
			}
		}
	}
}
