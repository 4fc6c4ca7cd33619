//go:build unix

package console

import (
	"io/fs"
	"os"
	"syscall"
)

// FileOwnerUID returns the ID of the user who owns a file.
func FileOwnerUID(info fs.FileInfo) int {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return int(stat.Uid)
	}
	return 0
}

// CopyOwner gives the file at path the owner and the group in info.
func CopyOwner(info fs.FileInfo, path string) error {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return os.Lchown(path, int(stat.Uid), int(stat.Gid))
	}
	return nil
}
