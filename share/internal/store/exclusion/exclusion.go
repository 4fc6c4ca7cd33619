// Package exclusion answers: what stays out of this directory? add, send, links and pin all ask it.
//
// An exclusion belongs to its place. So the --exclude and the ignore files of a share also apply to a command for a directory
// inside that share or around it. They never apply to the path of the command itself, because the user has typed that. A record
// keeps the exclusions under which it was made, even if their share ends or drops them, because it may be for other people.
//
// A share or a link also obeys the --exclude of shares that have ended, and all ignore files above it. send and pin must not lose files
// to a rule that the user may have forgotten, so they only name what an ended share has excluded.
//
// Among several paths, the shell may have made one. FindDoubts returns those about which the user must be asked.
//
// Find collects the rules, and Rules.ForWalk gives them to a walk. Package disk has the meaning of patterns, and package access
// decides who may get the files that remain.
package exclusion

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Query describes a directory that is about to be read.
type Query struct {
	Dir string // absolute
	// Own, if set, is the exclusion of the share of Dir that is being made. It replaces the recorded one.
	Own *catalog.Exclusion
	// Kept has the exclusions under which an earlier version of the same record was made. They apply in addition.
	Kept []catalog.Exclusion
	// IsShare is true for a share and for a link, and false for an offer and a pin.
	IsShare bool
	// HasEnded reports whether a share that still has a record is never served again.
	HasEnded func(report.Term) bool
}

// Rules are the exclusions that reach one directory.
type Rules struct {
	root      spelling.Forms
	spellings *spelling.Index
	inherited []catalog.Exclusion
	ended     []catalog.Exclusion
	own       catalog.Exclusion // without patterns, which the walk applies itself
	renamed   *renamedDirs      // nil: no share has ever had a pattern
}

// Find returns the rules for a directory, as they are now.
func Find(c *catalog.Catalog, q Query) (Rules, error) {
	r := newRules(c.Spellings, q.Dir, nil)
	c.Spellings.Load(listDirs(q.Kept))

	remembered, err := c.LastExclusionsAround(q.Dir)
	if err != nil {
		return r, err
	}
	present, outer, err := r.listPresent(c, q, remembered)
	if err != nil {
		return r, err
	}

	if q.IsShare {
		outer = listOuter(c, q.Dir)
	}

	r.renamed = newRenamedDirs(c, q)
	for dir, below := r.root.Real(), ""; dir != below; dir, below = filepath.Dir(dir), dir {
		binding, ended := r.renamed.find(dir)
		present = append(present, binding...)
		remembered = append(remembered, ended...)
	}

	r.choose(q, present, remembered, outer...)
	return r, nil
}

func listDirs(list []catalog.Exclusion) (dirs []string) {
	for _, e := range list {
		dirs = append(dirs, e.Dir)
	}
	return dirs
}

// listPresent returns the exclusions of the shares around the root. Their marks are those of the remembered ones, because the
// directories may have moved. outer stands for the ignore files that the shares at and above the root obey.
func (r Rules) listPresent(c *catalog.Catalog, q Query, remembered []catalog.Exclusion) (present, outer []catalog.Exclusion, _ error) {
	marked := map[string]catalog.Exclusion{}
	for _, e := range remembered {
		marked[e.Dir] = e
	}

	records, err := c.RecordsAround(r.root[0])
	for _, record := range records {
		e, ok := OfShare(record)
		if !ok || q.HasEnded(record.Term) {
			continue
		}

		e.Mark = marked[e.Dir].Mark
		e.Samples = marked[e.Dir].Samples
		if e.Mark.Number == 0 && r.hasRules(e) {
			e = WithMark(e)
		}
		present = append(present, e)

		for _, obeyed := range record.HowAdded().Inherited {
			if c.Contains(record.Path, q.Dir) && c.Contains(obeyed.Dir, record.Path) {
				outer = append(outer, catalog.Exclusion{Dir: obeyed.Dir})
			}
		}
	}
	return present, outer, err
}

// hasRules reports whether e has patterns, or may have ignore files that a walk would not find.
func (r Rules) hasRules(e catalog.Exclusion) bool {
	return len(e.Patterns) > 0 || slices.ContainsFunc(r.locate(e.Dir), func(at position) bool { return at.toRoot != "" })
}

// Restore returns the rules under which a record was made. inherited is a result of Rules.ListInherited.
func Restore(c *catalog.Catalog, dir string, inherited []catalog.Exclusion) Rules {
	r := newRules(c.Spellings, dir, inherited)
	r.renamed = newRenamedDirs(c, Query{Dir: dir, Kept: inherited})
	return r
}

// Only returns the rules that one exclusion makes for a directory.
func Only(c *catalog.Catalog, dir string, e catalog.Exclusion) Rules {
	r := newRules(c.Spellings, dir, nil)
	r.choose(Query{Dir: dir}, []catalog.Exclusion{e}, nil)
	return r
}

func newRules(spellings *spelling.Index, dir string, inherited []catalog.Exclusion) Rules {
	spellings.Add(dir)
	spellings.Load(listDirs(inherited))
	return Rules{root: spellings.Find(dir), spellings: spellings, inherited: inherited}
}

// OfShare returns false unless the user has added r as a directory.
func OfShare(r catalog.Record) (_ catalog.Exclusion, ok bool) {
	how := r.HowAdded()
	if how == nil || r.Stage != catalog.StageLive || r.Kind != names.KindDir {
		return catalog.Exclusion{}, false
	}
	return catalog.Exclusion{Dir: r.Path, Patterns: how.Exclude, Places: how.Places}, true
}

// listOuter returns the exclusions with which the ignore files above a directory reach it.
func listOuter(c *catalog.Catalog, dir string) (list []catalog.Exclusion) {
	ignores := disk.NewIgnoresAround()
	for _, form := range c.Spellings.Find(dir) {
		if outermost := ignores.FindOutermost(filepath.Dir(form)); outermost != "" {
			c.Spellings.Add(outermost)
			list = append(list, catalog.Exclusion{Dir: outermost})
		}
	}
	return list
}

// choose takes the exclusions of the present shares, and the kept ones that say more. The others have ended, and bind only a share.
func (r *Rules) choose(q Query, present, remembered []catalog.Exclusion, outer ...catalog.Exclusion) {
	if q.Own != nil {
		r.own = catalog.Exclusion{Dir: q.Dir, Places: q.Own.Places}
	}

	hasShare := map[string]bool{}
	isOuter := func(e catalog.Exclusion) bool { return len(e.Patterns) == 0 }
	for _, e := range slices.Concat(present, slices.DeleteFunc(slices.Clone(q.Kept), isOuter)) {
		hasShare[r.spellings.Find(e.Dir).Real()] = true
	}
	for _, e := range remembered {
		isOwn := q.Own != nil && r.spellings.Find(e.Dir).IsSame(r.root) // the caller has decided what it keeps of these
		switch {
		case hasShare[r.spellings.Find(e.Dir).Real()] || isOwn:
		case q.IsShare:
			present = append(present, e)
		default:
			r.ended = append(r.ended, e)
		}
	}

	isReplaced := func(e catalog.Exclusion) bool { return q.Own != nil && e.Dir == q.Dir }
	all := slices.Concat(slices.DeleteFunc(present, isReplaced), q.Kept, outer)
	r.inherited = Merge(slices.DeleteFunc(all, func(e catalog.Exclusion) bool { return !r.hasRules(e) }))
}

// Merge sorts exclusions by their directories, and drops each one that an earlier one covers.
func Merge(lists ...[]catalog.Exclusion) (merged []catalog.Exclusion) {
	all := slices.Concat(lists...)
	slices.SortStableFunc(all, func(a, b catalog.Exclusion) int { return strings.Compare(a.Dir, b.Dir) })

	firstOfDir := 0
	for _, e := range all {
		if len(merged) > 0 && merged[firstOfDir].Dir != e.Dir {
			firstOfDir = len(merged)
		}
		if !slices.ContainsFunc(merged[firstOfDir:], func(other catalog.Exclusion) bool { return covers(other, e) }) {
			merged = append(merged, e)
		}
	}
	return merged
}

// covers reports whether a has the directory and all patterns of b.
func covers(a, b catalog.Exclusion) bool {
	isMissing := func(pattern string) bool { return !slices.Contains(a.Patterns, pattern) }
	return a.Dir == b.Dir && !slices.ContainsFunc(b.Patterns, isMissing)
}

// ListInherited returns what a record must store for Query.Kept and Restore. After a walk, that includes the exclusions of the
// directories that were moved into the root, or renamed in it.
func (r Rules) ListInherited() []catalog.Exclusion {
	return Merge(r.inherited, r.renamed.listApplied())
}

// position says where a directory is, seen from the root of a walk. Both paths end in '/' unless they are empty.
type position struct {
	toRoot   string // for a directory above the root
	fromRoot string // for one below it
}

// locate returns no position for a directory that does not overlap the root.
func (r Rules) locate(dir string) (found []position) {
	place := r.spellings.Find(dir)
	if place.IsSame(r.root) {
		return []position{{}}
	}

	for _, local := range spelling.Locate(place, r.root) {
		found = append(found, position{toRoot: filepath.ToSlash(local) + "/"})
	}
	for _, local := range spelling.Locate(r.root, place) {
		found = append(found, position{fromRoot: filepath.ToSlash(local) + "/"})
	}
	return found
}
