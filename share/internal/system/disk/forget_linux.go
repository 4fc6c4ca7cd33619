package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// DropFromCache removes f from the system's cache, so that the next read returns what is on the disk. This is needed
// because Linux reports a failed write only once, and keeps the data in memory as if it had been written.
// DropFromCache first writes pending data. It ignores errors, because the next read detects data that could not be
// written.
func DropFromCache(f *os.File) {
	c, err := f.SyscallConn()
	if err != nil {
		return
	}
	c.Control(func(fd uintptr) {
		unix.SyncFileRange(int(fd), 0, 0, unix.SYNC_FILE_RANGE_WAIT_BEFORE|unix.SYNC_FILE_RANGE_WRITE|unix.SYNC_FILE_RANGE_WAIT_AFTER)
		unix.Fadvise(int(fd), 0, 0, unix.FADV_DONTNEED)
	})
}
