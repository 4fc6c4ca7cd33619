package synced

import (
	"github.com/p2pshare/p2pshare/share/internal/shares/inuse"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/problems"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// enterTime enters a new time that the user has given to an unchanged file. A copy or a restored backup has other times without
// meaning them, and so has a FAT disk in another time zone. Git's own files have the times of git.go. The caller holds mu.
func (s *scan) enterTime(p names.Path, was state.LocalFile, now *state.LocalFile) {
	now.Touched = was.Touched
	before, found := was.Identity, now.Identity
	switch {
	case found.Mtime == before.Mtime || !s.state.HasCurrent(p, now.ID):
	case found.Ino != before.Ino || found.Ino == 0 || found.Settable():
	case s.joining || s.guard.restored || index.IsInGitDir(p):
	case disk.Attrs{Mtime: found.Mtime}.Fits():
		s.state.ChangeTime(p, found.Mtime)
	}
}

// changeAttrs gives an entry the time and the mode of the index.
func (u *update) changeAttrs(p names.Path, local string) error {
	if state.LacksTime(u.state.Get(p), u.state.Here.Get(p)) {
		if err := u.changeTime(p, local); err != nil {
			return err
		}
	}
	return u.changeMode(p, local)
}

// changeTime keeps the recorded ctime, so that the next scan reads the file. The user may have edited it meanwhile.
func (u *update) changeTime(p names.Path, local string) error {
	v := u.state.Get(p)
	now := u.state.Here.Get(p)
	file, info, err := inuse.OpenFile(u.Root, local)
	if err != nil {
		return problems.ErrUnscanned
	}
	defer file.Close()
	if !placing.IsSame(now.Identity, disk.IdentityOf(info).Like(now.Identity)) {
		return problems.ErrUnscanned
	}
	err = disk.Change(disk.StepAttrs, u.dir, local, func() error {
		disk.Attrs{Path: p, Mtime: v.Time}.SetTime(file, u.Root, local)
		info, err = disk.StatOpen(file) // the disk may have rounded or refused the time
		return err
	})
	if err != nil {
		return err
	}
	now.Touched = v.Time
	now.Identity.Mtime = disk.IdentityOf(info).Mtime
	u.store.setLocalFile(p, now)
	return nil
}
