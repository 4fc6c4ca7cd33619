package add

import (
	"log/slog"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

// restrictions looks up the restrictions of paths, for all jobs. It owns the memory of the files that scans have left out, and is
// safe for concurrent use.
type restrictions struct {
	catalog  *catalog.Catalog
	access   *access.Rules
	namePeer func(peer.ID) string
	log      *slog.Logger

	omitted omittedIDs
}

// RestrictionOf returns the scope and the end with which path is shared, or the restriction that has outlived its share. It
// returns nil if there is neither.
func (rs *restrictions) RestrictionOf(path string) (*report.Scope, error) {
	r, ok, err := rs.catalog.StrictestShareAt(path)
	if err != nil {
		return nil, err
	}
	recorded, err := rs.catalog.RestrictedAt(path)
	hasLiftedNothing := r.Own && r.Kept && recorded != nil
	if !ok || hasLiftedNothing || err != nil {
		return recorded, err
	}
	scope := rs.access.PresentScope(r.Share)
	scope.Bounds = r.BoundsOfUser()
	return &scope, nil
}

// RestrictionAround is like RestrictionOf, but also considers the nearest shared directory that contains path, and a private
// download that does.
func (rs *restrictions) RestrictionAround(path string) (*report.Scope, error) {
	own, err := rs.RestrictionOf(path)
	if own != nil || err != nil {
		return own, err
	}

	for _, form := range rs.catalog.Spellings.Find(path) {
		above, err := rs.findRestrictionAbove(form)
		if err != nil {
			return nil, err
		}
		own = report.Both(own, above)
	}
	return own, nil
}

// findRestrictionAbove is RestrictionAround for the parents of one form of a path.
func (rs *restrictions) findRestrictionAbove(path string) (*report.Scope, error) {
	for dir := range parentDirs(path) {
		scope, err := rs.RestrictionOf(dir)
		if err != nil {
			return nil, err
		}
		if scope == nil {
			continue
		}
		r, _, err := rs.catalog.StrictestShareAt(dir)
		if err != nil || rs.access.IsPrivate(*scope) {
			return scope, err
		}
		if hasFiles, err := rs.catalog.HasFilesAt(r.Key, path); hasFiles || err != nil {
			return scope, err
		}
	}
	return nil, nil
}

// describeAudience returns the people of a scope, with the names of contacts, or "" if it has no limit.
func (rs *restrictions) describeAudience(scope report.Scope) string {
	if rs.access.IsPrivate(scope) {
		return rs.access.DescribeScope(scope)
	}
	if scope.Public() && !scope.Bounds.Until.IsZero() {
		return limitedTime
	}
	if scope.Public() {
		return ""
	}
	if !scope.Bounds.Until.IsZero() {
		return scope.WhoNamed(rs.namePeer) + ", for a limited time"
	}
	return scope.WhoNamed(rs.namePeer)
}

// hasRestrictedShare reports whether the user shares anything with fewer people than everybody.
func (rs *restrictions) hasRestrictedShare() (bool, error) {
	for r, err := range rs.catalog.Shares() {
		if err != nil || (r.Own && !r.Scope.Public() && !r.Kept) {
			return true, err
		}
	}
	return false, nil
}

func (rs *restrictions) privateScope() report.Scope { return report.Scope{To: rs.access.Node.ID()} }
