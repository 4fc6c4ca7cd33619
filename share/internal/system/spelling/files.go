package spelling

import (
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// An Index does not remember plain files, because there may be millions. But a file can't be replaced by a link without a change of
// its directory, wherever the file has gone and whatever it contains now.

// RefreshFiles notices the given plain files that were replaced by links. It lists those of their directories that have changed,
// and reads the links for which isStored returns true. It skips a disk that does not respond.
func (x *Index) RefreshFiles(isStored func(path string) bool) {
	before := x.copyFileDirs()
	r := x.silent.read(func(r *reader) {
		for dir, was := range before {
			r.listLinksIfChanged(dir, x.Find(dir).Real(), was)
		}
	})
	x.Load(slices.DeleteFunc(r.links, func(link string) bool { return !isStored(link) }))

	x.mu.Lock() // only now, so that a concurrent call does not return before the links are known
	defer x.mu.Unlock()
	maps.Copy(x.fileDirs, r.stamps)
}

func (x *Index) copyFileDirs() map[string]stamp {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return maps.Clone(x.fileDirs)
}

func (x *Index) enterFileDir(dir string) {
	if _, isKnown := x.fileDirs[dir]; !isKnown {
		x.fileDirs[dir] = stamp{}
	}
}

// listLinksIfChanged adds the links in dir to r.links. If it has seen all entries, it adds the new stamp to r.stamps.
func (r *reader) listLinksIfChanged(dir, real string, was stamp) {
	if r.watch.isBelowSilent(real) {
		return
	}

	var now stamp
	r.watch.call(real, func() { now = readStamp(real) })
	if !now.equals(was) && r.listLinks(dir, real) {
		r.stamps[dir] = now
	}
}

// entriesPerCall is small enough that a large directory does not look like a silent disk.
const entriesPerCall = 256

func (r *reader) listLinks(dir, real string) (isComplete bool) {
	var f *os.File
	r.watch.call(real, func() { f, _ = osfile.Open(real + string(filepath.Separator)) }) // the separator refuses a FIFO
	if f == nil {
		return false
	}
	defer f.Close()

	for {
		var entries []fs.DirEntry
		var err error
		r.watch.call(real, func() { entries, err = f.ReadDir(entriesPerCall) })
		if len(entries) == 0 {
			return err == io.EOF
		}

		for _, e := range entries {
			if e.Type()&fs.ModeSymlink != 0 {
				r.links = append(r.links, filepath.Join(dir, e.Name()))
			}
		}
	}
}
