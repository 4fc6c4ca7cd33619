package sharetest

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// RefusingDisk is a disk that accepts more data than it can store, as thin volumes, network disks with a
// quota and dying disks do. A write succeeds, and a later sync fails.
type RefusingDisk struct {
	Dir    string // where it is mounted
	memory string // a tmpfs that holds the image of the disk
}

// These commands format a disk.
var (
	FormatExt4 = []string{"mkfs.ext4", "-q", "-m", "0", "-b", "4096", "-N", "2048", "-O", "^has_journal,^uninit_bg,^metadata_csum,^64bit,^resize_inode",
		"-E", "lazy_itable_init=0,nodiscard"}
	FormatNTFS = []string{"mkntfs", "-q", "-Q", "-F"}
)

// NewRefusingDisk makes a disk that stores about free more bytes and reports much more free space. format is
// the command that formats it. It returns nil in the parent process: the test runs again in a child process,
// which has a mount namespace of its own.
func NewRefusingDisk(t *testing.T, free int64, format []string) *RefusingDisk {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("mounting a disk needs root")
	}
	if _, err := exec.LookPath(format[0]); err != nil {
		t.Skipf("formatting a disk needs %s", format[0])
	}
	const child = "P2PSHARE_TEST_REFUSING_DISK"
	if os.Getenv(child) == "" {
		test := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
		test.Env = append(os.Environ(), child+"=1")
		test.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
		out, err := test.CombinedOutput()
		if errors.Is(err, syscall.EPERM) || bytes.Contains(out, []byte("--- SKIP")) {
			t.Skipf("mounting is not allowed here: %v: %s", err, out)
		}
		if err != nil {
			t.Errorf("%v: %s", err, out)
		}
		return nil
	}
	d := &RefusingDisk{Dir: t.TempDir(), memory: t.TempDir()}
	run := func(name string, arg ...string) {
		t.Helper()
		if out, err := exec.Command(name, arg...).CombinedOutput(); err != nil {
			t.Skipf("%s: %v: %s", name, err, out)
		}
	}
	image := filepath.Join(d.memory, "image")
	run("mount", "-t", "tmpfs", "-o", "size=200m", "none", d.memory)
	t.Cleanup(func() { unix.Unmount(d.memory, unix.MNT_DETACH) })
	run("truncate", "-s", "96M", image)
	run(format[0], append(format[1:], image)...)
	run("mount", "-o", "loop", image, d.Dir)
	t.Cleanup(func() { unix.Unmount(d.Dir, unix.MNT_DETACH) })
	d.Shrink(t, free)
	return d
}

// Shrink lets the disk store free more bytes.
func (d *RefusingDisk) Shrink(t *testing.T, free int64) {
	t.Helper()
	var st unix.Statfs_t
	if err := unix.Statfs(d.memory, &st); err != nil {
		t.Fatal(err)
	}
	d.resize(t, (int64(st.Blocks)-int64(st.Bfree))*int64(st.Bsize)+free)
}

func (d *RefusingDisk) resize(t *testing.T, size int64) {
	t.Helper()
	if err := unix.Mount("none", d.memory, "", unix.MS_REMOUNT, fmt.Sprint("size=", size)); err != nil {
		t.Fatal(err)
	}
}

// Grow lets the disk store all that it accepts.
func (d *RefusingDisk) Grow(t *testing.T) { d.resize(t, 200<<20) }

// Flush writes as much of the cached data as the disk takes, and takes the errors of all writes that have failed. The system keeps
// those for the whole disk, and for each file and directory.
func (d *RefusingDisk) Flush(t *testing.T) {
	t.Helper()
	dir, err := os.Open(d.Dir)
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	unix.Syncfs(int(dir.Fd())) // fails if the disk is full

	err = filepath.WalkDir(d.Dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		f.Sync()
		return f.Close()
	})
	if err != nil {
		t.Fatal(err)
	}
}

// DropFromCache removes the files in dir from the system's cache, so that they are read from the disk.
func DropFromCache(t *testing.T, dir string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	})
	if err != nil {
		t.Fatal(err)
	}
}

// Damage overwrites data, which begins at a block, without the file system noticing.
func (d *RefusingDisk) Damage(t *testing.T, data []byte) {
	t.Helper()
	dir, err := os.Open(d.Dir)
	if err == nil {
		err = errors.Join(unix.Syncfs(int(dir.Fd())), dir.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	image, err := os.OpenFile(filepath.Join(d.memory, "image"), os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer image.Close()
	block := make([]byte, len(data))
	for at := int64(0); ; at += 4096 {
		if _, err := image.ReadAt(block, at); err != nil {
			t.Fatalf("the data is not on the disk: %v", err)
		}
		if bytes.Equal(block, data) {
			if _, err := image.WriteAt(make([]byte, len(data)), at); err != nil {
				t.Fatal(err)
			}
			return
		}
	}
}
