package relay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/pb"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/proto"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/util"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

const (
	// circuitsMax is how many circuits one peer can have at a time. A peer that shares files needs one for
	// each downloading peer without a direct connection, for example 50 in an office.
	circuitsMax = 64
	connectWait = 30 * time.Second
	// A circuit that may carry content ends if it has carried less than idleBytes during idleAfter. Its peers
	// probably have a direct connection by then, and only send keep-alives over the circuit.
	idleAfter = 5 * time.Minute
	idleBytes = 32 << 10
)

// circuit is a forwarded connection from the peer that has opened it to a peer that has reserved a slot on
// this relay.
type circuit struct {
	relay    *Relay
	terms    circuitLimits
	from, to circuitEnd
	free     func()
	carried  atomic.Int64              // bytes in both directions
	used     atomic.Pointer[time.Time] // when it last carried more than a keep-alive; set by run
}

type circuitEnd struct {
	asker
	stream network.Stream
}

// openCircuit opens a circuit to the requested peer. If the status is OK, both peers have been informed, and the
// caller must call run.
func (r *Relay) openCircuit(ctx context.Context, s network.Stream, from asker, asked *pb.Peer) (*circuit, pb.Status) {
	info, err := util.PeerToPeerInfoV2(asked)
	if err != nil {
		return nil, pb.Status_MALFORMED_MESSAGE
	}
	status := r.awaitAdmission(ctx, from.id, info.ID)
	if status != pb.Status_OK {
		return nil, status
	}
	c := &circuit{relay: r, from: circuitEnd{from, s}, free: func() { r.releaseCircuit(from.id, info.ID) }}
	status = c.negotiateWithTarget(ctx, info.ID)
	if status != pb.Status_OK {
		c.free()
		return nil, status
	}
	return c, pb.Status_OK
}

// admitCircuit counts a new circuit from one peer to another. It returns an error status if the destination has no
// reservation, or if one of the two peers has too many circuits.
func (r *Relay) admitCircuit(from, to peer.ID) pb.Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case !r.slots.hasSlot(to):
		return pb.Status_NO_RESERVATION
	case r.circuits[to] >= circuitsMax || !r.makeRoomForCircuit(from):
		return pb.Status_RESOURCE_LIMIT_EXCEEDED
	}
	for _, p := range []peer.ID{from, to} {
		r.circuits.Add(p)
		r.host.ConnManager().TagPeer(p, "relay-v2-hop", tagCircuit)
	}
	return pb.Status_OK
}

func (r *Relay) releaseCircuit(ends ...peer.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range ends {
		if r.circuits.Leave(p) {
			r.host.ConnManager().UntagPeer(p, "relay-v2-hop")
		}
	}
}

// negotiateWithTarget opens a stream to the peer at the other end of the circuit, and sends the circuit's limits (its
// terms) to both peers.
func (c *circuit) negotiateWithTarget(ctx context.Context, to peer.ID) pb.Status {
	r := c.relay
	wait, cancel := context.WithTimeout(network.WithNoDial(ctx, "relay"), connectWait)
	defer cancel()
	s, err := r.host.NewStream(wait, to, proto.ProtoIDv2Stop)
	if err != nil {
		return pb.Status_CONNECTION_FAILED
	}
	other, ok := directRemotePeer(s.Conn())
	if !ok || r.config.Blocked(to, other.at) {
		s.Reset()
		return pb.Status_PERMISSION_DENIED
	}
	c.to = circuitEnd{other, s}
	var done func()
	c.terms, done = r.grantCircuitLimits(wait, c.from.asker, other)
	leave := c.free
	c.free = func() { done(); leave() }
	if err := c.reserveMemory(); err != nil {
		s.Reset()
		return pb.Status_RESOURCE_LIMIT_EXCEEDED
	}
	if c.askTargetToAccept(ctx) != nil || writeStatus(c.from.stream, &pb.HopMessage{Limit: c.terms.limitMessage()}, pb.Status_OK) != nil {
		s.Reset()
		return pb.Status_CONNECTION_FAILED
	}
	return pb.Status_OK
}

func (c *circuit) reserveMemory() error {
	scope := c.to.stream.Scope()
	if err := scope.SetService(ServiceName); err != nil {
		return err
	}
	return scope.ReserveMemory(2*c.terms.buffer, network.ReservationPriorityHigh) // released when the stream ends
}

// askTargetToAccept asks the other end whether it accepts the circuit. The wait is limited, because a sleeping machine
// does not answer, and would delay the relay's shutdown.
func (c *circuit) askTargetToAccept(ctx context.Context) error {
	s := c.to.stream
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	s.SetDeadline(time.Now().Add(messageWait))
	defer s.SetDeadline(time.Time{})
	m := &pb.StopMessage{Type: pb.StopMessage_CONNECT.Enum(), Peer: util.PeerInfoToPeerV2(peer.AddrInfo{ID: c.from.id}), Limit: c.terms.limitMessage()}
	if err := util.NewDelimitedWriter(s).WriteMsg(m); err != nil {
		return err
	}
	in := util.NewDelimitedReader(s, messageMax)
	defer in.Close()
	m.Reset()
	if err := in.ReadMsg(m); err != nil {
		return err
	}
	if m.GetType() != pb.StopMessage_STATUS || m.GetStatus() != pb.Status_OK {
		return fmt.Errorf("it answers %s", m.GetStatus())
	}
	return nil
}

func (c *circuit) run(ctx context.Context) error {
	begun := time.Now()
	c.relay.config.Tracer.ConnectionOpened()
	defer func() {
		c.free()
		c.relay.config.Tracer.ConnectionClosed(time.Since(begun))
	}()
	ctx, cancel := context.WithTimeout(ctx, c.terms.lasts)
	defer cancel()
	defer c.relay.trackCircuit(c, cancel)()
	stop := context.AfterFunc(ctx, c.resetStreams)
	var idle, back sync.WaitGroup
	idle.Go(func() { c.endWhenIdle(ctx) })
	back.Go(func() { c.copyData(ctx, c.from, c.to) })
	c.copyData(ctx, c.to, c.from)
	back.Wait()
	stop()
	cancel()
	idle.Wait()
	c.to.stream.Close()
	return nil // the caller of Serve closes c.from.stream
}

// endWhenIdle ends the circuit when it is no longer used.
func (c *circuit) endWhenIdle(ctx context.Context) {
	for before := int64(0); lifecycle.Sleep(ctx, idleAfter) == nil; {
		now := c.carried.Load()
		if now-before < idleBytes {
			c.resetStreams()
			return
		}
		before = now
	}
}

func (c *circuit) resetStreams() {
	c.from.stream.Reset()
	c.to.stream.Reset()
}

// copyData copies data from one end to the other, until the sender closes its stream or the limit of the circuit
// is reached. The receiver then sees a closed stream.
func (c *circuit) copyData(ctx context.Context, to, from circuitEnd) {
	buf := make([]byte, c.terms.buffer)
	flow := to.network.String()
	for left := c.terms.bytes; left > 0; {
		piece := int(min(int64(len(buf)), left))
		if c.relay.pacer.Limits() {
			piece = min(piece, c.relay.pacer.Piece())
		}
		n, err := from.stream.Read(buf[:piece])
		if n > keepAliveMax {
			c.used.Store(new(time.Now()))
		}
		if n > 0 {
			left -= int64(n)
			c.relay.pacer.Wait(ctx.Done(), flow, string(to.id), n)
			if !c.forwardBytes(to, from, buf[:n]) {
				break
			}
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			c.resetStreams()
			return
		}
	}
	to.stream.CloseWrite()
	from.stream.CloseRead()
}

// forwardBytes forwards b. It returns false if the write has failed, or if the network of one end has used up its
// daily limit.
func (c *circuit) forwardBytes(to, from circuitEnd, b []byte) (mayContinue bool) {
	r := c.relay
	if _, err := to.stream.Write(b); err != nil {
		c.resetStreams()
		return false
	}
	r.config.Tracer.BytesTransferred(len(b))
	c.carried.Add(int64(len(b)))
	if !c.terms.content {
		return true
	}
	mayContinue = true
	now := time.Now()
	for _, in := range slices.Compact([]netip.Prefix{to.network, from.network}) {
		mayContinue = r.days.countBytes(in, len(b), now) && mayContinue
	}
	return mayContinue
}
