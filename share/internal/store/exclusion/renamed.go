package exclusion

import (
	"cmp"
	"path/filepath"
	"slices"
	"sync"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
)

// An exclusion follows its directory to another path on the same disk. Like a place, that directory is recognized by readMark.

// samplesMax is the length of Exclusion.Samples.
const samplesMax = 16

// WithMark returns e with the mark of the directory that is at its path now.
func WithMark(e catalog.Exclusion) catalog.Exclusion {
	e.Mark = readMark(spelling.Real(e.Dir))
	e.Samples = nil
	if e.Mark.Number != 0 && e.Mark.Born == 0 {
		e.Samples = readSamples(e.Dir)
	}
	return e
}

// readSamples returns nil if dir is empty, or can't be read.
func readSamples(dir string) (samples []string) {
	f, err := osfile.Open(dir)
	if err != nil {
		return nil
	}
	defer f.Close()

	names, _ := f.Readdirnames(samplesMax)
	return slices.Sorted(slices.Values(slices.DeleteFunc(names, func(name string) bool { return !utf8.ValidString(name) })))
}

// hasSample reports whether dir, which has the mark of e, also has one of its samples.
func hasSample(e catalog.Exclusion, dir string) bool {
	exists := func(name string) bool { return !disk.IsGone(filepath.Join(dir, name)) }
	return len(e.Samples) == 0 || slices.ContainsFunc(e.Samples, exists)
}

// RememberEnd records the exclusion of a share that is about to end.
func RememberEnd(c *catalog.Catalog, r catalog.Record) error {
	e, _ := OfShare(r)
	if len(e.Patterns) == 0 {
		return nil
	}
	last, err := c.LastExclusionUnder(e.Dir)
	if err != nil {
		return err
	}

	e = WithMark(e)
	hasMoved := e.Mark.Number == 0 || e.Mark != last.Mark
	if hasMoved && last.Mark.Number != 0 {
		e.Mark = last.Mark
		e.Samples = last.Samples
	}
	return c.RememberExclusion(e)
}

// renamedDirs recognizes the directories of exclusions at other paths. A nil *renamedDirs recognizes none.
type renamedDirs struct {
	catalog *catalog.Catalog
	query   Query
	kept    map[catalog.EntryMark][]catalog.Exclusion

	mu      sync.Mutex
	applied []catalog.Exclusion // guarded by mu: the binding results of find
}

// newRenamedDirs returns nil if there is nothing to recognize, which spares a walk a look at each directory.
func newRenamedDirs(c *catalog.Catalog, q Query) *renamedDirs {
	if has, err := c.HasExclusions(); !has && err == nil && len(q.Kept) == 0 {
		return nil
	}

	d := &renamedDirs{catalog: c, query: q, kept: map[catalog.EntryMark][]catalog.Exclusion{}}
	for _, e := range q.Kept {
		d.kept[e.Mark] = append(d.kept[e.Mark], e)
	}
	return d
}

// find returns the exclusions that the directory at a real path has had under other paths, each with dir as its directory.
//
// It ignores errors of the catalog, after which no record can be stored either.
func (d *renamedDirs) find(dir string) (binding, ended []catalog.Exclusion) {
	if d == nil {
		return nil, nil
	}
	mark := readMark(dir)
	if mark.Number == 0 {
		return nil, nil
	}
	moveHere := func(e catalog.Exclusion) catalog.Exclusion {
		return catalog.Exclusion{Dir: dir, Patterns: e.Patterns, Places: e.Places, Mark: mark, Samples: e.Samples, Share: cmp.Or(e.Share, e.Dir)}
	}

	for _, e := range d.kept[mark] {
		if d.hasMovedTo(e, dir) {
			binding = append(binding, moveHere(e))
		}
	}

	switch e, _ := d.catalog.LastExclusionByMark(mark); {
	case e.Dir == "" || !d.hasMovedTo(e, dir) || d.isReplaced(e, dir):
	case d.binds(e, dir):
		binding = append(binding, moveHere(e))
	default:
		ended = append(ended, moveHere(e))
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	d.applied = append(d.applied, binding...)
	return binding, ended
}

// hasMovedTo is called for a directory with the mark of e.
func (d *renamedDirs) hasMovedTo(e catalog.Exclusion, dir string) bool {
	return !d.catalog.IsSamePlace(e.Dir, dir) && hasSample(e, dir)
}

// isReplaced reports whether dir has a share of its own, or whether the query is for the successor of e.
func (d *renamedDirs) isReplaced(e catalog.Exclusion, dir string) bool {
	isQueried := func(path string) bool { return d.query.Own != nil && d.catalog.IsSamePlace(path, d.query.Dir) }
	return d.isShared(dir) || isQueried(e.Dir) || isQueried(dir)
}

// binds reports whether an exclusion still applies to its directory, which is now at dir.
func (d *renamedDirs) binds(e catalog.Exclusion, dir string) bool {
	isKept := slices.ContainsFunc(d.query.Kept, func(kept catalog.Exclusion) bool { return kept.Dir == e.Dir })
	return isKept || d.query.IsShare || d.isShared(e.Dir)
}

func (d *renamedDirs) isShared(dir string) bool {
	r, _, _ := d.catalog.StrictestShareAt(dir)
	_, ok := OfShare(r)
	return ok && (d.query.HasEnded == nil || !d.query.HasEnded(r.Term))
}

func (d *renamedDirs) listApplied() []catalog.Exclusion {
	if d == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.applied)
}

// FindEarlierPath returns the path under which the exclusion of a directory was remembered before it was moved, or "".
func FindEarlierPath(c *catalog.Catalog, dir string) string {
	d := newRenamedDirs(c, Query{})
	if d == nil {
		return ""
	}

	binding, ended := d.find(spelling.Real(dir))
	for _, e := range slices.Concat(binding, ended) {
		return e.Share
	}
	return ""
}
