package osfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"

	"github.com/p2pshare/p2pshare/node/kit/owner"
)

// WriteFile writes data to the file at path, with mode 0600, and replaces an existing file. After a crash of
// the process or the system, path has either the complete old file or the complete new one. After WriteFile
// has returned nil, it always has the new one. If WriteFile fails, the old file remains, unless only syncing
// the directory has failed.
//
// The temporary file is called .NAME.new, in the same directory. WriteFile replaces a temporary file that a
// crash has left. It follows no symbolic links, neither at path nor at the temporary name. Because the
// temporary name is fixed, only one goroutine may write to a path at a time. So callers hold the lock of
// their data directory, and a mutex. For other cases see ReplaceFile.
func WriteFile(path string, data []byte) error {
	dir, name := filepath.Split(path)
	temp := filepath.Join(dir, "."+name+".new")
	if err := os.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if _, err := f.Write(data); err != nil {
		return errors.Join(err, f.Close(), os.Remove(temp)) // on a full disk, a remaining temporary file would use the last free bytes
	}
	return ReplaceFile(path, f)
}

// ReplaceFile is the second half of WriteFile, for callers that write a long file in parts, or use
// CreateTemp. f must be in the directory of path. ReplaceFile syncs and closes f, renames it to path, and
// syncs the directory. If it fails before the rename, it removes f.
func ReplaceFile(path string, f *os.File) error {
	err := errors.Join(f.Sync(), f.Close())
	if err == nil {
		owner.ReturnNewFile(f.Name(), filepath.Base(path))
		err = Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return SyncDir(filepath.Dir(path))
}

// SyncDir syncs a directory, so that new and renamed files in it survive a crash of the system. It does
// nothing on Windows, on network file systems that can't sync a directory, and if the user may write to dir
// but not read it.
func SyncDir(dir string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	f, err := Open(dir)
	if errors.Is(err, fs.ErrPermission) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	return IgnoreUnsupportedSync(f.Sync())
}

// IgnoreUnsupportedSync returns err, or nil if err only means that the file system can't sync directories. Systems return
// different errors for this: EINVAL on many systems, EBADF or EIO on shared folders of virtual machines and
// over the network. EIO can be ignored, because on a broken disk writing the files would already have failed.
func IgnoreUnsupportedSync(err error) error {
	unsupported := []error{syscall.EINVAL, syscall.EBADF, syscall.EIO, errors.ErrUnsupported}
	if slices.ContainsFunc(unsupported, func(e error) bool { return errors.Is(err, e) }) {
		return nil
	}
	return err
}
