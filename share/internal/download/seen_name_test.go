package download_test

import (
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestIDIsSavedUnderTheNameThatWasSeen(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	form := []byte("the same bytes")
	id := ann.Add(t, ann.Write(t, "anna.pdf", form), share.AddOptions{}).ID
	ann.Add(t, ann.Write(t, "ben.pdf", form), share.AddOptions{})

	dir := t.TempDir()
	for seen, want := range map[share.Name]string{"anna.pdf": "anna.pdf", "ben.pdf": "ben.pdf", ".profile": "_profile"} {
		got, err := bob.Get(t, id.String(), share.GetOptions{Dir: dir, Name: seen, Peers: []peer.AddrInfo{ann.AddrInfo()}})
		if err != nil || got.Name != seen {
			t.Fatalf("Get of %s = %+v, %v", seen, got, err)
		}
		sharetest.MustHold(t, filepath.Join(dir, want), form)
	}
}
