package exclusion

import (
	"cmp"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// ForWalk returns the rules in the form of package disk. The walk records in the findings what they have done.
func (r Rules) ForWalk(found *Findings) disk.Inherited {
	w := disk.Inherited{Above: r.listDirsAbove()}
	w.NoteIgnored = func(local string, isDir bool, by disk.DirAbove) {
		found.note(cause{ignoredAbove, filepath.Join(by.Dir, disk.IgnoreFile)}, local, isDir)
	}

	excluding, ended := ruleSet{}, ruleSet{}
	r.compile(excluding, movedInside, r.own)
	r.compile(excluding, excludedByShare, r.inherited...)
	r.compile(ended, onceExcluded, r.ended...)
	if len(excluding)+len(ended) == 0 && r.renamed == nil {
		return w
	}

	isRenamed := map[string]bool{}
	w.Excludes = func(local string, isDir bool) bool {
		if isDir && !isRenamed[local] { // a walk asks about a directory before its entries
			binding, over := r.renamed.find(r.findOnDisk(local))
			r.compile(excluding, excludedByShare, binding...)
			r.compile(ended, onceExcluded, over...)
			if len(binding)+len(over) > 0 {
				isRenamed[local] = true
			}
		}
		return excluding.noteFirstMatch(found, local, isDir)
	}
	w.ListPatterns = func() []disk.PatternList { return r.listPatterns(found) }
	w.NoteIncluded = func(local string, isDir bool) { ended.noteFirstMatch(found, local, isDir) }
	return w
}

// listPatterns returns the patterns of the other shares.
func (r Rules) listPatterns(found *Findings) (lists []disk.PatternList) {
	for _, e := range r.ListInherited() {
		if len(r.locate(e.Dir)) == 0 {
			continue
		}

		patterns, _ := disk.ReadPatterns(e.Patterns) // add has checked them
		note := func(local string, isDir bool) {
			found.note(cause{excludedByShare, cmp.Or(e.Share, e.Dir)}, local, isDir)
		}
		lists = append(lists, disk.PatternList{Dir: e.Dir, Patterns: patterns, Note: note})
	}
	return lists
}

// findOnDisk returns the absolute path of an entry of the walk, without the symbolic links above its root.
func (r Rules) findOnDisk(local string) string {
	return filepath.Join(r.root.Real(), filepath.FromSlash(local))
}

// listDirsAbove returns the directories from the outermost share down to the parent of the root.
func (r Rules) listDirsAbove() (dirs []disk.DirAbove) {
	isListed := map[disk.DirAbove]bool{}
	for _, e := range r.inherited {
		for _, at := range r.locate(e.Dir) {
			for next := (disk.DirAbove{Dir: e.Dir, ToRoot: at.toRoot}); next.ToRoot != ""; next = stepDown(next) {
				real := disk.DirAbove{Dir: r.spellings.Find(next.Dir).Real(), ToRoot: next.ToRoot}
				if !isListed[real] {
					dirs = append(dirs, next)
				}
				isListed[real] = true
			}
		}
	}

	slices.SortStableFunc(dirs, func(a, b disk.DirAbove) int { return cmp.Compare(len(b.ToRoot), len(a.ToRoot)) })
	return dirs
}

func stepDown(from disk.DirAbove) disk.DirAbove {
	step, rest, _ := strings.Cut(from.ToRoot, "/")
	return disk.DirAbove{Dir: filepath.Join(from.Dir, step), ToRoot: rest}
}

// ruleSet has the rules of a walk by the entries that they may match, so that an entry meets only the shares around it. A key is
// the beginning of their paths, which is empty or ends in '/', or else their name.
type ruleSet map[string][]rule

// rule is the patterns or one place of an exclusion, for the paths of a walk.
type rule struct {
	cause   cause
	matches disk.Filter
}

// compile adds exclusions to a set.
func (r Rules) compile(set ruleSet, kind causeKind, list ...catalog.Exclusion) {
	for _, e := range list {
		if len(e.Patterns)+len(e.Places) == 0 {
			continue
		}
		positions := r.locate(e.Dir)
		if len(positions) == 0 {
			continue
		}

		why := cause{kind, cmp.Or(e.Share, e.Dir)}
		matchesPattern := disk.NewFilter(e.Dir, e.Patterns)
		for _, at := range positions {
			matches := func(local string, isDir bool) bool { return matchesPattern(at.toRoot+local[len(at.fromRoot):], isDir) }
			set[at.fromRoot] = append(set[at.fromRoot], rule{why, matches})
		}

		for _, p := range e.Places {
			matches := func(local string, _ bool) bool { return isAtPlace(p, r.findOnDisk(local)) }
			set[p.Name] = append(set[p.Name], rule{why, matches})
		}
	}
}

// noteFirstMatch reports whether one of the rules matches an entry.
func (set ruleSet) noteFirstMatch(found *Findings, local string, isDir bool) bool {
	if len(set) == 0 {
		return false
	}

	for end := range len(local) {
		startsName := end == 0 || local[end-1] == '/'
		if startsName && found.noteFirstMatch(set[local[:end]], local, isDir) {
			return true
		}
	}
	return found.noteFirstMatch(set[path.Base(local)], local, isDir)
}
