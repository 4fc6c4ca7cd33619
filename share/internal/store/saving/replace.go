package saving

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// Plan says what a download may do to the files of an existing directory. With the zero value, it only adds files.
// Before a file is replaced, it is set aside in disk.OldDir, unless it is in Outdated and has not changed since.
type Plan struct {
	Outdated     map[string]disk.Identity // files to replace; see Comparison
	KeepOutdated bool                     // set them aside too
	Edited       []string                 // sorted local paths of files that stay as they are
	ReplaceAll   bool                     // replace any file with other content
	// IsSaved reports whether a download has written the file at a path of the wanted part. If it is nil, no mode is changed.
	IsSaved func(names.Path) bool
}

func (p *Plan) mayReplace(local string) bool {
	_, isOutdated := p.Outdated[local]
	return isOutdated || p.ReplaceAll
}

// mayLose reports whether the file at local, which now has this info, need not be set aside before it is replaced.
func (p *Plan) mayLose(local string, info fs.FileInfo) bool {
	compared, isOutdated := p.Outdated[local]
	return isOutdated && !p.KeepOutdated && compared == disk.IdentityOf(info)
}

func (p *Plan) isEdited(local string) bool {
	_, found := slices.BinarySearch(p.Edited, local)
	return found
}

// setAsideFiles are the replaced files of one download. They get a directory of their own, which never expires.
type setAsideFiles struct {
	mu     sync.Mutex // guards the fields below
	dir    string     // local path; empty until the first file
	locals []string
}

// SetAside returns the directory with the files that Save has set aside, and their sorted paths. All paths are local ones.
func (t *Tree) SetAside() (dir string, locals []string) {
	slices.Sort(t.aside.locals)
	return t.aside.dir, slices.Compact(t.aside.locals)
}

// replaceKeepingOld calls rename, which moves the content with this ID to local. It first sets aside the file that is there,
// unless the plan allows its loss.
func (t *Tree) replaceKeepingOld(ctx context.Context, local string, id content.ID, rename func() error) error {
	info, err := disk.LstatIn(t.root, local)
	if errors.Is(err, fs.ErrNotExist) {
		return disk.RenameNew(t.root, tempName(t.root, local), local)
	}
	if err != nil {
		return err
	}
	if info.IsDir() {
		return errDirInTheWay(local)
	}
	if t.plan.mayLose(local, info) {
		return rename()
	}
	if t.hasReceived(ctx, local, id) {
		return rename()
	}
	return t.aside.replaceFile(t.root, local, info, rename)
}

// replaceFile sets aside the file at local, and calls rename. If that fails, the file is back in its place.
func (s *setAsideFiles) replaceFile(root *os.Root, local string, info fs.FileInfo, rename func() error) error {
	at, err := s.makePlace(root, local)
	if err != nil {
		return disk.NoSpace(err)
	}
	isLinked := info.Mode().IsRegular() && root.Link(local, at) == nil // with a link, the name never lacks a file
	if !isLinked {
		if err := disk.RenameNew(root, local, at); err != nil {
			return disk.NoSpace(err)
		}
	}
	err = rename()
	switch {
	case err == nil:
		s.add(local)
		return nil
	case isLinked && isSameFile(root, local, at):
		return errors.Join(err, root.Remove(at))
	}
	return errors.Join(err, disk.RenameNew(root, at, local))
}

// hasReceived reports whether another download has saved the content at local since the comparison.
func (t *Tree) hasReceived(ctx context.Context, local string, id content.ID) bool {
	staged, err := t.root.Lstat(tempName(t.root, local))
	if err != nil {
		return false
	}
	found, _, err := t.identifyFile(ctx, local, func(size int64) bool { return size == staged.Size() })
	return err == nil && found == id
}

func isSameFile(root *os.Root, a, b string) bool {
	first, err1 := root.Lstat(a)
	second, err2 := root.Lstat(b)
	return err1 == nil && err2 == nil && os.SameFile(first, second)
}

// makePlace returns the path for a replaced file, and creates the directories above it.
func (s *setAsideFiles) makePlace(root *os.Root, local string) (at string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dir == "" {
		s.dir, err = makeDirForOwnFiles(root)
		if err != nil {
			return "", err
		}
	}
	at = path.Join(s.dir, local)
	return at, root.MkdirAll(path.Dir(at), 0o700)
}

// makeDirForOwnFiles creates the first of the directories "yours", "yours (2)" and so on that does not exist.
func makeDirForOwnFiles(root *os.Root) (string, error) {
	if err := root.MkdirAll(disk.OldDir, 0o700); err != nil {
		return "", err
	}
	disk.SetHidden(root, disk.OldDir, true)
	for number := 1; ; number++ {
		dir := path.Join(disk.OldDir, disk.NumberedName(disk.OwnDir, number))
		err := root.Mkdir(dir, 0o700)
		if err == nil {
			return dir, nil
		}
		if !errors.Is(err, fs.ErrExist) {
			return "", err
		}
	}
}

// markChanged reports the new names of the files. No file may be set aside meanwhile.
func (s *setAsideFiles) markChanged(to *disk.TreeSync) {
	for _, local := range s.locals {
		to.MarkChanged(path.Dir(path.Join(s.dir, local)))
	}
}

// syncNames is for a download that has no disk.TreeSync of its own.
func (s *setAsideFiles) syncNames(root *os.Root) error {
	on, err := disk.OpenTreeSync(root, 0)
	if err != nil {
		return err
	}
	defer on.Close()
	s.markChanged(on)
	return on.Sync()
}

func (s *setAsideFiles) add(local string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.locals = append(s.locals, local)
}
