package saving

import (
	"context"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/store/copies"
	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// followAttrs gives the existing entries their new modes and times. It calls changed for each file whose identity has changed only by
// that. Call it before any file is written, so that none is open to more users than its original.
func (u *Update) followAttrs(ctx context.Context, hasModes bool, changed func(local string, before, after disk.Identity)) error {
	finder := symlinks.Finder{Root: u.root}
	var modes DiskModes
	hasWarned := false

	for _, local := range slices.Sorted(maps.Keys(u.steps)) {
		s := u.steps[local]
		if err := ctx.Err(); err != nil {
			return err
		}
		if (s.Mode == 0 && !s.SetsTime) || finder.FindInPath(path.Dir(local)) != "" {
			continue
		}

		before := s.identity
		err := u.changeAttrs(s, hasModes, &modes)
		s.isPending = err != nil
		if err != nil && !hasWarned {
			u.job.Note("warning: the mode of %s could not be changed: %s", names.Escape(local), names.Escape(err.Error()))
			hasWarned = true
		}
		if s.identity != before {
			changed(local, before, s.identity)
		}
	}
	return nil
}

// changeAttrs carries out one step. It renews the identity in s, so that the file does not count as touched.
func (u *Update) changeAttrs(s *step, hasModes bool, modes *DiskModes) error {
	info, err := disk.LstatIn(u.root, s.local)
	if err != nil || (!info.IsDir() && !info.Mode().IsRegular()) {
		return nil // it gets its mode when it is saved
	}
	isUntouched := disk.IdentityOf(info) == s.identity

	mode := info.Mode()
	if wanted := s.chooseModeInPlace(info); hasModes && wanted != 0 {
		mode, err = modes.LimitMode(u.root, s.local, info, wanted, fs.ModePerm)
	}
	hasNewMode := mode != info.Mode()
	hasNewTime := s.SetsTime && isUntouched && u.setTime(s)
	if !hasNewMode && !hasNewTime {
		return err
	}

	u.hasChangedModes = u.hasChangedModes || hasNewMode
	u.hasChangedTimes = u.hasChangedTimes || hasNewTime
	if err := u.syncAttrs(s.local, info.IsDir()); err != nil {
		return err
	}

	if isUntouched && !info.IsDir() {
		u.renewIdentity(s, hasNewTime)
	}
	return err
}

// chooseModeInPlace returns the new mode of the entry that info describes, or 0.
func (s *step) chooseModeInPlace(info fs.FileInfo) fs.FileMode {
	now := s.facts
	now.Disk.Mode = info.Mode().Perm() // the user may have changed it since
	d := copies.Decide(now)

	switch {
	case !d.Removes():
		return d.Mode
	case d.Reason == copies.IsOutdated && !now.Disk.HasOtherNames: // it loses its rights now, because its successor may not arrive
		return now.Disk.Mode & (d.Mode | 0o700)
	}
	return 0
}

// setTime reports whether it has succeeded. A disk that refuses times is no reason to fail.
func (u *Update) setTime(s *step) bool {
	return disk.SetTime(u.root, s.local, disk.Attrs{Mtime: s.facts.Offered.Time}.Time()) == nil
}

// renewIdentity keeps the old identity if the file has also changed in another way.
func (u *Update) renewIdentity(s *step, hasNewTime bool) {
	info, err := disk.LstatIn(u.root, s.local)
	if err != nil {
		return
	}

	now := disk.IdentityOf(info)
	expected := s.identity
	expected.Ctime = now.Ctime
	if hasNewTime {
		expected.Mtime = disk.Attrs{Mtime: s.facts.Offered.Time}.Time().UnixNano()
	}
	if now == expected {
		s.identity = now
	}
}

// syncAttrs makes a change durable, because no later update would repeat it.
func (u *Update) syncAttrs(local string, isDir bool) error {
	if isDir {
		u.disk.MarkChanged(local)
		return nil
	}

	f, _, err := disk.OpenShared(func(flag int) (*os.File, error) { return u.root.OpenFile(local, flag, 0) })
	if err != nil {
		return nil // the user may not read it, and the system writes the change within seconds
	}
	defer f.Close()
	return u.syncOpenFile(f, local)
}

// hasPendingAttrs reports whether a mode could not be changed.
func (u *Update) hasPendingAttrs() bool {
	if u == nil {
		return false
	}
	for _, s := range u.steps {
		if s.isPending {
			return true
		}
	}
	return false
}

// renewAttrsInNewDir gives a file that an interrupted download has left in a new directory the mode and time that it has now. The
// publisher may have changed them, or the download may have been killed before it set the time.
func (s *File) renewAttrsInNewDir(f *os.File, info fs.FileInfo) (fs.FileInfo, error) {
	mode, err := s.tree.modes.get(s.Root, path.Dir(s.Name), s.Attrs.FileMode(s.Executable))
	if err != nil {
		return nil, err
	}

	if mode != info.Mode().Perm() {
		if err := disk.SetMode(f, mode); err != nil {
			return nil, err
		}
	}
	if s.Attrs.Path != "" && !s.Attrs.Time().Equal(info.ModTime()) {
		s.Attrs.SetTime(f, s.Root, s.Name)
	}
	return disk.StatOpen(f)
}

// renewModeInNewDir is like renewAttrsInNewDir, for a subdirectory.
func renewModeInNewDir(root *os.Root, dir string, wanted fs.FileMode) error {
	info, err := root.Lstat(dir)
	if err != nil {
		return err
	}
	mode, err := disk.NewDirMode(root, path.Dir(dir), wanted)
	if err != nil || mode.Perm() == info.Mode().Perm() {
		return err
	}

	if err := root.Chmod(dir, mode); err != nil && !disk.RefusesModes(err) {
		return err
	}
	return nil
}
