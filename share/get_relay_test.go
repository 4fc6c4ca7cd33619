package share

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/host/autorelay"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/sharetest"
	"github.com/p2pshare/p2pshare/share/internal/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// relayed is a peer that can only be reached through a relay, until others learn more addresses.
type relayed struct {
	*testPeer
	data    []byte
	id      names.What
	through peer.AddrInfo // its address behind the relay
}

// hostBehind returns a host that does not listen, and can only be reached through a relay.
func hostBehind(t *testing.T, relays ...peer.AddrInfo) host.Host {
	t.Helper()
	tell := func([]ma.Multiaddr) (addrs []ma.Multiaddr) { // announces the addresses as if the relays were public
		for _, r := range relays {
			addrs = append(addrs, circuit(r))
		}
		return addrs
	}
	h, err := libp2p.New(libp2p.DisableMetrics(), libp2p.AddrsFactory(tell), libp2p.NoListenAddrs, libp2p.EnableRelay(), libp2p.ForceReachabilityPrivate(),
		libp2p.EnableAutoRelayWithStaticRelays(relays, autorelay.WithBootDelay(0)))
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// startRelay runs a helper that relays connections, and uses no DHT.
func startRelay(t *testing.T, c node.RelayConfig, listen string) *testPeer {
	t.Helper()
	r, _ := startPeer(t, node.Config{Role: node.RoleHelper, Relay: c, NoDHT: true, Listen: []ma.Multiaddr{ma.StringCast(listen)}})
	return r
}

// circuit returns the address of a peer with a slot at relay r.
func circuit(r peer.AddrInfo) ma.Multiaddr {
	return ma.StringCast(r.Addrs[0].String() + "/p2p/" + r.ID.String() + "/p2p-circuit")
}

// awaitSlot waits until p can be reached through the relay. It tries that, because libp2p's counters include
// all relays of a process.
func awaitSlot(t *testing.T, relay peer.AddrInfo, p peer.ID) {
	t.Helper()
	probe, err := libp2p.New(libp2p.DisableMetrics(), libp2p.NoListenAddrs, libp2p.EnableRelay())
	if err != nil {
		t.Fatal(err)
	}
	defer probe.Close()
	ctx := network.WithAllowLimitedConn(t.Context(), "the way there")
	for {
		probe.Network().(*swarm.Swarm).Backoff().Clear(p)
		if err = probe.Connect(ctx, peer.AddrInfo{ID: p, Addrs: []ma.Multiaddr{circuit(relay)}}); err == nil {
			return
		}
		select {
		case <-time.After(5 * time.Millisecond):
		case <-ctx.Done():
			t.Fatalf("the sharer gets no slot: %v", err)
		}
	}
}

// startRelayed runs a relay, and a peer behind it that shares a file. With hidden, the peer has no address of
// its own.
// startRelay runs a helper that relays connections, and uses no DHT.
func startRelayed(t *testing.T, c node.RelayConfig, bytes int, sharer node.Config, hidden bool) *relayed {
	t.Helper()
	relay := startRelay(t, c, "/ip4/127.0.0.1/tcp/0")
	sharer.Bootstrap = []peer.AddrInfo{relay.AddrInfo()}
	if hidden {
		sharer.Host = hostBehind(t, relay.AddrInfo())
	}
	return startBehind(t, bytes, sharer, relay)
}

// startBehind runs a peer that shares a file and can be reached through relays.
func startBehind(t *testing.T, bytes int, c node.Config, relays ...*testPeer) *relayed {
	t.Helper()
	c.NoDHT = true
	p, _ := startPeer(t, c)
	r := &relayed{testPeer: p, data: sharetest.Bytes(bytes, "through a relay"), through: peer.AddrInfo{ID: p.ID()}}
	path := filepath.Join(p.dir, "f")
	if err := os.WriteFile(path, r.data, 0o600); err != nil {
		t.Fatal(err)
	}
	added, err := p.lib.Add(t.Context(), path, AddOptions{})
	if err != nil {
		t.Fatal(err)
	}
	r.id = names.What{ID: added.ID}
	for _, relay := range relays {
		r.through.Addrs = append(r.through.Addrs, circuit(relay.AddrInfo()))
		awaitSlot(t, relay.AddrInfo(), p.ID())
	}
	return r
}

// get lets a new peer download the file of r, without saving it.
func (r *relayed) get(t *testing.T, c node.Config, on func(getter *testPeer, p report.Progress)) (Got, *testPeer, error) {
	t.Helper()
	c.NoDHT = true
	bob, _ := startPeer(t, c)
	var out bytes.Buffer
	got, err := bob.lib.Get(t.Context(), r.id, GetOptions{Output: &out, Peers: []peer.AddrInfo{r.through},
		Progress: func(p report.Progress) { on(bob, p) }})
	if err == nil && !bytes.Equal(out.Bytes(), r.data) {
		t.Error("what came is not what is shared")
	}
	return got, bob, err
}

func ignore(*testPeer, report.Progress) {}

// A relay closes each connection after a certain amount of data.
func TestGetGoesOnWhenTheRelayEndsAConnection(t *testing.T) {
	t.Parallel()
	r := startRelayed(t, node.RelayConfig{Rate: 100 << 20, Circuit: 3 << 20}, 10<<20, node.Config{}, true)
	// The data in transit is lost each time a relay closes one of four connections: about 1 MiB, and more on
	// a busy machine.
	before := int64(0)
	testset.Mostly(t, "at most 16 MiB sent for 10 MiB", func() (any, bool) {
		got, _, err := r.get(t, node.Config{}, ignore)
		if err != nil {
			t.Fatal(err)
		}
		if len(got.Sources) != 1 || got.Sources[0].Via != node.ViaRelay {
			t.Errorf("it came from %+v, want one peer via relay", got.Sources)
		}
		s, _ := r.lib.Stats()
		sent := s.Sent - before
		before = s.Sent
		return sent, sent <= 16<<20
	})
}

// The download begins through the relay, and continues directly when that is possible. No data is transferred
// twice.
func TestGetGoesOverToADirectConnection(t *testing.T) {
	t.Parallel()
	const size = 24 << 20
	r := startRelayed(t, node.RelayConfig{Rate: 4 << 20}, size, node.Config{}, false)
	direct := make(chan error, 1)
	var before int64
	got, _, err := r.get(t, node.Config{}, func(bob *testPeer, p report.Progress) {
		if before > 0 || p.Phase != report.PhaseFetching || p.Done < 2<<20 {
			return
		}
		before = p.Done
		if len(p.Peers) != 1 || p.Peers[0].Via != node.ViaRelay {
			t.Errorf("it begins to come from %+v, want one peer via relay", p.Peers)
		}
		go func() { // in parallel, because this callback blocks the download
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			err := bob.Dial(ctx, r.AddrInfo())                                                                  // tells it the address
			s, openErr := bob.Open(ctx, r.ID(), wire.MetaProtocol, node.OpenOptions{Redial: true, Relay: true}) // opens a direct connection in addition to the relayed one
			if openErr == nil {
				s.Close()
			}
			direct <- errors.Join(err, openErr)
		}()
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := <-direct; err != nil {
		t.Fatal(err)
	}
	if len(got.Sources) != 1 || got.Sources[0].Via != node.ViaLAN {
		t.Errorf("it came from %+v, at last directly", got.Sources)
	}
	// The last chunk group proves the size. It is requested again, because it could not be stored then.
	if s, _ := r.lib.Stats(); s.Sent > size+content.GroupSize+size/1000 {
		t.Errorf("%d bytes were sent for %d", s.Sent, size)
	}
}

// The relay that answers first may refuse to transfer content, while another one, which is dialled later over
// QUIC, does not.
func TestGetTakesTheRelayThatCarries(t *testing.T) {
	t.Parallel()
	plain := startRelay(t, node.RelayConfig{}, "/ip4/127.0.0.1/tcp/0")
	carries := startRelay(t, node.RelayConfig{Rate: 100 << 20}, "/ip4/127.0.0.1/udp/0/quic-v1")
	r := startBehind(t, 1<<20, node.Config{Host: hostBehind(t, plain.AddrInfo(), carries.AddrInfo())}, plain, carries)
	got, _, err := r.get(t, node.Config{}, ignore)
	if err != nil {
		t.Fatal(err)
	}
	if len(got.Sources) != 1 || got.Sources[0].Via != node.ViaRelay {
		t.Errorf("it came from %+v, want one peer via relay", got.Sources)
	}
}

// Either side may refuse relays, and a relay without a configured rate transfers no content.
func TestNoContentThroughARelay(t *testing.T) {
	testset.Long(t, "waits for seconds on the real clock")
	t.Parallel()
	for name, c := range map[string]struct {
		relay          node.RelayConfig
		sharer, getter node.Config
	}{
		"refused by the sharer": {node.RelayConfig{Rate: 1 << 20}, node.Config{NoRelay: true}, node.Config{}},
		"refused by the getter": {node.RelayConfig{Rate: 1 << 20}, node.Config{}, node.Config{NoRelay: true}},
		"a relay for questions": {node.RelayConfig{}, node.Config{}, node.Config{}},
		"a day that is over":    {node.RelayConfig{Rate: 1 << 20, Daily: node.CarriedMin / 2}, node.Config{}, node.Config{}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startRelayed(t, c.relay, 100, c.sharer, false)
			for begun := time.Now(); ; {
				_, _, err := r.get(t, c.getter, ignore)
				if errors.Is(err, node.ErrRelayOnly) {
					return
				}
				// A slot is lost briefly when the connection of its peer is replaced.
				if err == nil || time.Since(begun) > time.Minute {
					t.Fatalf("get = %v, want %v", err, node.ErrRelayOnly)
				}
			}
		})
	}
}
