package add

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// innerExcludes are the patterns with which the user has added a directory inside that of a job. They also apply to the job.
type innerExcludes struct {
	dir      string // absolute
	patterns []disk.Pattern
}

// excludedError is the reason why an entry is left out that matches innerExcludes.
type excludedError struct{ dir string }

func (e *excludedError) Error() string {
	return fmt.Sprintf("your share %s excludes it; to pass it on, add or send it separately", names.Escape(filepath.Base(e.dir)))
}

func (e *excludedError) ProblemKey() string { return KeyRestricted }

// loadInnerExcludes sets a.innerExcludes.
func (a *addJob) loadInnerExcludes() error {
	if !a.isDir {
		return nil
	}
	inside, err := a.adder.Catalog.SharesInside(a.path)
	for _, r := range inside {
		o, _ := OptionsOf(r)
		patterns, _ := disk.ReadPatterns(o.Exclude) // they were valid when the share was added
		if len(patterns) > 0 {
			a.innerExcludes = append(a.innerExcludes, innerExcludes{r.Path, patterns})
		}
	}
	return err
}

// checkNotExcluded returns an excludedError if a share inside the job's directory excludes the entry at path.
func (a *addJob) checkNotExcluded(path string, isDir bool) error {
	for _, inner := range a.innerExcludes {
		local, isInside := strings.CutPrefix(path, inner.dir+string(filepath.Separator))
		matches := func(p disk.Pattern) bool { return p.Matches(filepath.ToSlash(local), isDir) }
		if isInside && slices.ContainsFunc(inner.patterns, matches) {
			return &excludedError{inner.dir}
		}
	}
	return nil
}

// excludeFromOffersAndLinks takes what the user has just excluded out of the open offers and links of the same directory.
func (a *addJob) excludeFromOffersAndLinks(ctx context.Context) {
	was, _ := OptionsOf(a.previous)
	if len(a.options.Exclude) == 0 || slices.Equal(was.Exclude, a.options.Exclude) {
		return
	}
	owned, err := a.adder.Catalog.OwnedAt(a.path)
	for _, r := range owned {
		if r.Kind == names.KindDir && !r.IsForPin() {
			err = errors.Join(err, a.adder.retryWithRecord(ctx, r.Owner, r.Path, func(r catalog.Record) error { return a.excludeFrom(ctx, r) }))
		}
	}
	if err != nil {
		a.warnf("", "its open offers and links may still have the excluded files: %v", err)
	}
}

func (a *addJob) excludeFrom(ctx context.Context, r catalog.Record) error {
	var allowed listing.PathCollector
	_, err := a.adder.Measure(ctx, Request{Owner: r.Owner, Path: r.Path, Hidden: true}, func(e disk.WalkEntry) { allowed.Add(e.Path, e.Dir) })
	if err != nil {
		return err
	}
	if r.How != nil {
		r.How.ExcludedByShare = a.options.Exclude
	}
	part, err := a.adder.CopyRecord(ctx, r, r.Owner, new(allowed.Set()))
	if err == nil && part.Files < r.Files {
		a.warnf("", "the %s of %s now has only %d of its %s", r.Owner.Kind, names.Escape(r.Path), part.Files, report.Count(int(r.Files), "file"))
	}
	return err
}
