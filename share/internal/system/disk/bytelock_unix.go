//go:build unix

package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// TryLockByteForReading takes a shared lock on one byte of f, unless a writer has it. It does not wait. On Unix, the lock also
// ends when this process closes the same file elsewhere, so it may only make success more likely.
func TryLockByteForReading(f *os.File, offset int64) (unlock func()) {
	set := func(kind int16) {
		unix.FcntlFlock(f.Fd(), unix.F_SETLK, &unix.Flock_t{Type: kind, Start: offset, Len: 1}) // the caller works without the lock
	}
	set(unix.F_RDLCK)
	return func() { set(unix.F_UNLCK) }
}

// IsByteLockedForWriting is IsLockedForWriting for one byte.
func IsByteLockedForWriting(f *os.File, offset int64) bool {
	lock := unix.Flock_t{Type: unix.F_RDLCK, Start: offset, Len: 1}
	return unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock) == nil && lock.Type != unix.F_UNLCK
}
