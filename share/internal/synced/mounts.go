package synced

import (
	"errors"
	"io/fs"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/synced/problems"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// Mounts and subvolumes inside the folder are not synced, because their files can't be renamed to the old versions.

// checkSameMount returns an error if an entry is on another mount than its directory. Earlier versions synced the files of
// bind mounts, so it also returns an error if such a mount is missing.
func (s *scan) checkSameMount(dir, at place) error {
	if s.mounts.Mounted == nil {
		s.mounts = s.syncer.Mounts.ListBelow(s.dir)
	}
	switch {
	case s.mounts.Mounted[at.local]:
		if !s.mounts.Expected[at.local] && len(s.listKnownEntries(at.path)) > 0 {
			s.syncer.Mounts.Expect(s.makeAbsolute(at.local))
		}
		return problems.ErrOtherDisk
	case !at.info.IsDir():
		return nil
	case disk.IdentityOf(at.info).Dev != disk.IdentityOf(dir.info).Dev:
		if s.mounts.Listed && !s.syncer.Mounts.ListBelow(s.dir).Mounted[at.local] { // it may have been mounted during this scan
			return problems.ErrSubvolume
		}
		return problems.ErrOtherDisk
	case s.mounts.Expected[at.local] && s.hasLostAllEntries(at.path):
		return problems.ErrUnmounted
	}
	return nil
}

// listKnownEntries returns the local paths of the entries that a directory had when it was last scanned.
func (s *scan) listKnownEntries(dir names.Path) (locals []string) {
	for p, was := range s.state.Here.In(dir) {
		if !was.ID.IsZero() {
			locals = append(locals, s.state.FindLocalPath(p))
		}
	}
	return locals
}

func (s *scan) hasLostAllEntries(dir names.Path) bool {
	known := s.listKnownEntries(dir)
	return len(known) > 0 && !slices.ContainsFunc(known, func(local string) bool {
		_, err := s.root.Lstat(local)
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// isMountPoint reports whether a directory is on another mount than the folder, or should be.
func (r *unreadFiles) isMountPoint(local string) bool {
	return problems.HasCause(r.problems[local], problems.ErrOtherDisk, problems.ErrUnmounted) || disk.IsMountPoint(r.makeAbsolute(local))
}
