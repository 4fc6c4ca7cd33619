package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// FillsCache reports whether a new file of this size would take more than a quarter of this machine's memory
// if all of it stayed in the system's cache. It would then displace the files of other programs. Writing it
// would also be slower, because the system would have to find new memory for each page, instead of using the
// same memory again.
func FillsCache(size int64) bool {
	var info unix.Sysinfo_t
	return unix.Sysinfo(&info) == nil && uint64(size) > uint64(info.Totalram)*uint64(info.Unit)/4
}

// StartWriteback makes the system begin to write the data of f to the disk. It does not wait for that. If
// uncache is true, it also removes the data that is already on the disk from the system's cache.
func StartWriteback(f *os.File, uncache bool) {
	c, err := f.SyscallConn()
	if err != nil {
		return
	}
	// Errors are ignored here, because the final fsync reports them. This is only certain because neither call
	// waits: a call that waits for the disk would itself receive the error of a failed write.
	c.Control(func(fd uintptr) {
		if uncache {
			unix.Fadvise(int(fd), 0, 0, unix.FADV_DONTNEED) // skips data that is not on the disk yet
		}
		unix.SyncFileRange(int(fd), 0, 0, unix.SYNC_FILE_RANGE_WRITE)
	})
}
