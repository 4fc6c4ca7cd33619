package placing

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
)

// MoveLocal saves new files by moving local files that have the same content and are no longer needed at
// their old path. So a file that another peer has renamed is also renamed on this machine, and not
// downloaded again.
func (b *Batch) MoveLocal(ctx context.Context) error {
	free := map[content.ID][]*Source{}
	for _, path := range slices.Sorted(maps.Keys(b.Leaving)) {
		s := b.Leaving[path]
		if s.Path != path {
			continue // the same file under a name that differs only in case
		}
		free[s.ID] = append(free[s.ID], s)
	}
	var downloads []*Target
	for i, t := range b.Targets {
		if (i+1)%catalog.BatchMax == 0 {
			if err := b.Flush(ctx); err != nil {
				return err
			}
		}
		all := free[t.Entry.ID]
		if len(all) == 0 {
			downloads = append(downloads, t)
			continue
		}
		s := all[0]
		free[t.Entry.ID] = all[1:]
		err := b.SetAside(s)
		if err == nil && s.At == s.Path {
			err = ErrBusy // the file was deleted here in the meantime
		}
		if err == nil {
			err = b.placeFile(ctx, s.At, t, nil, s.Origin)
		}
		if errors.Is(err, ErrBusy) {
			downloads = append(downloads, t)
		} else if err = cmp.Or(ctx.Err(), b.CollectProblem(t.Local, err)); err != nil {
			return err
		}
		b.RemoveEmptyDirs(path.Dir(s.Path))
		b.RemoveEmptyDirs(path.Dir(s.At))
	}
	b.Targets = downloads
	return nil
}

// ErrBusy means that a file is being written to, or has changed during the update. The next update treats it
// as edited.
var ErrBusy = errors.New("it was changed here during the update")

// placeFile moves a complete file to its target. An old file at the target is first moved to the directory for
// old versions. The new file gets the permissions of the old one.
func (b *Batch) placeFile(ctx context.Context, from string, t *Target, outboard *content.Outboard, origin catalog.Origin) error {
	var old *disk.Replaced
	if s := b.Leaving[t.Local]; s != nil {
		if err := b.CheckUnedited(ctx, s); err != nil {
			return err
		}
		if err := b.SetAside(s); err != nil {
			return err
		}
		old = s.replaced
	}
	if err := b.MakeDir(path.Dir(t.Local)); err != nil {
		return err
	}
	before, err := b.applyAttrs(from, t, old)
	if err != nil {
		return err
	}
	if err := disk.RenameNew(b.Root, from, t.Local); errors.Is(err, fs.ErrExist) {
		return ErrBusy
	} else if err != nil {
		return err
	}
	b.changed[path.Dir(from)], b.changed[path.Dir(t.Local)] = true, true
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

// applyAttrs sets the times and permissions of a file before it is moved to its target. The modification time and
// the executable bit are those of the target. The other permissions are those of the file that is replaced. It
// returns the file's identity.
func (b *Batch) applyAttrs(name string, t *Target, old *disk.Replaced) (disk.Identity, error) {
	f, info, err := disk.OpenShared(func(flag int) (*os.File, error) { return b.Root.OpenFile(name, flag, 0) })
	if err != nil {
		return disk.Identity{}, err
	}
	defer f.Close()
	mode := info.Mode().Perm() &^ 0o111
	if t.Entry.Executable {
		mode |= mode & 0o444 >> 2 // make the file executable for everybody who may read it
	}
	if old != nil {
		err = old.Hand(f, mode)
	} else if mode != info.Mode().Perm() {
		err = disk.SetMode(f, mode)
	}
	if err != nil {
		return disk.Identity{}, err
	}
	if !info.ModTime().Equal(t.Attrs.Time()) {
		t.Attrs.SetTime(b.Root, name)
	}
	return disk.IdentifyOpen(f)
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
	if s.Edited = err != nil || id != s.ID; s.Edited {
		return ErrBusy
	}
	s.Read = time.Now()
	return nil
}

// ownDir is the directory in disk.OldDir for files that this program has not written. They are never deleted.
const ownDir = "yours"

// SetAside moves a file to the directory for old versions, unless an earlier call has done so.
func (b *Batch) SetAside(s *Source) error {
	if s.At != s.Path {
		return nil
	}
	info, err := disk.LstatIn(b.Root, s.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the file was deleted here in the meantime
	}
	if err != nil {
		return err
	}
	if disk.IdentityOf(info).Like(s.Found) != s.Found || b.HasWriter(s.Path) {
		return ErrBusy
	}
	if s.replaced, err = disk.ReadReplaced(b.Root, s.Path); err != nil {
		return err
	}
	at, err := b.MoveToOld(s.Path, s.Origin != catalog.Written)
	if err != nil {
		return err
	}
	if info, err = disk.LstatIn(b.Root, at); err == nil && !isSameFileAndMtime(disk.IdentityOf(info), s.Found) {
		return errors.Join(ErrBusy, disk.RenameNew(b.Root, at, s.Path)) // the file was edited just before it was moved away, so move it back
	}
	s.At = at
	return err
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

// MoveToOld moves a file to today's directory for old versions, or to ownDir if this program has not written
// the file. If this directory already has a file with the same path, the file goes to another directory, such
// as "2026-12-20 (2)".
func (b *Batch) MoveToOld(local string, own bool) (at string, err error) {
	first := b.Now.Format(time.DateOnly)
	if own {
		first = ownDir
	}
	if err := b.Root.MkdirAll(disk.OldDir, 0o700); err != nil {
		return "", disk.NoSpace(err)
	}
	for {
		name := disk.Numbered(first, b.oldDirs[first])
		at = path.Join(disk.OldDir, name, local)
		err = b.Root.MkdirAll(path.Dir(at), 0o700)
		if err == nil {
			if _, err = b.Root.Lstat(at); err == nil {
				err = fs.ErrExist
			} else if errors.Is(err, fs.ErrNotExist) {
				err = osfile.RenameIn(b.Root, local, at) // not a hard link, which would follow later edits of the file
			}
		}
		if err == nil {
			b.changed[path.Dir(local)], b.changed[path.Dir(at)] = true, true
			if !own {
				b.Old.Old[name] = oldVersionTimestamp(b.Old, b.Now)
			}
			return at, nil
		}
		if !errors.Is(err, fs.ErrExist) && !errors.Is(err, syscall.ENOTDIR) {
			return "", disk.NoSpace(err)
		}
		b.oldDirs[first] = max(b.oldDirs[first], 1) + 1
	}
}

// RemoveEmptyDirs removes dir and its parent directories if they have become empty, unless they are wanted.
func (b *Batch) RemoveEmptyDirs(dir string) {
	for b.ModeOfDir(dir) == 0 && disk.RemoveDir(b.Root, dir) == nil {
		dir = path.Dir(dir)
	}
}

func (b *Batch) MakeDir(dir string) error {
	if _, err := b.Root.Stat(dir); err == nil || dir == "." {
		return nil // if dir is a file, saving in it fails later
	}
	if err := b.MakeDir(path.Dir(dir)); err != nil {
		return err
	}
	b.changed[path.Dir(dir)] = true
	if err := b.Root.Mkdir(dir, cmp.Or(b.ModeOfDir(dir), 0o777)); !errors.Is(err, fs.ErrExist) {
		return disk.NoSpace(err)
	}
	return nil
}
