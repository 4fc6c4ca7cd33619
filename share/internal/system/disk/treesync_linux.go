package disk

import (
	"fmt"
	"io/fs"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

// syncfsTypes are the file systems that are known to write everything in syncfs. On FUSE, eCryptfs and some network disks, it
// does not reach the disk behind them, and its errors may be about files of other users.
var syncfsTypes = map[uint32]bool{
	unix.EXT4_SUPER_MAGIC: true, unix.XFS_SUPER_MAGIC: true, unix.BTRFS_SUPER_MAGIC: true, unix.F2FS_SUPER_MAGIC: true,
	unix.BCACHEFS_SUPER_MAGIC: true, 0x2fc12fc1: true, // ZFS
	unix.MSDOS_SUPER_MAGIC: true, unix.EXFAT_SUPER_MAGIC: true, 0x7366746e: true, // NTFS in the kernel
	unix.OVERLAYFS_SUPER_MAGIC: true, unix.TMPFS_MAGIC: true, unix.RAMFS_MAGIC: true,
}

// supportsSyncfs reports whether syncWholeFileSystem makes files in dir durable.
func supportsSyncfs(dir *os.File) bool {
	var at unix.Statfs_t
	return unix.Fstatfs(int(dir.Fd()), &at) == nil && syncfsTypes[uint32(at.Type)]
}

// syncWholeFileSystem writes all pending data of the file system that contains dir to the disk.
func syncWholeFileSystem(dir *os.File) error { return unix.Syncfs(int(dir.Fd())) }

// findWriteError returns the error of a failed write below root, on kernels where syncWholeFileSystem does not
// report it.
func findWriteError(root *os.Root) error {
	if syncfsReports() {
		return nil
	}
	return fs.WalkDir(root.FS(), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return nil // skip entries that can't be read, because this process did not write them
		}
		return awaitWriteback(root, path)
	})
}

// syncfsReports reports whether syncfs returns the errors of earlier writes, as it does since Linux 5.8.
var syncfsReports = sync.OnceValue(func() bool {
	var uname unix.Utsname
	var major, minor int
	if err := unix.Uname(&uname); err != nil {
		return false
	}
	fmt.Sscanf(unix.ByteSliceToString(uname.Release[:]), "%d.%d", &major, &minor)
	return major > 5 || (major == 5 && minor >= 8)
})

// awaitWriteback waits for writes to a file that are in progress, and returns their error.
func awaitWriteback(root *os.Root, path string) error {
	f, err := root.OpenFile(path, os.O_RDONLY|OpenNonblock, 0)
	if err != nil {
		return nil
	}
	defer f.Close()
	return unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WAIT_BEFORE)
}
