package lab

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// SmallDisk mounts a small file system for a data directory. kind is tmpfs, or ext4 on a loop device.
func SmallDisk(t *testing.T, kind string, mebibytes int) string {
	t.Helper()
	return mountDisk(t, kind, mebibytes)
}

// MemoryDisk is a SmallDisk of the kind tmpfs, also for a benchmark.
func MemoryDisk(t testing.TB, mebibytes int) string {
	t.Helper()
	return mountDisk(t, "tmpfs", mebibytes)
}

func mountDisk(t testing.TB, kind string, mebibytes int) string {
	t.Helper()
	testset.Long(t, "a disk of its own")
	if os.Getuid() != 0 {
		t.Skip("mounting a small disk needs root")
	}
	dir := filepath.Join(t.TempDir(), "disk")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	size := fmt.Sprintf("%dm", mebibytes)
	mount := []string{"mount", "-t", "tmpfs", "-o", "size=" + size, "tmpfs", dir}
	if kind == "ext4" {
		image := filepath.Join(t.TempDir(), "image")
		if _, err := exec.LookPath("mkfs.ext4"); err != nil {
			t.Skip("an ext4 of its own needs mkfs.ext4, from e2fsprogs")
		}
		if out, err := exec.Command("mkfs.ext4", "-q", "-m", "0", image, size).CombinedOutput(); err != nil {
			t.Fatalf("mkfs.ext4: %v: %s", err, out)
		}
		mount = []string{"mount", "-o", "loop", image, dir}
	}
	if out, err := exec.Command(mount[0], mount[1:]...).CombinedOutput(); err != nil {
		t.Skipf("mounting is not allowed here: %v: %s", err, out)
	}
	t.Cleanup(func() { // runs after the cleanup of the daemon, which is registered later
		// An image on this disk stays open while the namespace of another test has a copy of its mount.
		if out, err := exec.Command("umount", "--lazy", dir).CombinedOutput(); err != nil {
			t.Errorf("umount: %v: %s", err, out)
		}
	})
	return dir
}

// FillDisk uses all free space of a disk. The returned function frees it again.
func FillDisk(t *testing.T, disk string) (empty func()) {
	t.Helper()
	path := filepath.Join(disk, "ballast")
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	for size := 1 << 20; size > 0; { // down to the last byte
		if _, err = f.Write(make([]byte, size)); err != nil {
			size /= 2
		}
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("fill %s: %v", disk, err)
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil && !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	return func() {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
}

// LeaveFree frees some space of a disk that FillDisk has filled.
func LeaveFree(t *testing.T, disk string, bytes int64) {
	t.Helper()
	ballast := filepath.Join(disk, "ballast")
	info, err := os.Stat(ballast)
	if err == nil {
		err = os.Truncate(ballast, info.Size()-bytes)
	}
	if err != nil {
		t.Fatal(err)
	}
}
