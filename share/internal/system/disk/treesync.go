package disk

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"runtime"
	"sync/atomic"
	"syscall"

	"github.com/p2pshare/p2pshare/node/osfile"
	"golang.org/x/sync/errgroup"
)

// syncTreeFrom is the number of files from which syncing the whole file system is faster than syncing each
// file.
const syncTreeFrom = 16

// The file system is synced in the background after earlySyncBytes, or after earlySyncEvery files of unknown size. The
// disk then works while further files arrive, and little is left for Sync.
const (
	earlySyncBytes = 16 << 20
	earlySyncEvery = 512
)

// TreeSync makes sure that the files written below one directory are on the disk. It must be opened before
// the first file is written, because Linux reports a failed write only to descriptors that were open at that
// time.
type TreeSync struct {
	root  *os.Root
	dir   *os.File // root as an open file; nil if this user may not read it
	whole bool     // true if a single call syncs the whole file system and returns all write errors

	written atomic.Int64 // about the number of bytes so far
	// early has the first error of the syncs in the background, or nil. It is empty while one runs. The error
	// must be kept for Sync, because Linux reports it only once to each descriptor.
	early chan error
}

// OpenTreeSync returns a TreeSync for a directory. files is the number of files that will be written to the
// directory and its subdirectories.
func OpenTreeSync(root *os.Root, files int64) (*TreeSync, error) {
	dir, err := root.Open(".")
	if errors.Is(err, fs.ErrPermission) {
		return &TreeSync{root: root}, nil
	}
	if err != nil {
		return nil, err
	}
	t := &TreeSync{root: root, dir: dir, whole: files >= syncTreeFrom && supportsSyncfs(dir), early: make(chan error, 1)}
	t.early <- nil
	return t, nil
}

// Written records that a file is complete. Call it for each file after its last byte was written, with the
// descriptor that wrote it.
func (t *TreeSync) Written(f *os.File) error {
	if !t.whole {
		return ignoreUnsupportedSync(syncSingleFile(f))
	}
	t.countWritten(earlySyncBytes / earlySyncEvery)
	return nil
}

func (t *TreeSync) countWritten(bytes int64) {
	if t.written.Add(bytes)%earlySyncBytes >= bytes {
		return
	}
	select {
	case err := <-t.early:
		go func() { t.early <- cmp.Or(err, syncWholeFileSystem(t.dir)) }() // Sync and Close wait for it
	default:
	}
}

// NeedsEachFile reports whether Sync covers only the files that were passed to Written.
func (t *TreeSync) NeedsEachFile() bool { return !t.whole }

// awaitBackgroundSync waits for a sync in the background, and returns the first error of all of them.
func (t *TreeSync) awaitBackgroundSync() error {
	err := <-t.early
	t.early <- err
	return err
}

// WrittenTogether is like Written, but for several files that are still open and get their final names later. When
// it returns, their data is on the disk.
func (t *TreeSync) WrittenTogether(ctx context.Context, files []*os.File) error {
	if t.whole && len(files) >= syncTreeFrom {
		return t.Sync()
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(syncTreeFrom) // sync in parallel, because the file system's journal combines concurrent syncs
	for _, f := range files {
		g.Go(func() error { return errors.Join(ctx.Err(), SyncOpen(f)) })
	}
	return g.Wait()
}

// Sync waits until all written files and their names are on the disk.
func (t *TreeSync) Sync() error {
	switch {
	case t.whole:
		if err := cmp.Or(syncWholeFileSystem(t.dir), t.awaitBackgroundSync(), findWriteError(t.root)); err != nil {
			return ignoreUnsupportedSync(&fs.PathError{Op: "sync", Path: t.root.Name(), Err: err})
		}
		return nil
	case t.dir == nil || runtime.GOOS == "windows": // Windows can't sync directories
		return nil
	}
	return syncDirEntries(t.dir)
}

func (t *TreeSync) Close() {
	if t.dir != nil {
		t.awaitBackgroundSync() // only Sync reports errors
		t.dir.Close()
	}
}

func ignoreUnsupportedSync(err error) error {
	if isUnsupportedCall(err) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return NoSpace(err)
}

// SyncRoot makes the entries of a directory in root durable, if the system supports that.
func SyncRoot(root *os.Root, dir string) error {
	if runtime.GOOS == "windows" {
		return nil // Windows can't sync directories
	}
	d, err := root.OpenFile(dir, os.O_RDONLY|OpenNonblock, 0)
	if errors.Is(err, fs.ErrPermission) {
		return nil // syncing needs read permission, which a writable directory may lack
	}
	if err != nil {
		return err
	}
	defer d.Close()
	return syncDirEntries(d)
}

// syncDirEntries makes the entries of an open directory durable. Some network disks and shared folders of virtual
// machines return EIO because they do not support this. On a local disk, EIO is a real failure.
func syncDirEntries(dir *os.File) error {
	err := dir.Sync()
	if errors.Is(err, syscall.EIO) && isOnBlockDevice(dir) {
		return err
	}
	return NoSpace(osfile.IgnoreUnsupportedSync(err))
}

// isOnBlockDevice reports whether f is on a local disk. Linux gives all other disks the major device number 0.
// It does the same for btrfs, so the result is false there as well.
func isOnBlockDevice(f *os.File) bool {
	info, err := StatOpen(f)
	return err == nil && runtime.GOOS == "linux" && IdentityOf(info).Dev>>8&0xfff != 0
}

// SyncOpen waits until the data of f is on the disk. It returns nil if the disk does not support this, and on
// Windows if the file is open only for reading.
func SyncOpen(f *os.File) error {
	if err := f.Sync(); !errors.Is(err, fs.ErrPermission) {
		return ignoreUnsupportedSync(err)
	}
	return nil
}
