package search

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

type publishedName struct {
	publisher peer.ID
	lookup    string
}

type publishedVersion struct {
	publishedName
	seq int64
}

func (s *search) addPeerReports(claims []peerReport) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var changed []*hit
	for _, t := range claims {
		m := t.manifest
		if s.searcher.Book.Blocked(m.Publisher, m.ID) {
			continue
		}
		h := s.getOrAddHit(m.ID)
		if h == nil {
			continue
		}
		h.addReport(t)
		h.isLoose = !s.query.Match(h.Name, h.Size)
		k := publishedName{m.Publisher, m.Name.Lookup()}
		s.newest[k] = max(s.newest[k], m.Seq)
		h.current = h.current || t.by.ID == m.Publisher || t.where == whereLocal
		if len(h.versions) < hitPublishersMax {
			h.versions = append(h.versions, publishedVersion{k, m.Seq})
		}
		h.Verified = h.Verified || t.where == whereLocal
		changed = appendIfNew(changed, h)
	}
	for _, h := range changed {
		s.reportHit(h)
	}
}

func (s *search) addGroupHit(e report.Indexed) {
	s.trail.Note("group "+names.Escape(e.Group), func(t *report.Tried) { t.Count++ })
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.getOrAddHit(e.ID)
	if h == nil || s.searcher.Book.Blocked("", e.ID) {
		return
	}
	h.Kind, h.Size, h.Tier = e.Kind, e.Size, min(h.Tier, report.TierGroups)
	h.Where = appendIfNew(h.Where, whereGroup+e.Group)
	if h.Name == "" {
		h.voteForName(e.Name, netip.Prefix{})
	}
	h.holders = append(h.holders, e.Holders[:min(len(e.Holders), hitHoldersMax-min(len(h.holders), hitHoldersMax))]...)
	h.Reachable = h.Reachable || len(h.holders) > 0 && !h.failed
	s.reportHit(h)
}

// getOrAddHit finds or creates the result for id. It returns nil if the search already has hitsMax other results.
// The caller holds s.mu.
func (s *search) getOrAddHit(id content.ID) *hit {
	h := s.hits[id]
	if h == nil && len(s.hits) == hitsMax {
		s.full = true
		return nil
	}
	if h == nil {
		h = &hit{Hit: report.Hit{ID: id, Tier: report.TierStrangers, Words: append([]string{}, s.query.Words...),
			Publishers: []peer.ID{}, Where: []string{}}}
		s.hits[id] = h
	}
	return h
}

// The caller holds s.mu.
func (s *search) reportHit(h *hit) {
	if s.options.Found != nil {
		s.options.Found(h.clone().Hit)
	}
}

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
	return !h.current && h.Tier != report.TierGroups && len(h.versions) > 0 &&
		!slices.ContainsFunc(h.versions, func(v publishedVersion) bool { return v.seq == s.newest[v.publishedName] })
}

// probeWait is the maximum time for all probes of results; see probeBestHits.
const probeWait = 2 * time.Second

// probeBestHits asks the holders of the best results whether they serve them. It downloads nothing, because the holder's
// user would take that for a delivery. If no holder serves a result, it gets a lower rank. If only the time runs out while a
// holder can send, the result stays reachable, because a download waits longer than probeWait before it uses a relay.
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
		g.Go(func() {
			err := s.searcher.Engine.CheckHeld(ctx, h.ID, holders, s.trail)
			if err != nil && ctx.Err() != nil && slices.ContainsFunc(holders, s.mayTransferFrom) {
				return
			}
			s.mu.Lock()
			defer s.mu.Unlock()
			kept := s.hits[h.ID]
			kept.Reachable, kept.failed = err == nil, err != nil
		})
	}
	g.Wait()
}

// mayTransferFrom reports whether a connection to p may carry content, directly or through a relay.
func (s *search) mayTransferFrom(p peer.AddrInfo) bool {
	_, ok := s.searcher.Node.ContentVia(p.ID)
	return ok
}
