package access

import (
	"cmp"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file has two steps of the migration to home format 2. share/migrate.go lists all steps.

// MigrateCauses recognizes the restrictions of downloads among those without a cause. Only downloads have had an area.
func (ru *Rules) MigrateCauses() error {
	return ru.Catalog.MigrateCauses(func(s report.Scope) bool { return ru.IsPrivate(s) || !s.Bounds.Area.IsZero() })
}

// SuspendLeakingShares is needed because releases up to 0.5.0 took two spellings of a path for two places. So a public share may
// have files that the user has restricted or excluded under another spelling. Such a share is suspended until the user adds it
// again, which applies these rules.
func (ru *Rules) SuspendLeakingShares() error {
	c := ru.Catalog
	restore := c.Spellings.IgnoreCaseOfMissing()
	defer restore()

	for r, err := range c.Shares() {
		if err != nil {
			return err
		}
		if r.Scope.To != "" || r.SuspendedBy != "" {
			continue
		}

		r.SuspendedBy, err = ru.findIgnoredRule(r)
		if err == nil && r.SuspendedBy != "" {
			err = c.Update(r)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// findIgnoredRule returns the path under which the user has restricted or excluded files of r, or "".
func (ru *Rules) findIgnoredRule(r catalog.Record) (string, error) {
	if _, roots := ru.Catalog.Spellings.ListAround(ru.Catalog.Spellings.Find(r.Path)); len(roots) == 1 {
		return "", nil // neither r nor a file in it has another spelling
	}

	other, err := ru.findIgnoredRestriction(r, r.Path)
	if other != "" || err != nil || r.Kind != names.KindDir || HasFixedListing(r) { // a download withholds restricted entries
		return other, err
	}

	findExcluding, err := ru.newExclusionFinder(r)
	if err != nil {
		return "", err
	}

	isChecked := map[string]bool{r.Path: true}
	for f, err := range ru.Catalog.FilesOfShare(r.Key) {
		if err != nil {
			return "", err
		}

		for path := f.Path; !isChecked[path] && disk.IsWithin(path, r.Path); path = filepath.Dir(path) {
			isDir := path != f.Path
			if isDir {
				isChecked[path] = true
			}

			other, err := ru.findIgnoredRestriction(r, path)
			other = cmp.Or(other, findExcluding(path, isDir))
			if other != "" || err != nil {
				return other, err
			}
		}
	}
	return "", nil
}

// findIgnoredRestriction returns another spelling of a path in r that the user has restricted further than r, or "".
func (ru *Rules) findIgnoredRestriction(r catalog.Record, path string) (string, error) {
	for _, other := range ru.Catalog.ListSpellings(path)[1:] {
		shared, isShared, err := ru.Catalog.ByPath(other)
		if err != nil {
			return "", err
		}
		restriction, err := ru.Catalog.RestrictionUnder(other)
		if err != nil {
			return "", err
		}

		if isShared && shared.Own {
			restriction = new(ru.RestrictionOfShare(shared))
		}
		if restriction != nil && restriction.Cause == catalog.CauseUser && ru.Widens(r.Share, restriction.Scope) {
			return other, nil
		}
	}
	return "", nil
}

// newExclusionFinder returns a function that names the share with another spelling whose --exclude matches an entry of r.
func (ru *Rules) newExclusionFinder(r catalog.Record) (func(path string, isDir bool) string, error) {
	filters := map[string]disk.Filter{}
	around, err := ru.Catalog.RecordsAround(r.Path)
	for _, other := range around {
		how := other.HowAdded()
		hasPatterns := other.Owner.IsZero() && how != nil && len(how.Exclude) > 0
		isSpelledAlike := spelling.Forms{r.Path}.Overlaps(spelling.Forms{other.Path})
		if hasPatterns && !isSpelledAlike {
			filters[other.Path] = disk.NewFilter("", how.Exclude) // without a directory, it waits for no disk
		}
	}

	return func(path string, isDir bool) string {
		for dir, excludes := range filters {
			matches := func(local string) bool { return local != "." && excludes(filepath.ToSlash(local), isDir) }
			if slices.ContainsFunc(ru.Catalog.Locate(dir, path), matches) {
				return dir
			}
		}
		return ""
	}, err
}
