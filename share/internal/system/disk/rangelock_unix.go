//go:build unix

package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// IsLocked reports whether another program holds a byte-range lock on f, as databases and office programs do. Unlike a lease,
// such a lock is visible for every user, and on network disks. It ends with its program.
func IsLocked(f *os.File) bool { return wouldConflict(f, unix.F_WRLCK) }

// IsLockedForWriting is like IsLocked, but ignores the locks of readers.
func IsLockedForWriting(f *os.File) bool { return wouldConflict(f, unix.F_RDLCK) }

// wouldConflict asks whether a lock of this kind on all of f would be refused. It takes no lock.
func wouldConflict(f *os.File, kind int16) bool {
	lock := unix.Flock_t{Type: kind}
	return unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock) == nil && lock.Type != unix.F_UNLCK
}
