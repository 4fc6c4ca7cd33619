package exclusion

import (
	"iter"
	"path/filepath"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// ListSharedDirs returns the shared directories at and above some absolute paths, as FindDoubts needs them.
func ListSharedDirs(c *catalog.Catalog, dirs []string, hasEnded func(report.Term) bool) (found []report.SharedDir, _ error) {
	c.ReadSpellings(dirs...)
	reals := map[string]bool{}
	spelled := map[string]bool{}
	for _, dir := range dirs {
		for _, form := range c.Spellings.Find(dir) {
			for at := range listUpwards(form) {
				reals[c.Spellings.Find(at).Real()] = true
			}
		}
	}

	places := map[catalog.EntryMark][]report.SharedDir{} // by their parents, without Dir
	add := func(hasEnded bool, list ...catalog.Exclusion) {
		for _, e := range list {
			found = append(found, report.SharedDir{Dir: e.Dir, Patterns: e.Patterns, HasEnded: hasEnded})
			for _, p := range e.Places {
				place := report.SharedDir{Patterns: []string{disk.MakePathPattern(p.Name)}, HasEnded: hasEnded}
				places[p.Parent] = append(places[p.Parent], place)
			}
		}
	}

	renamed := newRenamedDirs(c, Query{HasEnded: hasEnded})
	for real := range reals {
		binding, ended := renamed.find(real)
		add(false, binding...)
		add(true, ended...)
		for _, path := range c.ListSpellings(real) {
			spelled[path] = true
		}
	}

	for path := range spelled {
		r, _, err := c.ByPath(path)
		if err != nil {
			return nil, err
		}
		if e, ok := OfShare(r); ok {
			add(hasEnded(r.Term), e)
		} else if e, _ := c.LastExclusionUnder(path); len(e.Patterns) > 0 { // a damaged record counts as none
			add(true, e)
		}
	}

	if len(places) == 0 {
		return found, nil
	}
	for real := range reals {
		for _, place := range places[readMark(real)] {
			place.Dir = real
			found = append(found, place)
		}
	}
	return found, nil
}

// listUpwards yields an absolute path, and the directories above it.
func listUpwards(path string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for at, below := path, ""; at != below && yield(at); {
			at, below = filepath.Dir(at), at
		}
	}
}
