package resolve

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/providers"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// search is one running search for a name. It collects manifests from all sources. tiers.go evaluates them.
type search struct {
	resolver *Resolver
	table    *claims.Table
	trail    *report.Trail
	name     names.Name
	prefix   string // beginning of the requested ID; empty: any
	from     peer.ID
	peers    []peer.AddrInfo // peers that the request names
	earlier  []peer.AddrInfo // peers that have claimed the name in an earlier search of the command, and were reached
	known    []peer.ID       // publishers that are asked directly
	meter    *report.Meter
	settled  atomic.Bool     // the search has chosen the content, so further answers are not reported as progress
	first    func()          // called when a peer has given a matching answer, and the local network or a DHT has reported it, in either order
	onClaim  func()          // called after the first matching answer of any peer
	finding  context.Context // context for finding neighbors; ends a short time (lanAfterFirst) after the first call of onClaim
	lan      context.Context // context for asking the neighbors that were found; ends lanAnswerMax after that call

	mu        sync.Mutex                  // guards all below
	newest    map[peer.ID][]claim         // by publisher: its newest manifests, which all have the same sequence number
	selected  map[peer.ID]claim           // by publisher: a manifest with the requested prefix that it has sent itself
	replaced  map[peer.ID]report.Manifest // by publisher: its newest manifest that was replaced by a manifest for other content
	outdated  map[peer.ID]int             // by publisher: number of manifests that were ignored, because they are older than the version that was downloaded before
	answered  map[peer.ID]bool            // publishers that have answered; their DHT records are ignored
	withdrawn map[peer.ID]int64           // by publisher: the sequence number below which its manifests for the name are withdrawn
	itself    map[peer.ID][]claim         // by publisher: the newest manifests that came from the publisher and not from another peer, all with the same sequence number
	asked     map[peer.ID]*question       // peers that were asked, or are being asked
	providers map[peer.ID]bool            // the local network and a DHT may report the same one
	inquiries map[peer.ID]inquiry         // results of asking known publishers
	edited    []peer.ID                   // peers that have changed their file of this name
	report    report.SearchReport
	absent    node.Absent      // result of the roll call
	claimers  map[peer.ID]bool // peers whose answers had manifests, or were invalid
	unasked   int              // number of providers from the DHTs that had no turn
	named     askLimiter       // limits requests to peers that the user named
	near      askLimiter       // limits requests to peers on the local network
}

// askLimiter limits how many of the peers that one kind of source has reported are asked.
type askLimiter struct {
	slots chan struct{} // one token for each peer that is being asked; not guarded by search.mu
	count int           // number of peers that sources of this kind have reported; guarded by search.mu
}

type question struct {
	located bool          // addresses of the peer were known when it was asked
	found   bool          // the local network or a DHT reported the peer
	done    chan struct{} // closed when the peer has answered or the request has failed
	err     error         // set before done is closed
	matches bool          // the answer has a claim that matches the request; set before done is closed
}

// wasInterrupted reports whether the request has failed in a way that a closing peer can cause.
func (q *question) wasInterrupted() bool {
	select {
	case <-q.done:
		return claims.MayBeClosing(q.err)
	default:
		return false
	}
}

func (r *Resolver) newSearch(name names.Name, table *claims.Table, m *report.Meter, t *report.Trail) *search {
	return &search{
		resolver: r,
		table:    table,
		trail:    t,
		name:     name,
		meter:    m,
		first:    func() {},
		onClaim:  func() {},

		newest:    map[peer.ID][]claim{},
		selected:  map[peer.ID]claim{},
		replaced:  map[peer.ID]report.Manifest{},
		outdated:  map[peer.ID]int{},
		answered:  map[peer.ID]bool{},
		withdrawn: map[peer.ID]int64{},
		itself:    map[peer.ID][]claim{},
		asked:     map[peer.ID]*question{},
		providers: map[peer.ID]bool{},
		inquiries: map[peer.ID]inquiry{},
		claimers:  map[peer.ID]bool{},
		named:     askLimiter{slots: make(chan struct{}, manifest.AskParallel)},
		near:      askLimiter{slots: make(chan struct{}, report.AskedMax)},
	}
}

// startSearchDeadlines returns the context for askAllSources, and sets s.finding and s.lan, the contexts for the local network.
// All three contexts end with ctx, or a short time after the first answers. The caller calls end when askAllSources has returned.
func (s *search) startSearchDeadlines(ctx context.Context) (strangers context.Context, end func()) {
	strangers, cancel := context.WithCancel(ctx)
	lan, lanEnd := context.WithCancel(strangers)
	finding, findingEnd := context.WithCancel(lan)
	s.lan = lan
	s.finding = finding

	s.first = sync.OnceFunc(func() { patience.AfterFunc(s.resolver.AfterFirst, cancel) })
	s.onClaim = sync.OnceFunc(func() {
		wait := s.resolver.LANAfterFirst
		patience.AfterFunc(wait, findingEnd)
		patience.AfterFunc(max(wait, lanAnswerMax), lanEnd)
	})

	return strangers, func() {
		findingEnd()
		lanEnd()
		cancel()
	}
}

// askAllSources asks the peers that the request names, the local network and the DHTs,
// until all have answered or ctx ends.
func (s *search) askAllSources(ctx context.Context) {
	var late sync.WaitGroup
	defer late.Wait()
	askAll := func() { s.askTwiceIfNeeded(ctx) }
	askLateNeighbor := func(p peer.AddrInfo) {
		if !s.wasAsked(p.ID) {
			s.askNeighbor(p, &late)
		}
	}
	absent := fetch.AskAndCallRoll(s.finding, s.resolver.Node, []mh.Multihash{s.name.Key()}, askAll, s.isDecided, askLateNeighbor)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.absent = absent
}

func (s *search) addKey(e *report.Tried) { e.Key = s.name.Key().HexString() }

// isDecided reports whether a manifest was found, or the only publisher that counts has answered.
func (s *search) isDecided() bool {
	if s.from != "" && s.publisherInquiryResult(s.from).answered {
		return true
	}
	return len(s.buildCandidates(anyPublisher, report.TierStrangers)) > 0
}

func (s *search) wasAsked(p peer.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.asked[p]
	return q != nil && q.located && !q.wasInterrupted()
}

func (s *search) askTwiceIfNeeded(ctx context.Context) {
	again := time.After(fetch.SearchAgain)
	s.askPeersLANAndDHT(ctx)
	if !s.shouldRepeatSearch() {
		return
	}

	select {
	case <-again:
	case <-ctx.Done():
		return
	}

	before := s.resetReportAndAskedPeers()
	s.askPeersLANAndDHT(ctx)
	if ctx.Err() != nil {
		s.restoreReportIfBetter(before)
	}
}

func (s *search) searchOwnShares() error {
	records, err := s.resolver.Catalog.ByName(s.name.Digest())
	if err != nil {
		return err
	}

	self := peer.AddrInfo{ID: s.resolver.Node.ID()}
	for _, r := range records {
		if r.Envelope == nil || !s.resolver.Servable(r) {
			continue
		}
		m, err := manifest.Open(*r.Envelope, time.Now())
		if err != nil || !s.acceptsPublisher(m.Publisher) {
			continue
		}

		s.trail.Note("this machine", func(e *report.Tried) {
			e.Count++
			e.Issued = m.Issued
			e.Via = report.ViaLocal
		})
		s.recordClaim(claim{
			manifest: m,
			envelope: *r.Envelope,
			holders:  []peer.AddrInfo{self},
			via:      report.ViaLocal,
			scope:    m.Allowed(r.ScopeOfCopies()),
			itself:   m.Publisher == self.ID,
		})
	}
	return nil
}

// acceptsPublisher reports whether the request names p as the publisher, or names none.
func (s *search) acceptsPublisher(p peer.ID) bool { return s.from == "" || s.from == p }

func (s *search) askPeersLANAndDHT(ctx context.Context) {
	var g sync.WaitGroup
	for _, p := range s.peers {
		g.Go(func() { s.askNamedPeer(ctx, p) })
	}
	for _, p := range s.earlier {
		g.Go(func() { s.askPeer(ctx, p, false, nil) })
	}
	g.Go(func() { s.askLAN(&g) })
	g.Go(func() { s.askDHT(ctx, &g) })
	g.Wait()
}

func (s *search) beginPhase(p report.Phase) {
	if !s.settled.Load() {
		s.meter.Begin(p, 0)
	}
}

// askLAN asks the local network which neighbors have the name, and asks each of them for its manifests, in
// goroutines of g. It returns after fetch.LANSearchMax, or when s.finding ends.
func (s *search) askLAN(g *sync.WaitGroup) {
	if !s.resolver.Node.HasLAN() {
		return
	}

	s.mu.Lock()
	s.report.LAN = true
	s.mu.Unlock()
	s.beginPhase(report.PhaseLAN)
	s.trail.Note("local network", s.addKey)

	ctx, cancel := patience.WithTimeout(s.finding, fetch.LANSearchMax)
	defer cancel()
	for p := range s.resolver.Node.Want(ctx, s.name.Key()) {
		if !s.askNeighbor(p, g) {
			break
		}
	}
}

// askNeighbor asks a neighbor that has the name, in a goroutine of g. It returns false if too many were asked.
func (s *search) askNeighbor(p peer.AddrInfo, g *sync.WaitGroup) bool {
	s.trail.Note("local network", func(e *report.Tried) { e.Count++ })
	if !s.countAndAdmitNeighbor(p.ID) {
		return false
	}

	s.trail.Found(p, report.FoundLAN)
	s.table.RecordHeard(p.ID)
	g.Go(func() { s.askPeer(s.lan, p, true, &s.near) })
	return true
}

// shouldRepeatSearch reports whether a second search may help, because a DHT was asked and nothing was found. If a peer did not
// answer a dial, no attempt follows, because a second dial would time out too.
func (s *search) shouldRepeatSearch() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	foundNothing := len(s.newest) == 0 && len(s.report.Corrupt) == 0
	return s.report.DHT && foundNothing && !errors.Is(s.report.DialErr, node.ErrNoAnswer)
}

// resetReportAndAskedPeers resets the results before the second call of askPeersLANAndDHT, and returns the
// report of the first one.
func (s *search) resetReportAndAskedPeers() (before report.SearchReport) {
	s.mu.Lock()
	defer s.mu.Unlock()

	before = s.report
	s.report = report.SearchReport{}
	s.near.count = 0
	s.asked = map[peer.ID]*question{}
	s.providers = map[peer.ID]bool{}
	return before
}

// restoreReportIfBetter restores the report of the first call of askPeersLANAndDHT if that call found or reached peers, and
// the second call was interrupted before it found any.
func (s *search) restoreReportIfBetter(before report.SearchReport) {
	s.mu.Lock()
	defer s.mu.Unlock()

	firstFoundPeers := before.Announced > 0 || before.Asked > 0
	secondFoundNone := s.report.Announced == 0 && s.report.Asked == 0 && len(s.report.Corrupt) == 0
	if firstFoundPeers && secondFoundNone {
		s.report = before
	}
}

// countUnanswered returns how many peers were reported as having the name, but were not asked or did not answer in
// time. Call it after askAllSources.
func (s *search) countUnanswered() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, q := range s.asked {
		select {
		case <-q.done:
			wasTooLate := errors.Is(q.err, context.Canceled) || errors.Is(q.err, context.DeadlineExceeded)
			if q.found && wasTooLate {
				n++
			}
		default: // a request of askKnownPublishers that is still running; do not count it
		}
	}
	return n
}

// countAndAdmitNeighbor counts a neighbor that has the name, and returns whether it may be asked.
func (s *search) countAndAdmitNeighbor(p peer.ID) (mayAsk bool) {
	s.countProvider(p)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.near.count++
	mayAsk = s.near.count <= report.AskedMax
	s.report.Partial = s.report.Partial || !mayAsk
	return mayAsk
}

func (s *search) countProvider(p peer.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.providers[p] = true
	s.report.Announced = len(s.providers)
	if !s.settled.Load() {
		s.meter.Sources(s.report.Announced)
	}
}

// askPeer asks the peer p for manifests of the name. The argument a limits the number of concurrent requests;
// nil: no limit. The argument found is true if the local network or a DHT reported p. If p is being asked
// already, askPeer waits for that answer. It asks again only if the first request failed because no address of p
// was known, and one is known now, or if p may have been closing, and has answered on the local network since.
func (s *search) askPeer(ctx context.Context, p peer.AddrInfo, found bool, a *askLimiter) error {
	if found || a != nil || p.ID == s.from { // the other known publishers are asked for every name
		s.table.Claim(p)
	}

	q, other := s.registerPeerRequest(p, found, nil)
	for other != nil {
		if err := chans.Await(ctx, other.done); err != nil {
			return err
		}
		hasAddrNow := other.err != nil && !other.located && len(p.Addrs) > 0
		isBack := a == &s.near && other.wasInterrupted()
		if !hasAddrNow && !isBack {
			s.endSoonIfFound(other, found)
			return other.err
		}
		q, other = s.registerPeerRequest(p, found, other)
	}
	defer close(q.done)

	if p.ID == s.resolver.Node.ID() {
		return nil
	}
	if s.resolver.Book.Blocked(p.ID, zeroID) {
		s.trail.Peer(p.ID, func(e *report.Tried) { e.Error = "it is blocked" })
		q.err = report.ErrBlocked
		return q.err
	}

	if a != nil {
		select {
		case a.slots <- struct{}{}:
			defer func() { <-a.slots }()
		case <-ctx.Done():
			q.err = ctx.Err()
			s.trail.Reached(s.resolver.Node, p.ID, "", errors.New("not asked: timed out"))
			return q.err
		}
	}

	s.resolver.Engine.LeaveRelay(ctx, p.ID)

	within := manifest.AskMax
	if a == &s.near {
		within = neighborAskMax
	}
	ctx, cancel := patience.WithTimeout(ctx, within)
	defer cancel()
	q.matches, q.err = s.requestManifests(ctx, p, found)
	s.endSoonIfFound(q, found)
	return q.err
}

// endSoonIfFound begins the last second of the search if the answer to q matches, and the local network or a DHT has reported that
// peer. The answer alone is not enough, because a slow DHT may still report a peer with other content.
func (s *search) endSoonIfFound(q *question, found bool) {
	if found && q.matches {
		s.first()
	}
}

// registerPeerRequest registers a new request to p, and returns it as the first result. The new request may replace an
// earlier one that has failed. If another goroutine has registered a request to p in the meantime, registerPeerRequest
// returns only that request, as the second result.
func (s *search) registerPeerRequest(p peer.AddrInfo, found bool, failed *question) (mine, other *question) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if q := s.asked[p.ID]; q != failed {
		return nil, q
	}

	q := &question{located: len(p.Addrs) > 0, found: found, done: make(chan struct{})}
	s.asked[p.ID] = q
	return q, nil
}

// requestManifests asks p, and records the manifests in its answer. It reports whether one matches the request.
func (s *search) requestManifests(ctx context.Context, p peer.AddrInfo, found bool) (matches bool, err error) {
	request := wire.MetaRequest{Op: wire.OpName, Key: hex.EncodeToString(s.name.Key())}
	var answered []claim
	var reached node.Via
	told, err := manifest.AskAndRecord(ctx, s.resolver.Node, s.table, p, request, func(m report.Manifest, e node.Envelope, how manifest.Provenance) error {
		reached = how.Via
		if m.Name.Lookup() != s.name.Lookup() {
			return &report.CorruptError{ID: m.ID, Peer: p.ID, Reason: "it sent a manifest for another name"}
		}

		s.trail.Told(p.ID, m.Issued)
		if s.acceptsPublisher(m.Publisher) {
			answered = append(answered, claim{
				manifest: m,
				envelope: e,
				holders:  []peer.AddrInfo{p},
				via:      how.Via,
				scope:    how.Scope,
				itself:   m.Publisher == p.ID,
			})
		}
		return nil
	})
	unread := told.CheckUsable(p.ID)
	wasNeedless := errors.Is(err, context.Canceled) && s.table.Row(p.ID).State == claims.Connected // p may be a source by now
	if !wasNeedless {
		s.trail.Reached(s.resolver.Node, p.ID, reached, cmp.Or(err, unread))
	}

	if err == nil { // use the manifests only if the whole answer is valid
		matches = s.recordClaimsOfPeer(p.ID, answered)
		err = unread
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if len(answered) > 0 {
		s.claimers[p.ID] = true
	}

	var bad *report.CorruptError
	switch {
	case errors.As(err, &bad):
		s.claimers[p.ID] = true
		s.report.Corrupt = append(s.report.Corrupt, bad)
	case err != nil:
		s.report.DialErr = report.Worse(s.report.DialErr, report.Errorf("%s: %w", p.ID, err))
		if found || !slices.Contains(s.known, p.ID) { // tiers.go judges the silence of known publishers
			s.report.Unanswered = append(s.report.Unanswered, report.Unanswered(p.ID, err))
		}
	default:
		s.report.Asked++
		if told.Edited && s.acceptsPublisher(p.ID) {
			s.edited = append(s.edited, p.ID)
		}
		if !s.settled.Load() {
			s.meter.Asked()
		}
	}
	return matches, err
}

// recordClaimsOfPeer records the valid answer of p. If a claim matches the request, the search for neighbors ends soon; see
// startSearchDeadlines.
func (s *search) recordClaimsOfPeer(p peer.ID, answered []claim) (anyMatches bool) {
	network := node.NetworkOf(s.resolver.Node.AddrOf(p))

	for _, c := range s.limitClaims(answered) {
		c.networks = []netip.Prefix{network}
		accepted := s.recordClaim(c)
		if accepted && strings.HasPrefix(c.manifest.ID.Hex(), s.prefix) {
			anyMatches = true
		}
	}

	if anyMatches {
		s.onClaim()
	}
	return anyMatches
}

func (s *search) askDHT(ctx context.Context, g *sync.WaitGroup) {
	if !s.resolver.Node.WaitDHT(ctx) {
		return
	}

	s.beginPhase(report.PhaseDHT)
	s.mu.Lock()
	s.report.DHT = true
	s.report.DHTPeers = s.resolver.Node.DHTPeers() + s.resolver.Node.IPFSPeers()
	s.mu.Unlock()

	// Also ask the peers that have announced in the IPFS DHT that they have the publisher's manifest for this name.
	if s.from != "" && s.resolver.Node.HasIPFS() {
		g.Go(func() {
			s.askProviders(ctx, s.resolver.Node.FindProvidersIPFS, manifest.NameRecordKey(s.from, s.name), nil)
		})
	}

	s.trail.Note("DHT", s.addKey)
	s.askProviders(ctx, s.resolver.Node.FindProviders, s.name.Key(), s.trail)
}

// askProviders asks the providers that find yields for key. The requests of the lookup are recorded in trail, which may be nil.
func (s *search) askProviders(ctx context.Context, find providers.Find, key mh.Multihash, trail *report.Trail) {
	result := providers.Ask(ctx, providers.Search{Node: s.resolver.Node, Trail: trail, Find: find, Key: key, Ask: func(p peer.AddrInfo) bool {
		return s.askProvider(ctx, p)
	}})
	if result.Unasked == 0 {
		return
	}

	s.trail.Note("DHT", func(e *report.Tried) { e.Count += result.Unasked })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unasked = max(s.unasked, result.Unasked)
	s.report.Partial = true
}

func (s *search) askProvider(ctx context.Context, p peer.AddrInfo) (hasClaimed bool) {
	s.trail.Note("DHT", func(e *report.Tried) { e.Count++ })
	s.trail.Found(p, report.FoundDHT)
	s.countProvider(p.ID)
	s.askPeer(ctx, p, true, nil)

	s.mu.Lock()
	defer s.mu.Unlock()
	return s.claimers[p.ID]
}

// askNamedPeer is like askPeer, but for a peer that the request names. If the peer's ID can't be found out, that
// counts as a failed dial.
func (s *search) askNamedPeer(ctx context.Context, p peer.AddrInfo) {
	p, err := s.resolver.Engine.Learn(ctx, p, s.meter)
	if err == nil {
		s.askPeer(ctx, p, false, &s.named)
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.report.DialErr = err
	s.report.Unanswered = append(s.report.Unanswered, err)
}
