// Package serving runs the handlers of inbound streams. It limits how many streams are served at the same
// time, for each protocol and for each peer. Each stream that is served has a seat, and other streams wait in
// a queue for a free seat. When the node closes, the package ends all handlers. It does not know what the
// streams carry.
//
// Start with Handlers in this file.
package serving

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
)

// # Seats
//
// If all seats of a protocol or of a peer are taken, a new stream takes the seat of an idle stream, which is
// then reset. A stream is idle if its peer has requested nothing for two seconds. If no stream is idle, the
// new one waits in a queue. The next free seat goes to the peer with the fewest seats, and among equals to
// the stream that came first. After five seconds in the queue, HandlerConfig.Busy tells the peer to try again
// later.

const (
	// SeatsPerPeer is how many streams of one peer are served at the same time for one protocol. p2pshare
	// runs at most 24 downloads at the same time, but other implementations may open 64 streams.
	SeatsPerPeer = 64
	// seatsInAll is how many streams of all peers together are served at the same time for one protocol. It
	// is enough for 200 friends with five downloads each. An idle stream costs 40 KiB.
	seatsInAll = 1024
	// seatWait is how long a stream waits in the queue to be served. It must be less than 20 s, because a
	// download drops a peer that has not answered by then.
	seatWait = 5 * time.Second
	// recheckEvery is how often a waiting stream checks whether another stream has become idle.
	recheckEvery = 500 * time.Millisecond
	// idleMin is the time without a request after which a stream counts as idle. It is longer than one
	// second, because downloads ask for other sources once a second.
	idleMin = 2 * time.Second
	// servedValue is the weight that the connection manager gives to a peer while it is served. The
	// connections of peers with a low weight are closed first. A member of a DHT's table has weight 5.
	servedValue = 20
)

// HandlerConfig has the same fields as node.HandlerConfig, which documents them.
type HandlerConfig struct {
	PerPeer, Total int
	Sure           int
	Busy           func(context.Context, network.Stream) error
}

// errNoSeat is returned for a stream that is reset because it had to wait too long to be served.
var errNoSeat = errors.New("too many are served")

// Seats limits how many inbound streams, or how many bulk connections, of one protocol are served at the same
// time. The methods are safe for concurrent use.
type Seats struct {
	config HandlerConfig
	proto  protocol.ID
	conns  connmgr.ConnManager

	mu     sync.Mutex
	taken  map[peer.ID][]*seat // guarded by mu; no empty entries
	total  int                 // guarded by mu: number of taken seats
	queue  []*seat             // guarded by mu: streams that wait, the oldest first
	lookAt time.Time           // guarded by mu: the time of the next check for idle streams
	ended  []*seat             // guarded by mu: seats that were taken away, and whose streams must be reset
}

// seat allows one stream to be served. While the stream waits, its seat is an entry in the queue.
type seat struct {
	of        *Seats
	peer      peer.ID
	reset     func() error  // ends the stream
	assigned  chan struct{} // closed when the stream gets a seat, so that it can be served
	idleSince time.Time     // guarded by Seats.mu: when the stream became idle; zero: it is in use
}

// NewSeats returns the Seats of a protocol, which limit how many of its streams are served at the same time.
// If there are too many connections, the connection manager conns first closes those to peers that are not
// being served.
func NewSeats(conns connmgr.ConnManager, proto protocol.ID, c HandlerConfig) *Seats {
	c.PerPeer = cmp.Or(c.PerPeer, SeatsPerPeer)
	c.Total = cmp.Or(c.Total, seatsInAll)
	return &Seats{config: c, proto: proto, conns: conns, taken: map[peer.ID][]*seat{}}
}

func (ps *Seats) admitAndServeStream(ctx context.Context, s network.Stream, fn func(context.Context, network.Stream) error) error {
	for {
		p := ps.awaitStreamSlot(ctx, s.Conn().RemotePeer(), s.Reset)
		if p != nil {
			defer ps.Leave(p)
			return fn(WithSeat(ctx, p), s)
		}
		if ps.config.Busy == nil || ctx.Err() != nil {
			return errNoSeat
		}
		if err := ps.config.Busy(ctx, s); err != nil {
			return err
		}
	}
}

// withLockThenResetEvicted calls fn with ps.mu held, and then resets the streams that have lost their seats.
func (ps *Seats) withLockThenResetEvicted(fn func()) {
	ps.mu.Lock()
	fn()
	ended := ps.ended
	ps.ended = nil
	ps.mu.Unlock()
	for _, p := range ended {
		p.reset() // may wait for the network, so call it without the lock
	}
}

// Take returns a seat for a peer, which allows one more of its streams or bulk connections to be served. It
// does not wait, and returns nil if all seats are taken by streams that are in use.
func (ps *Seats) Take(who peer.ID, reset func() error) *seat {
	p := &seat{of: ps, peer: who, reset: reset, assigned: make(chan struct{})}
	ok := false
	ps.withLockThenResetEvicted(func() { ok = ps.tryAdmitStream(p, time.Now()) })
	if !ok {
		return nil
	}
	return p
}

// awaitStreamSlot puts a stream into the queue until it can be served, and returns its seat. It returns nil after
// seatWait, if ctx ends, or if the queue is full.
func (ps *Seats) awaitStreamSlot(ctx context.Context, who peer.ID, reset func() error) *seat {
	p := &seat{of: ps, peer: who, reset: reset, assigned: make(chan struct{})}
	full := false
	ps.withLockThenResetEvicted(func() {
		full = len(ps.queue) >= ps.config.Total
		if !full {
			ps.queue = append(ps.queue, p)
			ps.admitWaitingStreams(time.Now())
		}
	})
	if full {
		return nil
	}
	select {
	case <-p.assigned: // usually there is a free seat
		return p
	default:
	}
	over := time.After(seatWait)
	look := time.Tick(recheckEvery)
	for {
		select {
		case <-p.assigned:
			return p
		case now := <-look:
			ps.recheckWaitingStreams(now)
			continue
		case <-over:
		case <-ctx.Done():
		}
		if ps.leaveQueue(p) {
			return nil
		}
		return p // the stream was admitted at the last moment
	}
}

// recheckWaitingStreams gives the seats of idle streams to waiting streams, and resets these idle streams. The handler
// of each waiting stream calls recheckWaitingStreams regularly, but one check in each interval is enough for all.
func (ps *Seats) recheckWaitingStreams(now time.Time) {
	ps.withLockThenResetEvicted(func() {
		if !now.Before(ps.lookAt) {
			ps.lookAt = now.Add(recheckEvery / 2)
			ps.admitWaitingStreams(now)
		}
	})
}

// leaveQueue removes a stream from the queue, and reports whether it was still there.
func (ps *Seats) leaveQueue(p *seat) (wasQueued bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	i := slices.Index(ps.queue, p)
	if i < 0 {
		return false
	}
	ps.queue = slices.Delete(ps.queue, i, i+1)
	return true
}

// Leave must be called when a stream has ended. The next waiting stream is then served.
func (ps *Seats) Leave(p *seat) {
	ps.withLockThenResetEvicted(func() {
		ps.releaseStreamSlot(p)
		ps.admitWaitingStreams(time.Now())
	})
}

// releaseStreamSlot frees the seat of a stream, unless the stream has already lost it. The caller holds ps.mu.
func (ps *Seats) releaseStreamSlot(p *seat) {
	mine := ps.taken[p.peer]
	i := slices.Index(mine, p)
	if i < 0 {
		return
	}
	ps.total--
	ps.taken[p.peer] = slices.Delete(mine, i, i+1)
	if len(mine) == 1 {
		delete(ps.taken, p.peer)
		ps.conns.UntagPeer(p.peer, string(ps.proto))
	}
}

// admitWaitingStreams gives free seats, and the seats of idle streams, to waiting streams. The caller holds ps.mu.
func (ps *Seats) admitWaitingStreams(now time.Time) {
	refused := map[peer.ID]bool{} // peers whose waiting streams can't be served now
	for {
		best := -1
		for i, p := range ps.queue {
			if !refused[p.peer] && (best < 0 || len(ps.taken[p.peer]) < len(ps.taken[ps.queue[best].peer])) {
				best = i
			}
		}
		if best < 0 {
			return
		}
		p := ps.queue[best]
		if !ps.tryAdmitStream(p, now) {
			if ps.total >= ps.config.Total {
				return
			}
			refused[p.peer] = true
			continue
		}
		ps.queue = slices.Delete(ps.queue, best, best+1)
	}
}

// tryAdmitStream gives the stream of p a seat, if necessary the seat of an idle stream. It returns false if the
// limits are reached and no stream is idle. The caller holds ps.mu.
func (ps *Seats) tryAdmitStream(p *seat, now time.Time) bool {
	mine := ps.taken[p.peer]
	switch {
	case len(mine) >= ps.maxStreamsPerPeer():
		if !ps.evictLongestIdle(mine, now) {
			return false
		}
	case ps.total >= ps.config.Total:
		var most []*seat // seats of the peer that has the most seats, among the peers with an idle stream
		for _, theirs := range ps.taken {
			if len(theirs) > len(most) && slices.ContainsFunc(theirs, func(o *seat) bool { return o.isIdle(now) }) {
				most = theirs
			}
		}
		if !ps.evictLongestIdle(most, now) {
			return false
		}
	}
	if len(ps.taken[p.peer]) == 0 {
		ps.conns.TagPeer(p.peer, string(ps.proto), servedValue)
	}
	ps.taken[p.peer] = append(ps.taken[p.peer], p)
	ps.total++
	close(p.assigned)
	return true
}

// maxStreamsPerPeer returns how many streams of one peer may be served now. The caller holds ps.mu.
func (ps *Seats) maxStreamsPerPeer() int {
	if ps.config.Sure > 0 && ps.total >= ps.config.Total/2 {
		return min(ps.config.Sure, ps.config.PerPeer)
	}
	return ps.config.PerPeer
}

// evictLongestIdle frees one of the given seats: the seat of the stream that has been idle longest. It returns false if
// no stream is idle. The caller holds ps.mu.
func (ps *Seats) evictLongestIdle(of []*seat, now time.Time) (evicted bool) {
	var oldest *seat
	for _, o := range of {
		if o.isIdle(now) && (oldest == nil || o.idleSince.Before(oldest.idleSince)) {
			oldest = o
		}
	}
	if oldest == nil {
		return false
	}
	ps.releaseStreamSlot(oldest)
	ps.ended = append(ps.ended, oldest)
	return true
}

// isIdle reports whether the stream can lose its seat. The caller holds Seats.mu.
func (p *seat) isIdle(now time.Time) bool {
	return !p.idleSince.IsZero() && now.Sub(p.idleSince) >= idleMin
}

type seatKey struct{}

// WithSeat returns the context for the handler of the stream that has the seat p; see MarkIdle.
func WithSeat(ctx context.Context, p *seat) context.Context {
	return context.WithValue(ctx, seatKey{}, p)
}

// MarkIdle marks a stream as idle until the returned function is called. ctx is the context of the stream's
// handler. An idle stream may be reset to make room for another one.
func MarkIdle(ctx context.Context) (asked func()) {
	p, ok := ctx.Value(seatKey{}).(*seat)
	if !ok {
		return func() {}
	}
	p.setIdleSince(time.Now())
	return func() { p.setIdleSince(time.Time{}) }
}

func (p *seat) setIdleSince(since time.Time) {
	p.of.mu.Lock()
	defer p.of.mu.Unlock()
	p.idleSince = since
}

// Handlers runs the handlers of inbound streams, and ends them when the node closes. It contains their
// context, because libp2p passes no context with a stream.
type Handlers struct {
	log    *slog.Logger
	ctx    context.Context
	cancel context.CancelFunc

	mu     sync.Mutex
	closed bool // guarded by mu: no new handler may start
	wg     sync.WaitGroup
}

func New(log *slog.Logger) *Handlers {
	t := &Handlers{log: log}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t
}

// Handle serves a protocol on host h with fn, within the limits of c. The stream is closed when fn returns,
// and reset after an error or by Drain.
func (t *Handlers) Handle(h host.Host, proto protocol.ID, c HandlerConfig, fn func(context.Context, network.Stream) error) {
	seats := NewSeats(h.ConnManager(), proto, c)
	h.SetStreamHandler(proto, func(s network.Stream) {
		remote := s.Conn().RemotePeer()
		t.Serve(s, func(ctx context.Context) error {
			err := seats.admitAndServeStream(ctx, s, fn)
			if err != nil {
				t.log.Debug("stream ended", "protocol", proto, "peer", remote, "err", err)
			}
			return err
		})
	})
}

// resetter is the part of a stream or bulk connection that Serve needs.
type resetter interface {
	Close() error
	Reset() error
}

// Serve calls fn, and then closes s, or resets it if fn fails. Drain also resets s.
func (t *Handlers) Serve(s resetter, fn func(context.Context) error) {
	t.mu.Lock()
	if t.closed {
		t.mu.Unlock()
		s.Reset()
		return
	}
	t.wg.Add(1)
	t.mu.Unlock()
	defer t.wg.Done()

	stop := context.AfterFunc(t.ctx, func() { s.Reset() })
	defer stop()
	if err := fn(t.ctx); err != nil {
		s.Reset()
		return
	}
	s.Close()
}

// Spawn runs fn in a goroutine, which Drain ends. After Drain, it does nothing.
func (t *Handlers) Spawn(fn func(context.Context)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.closed {
		t.wg.Go(func() { fn(t.ctx) })
	}
}

// Drain ends all handlers and waits for them.
func (t *Handlers) Drain() {
	t.mu.Lock()
	t.closed = true
	t.mu.Unlock()
	t.cancel()
	t.wg.Wait()
}
