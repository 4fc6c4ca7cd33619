package reader

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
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

	ctx, stop := context.WithCancelCause(e.cache.ctx)
	s := &session{stop: stop, done: make(chan struct{})}
	if err := e.cache.start(func() { e.runSession(ctx, s) }); err != nil {
		return nil, err
	}
	e.session = s // runSession needs e.mu before it can end
	e.users.Add(1)
	return s, nil
}

// runSession downloads until there are no more readers.
func (e *cacheEntry) runSession(ctx context.Context, s *session) {
	c := e.cache
	c.mu.Lock()
	c.working[s] = e
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.working, s)
	}()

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

// serveReaders uses the sources of a directory that is being copied. If there is none, or they fail, it searches for its own.
func (e *cacheEntry) serveReaders(ctx context.Context, s *session) error {
	op := e.cache.opener
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() { e.stopSessionWhenIdle(ctx, s) })

	e.mu.Lock()
	options := op.chooseSourceOptions(e.about.Scope, e.origin.offered)
	within := e.origin.within
	e.mu.Unlock()

	if d := op.copies.find(within); d != nil && d.options == options {
		d.rememberScope(nil, e.id)
		err := d.lendSources(ctx, func(ctx context.Context) error { return e.downloadFrom(ctx, d.ctx, d.sources, s) })
		if err == nil || ctx.Err() != nil {
			return err
		}
	}

	sources := op.Engine.NewSourceSet(report.NewMeter(nil, report.PhaseLocal), options)
	defer sources.Close()
	defer cancel()
	err := e.searchAndDownload(ctx, sources, s)
	if errors.Is(err, report.ErrNotFound) && sources.AcceptScoped() {
		e.restrictTo(&report.Scope{To: op.Node.ID()})
		err = e.searchAndDownload(ctx, sources, s)
	}
	return err
}

// chooseSourceOptions returns the options for content that sources restrict to a scope, which may be nil.
func (op *Opener) chooseSourceOptions(told *report.Scope, offered time.Duration) fetch.SourceOptions {
	options := fetch.SourceOptions{Private: offered > 0, Patience: offered}
	if told == nil {
		return options
	}

	if to := op.Access.ScopeOfCopy(told); to.To != op.Node.ID() { // this peer will pass the content on, so do not take it from sources that restrict it
		options.Audience = fetch.Audience{IncludesOthers: true, IsScoped: to.LANOnly}
	}
	return options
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
	for _, e := range c.working {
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

func (e *cacheEntry) searchAndDownload(ctx context.Context, sources *fetch.SourceSet, s *session) error {
	e.mu.Lock()
	h := e.origin
	about := e.about
	e.mu.Unlock()

	if err := e.findSourcesAndKind(ctx, sources, h, about); err != nil {
		return err
	}

	asking, stopAsking := context.WithCancel(ctx)
	var asker sync.WaitGroup
	defer asker.Wait()
	defer stopAsking()
	asker.Go(func() { e.askSourcesForScope(asking, sources) })

	return e.downloadFrom(ctx, ctx, sources, s)
}

// downloadFrom downloads the chunk groups that the readers want. dials is fetch.Fetch.Dials.
func (e *cacheEntry) downloadFrom(ctx, dials context.Context, sources *fetch.SourceSet, s *session) error {
	e.mu.Lock()
	live := e.live
	e.mu.Unlock()

	f := &fetch.Fetch{Sources: sources, Meter: sources.Meter, Dials: dials, ID: e.id, Size: -1, Sink: e, OnDemand: true}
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
		searchSources(ctx, sources, e.id, h.peers)
	}
	return q.OfferMirrors(ctx, e.id, 0)
}

// searchSources dials the known peers, and searches for more until ctx ends.
func searchSources(ctx context.Context, sources *fetch.SourceSet, id content.ID, known []peer.AddrInfo) {
	for _, p := range known {
		sources.TryPeer(ctx, p)
	}

	sources.SearchLAN(ctx, id)
	if len(known) == 0 {
		sources.SearchDHT(ctx, id)
	}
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
