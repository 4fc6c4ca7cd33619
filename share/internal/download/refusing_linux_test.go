package download_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// A download fails when the disk refuses its data, and the next one completes it with data that is on the
// disk.
func TestGetOnADiskThatRefusesLate(t *testing.T) {
	testset.Long(t, "needs a disk that fails")
	disk := sharetest.NewRefusingDisk(t, 4<<20, sharetest.FormatExt4)
	if disk == nil {
		return
	}
	sharer, _ := librarytest.Start(t, node.Config{})
	sharer.Write(t, "film", sharetest.Bytes(12<<20, "refused"))
	sharer.Write(t, "tree/large", sharetest.Bytes(3<<20, "refused large"))
	for i := range 40 {
		sharer.Write(t, fmt.Sprintf("tree/small/%d", i), sharetest.Bytes(200_000, fmt.Sprint("refused ", i)))
	}
	getter, _ := librarytest.Start(t, node.Config{})
	for _, name := range []string{"film", "tree"} {
		s := sharer.Add(t, filepath.Join(sharer.Folder, name), share.AddOptions{})
		get := func() error {
			_, err := getter.Lib.Get(t.Context(), names.What{ID: s.ID, Name: s.Name, Kind: s.Kind},
				share.GetOptions{Dir: disk.Dir, Peers: []peer.AddrInfo{sharer.AddrInfo()}})
			return err
		}
		disk.Shrink(t, 4<<20)
		if err := get(); !errors.Is(err, report.ErrNoSpace) && !errors.Is(err, syscall.EIO) {
			t.Fatalf("Get of %s to a disk that refuses it = %v, want an error of the disk", name, err)
		}
		if _, err := os.Stat(filepath.Join(disk.Dir, name)); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s has its name, and is not on the disk: %v", name, err)
		}
		disk.Grow(t)
		if err := get(); err != nil {
			t.Fatalf("the next Get of %s: %v", name, err)
		}
		sharetest.DropFromCache(t, disk.Dir)
		if !sharetest.SameTree(t, filepath.Join(disk.Dir, name), filepath.Join(sharer.Folder, name)) {
			t.Errorf("%s is called saved, and is damaged on the disk", name)
		}
	}
}

// A call that syncs a whole file system does nothing on FUSE disks, so each file is synced there.
func TestGetOnAFUSEDiskThatRefusesLate(t *testing.T) {
	testset.Long(t, "needs a disk that fails")
	disk := sharetest.NewRefusingDisk(t, 4<<20, sharetest.FormatNTFS)
	if disk == nil {
		return
	}
	sharer, _ := librarytest.Start(t, node.Config{})
	for i := range 40 {
		sharer.Write(t, fmt.Sprint("tree/", i), sharetest.Bytes(250_000, fmt.Sprint("refused ", i)))
	}
	s := sharer.Add(t, filepath.Join(sharer.Folder, "tree"), share.AddOptions{})
	getter, _ := librarytest.Start(t, node.Config{})
	o := share.GetOptions{Dir: disk.Dir, Peers: []peer.AddrInfo{sharer.AddrInfo()}}
	got, err := getter.Lib.Get(t.Context(), names.What{ID: s.ID, Kind: s.Kind, Name: s.Name}, o)
	if err == nil {
		t.Fatal("the directory is called saved")
	}
	if !errors.Is(err, share.ErrPartial) {
		return // the disk has refused the directory, too
	}
	if files, _ := os.ReadDir(filepath.Join(disk.Dir, "tree")); len(files) != 40-int(got.ProblemCount) {
		t.Errorf("%d files have their names, and %d were refused, want 40 together", len(files), got.ProblemCount)
	}
}
