package node

import (
	"errors"
	"testing"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/protocol/ping"
	"github.com/p2pshare/p2pshare/node/internal/streams/membership"
)

func newRollCaller(h host.Host, bootstrap ...peer.AddrInfo) *rollCaller {
	b := newBootstrapper(bootstrapperConfig{Host: h, Peers: bootstrap})
	return &rollCaller{host: h, keys: &keyChecker{host: h}, bootstrapper: b}
}

func TestBootstrapPeerOfAClosedNetworkIsAbsentAndNoExclusion(t *testing.T) {
	ann, bob := connectedHosts(t, membership.Protocol)
	r := newRollCaller(ann, *host.InfoFromHost(bob))

	absent, _ := r.findDisconnected()
	if len(absent.Bootstrap) != 1 || absent.Cause != KeyMissing {
		t.Errorf("absent = %+v, want the bootstrap peer, with KeyMissing", absent)
	}

	r.recordExclusion(t.Context(), bob.ID())
	if err := r.awaitExclusion(t.Context()); err != nil {
		t.Errorf("exclusion = %v, want none", err)
	}
}

func TestDialledPeerOfAClosedNetworkIsAnExclusion(t *testing.T) {
	ann, bob := connectedHosts(t, membership.Protocol)
	r := newRollCaller(ann)

	r.recordExclusion(t.Context(), bob.ID())
	if err := r.awaitExclusion(t.Context()); !errors.Is(err, KeyMissing) {
		t.Errorf("exclusion = %v, want KeyMissing", err)
	}
}

func TestRefusedPingAnswersTheRollCall(t *testing.T) {
	ann, bob := connectedHosts(t)
	bob.RemoveStreamHandler(ping.ID)
	r := newRollCaller(ann)

	if !r.answersInTime(t.Context(), bob.ID()) {
		t.Error("a connected peer counts as absent")
	}
	if r.answersInTime(t.Context(), mustPeerID(t)) {
		t.Error("a peer without a connection counts as present")
	}
}
