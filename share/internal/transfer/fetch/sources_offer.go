package fetch

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// TriedMax is how many named peers, and how many neighbors, one download dials. The limit is needed because
	// any peer can announce itself.
	TriedMax = 64
	// askersMax is the maximum number of peers that a download dials only because they have asked this peer for
	// the same content.
	askersMax = 16
	// neighborsMax is how many sources on the local network are used in addition to SourcesMax.
	neighborsMax = 4
)

// origin is how a download has learnt of a peer.
type origin int

const (
	fromClaim origin = iota // the caller has named it
	fromDHT
	fromLAN
	fromHint  // a source has reported it
	fromAsker // it has asked this peer for the same content
	fromGuide // it is a holder; without the guide's source, it may be the only one that has some chunk group
	fromSpares
	originCount
)

// peersMax has the number of peers of each origin that one download admits. Hints have further limits; see hintCounter.
var peersMax = [originCount]int{TriedMax, providersMax, TriedMax, 2 * hintsMax, askersMax, holdersMax, TriedMax}

// candidate is a peer that was offered to the download. SourceSet.mu guards it. The state of the peer is its row in the table.
type candidate struct {
	id     peer.ID
	origin origin
	dialer *dialer // nil: keepConnected is not running
}

// dialer is the means to steer one run of keepConnected.
type dialer struct {
	news      chan struct{}      // capacity 1; ends the pause before the next dial
	endDial   context.CancelFunc // nil: no dial is running
	owesTrial bool               // the download waits for the result of one dial, whatever the row says
}

// isBeingTried reports whether c is dialled for the first time, or after news of it.
func (c *candidate) isBeingTried() bool { return c.dialer != nil && c.dialer.owesTrial }

// isAwaited reports whether c was lost, and the table has not given it up. The caller holds ss.mu.
func (ss *SourceSet) isAwaited(c *candidate) bool {
	return c.dialer != nil && !c.isBeingTried() && !ss.hasSource(c.id) && ss.Table.IsAwaited(c.id, ss.Terms())
}

// TryPeer dials a peer that may be a source, unless it was tried before. It does not wait. ctx is the context
// of the download.
func (ss *SourceSet) TryPeer(ctx context.Context, p peer.AddrInfo) { ss.offerPeer(ctx, p, fromClaim) }

// offerPeer dials p if it is new to the download, or if there is a reason to think that a dial works now.
func (ss *SourceSet) offerPeer(ctx context.Context, p peer.AddrInfo, from origin) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.offerPeerLocked(ctx, p, from)
}

func (ss *SourceSet) offerPeerLocked(ctx context.Context, p peer.AddrInfo, from origin) {
	if ss.closed || ss.engine == nil || p.ID == ss.engine.node.ID() {
		return
	}
	if p.ID == "" {
		ss.startSearch(func(func()) { ss.identifyAndOfferPeer(ctx, p) })
		return
	}

	c := ss.candidates[p.ID]
	isNew := c == nil
	if isNew {
		c = ss.admitPeer(p, from)
	}
	if c == nil {
		return
	}

	if from == fromLAN {
		ss.Table.RecordHeard(p.ID)
	}
	hasNewAddr := ss.Table.Claim(p) // that of a link may be outdated
	isBack := from == fromLAN && !c.isBeingTried() && claims.MayBeClosing(ss.Table.Row(p.ID).Err)
	isCalledUp := (from == fromSpares || from == fromGuide) && c.dialer == nil
	if from == fromGuide || (isCalledUp && c.origin != fromGuide) {
		c.origin = from
	}

	if hasNewAddr && c.dialer != nil && c.dialer.endDial != nil {
		ss.startDialBeside(ctx, p, c.dialer.endDial)
	}
	if isNew || hasNewAddr || isBack || isCalledUp {
		ss.dialSoon(ctx, c)
	}
}

// admitPeer returns nil if p must not be dialled. The caller holds ss.mu.
func (ss *SourceSet) admitPeer(p peer.AddrInfo, from origin) *candidate {
	if ss.admitted[from] == peersMax[from] {
		if from == fromDHT {
			ss.search.unasked++
		}
		return nil
	}
	where := report.FoundNamed
	if from == fromLAN {
		where = report.FoundLAN
	}
	ss.options.Trail.Found(p, where)

	if ss.engine.blocked(p.ID) {
		ss.options.Trail.Reached(ss.engine.node, p.ID, "", report.ErrBlocked)
		return nil
	}
	if bad := ss.engine.Distrusted.Fault(p.ID, ss.about); bad != nil {
		ss.faults.recordEarlier(bad)
		return nil
	}

	ss.admitted[from]++
	ss.candidates[p.ID] = &candidate{id: p.ID, origin: from}
	return ss.candidates[p.ID]
}

// dialSoon makes the download dial c without a pause, and wait for the result. The caller holds ss.mu.
func (ss *SourceSet) dialSoon(ctx context.Context, c *candidate) {
	wasDismissed := ss.wasSource(c.id) && ss.Table.Row(c.id).State == claims.Dismissed
	if ss.closed || wasDismissed || ss.hasSource(c.id) {
		return
	}

	if c.dialer != nil {
		c.dialer.owesTrial = !ss.isAwaited(c)
		chans.TrySend(c.dialer.news, struct{}{})
		return
	}
	c.dialer = &dialer{news: make(chan struct{}, 1), owesTrial: true}
	ss.startTask(context.WithoutCancel(ctx), func(ctx context.Context) { ss.keepConnected(ctx, c) }) // the next file needs it too
}

func (ss *SourceSet) identifyAndOfferPeer(ctx context.Context, named peer.AddrInfo) {
	p, err := ss.engine.Learn(ctx, named, ss.Meter)
	if err == nil {
		ss.TryPeer(ctx, p)
		return
	}

	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.faults.recordFailure("", err)
	ss.search.unidentified = append(ss.search.unidentified, named)
}

// AddFallbackPeers names peers that are only tried if the other sources fail.
func (ss *SourceSet) AddFallbackPeers(peers []peer.AddrInfo) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.spares = append(ss.spares, peers...)
}

// keepAsSpare stores c for later if there are enough sources. It returns false if c must be dialled now.
func (ss *SourceSet) keepAsSpare(c *candidate) (isKept bool) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if ss.hasRoomFor(c) {
		return false
	}

	ss.spares = append(ss.spares, peer.AddrInfo{ID: c.id})
	ss.endPursuit(c)
	return true
}

// The caller holds ss.mu.
func (ss *SourceSet) hasRoomFor(c *candidate) bool {
	room := SourcesMax + len(ss.mirrors) // mirrors do not take the place of a peer
	if c.origin == fromLAN {
		room += neighborsMax
	}
	return len(ss.live) < room || c.origin == fromGuide || c.origin == fromSpares
}

// dialSparePeers dials up to SourcesMax of the spare peers, and reports whether there were any. It is called when the current
// sources are busy or have nothing useful, because useless peers may have taken all SourcesMax places.
func (ss *SourceSet) dialSparePeers(ctx context.Context) (anyDialled bool) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	n := min(len(ss.spares), SourcesMax)
	for _, p := range ss.spares[:n] {
		ss.offerPeerLocked(ctx, p, fromSpares)
	}
	ss.spares = ss.spares[n:]
	return n > 0
}

// hasSource reports whether p is a source. The caller holds ss.mu.
func (ss *SourceSet) hasSource(p peer.ID) bool {
	return slices.ContainsFunc(ss.live, func(s Source) bool { return s.Peer() == p && s.Via() != report.ViaLocal })
}

// wasSource reports whether p is a source of this download, or has been one. The caller holds ss.mu.
func (ss *SourceSet) wasSource(p peer.ID) bool {
	return ss.hasSource(p) || slices.ContainsFunc(ss.dropped, func(r *Remote) bool { return r.id == p })
}
