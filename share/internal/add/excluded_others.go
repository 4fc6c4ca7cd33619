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
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file applies the new rules of a share to the records that overlap it.

// applyExclusionsToOthers takes what the share of the job excludes out of the shares, offers and links at, above and below it.
// A pin keeps its version.
func (a *addJob) applyExclusionsToOthers(ctx context.Context) {
	hasRules := len(a.options.Exclude) > 0 || (a.walk.ignores != nil && len(a.walk.ignores.Sizes) > 0)
	if !a.isDir || !hasRules {
		return
	}

	own := a.filter.describeOwnExclusion()
	apply := func(r catalog.Record) error { return a.adder.applyExclusionTo(ctx, r, own, &a.warner) }
	around, err := a.adder.Catalog.RecordsAround(a.path)
	for _, r := range around {
		isOwn := r.Owner.IsZero() && r.Path == a.path
		if isOwn || r.Kind != names.KindDir || r.HowAdded() == nil || access.HasFixedListing(r) {
			continue
		}
		err = errors.Join(err, a.adder.retryWithRecord(ctx, r.Owner, r.Path, apply))
	}
	if err != nil {
		a.warner.warnf("", "other shares, offers and links may still have the excluded files: %v", err)
	}
}

// applyExclusionTo adds no file to r, and reads none.
func (ad *Adder) applyExclusionTo(ctx context.Context, r catalog.Record, own catalog.Exclusion, w *warner) error {
	if isMissing(r.Path) {
		return nil
	}
	other := ad.newFilter(new(newWalkTask(r)), dataDirGuard{})
	other.rules = exclusion.Only(ad.Catalog, r.Path, own)

	taken, err := other.listExcludedEntries(ctx, r.Key, ad.selectOverlap(r, own.Dir))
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
		w.warnf("", "the %s of %s now has only %d of its %s", kind, names.Escape(r.Path), left, report.Count(int(r.Files), "file"))
	}
	if len(other.rules.ListInherited()) == 0 { // a walk finds the ignore files inside r itself
		return nil
	}
	return ad.addInherited(r, own)
}

// addInherited stores a further exclusion for r, unless its record has it.
func (ad *Adder) addInherited(r catalog.Record, e catalog.Exclusion) error {
	merge := func(r catalog.Record) []catalog.Exclusion {
		return exclusion.Merge([]catalog.Exclusion{e}, listInheritedInRecord(r))
	}
	before, after := listInheritedInRecord(r), merge(r)
	switch {
	case reflect.DeepEqual(before, after):
		return nil
	case len(after) > max(len(before), catalog.InheritedInRecord):
		return ad.Catalog.AddMoreInherited(r.Key, e)
	}

	return ad.Catalog.Amend(r.Key, func(now *catalog.Record) {
		now.HowAdded().Inherited = merge(*now)
	})
}

// selectOverlap returns a Walker.Visits for the entries of r that the rules of dir can reach: that directory, and the links, which may
// lead into it. It returns nil for all entries.
func (ad *Adder) selectOverlap(r catalog.Record, dir string) func(local string) bool {
	parts := slices.Clone(r.HowAdded().Links)
	if parts == nil || ad.Catalog.Contains(dir, r.Path) {
		return nil
	}
	for _, local := range ad.Catalog.Locate(r.Path, dir) {
		parts = append(parts, names.Normalize(filepath.ToSlash(local)))
	}

	return func(local string) bool {
		entry := names.Normalize(local) + "/"
		return slices.ContainsFunc(parts, func(part string) bool {
			return strings.HasPrefix(entry, part+"/") || strings.HasPrefix(part, entry)
		})
	}
}

func (ad *Adder) listMissingFiles(r catalog.Record) (paths []string) {
	for path := range filesAt(ad.Catalog, r.Key, r.Path) {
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
