package raftlog

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// mountImage creates a file system in a file in dir and mounts it.
func mountImage(t *testing.T, dir string, size int64, mkfs ...string) string {
	t.Helper()
	testset.Long(t, "mounts file systems")
	image := filepath.Join(dir, "image")
	disk := filepath.Join(t.TempDir(), "disk")
	if err := errors.Join(os.WriteFile(image, nil, 0o600), os.Truncate(image, size), os.Mkdir(disk, 0o700)); err != nil {
		t.Fatal(err)
	}
	for _, c := range [][]string{append(mkfs, image), {"mount", "-o", "loop", image, disk}} {
		if out, err := exec.Command(c[0], c[1:]...).CombinedOutput(); err != nil {
			t.Skipf("needs a file system of its own, which root may mount: %q: %v: %s", c, err, out)
		}
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(disk, 0); err != nil {
			t.Error(err)
		}
	})
	return disk
}

// fillDisk uses all space of a disk. It returns a function that frees it.
func fillDisk(t *testing.T, disk string) (empty func()) {
	t.Helper()
	ballast := filepath.Join(disk, "ballast")
	f, err := os.Create(ballast)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for size := 1 << 20; size >= 512; size /= 2 {
		for err = nil; err == nil; {
			_, err = f.Write(make([]byte, size))
		}
		f.Sync() // for file systems that allocate late
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	return func() { os.Remove(ballast) }
}

// Thin volumes, server quotas and failing disks may accept a write and reject it later. After the failed
// fsync, the system still has the written data in memory.
func TestRefusedWritesAreNotReadFromMemory(t *testing.T) {
	testset.Long(t, "mounts file systems")
	below := t.TempDir()
	if err := syscall.Mount("tmpfs", below, "tmpfs", 0, "size=64m"); err != nil {
		t.Skipf("needs a small file system, which root may mount: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(below, syscall.MNT_DETACH); err != nil { // the loop device releases its image a little later
			t.Error(err)
		}
	})
	dir := mountImage(t, below, 256<<20, "mkfs.ext4", "-q", "-O", "^has_journal", "-E", "nodiscard")
	c := Config{SegmentSize: 8 << 20}
	l, _ := mustOpen(t, dir, c)
	mustStore(t, l, 1, 10, 1)
	empty := fillDisk(t, below)
	refused := uint64(10)
	var err error
	for err == nil && refused < 15 { // a loop device may report success for the first write that it can't store
		refused++
		e := entry(refused)
		e.Data = make([]byte, 1<<20)
		err = l.StoreLog(e)
	}
	if !errors.Is(err, ErrStopped) {
		t.Fatalf("StoreLog on a disk that refuses it = %v, want ErrStopped", err)
	}
	l.Close()
	empty()
	l, _, err = Open(dir, c)
	if _, damaged := errors.AsType[*DamagedError](err); damaged && errors.Is(err, syscall.EIO) {
		return // some versions of Linux can't read the refused blocks; from memory, the read would have succeeded
	}
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if _, last := bounds(l); last < 10 || last >= refused {
		t.Errorf("the next process reads entries up to %d, want less than the refused %d", last, refused)
	}
}

// Btrfs writes changed blocks to a new place, which needs space that a full disk does not have.
func TestTermsAreStoredOnAFullBtrfs(t *testing.T) {
	disk := mountImage(t, t.TempDir(), 256<<20, "mkfs.btrfs", "-q", "--mixed")
	l, _ := mustOpen(t, filepath.Join(disk, "m"), Config{SegmentSize: 512 << 10})
	fillDisk(t, disk)
	for i := range uint64(50) {
		if err := l.SetUint64([]byte("CurrentTerm"), i); err != nil {
			t.Fatalf("term %d: %v", i, err)
		}
		if err := l.StoreLog(entry(i + 1)); err != nil && !errors.Is(err, ErrDiskFull) {
			t.Fatalf("entry %d: %v, want it stored or ErrDiskFull", i+1, err)
		}
	}
}
