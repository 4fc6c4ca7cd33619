package node

import (
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

// ownAddrsAt returns the addresses of a peer with bootstrap peers, whose mock host has the address at.
func ownAddrsAt(t *testing.T, at string, announce ...ma.Multiaddr) *ownAddrs {
	t.Helper()
	o := newOwnAddrs(ownAddrsConfig{Announce: announce, HasBootstrap: true, Log: silentLog})
	o.host = mockHosts(t, at)[0]
	return o
}

func TestAnnouncedAddressesComeFirst(t *testing.T) {
	announced := ma.StringCast("/dns4/nas.example/tcp/4001")
	o := ownAddrsAt(t, "/ip4/10.0.0.1/tcp/4001", announced)

	want := []ma.Multiaddr{announced, ma.StringCast("/ip4/10.0.0.1/tcp/4001")}
	if got := o.complete(want[1:]); !slices.EqualFunc(got, want, ma.Multiaddr.Equal) {
		t.Errorf("complete = %v, want %v", got, want)
	}
}

func TestPeerWithoutPublicAddressAssumesThatItIsUnreachable(t *testing.T) {
	o := ownAddrsAt(t, "/ip4/10.0.0.1/tcp/4001")
	if err := o.assumeReachability(network.ReachabilityPublic); err != nil {
		t.Fatal(err)
	}

	o.updateReachabilityAndAddrs()
	if got := o.readReachability(); got != network.ReachabilityPrivate || !o.lost.Load() {
		t.Errorf("reachability = %s, lost = %t; want private, after a loss", got, o.lost.Load())
	}
}

func TestJoinsWakeAllCallersAndLeaveOneSignal(t *testing.T) {
	o := newOwnAddrs(ownAddrsConfig{})
	joined, changed := o.join.Next(), o.change.Next()

	o.signalJoined()
	o.signalJoined()
	if !lifecycle.IsClosed(joined) || !lifecycle.IsClosed(changed) || len(o.changed) != 1 {
		t.Errorf("joined: %t, changed: %t, signals: %d; want true, true and 1",
			lifecycle.IsClosed(joined), lifecycle.IsClosed(changed), len(o.changed))
	}
}
