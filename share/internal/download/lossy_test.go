package download_test

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestGetOpensMoreConnectionsWhereEachIsSlow: no connection on the path transfers more than 1 MB/s, as with
// packet loss. The test waits until there are four times as many connections as usual.
func TestGetOpensMoreConnectionsWhereEachIsSlow(t *testing.T) {
	testset.Long(t, "measures rates on the real clock")
	if testing.Short() {
		t.Skip("with the race detector, more connections are not faster")
	}
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	s := sharer.Add(t, sharer.Write(t, "film.mkv", sharetest.Bytes(64<<20, "film")), share.AddOptions{})
	_, address, err := manet.DialArgs(sharer.Node.Addrs()[0])
	if err != nil {
		t.Fatal(err)
	}
	const want = 1 + 4*fetch.BulkLanes // one of them belongs to libp2p
	testset.Mostly(t, fmt.Sprint(want, " connections"), func() (any, bool) {
		getter, stop := librarytest.Start(t, node.Config{NoDHT: true})
		defer stop()
		// With two connections, the download would take more than a minute. So even a busy machine has time to
		// try more connections.
		proxy := sharetest.StartSlowProxy(t, address, 20*time.Millisecond, 4e5)
		through, err := manet.FromNetAddr(proxy.Addr())
		if err != nil {
			t.Fatal(err)
		}
		w := names.What{ID: s.ID, Name: s.Name, Kind: names.KindFile, Peers: []peer.AddrInfo{{ID: sharer.ID(), Addrs: []ma.Multiaddr{through}}}}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		get := getter.StartGet(ctx, w, share.GetOptions{Target: os.DevNull, Force: true})
		look := time.NewTicker(20 * time.Millisecond)
		defer look.Stop()
		for proxy.Carried() < want {
			select {
			case got := <-get:
				if got.Err != nil {
					t.Fatal(got.Err)
				}
				return proxy.Carried(), false
			case <-look.C:
			}
		}
		cancel()
		<-get
		return want, true
	})
}
