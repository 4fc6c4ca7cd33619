// Package exclusion answers: what stays out of this directory? add, send, links and pin all ask it.
//
// An exclusion belongs to its path. So the --exclude and the ignore files of a share also apply to a command for a directory
// inside that share or around it. They never apply to the path of the command itself, because the user has typed that. A record
// keeps the exclusions under which it was made, even if their share ends or drops them, because it may be for other people. A new
// command only names those of a share that has ended.
//
// Find collects the rules, and Rules.ForWalk gives them to a walk. Package disk has the meaning of patterns, and package access
// decides who may get the files that remain.
package exclusion

import (
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// Query describes a directory that is about to be read.
type Query struct {
	Dir string // absolute
	// Own, if set, is the exclusion of the share of Dir that is being made. It replaces the recorded one.
	Own *catalog.Exclusion
	// Kept has the exclusions under which an earlier version of the same record was made. They apply in addition.
	Kept []catalog.Exclusion
}

// Rules are the exclusions that reach one directory.
type Rules struct {
	spellings []string // of the directory: as it was typed, and without symbolic links
	inherited []catalog.Exclusion
	ended     []catalog.Exclusion
	own       catalog.Exclusion // without patterns, which the walk applies itself
	renamed   *renamedDirs      // nil: no share has ever had a pattern
}

// Find returns the rules for a directory, as they are now.
func Find(c *catalog.Catalog, q Query) (Rules, error) {
	r := newRules(q.Dir, nil)
	var present, ended []catalog.Exclusion
	for _, dir := range r.spellings {
		records, err := c.RecordsAround(dir)
		if err != nil {
			return r, err
		}
		for _, record := range records {
			if e, ok := OfShare(record); ok {
				present = append(present, e)
			}
		}

		more, err := c.LastExclusionsAround(dir)
		if err != nil {
			return r, err
		}
		ended = append(ended, more...)
	}

	r.renamed = newRenamedDirs(c, q)
	for dir, below := r.findOnDisk("."), ""; dir != below; dir, below = filepath.Dir(dir), dir {
		switch e, binds := r.renamed.find(dir); {
		case e.Dir == "":
		case binds:
			present = append(present, e)
		default:
			ended = append(ended, e)
		}
	}

	r.choose(q, present, ended)
	return r, nil
}

// Restore returns the rules under which a record was made. inherited is a result of Rules.ListInherited.
func Restore(c *catalog.Catalog, dir string, inherited []catalog.Exclusion) Rules {
	r := newRules(dir, inherited)
	r.renamed = newRenamedDirs(c, Query{Dir: dir, Kept: inherited})
	return r
}

func newRules(dir string, inherited []catalog.Exclusion) Rules {
	return Rules{spellings: slices.Compact([]string{dir, disk.ResolveExistingLinks(dir)}), inherited: inherited}
}

// OfShare returns false unless the user has added r as a directory.
func OfShare(r catalog.Record) (_ catalog.Exclusion, ok bool) {
	how := r.HowAdded()
	if how == nil || r.Stage != catalog.StageLive || r.Kind != names.KindDir {
		return catalog.Exclusion{}, false
	}
	return catalog.Exclusion{Dir: r.Path, Patterns: how.Exclude, Places: how.Places}, true
}

// choose takes the exclusions of the present shares, and the kept ones that say more. The others have ended.
func (r *Rules) choose(q Query, present, ended []catalog.Exclusion) {
	if q.Own != nil {
		r.own = catalog.Exclusion{Dir: q.Dir, Places: q.Own.Places}
	}

	for _, e := range slices.Concat(present, q.Kept) {
		isReplaced := q.Own != nil && e.Dir == q.Dir
		hasIgnoreFilesAbove := r.locate(e.Dir).toRoot != ""
		isCovered := slices.ContainsFunc(r.inherited, func(other catalog.Exclusion) bool { return covers(other, e) })
		if !isReplaced && !isCovered && (len(e.Patterns) > 0 || hasIgnoreFilesAbove) {
			r.inherited = append(r.inherited, e)
		}
	}
	slices.SortStableFunc(r.inherited, func(a, b catalog.Exclusion) int { return strings.Compare(a.Dir, b.Dir) })

	for _, e := range ended {
		isSame := func(other catalog.Exclusion) bool { return other.Dir == e.Dir }
		if !slices.ContainsFunc(present, isSame) && !slices.ContainsFunc(q.Kept, isSame) {
			r.ended = append(r.ended, e)
		}
	}
}

// covers reports whether a has the directory and all patterns of b.
func covers(a, b catalog.Exclusion) bool {
	isMissing := func(pattern string) bool { return !slices.Contains(a.Patterns, pattern) }
	return a.Dir == b.Dir && !slices.ContainsFunc(b.Patterns, isMissing)
}

// ListInherited returns what a record must store for Query.Kept and Restore.
func (r Rules) ListInherited() []catalog.Exclusion { return r.inherited }

// position says where a directory is, seen from the root of a walk. Both paths end in '/' unless they are empty.
type position struct {
	toRoot   string // for a directory above the root
	fromRoot string // for one below it
	isApart  bool
}

func (r Rules) locate(dir string) position {
	for _, root := range r.spellings {
		if local, ok := findInside(dir, root); ok {
			return position{toRoot: local}
		}
		if local, ok := findInside(root, dir); ok {
			return position{fromRoot: local}
		}
	}
	return position{isApart: true}
}

// findInside returns the path from dir to inner, which ends in '/', or "" if they are the same.
func findInside(dir, inner string) (local string, ok bool) {
	local, err := filepath.Rel(dir, inner)
	switch {
	case err != nil || !filepath.IsLocal(local):
		return "", false
	case local == ".":
		return "", true
	}
	return filepath.ToSlash(local) + "/", true
}

// ForWalk returns the rules in the form of package disk. The walk records in the findings what they have done.
func (r Rules) ForWalk(found *Findings) disk.Inherited {
	w := disk.Inherited{Above: r.listDirsAbove()}
	w.NoteIgnored = func(local string, isDir bool, by disk.DirAbove) {
		found.note(cause{ignoredAbove, filepath.Join(by.Dir, disk.IgnoreFile)}, local, isDir)
	}

	excluding := slices.Concat(r.compile(movedInside, r.own), r.compile(excludedByShare, r.inherited...))
	ended := r.compile(onceExcluded, r.ended...)
	if len(excluding)+len(ended) == 0 && r.renamed == nil {
		return w
	}

	isRenamed := map[string]bool{}
	w.Excludes = func(local string, isDir bool) bool {
		if isDir && !isRenamed[local] { // a walk asks about a directory before its entries
			switch e, binds := r.renamed.find(r.findOnDisk(local)); {
			case e.Dir == "":
			case binds:
				isRenamed[local] = true
				excluding = append(excluding, r.compile(excludedByShare, e)...)
			default:
				isRenamed[local] = true
				ended = append(ended, r.compile(onceExcluded, e)...)
			}
		}
		return found.noteFirstMatch(excluding, local, isDir)
	}
	w.NoteIncluded = func(local string, isDir bool) { found.noteFirstMatch(ended, local, isDir) }
	return w
}

// findOnDisk returns the absolute path of an entry of the walk, without the symbolic links above its root.
func (r Rules) findOnDisk(local string) string {
	return filepath.Join(r.spellings[len(r.spellings)-1], filepath.FromSlash(local))
}

// listDirsAbove returns the directories from the outermost share down to the parent of the root.
func (r Rules) listDirsAbove() (dirs []disk.DirAbove) {
	var next disk.DirAbove
	for _, e := range r.inherited {
		if toRoot := r.locate(e.Dir).toRoot; len(toRoot) > len(next.ToRoot) {
			next = disk.DirAbove{Dir: e.Dir, ToRoot: toRoot}
		}
	}

	for next.ToRoot != "" {
		dirs = append(dirs, next)
		step, rest, _ := strings.Cut(next.ToRoot, "/")
		next = disk.DirAbove{Dir: filepath.Join(next.Dir, step), ToRoot: rest}
	}
	return dirs
}

// rule is one exclusion, for the paths of a walk.
type rule struct {
	cause   cause
	matches disk.Filter
}

func (r Rules) compile(kind causeKind, list ...catalog.Exclusion) (rules []rule) {
	for _, e := range list {
		at := r.locate(e.Dir)
		if at.isApart || len(e.Patterns)+len(e.Places) == 0 {
			continue
		}

		matchesPattern := disk.NewFilter(e.Dir, e.Patterns)
		matches := func(local string, isDir bool) bool {
			inner, isInside := strings.CutPrefix(local, at.fromRoot)
			if isInside && matchesPattern(at.toRoot+inner, isDir) {
				return true
			}
			return slices.ContainsFunc(e.Places, func(p catalog.Place) bool {
				return p.Name == path.Base(local) && isAtPlace(p, r.findOnDisk(local))
			})
		}
		rules = append(rules, rule{cause{kind, e.Dir}, matches})
	}
	return rules
}
