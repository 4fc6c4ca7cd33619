package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

func supportsSyncfs(*os.File) bool { return false }

// syncSingleFile sends the data of f to the drive. The drive empties its own cache when TreeSync.Sync syncs the
// directory, once for all files.
func syncSingleFile(f *os.File) error { return unix.Fsync(int(f.Fd())) }

func syncWholeFileSystem(*os.File) error { return nil }

func findWriteError(*os.Root) error { return nil }
