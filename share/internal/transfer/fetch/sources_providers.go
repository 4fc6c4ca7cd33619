package fetch

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file keeps silent providers from using up the limits of a download. Package providers decides when each one is dialled.

const (
	// keptSilentMax is how many providers that have never accepted a connection a download keeps, in order to dial them again. It
	// forgets further ones, until a later search names them.
	keptSilentMax = 16
	// providersMax is how many providers a download knows at a time: the useful ones of both lanes of a search, those that are
	// being dialled, and the silent ones.
	providersMax = 3*report.AskedMax + keptSilentMax
)

// reachIfProvider connects to a provider before it takes a dial slot. It returns nil for other peers, and if there are enough
// sources.
func (ss *SourceSet) reachIfProvider(ctx context.Context, c *candidate, isFirst bool) error {
	ss.mu.Lock()
	isDue := c.origin == fromDHT && c.isBeingTried() && ss.hasRoomFor(c)
	ss.mu.Unlock()
	if !isDue {
		return nil
	}

	ss.awaitHeadStartOfLAN(ctx, c)
	if !isFirst {
		ss.engine.node.Refresh(ctx, c.id)
	}
	return ss.reachCandidate(ctx, c)
}

// forgetIfOneOfMany removes a provider whose dial has failed, if the download keeps enough of them.
func (ss *SourceSet) forgetIfOneOfMany(c *candidate) (isForgotten bool) {
	ss.mu.Lock()
	defer ss.mu.Unlock()

	isSilent := func(c *candidate) bool {
		return c.origin == fromDHT && !c.isBeingTried() && ss.Table.Row(c.id).State == claims.Unreached && !ss.wasSource(c.id)
	}
	if !isSilent(c) || len(ss.listCandidates(isSilent)) <= keptSilentMax {
		return false
	}

	ss.endPursuit(c)
	ss.faults.forgetFailure(c.id)
	delete(ss.candidates, c.id)
	ss.admitted[fromDHT]--
	return true
}

// awaitAttempt waits while a peer is being dialled. It reports whether the peer has become a source or a spare.
func (ss *SourceSet) awaitAttempt(ctx context.Context, id peer.ID) (isUseful bool) {
	for {
		changed := ss.changed.Next()
		ss.mu.Lock()
		c := ss.candidates[id]
		isOver := c == nil || !c.isBeingTried() || ss.closed
		isUseful = c != nil && (ss.wasSource(id) || ss.isSpare(id))
		ss.mu.Unlock()

		if isOver || chans.Await(ctx, changed) != nil {
			return isUseful
		}
	}
}

// The caller holds ss.mu.
func (ss *SourceSet) isSpare(id peer.ID) bool {
	return slices.ContainsFunc(ss.spares, func(p peer.AddrInfo) bool { return p.ID == id })
}
