package download_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestGetDirectoryGoesOnInABrokenOffOne: the partial directory has what a killed download may leave: complete
// files, incomplete ones, and files that don't belong there.
func TestGetDirectoryGoesOnInABrokenOffOne(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	sharer, getter := net[1], net[2]
	var all, torn int64
	for i := range 300 {
		data := sharetest.Bytes(1000+i, fmt.Sprint("file ", i))
		all += int64(len(data))
		name := fmt.Sprintf("d%d/%d", i%7, i)
		sharer.Write(t, "album/"+name, data)
		part := filepath.Join(getter.Folder, ".album.p2p-part", name)
		switch i % 3 {
		case 0:
			sharetest.WriteBelow(t, part, data)
			continue
		case 1:
			sharetest.WriteBelow(t, part, data[:len(data)/2])
		}
		torn += int64(len(data))
	}
	sharetest.WriteBelow(t, filepath.Join(getter.Folder, ".album.p2p-part/d1/stranger"), []byte("not in it"))
	sharer.Add(t, filepath.Join(sharer.Folder, "album"), share.AddOptions{})
	got, err := getter.Get(t, "album", share.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(sharetest.ReadTree(t, filepath.Join(sharer.Folder, "album")), sharetest.ReadTree(t, got.Path)); diff != "" {
		t.Errorf("the tree differs (-shared +got):\n%s", diff)
	}
	if fetched := got.BytesFetched - listingSize(t, sharer, got.ID); fetched != torn {
		t.Errorf("fetched %d bytes of %d, want what was missing: %d", fetched, all, torn)
	}
}

// TestGetDirectoryFromTwo: two sources have each lost different files.
func TestGetDirectoryFromTwo(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	net := librarytest.StartNetwork(t, 3)
	var shares [2]report.Share
	var ids [2]peer.AddrInfo
	for n, p := range net[1:3] {
		for i := range 200 {
			p.Write(t, fmt.Sprintf("album/%d", i), sharetest.Bytes(1000+i, fmt.Sprint("file ", i)))
		}
		shares[n] = p.Add(t, filepath.Join(p.Folder, "album"), share.AddOptions{})
		ids[n] = peer.AddrInfo{ID: p.ID(), Addrs: p.Addrs()}
	}
	if shares[0].ID != shares[1].ID {
		t.Fatal("the two directories differ")
	}
	want := sharetest.ReadTree(t, shares[0].Path)
	for i := range 200 {
		if i%4 < 2 {
			if err := os.Remove(filepath.Join(net[1+i%2].Folder, fmt.Sprintf("album/%d", i))); err != nil {
				t.Fatal(err)
			}
		}
	}
	getter, _ := librarytest.Start(t, node.Config{})
	got, err := getter.Get(t, shares[0].ID.String(), share.GetOptions{Peers: ids[:]})
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, sharetest.ReadTree(t, got.Path)); diff != "" {
		t.Errorf("the tree differs:\n%s", diff)
	}
}
