package search

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// All reports about one content are merged into one hit, as they arrive. At the end, a search leaves out the outdated
// hits, ranks the others (hit.go), and probes the best ones.

// publishedName is a name of one publisher, in its lookup form.
type publishedName struct {
	publisher peer.ID
	lookup    string
}

// publishedVersion is a name with the sequence number of one of its manifests.
type publishedVersion struct {
	publishedName
	seq int64
}

// addPeerReports merges the claims of one peer into the results, and reports each changed result once.
func (s *search) addPeerReports(claims []peerReport) {
	s.mu.Lock()
	defer s.mu.Unlock()

	var changed []*hit
	for _, claim := range claims {
		m := claim.manifest
		if s.searcher.Book.Blocked(m.Publisher, m.ID) {
			continue
		}
		h := s.getOrAddHit(m.ID)
		if h == nil {
			continue
		}
		s.mergeClaim(h, claim)
		changed = appendIfNew(changed, h)
	}

	for _, h := range changed {
		s.reportHit(h)
	}
}

// mergeClaim adds a claim to its result, and records the version of the name for isOutdated. The caller holds s.mu.
func (s *search) mergeClaim(h *hit, claim peerReport) {
	h.addReport(claim)
	h.isLoose = !s.query.Match(h.Name, h.Size)

	m := claim.manifest
	name := publishedName{m.Publisher, m.Name.Lookup()}
	s.newest[name] = max(s.newest[name], m.Seq)
	if len(h.versions) < hitPublishersMax {
		h.versions = append(h.versions, publishedVersion{name, m.Seq})
	}

	isFromPublisher := claim.by.ID == m.Publisher
	isLocal := claim.where == whereLocal
	h.current = h.current || isFromPublisher || isLocal
	h.Verified = h.Verified || isLocal
}

// addGroupHit merges a pin of a group into the results.
func (s *search) addGroupHit(pin report.Indexed) {
	s.trail.Note("group "+names.Escape(pin.Group), func(t *report.Tried) { t.Count++ })

	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.getOrAddHit(pin.ID)
	if h == nil || s.searcher.Book.Blocked("", pin.ID) {
		return
	}

	h.Kind = pin.Kind
	h.Size = report.SizeWithLinks(pin.Size, pin.Original.LinkedSize)
	h.Tier = min(h.Tier, report.TierGroups)
	h.Where = appendIfNew(h.Where, whereGroup+pin.Group)
	if h.Name == "" {
		h.voteForName(pin.Name, netip.Prefix{})
	}

	room := max(hitHoldersMax-len(h.holders), 0)
	h.holders = append(h.holders, pin.Holders[:min(len(pin.Holders), room)]...)
	if len(h.holders) > 0 && !h.failed {
		h.Reachable = true
	}

	s.reportHit(h)
}

// getOrAddHit finds or creates the result for id. It returns nil if the search already has hitsMax other results.
// The caller holds s.mu.
func (s *search) getOrAddHit(id content.ID) *hit {
	if h := s.hits[id]; h != nil {
		return h
	}
	if len(s.hits) == hitsMax {
		s.full = true
		return nil
	}

	h := &hit{Hit: report.Hit{
		ID:         id,
		Tier:       report.TierStrangers,
		Words:      append([]string{}, s.query.Words...),
		Publishers: []peer.ID{},
		Where:      []string{},
	}}
	s.hits[id] = h
	return h
}

// reportHit passes a copy of h to Options.Found. The caller holds s.mu.
func (s *search) reportHit(h *hit) {
	if s.options.Found != nil {
		s.options.Found(h.clone().Hit)
	}
}

// rankedHits returns copies of the results that are not outdated, the best first.
func (s *search) rankedHits() []hit {
	s.mu.Lock()
	defer s.mu.Unlock()

	hits := make([]hit, 0, len(s.hits))
	for _, h := range s.hits {
		if !s.isOutdated(h) {
			hits = append(hits, h.clone())
		}
	}
	rankHits(hits)
	return hits
}

// isOutdated reports whether every publisher of h has replaced it with a newer version, so that only other
// peers still report h. The caller holds s.mu.
func (s *search) isOutdated(h *hit) bool {
	if h.current || h.Tier == report.TierGroups || len(h.versions) == 0 {
		return false
	}
	isNewest := func(v publishedVersion) bool { return v.seq == s.newest[v.publishedName] }
	return !slices.ContainsFunc(h.versions, isNewest)
}

// probeWait is the maximum time for all probes of results; see probeBestHits.
const probeWait = 2 * time.Second

// probeBestHits asks the holders of the best results whether they serve them. It downloads nothing, because the holder's
// user would take that for a delivery.
func (s *search) probeBestHits(ctx context.Context, hits []hit) {
	ctx, cancel := patience.WithTimeout(ctx, probeWait)
	defer cancel()

	var g sync.WaitGroup
	probed := 0
	for _, h := range hits {
		if h.Verified || len(h.holders) == 0 {
			continue
		}
		if probed == probesMax {
			break
		}
		probed++

		holders := h.holders[:min(len(h.holders), probeHoldersMax)]
		s.budget.countProbe(len(holders))
		g.Go(func() { s.probeHit(ctx, h.ID, holders) })
	}
	g.Wait()
}

// probeHit gives a result a lower rank if none of the holders serves it. If only the time runs out while a holder can
// send, the result stays reachable, because a download waits longer than probeWait before it uses a relay.
func (s *search) probeHit(ctx context.Context, id content.ID, holders []peer.AddrInfo) {
	err := s.searcher.Engine.CheckHeld(ctx, id, holders, s.trail)
	timedOut := err != nil && ctx.Err() != nil
	if timedOut && slices.ContainsFunc(holders, s.mayTransferFrom) {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.hits[id]
	h.Reachable = err == nil
	h.failed = err != nil
}

// mayTransferFrom reports whether a connection to p may carry content, directly or through a relay.
func (s *search) mayTransferFrom(p peer.AddrInfo) bool {
	_, ok := s.searcher.Node.ContentVia(p.ID)
	return ok
}
