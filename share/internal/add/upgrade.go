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

func (a *addJob) isFirstRefreshAfterUpgrade() bool {
	how := a.previous.HowAdded()
	return a.updatedKey != 0 && how != nil && !how.ByPlace
}

// wasLeftOutBeforeUpgrade reports whether an earlier release may have left out the entry at path because of a restriction.
func (a *addJob) wasLeftOutBeforeUpgrade(path string) bool {
	old := a.previous
	if !a.isFirstRefreshAfterUpgrade() {
		return false
	}
	local, _ := filepath.Rel(a.path, path) // path is below a.path
	isNamed := slices.ContainsFunc(old.Problems, func(p report.Problem) bool {
		return p.Key == KeyRestricted && p.Path == names.Escape(filepath.ToSlash(local))
	})
	isListCut := old.ProblemCount > int64(len(old.Problems))
	return (isNamed || isListCut) && !hasPath(a.adder.Catalog, old.Key, path)
}

// keepLeftOut records that only a command may add the entry at path to a share.
func (a *addJob) keepLeftOut(path string, scope report.Scope) (*catalog.Restriction, error) {
	r := catalog.Restriction{Scope: scope, Cause: catalog.CauseLeftOut}
	earlier, err := a.adder.Catalog.RestrictionAt(path)
	if err != nil || (earlier != nil && a.leavesOut(path, *earlier)) {
		return earlier, err
	}
	return &r, a.adder.Access.RestrictPath(path, r, nil)
}
