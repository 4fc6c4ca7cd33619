package neighbors

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"go.uber.org/goleak"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestMain(m *testing.M) {
	testset.SpeedUp()
	goleak.VerifyTestMain(m)
}

// lanPort returns a port that no other test and no other peer on this machine uses.
func lanPort(t testing.TB) int {
	t.Helper()
	c, err := net.ListenUDP("udp4", &net.UDPAddr{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	return c.LocalAddr().(*net.UDPAddr).Port
}

// testPeer is a member of the local network on loopback. Nothing listens at its address.
type testPeer struct {
	*Network
	addr ma.Multiaddr
	stop func()
}

func (p *testPeer) ID() peer.ID { return p.self }

// testPeers numbers the addresses of test peers.
var testPeers atomic.Int64

// join runs a peer until the test ends or stop is called.
func join(t testing.TB, port int, c Config) *testPeer {
	t.Helper()
	p := &testPeer{addr: ma.StringCast(fmt.Sprintf("/ip4/127.0.0.1/tcp/%d", 20000+testPeers.Add(1)))}
	c.Port = port
	c.Log = slog.New(slog.DiscardHandler)
	if c.Listens == nil {
		c.Listens = func() []ma.Multiaddr { return []ma.Multiaddr{p.addr} }
	}
	var err error
	c.Key, _, err = crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	p.Network, err = Open(c)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := p.Run(ctx); err != nil {
			t.Errorf("run: %v", err)
		}
	}()
	p.stop = func() { cancel(); <-ended }
	t.Cleanup(p.stop)
	return p
}

// lanWait bounds waits for events that take milliseconds.
const lanWait = 20 * time.Second

// awaitNeighbors waits until ok accepts the neighbors of p.
func awaitNeighbors(t testing.TB, p *testPeer, what string, ok func([]Neighbor) bool) []Neighbor {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), lanWait)
	defer cancel()
	var last []Neighbor
	for all := range p.Watch(ctx) {
		last = all
		if ok(all) {
			return all
		}
	}
	t.Fatalf("neighbors = %v, want %s", last, what)
	return nil
}

func hasNeighbor(id peer.ID) func([]Neighbor) bool {
	return func(all []Neighbor) bool {
		return slices.ContainsFunc(all, func(n Neighbor) bool { return n.ID == id })
	}
}
