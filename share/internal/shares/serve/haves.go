package serve

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/local"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

// answerAvailabilityRequest reports which parts of some content this peer has, and which other peers of the
// same audience want it.
func (s *Server) answerAvailabilityRequest(ctx context.Context, w io.Writer, q wire.MetaRequest, from access.Asker) error {
	id, err := content.Parse(q.ID)
	if err != nil || q.First < 0 {
		return wire.WriteLine(w, wire.MetaAnswer{End: true, Error: "malformed content ID or first"})
	}
	c, err := s.openIfAllowed(ctx, id, from)
	switch {
	case errors.Is(err, local.ErrRereading):
		return wire.WriteLine(w, wire.MetaAnswer{End: true, Error: errReading.text})
	case errors.Is(err, report.ErrModified): // give the same answer as to a request for the data
		return wire.WriteLine(w, wire.MetaAnswer{End: true, Error: errModified.text})
	case err != nil:
		return wire.WriteLine(w, wire.MetaAnswer{End: true, Error: fetch.NotHeldText})
	}
	defer c.Close()
	a := wire.MetaAnswer{End: true, Size: c.Size()}
	a.Haves, a.More, a.All = c.Have(q.First, wire.HavesMax)
	if t, ok := c.(local.Download); ok {
		t.OfferAsker(from.ID)
	}
	audience, mayMeet := s.Access.FindAudience(id, from)
	if !mayMeet {
		return wire.WriteLine(w, a)
	}
	for _, p := range s.asking.recordAsker(id, audience, from.ID, time.Now()) {
		addrs := s.Node.AddrsFor(from.ID, p)
		if len(addrs) == 0 {
			continue
		}
		t := wire.Peer{ID: p.String()}
		for _, addr := range addrs[:min(len(addrs), wire.PeerAddrsMax)] {
			t.Addrs = append(t.Addrs, addr.String())
		}
		a.Peers = append(a.Peers, t)
		if len(a.Peers) == wire.PeersMax {
			break
		}
	}
	return wire.WriteLine(w, a)
}

// Askers returns the peers that have recently asked which parts of some content this peer has. Each of them
// gets the addresses of the others in its audience.
func (s *Server) Askers(id content.ID) (peers []peer.ID) {
	s.asking.mu.Lock()
	defer s.asking.mu.Unlock()
	for _, a := range s.asking.byID[id] {
		peers = append(peers, a.peer)
	}
	return peers
}

// openIfAllowed opens content if the requesting peer may download it. The caller then reports which parts
// this peer has.
func (s *Server) openIfAllowed(ctx context.Context, id content.ID, from access.Asker) (local.Content, error) {
	if t := s.Access.FindTransfer(id, from, from.Allows); t != nil {
		return local.Download{Transfer: t}, nil
	}
	if s.Visitor {
		return nil, report.ErrNotShared
	}
	found, err := s.Catalog.FilesOf([]content.ID{id})
	if err != nil {
		return nil, err
	}
	return s.openForPeer(ctx, id, found[id], from, from.Allows)
}

const (
	// This peer remembers which peers have recently asked for the same content, and tells them about each
	// other. recentContentsMax is the maximum number of remembered content IDs, and recentAskersMax the
	// maximum number of peers for each ID. The oldest are forgotten first.
	recentContentsMax = 256
	recentAskersMax   = 32
	// recentFor is how long an asking peer is remembered.
	recentFor = time.Minute
)

// recentAskers records which peers have recently asked for the same content, so that this peer can tell
// them about each other.
type recentAskers struct {
	mu   sync.Mutex
	byID map[content.ID][]askedAt // guarded by mu: content -> the peers that asked for it, the latest last; no empty lists
}

type askedAt struct {
	peer     peer.ID
	audience string // see access.Rules.FindAudience
	at       time.Time
}

// recordAsker records p, and returns the other peers of its audience that have recently asked for id, the latest first.
func (r *recentAskers) recordAsker(id content.ID, audience string, p peer.ID, now time.Time) (others []peer.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := slices.DeleteFunc(r.byID[id], func(a askedAt) bool { return a.peer == p || now.Sub(a.at) > recentFor })
	for _, a := range slices.Backward(list) {
		if a.audience == audience {
			others = append(others, a.peer)
		}
	}
	if len(list) == recentAskersMax {
		list = list[1:]
	}
	if len(r.byID) == recentContentsMax && r.byID[id] == nil {
		r.forgetOldest()
	}
	r.byID[id] = append(list, askedAt{p, audience, now})
	return others
}

// forgetOldest removes the content whose last request is the oldest. The caller holds r.mu.
func (r *recentAskers) forgetOldest() {
	last := func(id content.ID) time.Time { return r.byID[id][len(r.byID[id])-1].at }
	contents := slices.Collect(maps.Keys(r.byID))
	delete(r.byID, slices.MinFunc(contents, func(a, b content.ID) int { return last(a).Compare(last(b)) }))
}
