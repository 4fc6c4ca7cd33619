package add

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/add/backup"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/exclusion"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// ListOmitted returns the first entries of the directory of r that its options and ignore files leave out. For a download,
// which has no options, it also returns the files that r lacks.
func (ad *Adder) ListOmitted(ctx context.Context, r catalog.Record) ([]string, error) {
	f := ad.newFilter(new(newWalkTask(r)), dataDirGuard{})
	_, hasOptions := OptionsOf(r)
	f.hidden = f.hidden || !hasOptions
	applied, err := loadInherited(ad.Catalog, r)
	if err != nil {
		return nil, err
	}
	if own, ok := exclusion.OfShare(r); ok {
		applied = append(applied, own)
	}
	f.rules = exclusion.Restore(ad.Catalog, r.Path, applied)

	omitted := map[string]bool{}
	omit := func(local string) {
		if len(omitted) < report.ProblemsMax {
			omitted[local] = true
		}
	}
	err = f.walkQuietly(ctx, func(w *disk.Walker) {
		w.Omitted = omit
		if hasOptions { // it has its own list of problems, which lacks a hidden data directory
			w.Problem = func(p report.Problem) {
				if p.Key == disk.KeyDataDirectory && backup.IsLeftOutSilently(p) {
					omit(p.Path)
				}
			}
			return
		}
		w.Problem = func(p report.Problem) { omit(p.Path) }
		w.Visit = func(e disk.WalkEntry) error {
			isNew, err := ad.isNewFile(r, e)
			if isNew {
				omit(e.Local)
			}
			return err
		}
	})
	return slices.Sorted(maps.Keys(omitted)), err
}

// FindNewFile returns a file that Refresh would add to the directory of r, or "" if there is none.
func (ad *Adder) FindNewFile(ctx context.Context, r catalog.Record, o Options) (found string, _ error) {
	t := newWalkTask(r)
	t.options = o
	f := ad.newFilter(&t, dataDirGuard{})
	if err := f.loadExclusions(r); err != nil {
		return "", err
	}

	err := f.walkQuietly(ctx, func(w *disk.Walker) {
		w.Visit = func(e disk.WalkEntry) error {
			if found != "" || WasLeftOut(r.Share, e.Local) {
				return nil
			}
			isNew, err := ad.isNewFile(r, e)
			if isNew {
				found = e.Local
			}
			return err
		}
	})
	return found, err
}

func (ad *Adder) isNewFile(r catalog.Record, e disk.WalkEntry) (bool, error) {
	if e.Dir {
		return false, nil
	}
	_, has, err := ad.Catalog.File(r.Key, filepath.Join(r.Path, filepath.FromSlash(e.Local)))
	return !has, err
}

// WasLeftOut reports whether the first problems of the directory s name the entry at the path local, or a directory above it.
func WasLeftOut(s report.Share, local string) bool {
	return slices.ContainsFunc(s.Problems, func(p report.Problem) bool { return strings.HasPrefix(names.Escape(local)+"/", p.Path+"/") })
}
