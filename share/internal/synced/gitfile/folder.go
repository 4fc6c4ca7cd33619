package gitfile

import (
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/shares/inuse"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// DigestIndexFile is DigestStaged for a file in a synced folder. It returns ErrModified if the file no longer has the given identity.
func DigestIndexFile(root *os.Root, local string, was disk.Identity) (uint64, error) {
	file, info, err := inuse.OpenFile(root, local)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	if !placing.IsSame(was, disk.IdentityOf(info).Like(was)) {
		return 0, report.ErrModified
	}
	return DigestStaged(file, func(name string) (*os.File, error) {
		shared, _, err := inuse.OpenFile(root, path.Join(path.Dir(local), name))
		return shared, err
	})
}

// DateByLogs returns the time of the last work in one of git's files according to the reflogs, or 0 if the time of the file says
// more. It says nothing if the file is new here, because the repository may have been copied.
func DateByLogs(root *os.Root, local string, isNew bool) (newest int64) {
	dir, name := path.Split(local)
	gitDir, branch, isBranch := strings.Cut(local, "/refs/heads/")
	switch {
	case strings.HasSuffix(local, "/logs/HEAD") || (isBranch && path.Base(gitDir) == "logs"):
		return dateLogFile(root, local)
	case name == "packed-refs":
		fs.WalkDir(root.FS(), dir+"logs/refs/heads", func(log string, d fs.DirEntry, err error) error { // ignore errors: logs are optional
			if err == nil && !d.IsDir() {
				newest = max(newest, dateLogFile(root, log))
			}
			return nil
		})
		return newest
	case isNew && isBranch:
		return dateLogFile(root, gitDir+"/logs/refs/heads/"+branch)
	case isNew && name == "index":
		return dateLogFile(root, dir+"logs/HEAD")
	}
	return 0
}

// dateLogFile returns the time of the last entry of a reflog, 1 if all have expired, or 0 if there is no such file. Git counts whole
// seconds, so the size is added: within a second, the longer log is the later one.
func dateLogFile(root *os.Root, local string) int64 {
	file, info, err := inuse.OpenFile(root, local)
	if err != nil {
		return 0
	}
	defer file.Close()
	if last := DateLog(file, info.Size()); !last.IsZero() {
		return last.UnixNano() + min(info.Size(), 1e9-1)
	}
	return 1
}
