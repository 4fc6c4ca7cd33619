package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// startHolder starts a peer that keeps its replicas on the disk.
func startHolder(t *testing.T, d *sharetest.RefusingDisk) *librarytest.Peer {
	t.Helper()
	home := t.TempDir()
	_, stop := librarytest.Start(t, node.Config{Dir: home})
	stop()
	store := filepath.Join(home, "store")
	on := filepath.Join(d.Dir, "store")
	if err := errors.Join(os.RemoveAll(store), os.Mkdir(on, 0o700), os.Symlink(on, store)); err != nil {
		t.Fatal(err)
	}
	p, _ := librarytest.Start(t, node.Config{Dir: home})
	return p
}

// A group's replica is complete once its data is on the disk, not before.
func TestHoldOnADiskThatRefusesLate(t *testing.T) {
	testset.Long(t, "needs a disk that fails")
	disk := sharetest.NewRefusingDisk(t, 4<<20, sharetest.FormatExt4)
	if disk == nil {
		return
	}
	sharer, _ := librarytest.Start(t, node.Config{})
	sharer.Write(t, "film", sharetest.Bytes(12<<20, "refused"))
	for i := range 40 {
		sharer.Write(t, fmt.Sprint("tree/", i), sharetest.Bytes(250_000, fmt.Sprint("refused ", i)))
	}
	holder := startHolder(t, disk)
	for _, name := range []string{"film", "tree"} {
		s := sharer.Add(t, filepath.Join(sharer.Folder, name), share.AddOptions{})
		disk.Shrink(t, 4<<20)
		if _, err := holder.Lib.Hold(t.Context(), s.ID, optionsFor(sharer, s)); !errors.Is(err, report.ErrNoSpace) && !errors.Is(err, syscall.EIO) {
			t.Fatalf("Hold of %s on a disk that refuses it = %v, want an error of the disk", name, err)
		}
		disk.Grow(t)
		mustHold(t, holder, s.ID, optionsFor(sharer, s))
		sharetest.DropFromCache(t, disk.Dir)
		if got, err := holder.Lib.Scrub(t.Context(), s.ID, share.ScrubOptions{}); err != nil || got.Damaged > 0 {
			t.Errorf("%s is called complete, and is damaged on the disk: %+v, %v", name, got, err)
		}
	}
}

// Verify and Scrub find damage on the disk that the system's cache hides.
func TestVerifyReadsTheDisk(t *testing.T) {
	testset.Long(t, "needs a disk that fails")
	disk := sharetest.NewRefusingDisk(t, 90<<20, sharetest.FormatExt4)
	if disk == nil {
		return
	}
	sharer, _ := librarytest.Start(t, node.Config{})
	film := sharetest.Bytes(2<<20, "film")
	replica := sharetest.Bytes(2<<20, "replica")
	holder := startHolder(t, disk)
	holder.Folder = filepath.Join(disk.Dir, "shared")
	shared := holder.Add(t, holder.Write(t, "film", film), share.AddOptions{})
	other := sharer.Add(t, sharer.Write(t, "replica", replica), share.AddOptions{})
	mustHold(t, holder, other.ID, optionsFor(sharer, other))
	for _, data := range [][]byte{film, replica} {
		disk.Damage(t, data[1<<20:][:512])
	}
	for _, id := range []content.ID{shared.ID, other.ID} {
		var damaged int64
		err := holder.Lib.Verify(t.Context(), id.String(), share.VerifyOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}}, func(v share.Verified) error {
			damaged += v.Damaged
			return nil
		})
		if err != nil || damaged != 1 {
			t.Errorf("Verify found %d damaged, and %v, want 1", damaged, err)
		}
	}
}
