package download_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// A directory has the same ID as the text of its listing, which any peer may share as a file of the same
// name.
func TestDirectoryIsNotItsListing(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	carol, _ := librarytest.Start(t, node.Config{NoDHT: true})
	ann.Write(t, "photos/a.txt", []byte("hello"))
	s := ann.Add(t, filepath.Join(ann.Folder, "photos"), share.AddOptions{})
	listing, err := os.ReadFile(listingPath(ann, s.ID))
	if err != nil {
		t.Fatal(err)
	}
	if file := carol.Add(t, carol.Write(t, "photos", listing), share.AddOptions{}); file.ID != s.ID {
		t.Fatalf("the listing has the ID %s, and the directory %s", file.ID, s.ID)
	}
	for _, what := range []string{"photos", s.ID.String()} {
		bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
		got, err := bob.Get(t, what, share.GetOptions{Peers: []peer.AddrInfo{carol.AddrInfo(), ann.AddrInfo()}})
		if err != nil || got.Kind != names.KindDir {
			t.Errorf("Get(%s) = %+v, %v, want the directory", what, got, err)
			continue
		}
		sharetest.MustHold(t, filepath.Join(got.Path, "a.txt"), []byte("hello"))
	}
}
