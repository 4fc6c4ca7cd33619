package placing

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// ErrBusy means that a file is being written to, or has changed during the update. The next update treats it
// as edited.
var ErrBusy = errors.New("it was changed here during the update")

// openError is ErrBusy for a file that has not changed, but is open for writing.
type openError struct{}

func (openError) Error() string        { return "a program is using it; close it there" }
func (openError) ProblemKey() string   { return "entry.in_use" }
func (openError) Is(target error) bool { return target == ErrBusy }

// placeFile moves a complete file to its target. An old file at the target is moved to the directory for
// old versions. The new file gets the permissions of the old one. Without one, a download gets those that its directory passes on.
func (b *Batch) placeFile(ctx context.Context, from string, t *Target, outboard *content.Outboard, origin catalog.Origin) error {
	var replaced, inherited *disk.FileProperties
	var present *Source
	if s := b.Leaving[t.Local]; s != nil {
		if err := b.CheckUnedited(ctx, s); err != nil {
			return err
		}
		if isPresent, err := b.prepareToLeave(s); err != nil {
			return err
		} else if isPresent {
			present = s
		}
		replaced = s.replaced
	}
	if err := b.MakeDir(path.Dir(t.Local)); err != nil {
		return err
	}
	if strings.HasPrefix(from, stagingPath+"/") {
		var err error
		inherited, err = b.findInherited(path.Dir(from), path.Dir(t.Local))
		if err != nil {
			return err
		}
	}

	before, err := b.applyAttrs(from, t, replaced, inherited)
	if err != nil {
		return err
	}
	if err := b.moveIntoPlace(from, t.Local, present); err != nil {
		return err
	}
	if present != nil {
		b.redateIfRepaired(present, t)
	}
	b.MarkChanged(path.Dir(from))
	b.MarkChanged(path.Dir(t.Local))
	info, err := disk.LstatIn(b.Root, t.Local)
	if err != nil {
		return err
	}
	now := disk.IdentityOf(info)
	if !isSameFileAndMtime(now, before) {
		return ErrBusy
	}
	t.Identity = now
	b.Saved(t, outboard, origin)
	return nil
}

// isSameFileAndMtime reports whether two identities of a file belong to the same data. It ignores the ctime, because
// renaming a file changes it.
func isSameFileAndMtime(now, before disk.Identity) bool {
	return now.Ino == before.Ino && now.Size == before.Size && now.Mtime == before.Mtime
}

// applyAttrs sets the times and permissions of a file before it is moved to its target, and returns its identity. Nobody
// gets a right that the original does not give, or that the replaced file did not give. Both properties may be nil.
func (b *Batch) applyAttrs(from string, t *Target, replaced, inherited *disk.FileProperties) (disk.Identity, error) {
	in, name, err := b.from.Enter(b.Root, from)
	if err != nil {
		return disk.Identity{}, err
	}
	info, err := disk.LstatIn(in, name)
	if err != nil || replaced != nil || inherited != nil || !t.hasAttrs(info) {
		err = disk.Change(disk.StepAttrs, b.Root.Name(), from, func() error {
			info, err = t.setAttrs(in, name, replaced, inherited)
			return err
		})
	}
	if err != nil {
		return disk.Identity{}, err
	}
	t.Mode = info.Mode()
	return disk.IdentityOf(info), nil
}

// chooseMode returns the permissions of the target for a file that has these now.
func (t *Target) chooseMode(now fs.FileMode) fs.FileMode {
	mode := now.Perm()&^0o111 | 0o200
	if t.Entry.Executable {
		mode |= mode & 0o444 >> 2 // make the file executable for everybody who may read it
	}
	if t.Attrs.Mode != 0 {
		mode &= t.Attrs.Mode | 0o700
	}
	if t.ReadOnly {
		mode &^= 0o200
	}
	return mode
}

func (t *Target) hasAttrs(info fs.FileInfo) bool {
	return osfile.IsRegular(info) && t.chooseMode(info.Mode()) == info.Mode().Perm() && info.ModTime().Equal(t.Attrs.Time())
}

// setAttrs does the work of applyAttrs, and returns the result of Stat afterwards.
func (t *Target) setAttrs(in *os.Root, name string, replaced, inherited *disk.FileProperties) (fs.FileInfo, error) {
	f, info, err := disk.OpenShared(func(flag int) (*os.File, error) { return in.OpenFile(name, flag, 0) })
	if err != nil {
		return nil, err
	}
	defer f.Close()

	usual := info.Mode() // of a new file in that directory
	if inherited != nil {
		usual |= inherited.Mode() // an ACL may give more than the umask
	}
	mode := t.chooseMode(usual)

	if model := cmp.Or(replaced, inherited); model != nil {
		err = model.ApplyTo(f, mode)
	} else if mode != info.Mode().Perm() {
		err = disk.SetMode(f, mode)
	}
	if err != nil {
		return nil, err
	}
	if !info.ModTime().Equal(t.Attrs.Time()) {
		t.Attrs.SetTime(f, in, name)
	}
	return disk.StatOpen(f)
}

// readAgainAfter is how long a file counts as unchanged after it was read. It applies on disks where the times
// of a file do not prove that the file is unchanged. A download may take hours between the first look at a file
// and its replacement.
const readAgainAfter = 10 * time.Second

// CheckUnedited returns ErrBusy if the user has edited a file that is about to be moved to the old versions. It
// only reads the file if its times do not prove that it is unchanged.
func (b *Batch) CheckUnedited(ctx context.Context, s *Source) error {
	if s.At != s.Path || time.Since(s.Read) < readAgainAfter {
		return nil
	}
	f, info, err := disk.OpenShared(func(flag int) (*os.File, error) { return b.Root.OpenFile(s.Path, flag, 0) })
	if err != nil {
		return nil // SetAside reports the error
	}
	defer f.Close()
	if !s.Found.Settable() && !disk.IdentityOf(info).Settable() {
		return nil
	}
	id, _, err := disk.Hash(ctx, f, info.Size(), true, func(int) {})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	s.Edited = err != nil || id != s.ID
	if s.Edited {
		return ErrBusy
	}
	s.Read = time.Now()
	return nil
}

// OwnDir is the directory in disk.OldDir for files that this program has not written. They are never deleted.
const OwnDir = disk.OwnDir

// SetAside moves a file to the directory for old versions, unless an earlier call has done so.
func (b *Batch) SetAside(s *Source) error {
	if present, err := b.prepareToLeave(s); !present || err != nil {
		return err
	}
	return b.moveAside(s)
}

// prepareToLeave reports whether a file is still at its path, and reads its permissions. It returns ErrBusy if the file has
// changed, or is in use.
func (b *Batch) prepareToLeave(s *Source) (present bool, err error) {
	if s.At != s.Path {
		return false, nil
	}
	info, err := disk.LstatIn(b.Root, s.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil // the file was deleted here in the meantime
	}
	if err != nil {
		return false, err
	}
	isUnchanged := disk.IdentityOf(info).Like(s.Found) == s.Found
	if isUnchanged && b.HasWriter(s.Path) {
		return true, openError{}
	}
	if !isUnchanged || !b.isPrepared(s.Path) {
		return true, ErrBusy
	}
	s.replaced, err = disk.ReadProperties(b.Root, s.Path)
	return true, err
}

func (b *Batch) isPrepared(local string) bool { return b.Prepare == nil || b.Prepare(local) == nil }

func (b *Batch) moveAside(s *Source) error {
	at, err := b.MoveToOld(s.Path, s.Origin != catalog.Written)
	if err != nil {
		return err
	}
	info, err := disk.LstatIn(b.Root, at)
	if err == nil && !isSameFileAndMtime(disk.IdentityOf(info), s.Found) {
		return errors.Join(ErrBusy, disk.RenameNew(b.Root, at, s.Path)) // the file was edited just before it was moved away, so move it back
	}
	s.At = at
	return err
}

// moveIntoPlace renames a file to local. s is the file that is there now, or nil.
func (b *Batch) moveIntoPlace(from, local string, s *Source) error {
	if s != nil && s.Path == local && disk.CanExchange {
		if exchanged, err := b.exchangeFiles(from, s); exchanged || err != nil {
			return err
		}
	}
	if s != nil {
		if err := b.moveAside(s); err != nil {
			return err
		}
	} else if !b.isPrepared(local) {
		return ErrBusy
	}
	err := b.from.RenameNew(b.Root, from, local)
	if errors.Is(err, fs.ErrExist) {
		return ErrBusy
	}
	return err
}

// exchangeFiles replaces s in one step, so that programs always find one of the two versions. It returns false if the disk can't do
// that. The new file first moves to the place for the old version, so that a crash never leaves the old one in the staging directory.
func (b *Batch) exchangeFiles(from string, s *Source) (exchanged bool, err error) {
	at, err := b.makeOldPlace(s.Path, s.Origin != catalog.Written)
	if err != nil {
		return false, err
	}
	if err := disk.Rename(b.Root, from, at); err != nil {
		return false, disk.NoSpace(err)
	}
	if disk.Exchange(b.Root, at, s.Path) != nil {
		return false, disk.Rename(b.Root, at, from)
	}
	info, err := disk.LstatIn(b.Root, at)
	if err == nil && !isSameFileAndMtime(disk.IdentityOf(info), s.Found) { // the file was edited just before, so move it back
		if err = disk.Exchange(b.Root, at, s.Path); err == nil {
			err = disk.Rename(b.Root, at, from)
		}
		return false, errors.Join(ErrBusy, err)
	}
	s.At = at
	return true, err
}

// HasWriter reports whether a program has a file open for writing, as far as the system reveals it.
func (b *Batch) HasWriter(local string) bool {
	f, _, err := disk.OpenShared(func(flag int) (*os.File, error) { return b.Root.OpenFile(local, flag, 0) })
	if err != nil {
		return false
	}
	defer f.Close()
	return disk.HasWriter(f)
}

// MoveToOld moves a file to today's old versions, or to OwnDir if this program has not written the file.
func (b *Batch) MoveToOld(local string, own bool) (at string, err error) {
	at, err = b.makeOldPlace(local, own)
	if err != nil {
		return "", err
	}
	if err := disk.Rename(b.Root, local, at); err != nil { // not a hard link, which would follow later edits of the file
		return "", disk.NoSpace(err)
	}
	b.MarkChanged(path.Dir(local))
	return at, nil
}

// ignoredSuffix follows the date in the names of the directories of MoveIgnoredToOld.
const ignoredSuffix = " ignored"

// MoveIgnoredToOld moves a file or directory that was never shared, and that the user's rules allow to delete, to a place that expires.
func (b *Batch) MoveIgnoredToOld(local string) error {
	dir, err := b.findFreeDir(b.Now.Format(time.DateOnly)+ignoredSuffix, new(int), local)
	if err != nil {
		return err
	}
	at, err := b.makeOldDirs(dir, local)
	if err != nil {
		return disk.NoSpace(err)
	}
	b.Old.Old[dir] = oldVersionTimestamp(b.Old, b.Now)
	b.MarkChanged(path.Dir(local))
	return disk.NoSpace(disk.Rename(b.Root, local, at))
}

// RemoveEmptyDirs removes dir and its parent directories if they have become empty, unless they are wanted.
func (b *Batch) RemoveEmptyDirs(dir string) {
	for b.ModeOfDir(dir) == 0 && disk.RemoveDir(b.Root, dir) == nil {
		dir = path.Dir(dir)
	}
}

func (b *Batch) MakeDir(dir string) error {
	if _, err := disk.InParent(b.Root, dir, (*os.Root).Stat); err == nil || dir == "." {
		return nil // if dir is a file, saving in it fails later
	}
	if err := b.MakeDir(path.Dir(dir)); err != nil {
		return err
	}
	b.MarkChanged(dir)
	if err := disk.Mkdir(b.Root, dir, b.chooseDirMode(dir)); !errors.Is(err, fs.ErrExist) {
		return disk.NoSpace(err)
	}
	return nil
}
