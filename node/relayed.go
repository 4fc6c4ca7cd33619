package node

import (
	"maps"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

const (
	// relayedMemory is how long after its last connection a peer still counts as met through a relay. Routers keep a
	// punched hole open for some minutes, in which the peer can call again.
	relayedMemory = 10 * time.Minute
	// relayedMax is the number of remembered peers from which those without a connection are forgotten at once.
	relayedMax = 4096
)

// WasRelayed reports whether a relay connects p to this peer, or has brought the two together. After a hole punch, the
// direct connection alone does not show that: it may look as if p had dialed an address that a person gave it.
func (n *Node) WasRelayed(p peer.ID) bool { return n.relays.relayed.has(p, time.Now()) }

// relayedPeers remembers the peers that were met through a relay. Its methods are safe for concurrent use.
type relayedPeers struct {
	mu   sync.Mutex
	left map[peer.ID]time.Time // guarded by mu: when the last connection has closed; zero: one is open
}

// watch records the connections of a network, until that is closed.
func (rs *relayedPeers) watch(net network.Network) {
	record := func(_ network.Network, c network.Conn) {
		p := c.RemotePeer()
		rs.mu.Lock()
		defer rs.mu.Unlock()
		isConnected := len(net.ConnsToPeer(p)) > 0 // read under the lock, because notifications can overtake each other
		rs.recordLocked(p, netaddr.ViaConn(c), isConnected, time.Now())
	}
	net.Notify(&network.NotifyBundle{ConnectedF: record, DisconnectedF: record})
}

// recordLocked records that a connection to p has opened or closed.
func (rs *relayedPeers) recordLocked(p peer.ID, via Via, isConnected bool, now time.Time) {
	if via != ViaRelay && !rs.hasLocked(p, now) {
		return
	}
	if rs.left == nil {
		rs.left = map[peer.ID]time.Time{}
	}
	if len(rs.left) >= relayedMax {
		maps.DeleteFunc(rs.left, func(_ peer.ID, left time.Time) bool { return !left.IsZero() })
	}
	rs.left[p] = now
	if isConnected {
		rs.left[p] = time.Time{}
	}
}

func (rs *relayedPeers) has(p peer.ID, now time.Time) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.hasLocked(p, now)
}

func (rs *relayedPeers) hasLocked(p peer.ID, now time.Time) bool {
	left, isKnown := rs.left[p]
	return isKnown && (left.IsZero() || now.Sub(left) < relayedMemory)
}
