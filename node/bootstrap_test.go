package node

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/go-datastore/query"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	ma "github.com/multiformats/go-multiaddr"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func resetProviding(t *testing.T, n *Node, keys ...mh.Multihash) {
	t.Helper()
	if err := n.ResetProviding(t.Context(), slices.Values(keys)); err != nil {
		t.Fatal(err)
	}
}

func TestBootstrapPeerGetsAllRecordsAgain(t *testing.T) {
	t.Parallel()
	config := Config{Role: RoleHelper, Dir: t.TempDir(), Listen: loopback(port(t))}
	helper, stop := start(t, config)
	provider, _ := start(t, Config{Bootstrap: []peer.AddrInfo{helper.AddrInfo()}})
	var keys []mh.Multihash
	for i := range testset.Count(20, 1200, 10_000) {
		keys = append(keys, key(t, fmt.Sprint(i)))
	}
	resetProviding(t, provider, keys...)
	for _, lost := range []string{filepath.Join(config.Dir, "dht"), config.Dir} { // first its records, then also its key
		stop()
		if err := os.RemoveAll(lost); err != nil {
			t.Fatal(err)
		}
		helper, stop = start(t, config)
		for _, k := range keys {
			awaitRecord(t, helper, k)
		}
	}
}

// A share may have been removed while no peer was running.
func TestBootstrapPeerGetsNoKeysOfAnEarlierRun(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	removed := key(t, "removed")
	kept := key(t, "kept")
	earlier, stop := start(t, Config{Dir: dir})
	resetProviding(t, earlier, removed, kept)
	stop()
	helper, _ := start(t, Config{Role: RoleHelper})
	n, _ := start(t, Config{Dir: dir, Bootstrap: []peer.AddrInfo{helper.AddrInfo()}})
	eventually(t, "the peer is in the DHT", func() bool { return n.DHTPeers() == 1 })
	resetProviding(t, n, kept)
	awaitRecord(t, helper, kept)
	if found, err := helper.dht.Dual.LAN.ProviderStore().GetProviders(t.Context(), removed); err != nil || len(found) > 0 {
		t.Errorf("providers of the removed key = %v, %v, want none", found, err)
	}
}

func TestBootstrapPeerNeedsNoID(t *testing.T) {
	t.Parallel()
	at := loopback(port(t))
	boot := []peer.AddrInfo{{Addrs: at}}
	early, _ := start(t, Config{Bootstrap: boot})
	if early.WaitDHT(t.Context()) {
		t.Error("the DHT is entered before the bootstrap peer runs")
	}
	helper, _ := start(t, Config{Role: RoleHelper, Listen: at, Bootstrap: boot}) // all machines have the same settings
	eventually(t, "the peer is in the DHT", func() bool { return early.DHTPeers() == 1 })
	late, _ := start(t, Config{Bootstrap: boot})
	eventually(t, "the peer has a slot", func() bool { return slices.Contains(late.relays.slots.list(), helper.ID()) })
}

// lineWatcher notices a text in a log.
type lineWatcher struct {
	text string
	seen atomic.Bool
}

func (w *lineWatcher) Write(line []byte) (int, error) {
	if strings.Contains(string(line), w.text) {
		w.seen.Store(true)
	}
	return len(line), nil
}

func TestSilentBootstrapPeerCountsAsLost(t *testing.T) {
	testset.Long(t, "waits for half a minute")
	t.Parallel()
	for name, asked := range map[string]bool{"by itself": false, "when asked": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			helper, _ := start(t, Config{Role: RoleHelper})
			way := layCable(t, helper.Addrs()[0])
			lost := &lineWatcher{text: "lost bootstrap peer"}
			n, _ := start(t, Config{Bootstrap: []peer.AddrInfo{{ID: helper.ID(), Addrs: []ma.Multiaddr{way.addr}}}, Log: slog.New(slog.NewTextHandler(lost, nil))})
			eventually(t, "the peer is in the DHT", func() bool { return n.DHTPeers() == 1 })
			conn := n.host.Network().ConnsToPeer(helper.ID())[0]
			n.gater.refuseNewDials() // the bootstrap peer's own address still works
			way.cut()
			if asked {
				n.EndDeadBootstrapConns(t.Context())
				n.EndDeadBootstrapConns(t.Context()) // an answer from before the cut may have arrived
				if !conn.IsClosed() {
					t.Error("the dead connection is still open")
				}
			}
			for deadline := time.Now().Add(80 * time.Second); !lost.seen.Load(); time.Sleep(100 * time.Millisecond) { // yamux pings after 90 s
				if time.Now().After(deadline) {
					t.Fatal("the log has no line for the lost bootstrap peer")
				}
			}
		})
	}
}

func TestDeadBootstrapPeerDoesNotDelayARecord(t *testing.T) {
	t.Parallel()
	dead, _ := start(t, Config{Role: RoleHelper})
	alive, _ := start(t, Config{Role: RoleHelper})
	way := layCable(t, dead.Addrs()[0])
	n, _ := start(t, Config{Bootstrap: []peer.AddrInfo{{ID: dead.ID(), Addrs: []ma.Multiaddr{way.addr}}, alive.AddrInfo()}})
	eventually(t, "both are members", func() bool { return n.DHTPeers() == 2 })
	way.cut()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		n.Provide(ctx, key(t, "code"), ReachAll)
	}()
	awaitRecord(t, alive, key(t, "code"))
	if !n.Connected(dead.ID()) || !n.dht.Knows(dead.ID()) {
		t.Error("the record was sent only after the dead bootstrap peer was given up")
	}
	cancel()
	<-ended
}

// The dead relay is dialled first, because TCP comes before QUIC.
func TestDeadRelayDoesNotBlockAnother(t *testing.T) {
	t.Parallel()
	dead, _ := start(t, Config{Role: RoleHelper, NoDHT: true})
	alive, _ := start(t, Config{Role: RoleHelper, NoDHT: true, NoBrowsers: true, Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/udp/0/quic-v1")}})
	target, _ := start(t, Config{NoDHT: true})
	if _, err := client.Reserve(t.Context(), target.host, alive.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	caller, _ := start(t, Config{NoDHT: true})
	way := layCable(t, dead.Addrs()[0])
	if err := caller.Connect(t.Context(), peer.AddrInfo{ID: dead.ID(), Addrs: []ma.Multiaddr{way.addr}}); err != nil {
		t.Fatal(err)
	}
	way.cut()
	ctx, cancel := context.WithTimeout(network.WithAllowLimitedConn(t.Context(), "test"), 20*time.Second)
	defer cancel()
	through := []ma.Multiaddr{circuitAddr(way.addr.String(), dead.ID()), circuitAddr(alive.Addrs()[0].String(), alive.ID())}
	if err := caller.Dial(ctx, peer.AddrInfo{ID: target.ID(), Addrs: through}); err != nil {
		t.Errorf("Dial through one dead and one working relay: %v", err)
	}
}

// A firewall drops the packets to the relay's TCP port.
func TestBlockedPortOfARelayDoesNotBlockAnother(t *testing.T) {
	t.Parallel()
	relay, _ := start(t, Config{Role: RoleHelper, NoDHT: true, NoBrowsers: true, Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/udp/0/quic-v1")}})
	target, _ := start(t, Config{NoDHT: true})
	if _, err := client.Reserve(t.Context(), target.host, relay.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	blocked := listenWith(t, untilClosed).Addrs[0]
	caller, _ := start(t, Config{NoDHT: true})
	through := []ma.Multiaddr{circuitAddr(blocked.String(), relay.ID()), circuitAddr(relay.Addrs()[0].String(), relay.ID())}
	caller.host.Peerstore().AddAddrs(target.ID(), through, peerstore.TempAddrTTL)
	circuits := caller.host.Network().(*swarm.Swarm).TransportForDialing(through[0])
	c, err := circuits.Dial(t.Context(), through[0], target.ID())
	if err != nil {
		t.Fatalf("Dial through a relay with a blocked and a working address: %v", err)
	}
	c.Close()
}

func circuitAddr(at string, relay peer.ID) ma.Multiaddr {
	return ma.StringCast(at + "/p2p/" + relay.String() + "/p2p-circuit")
}

func TestOtherPortsOfARelayAreKnown(t *testing.T) {
	t.Parallel()
	n, _ := start(t, Config{Offline: true})
	relay := mustPeerID(t)
	for _, a := range []string{"/ip4/44.0.0.1/tcp/443", "/ip4/10.0.0.1/tcp/443"} {
		n.host.Peerstore().AddAddr(relay, ma.StringCast(a), peerstore.TempAddrTTL)
	}
	want := []ma.Multiaddr{circuitAddr("/ip4/44.0.0.1/tcp/4001", relay), circuitAddr("/ip4/44.0.0.1/tcp/443", relay)}
	if got := n.addrs.addOtherRelayPorts(want[:1]); !slices.EqualFunc(got, want, ma.Multiaddr.Equal) {
		t.Errorf("addOtherRelayPorts = %v, want %v", got, want)
	}
}

// kad-dht would dial a stored routing table at the next start, also without a bootstrap peer in the settings.
func TestRoutingTableIsNotStored(t *testing.T) {
	testset.Long(t, "runs a dozen peers")
	t.Parallel()
	const members = 10 // kad-dht stores no smaller table
	config := Config{Dir: t.TempDir()}
	n, stop := start(t, config)
	for range members {
		start(t, Config{Bootstrap: []peer.AddrInfo{n.AddrInfo()}})
	}
	eventually(t, "all are members", func() bool { return n.DHTPeers() == members })
	stop()
	n, _ = start(t, config)
	stored, err := n.dht.Store().Query(t.Context(), query.Query{KeysOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer stored.Close()
	for entry := range stored.Next() {
		if strings.Contains(entry.Key, "routing-table") {
			t.Errorf("the store has %s", entry.Key)
		}
	}
}
