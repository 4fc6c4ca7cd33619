package fetch

import (
	"context"
	"errors"
	"math"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

const (
	// BulkLanes is the number of bulk connections to one source at first. Over TCP, two take a tenth less processor time than a
	// libp2p stream and are 1.1 times as fast on two cores. More are not faster.
	BulkLanes = 2
	// bulkMin is the number of expected or received bytes above which bulk connections are worth opening.
	// bulkMinFar is the number of expected bytes for a distant source.
	bulkMin    = 8 << 20
	bulkMinFar = 2 << 20
)

// bulkOpener opens the bulk connections of a Remote.
type bulkOpener struct {
	open     func(context.Context) (node.Stream, error) // nil: bulk connections are not available
	count    func() int                                 // returns how many to open at first; nil: BulkLanes
	overQUIC atomic.Bool                                // the newest one runs over QUIC
}

// countAtFirst may lock the SourceSet, so the caller must not hold the lock of the Remote.
func (o *bulkOpener) countAtFirst() int {
	if o.count == nil {
		return BulkLanes
	}
	return o.count()
}

// countBytesAndAddLanes counts received bytes, and opens the bulk connections when the source has sent enough data.
func (r *Remote) countBytesAndAddLanes(ctx context.Context, id content.ID, bytes int64) {
	r.mu.Lock()
	r.received += bytes
	r.flow.addBytes(bytes, time.Now())
	hasSentMuch := r.received >= bulkMin || r.monitor.isReconnected // it has probably done so over the earlier connection
	shouldOpen := hasSentMuch && r.received >= r.width.opensFrom
	r.startAdjustingLanes(ctx, id)
	r.mu.Unlock()

	if shouldOpen {
		r.OpenBulkConns(ctx, id)
	}
}

// bulkThreshold returns the number of expected bytes above which bulk connections are worth opening. Before the
// first answer, each source outside the local network counts as distant.
func (r *Remote) bulkThreshold() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()

	trip := r.lanes.minRoundTrip()
	isFar := trip >= farRTT || (trip == 0 && r.lanes.main.stream.Via() != node.ViaLAN)
	if isFar {
		return bulkMinFar
	}
	return bulkMin
}

// OpenBulkConns opens the bulk connections, unless it was called before. The peer may accept none, because it is busy or can't
// be reached. A later call then tries again, once the number of received bytes has more than doubled. OpenBulkConns
// does not wait. The argument id names content that the source has, or is zero.
func (r *Remote) OpenBulkConns(ctx context.Context, id content.ID) {
	count := r.bulkOpener.countAtFirst()

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.bulkOpener.open == nil || r.received < r.width.opensFrom || r.closed {
		return
	}
	r.width.opensFrom = math.MaxInt64
	r.width.planned = count

	ctx = r.contextUntilClose(ctx)
	generation := r.lanes.generation
	r.opening.Go(func() {
		r.setLaneCount(ctx, id, count)

		r.mu.Lock()
		defer r.mu.Unlock()
		if len(r.lanes.bulk) == 0 && r.lanes.generation == generation {
			r.width.opensFrom = 2*r.received + bulkMin
		}
	})
}

// openLane opens one bulk connection, or returns nil. The connection is used only after the peer has answered a first
// request on it, because only then is it certain that the peer has accepted the connection.
func (r *Remote) openLane(ctx context.Context, id content.ID) *lane {
	s, err := r.bulkOpener.open(ctx)
	if err != nil {
		return nil // the main connection still works
	}
	l := r.opener.startLane(s)

	ctx, cancel := context.WithTimeout(ctx, RequestWrite)
	defer cancel()
	err = l.askAndWait(ctx, wire.DataRequest{Kind: wire.FrameInfo, ID: id}, func(wire.DataAnswer) error { return nil })
	if err != nil && !errors.Is(err, ErrNotHeld) {
		l.close()
		return nil
	}
	return l
}
