// Package relay forwards connections between peers that can't reach each other. It is the server of libp2p's
// circuit relay v2 (specs/relay/circuit-v2.md). The two peers encrypt their connection, so the relay can't
// read it.
//
// A peer that wants to be reachable reserves a slot (slots.go), and other peers connect to it over a circuit
// (circuit.go). By default, a circuit can only carry requests and arrange a hole punch. With Config.Rate,
// circuits also carry content. The relay shares this rate fairly among networks (package pace), and limits
// the daily traffic of each network. Both ends of a circuit receive its limits when it starts (terms.go).
//
// libp2p's own relay does not suffice. It has the same limits for all circuits, does not limit the total
// rate, and allows only a few slots for each IP address, which an office of hundreds may share.
//
// Start reading at Serve.
package relay

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/pb"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/proto"
	libp2prelay "github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/relay"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/util"
	"github.com/p2pshare/p2pshare/node/internal/reach/capacity"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/limit"
	"github.com/p2pshare/p2pshare/node/kit/pace"
)

const Protocol = proto.ProtoIDv2Hop

// ServiceName is the relay's name in the resource manager.
const ServiceName = libp2prelay.ServiceName

const (
	// messageMax limits the size of a message, and messageWait the time to send or receive it.
	messageMax  = 4096
	messageWait = time.Minute
	// slotTime is how long a reservation is valid if its peer stays connected. Peers refuse a reservation
	// that has expired according to their own clocks. If it were valid for one hour, a peer whose clock is an
	// hour fast would refuse it, and could not be reached.
	slotTime = 100 * 365 * day
	// slotTag protects the connections of a peer with a slot from the connection manager.
	slotTag = "relay-reservation"
	// tagCircuit is the weight of a peer with an open circuit. The connection manager closes the connections of peers with a
	// low weight first.
	tagCircuit = 2
)

type Config struct {
	// Slots is how many peers can be reached through this relay at the same time.
	Slots int
	// Refusals counts the requests that get no slot.
	Refusals *capacity.Refusals
	// Rate is how many bytes of content are forwarded per second in total. 0: circuits carry no content.
	Rate int64
	// Daily is how many bytes one network may send and receive within 24 hours. 0: no limit. A network is an
	// IPv4 /24 or an IPv6 /48.
	Daily int64
	// Circuit is how many bytes one circuit carries in each direction. 0: 64 GiB.
	Circuit int64
	// Blocked reports whether a peer at an address may not use this relay.
	Blocked func(peer.ID, netip.Addr) bool
	// Ours reports whether the relay carries content for a peer.
	Ours func(context.Context, peer.ID) bool
	// Tracer counts events for metrics.
	Tracer libp2prelay.MetricsTracer
}

// Relay is the relay service of a host. Its methods are safe for concurrent use.
type Relay struct {
	host   host.Host
	config Config
	pacer  pace.Pacer
	days   dailyTraffic
	watch  *network.NotifyBundle

	mu       sync.Mutex
	slots    slots                           // guarded by mu
	circuits limit.Counter[peer.ID]          // guarded by mu: number of circuits of each peer
	running  map[*circuit]context.CancelFunc // guarded by mu: see trackCircuit
	carrying capacity.Quota                  // guarded by mu: counts the circuits that carry content
}

// New returns a relay on h. The caller must pass each inbound stream of the protocol to Serve, and finally
// call Close.
func New(h host.Host, c Config) *Relay {
	r := &Relay{host: h, config: c, days: dailyTraffic{most: c.Daily}, slots: newSlots(c.Slots), running: map[*circuit]context.CancelFunc{},
		carrying: capacity.NewQuota(maxContentCircuits(c.Rate), 1)}
	r.pacer.SetRate(c.Rate)
	r.watch = &network.NotifyBundle{DisconnectedF: r.onDisconnect}
	h.Network().Notify(r.watch)
	c.Tracer.RelayStatus(true)
	return r
}

// Close removes the relay from the host. Calls of Serve continue until their context ends.
func (r *Relay) Close() {
	r.host.Network().StopNotify(r.watch)
	r.config.Tracer.RelayStatus(false)
}

// Serve answers the request on a stream. If the request opens a circuit, Serve forwards the circuit's data
// until the circuit or ctx ends.
func (r *Relay) Serve(ctx context.Context, s network.Stream) error {
	if err := s.Scope().SetService(ServiceName); err != nil {
		return fmt.Errorf("attach stream to the relay: %w", err)
	}
	m, err := readHopMessage(s)
	if err != nil {
		return err
	}
	from, ok := directRemotePeer(s.Conn())
	switch {
	case !ok || r.config.Blocked(from.id, from.at):
		return writeStatusUnlessOK(s, pb.Status_PERMISSION_DENIED)
	case m.GetType() == pb.HopMessage_RESERVE:
		status := r.answerReservationRequest(s, from)
		r.config.Tracer.ReservationRequestHandled(status)
		return writeStatusUnlessOK(s, status)
	case m.GetType() == pb.HopMessage_CONNECT:
		c, status := r.openCircuit(ctx, s, from, m.GetPeer())
		r.config.Tracer.ConnectionRequestHandled(status)
		if status != pb.Status_OK {
			return writeStatusUnlessOK(s, status)
		}
		return c.run(ctx)
	}
	return writeStatusUnlessOK(s, pb.Status_MALFORMED_MESSAGE)
}

// asker is the peer that sends a request to this relay, or the peer that such a request wants to reach.
type asker struct {
	id      peer.ID
	at      netip.Addr
	network netip.Prefix
}

// directRemotePeer returns the peer at the other end of c. The result ok is false if c leads through another
// relay, or has no IP address.
func directRemotePeer(c network.Conn) (_ asker, ok bool) {
	a := c.RemoteMultiaddr()
	at, ok := netaddr.IPOf(a)
	return asker{c.RemotePeer(), at, netaddr.NetworkOf(a)}, ok && !netaddr.Relayed(a)
}

func readHopMessage(s network.Stream) (*pb.HopMessage, error) {
	if err := s.Scope().ReserveMemory(messageMax, network.ReservationPriorityAlways); err != nil {
		return nil, err
	}
	defer s.Scope().ReleaseMemory(messageMax)
	in := util.NewDelimitedReader(s, messageMax)
	defer in.Close()
	s.SetReadDeadline(time.Now().Add(messageWait))
	defer s.SetReadDeadline(time.Time{})
	m := new(pb.HopMessage)
	if err := in.ReadMsg(m); err != nil {
		return nil, fmt.Errorf("read request: %w", err)
	}
	return m, nil
}

func writeStatus(s network.Stream, m *pb.HopMessage, status pb.Status) error {
	m.Type, m.Status = pb.HopMessage_STATUS.Enum(), status.Enum()
	s.SetWriteDeadline(time.Now().Add(messageWait))
	defer s.SetWriteDeadline(time.Time{})
	return util.NewDelimitedWriter(s).WriteMsg(m)
}

// writeStatusUnlessOK sends an error status. If status is OK, it does nothing, because the answer was already sent.
func writeStatusUnlessOK(s network.Stream, status pb.Status) error {
	if status == pb.Status_OK {
		return nil
	}
	return writeStatus(s, new(pb.HopMessage), status)
}

func (r *Relay) onDisconnect(_ network.Network, c network.Conn) {
	if r.host.Network().Connectedness(c.RemotePeer()) != network.Connected {
		r.endReservation(c.RemotePeer())
	}
}

// endReservation ends the reservation of a peer.
func (r *Relay) endReservation(p peer.ID) {
	r.mu.Lock()
	held := r.slots.freeSlot(p)
	r.host.ConnManager().Unprotect(p, slotTag)
	r.mu.Unlock()
	if held {
		r.config.Tracer.ReservationClosed(1)
	}
}

// StreamsPerPeer limits the streams from one peer to a relay. A peer needs one for each circuit, and some for reservations.
const StreamsPerPeer = circuitsMax + circuitsEnding + 8

// RaiseLimits changes the limits of a resource manager so that a relay can serve this many streams. libp2p's limits allow
// only a hundred circuits on a small machine. The maps Service and Protocol of l must not be nil.
func RaiseLimits(l *rcmgr.PartialLimitConfig, streams int) {
	buffers := rcmgr.LimitVal64(carryingMax*2*64<<10 + int64(streams)*2*(messageMax+4<<10))
	oneWay := rcmgr.LimitVal(streams)
	all := rcmgr.ResourceLimits{Streams: 2 * oneWay, StreamsInbound: oneWay, StreamsOutbound: oneWay, Memory: buffers}
	each := rcmgr.ResourceLimits{Streams: 2 * StreamsPerPeer, StreamsInbound: StreamsPerPeer, StreamsOutbound: StreamsPerPeer,
		Memory: 2 * StreamsPerPeer * 64 << 10}
	l.Service[ServiceName] = all
	l.ServicePeer = map[string]rcmgr.ResourceLimits{ServiceName: each}
	l.ProtocolPeer = map[protocol.ID]rcmgr.ResourceLimits{}
	for _, id := range []protocol.ID{proto.ProtoIDv2Hop, proto.ProtoIDv2Stop} {
		l.Protocol[id] = all
		l.ProtocolPeer[id] = each
	}
}
