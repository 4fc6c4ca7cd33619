package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Rereader reads shared files completely, and verifies them.
type Rereader struct {
	files *Files
	meter *report.Meter
	pace  *disk.Pacer // nil: no limit
	read  atomic.Int64
}

// Reread prepares to read shared files again. size is their total size, and rate the maximum in bytes per
// second; 0: no limit.
func (fl *Files) Reread(progress func(report.Progress), size, rate int64) *Rereader {
	r := &Rereader{files: fl, meter: report.NewMeter(progress, report.PhaseVerifying)}
	if rate > 0 {
		r.pace = disk.NewPacer(rate)
	}
	r.meter.Begin(report.PhaseVerifying, size)
	return r
}

// Verify reads all files of a share. It returns the number of bytes read, the number of damaged files, and
// the error of the first damaged file.
func (fl *Files) Verify(ctx context.Context, s catalog.Record, progress func(report.Progress)) (read, damaged int64, wrong error) {
	r := fl.Reread(progress, s.Size-s.LinkedSize, 0)
	intact := newIntactFiles(s)
	for f, err := range fl.Catalog.FilesOfShare(s.Key) {
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return r.End(), damaged, err
		}
		if err := r.verifyWholeFile(ctx, f, intact); err != nil {
			damaged++
			wrong = cmp.Or(wrong, err)
		}
	}
	return r.End(), damaged, wrong
}

// End sends the last progress report, and returns the number of bytes that were read.
func (r *Rereader) End() int64 {
	r.meter.Flush()
	return r.read.Load()
}

// VerifyShare reads the files of a share, and stops at the first modified one. It reports whether all files are
// unmodified.
func (r *Rereader) VerifyShare(ctx context.Context, s catalog.Record) (whole bool, err error) {
	intact := newIntactFiles(s)
	for f, err := range r.files.Catalog.FilesOfShare(s.Key) {
		if err != nil {
			return false, err
		}
		if err := r.verifyWholeFile(ctx, f, intact); err != nil {
			return false, ctx.Err()
		}
	}
	return true, nil
}

// verifyWholeFile reads and hashes a shared file. If the file was modified, the error is ErrModified, and the file is not
// served any more.
func (r *Rereader) verifyWholeFile(ctx context.Context, f catalog.File, intact intactFiles) error {
	h, err := r.files.openIfUnchanged(ctx, f, true)
	if errors.Is(err, report.ErrModified) {
		return fmt.Errorf("%s: %w", names.Escape(f.Path), err)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s no longer exists: %w", names.Escape(f.Path), report.ErrModified)
	}
	if err != nil {
		return err // the error already names the path
	}
	defer h.Close()

	real := intact.findRealPath(f.Path)
	if id, wasRead := intact[real]; wasRead && id == f.ID {
		return nil
	}

	disk.DropFromCache(h.osFile())
	id, _, err := disk.Hash(ctx, pacedReader{ctx, r, h.osFile()}, h.Size(), r.pace == nil, func(int) {})
	if err == nil && id == f.ID {
		if real != "" {
			intact[real] = id
		}
		return nil
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err == nil || errors.Is(err, report.ErrModified) {
		// The file's times are unchanged, so the disk has damaged the file, or a program has restored the old
		// times.
		changed := h.record
		changed.Modified = true
		err = errors.Join(report.ErrModified, r.files.Catalog.UpdateFile(changed))
	}
	return fmt.Errorf("%s: %w", names.Escape(f.Path), err)
}

// intactFiles has the contents of the files that were read, by their paths without symbolic links.
type intactFiles map[string]content.ID

// newIntactFiles returns nil for a share without links, which would need the memory in vain.
func newIntactFiles(s catalog.Record) intactFiles {
	if s.LinkedSize == 0 {
		return nil
	}
	return intactFiles{}
}

// findRealPath returns the key of a file, or "" if it gets none.
func (intact intactFiles) findRealPath(path string) string {
	if intact == nil {
		return ""
	}
	real, _ := filepath.EvalSymlinks(path) // after an error, the file is read again
	return real
}

type pacedReader struct {
	ctx  context.Context
	of   *Rereader
	file *os.File
}

func (r pacedReader) ReadAt(b []byte, at int64) (int, error) {
	if err := r.of.pace.Wait(r.ctx, len(b)); err != nil {
		return 0, err
	}
	n, err := r.file.ReadAt(b, at)
	r.of.read.Add(int64(n))
	r.of.meter.Add(int64(n))
	return n, err
}
