//go:build darwin || freebsd

package disk

import "golang.org/x/sys/unix"

// IsRemote reports whether path is on a disk where files may change without a notification, such as the disk
// of a file server.
func IsRemote(path string) bool {
	var at unix.Statfs_t
	return unix.Statfs(path, &at) == nil && uint64(at.Flags)&unix.MNT_LOCAL == 0
}
