package download_test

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
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/host/autorelay"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// relayed is a peer that can only be reached through a relay, until others learn more addresses.
type relayed struct {
	*librarytest.Peer
	data    []byte
	id      names.What
	through peer.AddrInfo // its address behind the relay
	direct  peer.AddrInfo // the address that it does not tell; only set by startRelayed
}

// hostBehind returns a host that tells nobody where it listens, so that it can only be reached through a relay.
func hostBehind(t *testing.T, relays ...peer.AddrInfo) host.Host {
	t.Helper()
	tell := func([]ma.Multiaddr) (addrs []ma.Multiaddr) { // announces the addresses as if the relays were public
		for _, r := range relays {
			addrs = append(addrs, peertest.Circuit(r))
		}
		return addrs
	}
	h, err := libp2p.New(libp2p.DisableMetrics(), libp2p.AddrsFactory(tell), libp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0"),
		libp2p.EnableRelay(), libp2p.ForceReachabilityPrivate(), libp2p.EnableAutoRelayWithStaticRelays(relays, autorelay.WithBootDelay(0)))
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// startRelayed runs a relay, and a peer behind it that shares a file.
func startRelayed(t *testing.T, c node.RelayConfig, bytes int, sharer node.Config) *relayed {
	t.Helper()
	relay := librarytest.StartRelay(t, c, "/ip4/127.0.0.1/tcp/0")
	sharer.Bootstrap = []peer.AddrInfo{relay.AddrInfo()}
	sharer.Host = hostBehind(t, relay.AddrInfo())
	r := startBehind(t, bytes, sharer, relay)
	r.direct = peer.AddrInfo{ID: r.ID(), Addrs: sharer.Host.Network().ListenAddresses()}
	return r
}

// startBehind runs a peer that shares a file and can be reached through relays.
func startBehind(t *testing.T, bytes int, c node.Config, relays ...*librarytest.Peer) *relayed {
	t.Helper()
	c.NoDHT = true
	p, _ := librarytest.Start(t, c)
	r := &relayed{Peer: p, data: sharetest.Bytes(bytes, "through a relay"), through: peer.AddrInfo{ID: p.ID()}}
	path := filepath.Join(p.Folder, "f")
	if err := os.WriteFile(path, r.data, 0o600); err != nil {
		t.Fatal(err)
	}
	added, err := p.Lib.Add(t.Context(), path, share.AddOptions{})
	if err != nil {
		t.Fatal(err)
	}
	r.id = names.What{ID: added.ID}
	for _, relay := range relays {
		r.through.Addrs = append(r.through.Addrs, peertest.Circuit(relay.AddrInfo()))
		peertest.AwaitSlot(t, relay.AddrInfo(), p.ID())
	}
	return r
}

// get lets a new peer download the file of r, without saving it.
func (r *relayed) get(t *testing.T, c node.Config, on func(getter *librarytest.Peer, p report.Progress)) (share.Got, *librarytest.Peer, error) {
	t.Helper()
	c.NoDHT = true
	bob, _ := librarytest.Start(t, c)
	var out bytes.Buffer
	got, err := bob.Lib.Get(t.Context(), r.id, share.GetOptions{Output: &out, Peers: []peer.AddrInfo{r.through},
		Progress: func(p report.Progress) { on(bob, p) }})
	if err == nil && !bytes.Equal(out.Bytes(), r.data) {
		t.Error("what came is not what is shared")
	}
	return got, bob, err
}

func ignore(*librarytest.Peer, report.Progress) {}

// A relay closes each connection after a certain amount of data.
func TestGetGoesOnWhenTheRelayEndsAConnection(t *testing.T) {
	t.Parallel()
	r := startRelayed(t, node.RelayConfig{Rate: 100 << 20, Circuit: 3 << 20}, 10<<20, node.Config{})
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
		s, _ := r.Lib.Stats()
		sent := s.Sent - before
		before = s.Sent
		return sent, sent <= 16<<20
	})
}

// The download begins through the relay, and continues directly when that is possible. No data is transferred
// twice.
func TestGetGoesOverToADirectConnection(t *testing.T) {
	testset.Long(t, "waits for seconds")
	t.Parallel()
	const size = 24 << 20
	r := startRelayed(t, node.RelayConfig{Rate: 4 << 20}, size, node.Config{})
	direct := make(chan error, 1)
	var before int64
	got, _, err := r.get(t, node.Config{}, func(bob *librarytest.Peer, p report.Progress) {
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
			err := bob.Dial(ctx, r.direct)                                                                      // tells it the address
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
	if s, _ := r.Lib.Stats(); s.Sent > size+content.GroupSize+size/1000 {
		t.Errorf("%d bytes were sent for %d", s.Sent, size)
	}
}

// The relay that answers first may refuse to transfer content, while another one, which is dialled later over
// QUIC, does not.
func TestGetTakesTheRelayThatCarries(t *testing.T) {
	testset.Long(t, "waits for seconds")
	t.Parallel()
	plain := librarytest.StartRelay(t, node.RelayConfig{}, "/ip4/127.0.0.1/tcp/0")
	carries := librarytest.StartRelay(t, node.RelayConfig{Rate: 100 << 20}, "/ip4/127.0.0.1/udp/0/quic-v1")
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
			r := startRelayed(t, c.relay, 100, c.sharer)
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
