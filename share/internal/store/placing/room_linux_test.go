package placing

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestOldVersionsLeaveRoom(t *testing.T) {
	const size = 3 << 20
	b := openTestBatch(t)
	dir := t.TempDir()
	if err := unix.Mount("small", dir, "tmpfs", 0, "size=20M"); err != nil {
		t.Skipf("needs the right to mount: %v", err)
	}
	defer unix.Unmount(dir, unix.MNT_DETACH)
	root, err := os.OpenRoot(dir)
	must(t, err)
	defer root.Close()
	today := b.Now
	b.Root = root
	for age := 5; age >= 0; age-- {
		b.Now = today.Add(-time.Duration(age) * 24 * time.Hour)
		keepVersion(t, b, "mail", fmt.Sprint(age), size, 0, false)
	}
	must(t, (&Archive{Root: root, Old: b.Old}).Expire(today, 0, 30*24*time.Hour))
	if got := listVersions(b); !slices.Equal(got, []string{"5", "2", "1", "0"}) {
		t.Errorf("the versions of %q days ago are left, want the oldest two after the longest-lived one to give way", got)
	}
}
