package transports

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/core/transport"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/streams/serving"
	"github.com/p2pshare/p2pshare/node/kit/limit"
	"golang.org/x/sync/errgroup"
)

// # Bulk connections
//
// A protocol that moves much data may use connections of its own, in addition to the libp2p connection of the same two peers.
// They need no multiplexer, a second one can use a second core, and a lost packet slows down only one of them. A bulk connection
// goes to a port on which the other peer listens for libp2p, so that it works wherever libp2p does. Both sides present libp2p's
// certificates (specs/tls). The listener only accepts peers that are connected over libp2p at that moment.
//
// Over TCP, the listener recognises it by its first bytes: a bulk connection begins with a TLS 1.3 handshake, and a libp2p
// connection with multistream's header. ALPN contains the ID of the protocol. bulk_quic.go describes the kind that passes NATs,
// and bulk_dial.go chooses between the two.
//
// Bulk connections are an optimisation, and each protocol must also work without them. They are not possible through a relay.

// ErrNoBulk is returned if no bulk connection to a peer is possible. Use a libp2p stream instead.
var ErrNoBulk = errors.New("no bulk connection is possible")

const (
	// BulkDialTimeout limits the TCP and TLS handshakes of an outbound connection.
	BulkDialTimeout = 5 * time.Second
	// BulkAcceptTimeout limits the TLS handshake of an inbound connection.
	BulkAcceptTimeout = 5 * time.Second
	// handshakesMax limits the concurrent inbound handshakes in total, and HandshakesPerAddress limits those
	// from one IP address. An office of 50 people, each with two connections, may share one address. Refused
	// peers use a libp2p stream.
	handshakesMax        = 256
	HandshakesPerAddress = 128
)

type Bulk struct {
	host       host.Host
	log        *slog.Logger
	serving    *serving.Handlers
	transports *Set
	Identity   *tlsIdentity // nil if the host has no TCP transport, and so no bulk connections
	handlers   map[protocol.ID]bulkHandler
	protos     []string
	accepts    []transport.GatedMaListener

	mu         sync.Mutex
	handshakes limit.Counter[string]  // guarded by mu: number of inbound handshakes by IP address
	total      int                    // guarded by mu
	open       map[*BulkConn]struct{} // guarded by mu
}

type bulkHandler struct {
	seats *serving.Seats
	fn    func(context.Context, *BulkConn) error
}

// NewBulk returns the Bulk of a host.
func NewBulk(h host.Host, t *Set, s *serving.Handlers, log *slog.Logger) (*Bulk, error) {
	b := &Bulk{host: h, log: log, serving: s, transports: t,
		handlers: map[protocol.ID]bulkHandler{}, open: map[*BulkConn]struct{}{}}
	if t.tcp != nil {
		identity, err := t.bulkIdentity()
		if err != nil {
			return nil, err
		}
		b.Identity = &identity
	}
	return b, nil
}

// Handle serves proto with fn, within the limits of c. If there are too many connections, it closes an idle
// one, or the new one if none is idle. Call Handle before Listen.
func (b *Bulk) Handle(proto protocol.ID, c serving.HandlerConfig, fn func(context.Context, *BulkConn) error) {
	b.handlers[proto] = bulkHandler{serving.NewSeats(b.host.ConnManager(), proto, c), fn}
	b.protos = append(b.protos, string(proto))
}

// MovesContent reports whether c has a stream that moves content. These are the streams whose protocols also
// run over bulk connections.
func (b *Bulk) MovesContent(c network.Conn) bool {
	return slices.ContainsFunc(c.GetStreams(), func(s network.Stream) bool {
		_, moves := b.handlers[s.Protocol()]
		return moves
	})
}

// ListContentPeers returns the peers that have a bulk connection, or a stream that moves content.
func (b *Bulk) ListContentPeers() (peers []peer.ID) {
	for _, c := range b.host.Network().Conns() {
		if b.MovesContent(c) {
			peers = append(peers, c.RemotePeer())
		}
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	for c := range b.open {
		peers = append(peers, c.peer)
	}
	slices.Sort(peers)
	return slices.Compact(peers)
}

func (b *Bulk) Available() bool { return b.Identity != nil }

// Listen opens a listener for bulk connections on each of the host's TCP ports. Those for QUIC open with libp2p's.
func (b *Bulk) Listen() {
	if len(b.handlers) == 0 {
		return
	}
	for _, a := range b.host.Network().ListenAddresses() {
		l, err := b.transports.listenForBulkConns(a)
		if err != nil {
			b.log.Warn("no bulk connections are accepted", "addr", a, "err", err)
		} else if l != nil {
			b.accepts = append(b.accepts, l)
		}
	}
}

// Run accepts bulk connections until ctx ends, and waits for their handlers.
func (b *Bulk) Run(ctx context.Context) error {
	var g errgroup.Group
	g.Go(func() error {
		for {
			select {
			case c := <-b.transports.quicCallers:
				g.Go(func() error {
					b.serveOverQUIC(ctx, c)
					return nil
				})
			case <-ctx.Done():
				return nil
			}
		}
	})
	for _, l := range b.accepts {
		g.Go(func() error {
			<-ctx.Done()
			return l.Close()
		})
		g.Go(func() error {
			for {
				c, scope, err := l.Accept()
				if err != nil {
					return nil // the listener was closed
				}
				address, ok := b.admitHandshake(c)
				if !ok {
					c.Close()
					scope.Done()
					continue
				}
				g.Go(func() error {
					defer scope.Done()
					b.serveOverTCP(ctx, c, scope, func() { b.releaseHandshake(address) })
					return nil
				})
			}
		})
	}
	return g.Wait()
}

// admitHandshake counts an inbound handshake by its IP address. It returns false if there are too many.
func (b *Bulk) admitHandshake(c net.Conn) (address string, ok bool) {
	tcp, ok := c.RemoteAddr().(*net.TCPAddr)
	if !ok {
		return "", false
	}
	address = tcp.IP.String()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.total >= handshakesMax || !b.handshakes.Enter(address, HandshakesPerAddress) {
		return "", false
	}
	b.total++
	return address, true
}

func (b *Bulk) releaseHandshake(address string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.total--
	b.handshakes.Leave(address)
}

func (b *Bulk) serveOverTCP(ctx context.Context, c manet.Conn, scope network.ConnManagementScope, afterHandshake func()) {
	conn, proto, err := b.greetOverTCP(ctx, c, scope)
	afterHandshake()
	if err != nil {
		c.Close()
		b.log.Debug("bulk connection refused", "addr", c.RemoteMultiaddr(), "err", err)
		return
	}
	b.serve(conn, proto)
}

func (b *Bulk) greetOverTCP(ctx context.Context, c manet.Conn, scope network.ConnManagementScope) (*BulkConn, protocol.ID, error) {
	ctx, cancel := context.WithTimeout(ctx, BulkAcceptTimeout)
	defer cancel()
	config, key := b.Identity.ConfigForPeer("")
	config.NextProtos = b.protos
	conn, proto, err := handshakeBulkConn(ctx, c, tls.Server, config, key)
	if err != nil {
		return nil, "", err
	}
	if err := b.checkConnected(conn.peer); err != nil {
		return nil, "", err
	}
	return conn, proto, scope.SetPeer(conn.peer)
}

func (b *Bulk) serveOverQUIC(ctx context.Context, c quicCaller) {
	conn, proto, err := b.greetOverQUIC(ctx, c)
	if err != nil {
		c.Reset()
		b.log.Debug("bulk connection refused", "addr", c.remoteAddr(), "err", err)
		return
	}
	b.serve(conn, proto)
}

func (b *Bulk) greetOverQUIC(ctx context.Context, c quicCaller) (*BulkConn, protocol.ID, error) {
	ctx, cancel := context.WithTimeout(ctx, BulkAcceptTimeout)
	defer cancel()
	p, err := c.identify()
	if err != nil {
		return nil, "", err
	}
	if err := b.checkConnected(p); err != nil {
		return nil, "", err
	}
	proto, err := c.awaitProtocol(ctx)
	return newBulkConn(c, p, c.remoteAddr()), proto, err
}

func (b *Bulk) checkConnected(p peer.ID) error {
	if b.host.Network().Connectedness(p) != network.Connected {
		return fmt.Errorf("%s is not connected over libp2p", p)
	}
	return nil
}

// serve runs the handler of an inbound connection. Connections over TCP and over QUIC share its seats.
func (b *Bulk) serve(conn *BulkConn, proto protocol.ID) {
	h, known := b.handlers[proto] // the peer may have requested no protocol, or an unknown one
	if !known {
		conn.Reset()
		return
	}
	seat := h.seats.Take(conn.peer, conn.Reset)
	if seat == nil { // there are too many connections, and the peer uses a libp2p stream instead
		conn.Reset()
		return
	}
	defer h.seats.Leave(seat)
	b.trackConn(conn, func() {})
	b.serving.Serve(conn, func(ctx context.Context) error {
		err := h.fn(serving.WithSeat(ctx, seat), conn)
		if err != nil {
			b.log.Debug("bulk connection ended", "protocol", proto, "peer", conn.peer, "err", err)
		}
		return err
	})
}

// bulkKeepAlive makes the operating system probe a silent connection. If the network fails, the connection
// ends within 10 s, even while this peer waits longer than that for an answer.
var bulkKeepAlive = net.KeepAliveConfig{Enable: true, Idle: 4 * time.Second, Interval: 2 * time.Second, Count: 3}

// trackConn adds c to the open connections. It calls done when c ends.
func (b *Bulk) trackConn(c *BulkConn, done func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.open[c] = struct{}{}
	c.free = sync.OnceFunc(func() {
		b.mu.Lock()
		delete(b.open, c)
		b.mu.Unlock()
		done()
	})
}

// CloseOnLostAddrs closes the connections that use a local address that this machine no longer has. The argument gone
// lists these addresses.
func (b *Bulk) CloseOnLostAddrs(gone []netip.Addr) {
	b.mu.Lock()
	open := slices.Collect(maps.Keys(b.open))
	b.mu.Unlock()
	for _, c := range open {
		if from, err := netip.ParseAddrPort(c.LocalAddr().String()); err == nil && slices.Contains(gone, from.Addr().Unmap().WithZone("")) {
			c.Reset()
		}
	}
}
