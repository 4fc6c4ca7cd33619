package synced

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/gitfile"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/inuse"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/report"
)

// Git also writes its files when nobody works: git status refreshes the index, and git gc packs the branches and trims their logs.
// Prompts and editors run both. Such a change must lose against a person's work on another device, so its version gets the time
// of the last work that it contains, and not that of the file. Devices that know nothing of this then decide in the same way.

// refreshMax is how long git takes from its last look at the index until it has written the refreshed one.
const refreshMax = 100 * time.Millisecond

// readUnknownGitIndexes completes the records of the indexes that an earlier version of this program has entered, before git
// replaces them.
func (f *folder) readUnknownGitIndexes(root *os.Root) {
	for p := range f.state.GitIndexes {
		if here, v := f.state.Here.Get(p), f.state.Get(p); here.Git.Staged == 0 && index.IsFile(here.ID) {
			if staged, err := digestStaged(root, f.state.FindLocalPath(p), here.Identity); err == nil {
				if here.Git = (state.GitWork{Staged: staged, Time: here.Identity.Mtime}); v.ID == here.ID {
					here.Git.Since = v.Origin()
				}
				f.setLocalFile(p, here)
			}
		}
		delete(f.state.GitIndexes, p)
	}
}

// digestStaged returns ErrModified if the file no longer has the given identity.
func digestStaged(root *os.Root, local string, was disk.Identity) (uint64, error) {
	file, info, err := inuse.OpenFile(root, local)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	if !placing.IsSame(was, disk.IdentityOf(info).Like(was)) {
		return 0, report.ErrModified
	}
	return gitfile.DigestStaged(file, func(name string) (*os.File, error) {
		shared, _, err := inuse.OpenFile(root, path.Join(path.Dir(local), name))
		return shared, err
	})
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
			e.now.Git.Time = s.dateByLogs(e.local, was.ID.IsZero())
		}
		if !state.MayBeGitIndex(e.path) {
			return false
		}
		staged, err := digestStaged(s.root, e.local, e.now.Identity)
		switch e.now.Git.Staged = staged; {
		case err == gitfile.ErrNoIndex:
		case err != nil:
			s.reportProblem(e.local, err)
			return true
		case staged == was.Git.Staged:
			e.now.Git = was.Git
		case staged == was.Git.Before && e.now.Identity.Mtime < was.Identity.Ctime+int64(refreshMax):
			// A refresh that was under way has overwritten the index that had just arrived. It is no edit, so that one is fetched again.
			was.ID, was.Identity = e.now.ID, e.now.Identity
			s.setLocalFile(e.path, was)
		case was.Git.Staged != 0:
			e.now.Git.Time = max(e.now.Identity.Mtime, was.Git.Time+1) // the clock of the device before may be fast
		}
		return false
	})
}

// dateByLogs returns the time of the last work in one of git's files according to the reflogs, or 0 if the time of the file says
// more. It says nothing if the file is new here, because the repository may have been copied.
func (s *scan) dateByLogs(local string, isNew bool) (newest int64) {
	dir, name := path.Split(local)
	gitDir, branch, isBranch := strings.Cut(local, "/refs/heads/")
	switch {
	case strings.HasSuffix(local, "/logs/HEAD") || isBranch && path.Base(gitDir) == "logs":
		return s.dateLog(local)
	case name == "packed-refs":
		fs.WalkDir(s.root.FS(), dir+"logs/refs/heads", func(log string, d fs.DirEntry, err error) error { // ignore errors: logs are optional
			if err == nil && !d.IsDir() {
				newest = max(newest, s.dateLog(log))
			}
			return nil
		})
		return newest
	case isNew && isBranch:
		return s.dateLog(gitDir + "/logs/refs/heads/" + branch)
	case isNew && name == "index":
		return s.dateLog(dir + "logs/HEAD")
	}
	return 0
}

// dateLog returns the time of the last entry of a reflog, 1 if all have expired, or 0 if there is no such file. Git counts whole
// seconds, so the size is added: within a second, the longer log is the later one.
func (s *scan) dateLog(local string) int64 {
	file, info, err := inuse.OpenFile(s.root, local)
	if err != nil {
		return 0
	}
	defer file.Close()
	if last := gitfile.DateLog(file, info.Size()); !last.IsZero() {
		return last.UnixNano() + min(info.Size(), 1e9-1)
	}
	return 1
}
