package exclusion

import (
	"iter"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
)

// namedPaths are the existing paths of one command.
type namedPaths struct {
	unique    []string // in the order of the command
	isDir     map[string]bool
	count     map[string]int      // how often an entry is named, by the result of findEntry
	dirs      map[string][]string // the directories among the paths, by each of their forms
	spellings *spelling.Index
	ignores   *disk.IgnoresAround
}

func readNamedPaths(paths []string) namedPaths {
	n := namedPaths{
		isDir:     map[string]bool{},
		count:     map[string]int{},
		dirs:      map[string][]string{},
		spellings: spelling.NewIndex(),
		ignores:   disk.NewIgnoresAround(),
	}
	n.spellings.Add(paths...)

	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil { // the command reports it
			continue
		}

		n.count[n.findEntry(path)]++
		if _, isListed := n.isDir[path]; isListed {
			continue
		}

		n.unique = append(n.unique, path)
		n.isDir[path] = info.IsDir()
		if info.IsDir() {
			for _, form := range n.spellings.Find(path) {
				n.dirs[form] = append(n.dirs[form], path)
			}
		}
	}
	return n
}

// findEntry returns the real path of an entry. A link is an entry of its own, because a wildcard may match it and its target.
func (n namedPaths) findEntry(path string) string { return n.spellings.FindEntry(path).Real() }

// findSurplus returns the entries that repeat or lie inside another path. It returns none unless an --exclude names an existing
// entry, as the first match of a wildcard does.
func (n namedPaths) findSurplus(excludes []string, workDir string) map[string]bool {
	if len(excludes) == 0 {
		return nil
	}

	surplus := map[string]bool{}
	bases := map[string]bool{workDir: true}
	for _, path := range n.unique {
		entry := n.findEntry(path)
		if n.count[entry] > 1 {
			surplus[entry] = true
		}
		for dir := range n.listDirsAround(path) {
			surplus[entry] = true
			bases[dir] = true
		}
	}

	for base := range bases {
		if slices.ContainsFunc(excludes, func(text string) bool { return disk.NamesEntry(text, base) }) {
			return surplus
		}
	}
	return nil
}

// listDirsAround yields the other paths that contain a path, each with the way from there, which has '/'.
func (n namedPaths) listDirsAround(path string) iter.Seq2[string, string] {
	return func(yield func(dir, local string) bool) {
		for _, form := range n.spellings.FindEntry(path) {
			for above, below := filepath.Dir(form), form; above != below; above, below = filepath.Dir(above), above {
				for _, dir := range n.dirs[above] {
					if dir != path && !yield(dir, makeLocal(above, form)) {
						return
					}
				}
			}
		}
	}
}

// leadsInto reports whether a path is one of the entries, or a link to a place at or below one.
func (n namedPaths) leadsInto(path string, entries map[string]bool) bool {
	for _, form := range n.spellings.Find(path) {
		for at := range listUpwards(form) {
			if entries[at] {
				return true
			}
		}
	}
	return false
}
