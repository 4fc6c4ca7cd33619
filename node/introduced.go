package node

import (
	"context"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/kit/retry"
)

const (
	// visitorRelaysMax is at how many bootstrap peers a visitor reserves a slot, and visitorSlotFor how long it relies on one.
	visitorRelaysMax = 2
	visitorSlotFor   = time.Minute
	// visitorMeetingMax limits the meeting at these relays, so that time is left for the DHTs.
	visitorMeetingMax = 3 * time.Second
)

// visitorDials leaves the other peer time for its reservation.
var visitorDials = retry.Plan{Min: 200 * time.Millisecond, Max: time.Second, Tries: 3}

// visitorSlots has the reservations of a node with RoleVisitor, which runs no AutoRelay. They end with its connections.
type visitorSlots struct {
	mu         sync.Mutex
	reservedAt time.Time // guarded by mu
}

// ConnectIntroduced is like Connect for a peer that is calling this one at the same time, because a distant third peer has
// introduced them. A node with RoleVisitor has no address at which it could be called behind a router, so it first tries to
// meet p at the relays of its bootstrap peers.
func (n *Node) ConnectIntroduced(ctx context.Context, p, by peer.ID) error {
	via, _ := n.ContentVia(by)
	if n.cfg.Role == RoleVisitor && via == ViaDirect && !n.Connected(p) {
		n.meetAtRelays(ctx, p)
	}
	return n.Connect(ctx, peer.AddrInfo{ID: p})
}

func (n *Node) meetAtRelays(ctx context.Context, p peer.ID) {
	ctx, cancel := context.WithTimeout(ctx, visitorMeetingMax)
	defer cancel()

	circuits := n.relays.reserveAsVisitor(ctx, n.bootstrapper.knownPeers(), n.rollCall.canUseBootstrapPeer)
	for range retry.Attempts(ctx, visitorDials) {
		if len(circuits) == 0 || n.Dial(ctx, peer.AddrInfo{ID: p, Addrs: circuits}) == nil {
			return
		}
	}
}

// reserveAsVisitor reserves slots at the first usable relays, unless it has just done so. It returns the addresses through them.
func (r *relayClient) reserveAsVisitor(ctx context.Context, relays []peer.AddrInfo, canUse func(peer.ID) bool) []ma.Multiaddr {
	mustReserve := r.visitor.claimReservation()

	var circuits []ma.Multiaddr
	for _, relay := range relays {
		addr := remoteAddrOf(r.Host, relay.ID)
		if addr == nil || !canUse(relay.ID) || len(circuits) == visitorRelaysMax {
			continue
		}
		if mustReserve {
			client.Reserve(ctx, r.Host, relay) // after an error, the other peer may still have a slot
		}
		circuits = append(circuits, addr.Encapsulate(ma.StringCast("/p2p/"+relay.ID.String()+"/p2p-circuit")))
	}
	return circuits
}

// claimReservation reports whether the caller must reserve the slots.
func (s *visitorSlots) claimReservation() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.reservedAt) < visitorSlotFor {
		return false
	}
	s.reservedAt = time.Now()
	return true
}
