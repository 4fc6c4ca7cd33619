package add

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file gives a share another audience. It works from the catalog alone, so the share gets no file and no version that it did
// not have.

// ChangeAudience implements Library.ChangeAudience of package share. Of the options, it uses Scope, Area and WarnMessage.
func (ad *Adder) ChangeAudience(ctx context.Context, path string, o Options) (s report.Share, err error) {
	t := &task{path: path, options: o}
	if err := t.checkRequest(); err != nil {
		return s, err
	}

	w := &warner{progress: report.NewMeter(nil, report.PhaseHashing), sendMessage: o.WarnMessage}
	var previous catalog.Record
	err = ad.retryWithRecord(ctx, report.Owner{}, path, func(old catalog.Record) (err error) {
		previous = old
		t.options, _ = OptionsOf(old) // the walk's options are not needed
		t.options.Scope = o.Scope
		t.options.Area = o.Area

		s, err = ad.publishForAudience(ctx, t, old, w)
		if errors.Is(err, catalog.ErrChanged) { // a scan has published another version
			return catalog.ErrReplaced
		}
		return err
	})
	if err != nil {
		return s, err
	}
	if s.Path == "" {
		return s, fmt.Errorf("%s: %w", names.Escape(path), report.ErrNotShared)
	}

	if err := ad.Publisher.RenewNewerNamesakes(previous); err != nil { // only log it, because the audience has changed
		ad.Log.Warn("renewing a newer share of the same name failed", "path", path, "err", err)
	}
	if err := ad.replaceOtherSpellings(s, path, w); err != nil {
		w.warnf("", "it may still be shared under another path: %v", err)
	}
	ad.warnAndLiftRestriction(ctx, s, addition{previous: previous, options: t.options}, w)
	ad.restrictRealPlaces(s)
	return s, ad.Publisher.AnnounceLater(path)
}

// publishForAudience replaces old by a record with the scope and the area of t.
func (ad *Adder) publishForAudience(ctx context.Context, t *task, old catalog.Record, w *warner) (report.Share, error) {
	if !old.Own {
		return report.Share{}, report.Explainf(report.ErrRefused, "a download has the audience that its publisher has chosen; add it to share it yourself")
	}

	r, err := ad.takeOutRestrictedEntries(ctx, t, old, w)
	if err != nil {
		return report.Share{}, err
	}

	was := r
	r.Scope = t.options.Scope
	r.Area = t.options.Area
	r.Area = ad.Access.Terms.Now().SettleArea(r.Share)
	return ad.Publisher.Republish(r, was)
}

// takeOutRestrictedEntries publishes old without the entries that the new audience must not get, and returns its record.
func (ad *Adder) takeOutRestrictedEntries(ctx context.Context, t *task, old catalog.Record, w *warner) (catalog.Record, error) {
	g := ad.newGate(t, old.Kind == names.KindDir, &old, nil)
	paths, problems, err := g.findRestrictedEntries(ctx, w)
	if err != nil || len(paths) == 0 {
		return old, err
	}

	var part report.Share
	err = ad.publishWithoutEntries(ctx, old, paths, false, func(r *catalog.Record) {
		r.Problems = problems.First
		r.ProblemCount = problems.Count
		part = r.Share
	})
	if err != nil {
		return old, err
	}

	r, _, err := ad.Catalog.ByPath(t.path)
	if err == nil && r.ID != part.ID {
		err = catalog.ErrReplaced
	}
	return r, err
}

// findRestrictedEntries returns the entries of g.previous that are for fewer people than the job, and the share's problems with them.
func (g *gate) findRestrictedEntries(ctx context.Context, w *warner) (paths []string, problems *report.Problems, err error) {
	if !g.isDir {
		return nil, nil, nil
	}
	g.lifted, err = g.RestrictionAround(g.path)
	if err != nil {
		return nil, nil, err
	}
	problems = &report.Problems{First: slices.Clone(g.previous.Problems), Count: g.previous.ProblemCount}

	prefix := strings.TrimSuffix(g.path, string(filepath.Separator)) + string(filepath.Separator)
	checkedDirs := map[string]error{}
	for f, err := range g.catalog.FilesFrom(g.previous.Key, prefix) {
		if err := errors.Join(err, ctx.Err()); err != nil {
			return nil, nil, err
		}
		if !strings.HasPrefix(f.Path, prefix) {
			break
		}

		entry, err := g.checkRecordedFile(f, checkedDirs)
		if _, isRestricted := errors.AsType[*restrictedError](err); err != nil && !isRestricted {
			return nil, nil, err
		}
		isKnown := len(paths) > 0 && paths[len(paths)-1] == entry // the files of a directory follow each other
		if err == nil || isKnown {
			continue
		}

		p := report.ProblemOf(filepath.ToSlash(strings.TrimPrefix(entry, prefix)), err)
		paths = append(paths, entry)
		problems.Add(p)
		w.warn(p.Warning())
	}
	return paths, problems, nil
}

// checkRecordedFile checks the directories above a file, and then the file, as a walk does. entry is the path that has failed.
func (g *gate) checkRecordedFile(f catalog.File, checkedDirs map[string]error) (entry string, _ error) {
	for _, dir := range slices.Backward(slices.Collect(parentDirs(f.Path))) {
		if len(dir) <= len(g.path) {
			continue
		}
		if _, isChecked := checkedDirs[dir]; !isChecked {
			checkedDirs[dir] = g.checkEntry(dir)
		}
		if err := checkedDirs[dir]; err != nil {
			return dir, err
		}
	}
	return f.Path, g.checkUnchangedFile(f.Path, f.Identity, &catalog.HashedFile{Path: f.Path, Record: f.FileRecord})
}
