package disk

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// HasWriter reports whether a program has f open for writing, or mapped into memory for writing. The kernel
// then refuses a read lease. The result may be false if HidesWriters is true.
func HasWriter(f *os.File) bool {
	var at unix.Statfs_t
	if unix.Fstatfs(int(f.Fd()), &at) == nil && remoteTypes[int64(uint32(at.Type))] {
		return false // NFS and SMB also refuse a lease if the server has not delegated the file
	}
	return errors.Is(tryReadLease(f), unix.EAGAIN)
}

// HidesWriters reports whether HasWriter may miss a program that writes f. This is the case if the file belongs to
// another user, if its file system has no leases, or if other computers can change it.
func HidesWriters(f *os.File) bool {
	if IsRemote(f.Name()) {
		return true
	}
	err := tryReadLease(f)
	return err != nil && !errors.Is(err, unix.EAGAIN)
}

// tryReadLease takes a lease, and releases it immediately.
func tryReadLease(f *os.File) error {
	_, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_RDLCK)
	if err == nil {
		_, err = unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK)
	}
	return err
}
