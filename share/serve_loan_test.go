package share

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestReplacedVersionIsLentToItsReaders replaces a version between a peer's question and its download.
func TestReplacedVersionIsLentToItsReaders(t *testing.T) {
	t.Parallel()
	start := func() *Peer {
		p, err := Start(t.Context(), node.Config{NoDHT: true, NoMulticast: true, Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}}, Config{NoWatch: true})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { p.Close() })
		return p
	}
	ann := start()
	bob := start()
	eve := start()
	dir := t.TempDir()
	publish := func(files map[string][]byte) {
		for name, data := range files {
			sharetest.WriteBelow(t, filepath.Join(dir, name), data)
		}
		if _, err := ann.Library.Add(t.Context(), dir, AddOptions{Name: "logs", Watch: true}); err != nil {
			t.Error(err)
		}
	}
	first := map[string][]byte{"small": []byte("1"), "large": sharetest.Bytes(600_000, "1")}
	publish(first)
	fromAnn := []peer.AddrInfo{ann.Node.AddrInfo()}
	got, err := bob.Library.Get(t.Context(), What{Name: "logs"}, GetOptions{Dir: t.TempDir(), Peers: fromAnn, NoServe: true,
		Resolved: func(Name, content.ID) { publish(map[string][]byte{"small": []byte("22"), "large": []byte("22")}) }})
	if err != nil {
		t.Fatal(err)
	}
	for name, data := range first {
		sharetest.MustHold(t, filepath.Join(got.Path, name), data)
	}

	getsOldFile := func(p *Peer) bool {
		_, err := p.Library.Get(t.Context(), What{ID: content.Root(first["small"])}, GetOptions{Output: io.Discard, Peers: fromAnn})
		return err == nil
	}
	if getsOldFile(eve) {
		t.Error("a peer that was never told of the old version gets it")
	}
	if err := os.Remove(filepath.Join(dir, "small")); err != nil {
		t.Fatal(err)
	}
	publish(nil)
	if getsOldFile(bob) {
		t.Error("a file that has left the share is still served")
	}
}
