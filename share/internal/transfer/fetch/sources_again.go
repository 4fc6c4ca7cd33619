package fetch

import (
	"context"
	"errors"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

// searchOnceMore is the last resort of a download to which no peer has sent anything. The first call starts a roll call,
// which hears late neighbors, and finds out who can't be asked. Until the search deadline of ctx, each further call
// repeats the whole search. It returns false if nothing is left to try.
func (ss *SourceSet) searchOnceMore(ctx context.Context, id content.ID) (started bool) {
	if ss.engine == nil || ss.FetchedBytes() > 0 || len(ss.Faults()) > 0 || (ss.Restricted() && !ss.scoped.Load()) {
		return false
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	again := ss.rollCalled
	need := SearchAgain + roundMin
	if errors.Is(ss.dialErr, node.ErrNoAnswer) || errors.Is(ss.dialErr, context.DeadlineExceeded) {
		need += DialMax
	}
	if ss.closed || (again && !hasSearchTime(ctx, need)) {
		return false
	}
	ss.rollCalled = true
	ss.startAddingSources(func(func()) {
		if again {
			ss.Meter.NoteOnce(searchingOn)
			if chans.Await(ctx, time.After(SearchAgain)) != nil {
				return
			}
			ss.redialAbsentPeers(ctx)
			ss.findAndDialProviders(ctx, id)
		}
		absent := CallRoll(ctx, ss.engine.node, []mh.Multihash{id.Multihash()}, func(p peer.AddrInfo) { ss.startDialingPeer(ctx, p, true) })
		ss.mu.Lock()
		defer ss.mu.Unlock()
		ss.absent = absent
	})
	return true
}

// redialAbsentPeers forgets the failed dials, and dials the peers again that were offered and are no sources.
func (ss *SourceSet) redialAbsentPeers(ctx context.Context) {
	ss.mu.Lock()
	peers := ss.unidentified
	for p, addrs := range ss.addrsOf {
		if !ss.hasSource(p) {
			peers = append(peers, peer.AddrInfo{ID: p, Addrs: addrs})
			delete(ss.seen, p)
			delete(ss.addrsOf, p)
		}
	}
	ss.unidentified = nil
	ss.unreached = nil
	ss.failedDials = 0
	ss.dialErr = nil
	ss.farDials.tried = 0
	ss.lanDials.tried = 0
	ss.mu.Unlock()
	for _, p := range peers {
		ss.TryPeer(ctx, p)
	}
}

// notFoundError returns the error for an ID that no source has. The caller holds ss.mu.
func (ss *SourceSet) notFoundError() error {
	n := ss.engine.node
	asked, servers := len(ss.seen)-1, n.DHTPeers()+n.IPFSPeers() // ss.seen also has this peer itself
	searched := report.SearchReport{LAN: n.HasLAN(), DHT: servers > 0, DHTPeers: servers, Announced: asked, Asked: asked}
	return report.NotFoundBy(n, searched, ss.absent, nil)
}
