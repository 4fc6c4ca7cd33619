package download_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestNothingIsSavedBelowAMountPoint(t *testing.T) {
	t.Parallel()
	disk := sharetest.MountSmall(t, "8")
	sharer, _ := librarytest.Start(t, node.Config{})
	getter, _ := librarytest.Start(t, node.Config{})
	s := sharer.Add(t, sharer.Write(t, "a", sharetest.Bytes(300_000, "a")), share.AddOptions{})
	usb := filepath.Join(getter.Folder, "usb")
	realUSB := filepath.Join(sharetest.RealPath(t, getter.Folder), "usb") // named if a link leads there
	unmount := sharetest.MountAt(t, disk, usb)
	save := func(dir string) error {
		_, err := getter.Get(t, s.ID.String(), share.GetOptions{Dir: dir, NoServe: true, Peers: []peer.AddrInfo{sharer.AddrInfo()}})
		return err
	}
	link := filepath.Join(getter.Folder, "link")
	below := filepath.Join(usb, "films")
	if err := errors.Join(os.Mkdir(below, 0o700), os.Symlink(below, link), save(usb)); err != nil {
		t.Fatal(err)
	}
	unmount()
	for _, dir := range []string{usb, below, link, filepath.Join(link, "new")} {
		_, _, received := getter.Lib.Receive(dir, "b", strings.NewReader("b"), 1)
		for _, err := range []error{save(dir), getter.Lib.CheckMounted(dir), received} {
			isNamed := err != nil && (strings.Contains(err.Error(), usb) || strings.Contains(err.Error(), realUSB))
			if !errors.Is(err, report.ErrNotMounted) || !isNamed {
				t.Errorf("%s: %v, want ErrNotMounted with the mount point", dir, err)
			}
		}
	}
	sharetest.MustBeEmpty(t, usb)
	unmount = sharetest.MountAt(t, disk, usb)
	if err := save(link); err != nil {
		t.Errorf("when it is back: %v", err)
	}
	unmount()
	sharetest.MountAt(t, t.TempDir(), usb)
	if err := getter.Lib.CheckMounted(usb); err != nil {
		t.Errorf("with a directory of the system's disk in its place: %v", err)
	}
}
