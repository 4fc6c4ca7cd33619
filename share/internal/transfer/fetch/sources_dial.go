package fetch

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/node/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// neighborsMax is how many sources on the local network are used in addition to SourcesMax.
	neighborsMax = 4
	// lanHead is the head start for dials on the local network, where answers take 1 or 2 ms.
	lanHead = 20 * time.Millisecond
	// TriedMax is how many providers, and how many neighbors, one download dials. The limit is needed because
	// any peer can announce itself.
	TriedMax = 64
	// dialParallel is how many providers, and how many neighbors, are dialled at a time. The limits are
	// separate because neighbors are found first and could use up a common limit.
	dialParallel = 8
	// DialMax is the time limit for one dial with its address lookup. A following hole punch has its own
	// limit.
	DialMax = 8 * time.Second
)

// TryPeer dials a peer that may be a source, unless it was tried before. It does not wait. ctx is the context
// of the download.
func (ss *SourceSet) TryPeer(ctx context.Context, p peer.AddrInfo) {
	if p.ID == "" {
		ss.identifyAndDialPeer(ctx, p)
		return
	}
	ss.startDialingPeer(ctx, p, false)
}

// AddFallbackPeers names peers that are only tried if the other sources fail.
func (ss *SourceSet) AddFallbackPeers(peers []peer.AddrInfo) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.fallbacks = append(ss.fallbacks, peers...)
}

func (ss *SourceSet) tryFallbackPeers(ctx context.Context) (anyTried bool) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	peers := ss.fallbacks
	if ss.closed || len(peers) == 0 {
		return false
	}
	ss.fallbacks = nil
	ss.startAddingSources(func(func()) {
		for _, p := range peers {
			ss.TryPeer(ctx, p)
		}
	})
	return true
}

func (ss *SourceSet) identifyAndDialPeer(ctx context.Context, named peer.AddrInfo) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if ss.closed {
		return
	}
	ss.startAddingSources(func(func()) {
		p, err := ss.engine.Learn(ctx, named, ss.Meter)
		if err == nil {
			ss.TryPeer(ctx, p)
			return
		}
		ss.mu.Lock()
		defer ss.mu.Unlock()
		ss.failedDials++
		ss.dialErr, ss.unidentified = err, append(ss.unidentified, named)
	})
}

// dialRequestingPeer is like TryPeer, but for a peer that has asked this peer for the content. Any peer can ask, so
// the number of such peers is limited.
func (ss *SourceSet) dialRequestingPeer(ctx context.Context, p peer.ID) {
	ss.mu.Lock()
	admit := !ss.seen[p] && ss.askerCount < askersMax
	if admit {
		ss.askerCount++
	}
	ss.mu.Unlock()
	if admit {
		ss.TryPeer(ctx, peer.AddrInfo{ID: p})
	}
}

// askersMax is the maximum number of peers that a download dials only because they have asked this peer for
// the same content.
const askersMax = 16

// startDialingPeer starts a goroutine that dials p when a slot is free, unless there are enough sources by then.
func (ss *SourceSet) startDialingPeer(ctx context.Context, p peer.AddrInfo, neighbor bool) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	head := time.Until(ss.othersFrom)
	d := &ss.farDials
	where := report.FoundNamed
	if neighbor {
		d = &ss.lanDials
		where = report.FoundLAN
	}
	_, wasInterrupted := ss.interrupted.hasHungUp[p.ID]
	isBack := neighbor && wasInterrupted
	isNews := !ss.seen[p.ID] || ss.hasNewAddr(p) || isBack
	if ss.closed || !isNews || d.tried == TriedMax {
		return
	}
	delete(ss.interrupted.hasHungUp, p.ID)
	ss.seen[p.ID] = true
	ss.addrsOf[p.ID] = append(ss.addrsOf[p.ID], p.Addrs...)
	ss.trail.Found(p, where)
	if ss.engine != nil {
		if ss.engine.blocked(p.ID) {
			ss.trail.Reached(ss.engine.node, p.ID, "", report.ErrBlocked)
			return
		}
		if bad := ss.engine.Distrusted.Fault(p.ID, ss.about); bad != nil {
			ss.earlierFaults = append(ss.earlierFaults, bad)
			return
		}
	}
	d.tried++
	ss.startAddingSources(func(done func()) {
		if head > 0 && !neighbor && !node.IsLocal(p) {
			if chans.Await(ctx, time.After(head)) != nil {
				return
			}
		}
		r := ss.dialWhenSlotFree(ctx, p, neighbor, d.slots)
		done()
		ss.keepSourceConnected(ctx, p, r)
	})
}

// dialWhenSlotFree dials p when a slot is free, unless there are enough sources by then. If p responds too slowly,
// it is dialled again later, like a busy source.
func (ss *SourceSet) dialWhenSlotFree(ctx context.Context, p peer.AddrInfo, neighbor bool, slots chan struct{}) *Remote {
	for begun := time.Now(); ; {
		if chans.Send(ctx, slots, struct{}{}) != nil {
			return nil
		}
		var r *Remote
		var err error
		if !ss.keepAsSparePeer(p, neighbor) {
			r, err = ss.dialSource(ctx, p, false)
		}
		<-slots
		if !errors.Is(err, node.ErrSlow) || time.Since(begun) > busyMax {
			return r
		}
		rest := BusyRetry + rand.N(BusyRetry/2)
		if ss.noOtherSource(nil) {
			ss.Meter.Queued(fmt.Sprintf("%s responds too slowly; next attempt in %.0f s", p.ID, math.Ceil(rest.Seconds())))
		}
		chans.Await(ctx, time.After(rest))
		ss.engine.node.Refresh(ctx, p.ID)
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

// hasNewAddr reports whether p is not a source yet and has an address that was not dialled. The address in a
// link may be outdated, while the user or the DHT may know a newer address. The caller holds ss.mu.
func (ss *SourceSet) hasNewAddr(p peer.AddrInfo) bool {
	at := ss.addrsOf[p.ID]
	return len(at) > 0 && len(at) < addrsMax && !ss.hasSource(p.ID) &&
		slices.ContainsFunc(p.Addrs, func(a ma.Multiaddr) bool { return !ma.Contains(at, a) })
}

// addrsMax is the maximum number of addresses at which one peer is dialled.
const addrsMax = 32

// hasSource reports whether p is a source. The caller holds ss.mu.
func (ss *SourceSet) hasSource(p peer.ID) bool {
	return slices.ContainsFunc(ss.live, func(s Source) bool { return s.Peer() == p && s.Via() != report.ViaLocal })
}

// keepAsSparePeer stores p for later if there are enough sources. It returns false if p must be dialled now.
func (ss *SourceSet) keepAsSparePeer(p peer.AddrInfo, neighbor bool) (kept bool) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	room := SourcesMax + len(ss.mirrors) // mirrors do not take the place of a peer
	if neighbor {
		room += neighborsMax
	}
	if len(ss.live) < room || slices.Contains(ss.adopted, p.ID) {
		return false
	}
	ss.spares = append(ss.spares, p)
	return true
}

// dialSparePeers dials up to SourcesMax of the peers that keepAsSparePeer has stored, and reports whether there were
// any. It is called when the current sources are busy or have nothing useful, because useless peers may have
// taken all SourcesMax places.
func (ss *SourceSet) dialSparePeers(ctx context.Context) (anyDialled bool) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	n := min(len(ss.spares), SourcesMax)
	if ss.closed || n == 0 {
		return false
	}
	for _, p := range ss.spares[:n] {
		ss.startDialingSpare(ctx, p)
	}
	ss.spares = ss.spares[n:]
	return true
}

// The caller holds ss.mu.
func (ss *SourceSet) startDialingSpare(ctx context.Context, p peer.AddrInfo) {
	ss.startAddingSources(func(done func()) {
		r, _ := ss.dialSource(ctx, p, false)
		done()
		ss.keepSourceConnected(ctx, p, r)
	})
}

// dialSource connects to a peer and adds it to the sources. On failure it records and returns the error. The
// parameter wasUseful is true if the peer was a useful source before.
func (ss *SourceSet) dialSource(ctx context.Context, p peer.AddrInfo, wasUseful bool) (*Remote, error) {
	bounded, cancel := patience.WithTimeout(ctx, DialMax)
	defer cancel()
	ss.engine.LeaveRelay(bounded, p.ID)
	err := ss.engine.node.Connect(bounded, p)
	wasConnected := err == nil
	var r *Remote
	if wasConnected {
		r, err = ss.engine.openCountedRemote(ctx, p.ID, ss.pace, &ss.Received, ss.chooseConfirmTerms())
	}
	if err == nil {
		r.bulkOpener.count = ss.bulkConnsPerSource
		r.monitor = monitorState{wasUseful: wasUseful, removed: make(chan struct{})}
		if ss.engine.node.Speaks(p.ID, wire.PassedOnProtocol) {
			r.resharing = reshareTerms{passedOn: ss.mayShareWithAll, refused: func() { ss.restricted.Store(true) }}
		}
		ss.Meter.Waiting(false)
		ss.trail.Reached(ss.engine.node, p.ID, r.Via(), nil)
	} else {
		ss.trail.Reached(ss.engine.node, p.ID, "", err)
	}
	if wasUseful && errors.Is(err, node.ErrRelayDailyLimit) {
		ss.limitNoted.Do(func() { ss.Meter.Note("%s; the download can resume within 24 hours", node.ErrRelayDailyLimit) })
	}
	isAdded := false
	expected := int64(0)
	defer func() {
		if isAdded {
			r.openBulkConnsIfLarge(ctx, expected) // ss.mu must be unlocked, because bulkConnsPerSource locks it
			ss.Meter.Sources(ss.countSources())   // ss.mu must be unlocked, because this call may wait for the function that receives progress reports
		}
	}()
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if ss.hasSource(p.ID) { // another dial has reached the peer meanwhile, at another address
		if err == nil {
			r.disconnectWithoutWaiting()
			ss.dropped = append(ss.dropped, r)
		}
		return nil, nil
	}
	if err != nil {
		if !wasUseful {
			ss.interrupted.recordFailure(p.ID, err, wasConnected && !ss.engine.node.Connected(p.ID))
		}
		ss.failedDials++
		ss.dialErr = report.Worse(ss.dialErr, report.Errorf("%s: %w", p.ID, err))
		switch {
		case ss.hinted[p.ID]: // the source that reported p may have had a wrong address, so accept p again from another source
			delete(ss.hinted, p.ID)
			delete(ss.seen, p.ID)
		case !wasUseful && ss.patience > 0 && !errors.Is(err, node.ErrSlow):
			ss.unreached = append(ss.unreached, p)
		}
		return nil, err
	}
	delete(ss.addrsOf, p.ID)     // makes hasNewAddr return false, so that p is not dialled again after it was dropped
	ss.live = append(ss.live, r) // if Close was called meanwhile, it waits for this dial and then also closes r
	if ss.stats[p.ID] == nil {   // the peer may already have stats from an earlier connection
		ss.stats[p.ID] = &report.SourceStat{Peer: p.ID, Via: r.Via()}
	}
	if s := ss.membership.Load(); s != nil {
		s.startGuide(r)
	}
	ss.startReporting(r)
	ss.changed.Ring()
	isAdded, expected = true, ss.expected
	return r, nil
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
