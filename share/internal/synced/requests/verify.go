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

// Verified is the result of Verify.
type Verified struct {
	Read     int64 // bytes that were read from the disk
	Damaged  int64 // files that were damaged, or could not be checked
	Repaired int64 // files that were repaired
	Fetched  int64 // total size of the repaired files in bytes
}

// recordedFile is a file on this disk, with the content that it should have.
type recordedFile struct {
	path  names.Path // in the index
	local string     // on this disk
	state.LocalFile
}

// Verify reads the files at and below the path of h, and gets the damaged ones again from other devices. Its error names the first
// file that is still damaged.
func Verify(ctx context.Context, h synced.Handle, progress func(report.Progress)) (Verified, error) {
	r := newRequest(h, progress)
	files, err := r.listFiles()
	if err != nil {
		return Verified{}, err
	}

	read, err := r.findDamage(ctx, files)
	if err != nil {
		return Verified{Read: read}, err
	}
	damaged := int64(len(r.changes)) + r.problems.Count

	if len(r.changes) > 0 {
		r.awaitRepairs(ctx)
	}

	result := r.summarize()
	v := Verified{Read: read, Damaged: damaged, Repaired: result.Files, Fetched: result.Size}
	if len(result.Problems) > 0 {
		first := result.Problems[0]
		return v, errors.New(first.Path + ": " + first.Why)
	}
	return v, nil
}

// listFiles returns the requested files that are on this disk, in the order of their paths.
func (r *request) listFiles() ([]recordedFile, error) {
	var files []recordedFile
	var findErr error
	readErr := r.Read(func(s *state.Folder) {
		var top names.Path
		top, findErr = findExisting(s, r.Dir, r.Local)
		files = listRecordedFiles(s, top)
	})
	if err := cmp.Or(readErr, findErr); err != nil {
		return nil, err
	}

	slices.SortFunc(files, func(a, b recordedFile) int { return cmp.Compare(a.path, b.path) })
	return files, nil
}

// listRecordedFiles returns the files on this disk at and below top. A file that awaits its repair gets the content ID
// from the index, because its own record has that of the damaged data.
func listRecordedFiles(s *state.Folder, top names.Path) (files []recordedFile) {
	for p, version := range s.AtAndBelow(top) {
		here := s.Here.Get(p)
		awaitsRepair := here.Own && here.Identity.Size == version.Size && here.Identity.Mtime == version.Time
		if awaitsRepair {
			here.ID = version.ID
		}

		if index.IsFile(here.ID) {
			files = append(files, recordedFile{path: p, local: s.FindLocalPath(p), LocalFile: here})
		}
	}
	return files
}

// findDamage adds the damaged files to r.changes, and those that it can't check to r.problems. It returns the number of
// bytes that it has read.
func (r *request) findDamage(ctx context.Context, files []recordedFile) (int64, error) {
	root, err := os.OpenRoot(r.Dir)
	if err != nil {
		return 0, err
	}
	defer root.Close()

	meter := report.NewMeter(r.progress, report.PhaseHashing)
	meter.Begin(report.PhaseHashing, sumRecordedSizes(files))
	var read atomic.Int64
	countRead := func(n int) {
		meter.Add(int64(n))
		read.Add(int64(n))
	}

	for _, f := range files {
		damaged, err := r.CheckFile(ctx, root, f.path, f.local, f.LocalFile, countRead)
		switch {
		case ctx.Err() != nil:
			return read.Load(), ctx.Err()
		case err != nil:
			r.skipFile(f.path, err)
		case damaged:
			wanted := state.File{ID: f.ID, Size: f.Identity.Size}
			r.changes[f.path] = history.Change{Path: f.path, Now: wanted}
		}
	}
	return read.Load(), nil
}

func sumRecordedSizes(files []recordedFile) (size int64) {
	for _, f := range files {
		size += f.Identity.Size
	}
	return size
}

// awaitRepairs waits while the running folder repairs the files in r.changes, and leaves only the repaired ones there.
// If it can't wait for them all, it records a problem for the first file that stays damaged.
func (r *request) awaitRepairs(ctx context.Context) {
	damaged := slices.Sorted(maps.Keys(r.changes))

	err := r.CatchUp(ctx)
	if err == nil {
		err = r.awaitChanges(ctx, false)
	}
	if err != nil {
		clear(r.changes)
		r.skipFile(damaged[0], fmt.Errorf("it is damaged, and verify can repair it only while the folder is synced: %v", err))
		return
	}

	if r.result.Waiting > 0 {
		first := slices.IndexFunc(damaged, func(p names.Path) bool {
			_, isRepaired := r.changes[p]
			return !isRepaired
		})
		r.skipFile(damaged[first], errors.New("it is damaged, and is repaired as soon as another device can send it"))
	}
}
