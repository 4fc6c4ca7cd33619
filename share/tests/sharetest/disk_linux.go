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

// MountAt mounts disk, a directory of another mount, at dir. It returns a function that unmounts it.
func MountAt(t *testing.T, disk, dir string) (unmount func()) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(dir, 0o700), syscall.Mount(disk, dir, "", syscall.MS_BIND, "")); err != nil {
		t.Fatal(err)
	}
	done := false
	unmount = func() {
		if !done {
			done = true
			if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
				t.Errorf("unmount: %v", err)
			}
		}
	}
	t.Cleanup(unmount)
	return unmount
}

// MustBeEmpty checks that nothing was saved in dir, on which no disk is mounted now.
func MustBeEmpty(t *testing.T, dir string) {
	t.Helper()
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("%d files are below the mount point, %v", len(left), err)
	}
}
