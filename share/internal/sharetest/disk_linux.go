package sharetest

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// MountSmall mounts a file system of a few MiB until the test ends.
func MountSmall(t *testing.T, sizeMiB string) string {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("to fill a disk, one must be mounted, and so the test run by root")
	}
	dir := t.TempDir()
	if err := syscall.Mount("p2pshare-test", dir, "tmpfs", 0, "size="+sizeMiB+"m"); err != nil {
		t.Skipf("a disk to fill can't be mounted: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Errorf("unmount: %v", err)
		}
	})
	return dir
}

// FillDisk uses all free space in dir.
func FillDisk(t *testing.T, dir string) string {
	t.Helper()
	path := filepath.Join(dir, "filler")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for page := make([]byte, 4096); err == nil; {
		_, err = f.Write(page)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	return path
}
