package exclusion

import (
	"iter"
	"os"
	"path/filepath"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
)

// namedPaths are the existing paths of one command.
type namedPaths struct {
	unique    []string // in the order of the command
	isDir     map[string]bool
	count     map[string]int      // how often an entry is named, by the result of findEntry
	dirs      map[string][]string // the directories among the paths, by each of their forms
	isTyped   map[string]bool     // the directories that contain all paths, in each form; no wildcard has chosen them
	spellings *spelling.Index
	ignores   *disk.IgnoresAround
}

func readNamedPaths(paths []string) namedPaths {
	n := namedPaths{
		isDir:     map[string]bool{},
		count:     map[string]int{},
		dirs:      map[string][]string{},
		spellings: spelling.NewIndex(),
		isTyped:   map[string]bool{},
		ignores:   disk.NewIgnoresAround(),
	}
	n.spellings.Add(paths...)
	n.ignores.IsSpared = func(dir string) bool { return n.isTyped[dir] }

	common := findCommonParent(paths)
	n.spellings.Add(common)
	for _, form := range n.spellings.Find(common) {
		for dir := range listUpwards(form) {
			n.isTyped[dir] = true
		}
	}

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

// findCommonParent returns the innermost directory above all absolute paths.
func findCommonParent(paths []string) string {
	common := filepath.Dir(paths[0])
	for _, path := range paths {
		for !disk.IsWithin(filepath.Dir(path), common) && common != filepath.Dir(common) {
			common = filepath.Dir(common)
		}
	}
	return common
}

// findEntry returns the real path of an entry. A link is an entry of its own, because a wildcard may match it and its target.
func (n namedPaths) findEntry(path string) string { return n.spellings.FindEntry(path).Real() }

// findSurplus returns the entries that may be further matches of a wildcard. Such a path follows an --exclude that names an existing
// entry, as the first match does.
func (n namedPaths) findSurplus(excludes []string, following [][]string, workDir string) map[string]bool {
	surplus := map[string]bool{}
	for i, paths := range following {
		first := spelling.Absolute(excludes[i], workDir)
		for _, path := range paths {
			if path != first && disk.IsWithin(first, path) { // a match does not contain another one, so the matches have ended
				break
			}
			if n.isFurtherMatch(path, excludes[i], workDir) {
				surplus[n.findEntry(path)] = true
			}
		}
	}
	return surplus
}

// isFurtherMatch reports whether a path that follows the text of an --exclude would make no sense as a path. Either the command
// already includes it, or it is the next file of that type, and the command would not have included the first one.
func (n namedPaths) isFurtherMatch(path, text, workDir string) bool {
	isNamed := disk.NamesEntry(text, workDir)
	for dir := range n.listDirsAround(path) {
		if isNamed || disk.NamesEntry(text, dir) {
			return true
		}
	}
	if !isNamed {
		return false
	}

	first := spelling.Absolute(text, workDir)
	isNextOfType := filepath.Dir(path) == filepath.Dir(first) && filepath.Ext(path) != "" && filepath.Ext(path) == filepath.Ext(first)
	return n.count[n.findEntry(path)] > 1 || (isNextOfType && n.count[n.findEntry(first)] == 0)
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
