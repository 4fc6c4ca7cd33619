package sending

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/gofrs/flock"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/node/kit/errno"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share"
)

const stdinName = "stdin"

// spoolStdin copies standard input to a temporary file, because sending reads the data more than once. clean
// deletes the file.
func spoolStdin(ctx context.Context, con *console.Console, name string) (path string, clean func(), err error) {
	clean = func() {}
	if console.IsTerminal(con.IO.In) {
		end := "Ctrl-D"
		if runtime.GOOS == "windows" {
			end = "Ctrl-Z and Enter"
		}
		con.PrintNote("type the text to send, and press %s at the end", end)
	}
	parent := os.TempDir()
	RemoveAbandonedSpools(parent)
	dir, lock, err := createSpoolDir(parent)
	if dir != "" {
		clean = func() {
			lock.Close()
			os.RemoveAll(dir)
		}
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, errno.ReadOnly) { // containers often have no writable temporary directory
		return "", clean, fault.Errorf(fault.Failed, "can't create a temporary file for standard input in %s", share.Escape(parent)).
			WithHint("choose another folder: TMPDIR=DIR p2pshare send -")
	}
	if err != nil {
		return "", clean, explainFullSpoolDisk(err, parent)
	}
	path = filepath.Join(dir, spoolFiles, cmp.Or(name, stdinName))
	f, err := osfile.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644) // its directory is private; the receiver gets an ordinary file
	if err != nil {
		return "", clean, explainFullSpoolDisk(err, parent)
	}
	copied := make(chan error, 1) // the copy may block forever, so it is abandoned if ctx ends; the process then exits
	go func() {
		_, err := io.Copy(f, con.IO.In)
		copied <- errors.Join(err, f.Close())
	}()
	select {
	case err = <-copied:
	case <-ctx.Done():
		err = ctx.Err()
	}
	return path, clean, explainFullSpoolDisk(err, parent)
}

// A spool is a temporary directory. Its subdirectory spoolFiles has the data from standard input. The process
// that uses it holds a lock on the file spoolLock. If the process is killed, the spool remains until the next
// daemon starts or another command sends standard input.
const (
	spoolPrefix = "p2pshare-send-"
	spoolLock   = "lock"
	spoolFiles  = "files"
)

func createSpoolDir(parent string) (dir string, lock *flock.Flock, err error) {
	for {
		dir, err = os.MkdirTemp(parent, spoolPrefix)
		if err != nil {
			return "", nil, err
		}
		lock = flock.New(filepath.Join(dir, spoolLock))
		if locked, err := lock.TryLock(); locked || err != nil { // an error means that there are no file locks here; RemoveAbandonedSpools then deletes nothing
			return dir, lock, os.Mkdir(filepath.Join(dir, spoolFiles), 0o700)
		} // try again, because RemoveAbandonedSpools in another process has just locked and deleted the directory
	}
}

// RemoveAbandonedSpools deletes temporary copies of standard input that earlier processes of this user have left
// behind.
func RemoveAbandonedSpools(parent string) {
	dirs, _ := filepath.Glob(filepath.Join(parent, spoolPrefix+"*"))
	for _, dir := range dirs {
		path := filepath.Join(dir, spoolLock)
		if info, err := os.Lstat(dir); err != nil || !info.IsDir() || (runtime.GOOS != "windows" && console.FileOwnerUID(info) != os.Getuid()) {
			continue
		}
		if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
			continue
		}
		lock := flock.New(path)
		if locked, err := lock.TryLock(); locked && err == nil {
			os.RemoveAll(dir)
			lock.Close()
			os.RemoveAll(dir) // once more, because Windows can't delete the lock file while it is open
		}
	}
}

func explainFullSpoolDisk(err error, dir string) error {
	if errors.Is(err, errno.NoSpace) || errors.Is(err, errno.QuotaExceeded) {
		return fault.Errorf(fault.NoSpace, "standard input does not fit into %s", share.Escape(dir)).
			WithHint("choose a folder on another disk: TMPDIR=DIR p2pshare send -")
	}
	return err
}
