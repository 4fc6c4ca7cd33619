package search

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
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

// Search implements Library.Search of package share. Each round asks all sources (sources.go), and merges their
// answers into ranked results (results.go).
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
	meter := report.NewMeter(o.Progress, report.PhaseLocal)
	err = fetch.RepeatSearch(ctx, r.SearchMax, meter, func(round fetch.Round) (err error) {
		s := r.newSearch(q, o, trust, trail, round.Meter)
		result, err = s.run(ctx, round.Max)
		return err
	})

	if o.Tried != nil {
		for _, t := range trail.All() {
			o.Tried(t)
		}
	}
	return result, err
}

// search is one round of Search. Many peers may have matching shares, so only some are asked: they are chosen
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

	neighbors     atomic.Int32 // number of neighbors that have a word of the query
	nearStrangers atomic.Int32 // number of neighbors that count for nearMax
	nearMessages  atomic.Int32 // number of queries that the budget does not count; see near.go

	mu        sync.Mutex // guards the fields below; held while options.Found is called
	hits      map[content.ID]*hit
	newest    map[publishedName]int64 // highest sequence number that was reported for each name of a publisher
	providers map[peer.ID]bool        // the local network and a DHT may report the same one
	asked     map[peer.ID]bool        // peers that were asked, or are being asked
	networks  map[netip.Prefix]int    // by network: number of providers that were asked
	waiting   []*provider             // providers from the DHTs that were not asked yet
	turns     int                     // number of providers that were taken from waiting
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

func (r *Searcher) newSearch(q names.Query, o Options, trust report.Trust, trail *report.Trail, meter *report.Meter) *search {
	return &search{
		searcher: r,
		query:    q,
		matcher:  names.NewMatcher(q),
		options:  o,
		trust:    trust,
		trail:    trail,
		meter:    meter,
		budget:   newBudget(),
		slots:    make(chan struct{}, manifest.AskParallel),

		hits:           map[content.ID]*hit{},
		newest:         map[publishedName]int64{},
		providers:      map[peer.ID]bool{},
		asked:          map[peer.ID]bool{r.Node.ID(): true},
		networks:       map[netip.Prefix]int{},
		gaps:           map[peer.ID]gap{},
		missed:         map[peer.ID]gap{},
		unsearchedPins: map[string]bool{},
	}
}

// run asks all sources until they have answered or the limit has passed, and then probes the best results. Finding
// nothing is an error.
func (s *search) run(ctx context.Context, limit time.Duration) (report.SearchResult, error) {
	asking, stopAsking := patience.WithTimeout(ctx, limit)
	defer stopAsking()
	s.first = sync.OnceFunc(func() { patience.AfterFunc(seekAfterFirst, stopAsking) })

	scanning, stopScanning := patience.WithTimeout(asking, limit/2) // the other sources need time too
	defer stopScanning()
	if err := s.searchOwnShares(scanning); err != nil {
		return report.SearchResult{}, err
	}

	listening, stopListening := patience.WithTimeout(asking, fetch.LANSearchMax)
	defer stopListening()
	s.listening = listening
	s.firstOnLAN = sync.OnceFunc(func() { patience.AfterFunc(lanSeekAfterFirst, stopListening) })

	absent := s.askAllSourcesAndCallRoll(asking)
	if ctx.Err() != nil {
		return report.SearchResult{}, ctx.Err()
	}

	s.probeBestHits(ctx, s.rankedHits())
	result := s.buildResult()
	if ctx.Err() != nil {
		return report.SearchResult{}, ctx.Err()
	}

	if len(result.Hits) == 0 {
		typed := cmp.Or(s.options.Typed, s.query.String())
		return result, fmt.Errorf("\"%s\": %w", names.EscapeCut(typed, 80), s.explainNoResult(absent))
	}
	return result, nil
}

// buildResult lists whole shares first, and then the entries inside directories.
func (s *search) buildResult() report.SearchResult {
	result := report.SearchResult{
		Hits:     []report.Hit{},
		Asked:    s.report.Asked,
		Messages: s.budget.sentCount() + int(s.nearMessages.Load()),
	}

	for _, h := range s.rankedHits() {
		result.Hits = append(result.Hits, h.Hit)
	}
	result.Hits = append(result.Hits, s.rankedEntries()...)

	result.Partial, result.PartialKeys = s.whyIncomplete()
	return result
}

// whyIncomplete returns the reasons why there may be further matches, and the message key of each reason.
func (s *search) whyIncomplete() (why, keys []string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	addReason := func(key, text string) {
		why = append(why, text)
		keys = append(keys, key)
	}

	for _, gap := range s.describeGaps() {
		addReason(gap.Key, gap.Text)
	}
	if n := len(s.failures); n > 0 {
		addReason("search.no_answer", report.Count(n, "device")+" did not respond")
	}

	cut := s.cut
	if s.isOwnCut {
		cut++
	}
	if cut > 0 {
		addReason("search.many", report.Count(cut, "device")+" had more matches than fit in one response: add a word")
	}
	if s.full {
		addReason("search.many", fmt.Sprintf("there are more than %d matches", hitsMax))
	}

	foundNothing := len(s.hits)+len(s.entries) == 0
	if foundNothing && s.report.DHT && s.searcher.Node.BootstrapPeers() > 0 {
		addReason("search.far", "beyond neighbors and contacts, only the names of shares were searched, with their accents")
	}
	return why, keys
}

// explainNoResult names a silent neighbor once, although both the roll call and the query have missed it.
func (s *search) explainNoResult(absent node.Absent) error {
	var unanswered []error
	for _, f := range s.failures {
		isAbsent := slices.ContainsFunc(absent.Neighbors, func(n node.Neighbor) bool { return n.ID == f.peer })
		if !isAbsent {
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
