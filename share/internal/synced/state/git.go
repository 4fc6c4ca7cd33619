package state

import (
	"cmp"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// GitWork describes the work that one of git's files contains.
type GitWork struct {
	Staged uint64      `json:"staged,omitempty,string"` // see index.Version
	Since  index.Stamp `json:"since,omitzero"`          // see index.Version.Origin
	Time   int64       `json:"time,omitempty"`          // for index.Version.Time; 0: that of the file
	Before uint64      `json:"before,omitempty,string"` // Staged of the index that this one has replaced on this disk
}

func MayBeGitIndex(p names.Path) bool { return p == "index" || strings.HasSuffix(string(p), "/index") }

// withGitWork completes the record of an index of git from its version.
func (s *Folder) withGitWork(p names.Path, f LocalFile) LocalFile {
	if !MayBeGitIndex(p) || !index.IsFile(f.ID) {
		return f
	}
	if v := s.Get(p); v.ID == f.ID && v.Staged != 0 {
		f.Git = GitWork{Staged: v.Staged, Since: v.Origin(), Time: v.Time, Before: s.Here.Get(p).Git.Staged}
	} else if f.Git.Staged == 0 {
		s.GitIndexes[p] = true
	}
	return f
}

// EnterEdit calls Index.Edit with the version v of a file that had the record was, and now has the record now. The caller holds
// the lock of the folder.
func (s *Folder) EnterEdit(p names.Path, was, now LocalFile, v index.Version) {
	if (disk.Attrs{Mtime: now.Git.Time}).Fits() {
		v.Time = cmp.Or(now.Git.Time, v.Time)
	}
	v.Redated = v.Redated || (now.Git.Time != 0 && now.Identity.Mtime != was.Identity.Mtime)
	v.Staged = now.Git.Staged
	v.Since = now.Git.Since
	switch current := s.Get(p); {
	case was.Git.Staged == 0 || current.ID == was.ID:
	case v.Staged == was.Git.Staged && !slices.ContainsFunc(s.Copies(), func(c names.Path) bool { return s.Get(c).ID == was.ID }):
		return // another version is on its way, and the refresh has nothing to add to it or to a conflict copy
	case current.Staged == was.Git.Staged:
		v.Was = current.ID // the version that is on its way is only a refresh
	}
	s.Edit(p, v)
}
