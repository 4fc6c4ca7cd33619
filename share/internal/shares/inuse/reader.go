package inuse

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// ErrChangedMeanwhile matches report.ErrModified.
var ErrChangedMeanwhile = fmt.Errorf("it changed while it was being read: %w", report.ErrModified)

// Reader hashes those files of a folder that no program is writing. It is fastest in the order of their paths. It must be closed,
// and is not safe for concurrent use.
type Reader struct {
	Root    *os.Root
	Dir     string // the absolute path of Root
	Growing *GrowingFiles

	parent disk.OpenDir
}

// Close releases the directory of the last file. The Reader stays usable.
func (r *Reader) Close() { r.parent.Close() }

// HashFile returns ErrInUse if the file may be incomplete, and ErrChangedMeanwhile if it changes. It calls hashed like disk.Hash.
func (r *Reader) HashFile(ctx context.Context, local string, hashed func(n int)) (catalog.HashedFile, error) {
	h, _, err := r.HashAndStatFile(ctx, local, hashed)
	return h, err
}

// HashAndStatFile is like HashFile, and also describes the file as it was after the reading.
func (r *Reader) HashAndStatFile(ctx context.Context, local string, hashed func(n int)) (h catalog.HashedFile, _ fs.FileInfo, err error) {
	in, file, info, err := r.openFile(local)
	if err != nil {
		return h, nil, err
	}
	defer file.Close()

	before := disk.IdentityOf(info)
	start := time.Now()
	if before.Size > content.GroupSize || disk.HasWriter(file) { // for other files, the check after reading is enough
		if err := r.checkOpenFile(in, local, file, info); err != nil {
			return h, nil, err
		}
	}

	h.Path = filepath.Join(r.Dir, filepath.FromSlash(local))
	h.Record.Identity = before.SettledInPlace(false, start)
	h.Record.ID, h.Outboard, err = disk.Hash(ctx, file, before.Size, true, hashed)
	if err != nil {
		return h, nil, err
	}

	info, err = disk.StatOpen(file)
	if err != nil {
		return h, nil, err
	}
	if disk.IdentityOf(info) != before {
		err = ErrChangedMeanwhile
	}
	return h, info, cmp.Or(err, r.checkOpenFile(in, local, file, info))
}

// CheckReadyToSend returns an error that matches ErrInUse if a file may be incomplete now.
func (r *Reader) CheckReadyToSend(local string) error {
	in, file, info, err := r.openFile(local)
	if err != nil {
		return nil // reading reports the error
	}
	defer file.Close()
	return r.checkOpenFile(in, local, file, info)
}

func (r *Reader) openFile(local string) (in *os.Root, file *os.File, info fs.FileInfo, err error) {
	in, name, err := r.parent.Enter(r.Root, local)
	if err == nil {
		file, info, err = OpenFile(in, name)
	}
	return in, file, info, err
}

// checkOpenFile is CheckReadyToSend for an open file in the directory in. Both may have been moved since. info must be current.
func (r *Reader) checkOpenFile(in *os.Root, local string, file *os.File, info fs.FileInfo) error {
	if strings.HasPrefix(local, disk.OldDir+"/") {
		return nil
	}
	hasWriter, hidden := disk.LookForWriters(file)
	if hasWriter || disk.IsLockedForWriting(file) {
		// Office programs keep a document open, but write it only while they save it.
		if lock, _ := FindLockFile(in, path.Base(local)); lock == "" || time.Since(info.ModTime()).Abs() < watch.Quiet {
			return ErrInUse
		}
	}
	if mayBeDatabase(disk.IdentityOf(info)) {
		if err := CheckDatabaseLogs(in, path.Base(local)); err != nil {
			return err
		}
	}
	return r.Growing.CheckAtRest(local, lookAtFile(file, info, hidden), time.Now())
}
