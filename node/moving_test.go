package node

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/test"
	"github.com/libp2p/go-libp2p/p2p/host/eventbus"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// nobody is a peer that is not there.
func nobody(t *testing.T) []peer.AddrInfo {
	t.Helper()
	id, err := test.RandPeerID()
	if err != nil {
		t.Fatal(err)
	}
	return []peer.AddrInfo{{ID: id, Addrs: loopback(1)}}
}

// emit has a host's bus tell e.
func emit[E any](t *testing.T, h host.Host, e E) {
	t.Helper()
	bus, err := h.EventBus().Emitter(new(E), eventbus.Stateful)
	if err != nil {
		t.Fatal(err)
	}
	defer bus.Close()
	if err := bus.Emit(e); err != nil {
		t.Fatal(err)
	}
}

func TestReachabilityIsWhatWasSaidLast(t *testing.T) {
	n, _ := start(t, Config{NoDHT: true})
	for i := range 100 {
		want := []network.Reachability{network.ReachabilityPublic, network.ReachabilityPrivate}[i%2]
		emit(t, n.host, event.EvtLocalReachabilityChanged{Reachability: want})
		if r := n.Reachability(); r != want {
			t.Fatalf("the %d. time it is %s, want %s", i+1, r, want)
		}
	}
}

// TestWhoWasPublicElsewhereNeedsARelay has a peer that others could dial, as at a home whose router opens
// ports, come to a network where they can't. libp2p takes minutes to see it.
func TestWhoWasPublicElsewhereNeedsARelay(t *testing.T) {
	for name, c := range map[string]Config{"bootstrap": {Bootstrap: nobody(t)}, "ipfs": {IPFS: true, IPFSPeers: nobody(t)}} {
		n, stop := start(t, c)
		emit(t, n.host, event.EvtLocalReachabilityChanged{Reachability: network.ReachabilityPublic})
		n.resetAfterNetworkChange(netaddr.Move{Slept: true})
		if r := n.Reachability(); r != network.ReachabilityPrivate {
			t.Errorf("%s: after the move it is %s, want private", name, r)
		}
		stop()
	}
}

// hostAt has the addresses that a test gives it.
type hostAt struct {
	host.Host
	addrs atomic.Pointer[[]ma.Multiaddr]
}

func (h *hostAt) Addrs() []ma.Multiaddr { return *h.addrs.Load() }

// TestWhoLosesItsPublicAddressNeedsARelay has a router open no port any more.
func TestWhoLosesItsPublicAddressNeedsARelay(t *testing.T) {
	t.Parallel()
	plain, err := libp2p.New(libp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0"), libp2p.DisableMetrics(), libp2p.DisableRelay())
	if err != nil {
		t.Fatal(err)
	}
	h := &hostAt{Host: plain}
	public, private := []ma.Multiaddr{ma.StringCast("/ip4/44.0.0.1/tcp/4001")}, loopback(4001) // nobody is told of them
	h.addrs.Store(&public)
	n, _ := start(t, Config{Host: h, NoDHT: true, Bootstrap: nobody(t)})
	emit(t, h, event.EvtLocalReachabilityChanged{Reachability: network.ReachabilityPublic})
	emit(t, h, event.EvtLocalAddressesUpdated{})
	<-n.Changed()
	for _, row := range []struct {
		addrs []ma.Multiaddr
		want  network.Reachability
	}{{private, network.ReachabilityPrivate}, {public, network.ReachabilityUnknown}} {
		h.addrs.Store(&row.addrs)
		emit(t, h, event.EvtLocalAddressesUpdated{})
		eventually(t, fmt.Sprintf("at %s it takes itself for %s", row.addrs, row.want), func() bool { return n.Reachability() == row.want })
	}
}
