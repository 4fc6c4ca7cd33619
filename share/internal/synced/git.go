package synced

import (
	"os"
	"path"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/synced/gitfile"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// Git also writes its files when nobody works: git status refreshes the index, and git gc packs the branches and trims their logs.
// Prompts and editors run both. Such a change must lose against a person's work on another device, so its version gets the time
// of the last work that it contains, and not that of the file. Devices that know nothing of this then decide in the same way.

// refreshMax is how long git takes from its last look at the index until it has written the refreshed one.
const refreshMax = 100 * time.Millisecond

// readUnknownGitIndexes completes the records of the indexes that an earlier version of this program has entered, before git
// replaces them.
func (st *store) readUnknownGitIndexes(root *os.Root) {
	for p := range st.state.GitIndexes {
		here := st.state.Here.Get(p)
		v := st.state.Get(p)
		if here.Git.Staged == 0 && index.IsFile(here.ID) {
			if staged, err := gitfile.DigestIndexFile(root, st.state.FindLocalPath(p), here.Identity); err == nil {
				here.Git = (state.GitWork{Staged: staged, Time: here.Identity.Mtime})
				if v.ID == here.ID {
					here.Git.Since = v.Origin()
				}
				st.setLocalFile(p, here)
			}
		}
		delete(st.state.GitIndexes, p)
	}
}

// examineGitFiles sets the field Git of the files that were read. An index that git has replaced meanwhile waits for the next scan.
func (s *scan) examineGitFiles() {
	s.found = slices.DeleteFunc(s.found, func(e *foundFile) bool {
		was := s.state.Here.Get(e.path)
		if e.now.ID == was.ID {
			e.now.Git = was.Git
		}
		if !index.IsFile(e.now.ID) || e.now.ID == was.ID {
			return false
		}
		if index.IsInGitDir(e.path) {
			e.now.Git.Time = gitfile.DateByLogs(s.root, e.local, was.ID.IsZero())
		}
		if !state.MayBeGitIndex(e.path) {
			return false
		}
		staged, err := gitfile.DigestIndexFile(s.root, e.local, e.now.Identity)
		e.now.Git.Staged = staged
		switch {
		case err == gitfile.ErrNoIndex:
		case err != nil:
			s.reportProblem(e.local, err)
			return true
		case staged == was.Git.Staged:
			e.now.Git = was.Git
		case staged == was.Git.Before && e.now.Identity.Mtime < was.Identity.Ctime+int64(refreshMax):
			// A refresh that was under way has overwritten the index that had just arrived. It is no edit, so that one is fetched again.
			was.ID = e.now.ID
			was.Identity = e.now.Identity
			s.store.setLocalFile(e.path, was)
		case was.Git.Staged != 0:
			e.now.Git.Time = max(e.now.Identity.Mtime, was.Git.Time+1) // the clock of the device before may be fast
		}
		return false
	})
}

// mayGitEndRules reports whether p was an ignore file in a repository, which git clean, stash and checkout remove without meaning its
// rules. It needs another device to come back from.
func (s *scan) mayGitEndRules(p names.Path, was state.LocalFile) bool {
	if path.Base(string(p)) != disk.IgnoreFile || was.Identity.Size == 0 || len(s.store.getRecord().Members) < 2 {
		return false
	}
	for dir := s.state.FindLocalPath(p); dir != "."; {
		dir = path.Dir(dir)
		if _, err := s.root.Lstat(path.Join(dir, ".git")); err == nil {
			return true
		}
	}
	return false
}
