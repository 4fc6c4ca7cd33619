package placing

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// The old versions of a file from one day are in the directories "DATE", "DATE (2)" and so on, the oldest first. If there are too
// many, the first and the newest stay, and of the others those that were current for the longest time.
const (
	versionsMax      = 5 // for each file and day
	largeVersionsMax = 3 // the same for a file that is larger than largeSize
	largeSize        = 1 << 20

	// A file may have lastingFactor times as many versions if they were current for longer than briefLife.
	lastingFactor = 4
)

// makeOldPlace returns a free path for the old version of local, and creates its directory.
func (b *Batch) makeOldPlace(local string, own bool) (at string, err error) {
	var dir string
	if own {
		dir, err = b.findFreeDir(OwnDir, &b.ownDirs, local)
	} else {
		dir, err = b.thinOutToday(local)
	}
	if err == nil {
		at, err = b.makeOldDirs(dir, local)
	}
	if err == nil && !own {
		b.Old.Old[dir] = oldVersionTimestamp(b.Old, b.Now)
	}
	return at, disk.NoSpace(err)
}

func (b *Batch) makeOldDirs(dir, local string) (at string, err error) {
	at = oldPath(dir, local)
	b.MarkChanged(path.Dir(at))
	return at, disk.MkdirAll(b.Root, path.Dir(at), 0o700)
}

// lookAtOldPlace returns the entry at the place of local in dir, or nil. The place is not usable if a file is where one of its
// parent directories would be.
func (b *Batch) lookAtOldPlace(dir, local string) (info fs.FileInfo, usable bool, err error) {
	info, err = b.Root.Lstat(oldPath(dir, local))
	if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
		return info, err == nil, err
	}
	for parent := path.Dir(oldPath(dir, local)); parent != disk.OldDir; parent = path.Dir(parent) {
		if info, err := b.Root.Lstat(parent); err == nil {
			return nil, info.IsDir(), nil
		}
	}
	return nil, true, nil
}

// findFreeDir returns the first of the directories "NAME", "NAME (2)" and so on that has a free place for local. It begins at number,
// and raises it.
func (b *Batch) findFreeDir(name string, number *int, local string) (string, error) {
	for *number = max(*number, 1); ; *number++ {
		dir := disk.NumberedName(name, *number)
		if info, usable, err := b.lookAtOldPlace(dir, local); err != nil || (usable && info == nil) {
			return dir, err
		}
	}
}

// thinOutToday deletes those of today's versions of local that the next one makes superfluous, and returns the directory for
// that one. The remaining versions move up, so that the numbers stay in the order of time.
func (b *Batch) thinOutToday(local string) (string, error) {
	next, err := b.Root.Lstat(local)
	if err != nil {
		return "", err
	}
	dirs, kept, err := b.listVersionsOfToday(local)
	if err != nil {
		return "", err
	}
	limit := versionsMax
	if next.Size() > largeSize {
		limit = largeVersionsMax
	}
	for len(kept) >= limit {
		b.measureLives(kept, next)
		i := findShortestLived(kept)
		if kept[i].life.isLasting() && len(kept) < lastingFactor*limit {
			break
		}
		kept[i].facts.between = true
		if err := b.deleteVersion(*kept[i]); err == errStays {
			break
		} else if err != nil {
			return "", err
		}
		kept = slices.Delete(kept, i, i+1)
	}
	for i, v := range kept {
		if v.dir == dirs[i] {
			continue
		}
		at, err := b.makeOldDirs(dirs[i], local)
		if err == nil {
			err = disk.Rename(b.Root, oldPath(v.dir, local), at)
		}
		if err != nil {
			return "", err
		}
		b.Old.Old[dirs[i]] = oldVersionTimestamp(b.Old, b.Now)
	}
	return dirs[len(kept)], nil
}

// listVersionsOfToday returns today's directories that can have a version of local, at least one of them free, and the versions in them.
func (b *Batch) listVersionsOfToday(local string) (dirs []string, kept []*oldVersion, err error) {
	for number := 1; ; number++ {
		dir := disk.NumberedName(b.Now.Format(time.DateOnly), number)
		if _, exists := b.Old.Old[dir]; len(dirs) > len(kept) && len(dirs) >= versionsMax && (!exists || len(dirs) >= lastingFactor*versionsMax) {
			return dirs, kept, nil
		}
		info, usable, err := b.lookAtOldPlace(dir, local)
		if err != nil {
			return nil, nil, err
		}
		if !usable || (info != nil && !osfile.IsRegular(info)) {
			continue
		}
		dirs = append(dirs, dir)
		if info != nil {
			kept = append(kept, &oldVersion{dir: dir, local: local, info: info})
		}
	}
}

// findShortestLived returns the index of the version that was current for the shortest time, but never 0. It passes over the
// longest-lived ones.
func findShortestLived(kept []*oldVersion) (shortest int) {
	markLongestLived(kept[1:])
	shortest = 1
	for i := 2; i < len(kept); i++ {
		isShorter := kept[i].life.length() < kept[shortest].life.length()
		if kept[shortest].facts.vital || (isShorter && !kept[i].facts.vital) {
			shortest = i
		}
	}
	return shortest
}
