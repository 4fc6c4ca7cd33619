package fetch

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

const (
	// After idleLooksMax consecutive measurements with an idle connection, the number of connections is no
	// longer adjusted.
	idleLooksMax = 8
	// The line counts as congested if the answer to a small request is late by more than congestedMin and by
	// more than 1/congestedFraction of the round trip.
	congestedFraction = 4
	congestedMin      = 12 * time.Millisecond
	// If the busiest connection needs more than relieveAfter for its pending data while another one is idle,
	// the busiest one is closed, and the others request its data: see retireBusiestLane.
	relieveAfter = 5 * time.Second
	// probeTimeout is the time limit for the answer to a small request.
	probeTimeout = 3 * time.Second
	// groupsPerLane is the minimum number of chunk groups to request on each bulk connection: one in transit
	// and one waiting.
	groupsPerLane = 2
)

// widthState is what a Remote needs to open its bulk connections and to adjust their number. The lock of the
// Remote guards it.
type widthState struct {
	opensFrom         int64 // OpenBulkConns has no effect before this number of bytes was received
	planned           int   // number of bulk connections opened at first
	adjusting         bool  // adjustLaneCount is running
	requestMin        int   // minimum number of chunk groups to request so that no connection is idle; 0: no minimum
	receivedWhenStuck int64 // number of bytes received before stuck lanes were last replaced
}

// startAdjustingLanes starts to adjust the number of bulk connections, if it can matter. It does on a long path, and
// over QUIC, which gives way to a housemate's TCP more than it should. The caller holds r.mu.
func (r *Remote) startAdjustingLanes(ctx context.Context, id content.ID) {
	if r.width.adjusting || r.closed || len(r.lanes.bulk) == 0 {
		return
	}

	isReady := r.lanes.minRoundTrip() >= farRTT
	if r.bulkOpener.overQUIC.Load() {
		isReady = r.lanes.opening == 0 // so that adjustLaneCount can close the second one
	}
	if !isReady {
		return
	}

	r.width.adjusting = true
	r.width.setMinGroupsInFlight(r.flow.rate, len(r.lanes.bulk))
	ctx = r.contextUntilClose(ctx)
	r.opening.Go(func() { r.adjustLaneCount(ctx, id) })
}

// adjustLaneCount adds and removes bulk connections while data arrives. The type width decides how many
// connections there should be.
func (r *Remote) adjustLaneCount(ctx context.Context, id content.ID) {
	r.mu.Lock()
	w := r.newWidthTuner()
	every := min(max(lookRTTs*r.lanes.minRoundTrip(), lookMin), lookMax)
	r.mu.Unlock()
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.width.adjusting = false
		r.width.requestMin = 0
	}()

	if r.bulkOpener.overQUIC.Load() {
		r.setLaneCount(ctx, id, w.lanes)
	}

	tick := time.Tick(every)
	before := r.countTraffic()
	for idle := 0; idle < idleLooksMax || r.mayHaveStuckLane(); {
		if chans.Await(ctx, tick) != nil {
			return
		}

		r.reopenMainConnIfLost(ctx)
		probed, known := r.probeCongestion(ctx, id)
		if known && r.bulkOpener.overQUIC.Load() {
			r.replaceStuckLanes(ctx, id, probed.roundTrip)
		}

		now := r.countTraffic()
		seconds := now.at.Sub(before.at).Seconds()
		g := measurement{rate: float64(now.received-before.received) / seconds, saved: float64(now.saved-before.saved) / seconds}
		g.roundTrip = probed.roundTrip
		g.congested = probed.isLate
		before = now
		g.lanes, g.idle = r.laneStatus()
		g.lacksRequests = r.lacksRequests(g.rate + g.saved)
		g.idle = g.idle || !known || g.rate == 0 // without an answer or data, the network is probably down, so the measurement does not count
		if g.lanes == 0 {
			return // a new main connection has replaced the bulk connections, or they were all lost
		}

		idle++
		if !g.idle {
			idle = 0
		} else if known && g.rate > 0 && r.retireBusiestLane(g.rate) {
			r.setLaneCount(ctx, id, g.lanes)
		}

		n := w.chooseConnCount(g)
		changes := n != g.lanes && !g.idle
		if changes {
			r.setLaneCount(ctx, id, n)
		}
		r.mu.Lock()
		r.width.setMinGroupsInFlight(g.rate, len(r.lanes.bulk))
		r.mu.Unlock()
		if changes {
			before = r.countTraffic()
		}
	}
}

// newWidthTuner begins with one lane over QUIC. A second one would use no other core there, and behind a short queue it would only
// take from others. The caller holds r.mu.
func (r *Remote) newWidthTuner() widthTuner {
	w := widthTuner{least: r.width.planned, most: lanesMax, lanes: len(r.lanes.bulk), isNear: r.lanes.minRoundTrip() < farRTT}
	if r.width.planned < BulkLanes {
		w.most = lanesMaxShared
	}
	if r.bulkOpener.overQUIC.Load() {
		w.least, w.claimsShare = 1, r.opener.hasWindowInForeground()
	}
	if w.lanes <= r.width.planned { // more have proved useful before a pause
		w.lanes = min(w.lanes, w.least)
	}
	return w
}

// reopenMainConnIfLost reopens the main connection if it was lost while bulk connections still work, for example after
// a network failure. Without a libp2p connection to the peer, no more bulk connections can be opened.
func (r *Remote) reopenMainConnIfLost(ctx context.Context) {
	if r.opener == nil || !r.opener.lockReopening(ctx) {
		return
	}
	defer r.opener.unlockReopening()

	r.mu.Lock()
	lost := r.lanes.main
	r.mu.Unlock()
	if !lost.isBroken() {
		return
	}

	l, err := r.opener.reopenLane(ctx, lost, node.OpenOptions{})
	if err != nil {
		return
	}

	r.mu.Lock()
	usable := !r.closed && r.lanes.main == lost
	if usable {
		r.lanes.replaceMain(l)
		r.watchMainConn(ctx)
	}
	r.mu.Unlock()

	if !usable {
		l.close()
	}
}

// traffic is how many bytes have arrived from a source until some time, and how many compression has saved.
type traffic struct {
	at              time.Time
	received, saved int64
}

func (r *Remote) countTraffic() traffic {
	r.mu.Lock()
	defer r.mu.Unlock()
	sum := traffic{at: time.Now()}
	for _, l := range slices.Concat([]*lane{r.lanes.main}, r.lanes.bulk, r.lanes.broken) {
		sum.received += l.in.received.Load()
		sum.saved += l.saved.Load()
	}
	return sum
}

func (r *Remote) laneStatus() (lanes int, anyIdle bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.lanes.bulk), slices.ContainsFunc(r.lanes.bulk, func(l *lane) bool { return l.pendingBytes.Load() == 0 })
}

// retireBusiestLane is called while a bulk connection is idle, for example because it has just replaced a lost
// one. If the pending answers on the busiest connection would take longer than relieveAfter, retireBusiestLane
// asks the peer to end them early, and then closes the connection. The remaining chunk groups are requested
// on the other connections. retireBusiestLane reports whether it has closed a connection.
func (r *Remote) retireBusiestLane(rate float64) (retired bool) {
	r.mu.Lock()
	busiest := r.lanes.findBusiest()
	if busiest == nil || float64(busiest.pendingBytes.Load()) < rate*relieveAfter.Seconds() {
		r.mu.Unlock()
		return false
	}
	r.lanes.retire(busiest)
	r.mu.Unlock()

	busiest.drainAndClose()
	return true
}

// probe is the quickest answer to a small request.
type probe struct {
	roundTrip time.Duration
	isLate    bool
}

// probeCongestion sends a small request during the download and reports whether its answer was delayed by a queue
// on the line or at the source. It repeats the request, because a single delay may be caused by packet loss
// or a busy machine. The result answered is false if the peer did not answer in time.
func (r *Remote) probeCongestion(ctx context.Context, id content.ID) (p probe, answered bool) {
	r.mu.Lock()
	trip := r.lanes.minRoundTrip()
	main := r.lanes.main
	r.mu.Unlock()
	ctx, cancel := patience.WithTimeout(ctx, probeTimeout)
	defer cancel()
	p.roundTrip = probeTimeout
	for range 3 {
		asked := time.Now()
		main.askAndWait(ctx, wire.DataRequest{Kind: wire.FrameInfo, ID: id}, func(wire.DataAnswer) error { return nil })
		if ctx.Err() != nil || main.isBroken() {
			return probe{}, false
		}
		p.roundTrip = min(p.roundTrip, time.Since(asked))
		p.isLate = p.roundTrip > trip+max(trip/congestedFraction, congestedMin)
		if !p.isLate {
			break
		}
	}
	return p, true
}

// setLaneCount changes the number of bulk connections to n. Connections that another call is opening count towards n.
// The peer may accept fewer than n.
func (r *Remote) setLaneCount(ctx context.Context, id content.ID, n int) {
	r.mu.Lock()
	retired, missing := r.lanes.resize(n)
	generation := r.lanes.generation
	r.mu.Unlock()

	for _, l := range retired {
		l.drainAndClose()
	}

	var opening sync.WaitGroup
	defer opening.Wait()
	for range missing {
		opening.Go(func() { r.addLane(r.openLane(ctx, id), generation) })
	}
}

// addLane adds a bulk connection that setLaneCount has opened. It closes the connection if replaceMainConn has been
// called since then, because the connection may use the previous path to the peer. l is nil if no connection
// could be opened.
func (r *Remote) addLane(l *lane, generationAtDial int) {
	r.mu.Lock()
	isCurrent := r.lanes.endOpening(generationAtDial)
	wanted := isCurrent && l != nil && !r.closed
	if wanted {
		r.lanes.bulk = append(r.lanes.bulk, l)
	}
	r.mu.Unlock()

	if !wanted && l != nil {
		l.close()
	}
}

// setMinGroupsInFlight sets the minimum number of chunk groups to keep requested, so that no connection is idle.
// There is no minimum if the source is too slow to keep all its connections busy.
func (w *widthState) setMinGroupsInFlight(rate float64, lanes int) {
	w.requestMin = 0
	if rate == 0 || rate >= laneRateMin*float64(lanes) {
		w.requestMin = groupsPerLane * lanes
	}
}

// minGroupsInFlight adds what the connections have beyond their own minimum. Otherwise a new one would get no request until the
// others have worked off theirs.
func (r *Remote) minGroupsInFlight() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.width.requestMin == 0 {
		return 0
	}
	groups := r.width.requestMin + r.lanes.main.countPendingGroups()
	for _, l := range r.lanes.bulk {
		groups += max(0, l.countPendingGroups()-groupsPerLane)
	}
	return groups
}

func (l *lane) countPendingGroups() int { return int(l.pendingBytes.Load() / content.GroupSize) }
