package add

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/exclusion"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file connects a job with package exclusion, which decides what stays out of its directory.

// exclusions is the part of a job that loadExclusions sets.
type exclusions struct {
	rules    exclusion.Rules
	places   []catalog.Place // of the job's own patterns
	findings exclusion.Findings
}

// loadExclusions needs a.previous.
func (a *addJob) loadExclusions() (err error) {
	q := exclusion.Query{Dir: a.path}
	isNewShare := a.owner.IsZero() && a.updatedKey == 0
	if !isNewShare {
		q.Kept = listInherited(a.previous)
	}

	isComparison := !a.owner.IsZero() && a.updatedKey != 0 // it asks whether the user has changed a file, not a rule
	if isComparison {
		a.rules = exclusion.Restore(a.adder.Catalog, a.path, q.Kept)
		return nil
	}

	if a.owner.IsZero() {
		earlier, err := a.adder.FindOwnExclusion(cmp.Or(a.options.MovedFrom, a.path))
		if err != nil {
			return err
		}
		q.Own = &catalog.Exclusion{Dir: a.path, Patterns: a.options.Exclude, Places: earlier.Places}
		a.places = exclusion.UpdatePlaces(*q.Own)
		q.Own.Places = a.places
	}
	a.rules, err = exclusion.Find(a.adder.Catalog, q)
	return err
}

// listInherited returns the exclusions of other shares under which r was made.
func listInherited(r catalog.Record) []catalog.Exclusion {
	how := r.HowAdded()
	switch {
	case how == nil:
		return nil
	case len(how.ExcludedByShare) > 0:
		return []catalog.Exclusion{{Dir: r.Path, Patterns: how.ExcludedByShare}}
	}
	return how.Inherited
}

// FindOwnExclusion returns what the share of dir excludes, or what its last one has excluded.
func (ad *Adder) FindOwnExclusion(dir string) (catalog.Exclusion, error) {
	r, _, err := ad.Catalog.ByPath(dir)
	if e, ok := exclusion.OfShare(r); ok || err != nil {
		return e, err
	}

	ended, err := ad.Catalog.LastExclusionsAround(dir)
	for _, e := range ended {
		if e.Dir == dir {
			return e, nil
		}
	}
	return catalog.Exclusion{}, err
}

// rememberExclusion is called before r ends, because release 0.4.0 may have added it.
func (ad *Adder) rememberExclusion(r catalog.Record) error {
	if e, _ := exclusion.OfShare(r); len(e.Patterns) > 0 {
		return ad.Catalog.RememberExclusion(e)
	}
	return nil
}

// rememberOwnExclusion is called when the job has published its share.
func (a *addJob) rememberOwnExclusion() {
	c := a.adder.Catalog
	var err error
	switch {
	case !a.isDir:
	case len(a.options.Exclude) > 0:
		err = c.RememberExclusion(catalog.Exclusion{Dir: a.path, Patterns: a.options.Exclude, Places: a.places})
	default:
		err = c.ForgetExclusion(a.path)
	}

	if err != nil { // only log it, because the path is already shared
		a.adder.Log.Warn("recording the exclusions of a share failed", "path", a.path, "err", err)
	}
}

// hasRecordedExclusions reports whether how has the exclusions that the job has found.
func (a *addJob) hasRecordedExclusions(how *catalog.HowAdded) bool {
	return how == nil || (slices.Equal(how.Places, a.places) && reflect.DeepEqual(how.Inherited, a.rules.ListInherited()))
}

func (a *addJob) recordExclusions(how *catalog.HowAdded) {
	how.Places = a.places
	how.Inherited = a.rules.ListInherited()
	how.ExcludedByShare = nil
}

// warnOfFindings is called after a complete walk.
func (a *addJob) warnOfFindings() {
	for _, m := range a.findings.Describe() {
		a.warn(m)
	}
}

// notePrivateDownload is called for an entry that the job includes in spite of its restriction. If the user has named a private
// directory, its entries are no surprise.
func (a *addJob) notePrivateDownload(path string, r catalog.Restriction) {
	rules := a.adder.Access
	isPrivate := r.Cause == catalog.CauseDownload && rules.IsPrivate(r.Scope)
	isNamed := path == a.path || (a.lifted != nil && rules.IsPrivate(*a.lifted))
	if !isPrivate || isNamed {
		return
	}

	info, err := os.Stat(path)
	local := strings.TrimPrefix(strings.TrimPrefix(path, a.path), string(filepath.Separator))
	a.findings.NotePrivateDownload(filepath.ToSlash(local), err == nil && info.IsDir())
}

// applyExclusionsToOthers takes what the share of the job excludes out of the shares, offers and links at, above and below it.
// A pin keeps its version.
func (a *addJob) applyExclusionsToOthers(ctx context.Context) {
	hasRules := len(a.options.Exclude) > 0 || (a.ignores != nil && len(a.ignores.Sizes) > 0)
	if !a.isDir || !hasRules {
		return
	}

	around, err := a.adder.Catalog.RecordsAround(a.path)
	for _, r := range around {
		isOwn := r.Owner.IsZero() && r.Path == a.path
		if isOwn || r.Kind != names.KindDir || r.HowAdded() == nil || access.HasFixedListing(r) {
			continue
		}
		err = errors.Join(err, a.adder.retryWithRecord(ctx, r.Owner, r.Path, func(r catalog.Record) error { return a.applyExclusionsTo(ctx, r) }))
	}
	if err != nil {
		a.warnf("", "other shares, offers and links may still have the excluded files: %v", err)
	}
}

// applyExclusionsTo adds no file to r, and reads none.
func (a *addJob) applyExclusionsTo(ctx context.Context, r catalog.Record) error {
	if isMissing(r.Path) {
		return nil
	}
	ad := a.adder
	other := ad.newJobOf(r)
	if err := other.loadExclusions(); err != nil {
		return err
	}

	taken, err := other.listExcludedEntries(ctx)
	if err != nil {
		return err
	}
	if r.Owner.Kind == report.OwnerLink { // a link reads by content ID, so it would still serve an excluded file that has moved
		taken = append(taken, ad.listMissingFiles(r)...)
	}

	left := r.Files
	err = ad.publishWithoutEntries(ctx, r, taken, true, func(part *catalog.Record) { left = part.Files })
	if err != nil {
		return err
	}

	if left < r.Files {
		kind := cmp.Or(string(r.Owner.Kind), "share")
		a.warnf("", "the %s of %s now has only %d of its %s", kind, names.Escape(r.Path), left, report.Count(int(r.Files), "file"))
	}
	if other.hasRecordedExclusions(r.HowAdded()) {
		return nil
	}
	return ad.Catalog.Amend(r.Key, func(now *catalog.Record) { other.recordExclusions(now.HowAdded()) })
}

func (ad *Adder) listMissingFiles(r catalog.Record) (paths []string) {
	for path := range ad.filesAt(r.Key, r.Path) {
		if isMissing(path) {
			paths = append(paths, path)
		}
	}
	return paths
}

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, os.ErrNotExist)
}

// newJobOf returns a job that walks the directory of r as the next version of r would.
func (ad *Adder) newJobOf(r catalog.Record) *addJob {
	o, _ := OptionsOf(r)
	a := &addJob{adder: ad, path: r.Path, options: o, previous: r, ownership: ownership{owner: r.Owner}}
	if r.Owner.IsZero() {
		a.updatedKey = r.Key
	}
	return a
}

// listExcludedEntries returns the absolute paths of the entries that a.previous has, and that a walk leaves out now.
func (a *addJob) listExcludedEntries(ctx context.Context) (paths []string, _ error) {
	err := a.walkQuietly(ctx, func(w *disk.Walker) {
		w.Omitted = func(local string) {
			if path := filepath.Join(a.path, filepath.FromSlash(local)); a.adder.hasPath(a.previous.Key, path) {
				paths = append(paths, path)
			}
		}
	})
	return paths, err
}
