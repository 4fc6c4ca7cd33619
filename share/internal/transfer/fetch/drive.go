package fetch

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/picker"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

const (
	// requestsPerSource is how many ranges of up to 4 MiB are requested from a fast source at a time. These
	// 32 MiB fill a path of 2 Gb/s with a round trip of 130 ms.
	requestsPerSource = 8
	// reviewInterval is how often the picker's decisions are reviewed even if nothing has arrived, for
	// example because a source has fallen silent.
	reviewInterval = 200 * time.Millisecond
	// newsTimeout is how long to wait for new chunk groups when no source has one that this peer needs. The
	// sources may still be downloading them.
	newsTimeout = 20 * time.Second
)

// downloadMissingGroups keeps all sources busy with the requests that the picker chooses, until the content is
// complete. opener is the source that has proved the size, or nil.
func (f *Fetch) downloadMissingGroups(run context.Context, opener Source) error {
	ctx, cancel := context.WithCancel(run)
	defer cancel()
	g, ctx := errgroup.WithContext(ctx)
	active := map[Source]bool{}
	tick := time.Tick(reviewInterval)
	askAgain := time.Tick(havesIntervalComplete)
	for {
		live, more, changed := f.Sources.Current()
		for _, s := range live {
			if !active[s] {
				active[s] = true
				if !f.Sources.checkAndNoteDistrust(s, f.ID) {
					f.addSource(ctx, g, s, s == opener)
				}
			}
		}
		done, useful, hope, progress := f.sourceStatus()
		if done {
			break
		}
		if !useful && !f.Sources.SeekMoreSources(f.Dials, f.ID) && !more && !hope {
			cancel()
			if err := ignoreCancelled(g.Wait()); err != nil {
				return err // the goroutines ended because a write to the sink failed
			}
			return f.Sources.exhaustedSourcesError(run, f.ID)
		}
		select {
		case <-changed:
		case <-progress:
		case <-tick:
			f.mu.Lock()
			f.cancelUnneededRequests()
			for _, p := range f.participants {
				p.updateMinGroupsInFlight()
			}
			f.progress.Ring()
			f.mu.Unlock()
		case <-askAgain:
			maps.DeleteFunc(active, func(s Source, _ bool) bool { return f.mayGetMore(s) })
		case <-ctx.Done():
			err := g.Wait()
			if done, _, _, _ := f.sourceStatus(); done { // the last chunk group arrived at the same time
				return f.completionError(err)
			}
			return cmp.Or(err, context.Cause(ctx))
		}
	}
	cancel() // cancel duplicate requests
	return f.completionError(g.Wait())
}

// mayGetMore reports whether s was given up for this file, but is a former holder that may still get it from others.
func (f *Fetch) mayGetMore(s Source) bool {
	f.mu.Lock()
	isGivenUp := f.participants[s] == nil
	f.mu.Unlock()
	return isGivenUp && f.Sources.isAdopted(s)
}

// completionError returns the error of a download whose chunk groups have all arrived. The argument err is the first
// error of the goroutines.
func (f *Fetch) completionError(err error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.sinkErr != nil {
		return f.sinkErr // the last write failed
	}
	return ignoreCancelled(err)
}

func ignoreCancelled(err error) error {
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// sourceStatus reports whether the download is complete, whether any source has chunk groups that this peer
// needs, and whether a source may soon get such groups.
func (f *Fetch) sourceStatus() (done, useful, usefulSoon bool, progress <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, p := range f.participants {
		useful = useful || f.download.IsUseful(p.number)
	}
	usefulSoon = len(f.participants) > 0 && f.elapsedTime()-f.lastNews < newsTimeout
	return f.download.Done(), useful, usefulSoon, f.progress.Next()
}

// addSource adds s to the download and starts its workers. If s is a peer, it is asked which chunk groups it
// has. Until the peer answers, it is assumed to have no groups. A peer that has proved the size is assumed to have all.
func (f *Fetch) addSource(ctx context.Context, g *errgroup.Group, s Source, provedSize bool) {
	p := &participant{fetch: f, source: s, lacks: make(chan struct{}, 1)}
	if r, ok := s.(*Remote); ok && f.shouldAskAvailability() {
		p.remote = r
	}
	role := f.roleOf(s)

	f.mu.Lock()
	f.next++
	p.number = f.next
	f.participants[s] = p
	join := f.download.JoinPartial
	switch {
	case p.remote == nil, role == roleGuide:
		join = f.download.Join
	case provedSize:
		join = f.download.JoinGuessed
	}
	join(p.number)
	if p.remote != nil && p.remote.monitor.isReconnected { // the peer has reconnected and will report its chunk groups soon, so restart newsTimeout
		f.lastNews = f.elapsedTime()
	}
	f.mu.Unlock()

	ctx, p.cancel = context.WithCancel(ctx)
	left := new(sync.WaitGroup)
	if p.remote != nil {
		left.Go(func() { p.pollGroupsAndPeers(ctx) })
	}
	workers := 0              // guarded by f.mu
	p.startWorkers = func() { // the caller holds f.mu; must not be called after all workers have ended
		for ; workers < f.countWorkers(s); workers++ {
			left.Add(1)
			g.Go(func() error {
				defer left.Done()
				return p.runRequests(ctx)
			})
		}
	}
	f.mu.Lock()
	p.startWorkers()
	f.mu.Unlock()
	g.Go(func() error { // remove the source after its last request
		left.Wait()
		p.cancel()
		f.mu.Lock()
		defer f.mu.Unlock()
		f.download.Leave(p.number)
		delete(f.participants, s)
		f.progress.Ring()
		return nil
	})
}

// countWorkers returns how many requests for this file may be pending at s.
func (f *Fetch) countWorkers(s Source) int {
	if f.findGuide(s) != nil {
		return int(min(f.Size/spanBytes+2, picker.GuidedParts))
	}
	return int(min(content.GroupCount(f.Size), int64(maxRequestsPerSource(s))))
}

type participant struct {
	fetch        *Fetch
	source       Source
	remote       *Remote // the source, if it is a peer that is asked which chunk groups it has; otherwise nil
	number       picker.Source
	cancel       context.CancelFunc // removes the source from the download
	startWorkers func()             // starts more workers if the source now allows more requests at a time
	lacks        chan struct{}      // capacity 1: signals that a chunk group is missing at the source

	answered  bool      // guarded by fetch.mu: the source has reported its chunk groups
	refused   int       // guarded by fetch.mu: number of consecutive "not held" answers after the source has reported its chunk groups
	busySince time.Time // guarded by fetch.mu: time of the first busy answer after the last data; zero: the source is not busy
}

// updateMinGroupsInFlight makes the picker request something on each connection to the source. The caller holds
// p.fetch.mu.
func (p *participant) updateMinGroupsInFlight() {
	if r, ok := p.source.(*Remote); ok {
		p.fetch.download.SetParallel(p.number, int64(r.minGroupsInFlight()))
	}
}

// refusedMax is how many consecutive "not held" answers are accepted from a source after it has reported its
// chunk groups. Some of them answer requests that were sent before the report.
const refusedMax = 64

// runRequests requests one range of chunk groups after another from the source. It returns an error only if the
// whole download must end.
func (p *participant) runRequests(ctx context.Context) error {
	f := p.fetch
	for {
		role := f.roleOf(p.source)
		f.mu.Lock()
		span, ok := p.pickSpan(role)
		done := f.download.Done()
		progress := f.progress.Next()
		sinkErr := f.sinkErr
		f.mu.Unlock()
		switch {
		case ok: // even if ctx has ended, requestSpan must return the range to the picker
			if again, err := p.requestSpan(ctx, span); !again {
				return err
			}
			continue
		case done || ctx.Err() != nil:
			return sinkErr
		}
		chans.Await(ctx, progress)
	}
}

// pickSpan returns the next request to the source. The caller holds p.fetch.mu.
func (p *participant) pickSpan(role role) (_ content.Span, ok bool) {
	if !role.isAskedForData() {
		return content.Span{}, false
	}
	f := p.fetch
	f.download.SetGuided(p.number, f.countGuidedGroups(p.source))
	return f.download.Next(p.number, f.elapsedTime())
}

// requestSpan requests one range of chunk groups and reports whether to continue with this source.
func (p *participant) requestSpan(ctx context.Context, span content.Span) (again bool, fatal error) {
	f := p.fetch
	r := picker.Request{Source: p.number, Span: span}
	asking, cancel := context.WithCancel(ctx)
	defer cancel()
	f.mu.Lock()
	f.cancels[r] = cancel
	f.mu.Unlock()
	err := f.getSpan(asking, p.source, f.Size, span, func(from Source, index int64, data []byte) error {
		if err := f.Verify(f.Outboard, from, index, data); err != nil {
			return err
		}
		if err := f.writeGroupIfNew(from, p.number, index, data); err != nil {
			return err
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		p.refused = 0
		p.busySince = time.Time{}
		p.updateMinGroupsInFlight()
		p.startWorkers()
		return nil
	})
	return p.finishRequest(ctx, r, err, asking.Err() != nil)
}

// finishRequest records the result of a request and reports whether to continue with this source.
func (p *participant) finishRequest(ctx context.Context, r picker.Request, err error, cancelled bool) (again bool, fatal error) {
	f := p.fetch
	f.mu.Lock()
	delete(f.cancels, r)
	f.download.Settled(p.number, r.Span)
	switch {
	case errors.Is(err, report.ErrCorrupt):
		f.download.Expel(p.number)
	case errors.Is(err, ErrNotHeld) && p.remote != nil:
		f.download.RecordLack(p.number, r.Span)
		if p.answered {
			p.refused++
		}
	}
	refused := p.refused
	f.progress.Ring()
	sinkErr := f.sinkErr
	f.mu.Unlock()
	if errors.Is(err, ErrNotHeld) {
		f.Sources.markIncomplete(p.source)
	}
	switch {
	case sinkErr != nil:
		return false, sinkErr
	case err == nil, errors.Is(err, errRecalled) && ctx.Err() == nil:
		return true, nil
	case errors.Is(err, ErrBusy):
		return p.waitForBusySource(ctx, err), nil
	case errors.Is(err, ErrNotHeld) && p.remote != nil && refused < refusedMax:
		chans.TrySend(p.lacks, struct{}{})
		return true, nil
	case errors.Is(err, ErrNotHeld) && p.remote == nil:
		p.cancel() // stop using this source: it is not a peer, and only peers are asked again after they lacked a chunk group
		return false, nil
	case ctx.Err() != nil && !errors.Is(err, report.ErrCorrupt): // the source is no longer used, so only a corrupt answer is still recorded (below)
		return false, nil
	case cancelled && errors.Is(err, context.Canceled):
		return true, nil
	}
	f.Sources.penalizeSource(p.source, err)
	p.cancel()
	return false, nil
}
