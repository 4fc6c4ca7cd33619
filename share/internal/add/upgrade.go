package add

import (
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Release 0.3.0 also left out files because of their bytes, and downloads because of their networks. An upgrade alone must not
// publish them, so the first refresh of such a share records them. They stay out until the user adds the directory again.

// predatesUpgrade reports whether the directory of r was last walked by such a release.
func predatesUpgrade(r *catalog.Record) bool {
	how := r.HowAdded()
	return how != nil && !how.ByPlace
}

func (g *gate) isFirstRefreshAfterUpgrade() bool {
	return g.folder.IsRefresh && predatesUpgrade(g.previous)
}

// wasLeftOutBeforeUpgrade reports whether an earlier release may have left out the entry at path because of a restriction.
func (g *gate) wasLeftOutBeforeUpgrade(path string) bool {
	old := g.previous
	if !g.isFirstRefreshAfterUpgrade() {
		return false
	}
	local, _ := filepath.Rel(g.path, path) // path is below g.path
	isNamed := slices.ContainsFunc(old.Problems, func(p report.Problem) bool {
		return p.Key == KeyRestricted && p.Path == names.Escape(filepath.ToSlash(local))
	})
	isListCut := old.ProblemCount > int64(len(old.Problems))
	return (isNamed || isListCut) && !hasPath(g.catalog, old.Key, path)
}

// keepLeftOut records that only a command may add the entry at path to a share.
func (g *gate) keepLeftOut(path string, scope report.Scope) (*catalog.Restriction, error) {
	r := catalog.Restriction{Scope: scope, Cause: catalog.CauseLeftOut}
	earlier, err := g.catalog.RestrictionAt(path)
	if err != nil || (earlier != nil && g.leavesOut(path, *earlier)) {
		return earlier, err
	}
	return &r, g.access.RestrictPath(path, r, nil)
}
