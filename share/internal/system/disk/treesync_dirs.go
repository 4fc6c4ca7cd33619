package disk

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"sync"
	"syscall"

	"golang.org/x/sync/errgroup"
)

// MarkChanged records that a directory is new, or that an entry of it was created, renamed or removed. dir is relative to the
// root, with '/'. Sync also covers the directories above it, because they may be new.
func (t *TreeSync) MarkChanged(dir string) { t.changed.add(dir, false) }

// MarkNewLink is like MarkChanged for a directory that has got a symbolic link. A link can't be opened, and some file systems
// don't write it with its directory. So Sync waits for the whole file system of dir.
func (t *TreeSync) MarkNewLink(dir string) { t.changed.add(dir, true) }

// changedDirs are the directories that wait for a sync. It is safe for concurrent use.
type changedDirs struct {
	mu      sync.Mutex
	hasLink map[string]bool // guarded by mu; by directory
}

func (c *changedDirs) add(dir string, hasLink bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hasLink == nil {
		c.hasLink = map[string]bool{}
	}
	c.hasLink[dir] = c.hasLink[dir] || hasLink
}

func (c *changedDirs) take() (hasLink map[string]bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	hasLink = c.hasLink
	c.hasLink = nil
	return hasLink
}

// syncSubdirs syncs the changed directories and those above them. It leaves the entries of the root to its caller.
func (t *TreeSync) syncSubdirs(dirs map[string]bool, isOwnDiskSynced bool) error {
	synced := map[uint64]bool{t.device: isOwnDiskSynced} // by device: the file systems that were synced as a whole
	for dir, hasLink := range dirs {
		if !hasLink {
			continue
		}
		if err := t.withOpenDir(dir, func(f *os.File, device uint64) error { return syncDiskOnce(f, device, synced) }); err != nil {
			return err
		}
	}

	syncDir := func(f *os.File, device uint64) error {
		switch {
		case synced[device]:
			return nil
		case device == t.device && t.dir != nil:
			return judgeDirSync(f, syncWithoutFlush(f))
		}
		return syncDirEntries(f)
	}

	var g errgroup.Group
	g.SetLimit(syncTreeFrom) // the file system's journal combines concurrent syncs
	begun := map[string]bool{".": true}
	for changed := range dirs {
		for dir := changed; !begun[dir]; dir = path.Dir(dir) {
			begun[dir] = true
			g.Go(func() error { return t.withOpenDir(dir, syncDir) })
		}
	}
	return g.Wait()
}

func syncDiskOnce(dir *os.File, device uint64, synced map[uint64]bool) error {
	if synced[device] || !supportsSyncfs(dir) {
		return nil
	}
	synced[device] = true
	return ignoreUnsupportedSync(os.NewSyscallError("syncfs", syncWholeFileSystem(dir)))
}

// withOpenDir calls fn with a directory and its device, unless the directory has left or may not be read.
func (t *TreeSync) withOpenDir(dir string, fn func(f *os.File, device uint64) error) error {
	f, err := OpenFileIn(t.root, dir+"/.", os.O_RDONLY|OpenNonblock) // without the dot, it would open any kind of file
	if err != nil {
		if hasDirLeft(err) || errors.Is(err, fs.ErrPermission) {
			return nil
		}
		return err
	}
	defer f.Close()

	info, err := StatOpen(f)
	if err != nil {
		return err
	}
	return fn(f, IdentityOf(info).Dev)
}

// hasDirLeft reports whether a directory can't be opened because it was removed, or because a file or a link is in its path.
func hasDirLeft(err error) bool {
	var number syscall.Errno
	if !errors.As(err, &number) {
		return !errors.Is(err, fs.ErrClosed) // a link leads out of the root
	}
	return errors.Is(err, fs.ErrNotExist) || number == syscall.ENOTDIR || number == syscall.ELOOP
}
