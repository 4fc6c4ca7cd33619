package search

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

// dialAndAsk sends the query to a peer, and records its answer. It calls dialled once, before it sends anything.
func (s *search) dialAndAsk(ctx context.Context, p peer.AddrInfo, where string, dialled func(reached bool)) {
	ctx, cancel := patience.WithTimeout(ctx, manifest.AskMax)
	defer cancel()
	err := s.searcher.Node.Dial(ctx, p)
	dialled(err == nil)
	isNeighborClosing := where == whereLAN && claims.MayBeClosing(err) // it was heard a moment ago
	if isNeighborClosing || node.LossOf(err) == node.ErrBroken {
		chans.Await(ctx, time.After(wire.TakeoverPause))
		err = s.searcher.Node.Dial(ctx, p)
	}
	if err != nil {
		s.recordFailure(p.ID, err)
		return
	}
	request := wire.MetaRequest{Op: wire.OpSearch, Query: &s.query, Inside: s.isNear(p.ID, where)}
	var manifests []report.Manifest
	var reached node.Via
	end, err := manifest.Ask(ctx, s.searcher.Node, p, request, func(m report.Manifest, _ node.Envelope, how manifest.Provenance) error {
		manifests = append(manifests, m)
		reached = how.Via
		return nil
	})
	s.trail.Reached(s.searcher.Node, p.ID, reached, err)
	isUnprompted := where == whereLAN || where == whereContact
	switch {
	case err == nil:
		s.takeAnswer(ctx, p, where, request, manifests, end.MetaAnswer)
	case isUnprompted && ctx.Err() == nil && s.offersNothing(p.ID, end.Error):
	case isUnprompted && end.Error == wire.ErrorUnknownOp:
		s.takeAnswer(ctx, p, where, request, nil, wire.MetaAnswer{})
	default: // one invalid manifest discredits the whole answer
		s.recordFailure(p.ID, err)
	}
}

// offersNothing reports whether a query has failed because a peer has no shares for this one, as a bootstrap peer has none.
func (s *search) offersNothing(p peer.ID, refusal string) bool {
	n := s.searcher.Node
	return refusal == wire.ErrorVisitor || refusal == wire.ErrorRefused || (n.Connected(p) && !n.Speaks(p, wire.MetaProtocol))
}

func (s *search) takeAnswer(ctx context.Context, p peer.AddrInfo, where string, request wire.MetaRequest, manifests []report.Manifest, end wire.MetaAnswer) {
	hasEntries := false
	if request.Inside {
		var listed []report.Manifest
		listed, hasEntries = s.takeScan(ctx, p, where, manifests, end)
		for _, m := range listed {
			if !slices.ContainsFunc(manifests, func(sent report.Manifest) bool { return sent.ID == m.ID }) {
				manifests = append(manifests, m)
			}
		}
	}
	claims := s.pickClaims(p, where, manifests)
	s.mu.Lock()
	s.report.Asked++
	if end.Partial {
		s.cut++
	}
	s.mu.Unlock()
	s.meter.Asked()
	s.addPeerReports(claims)
	if len(claims) == 0 && !hasEntries {
		return
	}
	s.first()
	if where == whereLAN {
		s.firstOnLAN()
	}
}

// pickClaims returns a report for each manifest whose name matches.
func (s *search) pickClaims(p peer.AddrInfo, where string, manifests []report.Manifest) (claims []peerReport) {
	network := node.NetworkOf(s.searcher.Node.AddrOf(p.ID))
	publishers := map[content.ID]int{}
	for _, m := range manifests {
		publishers[m.ID]++
		if publishers[m.ID] > hitPublishersOfOne || !s.matcher.Match(m.Name, m.Size) {
			continue
		}
		s.trail.Told(p.ID, m.Issued)
		claims = append(claims, peerReport{manifest: m, by: p, network: network, where: where, tier: s.trust.Tier(m.Publisher)})
	}
	return claims
}
