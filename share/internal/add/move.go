package add

import (
	"context"
	"fmt"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

// AddMoved shares path with the options of old, a share whose files were moved to path. It returns report.ErrModified if path
// has other content than old, because the user has never chosen to share the other content. It returns catalog.ErrReplaced if
// path is shared already. The caller removes old.
func (ad *Adder) AddMoved(ctx context.Context, old catalog.Record, path string) (report.Share, error) {
	if old.SuspendedBy != "" {
		return report.Share{}, report.Explainf(report.ErrRefused, "it is suspended")
	}

	o, _ := OptionsOf(old) // if the options are unknown and matter, the content differs
	o.MovedFrom = old.Path
	ad.Catalog.Spellings.Add(path)
	s, _, err := ad.addPathForUser(ctx, task{path: path, options: o, movedID: old.ID})
	return s, err
}

// checkMovedSharePublishable returns an error if a job of AddMoved must not publish s.
func (a *addJob) checkMovedSharePublishable(s report.Share) error {
	if a.movedID.IsZero() {
		return nil
	}
	if s.ID != a.movedID {
		return fmt.Errorf("it has other content than the share that was moved: %w", report.ErrModified)
	}
	_, shared, err := a.adder.Catalog.ByPath(a.path)
	if err == nil && shared { // the user has added it while it was read
		return catalog.ErrReplaced
	}
	return err
}

// RestrictsMovedFiles reports whether r has limits that still apply if its files are added at another path.
func (ad *Adder) RestrictsMovedFiles(r catalog.Record) bool {
	how, _ := OptionsOf(r)
	isOpen := r.Scope.Public() && r.HeldBack == "" && r.Term.Until.IsZero() && len(how.Exclude) == 0
	return !isOpen && !ad.Access.IsPrivate(r.Scope)
}
