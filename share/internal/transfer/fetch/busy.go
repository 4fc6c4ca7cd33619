package fetch

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/transfer/claims"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// BusyRetry is the delay before a busy source is asked again, if the source does not specify one. Up to
	// half of it is added at random. The next attempt must come within 10 s, or this peer loses its place in
	// the uploading peer's queue.
	BusyRetry = 3 * time.Second
	// busyMax is how long a source may be busy and send nothing before it is dropped.
	busyMax = 10 * time.Minute
)

var errBusyTooLong = claims.Mark(report.Explainf(report.ErrUnreachable, "it has been busy for %s", busyMax), claims.ErrRefusal)

func busyRetryDelay(s Source, err error) time.Duration {
	if m, ok := s.(*mirror); ok {
		return m.RemainingPause()
	}
	rest := BusyRetry
	if said, ok := errors.AsType[*BusyError](err); ok && said.After > 0 {
		rest = said.After
	}
	return rest + rand.N(rest/2)
}

// reportBusy tells the user that s is busy, if no other source delivers data.
func (ss *SourceSet) reportBusy(s Source, retryIn time.Duration) {
	who := s.Peer().String()
	if m, ok := s.(*mirror); ok {
		who = names.Escape(m.URL())
	}
	ss.Meter.Queued(fmt.Sprintf("%s is busy; next attempt in %.0f s", who, math.Ceil(retryIn.Seconds())))
}

func (f *Fetch) getProofRetryingBusy(ctx context.Context, s Source) (*proof, error) {
	for begun := time.Now(); ; {
		p, err := f.getSizeProof(ctx, s)
		switch {
		case !errors.Is(err, ErrBusy):
			return p, err
		case time.Since(begun) > busyMax:
			return nil, errBusyTooLong
		}
		rest := busyRetryDelay(s, err)
		f.Sources.reportBusy(s, rest)
		chans.Await(ctx, time.After(rest))
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
}

// waitForBusySource handles a "busy" answer: it waits, and meanwhile dials peers that were not needed before. It
// reports whether to ask the source again.
func (p *participant) waitForBusySource(ctx context.Context, err error) (again bool) {
	f, rest := p.fetch, busyRetryDelay(p.source, err)
	f.mu.Lock()
	if p.busySince.IsZero() {
		p.busySince = time.Now()
	}
	long := time.Since(p.busySince) > busyMax
	f.mu.Unlock()
	if long {
		f.Sources.Drop(p.source, errBusyTooLong)
		p.cancel()
		return false
	}
	if f.Sources.engine != nil { // the engine dials the peers; it is nil only in tests
		f.Sources.dialSparePeers(f.Dials)
	}
	f.Sources.reportBusy(p.source, rest)
	chans.Await(ctx, time.After(rest))
	return true
}

// pauseSourceAndRequeue returns the file f to the queue, because the source p was busy. p may be asked for f again. The
// result is how long p must pause, or 0 if it is already paused.
func (s *SmallFetch) pauseSourceAndRequeue(p pipeline, f *SmallFile, err error) (pause time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	src := s.bySource[p]
	if src.busySince.IsZero() {
		src.busySince = now
	}
	if now.After(src.pausedUntil) {
		pause = busyRetryDelay(p, err)
		src.pausedUntil = now.Add(pause)
	}
	if now.Sub(src.busySince) < busyMax { // ask p for f again, unless p has been busy for busyMax; then the download of f can fail
		f.allowRetryFromSource(p)
	}
	s.queue.requeueFailed(f)
	s.wakeAll()
	return pause
}
