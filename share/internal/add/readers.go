package add

import (
	"context"
	"os"

	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// CheckSealable returns an error that matches ErrRefused if the directory dir has an entry that the people of o.Scope must not get.
func (ad *Adder) CheckSealable(ctx context.Context, dir string, o Options) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	a := &addJob{adder: ad, path: dir, isDir: true, isForPin: true, options: o, progress: report.NewMeter(nil, report.PhaseHashing)}
	check, err := a.newEntryCheck(ctx)
	if err != nil {
		return err
	}
	a.options.Narrow = true // only now, because the user has named dir, which lifts its own restriction
	w, err := a.newWalker(root)
	if err != nil {
		return err
	}
	w.Problem, w.Meant = func(report.Problem) {}, a.checkSubdirectory
	w.Visit = func(e disk.WalkEntry) error {
		if !e.Dir {
			check(e.Local, false) // it sets a.refused; the sealing reports files that can't be read
		}
		return a.refused
	}
	if err := w.Walk(ctx); a.refused == nil {
		return err
	}
	return a.refused
}
