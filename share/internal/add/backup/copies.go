package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/shares/inuse"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// copiesDir is in the data directory. It has a directory with the private copies of each reading.
const copiesDir = "pin-copies"

func (r *Reading) copyDatabase(ctx context.Context, p *Patch, e disk.WalkEntry) error {
	err := r.makeCopy(p, e, func(to *os.File) error { return inuse.CopyDatabase(ctx, r.root, cmp.Or(e.Real, e.Local), to) })
	if errors.Is(err, inuse.ErrInUse) {
		return errBusy
	}
	return err
}

// copyBusyFile copies as many bytes as the file has when it is opened.
func (r *Reading) copyBusyFile(ctx context.Context, p *Patch, e disk.WalkEntry) error {
	if r.root == nil {
		return errBusy
	}
	from, info, err := inuse.OpenFile(r.root, e.Local)
	if err != nil {
		return err
	}
	defer from.Close()
	defer context.AfterFunc(ctx, func() { from.Close() })()

	e.Info = info
	return r.makeCopy(p, e, func(to *os.File) error {
		_, err := io.Copy(to, io.LimitReader(from, info.Size()))
		return err
	})
}

// makeCopy adds a private copy to p, in place of the file e.
func (r *Reading) makeCopy(p *Patch, e disk.WalkEntry, fill func(*os.File) error) error {
	r.copies = cmp.Or(r.copies, rand.Text())
	path, size, err := writeNewFile(filepath.Join(r.backups.Home, copiesDir, r.copies), e.Info.Size(), fill)
	if errors.Is(disk.NoSpace(err), report.ErrNoSpace) {
		return fmt.Errorf("the data directory has no room for a copy of it: %w", report.ErrNoSpace)
	}
	if err != nil {
		return err
	}

	p.Parts[e.Path] = &Part{
		Entry: names.Entry{Path: e.Path, Kind: names.KindFile, Size: size, Executable: disk.IsExecutableFile(e.Info)},
		Copy:  path,
		Open:  func() (io.ReadCloser, error) { return osfile.Open(path) },
	}
	p.attrs[e.Path] = disk.AttrsOf(e.Path, e.Info, disk.IdentityOf(e.Info))
	p.Original = names.OriginalFile(e.Info)
	return nil
}

// writeNewFile leaves no file after an error.
func writeNewFile(dir string, expectedSize int64, fill func(*os.File) error) (path string, size int64, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", 0, err
	}
	f, err := osfile.CreateTemp(dir, "")
	if err != nil {
		return "", 0, err
	}
	defer func() {
		err = errors.Join(err, f.Close())
		if err != nil {
			os.Remove(f.Name())
		}
	}()

	if err := disk.CheckSpace(f, expectedSize); err != nil {
		return "", 0, err
	}
	if err := fill(f); err != nil {
		return "", 0, err
	}
	size, err = f.Seek(0, io.SeekEnd)
	return f.Name(), size, cmp.Or(err, f.Sync())
}

// Copies returns the name of the private copies for RemoveCopies, or "" if there are none.
func (r *Reading) Copies() string { return r.copies }

// KeepCopies leaves the removal of the private copies to the caller.
func (r *Reading) KeepCopies() { r.copies = "" }

// RemoveCopies removes the private copies of a reading. After an error, SweepCopies does that at the next start.
func (b *Backups) RemoveCopies(name string) {
	if name != "" {
		osfile.RemoveAll(filepath.Join(b.Home, copiesDir, filepath.Base(name)))
	}
}

// SweepCopies removes the private copies that a killed process has left. It must be called before the first reading.
func (b *Backups) SweepCopies(listNeeded func() ([]string, error)) {
	entries, _ := os.ReadDir(filepath.Join(b.Home, copiesDir)) // it is usually missing or empty
	if len(entries) == 0 {
		return
	}

	needed, err := listNeeded()
	for _, e := range entries {
		if err == nil && !slices.Contains(needed, e.Name()) {
			b.RemoveCopies(e.Name())
		}
	}
}
