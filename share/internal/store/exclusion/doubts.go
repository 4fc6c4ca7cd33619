package exclusion

import (
	"iter"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
)

// A path overrules an exclusion only if a person means it. Among several paths, the shell may have made it from a wildcard.

// Doubt is one of several paths that the user may want to stay out.
type Doubt struct {
	Path   string
	Reason Reason
	// Patterns has an element for each other path that would include Path. It is the patterns that keep Path out of that directory.
	Patterns map[string][]string
}

// Reason says why a path is in doubt.
type Reason int

const (
	noDoubt Reason = iota
	// Ignored means that an ignore file covers the path.
	Ignored
	// RulesUnknown means that an ignore file above the path can't be read.
	RulesUnknown
	// BesideExclude means that the path may be a further value of an --exclude, because another path already includes it.
	BesideExclude
	// Matched means that the pattern of an --exclude matches the path.
	Matched
)

// FindDoubts judges the absolute paths of one command, whose --exclude texts were typed in workDir. It returns each path at most
// once, and none that is missing or stands alone.
//
// All ignore files above a path count here, whether or not they are part of a share, because a doubt only leads to a question.
func FindDoubts(paths, excludes []string, workDir string) (doubts []Doubt) {
	if len(paths) < 2 {
		return nil
	}

	named := readNamedPaths(paths)
	surplus := named.findSurplus(excludes, workDir)
	isMatched := disk.MatchTyped(excludes, workDir)
	for _, path := range named.unique {
		reason := named.judgeByIgnoreFiles(path)
		if reason == noDoubt && isMatched(path, named.isDir[path]) {
			reason = Matched
		}
		if reason == noDoubt && named.leadsInto(path, surplus) {
			reason = BesideExclude
		}
		if reason != noDoubt {
			doubts = append(doubts, Doubt{Path: path, Reason: reason, Patterns: named.makePatterns(path)})
		}
	}
	return doubts
}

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
					local, _ := filepath.Rel(above, form) // both are absolute
					if dir != path && !yield(dir, filepath.ToSlash(local)) {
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
		for at, below := form, ""; at != below; at, below = filepath.Dir(at), at {
			if entries[at] {
				return true
			}
		}
	}
	return false
}

func (n namedPaths) judgeByIgnoreFiles(path string) Reason {
	reason := noDoubt
	for _, form := range n.spellings.Find(path) {
		isExcluded, err := n.ignores.Excludes(form, n.isDir[path])
		switch {
		case isExcluded:
			return Ignored
		case err != nil:
			reason = RulesUnknown
		}
	}
	return reason
}

// makePatterns returns Doubt.Patterns. A directory whose own ignore files cover the path gets none, so that the user can still
// change that rule in its file.
func (n namedPaths) makePatterns(path string) map[string][]string {
	patterns := map[string][]string{}
	for dir, local := range n.listDirsAround(path) {
		isIgnored, _ := n.ignores.ExcludesFrom(dir, local, n.isDir[path]) // after an error, the pattern does no harm
		pattern := disk.MakePathPattern(local)
		if !isIgnored && !slices.Contains(patterns[dir], pattern) {
			patterns[dir] = append(patterns[dir], pattern)
		}
	}
	return patterns
}
