package spelling

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/names"
)

// This file serves the migration to home format 2, for the records of releases that did not compare spellings.

// LoadNearbyLinks loads and returns the links to directories that lie beside the given paths, or beside their parents. A path that
// is stored only as a hash may go through one of them.
func (x *Index) LoadNearbyLinks() (found []string) {
	x.mu.RLock()
	dirs := slices.Collect(maps.Keys(x.dirs))
	x.mu.RUnlock()

	r := x.silent.read(func(r *reader) {
		for _, dir := range dirs {
			r.readLinksIn(dir)
		}
	})
	for path, e := range r.entries {
		forms, _ := resolve(path, func(step string) entry { return r.entries[step] })
		if e.kind == link && r.entries[forms.Real()].kind != file {
			found = append(found, path)
		}
	}

	x.Load(found)
	return found
}

func (r *reader) readLinksIn(dir string) {
	resolve(dir, r.readEntry)
	if r.entries[dir].kind != directory {
		return
	}

	var entries []os.DirEntry
	r.watch.call(dir, func() { entries, _ = os.ReadDir(dir) }) // it may be closed to this user
	for _, e := range entries {
		if !e.IsDir() && !e.Type().IsRegular() {
			resolve(filepath.Join(dir, e.Name()), r.readEntry)
		}
	}
}

// IgnoreCaseOfMissing treats missing paths that differ only in letter case as one place, until the caller calls restore. Their disk
// may not be mounted, and so can't be asked.
func (x *Index) IgnoreCaseOfMissing() (restore func()) {
	paths := x.listGiven()
	r := x.silent.read(func(r *reader) {
		first := map[string]string{}
		readEntry := func(path string) entry {
			if e := r.readEntry(path); e.kind != missing {
				return e
			}

			key := filepath.Join(filepath.Dir(path), names.Caseless(filepath.Base(path)))
			first[key] = cmp.Or(first[key], path)
			if first[key] != path {
				r.entries[path] = entry{miscased, first[key]}
			}
			return r.entries[path]
		}

		for _, path := range paths {
			resolve(path, readEntry)
		}
	})

	x.store(r, nil)
	return x.reload
}
