package peertest

import (
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"
)

// Circuit returns the address of a peer with a slot at relay r.
func Circuit(r peer.AddrInfo) ma.Multiaddr {
	return ma.StringCast(r.Addrs[0].String() + "/p2p/" + r.ID.String() + "/p2p-circuit")
}

// AwaitSlot waits until p can be reached through the relay. It tries that, because libp2p's counters include
// all relays of a process.
func AwaitSlot(t *testing.T, relay peer.AddrInfo, p peer.ID) {
	t.Helper()
	probe, err := libp2p.New(libp2p.DisableMetrics(), libp2p.NoListenAddrs, libp2p.EnableRelay())
	if err != nil {
		t.Fatal(err)
	}
	defer probe.Close()
	ctx := network.WithAllowLimitedConn(t.Context(), "the way there")
	for {
		probe.Network().(*swarm.Swarm).Backoff().Clear(p)
		if err = probe.Connect(ctx, peer.AddrInfo{ID: p, Addrs: []ma.Multiaddr{Circuit(relay)}}); err == nil {
			return
		}
		select {
		case <-time.After(5 * time.Millisecond):
		case <-ctx.Done():
			t.Fatalf("the sharer gets no slot: %v", err)
		}
	}
}
