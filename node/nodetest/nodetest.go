// Package nodetest runs several nodes in one test on libp2p's mock network. It opens no sockets. Inside
// testing/synctest, waiting takes no real time.
package nodetest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/host/eventbus"
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
)

// New returns the given number of nodes. They are not running yet, so that the test can set handlers first.
// The first node has RoleHelper and is the bootstrap peer of the others. The nodes are closed when the test
// ends.
func New(t testing.TB, count int) []*node.Node {
	t.Helper()
	addrs := make([]string, count)
	for i := range addrs {
		addrs[i] = fmt.Sprintf("10.0.%d.%d", i/250, i%250+1)
	}
	return NewAt(t, addrs...)
}

// NewAt is like New, but the nodes get the given IPv4 addresses. Nodes with public addresses know that they
// are reachable, so they become servers of the public DHT.
func NewAt(t testing.TB, addrs ...string) []*node.Node {
	t.Helper()
	net := mocknet.New()
	nodes := make([]*node.Node, len(addrs))
	var first []peer.AddrInfo
	for i := range nodes {
		c := node.Config{Host: newHost(t, net, addrs[i]), Bootstrap: first, NoMulticast: true}
		if i == 0 {
			c.Role = node.RoleHelper
			first = []peer.AddrInfo{{ID: c.Host.ID(), Addrs: c.Host.Addrs()}}
		}
		nodes[i] = newTestNode(t, c)
	}
	if err := net.LinkAll(); err != nil {
		t.Fatal(err)
	}
	return nodes
}

// NewPair returns two nodes without a DHT, which are not connected yet. Each message between them takes the time
// oneWay, which is half of a round trip. A new connection takes no time.
func NewPair(t testing.TB, oneWay time.Duration) (a, b *node.Node) {
	t.Helper()
	net := mocknet.New()
	net.SetLinkDefaults(mocknet.LinkOptions{Latency: oneWay})
	a = newTestNode(t, node.Config{Host: newHost(t, net, "10.0.0.1"), NoMulticast: true, NoDHT: true})
	b = newTestNode(t, node.Config{Host: newHost(t, net, "10.0.0.2"), NoMulticast: true, NoDHT: true})
	if err := net.LinkAll(); err != nil {
		t.Fatal(err)
	}
	return a, b
}

// newTestNode returns a node that is closed when the test ends.
func newTestNode(t testing.TB, c node.Config) *node.Node {
	t.Helper()
	n, err := node.New(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Errorf("close node %s: %v", c.Host.ID(), err)
		}
	})
	return n
}

func newHost(t testing.TB, net mocknet.Mocknet, addr string) host.Host {
	t.Helper()
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	h, err := net.AddPeer(key, ma.StringCast("/ip4/"+addr+"/tcp/4001"))
	if err != nil {
		t.Fatal(err)
	}
	reach, err := h.EventBus().Emitter(new(event.EvtLocalReachabilityChanged), eventbus.Stateful)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { reach.Close() })
	if node.IsPublic(netip.MustParseAddr(addr)) {
		if err := reach.Emit(event.EvtLocalReachabilityChanged{Reachability: network.ReachabilityPublic}); err != nil {
			t.Fatal(err)
		}
	}
	return h
}

// Run runs nodes and the given functions. It returns when all nodes are listening and all but the first have
// joined the DHT. The returned function ends the nodes and functions, and waits for them.
func Run(t testing.TB, nodes []*node.Node, others ...func(context.Context) error) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	runs := others
	for _, n := range nodes {
		runs = append(runs, n.Run)
	}
	ended := make(chan error, len(runs))
	for _, run := range runs {
		go func() { ended <- run(ctx) }()
	}
	for i, n := range nodes {
		<-n.Listening()
		if i > 0 && !n.WaitDHT(ctx) {
			t.Errorf("node %d did not enter the DHT", i)
		}
	}
	return func() {
		// After a node has joined the DHT, kad-dht estimates the size of the network. If a node is closed during
		// this time, kad-dht waits with a locked mutex, which stops the clock of synctest for ever.
		time.Sleep(2 * time.Second)
		cancel()
		var errs []error
		for range runs {
			errs = append(errs, <-ended)
		}
		if err := errors.Join(errs...); err != nil {
			t.Errorf("run: %v", err)
		}
	}
}
