package node_test

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/nodetest"
)

// loopback is a peer that nobody else sees.
func loopback() node.Config {
	// CheckZero also calls UseIPFS, which must not dial the servers of the real IPFS network.
	nobody, err := peer.AddrInfoFromString("/ip4/127.0.0.1/tcp/1/p2p/12D3KooWCRSitZiFJCtdyAK8SmDAavQKpxZqsp3pPp389Xbhowr2")
	if err != nil {
		panic(err)
	}
	return node.Config{Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}, NoMulticast: true, IPFSPeers: []peer.AddrInfo{*nobody}}
}

func TestClosedNodeSaysSo(t *testing.T) {
	t.Parallel()
	for name, ran := range map[string]bool{"after Run": true, "that never ran": false} {
		t.Run(name, func(t *testing.T) {
			n, err := node.New(t.Context(), loopback())
			if err != nil {
				t.Fatal(err)
			}
			early := []string{"Close", "AwaitBetter", "Run", "Handle", "HandleBulk", "HandleWant"} // by themselves, and before Run
			early = append(early, "WatchExchange")                                                 // it needs a function to call
			nodetest.CheckZero(t, n, early...)
			ended := make(chan error, 1)
			if ran {
				go func() { ended <- n.Run(t.Context()) }()
				<-n.Listening()
				nodetest.CheckZero(t, n, early...)
			} else {
				ended <- nil
			}
			if err := errors.Join(n.Close(), n.Close(), <-ended); err != nil {
				t.Fatalf("Close, Close again, and the Run that it ended: %v, want nil", err)
			}
			<-n.Listening()
			nodetest.CheckClosed(t, n, node.ErrClosed, "Close")
		})
	}
	if !errors.Is(node.ErrClosed, net.ErrClosed) || !errors.Is(node.ErrClosed, fs.ErrClosed) {
		t.Error("ErrClosed is neither net's nor fs's")
	}
}

func TestListeningEndsWhereRunFails(t *testing.T) {
	taken, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	c := loopback()
	c.Listen = []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/" + port(taken))}
	n, err := node.New(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	for i, open := range []func() error{n.Listen, func() error { return n.Run(t.Context()) }} {
		if err := open(); !errors.Is(err, node.ErrListen) {
			t.Errorf("call %d of Listen and Run at a port that is taken: %v, want ErrListen", i, err)
		}
	}
	<-n.Listening()
	if err := n.Run(t.Context()); err == nil || errors.Is(err, node.ErrListen) {
		t.Errorf("second Run: %v, want that it is called once", err)
	}
}

func port(l net.Listener) string {
	_, port, _ := net.SplitHostPort(l.Addr().String())
	return port
}

func TestLifetimeEndsWhatIsAtWork(t *testing.T) {
	var life node.Lifetime
	ctx, end, err := life.Use(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	closed := make(chan error, 1)
	go func() { closed <- life.Close(func() error { return fs.ErrInvalid }) }()
	<-ctx.Done()
	select {
	case <-closed:
		t.Error("Close has not waited for what is at work")
	default:
	}
	err = ctx.Err()
	end(&err)
	if err != node.ErrClosed {
		t.Errorf("what Close has ended returns %v, want ErrClosed", err)
	}
	if first, again := <-closed, life.Close(nil); first != fs.ErrInvalid || again != first {
		t.Errorf("Close twice = %v, %v, want release's error", first, again)
	}
	if _, _, err := life.Use(context.Background()); err != node.ErrClosed {
		t.Errorf("Use after Close: %v, want ErrClosed", err)
	}
}
