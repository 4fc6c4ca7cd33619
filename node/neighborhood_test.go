package node

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/internal/discovery/neighbors"
)

func TestUnopenedNeighborhoodIsSwitchedOffButNotBlocked(t *testing.T) {
	ann, _ := connectedHosts(t)
	h := newNeighborhood(ann.Network(), neighbors.Config{Alias: strings.Repeat("a", 100)})

	if err := h.status().Err; err != ErrNoLAN {
		t.Errorf("status has the error %v, want ErrNoLAN", err)
	}
	if blocked, silent := h.callNeighbors(t.Context()); blocked || silent != nil {
		t.Errorf("callNeighbors = %t, %v, want nothing absent", blocked, silent)
	}
	if alias := *h.alias.Load(); len(alias) != 64 {
		t.Errorf("the alias has %d bytes, want 64", len(alias))
	}
}

func TestLocalPeersWereDialledPrivatelyOrHaveAskedForAShare(t *testing.T) {
	ann, bob := connectedHosts(t)
	h := newNeighborhood(ann.Network(), neighbors.Config{})
	h.handleWant(func(_ peer.ID, _ netip.Addr, prefix []byte) bool { return string(prefix) == "shared" })

	h.config.Match("cem", netip.Addr{}, []byte("shared"))
	h.config.Match("dan", netip.Addr{}, []byte("unknown"))

	for p, want := range map[peer.ID]bool{bob.ID(): true, "cem": true, "dan": false} {
		if got := h.isLocal(p); got != want {
			t.Errorf("isLocal(%q) = %t, want %t", string(p), got, want)
		}
	}
}
