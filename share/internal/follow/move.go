package follow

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
	"github.com/p2pshare/p2pshare/share/internal/download"
)

// moveLocal saves new files by moving local files that have the same content and are no longer needed at
// their old path. So a file that the publisher has renamed is also renamed on this machine, and not
// downloaded again.
func (u *Update) moveLocal(ctx context.Context) error {
	free := map[content.ID][]*source{}
	for _, path := range slices.Sorted(maps.Keys(u.leaving)) {
		s := u.leaving[path]
		if s.path != path {
			continue // see findRespelled
		}
		free[s.id] = append(free[s.id], s)
	}
	var downloads []*target
	for _, t := range u.targets {
		all := free[t.entry.ID]
		if len(all) == 0 {
			downloads = append(downloads, t)
			continue
		}
		s := all[0]
		free[t.entry.ID] = all[1:]
		err := u.setAside(s)
		if err == nil && s.at == s.path {
			err = errBusy // the file was deleted here in the meantime
		}
		if err == nil {
			err = u.placeFile(ctx, s.at, t, nil, s.origin)
		}
		if errors.Is(err, errBusy) {
			downloads = append(downloads, t)
		} else if err = cmp.Or(ctx.Err(), u.collectProblem(t.local, err), u.flushIfFull(ctx)); err != nil {
			return err
		}
		u.removeEmptyDirs(path.Dir(s.path))
	}
	u.targets = downloads
	return nil
}

// errBusy means that a file is being written to, or has changed during the update. The next update treats it
// as edited.
var errBusy = errors.New("it was changed here during the update")

// placeFile moves a complete file to its target. If there is an old file at the target, it first moves it to the
// directory for old versions, and gives its permissions to the new file.
func (u *Update) placeFile(ctx context.Context, from string, t *target, outboard *content.Outboard, origin catalog.Origin) error {
	var old *disk.Replaced
	if s := u.leaving[t.local]; s != nil {
		if err := u.checkUnedited(ctx, s); err != nil {
			return err
		}
		if err := u.setAside(s); err != nil {
			return err
		}
		old = s.replaced
	}
	if err := u.makeDir(path.Dir(t.local)); err != nil {
		return err
	}
	before, err := u.applyAttrs(from, t, old)
	if err != nil {
		return err
	}
	if err := disk.RenameNew(u.Root, from, t.local); errors.Is(err, fs.ErrExist) {
		return errBusy
	} else if err != nil {
		return err
	}
	u.changed[path.Dir(from)], u.changed[path.Dir(t.local)] = true, true
	info, err := u.Root.Lstat(t.local)
	if err != nil {
		return err
	}
	now := disk.IdentityOf(info)
	if !sameData(now, before) {
		return errBusy
	}
	u.recordSaved(t, now, outboard, origin)
	return nil
}

// sameData reports whether two identities of a file belong to the same data. It ignores the ctime, because
// renaming a file changes it.
func sameData(now, before disk.Identity) bool {
	return now.Ino == before.Ino && now.Size == before.Size && now.Mtime == before.Mtime
}

// applyAttrs sets the times and permissions of a file before it is moved to its target. The modification time and
// the executable bit are the publisher's. The other permissions are those of the file that is replaced. It
// returns the file's identity.
func (u *Update) applyAttrs(name string, t *target, old *disk.Replaced) (disk.Identity, error) {
	f, info, err := disk.OpenShared(func(flag int) (*os.File, error) { return u.Root.OpenFile(name, flag, 0) })
	if err != nil {
		return disk.Identity{}, err
	}
	defer f.Close()
	mode := info.Mode().Perm() &^ 0o111
	if t.entry.Executable {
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
	if !info.ModTime().Equal(t.attrs.Time()) {
		t.attrs.SetTime(u.Root, name)
	}
	if info, err = f.Stat(); err != nil {
		return disk.Identity{}, err
	}
	return disk.IdentityOf(info), nil
}

// removeFile moves a file to the old versions, because the publisher no longer has it. It does nothing if the
// file is no longer at its path. If the user has edited the file, it stays.
func (u *Update) removeFile(ctx context.Context, s *source) error {
	if err := u.checkUnedited(ctx, s); errors.Is(err, errBusy) {
		u.batch.gone = append(u.batch.gone, s.path)
		return u.flushIfFull(ctx)
	} else if err != nil {
		return u.collectProblem(s.path, err)
	}
	if err := u.setAside(s); err != nil {
		return u.collectProblem(s.path, err)
	}
	u.removeEmptyDirs(path.Dir(s.path))
	if !u.isFile[s.path] && u.modes[s.path] == 0 {
		u.batch.gone = append(u.batch.gone, s.path)
	}
	return u.flushIfFull(ctx)
}

// readAgainAfter is how long the result of reading a file is valid, on disks where its times do not prove that
// it is unchanged. A download may take hours between the first look at a file and its replacement.
const readAgainAfter = 10 * time.Second

// checkUnedited returns errBusy if the user has edited a file that is about to be moved to the old versions. It
// only reads the file if its times do not prove that it is unchanged.
func (u *Update) checkUnedited(ctx context.Context, s *source) error {
	if s.at != s.path || time.Since(s.read) < readAgainAfter {
		return nil
	}
	f, info, err := disk.OpenShared(func(flag int) (*os.File, error) { return u.Root.OpenFile(s.path, flag, 0) })
	if err != nil {
		return nil // setAside reports the error
	}
	defer f.Close()
	if !s.found.Settable() && !disk.IdentityOf(info).Settable() {
		return nil
	}
	id, _, err := disk.Hash(ctx, f, info.Size(), true, func(int) {})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil || id != s.id {
		return errBusy
	}
	s.read = time.Now()
	return nil
}

// ownDir is the directory in disk.OldDir for files that this program has not written. They are never deleted.
const ownDir = "yours"

// setAside moves a file to the directory for old versions, unless an earlier call has done so.
func (u *Update) setAside(s *source) error {
	if s.at != s.path {
		return nil
	}
	info, err := u.Root.Lstat(s.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the file was deleted here in the meantime
	}
	if err != nil {
		return err
	}
	if disk.IdentityOf(info).Like(s.found) != s.found || u.hasWriter(s.path) {
		return errBusy
	}
	if s.replaced, err = disk.ReadReplaced(u.Root, s.path); err != nil {
		return err
	}
	at, err := u.moveToOld(s.path, s.origin != catalog.Written)
	if err != nil {
		return err
	}
	if info, err = u.Root.Lstat(at); err == nil && !sameData(disk.IdentityOf(info), s.found) {
		return errors.Join(errBusy, disk.RenameNew(u.Root, at, s.path)) // the file was edited just before it was moved away, so move it back
	}
	s.at = at
	return err
}

func (u *Update) hasWriter(local string) bool {
	f, err := u.Root.Open(local)
	if err != nil {
		return false
	}
	defer f.Close()
	return disk.HasWriter(f)
}

// moveToOld moves a file to today's directory for old versions, or to ownDir if this program has not written
// the file. If this directory already has a file with the same path, the file goes to another directory, such
// as "2026-12-20 (2)".
func (u *Update) moveToOld(local string, own bool) (at string, err error) {
	first := u.Now.Format(time.DateOnly)
	if own {
		first = ownDir
	}
	if err := u.Root.MkdirAll(disk.OldDir, 0o700); err != nil {
		return "", disk.NoSpace(err)
	}
	for {
		name := download.NumberName(first, u.oldDirs[first])
		at = path.Join(disk.OldDir, name, local)
		err = u.Root.MkdirAll(path.Dir(at), 0o700)
		if err == nil {
			if _, err = u.Root.Lstat(at); err == nil {
				err = fs.ErrExist
			} else if errors.Is(err, fs.ErrNotExist) {
				err = osfile.RenameIn(u.Root, local, at) // not a hard link, which would follow later edits of the file
			}
		}
		if err == nil {
			u.changed[path.Dir(local)], u.changed[path.Dir(at)] = true, true
			if !own {
				u.Record.Old[name] = keptSince(u.Record, u.Now)
			}
			return at, nil
		}
		if !errors.Is(err, fs.ErrExist) && !errors.Is(err, syscall.ENOTDIR) {
			return "", disk.NoSpace(err)
		}
		u.oldDirs[first] = max(u.oldDirs[first], 1) + 1
	}
}

// removeEmptyDirs removes dir and its parent directories if they have become empty, unless the publisher's version
// also contains them.
func (u *Update) removeEmptyDirs(dir string) {
	for u.modes[dir] == 0 && disk.RemoveDir(u.Root, dir) == nil {
		dir = path.Dir(dir)
	}
}

func (u *Update) makeDir(dir string) error {
	if _, err := u.Root.Stat(dir); err == nil || dir == "." {
		return nil // if dir is a file, saving in it fails later
	}
	if err := u.makeDir(path.Dir(dir)); err != nil {
		return err
	}
	u.changed[path.Dir(dir)] = true
	if err := u.Root.Mkdir(dir, cmp.Or(u.modes[dir], 0o777)); !errors.Is(err, fs.ErrExist) {
		return disk.NoSpace(err)
	}
	return nil
}

// keptSince returns the time to record for old versions that are moved now. expireOld compares this time with
// f.Clock, which never goes back. So if the clock of this machine was set back, keptSince returns f.Clock.
func keptSince(f *catalog.Followed, now time.Time) time.Time {
	if now.After(f.Clock) {
		return now
	}
	return f.Clock
}

// expireOld deletes old versions in the directory root that have been kept for the given time. The argument ran
// is the time since the last call. f.Clock follows this machine's clock, but advances at most a day for each
// hour that this program runs, so that a wrong clock does not delete everything.
func expireOld(f *catalog.Followed, root *os.Root, now time.Time, ran, keep time.Duration) (err error) {
	if f.Clock.IsZero() {
		f.Clock = now
	}
	if ahead := now.Sub(f.Clock); ahead > 0 {
		f.Clock = f.Clock.Add(min(ahead, 24*ran))
	}
	old := map[string]time.Time{}
	for _, day := range disk.NamesIn(root, disk.OldDir) {
		if _, err := time.Parse(time.DateOnly, day[:min(len(day), len(time.DateOnly))]); err != nil {
			continue // the staging directory, ownDir, or a directory that the user has created
		}
		since, known := f.Old[day]
		if !known {
			since = keptSince(f, now)
		}
		if f.Clock.Sub(since) >= keep {
			if changedSince(root, path.Join(disk.OldDir, day), since) {
				since = f.Clock // a program still writes to one of the files
			} else if e := root.RemoveAll(path.Join(disk.OldDir, day)); e != nil {
				err = errors.Join(err, e)
			} else {
				continue
			}
		}
		old[day] = since
	}
	f.Old = old
	return err
}

// roomMore is the space that a download needs in addition to the size of its files, for example for directories.
const roomMore = 4 << 20

// makeRoom deletes the oldest old versions if a download needs their space. It deletes nothing if the space would
// not be enough anyway.
func (u *Update) makeRoom(need int64) {
	need += need/64 + roomMore
	dirs, sizes, free := u.Record.Old, map[string]int64{}, disk.FreeSpace(u.Record.Dir)
	if free < 0 || free >= need {
		return
	}
	possible := free
	for name := range dirs {
		fs.WalkDir(u.Root.FS(), path.Join(disk.OldDir, name), func(_ string, d fs.DirEntry, err error) error {
			if err == nil && d.Type().IsRegular() {
				if info, err := d.Info(); err == nil {
					sizes[name] += info.Size()
				}
			}
			return nil
		})
		possible += sizes[name]
	}
	if possible < need {
		return
	}
	oldest := slices.SortedFunc(maps.Keys(dirs), func(a, b string) int { return cmp.Or(dirs[a].Compare(dirs[b]), cmp.Compare(a, b)) })
	for _, name := range oldest {
		if free >= need {
			return
		}
		if u.Root.RemoveAll(path.Join(disk.OldDir, name)) == nil {
			delete(dirs, name)
			free += sizes[name]
		}
	}
}

// changedSince reports whether a file in dir was modified more than an hour after the given time. It ignores
// times in the future.
func changedSince(root *os.Root, dir string, since time.Time) (changed bool) {
	fs.WalkDir(root.FS(), dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return nil
		}
		if info, err := d.Info(); err == nil && info.ModTime().After(since.Add(time.Hour)) && info.ModTime().Before(time.Now()) {
			changed = true
			return fs.SkipAll
		}
		return nil
	})
	return changed
}
