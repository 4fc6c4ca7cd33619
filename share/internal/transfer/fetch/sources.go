package fetch

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

// SourcesMax is how many sources one download uses. More sources would not make the download faster, and each
// source needs buffers.
const SourcesMax = 8

// SourceSet is the set of sources for one download: peers, mirrors, and this peer's own files. Sources are added
// and removed during the download. A dropped source is not added again, unless only its connection broke. The
// methods are safe for concurrent use, except those that must be called before the first TryPeer.
type SourceSet struct {
	Meter *report.Meter

	// Received counts the bytes that this download has read from peers and mirrors, as they were on the wire. Code that
	// reads from a stream of its own must add to it.
	Received atomic.Int64

	engine *Engine // nil in tests that use only the initial sources

	// These fields do not change after the first TryPeer. SourceOptions explains those that have no comment.
	private      bool
	patience     time.Duration
	inBackground bool
	pace         *Limiter
	trail        *report.Trail
	called       string     // see RestrictToSender; empty: messages use the peer ID
	about        content.ID // see ExpectFile; zero: the download may be more than a single file

	scoped    atomic.Bool // Audience.IsScoped; also set by AcceptScoped
	forOthers atomic.Bool // Audience.IncludesOthers

	membership atomic.Pointer[membership] // nil before JoinSwarm
	reporter   atomic.Pointer[reporter]   // nil before BeginReports

	restricted atomic.Bool // see Restricted
	limitNoted sync.Once   // the user was told of a relay's daily limit

	mu            sync.Mutex // guards all below
	live          []Source
	mirrors       []*mirror       // all mirrors that were offered, including dropped ones
	dropped       []*Remote       // dropped peers, which Close must still close
	spares        []peer.AddrInfo // peers that were not dialled because there were enough sources
	fallbacks     []peer.AddrInfo // see AddFallbackPeers
	adopted       []peer.ID       // see adoptHolder
	stats         map[peer.ID]*report.SourceStat
	seen          map[peer.ID]bool
	addrsOf       map[peer.ID][]ma.Multiaddr // for each peer, the addresses at which it was dialled
	hints         hintCounter
	hinted        map[peer.ID]bool // peers that sources have reported, but that were not reached yet
	askerCount    int              // number of peers that were dialled because they asked this peer for the same content
	dialErr       error
	failedDials   int
	interrupted   closingPeers
	corrupt       []*report.CorruptError // faults of sources in this download, one per source and content ID
	earlierFaults []*report.CorruptError // faults in earlier downloads; this download does not use the peers that caused them
	right         map[peer.ID]int        // number of times that correct data was used; see wrongMax
	wrong         map[peer.ID]int        // number of files and listings that did not match their IDs
	tooMuchWrong  *report.CorruptError   // set if a source was dropped because it sent too much wrong data
	unreached     []peer.AddrInfo        // peers to dial again later
	retriedAt     time.Time              // time of the last call to retrySources that dialled
	pending       int                    // number of running searches and dials
	expected      int64                  // number of bytes that will be requested, as far as known; see ExpectBytes
	searched      map[content.ID]bool
	listening     map[content.ID]bool // IDs of content that neighbors are asked for
	unidentified  []peer.AddrInfo     // peers of which only an address is known, where none has answered
	rollCalled    bool                // searchOnceMore has started a search
	absent        node.Absent         // result of its last roll call
	othersFrom    time.Time           // time from which peers outside the local network may be dialled
	changed       chans.Bell          // wakes goroutines that wait for a change of these fields
	closed        bool
	closing       chan struct{}  // closed by Close; nil: sources are not monitored
	group         sync.WaitGroup // runs searches and dials
	farDials      dialLimiter    // dials to peers that were given by the caller or found in a DHT
	lanDials      dialLimiter
}

// dialLimiter limits and counts connection attempts. A SourceSet has one for neighbors and one for all other peers.
type dialLimiter struct {
	slots chan struct{} // capacity dialParallel; not guarded by SourceSet.mu
	tried int           // guarded by SourceSet.mu
}

// NewSourceSet returns a SourceSet that has no peers or mirrors yet. The caller must close it.
func (e *Engine) NewSourceSet(m *report.Meter, o SourceOptions) *SourceSet {
	ss := &SourceSet{
		Meter:  m,
		engine: e,

		private:      o.Private,
		patience:     o.Patience,
		inBackground: o.InBackground,
		pace:         o.Pace,
		trail:        o.Trail,

		live:      e.listOwnSources(o),
		stats:     map[peer.ID]*report.SourceStat{},
		seen:      map[peer.ID]bool{e.node.ID(): true},
		addrsOf:   map[peer.ID][]ma.Multiaddr{},
		searched:  map[content.ID]bool{},
		listening: map[content.ID]bool{},
		hinted:    map[peer.ID]bool{},
		right:     map[peer.ID]int{},
		wrong:     map[peer.ID]int{},
		closing:   make(chan struct{}),
		farDials:  dialLimiter{slots: make(chan struct{}, dialParallel)},
		lanDials:  dialLimiter{slots: make(chan struct{}, dialParallel)},
	}

	ss.SetAudience(o.Audience)
	return ss
}

func (e *Engine) listOwnSources(o SourceOptions) []Source {
	switch {
	case o.SkipsOwnFiles:
		return nil
	case o.OwnFiles != nil:
		return []Source{o.OwnFiles}
	}
	return []Source{e.local(false)}
}

// SourceSetOf returns a SourceSet of these sources that does not search for more. Tests use it without an Engine.
func SourceSetOf(id content.ID, sources ...Source) *SourceSet {
	return &SourceSet{
		Meter:    report.NewMeter(nil, report.PhaseLocal),
		live:     sources,
		stats:    map[peer.ID]*report.SourceStat{},
		seen:     map[peer.ID]bool{},
		addrsOf:  map[peer.ID][]ma.Multiaddr{},
		searched: map[content.ID]bool{id: true},
		right:    map[peer.ID]int{},
		wrong:    map[peer.ID]int{},
		farDials: dialLimiter{slots: make(chan struct{}, dialParallel)},
	}
}

// Current returns the current sources, whether more may be added, and a channel that is closed when either
// changes. It leaves out the sources that are only asked on the advice of a guide.
func (ss *SourceSet) Current() (live []Source, more bool, changed <-chan struct{}) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	changed = ss.changed.Next()
	live = slices.DeleteFunc(slices.Clone(ss.live), func(s Source) bool { return !ss.roleOfLocked(s).isAskedForData() })
	return live, ss.pending > 0, changed
}

// startAddingSources starts fn, which searches for sources or dials them. The download expects more sources until fn
// calls done or returns. The caller holds ss.mu.
func (ss *SourceSet) startAddingSources(fn func(done func())) {
	ss.pending++
	ss.group.Go(func() {
		done := sync.OnceFunc(ss.endAddingSources)
		defer done()
		fn(done)
	})
}

func (ss *SourceSet) endAddingSources() {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.pending--
	ss.changed.Ring()
}

func (ss *SourceSet) moveSourceToEnd(s Source) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if i := slices.Index(ss.live, s); i >= 0 {
		ss.live = append(slices.Delete(ss.live, i, i+1), s)
	}
}

// CountReceived counts the bytes from s that the download has used.
func (ss *SourceSet) CountReceived(s Source, bytes int64) {
	if m, ok := s.(*mirror); ok {
		m.usedBytes.Add(bytes)
		ss.Meter.Gave(report.SourceKey{Mirror: m.URL()}, report.ViaMirror, bytes)
		return
	}

	via := s.Via()
	ss.mu.Lock()
	st := ss.stats[s.Peer()]
	if st == nil {
		st = &report.SourceStat{Peer: s.Peer()}
		ss.stats[s.Peer()] = st
	}
	st.Bytes += bytes
	st.Via = via // a better connection may have replaced the first one
	ss.right[s.Peer()]++
	ss.mu.Unlock()

	// This may wait for the function that receives progress reports, so ss.mu is not held.
	ss.Meter.Gave(report.SourceKey{Peer: s.Peer()}, via, bytes)
}

// Report returns the bytes from each source, most first, and the peers and mirrors that were dropped for
// corrupt data. The peers include those dropped in earlier downloads.
func (ss *SourceSet) Report() (stats []report.SourceStat, corrupt []peer.ID, mirrors []string) {
	ss.mu.Lock()
	defer ss.mu.Unlock()

	for _, m := range ss.mirrors {
		if n := m.usedBytes.Load(); n > 0 {
			stats = append(stats, report.SourceStat{Mirror: m.URL(), Bytes: n, Via: report.ViaMirror})
		}
	}
	for _, s := range ss.stats {
		if s.Bytes > 0 {
			stats = append(stats, *s)
		}
	}
	slices.SortFunc(stats, func(a, b report.SourceStat) int { return int(b.Bytes - a.Bytes) })

	for _, e := range slices.Concat(ss.corrupt, ss.earlierFaults) {
		if e.Mirror != "" {
			mirrors = append(mirrors, e.Mirror)
		} else if !slices.Contains(corrupt, e.Peer) {
			corrupt = append(corrupt, e.Peer)
		}
	}
	return stats, corrupt, mirrors
}

// Faults returns the faults of peers and mirrors, in this download or earlier ones.
func (ss *SourceSet) Faults() []*report.CorruptError {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return slices.Concat(ss.corrupt, ss.earlierFaults)
}

// FetchedBytes returns the number of bytes from other peers and mirrors.
func (ss *SourceSet) FetchedBytes() (bytes int64) {
	stats, _, _ := ss.Report()
	for _, s := range stats {
		if s.Via != report.ViaLocal {
			bytes += s.Bytes
		}
	}
	return bytes
}

// FetchedBytesFrom returns the part of FetchedBytes that one peer has sent.
func (ss *SourceSet) FetchedBytesFrom(p peer.ID) (bytes int64) {
	stats, _, _ := ss.Report()
	for _, s := range stats {
		if s.Peer == p && s.Via != report.ViaLocal {
			bytes += s.Bytes
		}
	}
	return bytes
}

// Close closes all sources and waits for searches and dials. The caller must first end their context.
func (ss *SourceSet) Close() {
	ss.mu.Lock()
	if !ss.closed && ss.closing != nil {
		close(ss.closing)
	}
	ss.closed = true
	ss.mu.Unlock()

	ss.group.Wait()

	ss.mu.Lock()
	live := ss.live
	dropped := ss.dropped
	ss.live = nil
	ss.dropped = nil
	ss.mu.Unlock()

	for _, s := range live {
		s.Close()
	}
	for _, r := range dropped {
		r.Close()
	}
	for _, m := range ss.mirrors {
		m.Close()
	}
}
