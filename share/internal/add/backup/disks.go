package backup

import (
	"encoding/json"
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/names"
)

// A disk that is not mounted leaves an ordinary directory, so this device remembers where it has seen disks. Files in such a
// directory are pinned as usual, beside those that are carried over.

// DisksFile is in the data directory. It has the mount points inside each pinned folder, by the folder's real path.
const DisksFile = "pin-disks.json"

const disksBytesMax = 16 << 20

var errNotMounted = errors.New("its disk is not mounted; if that disk is gone for good, rename or delete this folder")

// innerDisks are the disks inside the folder of one reading. Their paths are local.
type innerDisks struct {
	folder string // its real path; empty for a single file
	system disk.InnerMounts
	before []string
	now    []string // also those that are not mounted

	away    []names.Path
	present map[names.Path]names.Kind // what the walk has visited below away, with the directories above it
}

func (b *Backups) loadDisks(folder, movedFrom string) innerDisks {
	d := innerDisks{folder: spelling.Real(folder), system: b.Mounts.ListBelow(folder), present: map[names.Path]names.Kind{}}

	b.disksMu.Lock()
	defer b.disksMu.Unlock()
	all := b.readDisksFile()
	d.before = all[d.folder]
	if d.before == nil && movedFrom != "" {
		d.before = all[spelling.Real(movedFrom)]
	}
	return d
}

func (b *Backups) readDisksFile() map[string][]string {
	all, _ := osfile.LoadJSON[map[string][]string](filepath.Join(b.Home, DisksFile), disksBytesMax) // status reports a damaged file
	return all
}

// noteDirectory is disk.Walker.Directory.
func (r *Reading) noteDirectory(e disk.UnreadableEntry, isOnOtherDevice bool) {
	d := &r.disks
	isMounted := isOnOtherDevice
	if d.system.Listed {
		isMounted = d.system.Mounted[e.Local]
	}

	switch {
	case isMounted:
		d.now = append(d.now, e.Local)
	case slices.Contains(d.before, e.Local):
		d.away = append(d.away, e.Path)
		e.Why = errNotMounted
		r.addHole(&hole{UnreadableEntry: e})
	}
}

func (d *innerDisks) notePresent(e disk.WalkEntry) {
	isBelow := func(dir names.Path) bool { return strings.HasPrefix(string(e.Path), string(dir)+"/") }
	if !slices.ContainsFunc(d.away, isBelow) {
		return
	}

	d.present[e.Path] = names.KindFile
	if e.Dir {
		d.present[e.Path] = names.KindDir
	}
	for dir := parentOf(e.Path); dir != ""; dir = parentOf(dir) {
		d.present[dir] = names.KindDir
	}
}

// isInTheWay reports whether the folder has something else now where an earlier version has e.
func (d *innerDisks) isInTheWay(e names.Entry) bool {
	if d.present[e.Path] != "" || (e.Kind == names.KindDir && slices.Contains(d.away, e.Path)) {
		return true
	}
	for dir := parentOf(e.Path); dir != "" && len(d.present) > 0; dir = parentOf(dir) {
		if d.present[dir] == names.KindFile {
			return true
		}
	}
	return false
}

// hasMovedIn reports whether h is a former mount point that has all files of its disk by now. It is then forgotten.
func (d *innerDisks) hasMovedIn(h *hole, found finds) bool {
	hasAll := h.Why == errNotMounted && d.present[h.Path] != "" && found.isKnown && len(found.gaps) == 0
	if hasAll {
		d.before = slices.DeleteFunc(slices.Clone(d.before), func(local string) bool { return local == h.Local })
	}
	return hasAll
}

// saveDisks remembers the disks that are mounted, and those at or below the holes. An error must not fail the pin.
func (r *Reading) saveDisks() {
	d := &r.disks
	if d.folder == "" {
		return
	}
	for _, local := range d.before {
		if slices.ContainsFunc(r.holes, func(h *hole) bool { return strings.HasPrefix(local+"/", h.Local+"/") }) {
			d.now = append(d.now, local)
		}
	}
	slices.Sort(d.now)
	d.now = slices.Compact(d.now)

	b := r.backups
	b.disksMu.Lock()
	defer b.disksMu.Unlock()
	all := b.readDisksFile()
	if slices.Equal(all[d.folder], d.now) {
		return
	}

	if all == nil {
		all = map[string][]string{}
	}
	all[d.folder] = d.now
	if len(d.now) == 0 {
		delete(all, d.folder)
	}
	if text, err := json.Marshal(all); err == nil {
		osfile.WriteFile(filepath.Join(b.Home, DisksFile), text)
	}
}
