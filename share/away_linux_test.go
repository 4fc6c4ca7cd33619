package share

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/sharetest"
	"github.com/p2pshare/p2pshare/share/report"
)

// mountAt mounts disk, a directory of another mount, at dir. It returns a function that unmounts it.
func mountAt(t *testing.T, disk, dir string) (unmount func()) {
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

func mustBeEmpty(t *testing.T, dir string) {
	t.Helper()
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("%d files are below the mount point, %v", len(left), err)
	}
}

func TestReplicasCountWhileTheirDiskIsMounted(t *testing.T) {
	t.Parallel()
	disk := sharetest.MountSmall(t, "8")
	sharer, _ := startPeer(t, node.Config{})
	holder, _ := startPeer(t, node.Config{})
	store := storeDir(holder.lib)
	unmount := mountAt(t, disk, store)
	a := sharer.add(t, sharer.write(t, "a", sharetest.Bytes(300_000, "a")), AddOptions{})
	b := sharer.add(t, sharer.write(t, "b", sharetest.Bytes(300_000, "b")), AddOptions{})
	holder.hold(t, a.ID, sharer.from(a))

	unmount()
	if ids, err := holder.lib.Damaged(t.Context()); err != nil || len(ids) != 1 {
		t.Errorf("%d replicas count as missing, %v, want 1", len(ids), err)
	}
	if h, ok, err := holder.lib.Held(a.ID); err != nil || !ok || !h.Damaged || !errors.Is(holder.lib.Usage().NotMounted, report.ErrNotMounted) {
		t.Errorf("Held = %+v, %v, %v; Usage = %+v", h, ok, err, holder.lib.Usage())
	}
	_, held := holder.lib.Hold(t.Context(), b.ID, sharer.from(b))
	_, scrubbed := holder.lib.Scrub(t.Context(), a.ID, ScrubOptions{})
	_, collected := holder.lib.Collect(t.Context())
	for _, err := range []error{held, scrubbed, collected, holder.lib.Release(t.Context(), a.ID)} {
		if !errors.Is(err, report.ErrNotMounted) || !strings.Contains(err.Error(), store) {
			t.Errorf("%v, want ErrNotMounted with the directory", err)
		}
	}
	mustBeEmpty(t, store)

	unmount = mountAt(t, disk, store)
	if ids, err := holder.lib.Damaged(t.Context()); err != nil || len(ids) != 0 {
		t.Errorf("%d replicas are damaged when the disk is back, %v", len(ids), err)
	}
	if h, _, err := holder.lib.Held(a.ID); err != nil || h.Damaged {
		t.Errorf("Held = %+v, %v", h, err)
	}
	holder.mustBeInOrder(t)

	// Another disk in the same place gets new files.
	unmount()
	if _, err := holder.lib.Damaged(t.Context()); err != nil {
		t.Fatal(err)
	}
	mountAt(t, sharetest.MountSmall(t, "8"), store)
	if ids, err := holder.lib.Damaged(t.Context()); err != nil || len(ids) != 1 {
		t.Errorf("%d replicas are missing on the new disk, %v, want 1", len(ids), err)
	}
	if found, err := holder.lib.Scrub(t.Context(), a.ID, ScrubOptions{Sources: sharer.from(a).Sources}); err != nil || found.Repaired == 0 {
		t.Errorf("Scrub = %+v, %v", found, err)
	}
	holder.mustBeInOrder(t)
}

func TestNothingIsSavedBelowAMountPoint(t *testing.T) {
	t.Parallel()
	disk := sharetest.MountSmall(t, "8")
	sharer, _ := startPeer(t, node.Config{})
	getter, _ := startPeer(t, node.Config{})
	s := sharer.add(t, sharer.write(t, "a", sharetest.Bytes(300_000, "a")), AddOptions{})
	usb := filepath.Join(getter.dir, "usb")
	unmount := mountAt(t, disk, usb)
	save := func(dir string) error {
		_, err := getter.get(t, s.ID.String(), GetOptions{Dir: dir, NoServe: true, Peers: sharer.from(s).Sources})
		return err
	}
	link := filepath.Join(getter.dir, "link")
	below := filepath.Join(usb, "films")
	if err := errors.Join(os.Mkdir(below, 0o700), os.Symlink(below, link), save(usb)); err != nil {
		t.Fatal(err)
	}
	unmount()
	for _, dir := range []string{usb, below, link, filepath.Join(link, "new")} {
		_, _, received := getter.lib.Receive(dir, "b", strings.NewReader("b"), 1)
		for _, err := range []error{save(dir), getter.lib.CheckMounted(dir), received} {
			if !errors.Is(err, report.ErrNotMounted) || !strings.Contains(err.Error(), usb) {
				t.Errorf("%s: %v, want ErrNotMounted with the mount point", dir, err)
			}
		}
	}
	mustBeEmpty(t, usb)
	unmount = mountAt(t, disk, usb)
	if err := save(link); err != nil {
		t.Errorf("when it is back: %v", err)
	}
	unmount()
	mountAt(t, t.TempDir(), usb)
	if err := getter.lib.CheckMounted(usb); err != nil {
		t.Errorf("with a directory of the system's disk in its place: %v", err)
	}
}
