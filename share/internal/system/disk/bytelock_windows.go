package disk

import (
	"errors"
	"os"

	"golang.org/x/sys/windows"
)

// TryLockByteForReading takes a shared lock on one byte of f, unless a writer has it. It does not wait.
func TryLockByteForReading(f *os.File, offset int64) (unlock func()) {
	at := &windows.Overlapped{Offset: uint32(offset), OffsetHigh: uint32(offset >> 32)}
	if windows.LockFileEx(windows.Handle(f.Fd()), windows.LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0, at) != nil {
		return func() {}
	}
	return func() { windows.UnlockFileEx(windows.Handle(f.Fd()), 0, 1, 0, at) } // closing f also ends the lock, but later
}

// IsByteLockedForWriting reports whether another program has an exclusive lock on one byte of f. Such a byte can't be read.
func IsByteLockedForWriting(f *os.File, offset int64) bool {
	_, err := f.ReadAt(make([]byte, 1), offset)
	return errors.Is(err, windows.ERROR_LOCK_VIOLATION)
}
