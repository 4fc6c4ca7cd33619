package transports

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// BulkConn is one bulk connection. One goroutine may read while another one writes.
type BulkConn struct {
	carrier
	peer      peer.ID
	via       netaddr.Via
	isDialled bool
	free      func() // called when the connection ends; may be called repeatedly
}

// carrier moves the bytes of a bulk connection, over TCP or over QUIC.
type carrier interface {
	io.ReadWriteCloser
	Reset() error
	SetReadDeadline(time.Time) error
	SetWriteDeadline(time.Time) error
	LocalAddr() net.Addr
}

func newBulkConn(c carrier, p peer.ID, remote ma.Multiaddr) *BulkConn {
	return &BulkConn{carrier: c, peer: p, via: netaddr.ViaAddr(remote), free: func() {}}
}

func (c *BulkConn) Peer() peer.ID    { return c.peer }
func (c *BulkConn) Via() netaddr.Via { return c.via }

func (c *BulkConn) IsQUIC() bool {
	_, is := c.carrier.(quicCarrier)
	return is
}

// Close tells the peer that the connection ends, and closes it.
func (c *BulkConn) Close() error {
	defer c.free()
	return c.carrier.Close()
}

func (c *BulkConn) Reset() error {
	c.free()
	return c.carrier.Reset()
}

// tcpCarrier is TLS over a recordConn.
type tcpCarrier struct {
	*tls.Conn
	below *recordConn
}

func (c tcpCarrier) Write(p []byte) (int, error) { return c.below.writeBatched(c.Conn.Write, p) }
func (c tcpCarrier) Reset() error                { return c.below.Close() }

// handshakeBulkConn performs the handshake as one side, tls.Client or tls.Server, and returns the protocol on which the two have
// agreed. If it fails, the caller must close tcp.
func handshakeBulkConn(ctx context.Context, tcp manet.Conn, side func(net.Conn, *tls.Config) *tls.Conn, config *tls.Config,
	key <-chan crypto.PubKey) (*BulkConn, protocol.ID, error) {
	// By default crypto/tls starts with small records that fit one packet, and uses them again after each second
	// without data.
	config.DynamicRecordSizingDisabled = true
	below := &recordConn{Conn: tcp}
	c := side(below, config)
	id, _, err := shakeHands(ctx, c, key)
	if err != nil {
		return nil, "", err
	}
	return newBulkConn(tcpCarrier{c, below}, id, tcp.RemoteMultiaddr()), protocol.ID(c.ConnectionState().NegotiatedProtocol), nil
}
