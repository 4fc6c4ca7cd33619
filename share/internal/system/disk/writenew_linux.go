package disk

import (
	"io/fs"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// TryWriteNew creates a complete file. in and name are the results of the last call of Enter. It makes no os.File, which would
// cost as much as one of its five system calls. It leaves nothing if it returns false, and the caller must then take the usual way,
// which also names the error. It is for directories that this program builds, so they are on the disk of the root.
func (d *OpenDir) TryWriteNew(in *os.Root, name string, data []byte, mode fs.FileMode, attrs Attrs, on *TreeSync) (_ Identity, isWritten bool) {
	modified, err := unix.TimeToTimespec(attrs.Time())
	if err != nil || !on.whole.Load() || d.openHandle(in) != nil {
		return Identity{}, false
	}

	dir := int(d.handle.Fd())
	fd, err := unix.Openat(dir, name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_CLOEXEC, uint32(mode.Perm()))
	if err != nil {
		return Identity{}, false
	}
	defer unix.Close(fd)

	n, _ := unix.Write(fd, data) // n is -1 after an error
	if attrs.Path != "" {
		setTimeOfDescriptor(fd, modified)
	}
	var st unix.Stat_t
	if n != len(data) || unix.Fstat(fd, &st) != nil {
		unix.Unlinkat(dir, name, 0)
		return Identity{}, false
	}

	on.countWritten(max(st.Size, blockMin))
	return identityOfStat(&st), true
}

// blockMin is the least space that a file takes on most disks.
const blockMin = 4 << 10

// setTimeOfDescriptor is futimens(3), which package unix lacks. Like Attrs.SetTime, it ignores errors.
func setTimeOfDescriptor(fd int, modified unix.Timespec) {
	times := [2]unix.Timespec{{Nsec: unix.UTIME_NOW}, modified}
	unix.Syscall6(unix.SYS_UTIMENSAT, uintptr(fd), 0, uintptr(unsafe.Pointer(&times)), 0, 0, 0)
}
