package relay

import (
	"context"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/pb"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

// A peer with circuitsMax circuits gets another one in place of one that it has opened itself and no longer uses.
// Otherwise each of its searches would take up a place for idleAfter. No peer can end the circuits that others have opened.
const (
	quietMin     = 2 * time.Second // how long a circuit must have been unused
	keepAliveMax = 128             // pieces of up to this many bytes do not count as use
	// circuitsEnding is how far a peer may exceed circuitsMax, because a replaced circuit counts until it has ended.
	circuitsEnding = 16
)

// awaitAdmission is admitCircuit, but gives the circuits of a peer that has too many the time to become quiet.
func (r *Relay) awaitAdmission(ctx context.Context, from, to peer.ID) pb.Status {
	ctx, cancel := context.WithTimeout(ctx, 2*quietMin)
	defer cancel()
	for {
		status := r.admitCircuit(from, to)
		if status != pb.Status_RESOURCE_LIMIT_EXCEEDED || lifecycle.Sleep(ctx, quietMin/20) != nil {
			return status
		}
	}
}

// makeRoomForCircuit reports whether p may open another circuit, and ends its quietest one if necessary. The caller
// holds r.mu.
func (r *Relay) makeRoomForCircuit(p peer.ID) bool {
	if r.circuits[p] < circuitsMax {
		return true
	}
	var quietest *circuit
	since := time.Now().Add(-quietMin)
	for c := range r.running {
		if used := *c.used.Load(); c.from.id == p && used.Before(since) {
			quietest = c
			since = used
		}
	}
	if quietest == nil || r.circuits[p] >= circuitsMax+circuitsEnding {
		return false
	}
	r.running[quietest]()
	delete(r.running, quietest)
	return true
}

// trackCircuit lets makeRoomForCircuit end c by calling end, until untrack is called.
func (r *Relay) trackCircuit(c *circuit, end context.CancelFunc) (untrack func()) {
	c.used.Store(new(time.Now()))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running[c] = end
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.running, c)
	}
}
