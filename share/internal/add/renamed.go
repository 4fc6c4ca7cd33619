package add

import (
	"path/filepath"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
)

// A private download, and a restricted entry that a directory has left out, keep their restriction under a new name, also if
// their content changes. That needs a disk which records when a file was created.

// rememberLeftOut records which entry is at a restricted path now.
func (rs *restrictions) rememberLeftOut(path string) {
	if err := rs.catalog.PutLeftOut(path); err != nil { // only log it, because the entry is left out all the same
		rs.log.Warn("recording a restricted entry failed", "path", path, "err", err)
	}
}

// carryOverRestriction gives path the restriction of the path at which its entry was last left out, and returns it. It returns
// nil if there is none. A download keeps its restriction only if it was renamed inside the directory of the job, or if it is
// still in the directory in which it was saved.
func (g *gate) carryOverRestriction(path string) (*catalog.Restriction, error) {
	mark, ok := catalog.MarkFile(path)
	if !ok {
		return nil, nil
	}
	earlier, err := g.catalog.LeftOutAt(mark)
	if err != nil || earlier == "" || earlier == path {
		return nil, err
	}
	r, err := g.restrictionOfEntry(earlier)
	if err != nil || r == nil || !g.leavesOut(path, *r) {
		return nil, err
	}
	wasInside := g.catalog.Contains(g.path, earlier)
	savedAt, err := g.catalog.LeftOutAt(mark.In(filepath.Dir(path)))
	wasMovedIn := !wasInside && savedAt == ""
	if err != nil || (r.Cause != catalog.CauseUser && wasMovedIn) {
		return nil, err
	}
	return r, g.access.RestrictPath(path, *r, nil)
}
