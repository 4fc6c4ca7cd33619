package fetch

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/compression"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

// Remote is another peer as a source. It uses several connections, called lanes. The first is a libp2p
// stream, which has the lowest latency. For large downloads it also opens bulk connections and spreads the
// requests over them, so that several processors decrypt and verify. If a lane breaks, its requests are
// repeated on another one. If no lane is left, the source fails.
type Remote struct {
	id       peer.ID
	opener   *streamOpener                              // opens new streams; nil: there is only the first stream
	openBulk func(context.Context) (node.Stream, error) // nil: bulk connections are not available
	lanes    func() int                                 // returns how many bulk connections to open; nil: BulkLanes
	passedOn func() bool                                // value for wire.DataRequest.PassedOn: whether the data will be shared with others; nil: the peer does not support this field
	refused  func()                                     // called when the peer refuses a request because passedOn returned true

	overQUIC atomic.Bool // the newest bulk connection runs over QUIC

	guide        atomic.Pointer[guide] // nil: there is no swarm stream
	isIncomplete atomic.Bool           // the peer has lacked something that the download needs

	wasUseful bool          // the peer was a useful source before, over another connection
	removed   chan struct{} // closed when the SourceSet drops the source; nil: the source is not monitored
	toRedial  bool          // whether to redial the peer; set before close(removed)

	mu                sync.Mutex
	main              *lane          // guarded by mu
	bulk              []*lane        // guarded by mu: bulk connections that work
	broken            []*lane        // guarded by mu: connections that Close must wait for
	closed            bool           // guarded by mu
	widenFrom         int64          // guarded by mu: OpenBulkConns has no effect before this number of bytes was received
	lanesPlanned      int            // guarded by mu: number of bulk connections opened at first
	opening           sync.WaitGroup // goroutines that open connections; they are only started with mu held and while closed is false
	stops             []func()       // guarded by mu: functions that cancel the goroutines that open connections
	received          int64          // guarded by mu; in bytes
	receivedAtRenewal int64          // guarded by mu: number of bytes received before the main connection was last renewed
	receivedWhenStuck int64          // guarded by mu: the same when stuck lanes were last replaced
	renewedInRow      int            // guarded by mu: number of renewals since data arrived
	renewedEarly      bool           // guarded by mu: a lost connection was replaced before any data arrived
	resetsInRow       int            // guarded by mu: consecutive connections that the peer reset immediately; see recordResetAtStreamLimit
	atLimit           bool           // guarded by mu: the last connection was reset because the peer was at its stream limit
	bulkOpening       int            // guarded by mu: number of bulk connections that are being opened, and will be used
	replaced          int            // guarded by mu: how often replaceMainConn has ended all other connections
	flow              flowMeter      // guarded by mu
	adjusting         bool           // guarded by mu: adjustLaneCount is running
	requestMin        int            // guarded by mu: minimum number of chunk groups to request so that no connection is idle; 0: no minimum
}

// OpenRemote opens a data stream to a peer that is connected or has known addresses. Downloads are limited by
// e.Down and by the argument pace, which may be nil. The caller must close the result.
func (e *Engine) OpenRemote(ctx context.Context, p peer.ID, pace *Limiter) (*Remote, error) {
	return e.openCountedRemote(ctx, p, pace, nil, nil)
}

// openCountedRemote is like OpenRemote, and adds the bytes that arrive to received. That and confirm may be nil.
func (e *Engine) openCountedRemote(ctx context.Context, p peer.ID, pace *Limiter, received *atomic.Int64, confirm *confirmTerms) (*Remote, error) {
	limits := []*Limiter{&e.Down}
	if pace != nil {
		limits = append(limits, pace)
	}
	paced := func(s node.Stream) node.Stream {
		down := paceDownload(s, limits...)
		down.received = received
		return down
	}
	w := &streamOpener{node: e.node, to: p, paced: paced, confirm: confirm, reopening: make(chan struct{}, 1)}
	if !e.NoCompression {
		w.gauge = &compression.Gauge{}
	}
	l, err := w.openStreamWithRetries(ctx)
	if err != nil {
		return nil, err
	}
	if w.gauge != nil {
		w.gauge.SameMachine = l.stream.Via() == node.ViaLAN && slices.ContainsFunc(l.addrs, manet.IsIPLoopback)
	}
	r := &Remote{id: p, opener: w}
	r.openBulk = func(ctx context.Context) (node.Stream, error) {
		s, err := e.node.OpenBulk(ctx, p, wire.DataProtocol)
		if err != nil {
			return nil, err
		}
		r.overQUIC.Store(node.IsBulkOverQUIC(s))
		return paced(s), nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.setAndWatchMainConn(ctx, l)
	return r, nil
}

// NewRemote returns the peer at the other end of s as a source. openBulk opens a bulk connection; it is nil
// if the peer has none. Tests call NewRemote with a pipe.
func NewRemote(p peer.ID, s node.Stream, openBulk func(context.Context) (node.Stream, error)) *Remote {
	return &Remote{id: p, main: newLane(s, nil, nil), openBulk: openBulk}
}

func (r *Remote) Peer() peer.ID { return r.id }

// Via returns the kind of the current connection.
func (r *Remote) Via() node.Via {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.main.stream.Via()
}

func (r *Remote) Size(ctx context.Context, id content.ID) (int64, error) {
	var size int64
	err := r.requestWithFailover(ctx, r.controlLane, func(l *lane) error {
		return l.askAndWait(ctx, wire.DataRequest{Kind: wire.FrameInfo, ID: id, PassedOn: r.willBeReshared()}, func(a wire.DataAnswer) error {
			if a.Kind != wire.FrameSize {
				return r.corruptError(id, "unexpected response to a request for the size")
			}
			size = a.Size
			return nil
		})
	})
	return size, err
}

func (r *Remote) Values(ctx context.Context, id content.ID, level byte, first, count int64) ([]byte, error) {
	if count*content.GroupSize >= r.bulkThreshold() {
		r.OpenBulkConns(ctx, id) // open bulk connections early, because the content itself is requested next
	}
	var got []byte
	for first, left := first, count; left > 0; {
		n := min(left, wire.OutboardCountMax)
		from := len(got)
		want := from + int(32*n)
		q := wire.DataRequest{Kind: wire.FrameOutboard, ID: id, Level: level, First: first, Count: n, PassedOn: r.willBeReshared()}
		err := r.requestWithFailover(ctx, r.controlLane, func(l *lane) error {
			got = got[:from]
			return l.askAndWait(ctx, q, func(a wire.DataAnswer) error {
				if a.Kind == wire.FrameSize || a.Index != first+int64(len(got)-from)/32 ||
					len(a.Data)%32 != 0 || len(a.Data) == 0 || len(got)+len(a.Data) > want {
					return r.corruptError(id, "received unrequested chaining values")
				}
				got = append(got, a.Data...)
				if a.Kind == wire.FrameLast && len(got) < want {
					return r.corruptError(id, "chaining values are missing")
				}
				return nil
			})
		})
		if err != nil {
			return nil, err
		}
		first, left = first+n, left-n
	}
	return got, nil
}

func (r *Remote) Span(ctx context.Context, id content.ID, size int64, span content.Span, fn func(int64, []byte) error) error {
	for {
		if err := r.spanUntilRecalled(ctx, id, &span, fn); !errors.Is(err, errRecalled) {
			return err
		}
	}
}

// spanUntilRecalled is like Span, but may return errRecalled. It removes the chunk groups that arrive from rest.
func (r *Remote) spanUntilRecalled(ctx context.Context, id content.ID, rest *content.Span, fn func(int64, []byte) error) error {
	return r.requestWithFailover(ctx, r.spanLane, func(l *lane) error {
		q := wire.DataRequest{Kind: wire.FrameSpan, ID: id, First: rest.First, Count: rest.Count, PassedOn: r.willBeReshared()}
		return l.askAndWait(ctx, q, func(a wire.DataAnswer) error {
			switch {
			case a.Kind == wire.FrameSize || a.Index != rest.First || rest.Count == 0:
				return r.corruptError(id, "received unrequested chunk groups")
			case a.Kind == wire.FrameLast && rest.Count > 1:
				return r.corruptError(id, "chunk groups are missing")
			}
			rest.First++
			rest.Count--
			r.countBytesAndAddLanes(ctx, id, int64(len(a.Data)))
			return fn(a.Index, a.Data)
		})
	})
}

func (r *Remote) willBeReshared() bool { return r.passedOn != nil && r.passedOn() }

func (r *Remote) corruptError(id content.ID, format string, args ...any) error {
	return &report.CorruptError{ID: id, Peer: r.id, Reason: fmt.Sprintf(format, args...)}
}

// requestWithFailover calls pick() to choose a connection and do() to send a request on it. If the connection breaks,
// it repeats both calls. It returns the last error of do(), or ErrBusy if the peer is at its stream limit.
func (r *Remote) requestWithFailover(ctx context.Context, pick func() *lane, do func(*lane) error) error {
	for {
		l := pick()
		err := do(l)
		if errors.Is(err, errRestricted) && r.refused != nil {
			r.refused()
		}
		switch {
		case ctx.Err() != nil, !l.isConnectionError(err) && !errors.Is(err, errRetired):
			return err
		case !r.dropBrokenLane(l) && !r.renewMainConn(ctx, l):
			if r.recordResetAtStreamLimit(l) {
				return ErrBusy
			}
			return err
		}
	}
}

// dropBrokenLane stops using the broken connection l, and reports whether another one is left. A broken main
// connection stays in r.main until it is replaced.
func (r *Remote) dropBrokenLane(l *lane) (anyLeft bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := slices.Index(r.bulk, l); i >= 0 { // otherwise another request has already removed the connection
		r.bulk = slices.Delete(r.bulk, i, i+1)
		r.broken = append(r.broken, l)
	}
	return !r.closed && (l != r.main || len(r.bulk) > 0)
}

// controlLane returns the connection for small requests.
func (r *Remote) controlLane() *lane {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.bulk) > 0 && r.main.isBroken() {
		return r.bulk[0]
	}
	return r.main
}

// spanLane returns the bulk connection with the least pending data, or the main connection if there is no
// bulk connection.
func (r *Remote) spanLane() *lane {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.bulk) == 0 {
		return r.main
	}
	return slices.MinFunc(r.bulk, func(a, b *lane) int { return int(a.pendingBytes.Load() - b.pendingBytes.Load()) })
}

func (r *Remote) hasAnswered() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.received > 0 || r.main.minRoundTripTime() > 0
}

// timeWaitingForData returns how long r has waited for data. It is 0 if no request is pending.
func (r *Remote) timeWaitingForData() time.Duration {
	silent := time.Duration(math.MaxInt64)
	for _, l := range r.listLanes() {
		if ofLane, isWaiting := l.measureSilence(); isWaiting {
			silent = min(silent, ofLane)
		}
	}
	if silent == math.MaxInt64 {
		return 0
	}
	return silent
}

// contextUntilClose returns a context that ends when r is closed. The caller holds r.mu.
func (r *Remote) contextUntilClose(ctx context.Context) context.Context {
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	r.stops = append(r.stops, stop)
	return ctx
}

// disconnectWithoutWaiting resets all connections, which cancels all requests. r can't be used afterwards.
func (r *Remote) disconnectWithoutWaiting() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	for _, stop := range r.stops {
		stop()
	}
	r.main.stream.Reset()
	for _, l := range r.bulk {
		l.stream.Reset()
	}
}

// Close cancels all requests and waits until all goroutines of r have ended.
func (r *Remote) Close() {
	r.disconnectWithoutWaiting()
	r.opening.Wait()
	r.main.close()
	for _, l := range slices.Concat(r.bulk, r.broken) {
		l.close()
	}
}
