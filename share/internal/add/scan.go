package add

import (
	"context"
	"errors"
	"maps"

	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Scan brings the watched share at path up to date. If the argument files is not nil, only these files may have
// changed, and Scan returns watch.ErrWhole if it can't visit them alone. Scan calls enter() before it reads a directory.
// The functions enter and progress may be nil. Scan returns catalog.ErrReplaced if path is not a watched share
// any more.
func (ad *Adder) Scan(ctx context.Context, path string, files []string, enter func(dir string), progress func(report.Progress)) (result watch.Result, err error) {
	if files == nil {
		if err := ad.takeOutLinkedShares(ctx, path); err != nil {
			return result, err
		}
	}

	r, ok, err := ad.Catalog.ByPath(path)
	if err == nil && (!ok || r.Watch == nil) {
		err = catalog.ErrReplaced
	}
	result.Share = r.Share
	result.Was = r.ID
	if err != nil {
		return result, err
	}
	if r.HeldBack != "" { // a scan could take files of this network into the other one
		return result, errors.New("it belongs to a closed network that this device has left")
	}

	var a *addJob
	var s report.Share
	if files != nil {
		a, s, err = ad.scanFiles(ctx, r, files, enter)
	} else {
		o, _ := OptionsOf(r)
		o.Progress = progress
		a, s, err = ad.runWithRetries(ctx, task{path: path, updatedKey: r.Key, seq: r.Seq, enter: enter, options: o})
	}
	if err != nil {
		return result, err
	}

	a.rememberOwnExclusion()
	if a.watch != nil && !maps.Equal(a.watch.Ignores, r.Watch.Ignores) {
		a.applyExclusionsToOthers(ctx)
	}

	result.Share = s
	result.Hashed = a.hasher.hashed.Load()
	result.Moved = a.hasher.movedFiles.Load()
	result.Away = a.walk.diskMissing
	result.News = a.problemsChanged || !a.unchanged
	result.Divisible = s.Kind == names.KindDir && !a.walk.linked && !a.walk.diskMissing && len(a.watch.Mounts) == 0
	if a.hasher.grows.Load() {
		result.Again = growthRest
	}

	if s.ProblemCount > 0 && result.News {
		ad.Log.Warn("some files of a watched share can't be shared", "path", path, "count", s.ProblemCount, "first", s.Problems[0].String())
	}
	if a.unchanged {
		return result, nil
	}
	ad.Log.Info("watched share updated", "path", path, "id", s.ID, "bytes", result.Hashed)
	if files != nil {
		return result, nil // Publisher.Revise has announced it
	}
	return result, ad.Publisher.AnnounceLater(path)
}
