package share

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// mountSilent mounts a disk at dir that never responds, until the test ends.
func mountSilent(t *testing.T, dir string) (end func()) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("a disk that does not answer is mounted by root")
	}
	server, err := syscall.Open("/dev/fuse", syscall.O_RDWR|syscall.O_CLOEXEC, 0)
	if err != nil {
		t.Skipf("there is no FUSE here: %v", err)
	}
	if err := syscall.Mount("p2pshare-test", dir, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0", server)); err != nil {
		syscall.Close(server)
		t.Skipf("a disk that does not answer can't be mounted: %v", err)
	}
	ended := false
	end = func() {
		if !ended {
			ended = true
			syscall.Close(server) // pending calls return an error
			if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
				t.Errorf("unmount: %v", err)
			}
		}
	}
	t.Cleanup(end)
	return end
}

// TestASilentDiskKeepsNobodyBack: the disk of an offline file server does not respond. Shares on other disks
// are still listed, served and watched.
func TestASilentDiskKeepsNobodyBack(t *testing.T) {
	t.Parallel() // it mostly waits
	l := openLibrary(t, Config{})
	far := sharetest.MountSmall(t, "1")
	near := t.TempDir()
	sharetest.MakeFiles(t, far, "a", "b")
	sharetest.MakeFiles(t, near, "known")
	gone := sharetest.WriteFile(t, far, "film", "far away")
	settle()
	for _, path := range []string{gone, far, near} {
		addTo(t, l, path, AddOptions{Watch: path != gone})
	}
	end := mountSilent(t, far)
	w := startWatching(t, l)
	sharetest.WriteFile(t, near, "new", "new")
	w.becomes(near, AddOptions{})

	for range 2 {
		found, _, err := listOf(t, l, access.Asker{ID: l.node.ID(), Via: node.ViaLAN}, "")
		if want := []names.Name{names.Name(filepath.Base(near))}; err != nil || !slices.Equal(found, want) {
			t.Errorf("others are told of %q, %v, want %q", found, err, want)
		}
	}
	id := sharedAt(t, l, gone).ID
	found, err := l.catalog.FilesOf([]content.ID{id})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.files.OpenForPeer(t.Context(), id, found[id], access.Any); !errors.Is(err, disk.ErrSilent) {
		t.Errorf("a file on a silent disk is opened: %v", err)
	}
	if _, err := l.asks(t, peertest.NewPublisher(t).ID).Size(t.Context(), id); !errors.Is(err, fetch.ErrBusy) {
		t.Errorf("who asks for it is told %v, want to come again", err)
	}
	end()
	sharetest.WriteFile(t, far, "c", "when it is back")
	w.becomes(far, AddOptions{})
}

func TestBelowCheckSkipsASilentDisk(t *testing.T) {
	t.Parallel() // it mostly waits
	near, far := t.TempDir(), t.TempDir()
	mountSilent(t, far)

	isBelow := NewBelowCheck([]string{near, filepath.Join(far, "removed")})
	for path, want := range map[string]bool{
		filepath.Join(far, "other"):        false,
		filepath.Join(far, "removed/film"): true,
		filepath.Join(near, "inner"):       true,
	} {
		if got := isBelow(path); got != want {
			t.Errorf("%s is below: %v, want %v", path, got, want)
		}
	}
}
