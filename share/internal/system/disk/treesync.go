package disk

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"golang.org/x/sync/errgroup"
)

// syncTreeFrom is the number of files, or of directories, from which syncing the whole file system is faster than syncing
// each of them.
const syncTreeFrom = 16

// The file system is synced in the background after earlySyncBytes, or after earlySyncEvery files of unknown size. The
// disk then works while further files arrive, and little is left for Sync.
const (
	earlySyncBytes = 16 << 20
	earlySyncEvery = 512
)

// TreeSync makes sure that changes below one directory are on the disk. Report each file with Written, WrittenTogether or
// Found, and each new name with MarkChanged or MarkNewLink. Then call Sync.
//
// Few changes are synced one by one, so they don't wait for the writes of other programs. Many are synced with the whole file
// system, except for those on another disk that is mounted inside.
//
// It must be opened before the first file is written, because Linux reports a failed write only to descriptors that were open at
// that time. Its methods are safe for concurrent use.
type TreeSync struct {
	root *os.Root
	dir  *os.File // root as an open file; nil if this user may not read it

	hasSyncfs bool   // a single call syncs the whole file system of dir, and returns all write errors
	device    uint64 // of dir

	whole atomic.Bool  // files were left to a sync of the whole file system
	files atomic.Int64 // number of files that were not left to it

	written atomic.Int64 // about the number of bytes so far
	// early has the first error of the syncs in the background, or nil. It is empty while one runs. The error
	// must be kept for Sync, because Linux reports it only once to each descriptor.
	early chan error

	syncing sync.Mutex // held during Sync, so that a second call does not return before the changes that the first has taken
	changed changedDirs
}

// OpenTreeSync returns a TreeSync for a directory. files is the number of files that will be written to the
// directory and its subdirectories, or 0 if that is unknown.
func OpenTreeSync(root *os.Root, files int64) (*TreeSync, error) {
	dir, err := root.Open(".")
	if errors.Is(err, fs.ErrPermission) {
		return &TreeSync{root: root}, nil
	}
	if err != nil {
		return nil, err
	}
	info, err := StatOpen(dir)
	if err != nil {
		dir.Close()
		return nil, err
	}

	t := &TreeSync{root: root, dir: dir, hasSyncfs: supportsSyncfs(dir), device: IdentityOf(info).Dev, early: make(chan error, 1)}
	t.whole.Store(t.hasSyncfs && files >= syncTreeFrom)
	t.early <- nil
	return t, nil
}

// Written records that a file is complete. Call it for each file after its last byte was written, with the
// descriptor that wrote it.
func (t *TreeSync) Written(f *os.File) error {
	if !t.leaveToWholeSync(f) {
		return t.syncFile(f)
	}
	t.countWritten(earlySyncBytes / earlySyncEvery)
	return nil
}

// Found is like Written for a file that is open for reading, and that another program may have written without syncing it.
func (t *TreeSync) Found(f *os.File) error {
	if t.leaveToWholeSync(f) {
		return nil
	}
	if err := t.syncFile(f); !errors.Is(err, fs.ErrPermission) { // Windows syncs only files that are open for writing
		return err
	}
	return nil
}

// leaveToWholeSync reports whether Sync will cover f. That begins as soon as the files have turned out to be many.
func (t *TreeSync) leaveToWholeSync(f *os.File) bool {
	if !t.hasSyncfs || !t.isOnOwnDisk(f) {
		return false
	}
	if t.files.Add(1) >= syncTreeFrom {
		t.whole.Store(true)
	}
	return t.whole.Load()
}

func (t *TreeSync) isOnOwnDisk(f *os.File) bool {
	info, err := StatOpen(f)
	return err == nil && IdentityOf(info).Dev == t.device
}

func (t *TreeSync) syncFile(f *os.File) error {
	if !t.isOnOwnDisk(f) {
		return ignoreUnsupportedSync(f.Sync())
	}
	t.MarkChanged(".") // see syncWithoutFlush
	return ignoreUnsupportedSync(syncWithoutFlush(f))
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

// NeedsEachFileIn reports whether Sync covers only those files of a directory that were passed to Written or Found.
func (t *TreeSync) NeedsEachFileIn(dir string) bool {
	if !t.whole.Load() {
		return true
	}
	info, err := StatIn(t.root, dir)
	return err != nil || IdentityOf(info).Dev != t.device
}

// awaitBackgroundSync waits for a sync in the background, and returns the first error of all of them.
func (t *TreeSync) awaitBackgroundSync() error {
	err := <-t.early
	t.early <- err
	return err
}

// WrittenTogether is like Written, but for several files that are still open and get their final names later. When
// it returns, their data is on the disk.
func (t *TreeSync) WrittenTogether(ctx context.Context, files []*os.File) error {
	if t.hasSyncfs && len(files) >= syncTreeFrom {
		if err := t.syncOwnDisk(); err != nil {
			return err
		}
		files = slices.DeleteFunc(slices.Clone(files), t.isOnOwnDisk)
	}

	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(syncTreeFrom) // sync in parallel, because the file system's journal combines concurrent syncs
	for _, f := range files {
		g.Go(func() error { return errors.Join(ctx.Err(), SyncOpen(f)) })
	}
	return g.Wait()
}

// Sync waits until all reported files and names are on the disk. After an error, the next call tries them again.
func (t *TreeSync) Sync() error {
	t.syncing.Lock()
	defer t.syncing.Unlock()

	dirs := t.changed.take()
	err := t.syncChanges(dirs)
	if err != nil {
		for dir, hasLink := range dirs {
			t.changed.add(dir, hasLink)
		}
	}
	return err
}

func (t *TreeSync) syncChanges(dirs map[string]bool) error {
	isWhole := t.needsWholeSync(dirs)
	if isWhole {
		if err := t.syncOwnDisk(); err != nil {
			return err
		}
	}
	if runtime.GOOS == "windows" || len(dirs) == 0 { // Windows can't sync directories
		return nil
	}

	if err := t.syncSubdirs(dirs, isWhole); err != nil || isWhole || t.dir == nil {
		return err
	}
	return syncDirEntries(t.dir) // last, because it empties the cache of the drive; see syncWithoutFlush
}

func (t *TreeSync) needsWholeSync(dirs map[string]bool) bool {
	return t.whole.Load() || (t.hasSyncfs && len(dirs) >= syncTreeFrom)
}

// syncOwnDisk syncs the whole file system of the root.
func (t *TreeSync) syncOwnDisk() error {
	if err := cmp.Or(syncWholeFileSystem(t.dir), t.awaitBackgroundSync(), findWriteError(t.root)); err != nil {
		return ignoreUnsupportedSync(&fs.PathError{Op: "sync", Path: t.root.Name(), Err: err})
	}
	return nil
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

// syncDirEntries makes the entries of an open directory durable.
func syncDirEntries(dir *os.File) error { return judgeDirSync(dir, dir.Sync()) }

// judgeDirSync returns the error of a sync of dir, unless it only means that the disk does not support that. Some network disks
// and shared folders of virtual machines return EIO then. On a local disk, EIO is a real failure.
func judgeDirSync(dir *os.File, err error) error {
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
