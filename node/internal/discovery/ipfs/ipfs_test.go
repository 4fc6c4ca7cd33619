package ipfs

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"
	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/internal/discovery/ipfstest"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// newTestHost returns a libp2p host that listens on loopback until the test ends.
func newTestHost(t *testing.T) host.Host {
	t.Helper()
	h, err := libp2p.New(libp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0"), libp2p.DisableMetrics(), libp2p.DisableRelay())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	return h
}

// enter runs a client of the servers' DHT until the test ends or stop is called.
func enter(t *testing.T, c Config, entry peer.AddrInfo) (p *Client, stop func()) {
	t.Helper()
	h := newTestHost(t)
	c.Host = h
	c.Entries = []peer.AddrInfo{entry}
	c.Log = slog.New(slog.DiscardHandler)
	c.Store = dssync.MutexWrap(datastore.NewMapDatastore())
	c.Dial = func(ctx context.Context, p peer.AddrInfo) error {
		return h.Connect(network.WithForceDirectDial(ctx, "test"), p)
	}
	c.Reachable = func() bool { return false }
	if c.Moved == nil {
		c.Moved = func() <-chan struct{} { return nil }
	}
	p, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	ended := make(chan error, 1)
	go func() { ended <- p.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := errors.Join(<-ended, p.Close(), h.Close()); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return p, stop
}

// eventually waits until condition is true.
func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); !condition(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("not so after 20 s: %s", what)
		}
	}
}

func TestStopProvidingForgetsAKey(t *testing.T) {
	servers := ipfstest.Servers(t, 3)
	p, _ := enter(t, Config{}, ipfstest.AddrInfo(servers[0]))
	k := []mh.Multihash{testKey(t, "talk.mp4")}
	if err := p.KeepProviding(k); err != nil {
		t.Fatal(err)
	}
	ipfstest.AwaitRecord(t, servers[0], Key(k[0]))
	if err := p.StopProviding(k); err != nil {
		t.Fatal(err)
	}
	if n, err := p.announcer.keys.Size(t.Context()); err != nil || n != 0 {
		t.Errorf("after stopProviding %d keys are kept provided (%v), want 0", n, err)
	}
}

// TestAMoveIsAnnouncedAtOnce moves a peer away from a NAT that has assigned new addresses so often that the
// peer announced them only once an hour.
func TestAMoveIsAnnouncedAtOnce(t *testing.T) {
	t.Parallel()
	servers := ipfstest.Servers(t, 3)
	var mu sync.Mutex
	var moved chans.Bell
	p, _ := enter(t, Config{Moved: func() <-chan struct{} {
		mu.Lock()
		defer mu.Unlock()
		return moved.Next()
	}}, ipfstest.AddrInfo(servers[0]))
	keeps := p.announcer
	told := func(a ma.Multiaddr) bool {
		keeps.mu.Lock()
		defer keeps.mu.Unlock()
		return ma.Contains(keeps.announced, a)
	}
	first := p.Host.Addrs()[0]
	eventually(t, "its first address is announced", func() bool { return told(first) })
	keeps.mu.Lock()
	keeps.gap = againMax
	keeps.mu.Unlock()
	if err := p.Host.Network().Listen(ma.StringCast("/ip4/127.0.0.1/udp/0/quic-v1")); err != nil {
		t.Fatal(err)
	}
	var here ma.Multiaddr
	eventually(t, "it has another address", func() bool {
		here = p.Host.Addrs()[len(p.Host.Addrs())-1]
		return !here.Equal(first) && len(p.Host.Addrs()) > 1
	})
	mu.Lock()
	moved.Ring()
	mu.Unlock()
	eventually(t, "its new address is announced", func() bool { return told(here) })
}

func TestTheDHTIsEnteredThroughPeersOfTheLastRun(t *testing.T) {
	t.Parallel()
	servers := ipfstest.Servers(t, 5)
	entry := ipfstest.AddrInfo(servers[0])
	dir := t.TempDir()
	p, stop := enter(t, Config{Dir: dir, Visitor: true}, entry)
	if !p.Wait(t.Context()) {
		t.Fatal("the network was not entered")
	}
	p.Providers(testKey(t, "anything"))(t.Context(), func(peer.AddrInfo) {}) // connects to the other servers on its way
	stop()
	if err := servers[0].Host().Close(); err != nil {
		t.Fatal(err)
	}
	p, stop = enter(t, Config{Dir: dir, Visitor: true}, entry)
	if !p.Wait(t.Context()) {
		t.Error("the entry peer is gone, and nobody was remembered")
	}
	stop()

	// With other entry peers it is another network.
	gone := peer.AddrInfo{ID: servers[4].Host().ID(), Addrs: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/1")}}
	p, _ = enter(t, Config{Dir: dir, Visitor: true}, gone)
	if met := p.loadSavedPeers(); len(met) > 0 {
		t.Errorf("%d peers of one network are dialled for another", len(met))
	}
	if p.Wait(t.Context()) {
		t.Error("the network is entered where the only entry peer is gone")
	}
}

func TestMetPeersOfABrokenFileAreNone(t *testing.T) {
	servers := ipfstest.Servers(t, 2)
	dir := t.TempDir()
	p, _ := enter(t, Config{Dir: dir, Visitor: true}, ipfstest.AddrInfo(servers[0]))
	for _, text := range []string{"", "{", `{"entries":["` + servers[0].Host().ID().String() + `"],"peers":["x","/ip4/127.0.0.1/tcp/1"]}`} {
		if err := os.WriteFile(filepath.Join(dir, metFile), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if met := p.loadSavedPeers(); len(met) > 0 {
			t.Errorf("of %q peers are read: %v", text, met)
		}
	}
}

func TestRelaysThatCarryContentAreFound(t *testing.T) {
	servers := ipfstest.Servers(t, 3)
	entry := ipfstest.AddrInfo(servers[0])
	relay, _ := enter(t, Config{Public: true, Relay: true}, entry)
	if err := relay.ResetProviding(t.Context(), func(func(mh.Multihash) bool) {}); err != nil { // this relay has no shares
		t.Fatal(err)
	}
	for _, s := range servers {
		ipfstest.AwaitRecord(t, s, Key(RelayKey()))
	}
	ann, _ := enter(t, Config{}, entry)
	offer := make(chan peer.AddrInfo, 20)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		ann.OfferRelays(ctx, offer, cap(offer))
	}()
	first := <-offer
	cancel()
	<-ended
	if first.ID != relay.Host.ID() || len(first.Addrs) == 0 {
		t.Errorf("the first relay that is offered is %v, want %s", first, relay.Host.ID())
	}
}

func TestConnectionsToStrangersAreFew(t *testing.T) {
	t.Parallel()
	servers := ipfstest.Servers(t, 4)
	ann, _ := enter(t, Config{}, ipfstest.AddrInfo(servers[0]))
	bob := newTestHost(t)
	bob.SetStreamHandler("/p2pshare/test/1", func(s network.Stream) { s.Close() })
	for _, p := range []peer.AddrInfo{{ID: bob.ID(), Addrs: bob.Addrs()}, ipfstest.AddrInfo(servers[1]), ipfstest.AddrInfo(servers[2]), ipfstest.AddrInfo(servers[3])} {
		if err := ann.Host.Connect(t.Context(), p); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := ann.Host.NewStream(t.Context(), bob.ID(), "/p2pshare/test/1"); err != nil { // opening a stream waits until bob is identified
		t.Fatal(err)
	}
	later := time.Now().Add(time.Minute)
	for ann.dht.RoutingTable().Size() < len(servers) { // the table protects its members
		time.Sleep(time.Millisecond)
	}
	for _, s := range servers {
		ann.Host.ConnManager().Unprotect(s.Host().ID(), "kbucket")
	}
	ann.Host.ConnManager().Protect(servers[3].Host().ID(), "a relay")
	closed := ann.surplusConns(later, 1)
	for _, c := range closed {
		if c.RemotePeer() == bob.ID() || c.RemotePeer() == servers[3].Host().ID() {
			t.Error("a connection to a peer of ours, or to a relay, is closed")
		}
	}
	if len(closed) != 3 {
		t.Errorf("%d connections are closed, want 3 of 4 to strangers", len(closed))
	}
	if young := ann.surplusConns(time.Now(), 0); len(young) > 0 {
		t.Errorf("%d connections are closed that a lookup has just opened", len(young))
	}
}
