package share

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/listing"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// A directory has only one share, from which all its offers are made. Send keeps the files of SendOptions.Exclude out of that share.
// If the user adds them later, offer_withheld.go keeps them from the receivers.

// completeExclusions returns o.Exclude together with the patterns with which the paths are shared already.
func (l offeredFiles) completeExclusions(ctx context.Context, o SendOptions) (map[string][]string, error) {
	all := map[string][]string{}
	for path := range o.Exclude {
		if !slices.Contains(o.Paths, path) {
			return nil, fmt.Errorf("%s has patterns to exclude, but is not sent: %w", names.Escape(path), report.ErrRefused)
		}
		patterns := disk.ReadProgramExclusions(o.Exclude[path], path)
		if len(patterns) == 0 {
			continue
		}
		old, _, err := l.catalog.ByPath(path)
		if err != nil {
			return nil, err
		}
		was, _ := add.OptionsOf(old)
		var canCombine bool
		if all[path], canCombine = combinePatterns(was.Exclude, patterns); !canCombine {
			return nil, newSharedAlreadyError(path, "other exclusions")
		}
		if old.Kind == names.KindDir && !o.Leave { // Leave sends a copy
			if err := l.checkShareLacks(ctx, old, patterns); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// combinePatterns returns patterns that leave out what either list leaves out. ok is false if an exception in one list might
// undo the other.
func combinePatterns(earlier, added []string) (both []string, ok bool) {
	if len(earlier) == 0 || slices.Equal(earlier, added) {
		return added, true
	}
	both = slices.Concat(earlier, added)
	return both, !slices.ContainsFunc(both, func(pattern string) bool { return strings.HasPrefix(pattern, "!") })
}

// checkShareLacks returns ErrRefused if the shared directory r has a file that the patterns leave out.
func (l offeredFiles) checkShareLacks(ctx context.Context, r catalog.Record, patterns []string) error {
	shared, err := l.collectPaths(r.ID)
	if err != nil {
		return err
	}
	var allowed listing.PathCollector
	_, err = l.adder.Measure(ctx, r.Path, add.Options{Hidden: true, Exclude: patterns}, func(e disk.WalkEntry) { allowed.Add(e.Path, e.Dir) })
	if err != nil {
		return err
	}
	kept, hasExcluded := allowed.Set(), false
	_, err = l.adder.Measure(ctx, r.Path, add.Options{Hidden: true}, func(e disk.WalkEntry) {
		hasExcluded = hasExcluded || shared.Has(e.Path, e.Dir) && !kept.Has(e.Path, e.Dir)
	})
	if err == nil && hasExcluded {
		return newSharedAlreadyError(r.Path, "files that you exclude")
	}
	return err
}

func newSharedAlreadyError(path, with string) error {
	return fmt.Errorf("%s is already shared or offered with %s; end that first with p2pshare rm or p2pshare inbox end: %w", names.Escape(path), with, report.ErrRefused)
}

// choosePatterns returns what is left out of path, whose share has the earlier patterns.
func (o SendOptions) choosePatterns(path string, earlier []string) []string {
	if patterns, ok := o.Exclude[path]; ok {
		return patterns
	}
	return earlier
}

// warnOfEarlierExclusions warns if path lacks files because it is in another offer that has excluded them.
func (l offeredFiles) warnOfEarlierExclusions(path string, o SendOptions) {
	r, _, _ := l.catalog.ByPath(path) // the caller has just read it
	was, _ := add.OptionsOf(r)
	hasOtherPatterns := len(was.Exclude) > 0 && !slices.Equal(was.Exclude, o.Exclude[path])
	if hasOtherPatterns && r.Kind == names.KindDir && l.isSharedOnlyForOffers(r) {
		o.warn("", fmt.Sprintf("%s is sent without what an earlier --exclude leaves out: %s", names.Escape(path), names.Escape(strings.Join(was.Exclude, " "))))
	}
}
