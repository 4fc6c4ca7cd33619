package access

import (
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestPinIsFoundOnlyByItsID(t *testing.T) {
	t.Parallel()
	if pin := ownShare(forPins); farPeer.Allows(pin) || !farPeer.ByID().Allows(pin) {
		t.Error("a pin must be served by its ID, and not by its name")
	}
}

func TestUnknownPeerIsNeitherLocalNorAMember(t *testing.T) {
	t.Parallel()
	n := offlineNode(t, node.Config{NetworkKey: node.NewNetworkKey()})
	a := New(Config{Node: n, IsMember: func(peer.ID) bool { return false }}).Asker("eve", node.ViaLAN).ByID()
	if !a.IsOutsider || a.isLocal() || a.mayCopyPins() {
		t.Errorf("it is an outsider: %v, is local: %v, may copy pins: %v", a.IsOutsider, a.isLocal(), a.mayCopyPins())
	}
}

func TestAreaAppliesToCalledPeersAndToCopies(t *testing.T) {
	t.Parallel()
	r := ownShare(report.Scope{Bounds: report.Bounds{Area: Situation{}.AreaHere()}})
	called := Asker{Via: node.ViaDirect, wasCalled: func() bool { return true }}
	if called.Allows(r) || !farPeer.Allows(r) {
		t.Error("a far peer must get the share only if it has dialled this peer")
	}
	near, far := nearPeer.ScopeToTell(r).Bounds.Area, farPeer.ScopeToTell(r).Bounds.Area
	if _, ok := near.Around(); !ok || far != report.AreaElsewhere {
		t.Errorf("a copy has the area %v nearby, and %v far away", near, far)
	}
}
