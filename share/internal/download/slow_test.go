package download_test

import (
	"bytes"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// slowDoor returns an address that leads to a peer. The first connection to it is accepted, and never
// answered.
func slowDoor(t *testing.T, to ma.Multiaddr) ma.Multiaddr {
	t.Helper()
	network, address, err := manet.DialArgs(to)
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	var awake atomic.Bool
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				if !awake.Load() {
					io.Copy(io.Discard, c) // until the other side gives up
					awake.Store(true)
					return
				}
				peer, err := net.Dial(network, address)
				if err != nil {
					return
				}
				defer peer.Close()
				go io.Copy(peer, c)
				io.Copy(c, peer)
			}()
		}
	}()
	at, err := manet.FromNetAddr(l.Addr())
	if err != nil {
		t.Fatal(err)
	}
	return at
}

func TestASlowPeerIsDialledAgain(t *testing.T) {
	testset.Long(t, "waits for seconds on the real clock")
	t.Parallel() // it mostly waits
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	data := sharetest.Bytes(1000, "slow")
	path := filepath.Join(sharer.Folder, "f")
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := sharer.Lib.Add(t.Context(), path, share.AddOptions{})
	if err != nil {
		t.Fatal(err)
	}
	slow := peer.AddrInfo{ID: sharer.ID(), Addrs: []ma.Multiaddr{slowDoor(t, sharer.Addrs()[0])}}
	var got bytes.Buffer
	if _, err := getter.Lib.Get(t.Context(), names.What{ID: s.ID}, share.GetOptions{Output: &got, Peers: []peer.AddrInfo{slow}}); err != nil || !bytes.Equal(got.Bytes(), data) {
		t.Errorf("got %d bytes, %v", got.Len(), err)
	}
}
