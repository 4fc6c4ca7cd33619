package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// syncSingleFile sends the data of f to the drive. The drive empties its own cache when TreeSync.Sync syncs the
// directory, once for all files.
func syncSingleFile(f *os.File) error { return unix.Fsync(int(f.Fd())) }
