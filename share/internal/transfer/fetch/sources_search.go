package fetch

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/providers"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// LANSearchMax is how long to wait for answers from the local network.
	LANSearchMax = time.Second
	// SearchAgain is the delay before a search without a result is repeated. If the bootstrap peer has
	// restarted, other peers reconnect and announce their content within this time.
	SearchAgain = time.Second
	// listeningMax is the number of content IDs for which one download asks the local network. It can be
	// small because the files of a directory usually come from the peers that have the directory.
	listeningMax = 16
	// contentSearchMax is the time limit for one search for providers.
	contentSearchMax = 10 * time.Second
	// researchInterval is the maximum delay between repeated DHT searches without a result. researchedMax is
	// the number of content IDs for which searches are repeated. It can be small because the files of a
	// directory usually come from the same peers.
	researchInterval = 30 * time.Second
	researchedMax    = 16
)

// searchState has the searches of a download for more sources. SourceSet.mu guards it.
type searchState struct {
	running      int                 // number of searches whose results the download waits for
	inDHT, onLAN map[content.ID]bool // the IDs for which a search was started
	othersFrom   time.Time           // time from which peers outside the local network may be dialled
	unidentified []peer.AddrInfo     // peers of which only an address is known, where none has answered
	unasked      int                 // the most providers that had no turn in one search

	wasRollCalled bool        // searchOnceMore has started a search
	absent        node.Absent // result of its last roll call
}

// startSearch starts fn, which looks for sources. The download expects more sources until fn calls done or returns. The caller
// holds ss.mu.
func (ss *SourceSet) startSearch(fn func(done func())) {
	ss.search.running++
	done := sync.OnceFunc(func() {
		ss.mu.Lock()
		defer ss.mu.Unlock()
		ss.search.running--
		ss.changed.Ring()
	})
	ss.group.Go(func() {
		defer done()
		fn(done)
	})
}

// SeekMoreSources is called while the sources do not have id. It takes the next step to find more, and returns false if an
// earlier step is still running, or none is left.
func (ss *SourceSet) SeekMoreSources(ctx context.Context, id content.ID) (started bool) {
	ss.mu.Lock()
	isBusy := ss.closed || ss.isSearching()
	wasSearched := ss.search.inDHT[id]
	ss.mu.Unlock()
	if isBusy {
		return false
	}
	if ss.askHoldersDirectly(ctx) || ss.dialSparePeers(ctx) {
		return true
	}

	lost := ss.ListAwaited()
	if len(lost) > 0 && !ss.Table.IsStalled() { // most are back before a search would end
		return false
	}
	if len(lost) > 0 {
		ss.Table.NoteWaiting(ss.Meter, slices.Min(lost), ss.Terms())
	}

	switch {
	case ss.options.Private:
		return false
	case wasSearched:
		return len(lost) == 0 && ss.searchOnceMore(ctx, id)
	}
	ss.SearchLAN(ctx, id)
	ss.SearchDHT(ctx, id)
	return true
}

// SearchLAN asks the local network for id until ctx ends and adds the neighbors that have it. The download waits
// at most LANSearchMax for their answers.
func (ss *SourceSet) SearchLAN(ctx context.Context, id content.ID) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if ss.closed || ss.options.Private || ss.search.onLAN[id] || len(ss.search.onLAN) >= listeningMax || !ss.engine.node.HasLAN() {
		return
	}

	ss.search.onLAN[id] = true
	ss.search.othersFrom = time.Now().Add(lanHead)
	ss.startSearch(func(done func()) {
		patience.AfterFunc(LANSearchMax, done)
		for p := range ss.engine.node.Want(ctx, id.Multihash()) {
			ss.offerPeer(ctx, p, fromLAN)
		}
	})
}

// SearchDHT asks the DHTs for providers of id and dials them. Only the first call for an id has an effect. A
// search without a result is repeated, because the routing table or the provider records may not be complete
// yet. The download waits for the first two searches. It searches again whenever it has lost all sources.
func (ss *SourceSet) SearchDHT(ctx context.Context, id content.ID) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if ss.closed || ss.options.Private || ss.search.inDHT[id] {
		return
	}

	ss.search.inDHT[id] = true
	again := len(ss.search.inDHT) <= researchedMax && ss.engine.node.HasDHT()
	_, limited := SearchDeadline(ctx) // then searchOnceMore repeats it
	ss.startSearch(func(done func()) {
		for attempt := range retry.Attempts(ctx, retry.Plan{Min: SearchAgain, Max: researchInterval}) {
			asked, result := ss.findAndDialProviders(ctx, id)
			named := result.Asked > 0
			if named || !asked || attempt.Number == 2 || limited {
				done()
			}
			mayHaveMissed := result.Useful == 0 && result.Asked > keptSilentMax // the download dials only some of them again
			if !again || (named && !mayHaveMissed && !ss.awaitLossOfAllSources(ctx)) {
				return
			}
		}
	})
}

// awaitLossOfAllSources returns false if the download ends first.
func (ss *SourceSet) awaitLossOfAllSources(ctx context.Context) (isLost bool) {
	for {
		changed := ss.changed.Next()
		if len(ss.ListAwaited()) > 0 && !ss.hasSourceBesides("") {
			return true
		}

		select {
		case <-changed:
		case <-ss.closing:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

func (ss *SourceSet) findAndDialProviders(ctx context.Context, id content.ID) (askedDHT bool, result providers.Result) {
	limit := contentSearchMax
	if ss.FetchedBytes() == 0 {
		limit = fitToSearchDeadline(ctx, limit, LANSearchMax)
	}
	search, cancel := patience.WithTimeout(ctx, limit)
	defer cancel()
	if !ss.engine.node.WaitDHT(search) {
		return false, result
	}

	n := ss.engine.node
	result = providers.Ask(search, providers.Search{Node: n, Find: n.FindProviders, Key: id.Multihash(), Ask: func(p peer.AddrInfo) bool {
		ss.options.Trail.Found(p, report.FoundDHT)
		ss.offerPeer(ctx, p, fromDHT) // dials may outlast the search, so they use ctx
		return ss.awaitAttempt(search, p.ID)
	}})

	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.search.unasked = max(ss.search.unasked, result.Unasked)
	return true, result
}

// searchOnceMore is the last resort of a download to which no peer has sent anything. The first call starts a roll call,
// which hears late neighbors, and finds out who can't be asked. Until the search deadline of ctx, each further call
// repeats the whole search. It returns false if nothing is left to try.
func (ss *SourceSet) searchOnceMore(ctx context.Context, id content.ID) (started bool) {
	if ss.engine == nil || ss.FetchedBytes() > 0 || len(ss.Faults()) > 0 || (ss.Restricted() && !ss.scoped.Load()) {
		return false
	}

	ss.mu.Lock()
	defer ss.mu.Unlock()
	again := ss.search.wasRollCalled
	need := SearchAgain + roundMin
	if node.LossOf(ss.faults.chooseFailure()) == node.ErrSilent {
		need += DialMax
	}
	if ss.closed || (again && !hasSearchTime(ctx, need)) {
		return false
	}

	ss.search.wasRollCalled = true
	ss.startSearch(func(func()) {
		if again {
			ss.Meter.NoteOnce(searchingOn)
			if chans.Await(ctx, time.After(SearchAgain)) != nil {
				return
			}
			ss.dialAllCandidates(ctx)
			ss.findAndDialProviders(ctx, id)
		}
		absent := CallRoll(ctx, ss.engine.node, []mh.Multihash{id.Multihash()}, func(p peer.AddrInfo) { ss.offerPeer(ctx, p, fromLAN) })

		ss.mu.Lock()
		defer ss.mu.Unlock()
		ss.search.absent = absent
	})
	return true
}

// dialAllCandidates ends the pauses of all peers that were offered and are no sources.
func (ss *SourceSet) dialAllCandidates(ctx context.Context) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, c := range ss.candidates {
		ss.dialSoon(ctx, c)
	}

	ss.faults.forgetFailure("")
	for _, p := range ss.search.unidentified {
		ss.offerPeerLocked(ctx, p, fromClaim)
	}
	ss.search.unidentified = nil
}

// notFoundError returns the error for an ID that no source has. The caller holds ss.mu.
func (ss *SourceSet) notFoundError() error {
	if ss.search.unasked > 0 {
		return providers.NotFound(ss.search.absent, nil, ss.search.unasked)
	}

	n := ss.engine.node
	asked := len(ss.candidates)
	servers := n.DHTPeers() + n.IPFSPeers()
	searched := report.SearchReport{LAN: n.HasLAN(), DHT: servers > 0, DHTPeers: servers, Announced: asked, Asked: asked}
	return report.NotFoundBy(n, searched, ss.search.absent, nil)
}
