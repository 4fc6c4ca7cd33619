package add

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// ListOmitted returns the first entries of the directory of r that its options and ignore files leave out. For a download,
// which has no options, it also returns the files that r lacks.
func (ad *Adder) ListOmitted(ctx context.Context, r catalog.Record) ([]string, error) {
	path := r.Path
	o, hasOptions := OptionsOf(r)
	o.Hidden = o.Hidden || !hasOptions
	root, err := os.OpenRoot(path)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	w, err := (&addJob{adder: ad, path: path, options: o, ownership: ownershipOf(r)}).newWalker(root)
	if err != nil {
		return nil, err
	}
	omitted := map[string]bool{}
	w.Omitted = func(local string) {
		if len(omitted) < report.ProblemsMax {
			omitted[local] = true
		}
	}
	w.Problem = func(p report.Problem) {
		if !hasOptions { // other shares have their own list of problems
			w.Omitted(p.Path)
		}
	}
	w.Visit = func(e disk.WalkEntry) error {
		if hasOptions || e.Dir {
			return nil
		}
		_, has, err := ad.Catalog.File(r.Key, filepath.Join(path, filepath.FromSlash(e.Local)))
		if !has {
			w.Omitted(e.Local)
		}
		return err
	}
	err = w.Walk(ctx)
	return slices.Sorted(maps.Keys(omitted)), err
}

// FindNewFile returns a file that Refresh would add to the directory of r, or "" if there is none.
func (ad *Adder) FindNewFile(ctx context.Context, r catalog.Record, o Options) (found string, _ error) {
	root, err := os.OpenRoot(r.Path)
	if err != nil {
		return "", err
	}
	defer root.Close()
	w, err := (&addJob{adder: ad, path: r.Path, options: o}).newWalker(root)
	if err != nil {
		return "", err
	}
	w.Problem = func(report.Problem) {}
	w.Visit = func(e disk.WalkEntry) error {
		if e.Dir || found != "" || WasLeftOut(r.Share, e.Local) {
			return nil
		}
		_, has, err := ad.Catalog.File(r.Key, filepath.Join(r.Path, filepath.FromSlash(e.Local)))
		if !has {
			found = e.Local
		}
		return err
	}
	err = w.Walk(ctx)
	return found, err
}

// WasLeftOut reports whether the first problems of the directory s name the entry at the path local, or a directory above it.
func WasLeftOut(s report.Share, local string) bool {
	return slices.ContainsFunc(s.Problems, func(p report.Problem) bool { return strings.HasPrefix(names.Escape(local)+"/", p.Path+"/") })
}
