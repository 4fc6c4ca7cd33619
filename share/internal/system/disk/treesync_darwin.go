package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// syncWithoutFlush sends a file or directory to the drive. The drive empties its own cache when TreeSync.Sync syncs the
// root, once for all of them.
func syncWithoutFlush(f *os.File) error { return unix.Fsync(int(f.Fd())) }
