package share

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

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/sharetest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sys/unix"
)

// refusingDisk is a disk that accepts more data than it can store, as thin volumes, network disks with a
// quota and dying disks do. A write succeeds, and a later sync fails.
type refusingDisk struct {
	dir    string
	memory string // a tmpfs that holds the image of the disk
}

var (
	formatExt4 = []string{"mkfs.ext4", "-q", "-m", "0", "-b", "4096", "-N", "2048", "-O", "^has_journal,^uninit_bg,^metadata_csum,^64bit,^resize_inode",
		"-E", "lazy_itable_init=0,nodiscard"}
	formatNTFS = []string{"mkntfs", "-q", "-Q", "-F"}
)

// newRefusingDisk makes a disk that stores about free more bytes and reports much more free space. format is
// the command that formats it. It returns nil in the parent process: the test runs again in a child process,
// which has a mount namespace of its own.
func newRefusingDisk(t *testing.T, free int64, format []string) *refusingDisk {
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
	d := &refusingDisk{dir: t.TempDir(), memory: t.TempDir()}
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
	run("mount", "-o", "loop", image, d.dir)
	t.Cleanup(func() { unix.Unmount(d.dir, unix.MNT_DETACH) })
	d.shrink(t, free)
	return d
}

// shrink lets the disk store free more bytes.
func (d *refusingDisk) shrink(t *testing.T, free int64) {
	t.Helper()
	var st unix.Statfs_t
	if err := unix.Statfs(d.memory, &st); err != nil {
		t.Fatal(err)
	}
	d.resize(t, (int64(st.Blocks)-int64(st.Bfree))*st.Bsize+free)
}

func (d *refusingDisk) resize(t *testing.T, size int64) {
	t.Helper()
	if err := unix.Mount("none", d.memory, "", unix.MS_REMOUNT, fmt.Sprint("size=", size)); err != nil {
		t.Fatal(err)
	}
}

// grow lets the disk store all that it accepts.
func (d *refusingDisk) grow(t *testing.T) { d.resize(t, 200<<20) }

// forget removes the files in dir from the system's cache, so that they are read from the disk.
func forget(t *testing.T, dir string) {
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

// A download fails when the disk refuses its data, and the next one completes it with data that is on the
// disk.
func TestGetOnADiskThatRefusesLate(t *testing.T) {
	testset.Long(t, "needs a disk that fails")
	disk := newRefusingDisk(t, 4<<20, formatExt4)
	if disk == nil {
		return
	}
	sharer, _ := startPeer(t, node.Config{})
	sharer.write(t, "film", sharetest.Bytes(12<<20, "refused"))
	sharer.write(t, "tree/large", sharetest.Bytes(3<<20, "refused large"))
	for i := range 40 {
		sharer.write(t, fmt.Sprintf("tree/small/%d", i), sharetest.Bytes(200_000, fmt.Sprint("refused ", i)))
	}
	getter, _ := startPeer(t, node.Config{})
	for _, name := range []string{"film", "tree"} {
		s := sharer.add(t, filepath.Join(sharer.dir, name), AddOptions{})
		get := func() error {
			_, err := getter.lib.Get(t.Context(), names.What{ID: s.ID, Name: s.Name, Kind: s.Kind},
				GetOptions{Dir: disk.dir, Peers: []peer.AddrInfo{sharer.AddrInfo()}})
			return err
		}
		disk.shrink(t, 4<<20)
		if err := get(); !errors.Is(err, report.ErrNoSpace) && !errors.Is(err, syscall.EIO) {
			t.Fatalf("Get of %s to a disk that refuses it = %v, want an error of the disk", name, err)
		}
		if _, err := os.Stat(filepath.Join(disk.dir, name)); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s has its name, and is not on the disk: %v", name, err)
		}
		disk.grow(t)
		if err := get(); err != nil {
			t.Fatalf("the next Get of %s: %v", name, err)
		}
		forget(t, disk.dir)
		if !sharetest.SameTree(t, filepath.Join(disk.dir, name), filepath.Join(sharer.dir, name)) {
			t.Errorf("%s is called saved, and is damaged on the disk", name)
		}
	}
}

// A call that syncs a whole file system does nothing on FUSE disks, so each file is synced there.
func TestGetOnAFUSEDiskThatRefusesLate(t *testing.T) {
	testset.Long(t, "needs a disk that fails")
	disk := newRefusingDisk(t, 4<<20, formatNTFS)
	if disk == nil {
		return
	}
	sharer, _ := startPeer(t, node.Config{})
	for i := range 40 {
		sharer.write(t, fmt.Sprint("tree/", i), sharetest.Bytes(250_000, fmt.Sprint("refused ", i)))
	}
	s := sharer.add(t, filepath.Join(sharer.dir, "tree"), AddOptions{})
	getter, _ := startPeer(t, node.Config{})
	o := GetOptions{Dir: disk.dir, Peers: []peer.AddrInfo{sharer.AddrInfo()}}
	got, err := getter.lib.Get(t.Context(), names.What{ID: s.ID, Kind: s.Kind, Name: s.Name}, o)
	if err == nil {
		t.Fatal("the directory is called saved")
	}
	if !errors.Is(err, ErrPartial) {
		return // the disk has refused the directory, too
	}
	if files, _ := os.ReadDir(filepath.Join(disk.dir, "tree")); len(files) != 40-int(got.ProblemCount) {
		t.Errorf("%d files have their names, and %d were refused, want 40 together", len(files), got.ProblemCount)
	}
}

// startHolder starts a peer that keeps its replicas on the disk.
func (d *refusingDisk) startHolder(t *testing.T) *testPeer {
	t.Helper()
	home := t.TempDir()
	_, stop := startPeer(t, node.Config{Dir: home})
	stop()
	store, on := filepath.Join(home, "store"), filepath.Join(d.dir, "store")
	if err := errors.Join(os.RemoveAll(store), os.Mkdir(on, 0o700), os.Symlink(on, store)); err != nil {
		t.Fatal(err)
	}
	p, _ := startPeer(t, node.Config{Dir: home})
	return p
}

// A group's replica is complete once its data is on the disk, not before.
func TestHoldOnADiskThatRefusesLate(t *testing.T) {
	testset.Long(t, "needs a disk that fails")
	disk := newRefusingDisk(t, 4<<20, formatExt4)
	if disk == nil {
		return
	}
	sharer, _ := startPeer(t, node.Config{})
	sharer.write(t, "film", sharetest.Bytes(12<<20, "refused"))
	for i := range 40 {
		sharer.write(t, fmt.Sprint("tree/", i), sharetest.Bytes(250_000, fmt.Sprint("refused ", i)))
	}
	holder := disk.startHolder(t)
	for _, name := range []string{"film", "tree"} {
		s := sharer.add(t, filepath.Join(sharer.dir, name), AddOptions{})
		disk.shrink(t, 4<<20)
		if _, err := holder.lib.Hold(t.Context(), s.ID, sharer.from(s)); !errors.Is(err, report.ErrNoSpace) && !errors.Is(err, syscall.EIO) {
			t.Fatalf("Hold of %s on a disk that refuses it = %v, want an error of the disk", name, err)
		}
		disk.grow(t)
		holder.hold(t, s.ID, sharer.from(s))
		forget(t, disk.dir)
		if got, err := holder.lib.Scrub(t.Context(), s.ID, ScrubOptions{}); err != nil || got.Damaged > 0 {
			t.Errorf("%s is called complete, and is damaged on the disk: %+v, %v", name, got, err)
		}
	}
}

// Verify and Scrub find damage on the disk that the system's cache hides.
func TestVerifyReadsTheDisk(t *testing.T) {
	testset.Long(t, "needs a disk that fails")
	disk := newRefusingDisk(t, 90<<20, formatExt4)
	if disk == nil {
		return
	}
	sharer, _ := startPeer(t, node.Config{})
	film, replica := sharetest.Bytes(2<<20, "film"), sharetest.Bytes(2<<20, "replica")
	holder := disk.startHolder(t)
	holder.dir = filepath.Join(disk.dir, "shared")
	shared := holder.add(t, holder.write(t, "film", film), AddOptions{})
	other := sharer.add(t, sharer.write(t, "replica", replica), AddOptions{})
	holder.hold(t, other.ID, sharer.from(other))
	for _, data := range [][]byte{film, replica} {
		disk.damage(t, data[1<<20:][:512])
	}
	for _, id := range []content.ID{shared.ID, other.ID} {
		var damaged int64
		err := holder.lib.Verify(t.Context(), id.String(), VerifyOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}}, func(v Verified) error {
			damaged += v.Damaged
			return nil
		})
		if err != nil || damaged != 1 {
			t.Errorf("Verify found %d damaged, and %v, want 1", damaged, err)
		}
	}
}

// damage overwrites data, which begins at a block, without the file system noticing.
func (d *refusingDisk) damage(t *testing.T, data []byte) {
	t.Helper()
	dir, err := os.Open(d.dir)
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
