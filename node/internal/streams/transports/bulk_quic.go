package transports

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/quic-go/quic-go"
)

// A bulk connection over QUIC uses the same two UDP sockets as the libp2p connection, so it passes the hole that the routers have
// opened for that one. The listener tells the two apart by ALPN. It has one stream, which begins with the ID of the protocol,
// after a byte with its length.

const (
	bulkALPN = "/p2pshare/bulk/1"
	// If the network fails, a connection ends after bulkSilenceMax, like one over TCP.
	bulkSilenceMax = 10 * time.Second
	// bulkWindowMax is how much may be on its way over one connection: enough for 1 Gb/s with a round trip of 80 ms.
	bulkWindowMax = 10 << 20
	// bulkCloseMax is how long Close waits until the peer has read everything.
	bulkCloseMax = 5 * time.Second
	// bulkPriority limits the windows of all connections with one peer to two fifths of its memory in the resource manager.
	bulkPriority = network.ReservationPriorityLow
)

// bulkSockets opens bulk connections on the UDP sockets of one QUIC transport. It is an interface for the reason that
// Set.newQUIC gives.
type bulkSockets interface {
	// listen accepts connections at the address of a libp2p listener until stop is called. Those that admit refuses are closed.
	listen(at ma.Multiaddr, admit func(quicCaller) bool) (stop func(), err error)
	// dial counts the connection's memory in scope.
	dial(ctx context.Context, p peer.ID, proto protocol.ID, r quicRoute, scope network.ResourceScope) (quicCarrier, error)
}

// quicRoute has the two ends of a connection. from is nil if any socket will do.
type quicRoute struct{ from, to ma.Multiaddr }

// quicCarrier is the carrier of a bulk connection over QUIC.
type quicCarrier interface {
	carrier
	IsClosed() bool
}

// quicCaller is an inbound connection whose handshake is complete.
type quicCaller interface {
	quicCarrier
	remoteAddr() ma.Multiaddr
	// identify returns the peer, and counts the connection against its limits.
	identify() (peer.ID, error)
	// awaitProtocol accepts the stream. Only then can the connection be read and written.
	awaitProtocol(context.Context) (protocol.ID, error)
}

// listenWithBulk opens a libp2p listener, and accepts bulk connections on the same socket. admit filters those.
func listenWithBulk(t transport.Transport, udp bulkSockets, at ma.Multiaddr, admit func(quicCaller) bool) (transport.Listener, error) {
	l, err := t.Listen(at)
	if err != nil {
		return nil, err
	}
	stopBulk, err := udp.listen(l.Multiaddr(), admit)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return listenerWithBulk{l, stopBulk}, nil
}

type listenerWithBulk struct {
	transport.Listener
	stopBulk func()
}

func (l listenerWithBulk) Close() error {
	l.stopBulk()
	return l.Listener.Close()
}

// sharedUDP implements bulkSockets.
type sharedUDP struct {
	conns *quicreuse.ConnManager
	set   *Set
}

// listenerPort tells quicreuse from which listener's socket to dial.
type listenerPort string

func portOfListener(a ma.Multiaddr) listenerPort {
	_, port := netaddr.PortOf(a)
	return listenerPort(port)
}

func (u sharedUDP) listen(at ma.Multiaddr, admit func(quicCaller) bool) (stop func(), err error) {
	config := &tls.Config{NextProtos: []string{bulkALPN}, GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return u.configForPeer("")
	}}
	keepFirstWindow := func(*quic.Conn, uint64) bool { return false } // a caller sends only requests
	l, err := u.conns.ListenQUICAndAssociate(portOfListener(at), at, config, keepFirstWindow)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	var accepting sync.WaitGroup
	accepting.Go(func() { u.passOnCallers(ctx, l, admit) })
	return func() {
		cancel()
		accepting.Wait()
		l.Close()
	}, nil
}

// passOnCallers gives the connections of l to Bulk.Run, until ctx ends.
func (u sharedUDP) passOnCallers(ctx context.Context, l quicreuse.Listener, admit func(quicCaller) bool) {
	for {
		conn, err := l.Accept(ctx)
		if err != nil {
			return
		}
		c := &quicStream{conn: conn}
		if !admit(c) || chans.Send[quicCaller](ctx, u.set.quicCallers, c) != nil {
			c.Reset()
		}
	}
}

func (u sharedUDP) configForPeer(p peer.ID) (*tls.Config, error) {
	identity, err := u.set.bulkIdentity()
	if err != nil {
		return nil, err
	}
	config, _ := identity.ConfigForPeer(p)
	config.NextProtos = []string{bulkALPN}
	return config, nil
}

func (u sharedUDP) dial(ctx context.Context, p peer.ID, proto protocol.ID, r quicRoute, scope network.ResourceScope) (quicCarrier, error) {
	config, errConfig := u.configForPeer(p)
	to, _, errAddr := quicreuse.FromQuicMultiaddr(r.to)
	if err := errors.Join(errConfig, errAddr); err != nil {
		return nil, err
	}
	family := "udp6"
	if to.IP.To4() != nil {
		family = "udp4"
	}
	var association any
	if r.from != nil {
		association = portOfListener(r.from)
	}
	socket, err := u.conns.TransportWithAssociationForDial(association, family, to)
	if err != nil {
		return nil, err
	}
	conn, err := socket.Dial(ctx, to, config, newBulkConfig(scope))
	if err != nil {
		socket.DecreaseCount()
		return nil, err
	}
	context.AfterFunc(conn.Context(), socket.DecreaseCount)
	c := &quicStream{conn: conn, scope: scope}
	if err := c.openStream(proto); err != nil {
		c.Reset()
		return nil, err
	}
	return c, nil
}

func newBulkConfig(scope network.ResourceScope) *quic.Config {
	return &quic.Config{
		Versions:                   []quic.Version{quic.Version1},
		InitialPacketSize:          quicPacketSize,
		MaxIdleTimeout:             bulkSilenceMax,
		KeepAlivePeriod:            bulkKeepAlive.Idle,
		MaxIncomingStreams:         -1,
		MaxIncomingUniStreams:      -1,
		MaxStreamReceiveWindow:     bulkWindowMax,
		MaxConnectionReceiveWindow: bulkWindowMax,
		AllowConnectionWindowIncrease: func(_ *quic.Conn, bytes uint64) bool {
			return scope.ReserveMemory(int(bytes), bulkPriority) == nil
		},
	}
}

// quicStream implements quicCarrier and quicCaller.
type quicStream struct {
	*quic.Stream
	conn     *quic.Conn
	scope    network.ResourceScope
	reserved uint64 // bytes in scope for the data that is on its way to the peer; only Write uses it
}

func (c *quicStream) openStream(proto protocol.ID) (err error) {
	c.Stream, err = c.conn.OpenStream()
	if err != nil {
		return err
	}
	return c.TryWriteAll(append([]byte{byte(len(proto))}, proto...))
}

func (c *quicStream) awaitProtocol(ctx context.Context) (_ protocol.ID, err error) {
	defer context.AfterFunc(ctx, func() { c.Reset() })()
	c.Stream, err = c.conn.AcceptStream(ctx)
	if err != nil {
		return "", err
	}
	var length [1]byte
	if _, err := io.ReadFull(c, length[:]); err != nil {
		return "", err
	}
	name := make([]byte, length[0])
	_, err = io.ReadFull(c, name)
	return protocol.ID(name), err
}

func (c *quicStream) identify() (peer.ID, error) {
	var certificates [][]byte
	for _, certificate := range c.conn.ConnectionState().TLS.PeerCertificates {
		certificates = append(certificates, certificate.Raw)
	}
	key, err := verifyCertsIgnoringDates(certificates)
	if err != nil {
		return "", err
	}
	p, errID := peer.IDFromPublicKey(key)
	scope, errScope := network.UnwrapConnManagementScope(c.conn.Context()) // from admitCaller
	if err := errors.Join(errID, errScope); err != nil {
		return "", err
	}
	c.scope = scope
	return p, scope.SetPeer(p)
}

func (c *quicStream) remoteAddr() ma.Multiaddr {
	a, _ := quicreuse.ToQuicMultiaddr(c.conn.RemoteAddr(), quic.Version1) // fails only for an address that is not of UDP
	return a
}

// Write fails if the peer's connections hold too much memory. quic-go keeps data until it is confirmed, and a peer that confirms
// it for a while and then stops could make it keep a whole congestion window.
func (c *quicStream) Write(b []byte) (int, error) {
	if window := c.conn.ConnectionStats().CongestionWindow; window > c.reserved {
		more := window - c.reserved + window/4 // so that few writes need the resource manager
		if err := c.scope.ReserveMemory(int(more), bulkPriority); err != nil {
			return 0, fmt.Errorf("too much data is on its way to this peer: %w", err)
		}
		c.reserved += more
	}
	return c.Stream.Write(b)
}

// Close waits until the peer closes too, because the end of a QUIC connection drops the data that is still on its way.
func (c *quicStream) Close() error {
	defer c.Reset()
	if err := errors.Join(c.Stream.Close(), c.SetReadDeadline(time.Now().Add(bulkCloseMax))); err != nil {
		return err
	}
	io.Copy(io.Discard, c) // every result ends the wait
	return nil
}

func (c *quicStream) Reset() error        { return c.conn.CloseWithError(0, "") }
func (c *quicStream) IsClosed() bool      { return c.conn.Context().Err() != nil }
func (c *quicStream) LocalAddr() net.Addr { return c.conn.LocalAddr() }

// measureRoundTrip returns the present round trip of a libp2p connection over QUIC, or 0 for another kind.
func measureRoundTrip(c network.Conn) time.Duration {
	var conn *quic.Conn
	if !c.As(&conn) {
		return 0
	}
	return conn.ConnectionStats().SmoothedRTT
}
