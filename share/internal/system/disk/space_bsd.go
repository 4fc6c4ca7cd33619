//go:build unix && !linux

package disk

import "golang.org/x/sys/unix"

// freeBlocks returns how many blocks are free for this user, and their size in bytes.
func freeBlocks(st *unix.Statfs_t) (count, size int64) {
	return int64(st.Bavail), max(1, int64(st.Bsize))
}
