//go:build unix && !linux && !darwin && !freebsd && !netbsd

package disk

import "syscall"

// ctimeOf is not implemented for this system, so files are recognised by size, mtime and inode.
func ctimeOf(*syscall.Stat_t) int64 { return 0 }
