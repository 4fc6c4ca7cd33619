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
	id         peer.ID
	opener     *streamOpener // opens new streams; nil: there is only the first stream
	bulkOpener bulkOpener
	resharing  reshareTerms
	monitor    monitorState

	guide        atomic.Pointer[guide] // nil: there is no swarm stream
	isIncomplete atomic.Bool           // the peer has lacked something that the download needs

	opening sync.WaitGroup // goroutines that open connections; they are only started with mu held and while closed is false

	mu       sync.Mutex // guards all below
	closed   bool
	stops    []func() // cancel the goroutines that open connections
	lanes    laneSet
	received int64 // in bytes
	flow     flowMeter
	width    widthState
	renewals renewalBudget
}

// reshareTerms lets a peer refuse content that this peer would share with others. The zero value is for a peer that
// does not support wire.DataRequest.PassedOn.
type reshareTerms struct {
	passedOn func() bool // reports whether the data will be shared with others
	refused  func()      // called when the peer refuses a request because passedOn returned true; may be nil
}

// isPassedOn returns the value for wire.DataRequest.PassedOn.
func (t *reshareTerms) isPassedOn() bool { return t.passedOn != nil && t.passedOn() }

// recordRefusal calls t.refused if err is such a refusal.
func (t *reshareTerms) recordRefusal(err error) {
	if errors.Is(err, errRestricted) && t.refused != nil {
		t.refused()
	}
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

	r := &Remote{id: p, opener: w, lanes: laneSet{main: l}}
	r.bulkOpener.open = func(ctx context.Context) (node.Stream, error) {
		s, err := e.node.OpenBulk(ctx, p, wire.DataProtocol)
		if err != nil {
			return nil, err
		}
		r.bulkOpener.overQUIC.Store(node.IsBulkOverQUIC(s))
		return paced(s), nil
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.watchMainConn(ctx)
	return r, nil
}

// NewRemote returns the peer at the other end of s as a source. openBulk opens a bulk connection; it is nil
// if the peer has none. Tests call NewRemote with a pipe.
func NewRemote(p peer.ID, s node.Stream, openBulk func(context.Context) (node.Stream, error)) *Remote {
	return &Remote{id: p, lanes: laneSet{main: newLane(s, nil, nil)}, bulkOpener: bulkOpener{open: openBulk}}
}

func (r *Remote) Peer() peer.ID { return r.id }

// Via returns the kind of the current connection.
func (r *Remote) Via() node.Via {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lanes.main.stream.Via()
}

func (r *Remote) Size(ctx context.Context, id content.ID) (int64, error) {
	var size int64
	err := r.requestWithFailover(ctx, r.controlLane, func(l *lane) error {
		q := wire.DataRequest{Kind: wire.FrameInfo, ID: id, PassedOn: r.resharing.isPassedOn()}
		return l.askAndWait(ctx, q, func(a wire.DataAnswer) error {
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

	var values []byte
	for left := count; left > 0; {
		n := min(left, wire.OutboardCountMax)
		q := wire.DataRequest{Kind: wire.FrameOutboard, ID: id, Level: level, First: first, Count: n, PassedOn: r.resharing.isPassedOn()}

		var err error
		values, err = r.appendValues(ctx, values, q)
		if err != nil {
			return nil, err
		}

		first += n
		left -= n
	}
	return values, nil
}

// appendValues sends one request for chaining values, and appends the answer to values.
func (r *Remote) appendValues(ctx context.Context, values []byte, q wire.DataRequest) ([]byte, error) {
	start := len(values)
	end := start + int(32*q.Count)

	err := r.requestWithFailover(ctx, r.controlLane, func(l *lane) error {
		values = values[:start] // a connection that broke may have sent a part
		return l.askAndWait(ctx, q, func(a wire.DataAnswer) error {
			isNext := a.Kind != wire.FrameSize && a.Index == q.First+int64(len(values)-start)/32
			fits := len(a.Data) > 0 && len(a.Data)%32 == 0 && len(values)+len(a.Data) <= end
			if !isNext || !fits {
				return r.corruptError(q.ID, "received unrequested chaining values")
			}

			values = append(values, a.Data...)
			if a.Kind == wire.FrameLast && len(values) < end {
				return r.corruptError(q.ID, "chaining values are missing")
			}
			return nil
		})
	})
	return values, err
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
		q := wire.DataRequest{Kind: wire.FrameSpan, ID: id, First: rest.First, Count: rest.Count, PassedOn: r.resharing.isPassedOn()}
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

func (r *Remote) corruptError(id content.ID, format string, args ...any) error {
	return &report.CorruptError{ID: id, Peer: r.id, Reason: fmt.Sprintf(format, args...)}
}

// requestWithFailover calls pick() to choose a connection and do() to send a request on it. If the connection breaks,
// it repeats both calls. It returns the last error of do(), or ErrBusy if the peer is at its stream limit.
func (r *Remote) requestWithFailover(ctx context.Context, pick func() *lane, do func(*lane) error) error {
	for {
		l := pick()
		err := do(l)
		r.resharing.recordRefusal(err)

		mayRepeat := ctx.Err() == nil && (l.isConnectionError(err) || errors.Is(err, errRetired))
		if !mayRepeat {
			return err
		}

		if anyLeft := r.dropBrokenLane(l); anyLeft {
			continue
		}
		if renewed := r.renewMainConn(ctx, l); renewed {
			continue
		}

		if r.recordResetAtStreamLimit(l) {
			return ErrBusy
		}
		return err
	}
}

// dropBrokenLane stops using the broken connection l, and reports whether another one is left.
func (r *Remote) dropBrokenLane(l *lane) (anyLeft bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lanes.retire(l)
	return !r.closed && (l != r.lanes.main || len(r.lanes.bulk) > 0)
}

func (r *Remote) controlLane() *lane {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lanes.chooseForControl()
}

func (r *Remote) spanLane() *lane {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lanes.chooseForSpan()
}

func (r *Remote) hasAnswered() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.received > 0 || r.lanes.main.minRoundTripTime() > 0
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

	r.lanes.main.stream.Reset()
	for _, l := range r.lanes.bulk {
		l.stream.Reset()
	}
}

// Close cancels all requests and waits until all goroutines of r have ended.
func (r *Remote) Close() {
	r.disconnectWithoutWaiting()
	r.opening.Wait()

	r.lanes.main.close()
	for _, l := range slices.Concat(r.lanes.bulk, r.lanes.broken) {
		l.close()
	}
}
