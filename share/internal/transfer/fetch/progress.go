package fetch

import (
	"bufio"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// lastReportMax is how long an ending download waits for the answers to its last report.
const lastReportMax = 300 * time.Millisecond

// reporter tells each source how far the download is.
type reporter struct {
	ctx      context.Context // outlasts the download, because one that is cancelled reports that too
	cancel   context.CancelFunc
	share    wire.ShareRef
	describe func(source peer.ID) wire.Progress

	streams    sync.WaitGroup
	ending     chan struct{} // closed, with SourceSet.mu, when last is set
	last       wire.Progress
	oneStaysOn atomic.Bool
}

// BeginReports sends the results of describe to the sources, until the caller calls EndReports. Only the first call has an effect.
func (ss *SourceSet) BeginReports(download context.Context, share wire.ShareRef, describe func(source peer.ID) wire.Progress) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(download))
	rp := &reporter{ctx: ctx, cancel: cancel, share: share, describe: describe, ending: make(chan struct{})}

	ss.mu.Lock()
	defer ss.mu.Unlock()
	if !ss.reporter.CompareAndSwap(nil, rp) {
		cancel()
		return
	}
	for _, source := range ss.live {
		if r, ok := source.(*Remote); ok {
			ss.startReporting(r)
		}
	}
}

// The caller holds ss.mu.
func (ss *SourceSet) startReporting(r *Remote) {
	rp := ss.reporter.Load()
	if rp == nil || rp.last.End != "" || !ss.engine.node.Speaks(r.id, wire.ProgressProtocol) {
		return
	}
	rp.streams.Go(func() {
		if rp.reportUntilEnd(ss.engine, r) == wire.StaysOn {
			rp.oneStaysOn.Store(true)
		}
	})
}

// EndReports sends the last report. It returns true if a source has answered in time that it goes on serving the whole share.
func (ss *SourceSet) EndReports(last wire.Progress) (sourceStays bool) {
	rp := ss.reporter.Load()
	if rp == nil {
		return false
	}
	defer rp.cancel()

	ss.mu.Lock()
	rp.last = last
	close(rp.ending)
	hasEarlierGuide := slices.ContainsFunc(ss.live, ss.isGuideOfEarlierRelease)
	ss.mu.Unlock()

	defer time.AfterFunc(lastReportMax, rp.cancel).Stop()
	rp.streams.Wait()
	return rp.oneStaysOn.Load() || hasEarlierGuide
}

// isGuideOfEarlierRelease reports whether s can't answer a report, but still guides a swarm.
func (ss *SourceSet) isGuideOfEarlierRelease(s Source) bool {
	r, ok := s.(*Remote)
	if !ok || ss.engine.node.Speaks(r.id, wire.ProgressProtocol) {
		return false
	}
	g := r.guide.Load()
	return g != nil && len(g.listHolders()) > 0
}

// reportUntilEnd ignores errors, because the download works without reports. A source can outlast the connection that carries its
// reports, so it gets the last one on a new stream if the first stream breaks.
func (rp *reporter) reportUntilEnd(e *Engine, r *Remote) wire.Stay {
	if stay, err := rp.reportOnOneStream(e, r); err == nil {
		return stay
	}

	select {
	case <-rp.ending:
		return e.askWhetherStays(rp.ctx, r.id, rp.share, rp.last, node.OpenOptions{Relay: r.Via() == node.ViaRelay})
	case <-r.monitor.removed:
		return wire.StaysNot
	}
}

func (rp *reporter) reportOnOneStream(e *Engine, r *Remote) (wire.Stay, error) {
	stream, err := e.openProgressStream(rp.ctx, r.id, rp.share, node.OpenOptions{Relay: r.Via() == node.ViaRelay})
	if err != nil {
		return wire.StaysNot, err
	}
	defer stream.close()

	for tick := time.Tick(wire.ProgressEvery); ; {
		if err := stream.send(rp.describe(r.id)); err != nil {
			return wire.StaysNot, err
		}

		select {
		case <-tick:
		case <-rp.ending:
			return stream.sayFarewell(rp.last)
		case <-r.monitor.removed:
			return wire.StaysNot, nil
		}
	}
}

// AskWhoStays sends the last report of a download to each peer, and returns true as soon as one answer is accepted.
// ctx needs a deadline.
func (e *Engine) AskWhoStays(ctx context.Context, peers []peer.ID, share wire.ShareRef, last wire.Progress, accepts func(wire.Stay) bool) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	accepted := make(chan struct{}, 1)
	var asking sync.WaitGroup
	for _, p := range peers {
		asking.Go(func() {
			if accepts(e.askWhetherStays(ctx, p, share, last, node.OpenOptions{})) {
				chans.TrySend(accepted, struct{}{})
				cancel()
			}
		})
	}

	asking.Wait()
	return len(accepted) > 0
}

// askWhetherStays sends the last report on a stream of its own. A peer that does not answer does not stay.
func (e *Engine) askWhetherStays(ctx context.Context, p peer.ID, share wire.ShareRef, last wire.Progress, o node.OpenOptions) wire.Stay {
	stream, err := e.openProgressStream(ctx, p, share, o)
	if err != nil {
		return wire.StaysNot
	}
	defer stream.close()

	stay, _ := stream.sayFarewell(last)
	return stay
}

// progressStream is reset when the context of its opening ends.
type progressStream struct {
	stream network.Stream
	stop   func() bool
}

func (e *Engine) openProgressStream(ctx context.Context, p peer.ID, share wire.ShareRef, o node.OpenOptions) (*progressStream, error) {
	opening, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	stream, err := e.node.Open(opening, p, wire.ProgressProtocol, o)
	if err != nil {
		return nil, err
	}

	s := &progressStream{stream: stream, stop: context.AfterFunc(ctx, func() { stream.Reset() })}
	if err := s.send(share); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *progressStream) send(line any) error {
	if err := s.stream.SetWriteDeadline(time.Now().Add(RequestWrite)); err != nil {
		return err
	}
	return wire.WriteLine(s.stream, line)
}

func (s *progressStream) sayFarewell(last wire.Progress) (wire.Stay, error) {
	s.send(last) // ignore the error: a peer that does not serve the share answers without reading this
	answer, err := wire.ReadFarewell(bufio.NewReader(s.stream))
	if err != nil {
		return wire.StaysNot, err
	}
	return answer.Stays, nil
}

func (s *progressStream) close() {
	s.stop()
	s.stream.Reset()
}
