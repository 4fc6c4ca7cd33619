package transports

import (
	"context"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	quic "github.com/libp2p/go-libp2p/p2p/transport/quic"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/proxy"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

// In a hole punch of libp2p, one side acts as the client and the other as the server. This fails if only the
// server can reach the client. An example is a server whose NAT uses another port for each destination, and a
// client whose NAT accepts packets from anywhere. So here, the server side also dials as a client.

// quicTransport is libp2p's QUIC transport, except that both sides dial in a hole punch. This may open two
// connections, because QUIC does not merge simultaneous dials.
type quicTransport struct {
	transport.Transport
	proxy *proxy.Proxy
	paths *paths
	udp   bulkSockets
}

// ListenOrder makes QUIC listen before other transports on the same port, as in libp2p.
func (t *quicTransport) ListenOrder() int { return quic.ListenOrder }

func (t *quicTransport) Dial(ctx context.Context, a ma.Multiaddr, p peer.ID) (transport.CapableConn, error) {
	if punch, _, why := network.GetSimultaneousConnect(ctx); punch {
		if !netaddr.Punchable(a) {
			return nil, errNotPunched
		}
		ctx = network.WithSimultaneousConnect(ctx, true, why)
	}
	if path := t.paths.find(a); path != nil {
		return path.Dial(ctx, a, p)
	}
	return t.Transport.Dial(ctx, a, p)
}

func (t *quicTransport) Listen(a ma.Multiaddr) (transport.Listener, error) {
	l, err := listenWithBulk(t.Transport, t.udp, a, func(quicCaller) bool { return true })
	if err != nil {
		return nil, err
	}
	return &pathListener{Listener: l, paths: t.paths}, nil
}

// Close is called by libp2p, after it has closed the connections.
func (t *quicTransport) Close() error {
	t.paths.close()
	return nil
}

// errNotPunched is returned for addresses that a hole punch ignores. libp2p dials all known addresses, eight
// at a time, and private addresses would delay the public ones. The error is context.Canceled, because after
// other errors libp2p refuses to dial the address again for a while.
var errNotPunched = context.Canceled

// otherPortAfter is the time after which a hole punch over TCP also dials from another port. If the dials of
// both sides meet, the handshake is complete earlier.
const otherPortAfter = 750 * time.Millisecond

// DialWithUpdates is the variant of Dial that libp2p calls.
func (t *sharedTCP) DialWithUpdates(ctx context.Context, a ma.Multiaddr, p peer.ID, updates chan<- transport.DialUpdate) (transport.CapableConn, error) {
	punch, client, _ := network.GetSimultaneousConnect(ctx)
	switch {
	case t.proxy.CoversAddr(a):
		return t.dialThroughProxy(ctx, a, p)
	case !punch:
	case !netaddr.Punchable(a):
		return nil, errNotPunched
	case !client:
		return t.dialForHolePunch(ctx, a, p)
	}
	return t.TcpTransport.DialWithUpdates(ctx, a, p, updates)
}

// dialForHolePunch dials p in a hole punch. If both sides dial at the same time, the result is one TCP connection, on
// which this side acts as the server. If the other side has not dialled, its listener accepts the connection.
// Then both sides act as servers, and the handshake can't succeed. So after otherPortAfter, dialForHolePunch also dials
// as a client, from another port.
func (t *sharedTCP) dialForHolePunch(ctx context.Context, a ma.Multiaddr, p peer.ID) (transport.CapableConn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		conn transport.CapableConn
		err  error
	}
	results := make(chan result, 2)
	go func() {
		c, err := t.TcpTransport.Dial(ctx, a, p)
		results <- result{c, err}
	}()
	go func() {
		other, err := tcp.NewTCPTransport(t.upgrader, t.resources, nil, tcp.DisableReuseport())
		if err == nil {
			err = lifecycle.Sleep(ctx, otherPortAfter)
		}
		if err != nil {
			results <- result{nil, err}
			return
		}
		c, err := other.Dial(network.WithSimultaneousConnect(ctx, true, "hole punch"), a, p)
		results <- result{c, err}
	}()
	first := <-results
	if first.err == nil {
		cancel()
	}
	second := <-results
	if first.err != nil {
		return second.conn, second.err
	}
	if second.err == nil {
		second.conn.Close()
	}
	return first.conn, nil
}
