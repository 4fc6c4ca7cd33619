package fetch

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// lanHead is the head start for dials on the local network, where answers take 1 or 2 ms.
	lanHead = 20 * time.Millisecond
	// dialParallel is how many dials of each kind in dialSlots run at a time.
	dialParallel = 8
	// DialMax is the time limit for one dial with its address lookup. A following hole punch has its own
	// limit.
	DialMax = 8 * time.Second
)

// dialSlots limits the dials that run at a time. The limits are separate, because neighbors are found first, and peers that
// never answer take longest. Both could use up a common limit. A lost peer needs no slot, and a provider takes one only after it has
// accepted a connection.
type dialSlots struct{ lan, far, again chan struct{} }

func newDialSlots() dialSlots {
	return dialSlots{make(chan struct{}, dialParallel), make(chan struct{}, dialParallel), make(chan struct{}, dialParallel)}
}

// keepConnected dials c whenever the table says so, until the table gives it up or ctx ends.
func (ss *SourceSet) keepConnected(ctx context.Context, c *candidate) {
	for isFirst := true; ; isFirst = false {
		if err := ss.reachIfProvider(ctx, c, isFirst); err != nil {
			ss.recordFailedDial(c, err)
			if ss.forgetIfOneOfMany(c) {
				return
			}
		} else if !ss.useAsSource(ctx, c, isFirst) {
			return
		}

		if !ss.awaitRedial(ctx, c) {
			return
		}
	}
}

// useAsSource dials c, and returns when that has failed or the source is dropped. It returns false if c got no dial slot.
func (ss *SourceSet) useAsSource(ctx context.Context, c *candidate, isFirst bool) (wasDialled bool) {
	leaveSlot, mayDial := ss.awaitDialSlot(ctx, c)
	if !mayDial {
		return false
	}
	r := ss.dialSource(ctx, c, isFirst)
	leaveSlot()

	if r != nil {
		ss.monitorUntilDropped(ctx, r)
	}
	return true
}

// awaitDialSlot returns false if c has become a spare, or ctx has ended.
func (ss *SourceSet) awaitDialSlot(ctx context.Context, c *candidate) (leave func(), mayDial bool) {
	ss.mu.Lock()
	isAwaited := ss.isAwaited(c)
	isBeingTried := c.isBeingTried()
	origin := c.origin
	ss.mu.Unlock()

	slots := ss.slots.far
	switch {
	case isAwaited:
		return func() {}, true
	case !isBeingTried:
		slots = ss.slots.again
	case origin == fromLAN:
		slots = ss.slots.lan
	default:
		ss.awaitHeadStartOfLAN(ctx, c)
	}

	if chans.Send(ctx, slots, struct{}{}) != nil {
		return nil, false
	}
	if ss.keepAsSpare(c) {
		<-slots
		return nil, false
	}
	return func() { <-slots }, true
}

func (ss *SourceSet) awaitHeadStartOfLAN(ctx context.Context, c *candidate) {
	ss.mu.Lock()
	head := time.Until(ss.search.othersFrom)
	ss.mu.Unlock()

	if head > 0 && !node.IsLocal(ss.Table.AddrInfo(c.id)) {
		chans.Await(ctx, time.After(head))
	}
}

// awaitRedial returns true when c is to be dialled again. Otherwise the download no longer expects c.
func (ss *SourceSet) awaitRedial(ctx context.Context, c *candidate) (mayDial bool) {
	ss.mu.Lock()
	isAwaited := ss.isAwaited(c)
	news := c.dialer.news
	ss.mu.Unlock()

	terms := ss.Terms()
	if ss.isHearsay(c) && !isAwaited { // nobody may direct repeated dials at a machine
		terms.Patience = 0
	}
	if isAwaited && !ss.hasSourceBesides("") {
		ss.dialSparePeers(ctx)
		defer ss.noteWaitingSoon(c.id).Stop()
	}
	err := ss.Table.AwaitTurn(ctx, c.id, terms, news)

	ss.mu.Lock()
	defer ss.mu.Unlock()
	isUsable := ctx.Err() == nil && !ss.engine.blocked(c.id) && ss.Table.Row(c.id).State != claims.Dismissed
	if isUsable && (err == nil || len(news) > 0) {
		return true
	}

	ss.endPursuit(c)
	if c.origin == fromHint && !ss.wasSource(c.id) { // its address may have been wrong, so another source may report it again
		delete(ss.candidates, c.id)
	}
	return false
}

// isHearsay reports whether neither the user, nor a DHT, nor c itself has said that c has the content.
func (ss *SourceSet) isHearsay(c *candidate) bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return c.origin == fromHint || c.origin == fromAsker
}

// The caller holds ss.mu.
func (ss *SourceSet) endPursuit(c *candidate) {
	c.dialer = nil
	ss.changed.Ring()
}

// dialSource connects to c and adds it to the sources. It returns nil after a failure, which it records.
func (ss *SourceSet) dialSource(ctx context.Context, c *candidate, isFirst bool) *Remote {
	if !isFirst {
		if ss.Table.Row(c.id).State == claims.Lost {
			defer ss.noteWaitingSoon(c.id).Stop()
		}
		ss.engine.node.Refresh(ctx, c.id)
	}

	r, err := ss.openSource(ctx, c)
	if err != nil {
		if errors.Is(ctx.Err(), context.Canceled) { // yamux reports that as a timeout, which would blame c
			err = ctx.Err()
		}
		ss.recordFailedDial(c, err)
		return nil
	}

	ss.Meter.Waiting(false)
	ss.options.Trail.Reached(ss.engine.node, c.id, r.Via(), nil)
	expected := ss.addRemote(c, r)
	r.openBulkConnsIfLarge(ctx, expected)
	ss.Meter.Sources(ss.countSources())
	return r
}

func (ss *SourceSet) recordFailedDial(c *candidate, err error) {
	ss.options.Trail.Reached(ss.engine.node, c.id, "", err)
	if errors.Is(err, node.ErrRelayDailyLimit) && ss.Table.Row(c.id).HasDelivered {
		ss.Meter.NoteOncef("%s; the download can resume within 24 hours", node.ErrRelayDailyLimit)
	}

	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.recordLoss(c.id, err)
}

// reachCandidate connects to c, and tells the table whether c has accepted.
func (ss *SourceSet) reachCandidate(ctx context.Context, c *candidate) error {
	err := ss.connectCandidate(ctx, c)
	for errors.Is(err, context.Canceled) && ctx.Err() == nil && ss.engine.node.Connected(c.id) { // see startDialBeside
		err = ss.connectCandidate(ctx, c)
	}

	wasAccepted := errors.Is(err, node.ErrSlow) || node.LossOf(err) == node.ErrBroken
	isConnected := err == nil || ss.engine.node.Connected(c.id) // Connect also waits for the protocols of the peer
	if isConnected || (wasAccepted && !ss.isHearsay(c)) {       // without a handshake, any program may have accepted
		ss.Table.RecordDial(ss.engine.node, c.id)
	}
	return err
}

func (ss *SourceSet) openSource(ctx context.Context, c *candidate) (*Remote, error) {
	if err := ss.reachCandidate(ctx, c); err != nil {
		return nil, err
	}

	r, err := ss.engine.openCountedRemote(ctx, c.id, ss.options.Pace, &ss.Received, ss.chooseConfirmTerms())
	if err != nil {
		return nil, err
	}
	r.bulkOpener.count = ss.bulkConnsPerSource
	if ss.engine.node.Speaks(c.id, wire.PassedOnProtocol) {
		r.resharing = reshareTerms{passedOn: ss.mayShareWithAll, refused: func() { ss.restricted.Store(true) }}
	}
	return r, nil
}

func (ss *SourceSet) connectCandidate(ctx context.Context, c *candidate) error {
	ctx, cancel := patience.WithTimeout(ctx, DialMax)
	defer cancel()

	ss.mu.Lock()
	c.dialer.endDial = cancel
	p := ss.Table.AddrInfo(c.id)
	select {
	case <-c.dialer.news: // this dial makes use of it
	default:
	}
	ss.mu.Unlock()

	ss.engine.LeaveRelay(ctx, c.id)
	err := ss.engine.node.Connect(ctx, p)

	ss.mu.Lock()
	defer ss.mu.Unlock()
	c.dialer.endDial = nil
	return err
}

// startDialBeside dials a new address of a peer while an earlier dial still waits, and ends that one if it succeeds. The caller
// holds ss.mu.
func (ss *SourceSet) startDialBeside(ctx context.Context, p peer.AddrInfo, endEarlier context.CancelFunc) {
	ss.startTask(ctx, func(ctx context.Context) {
		ctx, cancel := patience.WithTimeout(ctx, DialMax)
		defer cancel()
		if ss.engine.node.Dial(ctx, p) == nil && ss.engine.node.Connected(p.ID) {
			endEarlier()
		}
	})
}

// addRemote makes r a source, and returns the number of bytes that the download expects.
func (ss *SourceSet) addRemote(c *candidate, r *Remote) (expected int64) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	r.monitor = monitorState{isReconnected: ss.wasSource(c.id), removed: make(chan struct{})}
	c.dialer.owesTrial = false
	ss.faults.forgetFailure(c.id)

	ss.live = append(ss.live, r) // if Close was called meanwhile, it waits for this dial and then also closes r
	if s := ss.membership.Load(); s != nil {
		s.startGuide(r)
	}
	ss.startReporting(r)
	ss.changed.Ring()
	return ss.expected
}

// recordLoss records why a dial or a connection has ended, and lets the table decide whether the download waits for the peer.
// The caller holds ss.mu.
func (ss *SourceSet) recordLoss(p peer.ID, err error) {
	defer ss.changed.Ring()
	ss.Table.RecordFailure(p, err)
	switch {
	case ss.Table.Row(p).HasSaidGoodbye():
		ss.faults.recordFailure(p, node.ErrGoodbye.Mark(report.Errorf("%s has stopped sharing", ss.Table.Mention(p))))
	case !errors.As(err, new(*report.CorruptError)):
		ss.faults.recordFailure(p, report.Errorf("%s: %w", p, err))
	}

	if c := ss.candidates[p]; c != nil && c.dialer != nil {
		c.dialer.owesTrial = len(c.dialer.news) > 0 && !ss.Table.IsAwaited(p, ss.Terms())
	}
}

// nearDialMax is how long a direct dial of a neighbor may take if a relay connects it too.
const nearDialMax = 500 * time.Millisecond

// LeaveRelay dials p directly if it is a neighbor that is only connected through a relay, as may happen after a change of
// addresses. The neighbor would otherwise hide its shares for this network. If the dial fails, the relay is used.
func (e *Engine) LeaveRelay(ctx context.Context, p peer.ID) {
	via, _ := e.node.ContentVia(p)
	if via != node.ViaRelay || !slices.ContainsFunc(e.node.Neighbors(), func(n node.Neighbor) bool { return n.ID == p }) {
		return
	}
	ctx, cancel := patience.WithTimeout(ctx, nearDialMax)
	defer cancel()
	e.node.Dial(network.WithForceDirectDial(ctx, "neighbor"), peer.AddrInfo{ID: p})
}

// bulkConnsPerSource returns how many bulk connections to open to each source. With several sources, one is enough to
// keep all processors busy.
func (ss *SourceSet) bulkConnsPerSource() int {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if len(ss.live) > 3 { // at least three sources in addition to this peer's own files
		return 1
	}
	return BulkLanes
}

// Probe checks whether content is available by downloading and verifying one chunk group. For content that has no
// other, it only asks for the size, because the source would report a delivery. It asks the peers in holders. If there are
// none, it searches the DHTs for providers. t may be nil.
func (e *Engine) Probe(ctx context.Context, id content.ID, holders []peer.AddrInfo, t *report.Trail) error {
	return e.askSources(ctx, &Fetch{ID: id, Size: -1, unprovenMax: content.GroupSize}, holders, t)
}

// CheckHeld is like Probe, but only asks for the size of the content. It proves nothing, but the holders send no data, and so
// report no upload.
func (e *Engine) CheckHeld(ctx context.Context, id content.ID, holders []peer.AddrInfo, t *report.Trail) error {
	return e.askSources(ctx, &Fetch{ID: id, Size: -1, unprovenMax: math.MaxInt64}, holders, t)
}

// askSources opens f with the given holders as its sources.
func (e *Engine) askSources(ctx context.Context, f *Fetch, holders []peer.AddrInfo, t *report.Trail) error {
	ctx, cancel := context.WithCancel(ctx)
	sources := e.NewSourceSet(report.NewMeter(nil, report.PhaseDialling), SourceOptions{Trail: t})
	for _, p := range holders {
		sources.TryPeer(ctx, p)
	}
	if len(holders) == 0 {
		sources.SearchDHT(ctx, f.ID)
	}
	f.Sources = sources
	f.Meter = sources.Meter
	err := f.Open(ctx)
	cancel()
	sources.Close()
	return err
}
