package saving

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
)

// nameQueue gives small files in an existing directory their final names. Each file is synced to the disk
// first, so that after a power failure it has either its old or its new content. Many files are synced at a
// time.
type nameQueue struct {
	disk    *disk.TreeSync
	seeding *fetch.Seeding
	renamed func(ctx context.Context, file *fetch.SmallFile, now disk.Identity, err error) error // called for each file after renaming it, with its new identity, or with an error

	flushing sync.Mutex // held while renaming, to limit the number of open files

	mu      sync.Mutex // guards the fields below
	waiting []stagedFile
	taken   []*fetch.SmallFile // files whose target already exists, so its content must be compared with the download
}

// stagedFile is an open partial file with complete data, locked against other downloads.
type stagedFile struct {
	*partialFile
	file    *fetch.SmallFile
	replace bool
}

const (
	// stagedMax is the maximum number of open files that share one sync.
	stagedMax = 256
	// stagedDelay is how long a complete file waits to be synced together with other files. It is short,
	// because waiting files are lost if the download is interrupted, and block other downloads of the same
	// file.
	stagedDelay = time.Second
)

func (n *nameQueue) add(ctx context.Context, u stagedFile) error {
	n.mu.Lock()
	n.waiting = append(n.waiting, u)
	full := len(n.waiting) >= stagedMax
	n.mu.Unlock()
	if !full {
		return nil
	}
	return n.syncAndRenameWaiting(ctx)
}

// keepRenamingFiles renames the waiting files every stagedDelay until done is closed. After that, it calls saveLarge
// for each file whose target already exists. The workers that save small files must not call saveLarge
// themselves. That call may wait for other downloads, and no stream is read while all workers wait.
func (n *nameQueue) keepRenamingFiles(ctx context.Context, done <-chan struct{}, saveLarge func(*fetch.SmallFile) error) error {
	tick := time.Tick(stagedDelay)
	for more := true; more; {
		select {
		case <-tick:
		case <-done:
			more = false
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err := n.syncAndRenameWaiting(ctx); err != nil {
			return err
		}
	}
	n.mu.Lock()
	taken := n.taken
	n.mu.Unlock()
	for _, file := range taken {
		if err := saveLarge(file); err != nil {
			return err
		}
	}
	return nil
}

// queueForComparison records a file whose target already exists. The content of both is compared after the other
// files were saved.
func (n *nameQueue) queueForComparison(file *fetch.SmallFile) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.taken = append(n.taken, file)
}

func (n *nameQueue) syncAndRenameWaiting(ctx context.Context) error {
	n.flushing.Lock()
	defer n.flushing.Unlock()
	all := n.takeWaiting()
	if len(all) == 0 {
		return nil
	}
	defer func() { discardAll(all) }()
	files := make([]*os.File, len(all))
	for i, u := range all {
		files[i] = u.partialFile.file
	}
	if err := n.disk.WrittenTogether(ctx, files); err != nil {
		return err
	}
	for len(all) > 0 {
		u := all[0]
		all = all[1:]
		now, err := u.renameToTarget(n.seeding)
		if err := n.renamed(ctx, u.file, now, err); err != nil {
			return err
		}
	}
	return nil
}

// If a file was created at the target in the meantime, renameToTarget returns fs.ErrExist.
func (u stagedFile) renameToTarget(s *fetch.Seeding) (now disk.Identity, err error) {
	if err := u.moveWhileServing(s); err != nil {
		u.removeAndClose()
		if errors.Is(err, fs.ErrNotExist) { // without file locks, another download may have removed the partial file, so compare the target later
			err = fs.ErrExist
		}
		return now, err
	}
	defer u.close()
	return disk.IdentifyOpen(u.partialFile.file)
}

func (n *nameQueue) takeWaiting() []stagedFile {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := n.waiting
	n.waiting = nil
	return all
}

// discardWaiting removes the partial files that were not renamed.
func (n *nameQueue) discardWaiting() { discardAll(n.takeWaiting()) }

func discardAll(all []stagedFile) {
	for _, u := range all {
		u.removeAndClose()
	}
}

// stageInExistingDir writes a partial file to an existing directory. The nameQueue renames it later.
func (f *filler) stageInExistingDir(ctx context.Context, file *fetch.SmallFile, data []byte, replace bool) error {
	p, err := f.tree.stageFile(f.root, file, data, replace)
	if err != nil {
		return f.recordSmallFileResult(ctx, file, disk.Identity{}, err)
	}
	p.guardReplace = func(rename func() error) error {
		// The rename comes later, when ctx may have ended. It reads at most one small file.
		return f.tree.Update.replace(context.WithoutCancel(ctx), file.Local, file.Entry.ID, rename)
	}
	f.serveSmallFile(file, p.temp)
	f.tree.job.Meter.Add(int64(len(data)))
	return f.names.add(ctx, stagedFile{p, file, replace})
}

// stageFile writes a partial file beside its target in an existing directory. It returns fs.ErrExist if another
// download is using the partial file, or if the target exists and must not be replaced.
func (t *Tree) stageFile(root *os.Root, f *fetch.SmallFile, data []byte, replace bool) (*partialFile, error) {
	p := &partialFile{
		root:        root,
		name:        f.Local,
		temp:        tempName(root, f.Local),
		mode:        f.Attrs.FileMode(f.Entry.Executable),
		decidedMode: t.Update.findStep(f.Local).Mode,
		attrs:       f.Attrs,
		modes:       &t.modes,
		foreign:     t.job.Foreign,
	}
	made := p.mode
	if !p.targetExists() {
		p.finalMode = true // the file has its final mode from the start, like any new file
	} else {
		made = 0o600
		if !replace {
			return nil, fs.ErrExist
		}
	}
	create := func() (err error) {
		p.file, err = root.OpenFile(p.temp, os.O_RDWR|os.O_CREATE|os.O_EXCL, made)
		return disk.NoSpace(err)
	}
	err := create()
	if errors.Is(err, fs.ErrExist) && removeAbandonedPartial(root, f.Local) {
		err = create()
	}
	if err != nil {
		return nil, err
	}
	if err := p.lockNewFile(); err != nil {
		p.close()
		return nil, err
	}
	if err = writeWhole(p.file, data); err == nil {
		err = p.setModeAndTime(replace)
	}
	if err != nil {
		p.removeAndClose()
		return nil, err
	}
	return p, nil
}

// lockNewFile locks a partial file that was just created. It returns fs.ErrExist if another download has removed
// the file because it seemed to be abandoned.
func (p *partialFile) lockNewFile() error {
	free, err := disk.TryLock(p.file)
	if err != nil {
		return err
	}
	mine, err := p.file.Stat()
	if err != nil {
		return err
	}
	if there, err := p.root.Lstat(p.temp); err != nil || !free || !os.SameFile(mine, there) {
		return fs.ErrExist
	}
	return nil
}

// removeAbandonedPartial removes the small partial file of an interrupted download, if there is one.
func removeAbandonedPartial(root *os.Root, name string) (removed bool) {
	left, err := root.Lstat(tempName(root, name))
	return err == nil && left.Mode().IsRegular() && left.Size() <= content.GroupSize && removePart(root, tempName(root, name)) == nil
}

// modeCache caches the modes of new files in the directories of one root.
type modeCache struct {
	known sync.Map // modeKey -> fs.FileMode
}

type modeKey struct {
	dir  string
	mode fs.FileMode
}

func (m *modeCache) get(root *os.Root, dir string, mode fs.FileMode) (fs.FileMode, error) {
	at := modeKey{dir, mode}
	if known, ok := m.known.Load(at); ok {
		return known.(fs.FileMode), nil
	}
	got, err := disk.NewFileMode(root, dir, mode)
	if err == nil {
		m.known.Store(at, got)
	}
	return got, err
}
