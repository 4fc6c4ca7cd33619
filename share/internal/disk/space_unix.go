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

// spaceKept is the number of bytes to leave free on a disk, because a full disk also causes problems for
// other programs.
const spaceKept = 1 << 20

// CheckSpace returns ErrNoSpace if the disk of f does not have the needed number of free bytes.
func CheckSpace(f *os.File, need int64) error {
	var st unix.Statfs_t
	if err := unix.Fstatfs(int(f.Fd()), &st); err != nil {
		return nil // the free space is unknown; writing reports the error
	}
	if free := freeBytesFromStatfs(&st); need > 0 && free >= 0 && need > free {
		err := fmt.Errorf("%d bytes are needed, and %d are free: %w", need, free, report.ErrNoSpace)
		return report.WithKey(err, "error.space", report.Values{"needed_bytes": need, "free_bytes": free})
	}
	return nil
}

// NoSpace wraps the errors of a full disk, or an exhausted quota, in report.ErrNoSpace.
func NoSpace(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EFBIG) {
		return fmt.Errorf("%w: %w", report.ErrNoSpace, err)
	}
	return err
}

// FreeSpace returns how many bytes are free for this user on the disk of dir; -1 if that is unknown.
func FreeSpace(dir string) int64 {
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
