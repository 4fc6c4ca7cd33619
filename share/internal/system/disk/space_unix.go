//go:build unix

package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"syscall"

	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sys/unix"
)

// freeSpaceAt is like FreeSpace, for an open file or directory.
func freeSpaceAt(f *os.File) int64 {
	var st unix.Statfs_t
	if err := unix.Fstatfs(int(f.Fd()), &st); err != nil {
		return -1
	}
	return freeBytesFromStatfs(&st)
}

// NoSpace wraps the errors of a full disk, or an exhausted quota, in report.ErrNoSpace.
func NoSpace(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EFBIG) {
		return fmt.Errorf("%w: %w", report.ErrNoSpace, err)
	}
	return err
}

func freeSpaceIn(dir string) int64 {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return -1
	}
	return freeBytesFromStatfs(&st)
}

// freeBytesFromStatfs returns how many bytes are free for this user; -1 for a disk that does not report its size, such
// as ramfs and some FUSE disks. Such a disk reports that it has 0 blocks.
func freeBytesFromStatfs(st *unix.Statfs_t) int64 {
	if st.Blocks == 0 {
		return -1
	}
	count, size := freeBlocks(st)
	if count > math.MaxInt64/size {
		return math.MaxInt64 // some network disks report the largest possible number
	}
	return max(0, count*size-spaceKept)
}

// Allocated returns the space that a file uses on the disk.
func Allocated(info fs.FileInfo) int64 {
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return int64(st.Blocks) * 512
	}
	return info.Size()
}
