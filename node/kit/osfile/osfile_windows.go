package osfile

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/windows"
)

// openTimeout is how long a rename or a removal is repeated while another program has the file open. Virus scanners read
// a new file for a moment. The go command waits equally long (cmd/internal/robustio).
const openTimeout = 2 * time.Second

// OpenFile is like os.OpenFile, but uses an os.Root, because a file opened through an os.Root can be renamed and
// deleted while it is open. If the path is a link to another directory or a device, OpenFile calls os.OpenFile.
func OpenFile(name string, flag int, perm os.FileMode) (*os.File, error) {
	if root, err := os.OpenRoot(filepath.Dir(name)); err == nil {
		defer root.Close()
		if f, err := root.OpenFile(filepath.Base(name), flag, perm); err == nil {
			return f, nil
		}
	}
	return os.OpenFile(name, flag, perm)
}

// Rename is like os.Rename, but can replace an open file in the same directory. See replaceFile.
func Rename(from, to string) error {
	return retryWhileFileOpen(func() error {
		if dir := filepath.Dir(from); dir == filepath.Dir(to) {
			if root, err := os.OpenRoot(dir); err == nil {
				defer root.Close()
				if replaceFile(root, filepath.Base(from), filepath.Base(to)) == nil {
					return nil
				}
			}
		}
		return os.Rename(from, to)
	})
}

// RenameIn is like root.Rename. See replaceFile.
func RenameIn(root *os.Root, from, to string) error {
	return retryWhileFileOpen(func() error { return replaceFile(root, from, to) })
}

// replaceFile is like root.Rename, but can replace an open file on all disks. NTFS allows it. FAT and network
// drives refuse it, so there the open file is renamed first, and deleted as soon as it is closed. After a crash
// between the two renames, the old file remains as .NAME.old-RANDOM.p2p-part.
func replaceFile(root *os.Root, from, to string) error {
	err := root.Rename(from, to)
	if !mayBeFileInUseError(err) || !isReplaceable(root, from, to) {
		return err
	}
	aside := filepath.Join(filepath.Dir(to), "."+filepath.Base(to)+".old-"+rand.Text()[:10]+".p2p-part")
	if root.Rename(to, aside) != nil {
		return err
	}
	if err := root.Rename(from, to); err != nil {
		return errors.Join(err, root.Rename(aside, to))
	}
	_ = root.Remove(aside) // the new file is in place
	return nil
}

// isReplaceable reports whether the file from may replace to. Directories and write-protected files stay.
func isReplaceable(root *os.Root, from, to string) bool {
	source, err := root.Lstat(from)
	if err != nil || source.IsDir() {
		return false
	}
	target, err := root.Lstat(to)
	return err == nil && IsRegular(target) && target.Mode()&0o200 != 0
}

// RemoveAll is like os.RemoveAll, but waits while another program has one of the files open.
func RemoveAll(path string) error {
	return retryWhileFileOpen(func() error { return os.RemoveAll(path) })
}

// IsHidden reports whether Explorer hides the file because of its attribute, as it does with AppData and the
// recycle bin.
func IsHidden(info os.FileInfo) bool { return readAttributes(info)&windows.FILE_ATTRIBUTE_HIDDEN != 0 }

// IsRegular is like info.Mode().IsRegular, but true also for files in OneDrive folders, whose mode has
// fs.ModeIrregular because their data may have to be downloaded first. Junctions have that mode as well.
func IsRegular(info os.FileInfo) bool {
	return info.Mode().IsRegular() || (info.Mode().Type() == os.ModeIrregular && readAttributes(info)&windows.FILE_ATTRIBUTE_DIRECTORY == 0)
}

// IsLink reports whether info is that of a symbolic link or a junction.
func IsLink(info os.FileInfo) bool {
	return info.Mode()&os.ModeSymlink != 0 || (info.Mode().Type() == os.ModeIrregular && !IsRegular(info))
}

func readAttributes(info os.FileInfo) uint32 {
	data, ok := info.Sys().(*syscall.Win32FileAttributeData)
	if !ok {
		return 0
	}
	return data.FileAttributes
}

func retryWhileFileOpen(change func() error) error {
	for start := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		err := change()
		if !mayBeFileInUseError(err) || time.Since(start) > openTimeout {
			return err
		}
	}
}

// mayBeFileInUseError reports whether a change may have failed because a program has one of the files open. A directory
// is not empty as long as a deleted file in it is open.
func mayBeFileInUseError(err error) bool {
	return errors.Is(err, windows.ERROR_ACCESS_DENIED) || errors.Is(err, windows.ERROR_SHARING_VIOLATION) || errors.Is(err, windows.ERROR_DIR_NOT_EMPTY)
}
