package raftlog

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// allocateSpace allocates the bytes from one offset to another, filled with zeros. If the disk is full, f may have
// grown, but its data is unchanged.
func allocateSpace(f *os.File, from, to int64) error {
	for {
		err := unix.Fallocate(int(f.Fd()), 0, from, to-from)
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case errors.Is(err, unix.ENOTSUP), errors.Is(err, unix.ENOSYS):
			return zeroFill(f, from, to)
		}
		return err
	}
}

// syncData syncs the data of f and the metadata needed to read it. It skips the modification time, which
// would cost another write.
func syncData(f *os.File) error {
	for {
		err := unix.Fdatasync(int(f.Fd()))
		if errors.Is(err, unix.EINTR) {
			continue
		}
		return err
	}
}

// dropPageCache drops the cached pages of a file, so that the next read is from the disk. Pages that were not
// written to the disk yet stay in the cache.
func dropPageCache(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) // only a hint, which some file systems ignore
	return nil
}

// noCOW is FS_NOCOW_FL in Linux's fs.h; chattr +C sets it.
const noCOW = 0x00800000

// disableCopyOnWrite makes btrfs overwrite the data of new files in dir instead of copying each changed block. So
// writing to allocated space never needs more space. Other file systems do not support the flag and do not
// need it.
func disableCopyOnWrite(dir string) {
	d, err := os.Open(dir)
	if err != nil {
		return
	}
	defer d.Close()
	if flags, err := unix.IoctlGetInt(int(d.Fd()), unix.FS_IOC_GETFLAGS); err == nil {
		unix.IoctlSetPointerInt(int(d.Fd()), unix.FS_IOC_SETFLAGS, flags|noCOW)
	}
}
