package disk

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestLocksOfOthersAreSeen(t *testing.T) {
	holder, err := os.Create(filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer holder.Close()
	f, err := os.Open(holder.Name())
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, kind := range []int16{unix.F_RDLCK, unix.F_WRLCK, unix.F_UNLCK} {
		// Unlike an ordinary lock, this one also counts within the process. SQLite locks the same byte.
		if err := unix.FcntlFlock(holder.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: kind, Start: 1 << 30, Len: 1}); err != nil {
			t.Skipf("no such locks here: %v", err)
		}
		if IsLocked(f) != (kind != unix.F_UNLCK) || IsLockedForWriting(f) != (kind == unix.F_WRLCK) {
			t.Errorf("with a lock of kind %d: IsLocked = %t, IsLockedForWriting = %t", kind, IsLocked(f), IsLockedForWriting(f))
		}
	}
}
