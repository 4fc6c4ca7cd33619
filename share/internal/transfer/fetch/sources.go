package fetch

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/report"
)

// SourcesMax is how many sources one download uses. More sources would not make the download faster, and each
// source needs buffers.
const SourcesMax = 8

// SourceSet is the set of sources for one download: peers, mirrors, and this peer's own files. Sources are added
// and removed during the download. The methods are safe for concurrent use, except those that must be called before the first
// TryPeer.
type SourceSet struct {
	Meter *report.Meter
	// Table decides when a peer is dialled again. It belongs to the command, which may have further downloads.
	Table *claims.Table

	// Received counts the bytes that this download has read from peers and mirrors, as they were on the wire. Code that
	// reads from a stream of its own must add to it.
	Received atomic.Int64

	// These fields do not change after the first TryPeer.
	engine  *Engine // nil in tests that use only the initial sources
	options SourceOptions
	about   content.ID // see ExpectFile; zero: the download may be more than a single file
	slots   dialSlots

	scoped     atomic.Bool // Audience.IsScoped; also set by AcceptScoped
	forOthers  atomic.Bool // Audience.IncludesOthers
	restricted atomic.Bool // see Restricted

	membership atomic.Pointer[membership] // nil before JoinSwarm
	reporter   atomic.Pointer[reporter]   // nil before BeginReports

	mu         sync.Mutex // guards all below
	live       []Source
	mirrors    []*mirror // all mirrors that were offered, including dropped ones
	dropped    []*Remote // dropped peers, which Close must still close
	candidates map[peer.ID]*candidate
	admitted   [originCount]int // number of candidates so far
	spares     []peer.AddrInfo  // peers that are dialled when the sources are not enough
	hints      hintCounter
	tallies    map[peer.ID]*tally
	faults     faultLog
	search     searchState
	expected   int64      // number of bytes that will be requested, as far as known; see ExpectBytes
	changed    chans.Bell // wakes goroutines that wait for a change of these fields
	closed     bool
	closing    chan struct{}  // closed by Close
	group      sync.WaitGroup // runs searches and dials
}

// tally is what one peer has contributed to a download.
type tally struct {
	report.SourceStat
	right int // number of times that correct data was used; see wrongMax
	wrong int // number of files and listings that did not match their IDs
}

// NewSourceSet returns a SourceSet that has no peers or mirrors yet. The caller must close it.
func (e *Engine) NewSourceSet(m *report.Meter, o SourceOptions) *SourceSet {
	if o.Table == nil {
		o.Table = e.NewTable()
	}

	ss := newSourceSet(m, o, e.listOwnSources(o))
	ss.engine = e
	ss.SetAudience(o.Audience)
	return ss
}

// NewTable returns the table for a command that has several downloads; see SourceOptions.Table.
func (e *Engine) NewTable() *claims.Table {
	t := claims.NewTable(e.node.Moved)
	t.DisplayName = e.DisplayName
	return t
}

func newSourceSet(m *report.Meter, o SourceOptions, live []Source) *SourceSet {
	return &SourceSet{
		Meter:      m,
		Table:      o.Table,
		options:    o,
		slots:      newDialSlots(),
		live:       live,
		candidates: map[peer.ID]*candidate{},
		tallies:    map[peer.ID]*tally{},
		search:     searchState{inDHT: map[content.ID]bool{}, onLAN: map[content.ID]bool{}},
		closing:    make(chan struct{}),
	}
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
	ss := newSourceSet(report.NewMeter(nil, report.PhaseLocal), SourceOptions{Table: claims.NewTable(nil)}, sources)
	ss.search.inDHT[id] = true
	return ss
}

// Current returns the current sources, whether more may be added, and a channel that is closed when either
// changes. It leaves out the sources that are only asked on the advice of a guide.
func (ss *SourceSet) Current() (live []Source, more bool, changed <-chan struct{}) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	changed = ss.changed.Next()
	live = slices.DeleteFunc(slices.Clone(ss.live), func(s Source) bool { return !ss.roleOfLocked(s).isAskedForData() })
	return live, ss.isSearching() || len(ss.listCandidates(ss.isAwaited)) > 0, changed
}

// ListAwaited returns the peers that were lost, and that the download still waits for.
func (ss *SourceSet) ListAwaited() []peer.ID {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return ss.listCandidates(ss.isAwaited)
}

// isSearching reports whether a search or a first dial is running. The caller holds ss.mu.
func (ss *SourceSet) isSearching() bool {
	return ss.search.running > 0 || len(ss.listCandidates((*candidate).isBeingTried)) > 0
}

// The caller holds ss.mu.
func (ss *SourceSet) listCandidates(matches func(*candidate) bool) (ids []peer.ID) {
	for id, c := range ss.candidates {
		if matches(c) {
			ids = append(ids, id)
		}
	}
	return ids
}

// startTask runs fn with a context that also ends with Close. The caller holds ss.mu, or is a task itself.
func (ss *SourceSet) startTask(ctx context.Context, fn func(context.Context)) {
	ctx, cancel := context.WithCancel(ctx)
	ss.group.Go(func() {
		defer cancel()
		fn(ctx)
	})
	ss.group.Go(func() {
		defer cancel()
		chans.Await(ctx, ss.closing)
	})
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
		ss.Table.RecordDelivery("")
		ss.Meter.Gave(report.SourceKey{Mirror: m.URL()}, report.ViaMirror, bytes)
		return
	}

	via := s.Via()
	if via != report.ViaLocal {
		ss.Table.RecordDelivery(s.Peer())
	}

	ss.mu.Lock()
	t := ss.tallyOf(s.Peer())
	t.Bytes += bytes
	t.Via = via // a better connection may have replaced the first one
	t.right++
	ss.mu.Unlock()

	// This may wait for the function that receives progress reports, so ss.mu is not held.
	ss.Meter.Gave(report.SourceKey{Peer: s.Peer()}, via, bytes)
}

// The caller holds ss.mu.
func (ss *SourceSet) tallyOf(p peer.ID) *tally {
	if ss.tallies[p] == nil {
		ss.tallies[p] = &tally{SourceStat: report.SourceStat{Peer: p}}
	}
	return ss.tallies[p]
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
	for _, t := range ss.tallies {
		if t.Bytes > 0 {
			stats = append(stats, t.SourceStat)
		}
	}
	slices.SortFunc(stats, func(a, b report.SourceStat) int { return int(b.Bytes - a.Bytes) })

	for _, e := range ss.faults.listAll() {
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
	return ss.faults.listAll()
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
	if !ss.closed {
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
