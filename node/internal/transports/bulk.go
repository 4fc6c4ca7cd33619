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
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/core/transport"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/serving"
	"github.com/p2pshare/p2pshare/node/limit"
	"golang.org/x/sync/errgroup"
)

// # Bulk connections
//
// A protocol that moves much data may use its own TLS connections, in addition to the libp2p connection of
// the same two peers. They are faster because they need no multiplexer, and because a second connection can
// use a second core. A bulk connection goes to the TCP port on which the other peer listens for libp2p, so
// that it works wherever libp2p does. The listener recognises it by its first bytes: a bulk connection begins
// with a TLS 1.3 handshake, and a libp2p connection with multistream's header. Both sides present libp2p's
// certificates (specs/tls), and ALPN contains the ID of the protocol. The listener only accepts peers that
// are connected over libp2p at that moment.
//
// Bulk connections are an optimisation, and each protocol must also work without them. They are not possible
// to a peer behind most NATs, to a peer that only uses QUIC, or through a relay.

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

// NewBulk returns the Bulk of a host. key is the host's private key.
func NewBulk(h host.Host, key crypto.PrivKey, t *Set, s *serving.Handlers, log *slog.Logger) (*Bulk, error) {
	b := &Bulk{host: h, log: log, serving: s, transports: t,
		handlers: map[protocol.ID]bulkHandler{}, open: map[*BulkConn]struct{}{}}
	if t.tcp != nil {
		identity, err := newTLSIdentity(key)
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

func (b *Bulk) Available() bool { return b.Identity != nil }

// Listen opens a listener for bulk connections on each of the host's TCP ports.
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
					b.serveInbound(ctx, c, scope, func() { b.releaseHandshake(address) })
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

func (b *Bulk) serveInbound(ctx context.Context, c manet.Conn, scope network.ConnManagementScope, afterHandshake func()) {
	conn, proto, err := b.handshakeInbound(ctx, c, scope)
	afterHandshake()
	if err != nil {
		c.Close()
		b.log.Debug("bulk connection refused", "addr", c.RemoteMultiaddr(), "err", err)
		return
	}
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

func (b *Bulk) handshakeInbound(ctx context.Context, c manet.Conn, scope network.ConnManagementScope) (*BulkConn, protocol.ID, error) {
	ctx, cancel := context.WithTimeout(ctx, BulkAcceptTimeout)
	defer cancel()
	config, key := b.Identity.ConfigForPeer("")
	config.NextProtos = b.protos
	conn, err := handshakeBulkConn(ctx, c, tls.Server, config, key)
	if err != nil {
		return nil, "", err
	}
	if b.host.Network().Connectedness(conn.peer) != network.Connected {
		return nil, "", fmt.Errorf("%s is not connected over libp2p", conn.peer)
	}
	return conn, protocol.ID(conn.tls.ConnectionState().NegotiatedProtocol), scope.SetPeer(conn.peer)
}

// Dial opens a bulk connection to p at addr, within five seconds. Only the first read shows whether the other
// side has accepted it. It returns ErrNoBulk if this host can't have bulk connections, or if addr is nil.
func (b *Bulk) Dial(ctx context.Context, p peer.ID, proto protocol.ID, addr ma.Multiaddr) (*BulkConn, error) {
	if !b.Available() || addr == nil {
		return nil, ErrNoBulk
	}
	ctx, cancel := context.WithTimeout(ctx, BulkDialTimeout)
	defer cancel()
	c, err := b.dialAddr(ctx, p, proto, addr)
	if err != nil {
		return nil, fmt.Errorf("open %s to %s at %s: %w", proto, p, addr, err)
	}
	return c, nil
}

func (b *Bulk) dialAddr(ctx context.Context, p peer.ID, proto protocol.ID, addr ma.Multiaddr) (_ *BulkConn, err error) {
	scope, err := b.host.Network().ResourceManager().OpenConnection(network.DirOutbound, true, addr)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			scope.Done()
		}
	}()
	if err := scope.SetPeer(p); err != nil {
		return nil, err
	}
	c, err := b.transports.proxy.DialAddr(ctx, &net.Dialer{KeepAliveConfig: bulkKeepAlive}, addr)
	if err != nil {
		return nil, err
	}
	config, key := b.Identity.ConfigForPeer(p)
	config.NextProtos = []string{string(proto)}
	conn, err := handshakeBulkConn(ctx, c, tls.Client, config, key)
	if err != nil {
		c.Close()
		return nil, err
	}
	if got := conn.tls.ConnectionState().NegotiatedProtocol; got != string(proto) {
		conn.Reset()
		return nil, fmt.Errorf("peer speaks %q", got)
	}
	b.trackConn(conn, scope.Done)
	return conn, nil
}

// AddrOf returns an address at which p may accept bulk connections, or nil. If this peer has dialled p, it
// returns the dialled address. If p has dialled this peer, it returns a TCP address that p has announced, but
// only with the IP address from which p is connected. Otherwise p could make this peer dial other machines.
func (b *Bulk) AddrOf(p peer.ID) ma.Multiaddr {
	var hosts []string
	for _, c := range b.host.Network().ConnsToPeer(p) {
		a := c.RemoteMultiaddr()
		if netaddr.Relayed(a) {
			continue
		}
		if c.Stat().Direction == network.DirOutbound && isTCP(a) {
			return a
		}
		if ip, err := manet.ToIP(a); err == nil {
			hosts = append(hosts, ip.String())
		}
	}
	for _, a := range b.host.Peerstore().Addrs(p) {
		if ip, err := manet.ToIP(a); err == nil && !netaddr.Relayed(a) && isTCP(a) && slices.Contains(hosts, ip.String()) {
			return a
		}
	}
	return nil
}

func isTCP(a ma.Multiaddr) bool {
	protos := a.Protocols()
	return len(protos) > 0 && protos[len(protos)-1].Code == ma.P_TCP
}

// sendMeter measures how fast a connection sends, and limits messages and queued data accordingly. On a slow
// connection the queue must be short, because requests and responses wait behind queued data. Messages must
// be short, because the other side can only use complete messages.
type sendMeter struct {
	rate atomic.Int64 // bytes per second; any goroutine may read it

	// Only used by the goroutine that writes to the connection:
	begun time.Time
	bytes int64
}

const (
	// lineLook is the least time over which the rate is measured. Data in the system's buffers counts as
	// sent, so the first measurement on a slow line is too high.
	lineLook = 250 * time.Millisecond
	// messageTime limits the time to send one message, and queueTime the time to send all queued data.
	// messageLeast and queueLeast are the numbers of bytes that are always allowed.
	messageTime  = time.Second / 8
	messageLeast = 8 << 10
	queueTime    = time.Second / 2
	queueLeast   = 32 << 10
)

func (m *sendMeter) recordSent(n int, now time.Time) {
	m.bytes += int64(n)
	took := now.Sub(m.begun)
	if took < lineLook { // this time is too short to measure the rate, so only compute a lower bound
		m.rate.Store(max(m.rate.Load(), m.bytes*int64(time.Second/lineLook)))
		return
	}
	m.rate.Store(int64(float64(m.bytes) / took.Seconds()))
	m.begun, m.bytes = now, 0
}

// messageMax returns the maximum size of one message, and queueMax the maximum amount of queued data, both in
// bytes.
func (m *sendMeter) messageMax() int {
	return int(max(m.bytesSendableWithin(messageTime), messageLeast))
}
func (m *sendMeter) queueMax() int { return int(max(m.bytesSendableWithin(queueTime), queueLeast)) }

// bytesSendableWithin returns how many bytes the connection can send in the given time, at its measured rate.
func (m *sendMeter) bytesSendableWithin(d time.Duration) int64 {
	return m.rate.Load() / int64(time.Second/d)
}

type BulkConn struct {
	tls   *tls.Conn
	below *recordConn
	peer  peer.ID
	via   netaddr.Via
	free  func() // called when the connection ends; may be called repeatedly
}

// handshakeBulkConn performs the handshake as one side, tls.Client or tls.Server. If it fails, the caller must
// close tcp.
func handshakeBulkConn(ctx context.Context, tcp manet.Conn, side func(net.Conn, *tls.Config) *tls.Conn, config *tls.Config, key <-chan crypto.PubKey) (*BulkConn, error) {
	// By default crypto/tls starts with small records that fit one packet, and uses them again after each second
	// without data.
	config.DynamicRecordSizingDisabled = true
	below := &recordConn{Conn: tcp}
	c := side(below, config)
	id, _, err := shakeHands(ctx, c, key)
	if err != nil {
		return nil, err
	}
	return &BulkConn{tls: c, below: below, peer: id, via: netaddr.ViaAddr(tcp.RemoteMultiaddr()), free: func() {}}, nil
}

func (c *BulkConn) Peer() peer.ID                       { return c.peer }
func (c *BulkConn) Via() netaddr.Via                    { return c.via }
func (c *BulkConn) Read(p []byte) (int, error)          { return c.tls.Read(p) }
func (c *BulkConn) Write(p []byte) (int, error)         { return c.below.writeBatched(c.tls.Write, p) }
func (c *BulkConn) SetReadDeadline(at time.Time) error  { return c.tls.SetReadDeadline(at) }
func (c *BulkConn) SetWriteDeadline(at time.Time) error { return c.tls.SetWriteDeadline(at) }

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
		if from, err := netip.ParseAddrPort(c.below.LocalAddr().String()); err == nil && slices.Contains(gone, from.Addr().Unmap().WithZone("")) {
			c.Reset()
		}
	}
}

// Close tells the peer that the connection ends, and closes it.
func (c *BulkConn) Close() error {
	c.free()
	return c.tls.Close()
}

func (c *BulkConn) Reset() error {
	c.free()
	return c.below.Close()
}
