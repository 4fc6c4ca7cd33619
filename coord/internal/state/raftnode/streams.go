package raftnode

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// Streams is a Carrier that uses streams between peers.
type Streams struct {
	*raft.NetworkTransport
	*streamLayer
}

// NewStreams returns a Carrier for the peer self. dial opens a stream to another member of the group. timeout
// limits one request and its answer, apart from the time that a long request travels: see pace.go.
func NewStreams(self peer.ID, timeout time.Duration, log *slog.Logger, dial func(context.Context, peer.ID) (network.Stream, error)) *Streams {
	layer := &streamLayer{
		self:     self,
		dial:     dial,
		incoming: make(chan net.Conn),
		conns:    map[*streamConn]struct{}{},
		routes:   map[peer.ID]*route{},
		asked:    map[peer.ID]time.Time{},
	}
	layer.ctx, layer.cancel = context.WithCancel(context.Background())
	return &Streams{raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: layer, MaxPool: 3, Timeout: timeout, Logger: newRaftLogger(log),
	}), layer}
}

// AppendEntriesPipeline opens a stream on which entries are sent without waiting for the answers to earlier
// ones.
func (c *Streams) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := c.NetworkTransport.AppendEntriesPipeline(id, to)
	if err != nil {
		return nil, err
	}
	return newPipeline(p), nil
}

// Close closes all streams. Waiting calls of Accept, Dial and Serve return.
func (c *Streams) Close() error {
	c.streamLayer.Close()
	c.CloseStreams()
	return c.NetworkTransport.Close()
}

// streamLayer carries one group's Raft messages over streams between peers. A member's address is its peer
// ID, so the connection authenticates both sides and encrypts the messages.
//
// It implements raft.StreamLayer.
type streamLayer struct {
	self peer.ID
	dial func(context.Context, peer.ID) (network.Stream, error)

	// incoming is unbuffered. A stream waits until Raft accepts it, the peer disconnects, or Close is called.
	incoming chan net.Conn
	ctx      context.Context // ends with Close; stored here because Raft passes no context to Dial and Accept
	cancel   context.CancelFunc

	mu    sync.Mutex
	conns map[*streamConn]struct{} // guarded by mu
	until time.Time                // guarded by mu: no streams are opened or accepted until this time; set by Mute

	routes map[peer.ID]*route    // guarded by mu
	asked  map[peer.ID]time.Time // guarded by mu: when the last bytes of a member's requests arrived

	backlogAt time.Time // guarded by mu: when the last piece of a request arrived that took longer than backlogAfter
}

type peerAddr peer.ID

func (peerAddr) Network() string  { return "p2pshare" }
func (a peerAddr) String() string { return peer.ID(a).String() }

func (l *streamLayer) Addr() net.Addr { return peerAddr(l.self) }

// ErrMuted is returned for new streams while Carrier.Mute keeps this member disconnected from the others.
var ErrMuted = errors.New("this member does not answer while its disk hangs")

// dialTimeout replaces Raft's time limit for a request, because a new connection needs several round trips.
const dialTimeout = 5 * time.Second

func (l *streamLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	to, err := peer.Decode(string(address))
	if err != nil {
		return nil, fmt.Errorf("member address %.70q is no device ID", address)
	}
	if l.isMuted() {
		return nil, ErrMuted
	}
	ctx, cancel := context.WithTimeout(l.ctx, dialTimeout)
	defer cancel()
	s, err := l.dial(ctx, to)
	if err != nil {
		return nil, err
	}

	c, err := l.trackStream(s, false)
	if err != nil {
		return nil, err
	}
	return &pacedConn{streamConn: c, route: l.findRoute(to), timeout: timeout, pieceSize: pieceMin}, nil
}

func (l *streamLayer) findRoute(to peer.ID) *route {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.routes[to] == nil {
		l.routes[to] = new(route)
	}
	return l.routes[to]
}

func (l *streamLayer) BusyUntil(to peer.ID) time.Time {
	r := l.findRoute(to)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.busyTill
}

func (l *streamLayer) CancelLongMessages(to peer.ID) { l.findRoute(to).cancel.Ring() }

func (l *streamLayer) recordRequest(from peer.ID, began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.asked[from] = time.Now()
	if time.Since(began) > backlogAfter {
		l.backlogAt = time.Now()
	}
}

func (l *streamLayer) IsCatchingUp() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(l.backlogAt) < backlogPause
}

// hasRivalSince reports whether a member other than sender has sent a request after the given time.
func (l *streamLayer) hasRivalSince(sender peer.ID, since time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for p, at := range l.asked {
		if p != sender && at.After(since) {
			return true
		}
	}
	return false
}

// Serve passes an accepted stream to Raft. It returns when Raft or the peer has closed the stream, or ctx has
// ended.
func (l *streamLayer) Serve(ctx context.Context, s network.Stream) error {
	c, err := l.trackStream(s, true)
	if err != nil {
		return err
	}
	defer c.Close()
	select {
	case l.incoming <- &servedConn{streamConn: c}:
	case <-ctx.Done():
		return ctx.Err()
	case <-l.ctx.Done():
		return net.ErrClosed
	}
	chans.Await(ctx, c.closed)
	return nil
}

func (l *streamLayer) trackStream(s network.Stream, accepted bool) (*streamConn, error) {
	c := &streamConn{Stream: s, layer: l, accepted: accepted, closed: make(chan struct{})}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ctx.Err() != nil || time.Now().Before(l.until) {
		s.Reset()
		return nil, net.ErrClosed
	}
	l.conns[c] = struct{}{}
	return c, nil
}

// Accept returns the next stream passed to Serve.
func (l *streamLayer) Accept() (net.Conn, error) {
	select {
	case c := <-l.incoming:
		return c, nil
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

func (l *streamLayer) Mute(d time.Duration) {
	l.mu.Lock()
	l.until = time.Now().Add(d)
	l.mu.Unlock()
	l.Reset(func(peer.ID, bool) bool { return true })
}

func (l *streamLayer) isMuted() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Now().Before(l.until)
}

func (l *streamLayer) Reset(drop func(p peer.ID, accepted bool) bool) {
	l.mu.Lock()
	var ended []*streamConn
	for c := range l.conns {
		if drop(c.Conn().RemotePeer(), c.accepted) {
			ended = append(ended, c)
		}
	}
	l.mu.Unlock()
	for _, c := range ended {
		c.Close()
	}
}

// Close closes all streams. Waiting calls of Accept, Dial and Serve return.
func (l *streamLayer) Close() error {
	l.cancel()
	l.Reset(func(peer.ID, bool) bool { return true })
	return nil
}

// streamConn is a stream that implements net.Conn for Raft.
type streamConn struct {
	network.Stream
	layer     *streamLayer
	accepted  bool // the other member has opened the stream, not this one
	closed    chan struct{}
	closeOnce sync.Once
	answered  atomic.Int64 // number of bytes read since the last call of Write
}

// answersMax is the maximum number of bytes to read between two requests. It is needed because Raft's decoder
// accepts any length that a member announces. At most two answers of about 100 bytes are pending:
// raft.DefaultMaxRPCsInFlight.
const answersMax = 256 << 10

var errAnswersTooLong = errors.New("the member answers more than it was asked for")

// Read limits the size of the answers on streams that this member opened.
func (c *streamConn) Read(b []byte) (int, error) {
	n, err := c.Stream.Read(b)
	if !c.accepted && c.answered.Add(int64(n)) > answersMax {
		c.Close()
		return 0, errAnswersTooLong
	}
	return n, err
}

func (c *streamConn) Write(b []byte) (int, error) {
	c.answered.Store(0)
	return c.Stream.Write(b)
}

func (c *streamConn) LocalAddr() net.Addr  { return c.layer.Addr() }
func (c *streamConn) RemoteAddr() net.Addr { return peerAddr(c.Conn().RemotePeer()) }

// Close resets the stream, because Raft would never close the other direction.
func (c *streamConn) Close() error {
	c.closeOnce.Do(func() {
		c.layer.forgetConn(c)
		close(c.closed)
	})
	return c.Reset()
}

func (l *streamLayer) forgetConn(c *streamConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.conns, c)
}

// Carrier transports Raft's messages between members. Close may be called twice.
type Carrier interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose

	// Serve passes a stream from another member to Raft. It returns when the stream has ended.
	Serve(context.Context, network.Stream) error
	// Reset closes the streams for which drop returns true. The argument accepted is true if the other member
	// opened the stream.
	Reset(drop func(p peer.ID, accepted bool) bool)
	// Mute closes all streams for a while, so that the other members miss the heartbeats and elect another
	// leader. This is needed because Raft can't transfer leadership while its main loop hangs in a write.
	Mute(time.Duration)
	// BusyUntil returns the time until which a long message may delay the heartbeats to a member.
	BusyUntil(peer.ID) time.Time
	// CancelLongMessages ends the messages to a member that are being sent in pieces.
	CancelLongMessages(peer.ID)
	// IsCatchingUp reports whether entries or a snapshot have been arriving here for seconds.
	IsCatchingUp() bool
}

// learnerCarrier changes the answers of members without a vote, so that a faulty learner can't depose the
// leader. Raft v1.8.0 gives up leadership after any answer with a higher term, and after any rejected
// heartbeat, even from a learner. An honest learner only sends such answers to an outdated leader that has
// lost its voters already, so Raft does not need them. Raft only needs to know how many entries the learner
// has.
type learnerCarrier struct {
	Carrier
	votes func(pinset.Peer) bool
}

func (t learnerCarrier) AppendEntries(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	err := t.Carrier.AppendEntries(id, to, args, resp)
	if err == nil && !t.votes(pinset.Peer(id)) {
		resp.Term = min(resp.Term, args.Term)
		if len(args.Entries) == 0 && args.PrevLogEntry == 0 {
			resp.Success = true
		}
	}
	return err
}

// AppendEntriesPipeline fails for learners, so that Raft sends them each message separately.
func (t learnerCarrier) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	if !t.votes(pinset.Peer(id)) {
		return nil, raft.ErrPipelineReplicationNotSupported
	}
	return t.Carrier.AppendEntriesPipeline(id, to)
}

func (t learnerCarrier) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	err := t.Carrier.InstallSnapshot(id, to, args, resp, data)
	if err == nil && !t.votes(pinset.Peer(id)) {
		resp.Term = min(resp.Term, args.Term)
	}
	return err
}

// pipeline is a raft.AppendPipeline that closes after the first unsuccessful answer. After such an answer,
// Raft v1.8.0 stops reading answers but may block forever while sending. Its decoder waits until an answer is
// read, its sender waits for the decoder, and neither notices that the reader has ended. Heartbeats continue,
// so the member that refused, for example because its disk failed, would get no more entries from this
// leader.
type pipeline struct {
	raft.AppendPipeline
	answers  chan raft.AppendFuture // unbuffered, so forwardAnswers waits until Raft receives the answer or closes the pipeline
	quit     chan struct{}          // closed by Close
	quitOnce sync.Once
}

// newPipeline wraps p and starts a goroutine, which ends when Raft closes the pipeline.
func newPipeline(p raft.AppendPipeline) *pipeline {
	n := &pipeline{AppendPipeline: p, answers: make(chan raft.AppendFuture), quit: make(chan struct{})}
	go n.forwardAnswers()
	return n
}

// forwardAnswers passes answers to Raft until one is unsuccessful or the pipeline is closed.
func (p *pipeline) forwardAnswers() {
	for {
		var f raft.AppendFuture
		select {
		case f = <-p.AppendPipeline.Consumer():
		case <-p.quit:
			return
		}
		// Read the future before passing it on. It does not support two concurrent readers, and the second
		// one could miss the error.
		a := f.Response()
		last := f.Error() != nil || !a.Success || a.Term > f.Request().Term
		select {
		case p.answers <- f:
		case <-p.quit:
			return
		}
		if last {
			p.AppendPipeline.Close() // Raft's sender may be blocked; this makes it return
			return
		}
	}
}

func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.answers }

// Close may be called twice.
func (p *pipeline) Close() error {
	p.quitOnce.Do(func() { close(p.quit) })
	return p.AppendPipeline.Close()
}
