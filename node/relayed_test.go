package node

import (
	"strconv"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

func TestRelayedPeerIsRememberedUntilItsHoleHasClosed(t *testing.T) {
	var rs relayedPeers
	now := time.Now()
	for _, step := range []struct {
		what              string
		after             time.Duration
		via               Via
		isConnected, want bool
	}{
		{"it calls directly", 0, ViaDirect, true, false},
		{"a relay connects it", 0, ViaRelay, true, true},
		{"the relayed connection closes, and a direct one stays", time.Minute, ViaRelay, true, true},
		{"that closes too", time.Hour, ViaDirect, false, true},
		{"it calls through the hole", time.Minute, ViaDirect, true, true},
		{"it leaves", time.Hour, ViaDirect, false, true},
		{"it calls much later", relayedMemory, ViaDirect, true, false},
	} {
		now = now.Add(step.after)
		rs.recordLocked("cat", step.via, step.isConnected, now)
		if got := rs.has("cat", now); got != step.want {
			t.Errorf("after %q, has = %v, want %v", step.what, got, step.want)
		}
	}
}

func TestCrowdDisplacesNoConnectedRelayedPeer(t *testing.T) {
	var rs relayedPeers
	now := time.Now()
	rs.recordLocked("cat", ViaRelay, true, now)
	for i := range 2 * relayedMax {
		rs.recordLocked(peer.ID(strconv.Itoa(i)), ViaRelay, false, now)
	}
	if !rs.has("cat", now) || len(rs.left) > relayedMax {
		t.Errorf("has(cat) = %v among %d peers, want true among at most %d", rs.has("cat", now), len(rs.left), relayedMax)
	}
}
