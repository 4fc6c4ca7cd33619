package node

import (
	"context"
	"io"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	basichost "github.com/libp2p/go-libp2p/p2p/host/basic"
	"github.com/multiformats/go-multistream"
	"github.com/p2pshare/p2pshare/node/internal/reach/liveness"
	"github.com/p2pshare/p2pshare/node/internal/reach/punch"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/serving"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

// Stream is a connection to an authenticated peer: a libp2p stream (StreamOf) or a bulk connection. One
// goroutine may read while another one writes.
type Stream interface {
	io.ReadWriteCloser
	// Reset ends both directions at once, and interrupts waiting calls.
	Reset() error
	SetReadDeadline(time.Time) error
	SetWriteDeadline(time.Time) error
	// Peer returns the peer at the other end, and Via the kind of connection to it.
	Peer() peer.ID
	Via() Via
}

func StreamOf(s network.Stream) Stream { return libp2pStream{s} }

type libp2pStream struct{ network.Stream }

func (s libp2pStream) Peer() peer.ID { return s.Conn().RemotePeer() }
func (s libp2pStream) Via() Via      { return ViaStream(s.Stream) }

// ErrRelayOnly is returned by Open when the peer can only be reached through a relay, and the protocol must
// not run over one.
var ErrRelayOnly = punch.ErrRelayOnly

type OpenOptions struct {
	// Relay allows a relayed connection, which may carry little data.
	Relay bool
	// Redial dials immediately, even if a dial has just failed. Only use it for a few important peers.
	Redial bool
}

// Open opens a stream to p. If necessary it dials p at its known addresses. If p is connected through a
// relay, and OpenOptions.Relay is not set, Open tries to punch a hole for a direct connection. That takes
// about a second. If no hole can be punched, Open returns ErrRelayOnly after eight seconds, or after sixteen
// if the peer runs an old version. The caller closes or resets the stream.
func (n *Node) Open(ctx context.Context, p peer.ID, proto protocol.ID, o OpenOptions) (network.Stream, error) {
	return n.opener.open(ctx, p, proto, o)
}

// DialStream connects to p like Connect, and opens a stream for proto. After a new connection, Open waits until p
// has listed its protocols. DialStream saves this round trip. If p does not support proto, only the first read
// fails. A relayed connection is allowed. The caller closes or resets the stream.
func (n *Node) DialStream(ctx context.Context, p peer.AddrInfo, proto protocol.ID) (_ network.Stream, err error) {
	ctx, end, err := n.life.Use(ctx)
	if err != nil {
		return nil, err
	}
	defer end(&err)

	p, err = n.Learn(ctx, p)
	if err != nil {
		return nil, err
	}
	if err := n.connectPeer(ctx, p, n.dht != nil, n.dialer.connectWithoutIdentify); err != nil {
		return nil, err
	}

	ctx = network.WithNoDial(network.WithAllowLimitedConn(ctx, "metadata"), "connected")
	conns := n.host.Network().ConnsToPeer(p.ID)
	s, err := n.host.Network().NewStream(ctx, p.ID)
	if err != nil {
		return nil, n.losses.markLoss(p.ID, judgeAttempt(err, conns), err)
	}

	if err := s.SetProtocol(proto); err != nil {
		s.Reset()
		return nil, err
	}
	return n.losses.watchStream(&unlistedStream{s, multistream.NewMSSelect(s, proto)}), nil
}

// unlistedStream sends the name of its protocol together with the first data.
type unlistedStream struct {
	network.Stream
	proposed multistream.LazyConn
}

func (s *unlistedStream) Read(b []byte) (int, error)  { return s.proposed.Read(b) }
func (s *unlistedStream) Write(b []byte) (int, error) { return s.proposed.Write(b) }

// Close waits until the other peer has confirmed the protocol, because that peer may drop a stream that is
// closed earlier.
func (s *unlistedStream) Close() error {
	if err := s.SetReadDeadline(time.Now().Add(basichost.DefaultNegotiationTimeout)); err != nil {
		return err
	}
	return s.proposed.Close()
}

func (s *unlistedStream) CloseWrite() error {
	if err := s.proposed.Flush(); err != nil {
		return err
	}
	return s.Stream.CloseWrite()
}

// Handle serves proto with fn, in one goroutine for each stream. The context of fn ends with Run, and the
// stream is then reset. When fn returns, the stream is closed, or reset after an error. Call Handle before
// Run.
func (n *Node) Handle(proto protocol.ID, c HandlerConfig, fn func(context.Context, network.Stream) error) {
	n.streams.Handle(n.host, proto, serving.HandlerConfig(c), func(ctx context.Context, s network.Stream) error {
		return fn(ctx, n.losses.watchStream(s))
	})
}

// HandlerConfig limits the concurrent streams of one protocol. The zero value works.
type HandlerConfig struct {
	// PerPeer and Total limit how many streams are served at the same time, for one peer and for all peers
	// together. 0: 64 and 1,024.
	PerPeer, Total int
	// Sure is a second, lower limit for one peer. It replaces PerPeer while at least half of Total is in use,
	// so that a single peer can't take the rest. 0: PerPeer always applies.
	Sure int
	// Busy is called if a stream has waited too long to be served. It tells the peer to ask again later. If
	// it returns nil, the stream waits again. If it returns an error, or if Busy is nil, the stream is reset.
	Busy func(context.Context, network.Stream) error
}

// Resting marks a stream as idle until the returned function is called. ctx is the context of the stream's
// handler. If there is no free slot for another stream, an idle one may be reset.
func Resting(ctx context.Context) (asked func()) { return serving.MarkIdle(ctx) }

var (
	// ErrNoAnswer is returned by Connect when none of a peer's addresses sends anything back, not even a
	// refusal: a firewall drops the packets, or the network is down. If the machine runs but p2pshare does
	// not, the machine refuses the connection, which is another error.
	ErrNoAnswer = liveness.ErrNoAnswer
	// ErrElsewhere is returned by Connect when all known addresses of a peer belong to local networks that
	// this machine is not on. The error may also match ErrNoAnswer.
	ErrElsewhere = liveness.ErrElsewhere
	// ErrSlow is returned by Connect when a peer's machine accepts connections, but the peer does not
	// complete a handshake in time. It is overloaded, and may answer later.
	ErrSlow = liveness.ErrSlow
)

// EndDead tests the connections to p, and closes those without an answer within a few seconds. Call it when
// an expected answer of p is overdue.
func (n *Node) EndDead(ctx context.Context, p peer.ID) { n.checker.EndDead(ctx, p) }

// Refresh prepares another dial of a peer that was lost. It calls EndDead, and makes libp2p forget failed
// dials. Otherwise libp2p would refuse to dial the peer for a while. Refresh also closes relayed connections,
// because opening a new one starts a hole punch.
func (n *Node) Refresh(ctx context.Context, p peer.ID) { n.checker.PrepareRedial(ctx, p) }

// Renew waits until the machine of a silent peer answers again, and then closes the old connections to it, so
// that the next Open dials again. After a network outage, old connections look open but may transfer nothing
// for as long as the outage has lasted, because TCP doubles the time between its retransmissions.
//
// Renew also returns when there is no old connection, when the machine answers at once, or when ctx ends.
func (n *Node) Renew(ctx context.Context, to peer.AddrInfo) { n.checker.Renew(ctx, to) }

// EndSilent closes the connections to a peer that has not answered a request in time, if the peer's machine
// can still be reached. After a network outage, old connections may be blocked although new ones work; see
// Renew. The next Open dials again.
func (n *Node) EndSilent(ctx context.Context, to peer.AddrInfo) { n.checker.EndSilent(ctx, to) }

// mustKeepIdleConn reports whether an idle connection to p must stay open.
func (n *Node) mustKeepIdleConn(p peer.ID) bool {
	return n.dht.Knows(p) ||
		n.bootstrapper.isBootstrapPeer(p) ||
		n.lan.isNeighbor(p) ||
		!n.meetings.knownSince(p).IsZero()
}

// ErrClosed is returned by methods of a Node, Library or Coord after Close, or when Close interrupts them. It
// also matches net.ErrClosed and fs.ErrClosed.
var ErrClosed = lifecycle.ErrClosed

type (
	// Bell wakes all goroutines that wait for a change, like sync.Cond, but through a channel. Its methods
	// are safe for concurrent use. The zero value is ready.
	Bell = chans.Bell
	// Lifetime coordinates the methods of an object that is run and closed: Close ends the calls in progress,
	// waits for them, and refuses new ones. The zero value is ready. The field Reruns allows a Run after one has ended.
	Lifetime = lifecycle.Lifetime
)

// Speaks reports whether p, which is connected, supports a protocol.
func (n *Node) Speaks(p peer.ID, proto protocol.ID) bool { return speaks(n.host, p, proto) }

// speaks is Node.Speaks for a host.
func speaks(h host.Host, p peer.ID, proto protocol.ID) bool {
	if p == "" || proto == "" { // libp2p panics if one of them is empty
		return false
	}
	return netaddr.Supports(h, p, proto)
}
