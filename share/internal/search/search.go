package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/access"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/fetch"
	"github.com/p2pshare/p2pshare/share/internal/manifest"
	"github.com/p2pshare/p2pshare/share/internal/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// seekAfterFirst is how long a search continues after the first answer from another peer. Without this
	// limit, providers that are offline would delay every search by manifest.AskMax.
	seekAfterFirst = 2 * time.Second
	// lanSeekAfterFirst is how long to wait for more neighbors after the first one has answered. A request is
	// repeated for 400 ms, so neighbors that missed the first datagram have time to answer too.
	lanSeekAfterFirst = 500 * time.Millisecond
	// lanSeekMax is how many neighbors one search asks.
	lanSeekMax = 16
	// probeWait is the maximum time for all probes of results; see probeBestHits.
	probeWait = 2 * time.Second
)

// Options has the same fields as share.SearchOptions, which documents them.
type Options struct {
	Peers    []peer.AddrInfo
	Found    func(report.Hit)
	Progress func(report.Progress)
	Tried    func(report.Tried)
	Typed    string
}

// GroupsFunc calls found() for each name in this peer's groups that match() accepts.
type GroupsFunc func(ctx context.Context, match func(names.Name, int64) bool, found func(report.Indexed)) error

// Search implements Library.Search of package share.
func (r *Searcher) Search(ctx context.Context, q names.Query, o Options) (report.SearchResult, error) {
	if err := q.Check(); err != nil {
		return report.SearchResult{}, err
	}
	trust, err := r.Book.View()
	if err != nil {
		return report.SearchResult{}, err
	}
	var result report.SearchResult
	trail := report.NewTrail()
	err = fetch.RepeatSearch(ctx, r.SearchMax, report.NewMeter(o.Progress, report.PhaseLocal), func(round fetch.Round) (err error) {
		result, err = r.searchOnce(ctx, q, o, trust, round, trail)
		return err
	})
	if o.Tried != nil {
		for _, t := range trail.All() {
			o.Tried(t)
		}
	}
	return result, err
}

func (r *Searcher) searchOnce(ctx context.Context, q names.Query, o Options, trust report.Trust, round fetch.Round, trail *report.Trail) (report.SearchResult, error) {
	s := &search{searcher: r, query: q, options: o, trust: trust, trail: trail, meter: round.Meter,
		budget: newBudget(), slots: make(chan struct{}, manifest.AskParallel),
		hits: map[content.ID]*hit{}, newest: map[publishedName]int64{}, asked: map[peer.ID]bool{r.Node.ID(): true}, networks: map[netip.Prefix]int{},
		providers: map[peer.ID]bool{}, gaps: map[peer.ID]gap{}, missed: map[peer.ID]gap{}, unsearchedPins: map[string]bool{}, matcher: names.NewMatcher(q)}
	whole := ctx
	ctx, cancel := patience.WithTimeout(ctx, round.Max)
	defer cancel()
	s.first = sync.OnceFunc(func() { patience.AfterFunc(seekAfterFirst, cancel) })
	if err := s.searchOwnShares(ctx); err != nil {
		return report.SearchResult{}, err
	}
	listening, stopListening := patience.WithTimeout(ctx, fetch.LANSearchMax)
	defer stopListening()
	s.listening, s.firstOnLAN = listening, sync.OnceFunc(func() { patience.AfterFunc(lanSeekAfterFirst, stopListening) })
	absent := s.askAllSourcesAndCallRoll(ctx)
	if whole.Err() != nil {
		return report.SearchResult{}, whole.Err()
	}
	hits := s.rankedHits()
	s.probeBestHits(whole, hits)
	result := report.SearchResult{Hits: []report.Hit{}, Asked: s.report.Asked, Messages: s.budget.sentCount() + int(s.nearMessages.Load())}
	for _, h := range s.rankedHits() {
		result.Hits = append(result.Hits, h.Hit)
	}
	result.Hits = append(result.Hits, s.rankedEntries()...)
	result.Partial, result.PartialKeys = s.whyIncomplete()
	if whole.Err() != nil {
		return report.SearchResult{}, whole.Err()
	}
	if len(result.Hits) == 0 {
		return result, fmt.Errorf("\"%s\": %w", names.EscapeCut(cmp.Or(o.Typed, q.String()), 80), s.explainNoResult(absent))
	}
	return result, nil
}

// explainNoResult names a silent neighbor once, although both the roll call and the query have missed it.
func (s *search) explainNoResult(absent node.Absent) error {
	var unanswered []error
	for _, f := range s.failures {
		if !slices.ContainsFunc(absent.Neighbors, func(n node.Neighbor) bool { return n.ID == f.peer }) {
			unanswered = append(unanswered, f.err)
		}
	}
	s.mu.Lock()
	gaps := s.describeGaps()
	s.mu.Unlock()
	if len(gaps) > 0 {
		return fmt.Errorf("not found, but %w", &report.UnaskedError{Absent: absent, Peers: unanswered, Gaps: gaps})
	}
	return report.NotFoundBy(s.searcher.Node, s.report, absent, unanswered)
}

// failure is a peer that did not answer in time.
type failure struct {
	peer peer.ID
	err  error
}

type publishedName struct {
	publisher peer.ID
	lookup    string
}

type publishedVersion struct {
	publishedName
	seq int64
}

// search is one running Search. Many peers may have matching shares, so only some are asked: they are chosen
// by their networks, within a budget of messages. In contrast, package resolve searches for a whole name, and
// asks all peers that have it, up to a limit.
type search struct {
	searcher *Searcher
	query    names.Query
	matcher  *names.Matcher
	options  Options
	trust    report.Trust
	trail    *report.Trail
	meter    *report.Meter
	budget   *budget
	slots    chan struct{} // one token for each running request; capacity manifest.AskParallel
	first    func()        // called when the first peer has answered with a match

	listening  context.Context // ends when the search no longer waits for further neighbors
	firstOnLAN func()          // called when the first neighbor has a match

	neighbors    atomic.Int32 // number of neighbors that have a word of the query
	nearMessages atomic.Int32 // number of queries that the budget does not count; see near.go

	mu        sync.Mutex // guards the fields below; held while options.Found is called
	hits      map[content.ID]*hit
	newest    map[publishedName]int64 // highest sequence number that was reported for each name of a publisher
	providers map[peer.ID]bool        // the local network and a DHT may report the same one
	asked     map[peer.ID]bool        // peers that were asked, or are being asked
	networks  map[netip.Prefix]int    // by network: number of providers that were asked
	waiting   []peer.AddrInfo         // providers from the DHTs that were not asked yet
	left      int                     // number of peers that were found and never asked
	failures  []failure
	entries   []report.Hit    // results inside directories
	gaps      map[peer.ID]gap // see recordGap
	missed    map[peer.ID]gap // see recordMissed
	cut       int             // number of other peers that have more matches than they sent
	full      bool            // more than hitsMax contents were found
	report    report.SearchReport

	isOwnCut       bool            // this peer has more matches than it has reported
	unsearchedPins map[string]bool // as a message names them
}

func (s *search) searchOwnShares(ctx context.Context) error {
	self := peer.AddrInfo{ID: s.searcher.Node.ID()}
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
		m, err := manifest.Open(*r.Envelope, time.Now())
		if err != nil || !s.searcher.Servable(r) {
			continue
		}
		tier := s.trust.Tier(m.Publisher)
		if m.Publisher == self.ID {
			tier = report.TierBook
		}
		s.trail.Note("this machine", func(e *report.Tried) { e.Count, e.Issued, e.Via = e.Count+1, m.Issued, report.ViaLocal })
		s.addPeerReports([]peerReport{{manifest: m, by: self, where: whereLocal, tier: tier}})
	}
	return nil
}

// scanOwnShares records the matching entries of this peer's directories.
func (s *search) scanOwnShares(ctx context.Context) (Scanned, error) {
	listed := func(yield func(catalog.Record, error) bool) {
		for r, err := range s.searcher.Catalog.Newest() {
			if (err != nil || r.Listable()) && !yield(r, err) {
				return
			}
		}
	}
	self := s.searcher.Node.ID()
	scanned, err := Scan{Query: s.query, Listings: s.searcher.Listings, Shares: listed, MayOpen: s.searcher.Servable, MayGet: mayGetAll}.Run(ctx)
	if scanned.IsUnfinished {
		s.recordGap(self, gapUnfinished)
	}
	for _, dir := range scanned.Dirs {
		namesakes, _ := s.searcher.Catalog.ByName(dir.Name.Digest(), 2) // after an error, the result has a short ID
		s.addEntries(self, whereLocal, dir.Envelope.Sender, wire.DirOf(dir.ID, dir.Name, len(namesakes) != 1, dir.Entries))
	}
	return scanned, err
}

func mayGetAll(catalog.Record, names.Entry) bool { return true }

// askAllSourcesAndCallRoll is like askAllSources. Without a result, it also waits for late neighbors, and returns who
// can't be asked.
func (s *search) askAllSourcesAndCallRoll(ctx context.Context) node.Absent {
	var late sync.WaitGroup
	defer late.Wait()
	hasResult := func() bool { return len(s.rankedHits())+len(s.rankedEntries()) > 0 }
	return fetch.AskAndCallRoll(ctx, s.searcher.Node, s.neighborKeys(), func() { s.askAllSources(ctx) }, hasResult,
		func(p peer.AddrInfo) { s.askNeighbor(ctx, p, &late) })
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
	if s.neighbors.Add(1) > lanSeekMax || !s.budget.reservePeerQuery() {
		s.countSkippedPeer()
		return
	}
	s.trail.Found(p, report.FoundLAN)
	g.Go(func() { s.askReservedPeer(ctx, p, whereLAN) })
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

// isOutdated reports whether every publisher of h has replaced it with a newer version, so that only other
// peers still report h. The caller holds s.mu.
func (s *search) isOutdated(h *hit) bool {
	return !h.current && h.Tier != report.TierGroups && len(h.versions) > 0 &&
		!slices.ContainsFunc(h.versions, func(v publishedVersion) bool { return v.seq == s.newest[v.publishedName] })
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

func (s *search) whyIncomplete() (why, keys []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, gap := range s.describeGaps() {
		why, keys = append(why, gap.Text), append(keys, gap.Key)
	}
	if n := len(s.failures); n > 0 {
		why = append(why, report.Count(n, "device")+" did not respond")
		keys = append(keys, "search.no_answer")
	}
	cut := s.cut
	if s.isOwnCut {
		cut++
	}
	if cut > 0 {
		why = append(why, report.Count(cut, "device")+" had more matches than fit in one response: add a word")
		keys = append(keys, "search.many")
	}
	if s.full {
		why = append(why, fmt.Sprintf("there are more than %d matches", hitsMax))
		keys = append(keys, "search.many")
	}
	if len(s.hits)+len(s.entries) == 0 && s.report.DHT && s.searcher.Node.BootstrapPeers() > 0 {
		why = append(why, "beyond neighbors and contacts, only the names of shares were searched, with their accents")
		keys = append(keys, "search.far")
	}
	return why, keys
}
