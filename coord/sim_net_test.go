package coord

import (
	"context"
	"errors"
	"io"
	"net"
	"reflect"
	"sync"
	"time"
	"unsafe"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/node"
)

// cut is the state of a link in one direction.
type cut int

const (
	whole   cut = iota
	refused     // the link is down, and both ends notice
	lossy       // messages are lost, and no end notices
)

// simNet transports Raft's messages in memory, and streams of requests over a mock network. Links can be cut.
// With mock streams and msgpack, heartbeats would take twenty times as long.
type simNet struct {
	mu       sync.Mutex
	cuts     map[[2]peer.ID]cut                 // guarded by mu; keys are sender and receiver
	off      map[peer.ID]cut                    // guarded by mu: peers that are offline, and how their links are cut
	delays   map[peer.ID]time.Duration          // guarded by mu: how long entries and snapshots travel to a peer
	carriers map[raft.ServerAddress]*simCarrier // guarded by mu: open carriers
	peers    map[raft.ServerAddress]peer.ID     // guarded by mu: all peers so far
	streams  map[*simStream]struct{}            // guarded by mu: open streams
	led      []*raft.Raft                       // guarded by mu: Raft nodes that have led
}

func newSimNet() *simNet {
	return &simNet{cuts: map[[2]peer.ID]cut{}, off: map[peer.ID]cut{}, delays: map[peer.ID]time.Duration{},
		carriers: map[raft.ServerAddress]*simCarrier{}, peers: map[raft.ServerAddress]peer.ID{}, streams: map[*simStream]struct{}{}}
}

var errCut = errors.New("the link is cut")

func (n *simNet) state(from, to peer.ID) cut {
	n.mu.Lock()
	defer n.mu.Unlock()
	return max(n.cuts[[2]peer.ID{from, to}], n.off[from], n.off[to])
}

// setOff takes a peer offline, or online again with whole.
func (n *simNet) setOff(p peer.ID, c cut) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.off[p] = c
}

func (n *simNet) setDelay(to peer.ID, d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.delays[to] = d
}

func (n *simNet) delayTo(p peer.ID) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.delays[p]
}

// set changes one direction of a link. Streams end if the link is refused.
func (n *simNet) set(from, to peer.ID, c cut) {
	n.mu.Lock()
	n.cuts[[2]peer.ID{from, to}] = c
	var ended []*simStream
	for s := range n.streams {
		if c == refused && ((s.from == from && s.to == to) || (s.from == to && s.to == from)) {
			ended = append(ended, s)
		}
	}
	n.mu.Unlock()
	for _, s := range ended {
		s.Reset()
	}
}

// target returns the peer that listens at an address, nil if there is none.
func (n *simNet) target(a raft.ServerAddress) (peer.ID, *simCarrier) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.peers[a], n.carriers[a]
}

// simCarrier transports the Raft messages of one member. As with streams, a sender is admitted once, until
// the next reset.
type simCarrier struct {
	net     *simNet
	g       *Group
	self    peer.ID
	address raft.ServerAddress
	timeout time.Duration
	rpcs    chan raft.RPC

	mu        sync.Mutex
	heartbeat func(raft.RPC)           // guarded by mu
	in        map[*simCarrier]struct{} // guarded by mu: admitted senders
	broken    chan struct{}            // guarded by mu: closed when all streams end
	until     time.Time                // guarded by mu: no messages until then
	closed    bool                     // guarded by mu
	led       bool                     // guarded by mu: led in net has its Raft node
}

func (n *simNet) carrier(g *Group) raftnode.Carrier {
	c := &simCarrier{net: n, g: g, self: g.c.node.ID(), address: raft.ServerAddress(g.c.selfPeer()), timeout: raftnode.RPCTimeout,
		rpcs: make(chan raft.RPC), in: map[*simCarrier]struct{}{}, broken: make(chan struct{})}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.carriers[c.address] = c
	n.peers[c.address] = c.self
	return c
}

func (c *simCarrier) LocalAddr() raft.ServerAddress { return c.address }
func (c *simCarrier) Consumer() <-chan raft.RPC     { return c.rpcs }
func (c *simCarrier) EncodePeer(_ raft.ServerID, a raft.ServerAddress) []byte {
	return []byte(a)
}
func (c *simCarrier) DecodePeer(b []byte) raft.ServerAddress { return raft.ServerAddress(b) }
func (c *simCarrier) SetHeartbeatHandler(fn func(raft.RPC)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.heartbeat = fn
}

func (c *simCarrier) Serve(context.Context, network.Stream) error { return net.ErrClosed }

func (c *simCarrier) Reset(drop func(peer.ID, bool) bool) {
	c.mu.Lock()
	var list []*simCarrier
	for other := range c.in {
		list = append(list, other)
	}
	c.mu.Unlock()
	for _, other := range list {
		if drop(other.self, true) {
			c.mu.Lock()
			delete(c.in, other)
			c.mu.Unlock()
		}
	}
}

func (c *simCarrier) BusyUntil(peer.ID) time.Time { return time.Time{} }

func (c *simCarrier) IsCatchingUp() bool { return false }

func (c *simCarrier) CancelLongMessages(peer.ID) {}

func (c *simCarrier) Mute(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.until = time.Now().Add(d)
	c.hangUp()
}

// hangUp ends all running exchanges. The caller holds c.mu.
func (c *simCarrier) hangUp() {
	clear(c.in)
	close(c.broken)
	c.broken = make(chan struct{})
}

func (c *simCarrier) mutedUntil() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.until
}

func (c *simCarrier) Close() error {
	c.net.mu.Lock()
	if c.net.carriers[c.address] == c {
		delete(c.net.carriers, c.address)
	}
	c.net.mu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.closed = true
		c.hangUp()
	}
	return nil
}

// abandon answers requests that a stopped leader has not processed. Raft forgets them at shutdown (v1.8.0:
// they remain in channels). A goroutine would wait for the answers, and synctest does not allow remaining
// goroutines.
func abandon(r *raft.Raft) {
	settable := func(v reflect.Value) reflect.Value {
		return reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())).Elem()
	}
	for _, name := range []string{"applyCh", "verifyCh", "leadershipTransferCh"} {
		waiting := settable(reflect.ValueOf(r).Elem().FieldByName(name))
		for {
			future, ok := waiting.TryRecv()
			if !ok {
				break
			}
			answer := settable(future.Elem().FieldByName("errCh"))
			answer.Send(reflect.ValueOf(raft.ErrRaftShutdown))
		}
	}
}

// line returns a channel that is closed when this end hangs up, or an error.
func (c *simCarrier) line() (<-chan struct{}, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed:
		return nil, net.ErrClosed
	case time.Now().Before(c.until):
		return nil, raftnode.ErrMuted
	}
	return c.broken, nil
}

// admit admits a sender like serveRaft.
func (c *simCarrier) admit(from *simCarrier) error {
	c.mu.Lock()
	_, in := c.in[from]
	c.mu.Unlock()
	if in {
		return nil
	}
	a := server{c.g}.admitRaftStream(from.self, from.g.newStreamOpening())
	if !a.OK {
		e := &RefusedError{Why: a.Error, Message: a.Message, Peer: c.self, Epoch: a.Epoch, By: a.By, Index: a.Index}
		from.g.processMemberRefusal(e)
		return e
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.in[from] = struct{}{}
	return nil
}

// exchange sends a message, and returns the answer.
func (c *simCarrier) exchange(to raft.ServerAddress, command any, data io.Reader) (any, error) {
	mine, err := c.line()
	if err != nil {
		return nil, err
	}
	p, target := c.net.target(to)
	there := c.net.state(c.self, p)
	switch {
	case there == lossy:
		return nil, c.silence(mine, nil)
	case there == refused || target == nil:
		return nil, errCut
	}
	theirs, err := target.line()
	if err != nil {
		return nil, net.ErrClosed
	}
	if err := target.admit(c); err != nil {
		return nil, err
	}
	if delay := c.net.delayTo(p); delay > 0 && carriesEntries(command) {
		select {
		case <-time.After(delay):
		case <-mine:
			return nil, net.ErrClosed
		}
	}
	a, err := target.take(command, data, c.timeout, mine, theirs)
	if err != nil {
		return nil, err
	}
	switch c.net.state(p, c.self) {
	case refused:
		return nil, errCut
	case lossy:
		return nil, c.silence(mine, theirs)
	}
	return a.Response, a.Error
}

// silence waits until the timeout of an exchange without an answer.
func (c *simCarrier) silence(mine, theirs <-chan struct{}) error {
	select {
	case <-time.After(c.timeout):
		return context.DeadlineExceeded
	case <-mine:
	case <-theirs:
	}
	return net.ErrClosed
}

// take makes this member process a message, until either end hangs up.
func (c *simCarrier) take(command any, data io.Reader, timeout time.Duration, mine, theirs <-chan struct{}) (raft.RPCResponse, error) {
	answers := make(chan raft.RPCResponse, 1)
	rpc := raft.RPC{Command: command, Reader: data, RespChan: answers}
	c.mu.Lock()
	heartbeat := c.heartbeat
	c.mu.Unlock()
	if heartbeat != nil && isHeartbeat(command) {
		// As with streams, the receiver has its own goroutine. It ends without an answer if it can't store the term.
		var receiver sync.WaitGroup
		receiver.Go(func() { heartbeat(rpc) })
		receiver.Wait()

		select {
		case a := <-answers:
			return a, nil
		default:
			return raft.RPCResponse{}, net.ErrClosed
		}
	}

	rpcs := c.rpcs
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	for {
		select {
		case rpcs <- rpc:
			rpcs = nil
		case a := <-answers:
			return a, nil
		case <-timer.C:
			return raft.RPCResponse{}, context.DeadlineExceeded
		case <-mine:
			return raft.RPCResponse{}, net.ErrClosed
		case <-theirs:
			return raft.RPCResponse{}, net.ErrClosed
		}
	}
}

// isHeartbeat has the same condition as Raft's network transport.
func carriesEntries(command any) bool {
	if r, is := command.(*raft.AppendEntriesRequest); is {
		return len(r.Entries) > 0
	}
	_, is := command.(*raft.InstallSnapshotRequest)
	return is
}

func isHeartbeat(command any) bool {
	a, ok := command.(*raft.AppendEntriesRequest)
	return ok && a.Term != 0 && a.Addr != nil && a.PrevLogEntry == 0 && a.PrevLogTerm == 0 &&
		len(a.Entries) == 0 && a.LeaderCommitIndex == 0
}

func exchange[T any](c *simCarrier, to raft.ServerAddress, command any, into *T, data io.Reader) error {
	a, err := c.exchange(to, command, data)
	if r, ok := a.(*T); ok && r != nil {
		*into = *r
	}
	return err
}

func (c *simCarrier) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (c *simCarrier) AppendEntries(_ raft.ServerID, to raft.ServerAddress, r *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	c.lead()
	sent := *r
	sent.Entries = nil
	for _, e := range r.Entries { // a copy for the receiver
		e := *e
		sent.Entries = append(sent.Entries, &e)
	}
	return exchange(c, to, &sent, a, nil)
}

// lead registers the Raft node of a leader in net.
func (c *simCarrier) lead() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.led {
		return
	}
	if n, err := c.g.raftNode(); err == nil && n.Carrier == c {
		c.led = true
		c.net.mu.Lock()
		defer c.net.mu.Unlock()
		c.net.led = append(c.net.led, n.Raft)
	}
}

func (c *simCarrier) RequestVote(_ raft.ServerID, to raft.ServerAddress, r *raft.RequestVoteRequest, a *raft.RequestVoteResponse) error {
	return exchange(c, to, r, a, nil)
}

func (c *simCarrier) RequestPreVote(_ raft.ServerID, to raft.ServerAddress, r *raft.RequestPreVoteRequest, a *raft.RequestPreVoteResponse) error {
	return exchange(c, to, r, a, nil)
}

func (c *simCarrier) InstallSnapshot(_ raft.ServerID, to raft.ServerAddress, r *raft.InstallSnapshotRequest, a *raft.InstallSnapshotResponse, data io.Reader) error {
	return exchange(c, to, r, a, data)
}

func (c *simCarrier) TimeoutNow(_ raft.ServerID, to raft.ServerAddress, r *raft.TimeoutNowRequest, a *raft.TimeoutNowResponse) error {
	return exchange(c, to, r, a, nil)
}

// simNode opens streams of requests over the same links.
type simNode struct {
	*node.Node
	net *simNet
}

func (n simNode) OpenAtOnce(ctx context.Context, at peer.AddrInfo, proto protocol.ID) (network.Stream, error) {
	to := at.ID
	out, in := n.net.state(n.ID(), to), n.net.state(to, n.ID())
	switch {
	case out == refused || in == refused:
		return nil, errCut
	case out == lossy || in == lossy:
		<-ctx.Done()
		return nil, ctx.Err()
	}
	s, err := n.Node.OpenAtOnce(ctx, at, proto)
	if err != nil {
		return nil, err
	}
	w := &simStream{Stream: s, net: n.net, from: n.ID(), to: to}
	n.net.mu.Lock()
	defer n.net.mu.Unlock()
	n.net.streams[w] = struct{}{}
	return w, nil
}

// simStream loses data while the link is cut, and everything after that.
type simStream struct {
	network.Stream
	net      *simNet
	from, to peer.ID

	mu          sync.Mutex
	outIs, inIs cut // guarded by mu
}

// lost reports whether data in this direction is lost.
func (s *simStream) lost(is *cut, from, to peer.ID) bool {
	state := s.net.state(from, to)
	s.mu.Lock()
	defer s.mu.Unlock()
	if state == lossy {
		*is = lossy
	}
	return *is == lossy
}

func (s *simStream) Write(b []byte) (int, error) {
	if s.lost(&s.outIs, s.from, s.to) {
		return len(b), nil
	}
	return s.Stream.Write(b)
}

func (s *simStream) Read(b []byte) (int, error) {
	for {
		n, err := s.Stream.Read(b)
		if err != nil || !s.lost(&s.inIs, s.to, s.from) {
			return n, err
		}
	}
}

func (s *simStream) Reset() error {
	s.net.mu.Lock()
	delete(s.net.streams, s)
	s.net.mu.Unlock()
	return s.Stream.Reset()
}
