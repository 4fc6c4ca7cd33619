package reader

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// sessionIdle is how long a session keeps its sources when no reader is open. A video player soon
	// requests the next part, and finding and dialling sources again would take longer than the download of
	// that part.
	sessionIdle = 30 * time.Second
	// aheadMin and aheadMax limit how many chunk groups are downloaded ahead of a reader. Within these
	// limits, the number is half of the groups that were read in order. So reading at a single position costs
	// little, and continuous reading does not wait.
	aheadMin = 4
	aheadMax = fetch.OrderedWindow
	// readersMax is the maximum number of readers of one content that get data at the same time.
	readersMax = 256
	// SessionsMax is how many contents are downloaded for readers at the same time. A source accepts a
	// limited number of data streams from one peer, and other downloads need streams too. If more contents
	// are read, a session for which no reader waits is ended.
	SessionsMax = 6
	// preemptEvery is how often a waiting session looks for another session that can end.
	preemptEvery = 100 * time.Millisecond
)

// errIdle is the cause with which a session is cancelled when it is no longer needed.
var errIdle = errors.New("the reader was closed")

// origin contains the known sources of a file or directory.
type origin struct {
	peers   []peer.AddrInfo
	within  content.ID // ID of a directory that contains the content, or zero
	mirrors []string
	dates   report.Dates   // of the content, or of the directory within
	Scope   *report.Scope  // who may download the content; nil: unknown
	sealed  *report.Sealed // the sealed replica that contains the content; nil: it is not sealed
	// offered is how long to wait for peers if the content is in an offer, so that only they have it. 0: it is
	// not in an offer.
	offered time.Duration
}

func (h origin) mergedWith(o origin) origin {
	for _, p := range o.peers {
		if len(h.peers) < fetch.SourcesMax && !slices.ContainsFunc(h.peers, func(q peer.AddrInfo) bool { return q.ID == p.ID }) {
			h.peers = append(slices.Clip(h.peers), p)
		}
	}
	for _, m := range o.mirrors {
		if len(h.mirrors) < names.MirrorsMax && !slices.Contains(h.mirrors, m) {
			h.mirrors = append(slices.Clip(h.mirrors), m)
		}
	}
	if !o.within.IsZero() {
		h.within = o.within
	}
	h.Scope = report.Both(h.Scope, o.Scope)
	h.offered = max(h.offered, o.offered)
	return h
}

// session keeps the sources of some content while it has readers, and downloads what the readers are about to
// read. All readers of this content share one session.
type session struct {
	fetch *fetch.Fetch // guarded by cacheEntry.mu; nil before the size is verified
	stop  context.CancelCauseFunc
	done  chan struct{}
	err   error // why the session ended; nil: it was no longer needed; read it only after done is closed
}

// ensureSession returns the session of e, and starts one if necessary. The caller got e from cache.acquireEntry, and
// holds e.mu.
func (e *cacheEntry) ensureSession() (*session, error) {
	if e.session != nil {
		return e.session, nil
	}
	c := e.cache
	c.starting.Lock()
	defer c.starting.Unlock()
	if c.ctx.Err() != nil {
		return nil, node.ErrClosed
	}
	ctx, stop := context.WithCancelCause(c.ctx)
	s := &session{stop: stop, done: make(chan struct{})}
	e.session = s
	e.users.Add(1)
	c.running.Go(func() { e.runSession(ctx, s) })
	return s, nil
}

// runSession downloads until there are no more readers.
func (e *cacheEntry) runSession(ctx context.Context, s *session) {
	c := e.cache
	var err error
	if c.acquireSessionSlot(ctx) {
		err = e.serveReaders(ctx, s)
		<-c.slots
	}
	if errors.Is(context.Cause(ctx), errIdle) || c.ctx.Err() != nil || errors.Is(err, context.Canceled) {
		err = nil
	}
	s.stop(nil)
	e.mu.Lock()
	s.err = err
	s.fetch = nil
	e.session = nil
	close(s.done)
	e.mu.Unlock()
	c.releaseEntry(e)
}

func (e *cacheEntry) serveReaders(ctx context.Context, s *session) error {
	c := e.cache
	ctx, cancel := context.WithCancel(ctx)
	e.mu.Lock()
	to := e.allowedScope()
	options := fetch.SourceOptions{Private: e.origin.offered > 0, Patience: e.origin.offered}
	e.mu.Unlock()
	if to != nil && to.To != c.opener.Node.ID() { // this peer will pass the content on, so do not take it from sources that restrict it
		options.Audience = fetch.Audience{IncludesOthers: true, IsScoped: to.LANOnly}
	}
	sources := c.opener.Engine.NewSourceSet(report.NewMeter(nil, report.PhaseLocal), options)
	var watching sync.WaitGroup
	watching.Go(func() { e.stopSessionWhenIdle(ctx, s) })
	ask := sync.OnceFunc(func() { watching.Go(func() { e.askSourcesForScope(ctx, sources) }) })
	err := e.downloadForReaders(ctx, sources, s, ask)
	if errors.Is(err, report.ErrNotFound) && sources.AcceptScoped() {
		e.restrictTo(&report.Scope{To: c.opener.Node.ID()})
		err = e.downloadForReaders(ctx, sources, s, ask)
	}
	cancel()
	watching.Wait()
	sources.Close()
	return err
}

// askSourcesForScope asks the sources who may download the content, unless this peer knows that already. The
// cached data is not served to other peers while its scope is unknown.
func (e *cacheEntry) askSourcesForScope(ctx context.Context, c *fetch.SourceSet) {
	e.mu.Lock()
	known := e.about.Scope != nil
	e.mu.Unlock()
	if known {
		return
	}
	found := resolve.Candidate{ID: e.id}
	e.cache.opener.Resolver.NewRequest(names.What{ID: e.id}, resolve.Options{}, c).AskKind(ctx, &found)
	e.restrictTo(found.Scope) // found.Scope is nil if AskKind has failed
}

// acquireSessionSlot waits until fewer than SessionsMax sessions are running. It returns false if ctx ends.
func (c *cache) acquireSessionSlot(ctx context.Context) (acquired bool) {
	tick := time.Tick(preemptEvery)
	for !chans.TrySend(c.slots, struct{}{}) {
		c.endIdlestSession()
		select {
		case c.slots <- struct{}{}:
			return true
		case <-tick:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// endIdlestSession ends the least recently used session for which no reader waits.
func (c *cache) endIdlestSession() {
	c.mu.Lock()
	defer c.mu.Unlock()
	var oldest *cacheEntry
	for _, e := range c.entries {
		e.mu.Lock()
		idle := e.session != nil && e.waiting == 0
		e.mu.Unlock()
		if idle && (oldest == nil || e.used.Before(oldest.used)) {
			oldest = e
		}
	}
	if oldest == nil {
		return
	}
	oldest.mu.Lock()
	defer oldest.mu.Unlock()
	if oldest.session != nil {
		oldest.session.stop(errIdle)
	}
}

func (e *cacheEntry) stopSessionWhenIdle(ctx context.Context, s *session) {
	for tick := time.Tick(sessionIdle / 8); chans.Await(ctx, tick) == nil; {
		e.cache.mu.Lock()
		idle := e.users.Load() == 1 && // only the session itself uses e
			time.Since(e.used) > sessionIdle
		e.cache.mu.Unlock()
		if idle {
			s.stop(errIdle)
			return
		}
	}
}

// downloadForReaders searches for sources, and then downloads the chunk groups that the readers want. It calls
// onSources between these steps, when the search may still be running.
func (e *cacheEntry) downloadForReaders(ctx context.Context, sources *fetch.SourceSet, s *session, onSources func()) error {
	e.mu.Lock()
	h := e.origin
	about := e.about
	live := e.live
	e.mu.Unlock()
	if err := e.findSourcesAndKind(ctx, sources, h, about); err != nil {
		return err
	}
	onSources()
	f := &fetch.Fetch{Sources: sources, Meter: sources.Meter, ID: e.id, Size: -1, Sink: e, OnDemand: true}
	if live != nil {
		e.cache.opener.Engine.Transfers.Offer(live)
		f.Size, f.Outboard, f.Have = live.Size(), live.Outboard(), live.Have()
	}
	f.Opened = func() { e.attachFetch(s, f) }
	_, err := f.Run(ctx)
	return err
}

func (e *cacheEntry) findSourcesAndKind(ctx context.Context, sources *fetch.SourceSet, h origin, about aboutCached) error {
	q := e.cache.opener.Resolver.NewRequest(names.What{ID: e.id, Kind: about.Kind, Name: about.Name, Peers: h.peers}, resolve.Options{}, sources)
	q.AddMirrors(e.id, h.mirrors)
	if !h.within.IsZero() {
		sources.SearchLAN(ctx, h.within)
		sources.SearchDHT(ctx, h.within)
	}
	if about.Kind == "" {
		found, err := q.ResolveID(ctx)
		if err != nil {
			return err
		}
		e.restrictTo(found.Scope) // first, because Resolve returns the scope as soon as the kind is known
		e.setKind(found.Kind, found.Name)
	} else {
		for _, p := range h.peers {
			sources.TryPeer(ctx, p)
		}
		sources.SearchLAN(ctx, e.id)
		if len(h.peers) == 0 {
			sources.SearchDHT(ctx, e.id) // no peers are known yet, so search immediately
		}
	}
	return q.OfferMirrors(ctx, e.id, 0)
}

// setKind records the kind and the name that a manifest gives to the content. If there is no manifest, the content
// is probably a file.
func (e *cacheEntry) setKind(kind names.Kind, name names.Name) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.about.Kind == "" {
		e.about.Kind = cmp.Or(kind, names.KindFile)
		e.guessed = kind == ""
	}
	e.about.Name = cmp.Or(e.about.Name, name)
	e.changed.Ring()
}

// attachFetch lets the readers control what f downloads.
func (e *cacheEntry) attachFetch(s *session, f *fetch.Fetch) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for i := f.Have.NextSet(0); i < f.Have.Len(); i = f.Have.NextSet(i + 1) {
		if !e.live.HasGroup(i) { // the cache has removed the group since f began
			f.MarkLost(i)
		}
	}
	s.fetch = f
	f.Focus(e.wantedSpans())
	e.changed.Ring()
}

// requestWantedGroups requests what the readers need now. The caller holds e.mu.
func (e *cacheEntry) requestWantedGroups() {
	if e.session != nil && e.session.fetch != nil {
		e.session.fetch.Focus(e.wantedSpans())
	}
}

// wantedSpans returns the ranges of chunk groups that the readers are about to read, beginning with the
// groups for which they wait. The caller holds e.mu.
func (e *cacheEntry) wantedSpans() (spans []content.Span) {
	var ahead []content.Span
	most := e.readAheadLimit()
	for r, index := range e.readers {
		if index < 0 {
			continue
		}
		if len(spans) == readersMax {
			break
		}
		spans = append(spans, content.Span{First: index, Count: 1})
		ahead = append(ahead, content.Span{First: index, Count: min(max(aheadMin, r.inOrder/2), most)})
	}
	return append(spans, ahead...)
}

// readAheadLimit returns the maximum read-ahead for one reader. All readers of a cache entry together use only a
// part of the quota, so that read-ahead data is not removed before it is read.
func (e *cacheEntry) readAheadLimit() int64 {
	return max(aheadMin, min(aheadMax, e.cache.quota.Load()/8/content.GroupSize/int64(max(1, len(e.readers)))))
}
