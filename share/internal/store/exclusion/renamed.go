package exclusion

import (
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
)

// renamedDirs recognizes the directory of a share at another path, where its exclusion still applies. A nil *renamedDirs
// recognizes none.
type renamedDirs struct {
	catalog *catalog.Catalog
	query   Query
}

// newRenamedDirs returns nil if there is nothing to recognize, which spares a walk a look at each directory.
func newRenamedDirs(c *catalog.Catalog, q Query) *renamedDirs {
	if has, err := c.HasExclusions(); !has && err == nil {
		return nil
	}
	return &renamedDirs{c, q}
}

// find returns the exclusion that dir has had under another path, with dir as its directory. It returns the zero value if there is
// none, or if dir has a share of its own. binds is false if the share has ended.
//
// It ignores errors of the catalog, after which no record can be stored either.
func (d *renamedDirs) find(dir string) (_ catalog.Exclusion, binds bool) {
	if d == nil {
		return catalog.Exclusion{}, false
	}
	e, _ := d.catalog.ExclusionOfRenamed(dir)
	if e.Dir == "" || e.Dir == dir || d.isShared(dir) {
		return catalog.Exclusion{}, false
	}

	isBeingReplaced := d.query.Own != nil && (e.Dir == d.query.Dir || dir == d.query.Dir)
	if isBeingReplaced {
		return catalog.Exclusion{}, false
	}

	isKept := slices.ContainsFunc(d.query.Kept, func(kept catalog.Exclusion) bool { return kept.Dir == e.Dir })
	binds = isKept || d.isShared(e.Dir)
	e.Dir = dir
	return e, binds
}

func (d *renamedDirs) isShared(dir string) bool {
	r, _, _ := d.catalog.ByPath(dir)
	_, ok := OfShare(r)
	return ok
}
