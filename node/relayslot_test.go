package node

import (
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

func TestSlotAddsAddressesUntilItsLastHolderReleasesIt(t *testing.T) {
	ann, server := connectedHosts(t)
	changes := 0
	var r relayClient
	r.attach(relayClientConfig{Host: ann, SlotsChanged: func() { changes++ }})

	releaseFirst := r.announceSlot(server.ID())
	releaseSecond := r.announceSlot(server.ID())
	releaseFirst()
	want := []ma.Multiaddr{circuitAddr("/ip4/10.0.0.2/tcp/4001", server.ID())}
	if got := r.addSlotAddrs(nil); !slices.EqualFunc(got, want, ma.Multiaddr.Equal) {
		t.Errorf("addresses with one holder = %v, want %v", got, want)
	}

	releaseSecond()
	if got := r.addSlotAddrs(nil); len(got) > 0 || changes != 4 {
		t.Errorf("addresses without a holder = %v after %d changes, want none after 4", got, changes)
	}
}

func TestVisitorMeetsOnlyAtConnectedAndUsableRelays(t *testing.T) {
	ann, server := connectedHosts(t)
	var r relayClient
	r.attach(relayClientConfig{Host: ann})
	relays := []peer.AddrInfo{{ID: mustPeerID(t)}, {ID: server.ID()}}

	want := []ma.Multiaddr{circuitAddr("/ip4/10.0.0.2/tcp/4001", server.ID())}
	got := r.reserveAsVisitor(t.Context(), relays, func(peer.ID) bool { return true })
	if !slices.EqualFunc(got, want, ma.Multiaddr.Equal) {
		t.Errorf("circuits = %v, want %v", got, want)
	}
	if got := r.reserveAsVisitor(t.Context(), relays, func(peer.ID) bool { return false }); len(got) > 0 {
		t.Errorf("circuits through unusable relays = %v, want none", got)
	}
}
