package disk

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// HasWriter reports whether a program has f open for writing, or mapped into memory for writing. The kernel
// then refuses a read lease. It may miss a program; see LookForWriters.
func HasWriter(f *os.File) bool {
	if !errors.Is(tryReadLease(f), unix.EAGAIN) { // the usual case, in which the type of the disk does not matter
		return false
	}
	found, _ := LookForWriters(f)
	return found
}

// LookForWriters returns the result of HasWriter, and whether that may miss a program. This is the case if the file belongs to
// another user, if its file system has no leases, or if other computers can change it.
func LookForWriters(f *os.File) (found, hidden bool) {
	var at unix.Statfs_t
	unix.Fstatfs(int(f.Fd()), &at) // after an error, the disk counts as local
	kind := int64(uint32(at.Type))
	if remoteTypes[kind] {
		return false, true // NFS and SMB also refuse a lease if the server has not delegated the file
	}
	err := tryReadLease(f)
	found = errors.Is(err, unix.EAGAIN)
	return found, (err != nil && !found) || (kind == fuse && IsRemote(f.Name()))
}

// tryReadLease takes a lease, and releases it immediately.
func tryReadLease(f *os.File) error {
	_, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_RDLCK)
	if err == nil {
		_, err = unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK)
	}
	return err
}
