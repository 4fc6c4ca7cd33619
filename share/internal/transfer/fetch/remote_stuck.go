package fetch

import (
	"context"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

// quic-go never goes back to smaller packets. If a path stops carrying the size that a connection has found, for example because a VPN
// was turned on, its data is lost, while its small packets keep it alive. A new connection finds the new size.

// A lane is stuck if it has been silent for stuckAfter and stuckTrips round trips, although the peer answers on another connection.
const (
	stuckAfter = 3 * time.Second
	stuckTrips = 4
)

func (r *Remote) mayHaveStuckLane() bool {
	return r.bulkOpener.overQUIC.Load() && r.timeWaitingForData() > lookMin
}

// replaceStuckLanes is called when the peer has answered a small request within roundTrip. It replaces lanes again only after data
// has arrived, so that a source which is just very slow can complete a chunk group.
func (r *Remote) replaceStuckLanes(ctx context.Context, id content.ID, roundTrip time.Duration) {
	stuck, lanes := r.takeStuckLanes(stuckAfter + stuckTrips*roundTrip)
	if len(stuck) == 0 {
		return
	}
	r.setLaneCount(ctx, id, lanes) // first, because the libp2p connection probably has the same trouble
	for _, l := range stuck {
		l.stream.Reset()
	}
}

// takeStuckLanes also returns how many bulk connections there were.
func (r *Remote) takeStuckLanes(silence time.Duration) (stuck []*lane, lanes int) {
	r.mu.Lock()
	defer r.mu.Unlock()

	lanes = len(r.lanes.bulk)
	if r.received == r.width.receivedWhenStuck {
		return nil, lanes
	}

	stuck = r.lanes.retireSilent(silence)
	if len(stuck) > 0 {
		r.width.receivedWhenStuck = r.received
	}
	return stuck, lanes
}
