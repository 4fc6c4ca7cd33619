package disk

import (
	"math"

	"golang.org/x/sys/unix"
)

// freeBlocks returns how many blocks are free for this user, and their size in bytes. The block size is in
// the field Frsize. The field Bsize is the best size for one read, which differs on FUSE disks.
func freeBlocks(st *unix.Statfs_t) (count, size int64) {
	return int64(min(st.Bavail, math.MaxInt64)), max(1, int64(st.Frsize))
}
