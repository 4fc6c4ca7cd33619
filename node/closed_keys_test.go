package node

import (
	"errors"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/membership"
)

func TestPeerWithoutKeyUsesOnlyWhatAClosedNetworkListsForIt(t *testing.T) {
	ann, bob := connectedHosts(t, membership.Protocol, echo)
	keys := &keyChecker{host: ann}

	if err := keys.checkProtocolAllowed(bob.ID(), echo); err != nil {
		t.Errorf("a listed protocol is refused: %v", err)
	}
	if err := keys.checkProtocolAllowed(bob.ID(), "/test/members/1"); !errors.Is(err, KeyMissing) {
		t.Errorf("error for an unlisted protocol = %v, want KeyMissing", err)
	}

	behindBob := peer.AddrInfo{Addrs: []ma.Multiaddr{circuitAddr("/ip4/10.0.0.2/tcp/4001", bob.ID())}}
	if err := keys.explainClosedRelay(behindBob, ErrNoAnswer); !errors.Is(err, KeyMissing) {
		t.Errorf("error of a dial through that peer = %v, want KeyMissing", err)
	}
}
