package add

import (
	"context"
	"path/filepath"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// NewReaderCheck is like NewEntryCheck, for a sealed pin that the people of the scope readers can open.
func (ad *Adder) NewReaderCheck(ctx context.Context, dir string, readers report.Scope) (func(local string, isDir bool) error, error) {
	a := &addJob{adder: ad, path: dir, isDir: true, isForPin: true, isSealed: true, options: Options{Scope: readers}, progress: report.NewMeter(nil, report.PhaseHashing)}
	return a.newEntryCheck(ctx)
}

// mayReseal reports whether the job seals the next version of the pin that a file was restored from, or one for the same readers.
// r may be nil.
func (a *addJob) mayReseal(r *catalog.Restored) bool {
	if r == nil || !a.isSealed {
		return false
	}
	name, _ := names.ParseName(filepath.Base(a.path)) // an invalid name can't be pinned
	return name.Lookup() == r.From.Name.Lookup() || !a.options.Scope.Wider(r.From.Readers)
}

// mayResealAt reports whether the job may ignore the recorded restriction of path.
func (a *addJob) mayResealAt(path string) bool {
	if !a.isSealed {
		return false
	}
	r, _ := a.adder.Catalog.RestoredAt(path) // nil after an error
	return a.mayReseal(r)
}

// findRestoreRestriction returns the restriction that a restored file or its copy has for the job, or nil.
func (a *addJob) findRestoreRestriction(file disk.Identity, id content.ID) (*report.Scope, error) {
	r, err := a.adder.Catalog.RestoredFile(file)
	if r == nil && err == nil {
		r, err = a.adder.Catalog.RestoredCopy(file, id)
	}
	if r == nil || a.mayReseal(r) {
		return nil, err
	}
	return &r.Scope, nil
}

// liftRestoreRestriction is called when the user has shared a single file. It returns the restriction that it had, or nil.
func (a *addJob) liftRestoreRestriction(s report.Share) *report.Scope {
	info, err := disk.Stat(s.Path)
	if err != nil || a.isDir {
		return nil
	}
	file := disk.IdentityOf(info)
	known, _ := a.findRestoreRestriction(file, s.ID) // after an error, the restriction stays
	if known == nil || !s.Scope.Wider(*known) {
		return nil
	}
	if err := a.adder.Catalog.UnrestrictRestored(file); err != nil {
		a.adder.Log.Warn("removing the restriction of a restored file failed", "path", s.Path, "err", err)
	}
	return known
}
