package search

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// A search reads this peer's own shares first. Then it asks the other sources at the same time: the peers that the
// user has named, contacts (near.go), groups (pins.go), the local network, and the DHTs (dht.go).

// lanSeekMax is how many neighbors one search asks within its budget.
const lanSeekMax = 16

// searchOwnShares records this peer's matching shares, and the matching entries of its directories.
func (s *search) searchOwnShares(ctx context.Context) error {
	found, more, err := s.searcher.Catalog.SearchShares(s.query, nil, access.Any, time.Now(), hitsMax)
	if err != nil {
		return err
	}

	scanned, err := s.scanOwnShares(ctx)
	if err != nil {
		return err
	}
	s.isOwnCut = more || scanned.HasMore
	for _, r := range scanned.Named {
		if !s.query.Match(r.Name, r.Size) { // otherwise the index has it
			found = append(found, r)
		}
	}

	for _, r := range found {
		s.addOwnShare(r)
	}
	return nil
}

// addOwnShare records a share of this peer as a result, unless its manifest is invalid or it can't be served.
func (s *search) addOwnShare(r catalog.Record) {
	m, err := manifest.Open(*r.Envelope, time.Now())
	if err != nil || !s.searcher.Servable(r) {
		return
	}

	self := peer.AddrInfo{ID: s.searcher.Node.ID()}
	tier := s.trust.Tier(m.Publisher)
	if m.Publisher == self.ID {
		tier = report.TierBook
	}

	s.trail.Note("this machine", func(e *report.Tried) {
		e.Count++
		e.Issued = m.Issued
		e.Via = report.ViaLocal
	})
	s.addPeerReports([]peerReport{{manifest: m, by: self, where: whereLocal, tier: tier}})
}

// scanOwnShares records the matching entries of this peer's directories.
func (s *search) scanOwnShares(ctx context.Context) (Scanned, error) {
	listed := func(yield func(catalog.Record, error) bool) {
		for r, err := range s.searcher.Catalog.Newest() {
			if err == nil && !r.Listable() {
				continue
			}
			if !yield(r, err) {
				return
			}
		}
	}

	self := s.searcher.Node.ID()
	scan := Scan{Query: s.query, Listings: s.searcher.Listings, Shares: listed, MayOpen: s.searcher.Servable, MayGet: mayGetAll}
	scanned, err := scan.Run(ctx)
	if scanned.IsUnfinished {
		s.recordGap(self, gapUnfinished)
	}

	for _, dir := range scanned.Dirs {
		namesakes, _ := s.searcher.Catalog.ByName(dir.Name.Digest()) // after an error, the result has a short ID
		hasNamesake := len(namesakes) != 1
		s.addEntries(self, whereLocal, dir.Envelope.Sender, wire.DirOf(dir.ID, dir.Name, hasNamesake, dir.Entries))
	}
	return scanned, err
}

func mayGetAll(catalog.Record, names.Entry) bool { return true }

// askAllSourcesAndCallRoll is like askAllSources. Without a result, it also waits for late neighbors, and returns who
// can't be asked.
func (s *search) askAllSourcesAndCallRoll(ctx context.Context) node.Absent {
	var late sync.WaitGroup
	defer late.Wait()

	askAll := func() { s.askAllSources(ctx) }
	hasResult := func() bool { return len(s.rankedHits())+len(s.rankedEntries()) > 0 }
	askLate := func(p peer.AddrInfo) { s.askNeighbor(ctx, p, &late) }
	return fetch.AskAndCallRoll(ctx, s.searcher.Node, s.neighborKeys(), askAll, hasResult, askLate)
}

// askAllSources asks all sources except this peer, until they have answered or ctx ends.
func (s *search) askAllSources(ctx context.Context) {
	var g sync.WaitGroup
	for _, p := range s.options.Peers {
		g.Go(func() { s.askNamedPeer(ctx, p) })
	}
	s.askContacts(ctx, &g)
	g.Go(func() { s.askGroups(ctx) })
	g.Go(func() { s.askLAN(ctx, &g) })
	g.Go(func() { s.askDHT(ctx, &g) })
	g.Wait()
}

func (s *search) askNamedPeer(ctx context.Context, p peer.AddrInfo) {
	p, err := s.searcher.Node.Learn(ctx, p)
	if err != nil {
		s.recordFailure(p.ID, err)
		return
	}
	s.trail.Found(p, report.FoundNamed)

	if !s.markAsked(p.ID) {
		return
	}
	if !s.budget.reservePeerQuery() {
		s.countSkippedPeer()
		return
	}

	s.askReservedPeer(ctx, p, wherePeer)
}

// askLAN asks all neighbors. Those that have a share with the rarest word of the query are asked even if there are too many.
func (s *search) askLAN(ctx context.Context, g *sync.WaitGroup) {
	if !s.searcher.Node.HasLAN() {
		return
	}

	s.mu.Lock()
	s.report.LAN = true
	s.mu.Unlock()
	s.meter.Begin(report.PhaseLAN, 0)
	s.trail.Note("local network", func(*report.Tried) {})

	g.Go(func() { s.askAllNeighbors(ctx, g) })
	for p := range s.searcher.Node.Want(s.listening, s.neighborKeys()...) {
		s.firstOnLAN()
		s.trail.Note("local network", func(e *report.Tried) { e.Count++ })
		s.askNeighbor(ctx, p, g)
	}
}

// askNeighbor asks p in a goroutine of g, unless it was asked before or a limit is reached.
func (s *search) askNeighbor(ctx context.Context, p peer.AddrInfo, g *sync.WaitGroup) {
	if !s.markAsked(p.ID) {
		return
	}
	s.meter.Sources(s.countFoundPeer(p.ID))

	count := s.neighbors.Add(1)
	if count > lanSeekMax || !s.budget.reservePeerQuery() {
		s.askNeighborOutsideBudget(ctx, p, g)
		return
	}

	s.trail.Found(p, report.FoundLAN)
	g.Go(func() { s.askReservedPeer(ctx, p, whereLAN) })
}

// askReservedPeer waits for a free slot and sends the query to a peer that the budget has already counted.
func (s *search) askReservedPeer(ctx context.Context, p peer.AddrInfo, where string) {
	if s.searcher.Book.Blocked(p.ID, content.ID{}) {
		s.budget.recordDialResult(false)
		s.trail.Peer(p.ID, func(e *report.Tried) { e.Error = "it is blocked" })
		return
	}

	select {
	case s.slots <- struct{}{}:
		defer func() { <-s.slots }()
	case <-ctx.Done():
		s.budget.recordDialResult(false)
		s.recordFailure(p.ID, ctx.Err())
		return
	}

	s.dialAndAsk(ctx, p, where, s.budget.recordDialResult)
}

func (s *search) markAsked(p peer.ID) (isNew bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.asked[p] {
		return false
	}
	s.asked[p] = true
	return true
}

// countFoundPeer counts a peer that was found, and returns the number of peers found so far.
func (s *search) countFoundPeer(p peer.ID) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.providers[p] = true
	s.report.Announced = len(s.providers)
	return s.report.Announced
}

// countSkippedPeer counts a peer that was found but is never asked.
func (s *search) countSkippedPeer() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.left++
}

// failure is a peer that did not answer in time.
type failure struct {
	peer peer.ID
	err  error
}

// recordFailure records that a peer did not answer, or gave an invalid answer.
func (s *search) recordFailure(p peer.ID, err error) {
	s.trail.Reached(s.searcher.Node, p, "", err)

	s.mu.Lock()
	defer s.mu.Unlock()
	if bad, ok := errors.AsType[*report.CorruptError](err); ok {
		s.report.Corrupt = append(s.report.Corrupt, bad)
		return
	}
	s.failures = append(s.failures, failure{p, report.Unanswered(p, err)})
}
