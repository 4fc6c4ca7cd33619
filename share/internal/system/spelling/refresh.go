package spelling

import (
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"
)

// Refresh notices the links that were pointed elsewhere, and the directories that were replaced by links. It looks at no plain
// file, and at the entries of a large directory only if that has changed. It skips a disk that does not respond.
func (x *Index) Refresh() {
	r := x.silent.read(func(r *reader) { x.rereadDir(r, aboveRoots) })
	if x.store(r, nil) {
		x.reload()
	}
}

// stampedFrom is the number of known entries from which the time of their directory is trusted.
const stampedFrom = 16

func (x *Index) rereadDir(r *reader, dir string) {
	count, before := x.describeDir(dir)
	var now stamp
	if count >= stampedFrom {
		r.watch.call(dir, func() { now = readStamp(dir) })
	}

	for _, path := range x.listEntries(dir, now.equals(before)) {
		switch r.readEntry(path).kind {
		case directory:
			x.rereadDir(r, path)
		case unknown:
			now = stamp{}
		}
	}
	if count >= stampedFrom {
		r.stamps[dir] = now
	}
}

func (x *Index) describeDir(path string) (entryCount int, _ stamp) {
	x.mu.RLock()
	defer x.mu.RUnlock()

	dir := x.dirs[path]
	if dir == nil {
		return 0, stamp{}
	}
	return len(dir.entries), dir.stamp
}

// listEntries returns the known entries of a directory. If that is unchanged, only those with known entries of their own matter.
func (x *Index) listEntries(path string, isUnchanged bool) []string {
	x.mu.RLock()
	defer x.mu.RUnlock()

	dir := x.dirs[path]
	if dir == nil {
		return nil
	}
	if !isUnchanged {
		return slices.Collect(maps.Keys(dir.entries))
	}
	return slices.Collect(maps.Keys(dir.branches))
}

// stamp identifies a version of a directory. The zero value equals none.
type stamp struct{ info fs.FileInfo }

// readStamp returns the zero value for a directory that may change again without getting another time.
func readStamp(dir string) stamp {
	info, err := os.Lstat(dir)
	if err != nil {
		return stamp{}
	}

	tick := 50 * time.Millisecond
	if info.ModTime().Nanosecond() == 0 {
		tick += 2 * time.Second
	}
	if time.Since(info.ModTime()) < tick {
		return stamp{}
	}
	return stamp{info}
}

func (s stamp) equals(other stamp) bool {
	if s.info == nil || other.info == nil {
		return false
	}
	return s.info.ModTime().Equal(other.info.ModTime()) && os.SameFile(s.info, other.info)
}
