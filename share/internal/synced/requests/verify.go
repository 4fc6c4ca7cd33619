package requests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync/atomic"

	"github.com/p2pshare/p2pshare/share/internal/synced"
	"github.com/p2pshare/p2pshare/share/internal/synced/history"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Verified is the result of Verify. Damaged and Repaired count files, and the other fields bytes.
type Verified struct{ Read, Damaged, Repaired, Fetched int64 }

type recordedFile struct {
	path  names.Path
	local string
	state.LocalFile
}

// Verify reads the files at and below the path of h, and gets the damaged ones again from other devices. Its error names the first
// file that is still damaged.
func Verify(ctx context.Context, h synced.Handle, progress func(report.Progress)) (v Verified, err error) {
	r := newRequest(h, progress)
	if v.Read, err = r.findDamage(ctx); err != nil {
		return v, err
	}
	v.Damaged = int64(len(r.changes)) + r.problems.Count
	if len(r.changes) > 0 {
		r.awaitRepairs(ctx)
	}
	result := r.summarize()
	v.Repaired, v.Fetched = result.Files, result.Size
	if len(result.Problems) > 0 {
		return v, errors.New(result.Problems[0].Path + ": " + result.Problems[0].Why)
	}
	return v, nil
}

// findDamage adds the damaged files to r.changes, and returns the number of bytes that it has read.
func (r *request) findDamage(ctx context.Context) (read int64, err error) {
	files, size, err := r.listFiles()
	if err != nil {
		return 0, err
	}
	root, err := os.OpenRoot(r.Dir)
	if err != nil {
		return 0, err
	}
	defer root.Close()
	meter, count := report.NewMeter(r.progress, report.PhaseHashing), new(atomic.Int64)
	meter.Begin(report.PhaseHashing, size)
	for _, f := range files {
		damaged, err := r.CheckFile(ctx, root, f.path, f.local, f.LocalFile, func(n int) {
			meter.Add(int64(n))
			count.Add(int64(n))
		})
		switch {
		case ctx.Err() != nil:
			return count.Load(), ctx.Err()
		case err != nil:
			r.skipFile(f.path, err)
		case damaged:
			r.changes[f.path] = history.Change{Path: f.path, Now: state.File{ID: f.ID, Size: f.Identity.Size}}
		}
	}
	return count.Load(), nil
}

// listFiles returns the files on this disk in the order of their paths, and their total size.
func (r *request) listFiles() (files []recordedFile, size int64, err error) {
	unread := r.Read(func(s *state.Folder) {
		var top names.Path
		top, err = findExisting(s, r.Dir, r.Local)
		for p, v := range s.AtAndBelow(top) {
			here := s.Here.Get(p)
			if awaitsRepair := here.Own && here.Identity.Size == v.Size && here.Identity.Mtime == v.Time; awaitsRepair {
				here.ID = v.ID
			}
			if index.IsFile(here.ID) {
				files, size = append(files, recordedFile{p, s.FindLocalPath(p), here}), size+here.Identity.Size
			}
		}
	})
	slices.SortFunc(files, func(a, b recordedFile) int { return cmp.Compare(a.path, b.path) })
	return files, size, cmp.Or(unread, err)
}

// awaitRepairs leaves the repaired files in r.changes.
func (r *request) awaitRepairs(ctx context.Context) {
	damaged := slices.Sorted(maps.Keys(r.changes))
	err := r.CatchUp(ctx)
	if err == nil {
		err = r.awaitChanges(ctx, false)
	}
	switch {
	case err != nil:
		clear(r.changes)
		r.skipFile(damaged[0], fmt.Errorf("it is damaged, and verify can repair it only while the folder is synced: %v", err))
	case r.result.Waiting > 0:
		first := slices.IndexFunc(damaged, func(p names.Path) bool { return r.changes[p].Path == "" })
		r.skipFile(damaged[first], errors.New("it is damaged, and is repaired as soon as another device can send it"))
	}
}
