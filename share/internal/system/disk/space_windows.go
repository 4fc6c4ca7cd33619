package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"

	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sys/windows"
)

// freeSpaceAt is like FreeSpace, for an open file or directory.
func freeSpaceAt(f *os.File) int64 {
	if info, err := f.Stat(); err == nil && info.IsDir() {
		return FreeSpace(f.Name())
	}
	return FreeSpace(filepath.Dir(f.Name()))
}

// NoSpace wraps the errors of a full disk in report.ErrNoSpace.
func NoSpace(err error) error {
	if errors.Is(err, windows.ERROR_DISK_FULL) || errors.Is(err, windows.ERROR_HANDLE_DISK_FULL) {
		return fmt.Errorf("%w: %w", report.ErrNoSpace, err)
	}
	return err
}

func freeSpaceIn(dir string) int64 {
	name, err := windows.UTF16PtrFromString(strings.TrimSuffix(dir, `\`) + `\`) // the root of a network disk needs the backslash
	if err != nil {
		return -1
	}
	var free, total, all uint64
	if err := windows.GetDiskFreeSpaceEx(name, &free, &total, &all); err != nil || total == 0 {
		return -1
	}
	return max(0, int64(min(free, math.MaxInt64))-spaceKept)
}

// Allocated returns the size of a file, which is the most space that it can use on the disk.
func Allocated(info fs.FileInfo) int64 { return info.Size() }
