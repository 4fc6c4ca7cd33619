package download_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// cutDisk is a separate disk that can lose power. Then only the data remains that was synced, or that the
// file system has already written.
type cutDisk struct {
	dir, image, options string
	mounted             bool
}

// newCutDisk creates an ext4 file system in a file, and mounts it until the test ends, with additional mount
// options.
func newCutDisk(t *testing.T, options ...string) *cutDisk {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("mounting a disk needs root")
	}
	if _, err := exec.LookPath("mkfs.ext4"); err != nil {
		t.Skip("an ext4 of its own needs mkfs.ext4, from e2fsprogs")
	}
	d := &cutDisk{dir: t.TempDir(), image: filepath.Join(t.TempDir(), "image"),
		options: strings.Join(append([]string{"loop"}, options...), ",")}
	if out, err := exec.Command("mkfs.ext4", "-q", "-m", "0", d.image, "160m").CombinedOutput(); err != nil {
		t.Fatalf("mkfs.ext4: %v: %s", err, out)
	}
	t.Cleanup(func() { // runs after the cleanup of the peers, which is registered later
		if d.mounted {
			d.unmount(t)
		}
	})
	d.mount(t)
	return d
}

func (d *cutDisk) mount(t *testing.T) {
	t.Helper()
	if out, err := exec.Command("mount", "-o", d.options, d.image, d.dir).CombinedOutput(); err != nil {
		t.Skipf("mounting is not allowed here: %v: %s", err, out)
	}
	d.mounted = true
}

// unmount fails the test if a peer has left a file of the disk open. The disk may still be busy, because a command that
// another test starts has all open files of this process for a moment.
func (d *cutDisk) unmount(t *testing.T) {
	t.Helper()
	descriptors, _ := filepath.Glob("/proc/self/fd/*") // the pattern is valid
	for _, descriptor := range descriptors {
		if path, _ := os.Readlink(descriptor); strings.HasPrefix(path+"/", d.dir+"/") {
			t.Errorf("%s is still open", path)
		}
	}

	mustRun(t, "umount", "--lazy", d.dir)
	d.mounted = false
}

// sync writes everything to the disk.
func (d *cutDisk) sync(t *testing.T) {
	t.Helper()
	dir, err := os.Open(d.dir)
	if err == nil {
		err = errors.Join(unix.Syncfs(int(dir.Fd())), dir.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}

// writeNames writes the journal to the disk. Then the disk has the current names of the files, but maybe not
// their data.
func (d *cutDisk) writeNames(t *testing.T) {
	t.Helper()
	f, err := os.Create(filepath.Join(d.dir, "other"))
	if err == nil {
		err = errors.Join(f.Sync(), f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}

// cut simulates a power failure: from now on the file system writes nothing, including its journal.
func (d *cutDisk) cut(t *testing.T) {
	t.Helper()
	dir, err := os.Open(d.dir)
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	const shutdown, noLogFlush = 0x8004587d, 2 // EXT4_IOC_SHUTDOWN
	how := uint32(noLogFlush)
	if _, _, no := unix.Syscall(unix.SYS_IOCTL, dir.Fd(), shutdown, uintptr(unsafe.Pointer(&how))); no != 0 {
		t.Skipf("the power of a disk can't be cut here: %v", no)
	}
}

// back restores the power. No file of the disk may be open. It mounts a copy of the disk, because the
// namespaces of other tests may still have the old mount, and an image that is mounted twice would show its
// old state.
func (d *cutDisk) back(t *testing.T) {
	t.Helper()
	d.unmount(t)
	next := filepath.Join(t.TempDir(), "image")
	if out, err := exec.Command("cp", "--sparse=always", d.image, next).CombinedOutput(); err != nil {
		t.Fatal(errors.New(string(out)), err)
	}
	d.image = next
	d.mount(t)
}
