package transports

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// TCP needs a third of the processor time of QUIC, so it is tried first. But a router mostly drops its packets without a word.
// So QUIC is also tried if the handshake of TCP, which takes two round trips, is late.
const (
	tcpHeadStartTrips = 3
	tcpHeadStartMin   = 250 * time.Millisecond // for a busy machine
	assumedRoundTrip  = 250 * time.Millisecond
)

// Open opens a bulk connection to p, which is connected over libp2p, within five seconds. Only the first read shows whether the
// other side has accepted it. It returns ErrNoBulk if this host can't have bulk connections, or knows no address for them.
func (b *Bulk) Open(ctx context.Context, p peer.ID, proto protocol.ID) (*BulkConn, error) {
	addr := b.AddrOf(p)
	route, roundTrip := b.findQUICRoute(p)
	overTCP := func(ctx context.Context) (*BulkConn, error) { return b.Dial(ctx, p, proto, addr) }
	overQUIC := func(ctx context.Context) (*BulkConn, error) { return b.dialQUIC(ctx, p, proto, route) }
	earlier := b.findDialled(p)
	switch {
	case !b.Available() || route.to == nil:
		return overTCP(ctx)
	case addr == nil || (earlier != nil && earlier.IsQUIC()):
		return overQUIC(ctx)
	case earlier != nil:
		return overTCP(ctx)
	}
	return dialFirstOf(ctx, overTCP, overQUIC, tcpHeadStartMin+tcpHeadStartTrips*cmp.Or(roundTrip, assumedRoundTrip))
}

// findDialled returns one of the open connections that this peer has dialled to p, or nil.
func (b *Bulk) findDialled(p peer.ID) *BulkConn {
	b.mu.Lock()
	defer b.mu.Unlock()
	for c := range b.open {
		if c.isDialled && c.peer == p {
			return c
		}
	}
	return nil
}

type bulkDial func(context.Context) (*BulkConn, error)

// dialFirstOf returns the connection that opens first. The second dial begins after headStart, or when the preferred one fails.
func dialFirstOf(ctx context.Context, preferred, second bulkDial, headStart time.Duration) (*BulkConn, error) {
	ctx, endBoth := context.WithTimeout(ctx, BulkDialTimeout)
	defer endBoth()
	var won *BulkConn
	var errPreferred error
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		won, errPreferred = preferred(ctx)
		if errPreferred == nil {
			endBoth()
		}
	}()
	select {
	case <-ended:
		if errPreferred == nil {
			return won, nil
		}
	case <-time.After(headStart):
	}
	other, errSecond := second(ctx)
	if errSecond == nil {
		endBoth()
	}
	<-ended
	switch {
	case errPreferred != nil && errSecond != nil:
		return nil, errors.Join(errPreferred, errSecond)
	case errPreferred != nil:
		return other, nil
	case errSecond == nil:
		other.Reset()
	}
	return won, nil
}

// Dial is like Open, but only tries TCP, at addr. It returns ErrNoBulk if addr is nil.
func (b *Bulk) Dial(ctx context.Context, p peer.ID, proto protocol.ID, addr ma.Multiaddr) (*BulkConn, error) {
	if !b.Available() || addr == nil {
		return nil, ErrNoBulk
	}
	return b.dialWithinLimits(ctx, p, proto, addr, func(ctx context.Context, _ network.ResourceScope) (*BulkConn, error) {
		return b.dialTCP(ctx, p, proto, addr)
	})
}

func (b *Bulk) dialTCP(ctx context.Context, p peer.ID, proto protocol.ID, addr ma.Multiaddr) (*BulkConn, error) {
	c, err := b.transports.proxy.DialAddr(ctx, &net.Dialer{KeepAliveConfig: bulkKeepAlive}, addr)
	if err != nil {
		return nil, err
	}
	config, key := b.Identity.ConfigForPeer(p)
	config.NextProtos = []string{string(proto)}
	conn, got, err := handshakeBulkConn(ctx, c, tls.Client, config, key)
	if err == nil && got != proto {
		err = fmt.Errorf("peer speaks %q", got)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return conn, nil
}

func (b *Bulk) dialQUIC(ctx context.Context, p peer.ID, proto protocol.ID, r quicRoute) (*BulkConn, error) {
	return b.dialWithinLimits(ctx, p, proto, r.to, func(ctx context.Context, scope network.ResourceScope) (*BulkConn, error) {
		sockets, path := b.transports.udp, b.transports.paths.find(r.to)
		if path != nil {
			sockets = path.udp
		}
		c, err := sockets.dial(ctx, p, proto, r, scope)
		if err != nil {
			return nil, err
		}
		if path != nil {
			path.trackConn(c)
		}
		return newBulkConn(c, p, r.to), nil
	})
}

// dialWithinLimits counts the connection that dial opens against the limits of the host, until it ends.
func (b *Bulk) dialWithinLimits(ctx context.Context, p peer.ID, proto protocol.ID, addr ma.Multiaddr,
	dial func(context.Context, network.ResourceScope) (*BulkConn, error)) (c *BulkConn, err error) {
	ctx, cancel := context.WithTimeout(ctx, BulkDialTimeout)
	defer cancel()
	needsFile := isTCP(addr)
	scope, err := b.host.Network().ResourceManager().OpenConnection(network.DirOutbound, needsFile, addr)
	if err != nil {
		return nil, fmt.Errorf("open %s to %s: %w", proto, p, err)
	}
	if err = scope.SetPeer(p); err == nil {
		c, err = dial(ctx, scope)
	}
	if err != nil {
		scope.Done()
		return nil, fmt.Errorf("open %s to %s at %s: %w", proto, p, addr, err)
	}
	c.isDialled = true
	b.trackConn(c, scope.Done)
	return c, nil
}

// AddrOf returns an address at which p may accept bulk connections over TCP, or nil. If this peer has dialled p, it
// returns the dialled address. Otherwise it returns one that p has announced.
func (b *Bulk) AddrOf(p peer.ID) ma.Multiaddr {
	conns := b.listDirectConns(p)
	for _, c := range conns {
		if a := c.RemoteMultiaddr(); c.Stat().Direction == network.DirOutbound && isTCP(a) {
			return a
		}
	}
	return b.findAnnounced(p, conns, isTCP)
}

// findQUICRoute returns the ends of a libp2p connection to p over QUIC, and its round trip. Without one, it returns an address
// that p has announced: a hole punch that ends with TCP has mostly opened a hole for UDP too. r.to is nil if there is no route.
func (b *Bulk) findQUICRoute(p peer.ID) (r quicRoute, roundTrip time.Duration) {
	conns := b.listDirectConns(p)
	isFar := func(c network.Conn) bool { return netaddr.ViaConn(c) != netaddr.ViaLAN }
	if near := slices.DeleteFunc(slices.Clone(conns), isFar); len(near) > 0 { // p may serve more there than over the internet
		conns = near
	}
	mayDial := func(a ma.Multiaddr) bool { return isQUIC(a) && !b.transports.proxy.CoversAddr(a) }
	for _, c := range slices.Backward(conns) { // the newest is the least likely to be dead
		if mayDial(c.RemoteMultiaddr()) {
			return quicRoute{c.LocalMultiaddr(), c.RemoteMultiaddr()}, measureRoundTrip(c)
		}
	}
	return quicRoute{to: b.findAnnounced(p, conns, mayDial)}, 0
}

func (b *Bulk) listDirectConns(p peer.ID) []network.Conn {
	return slices.DeleteFunc(b.host.Network().ConnsToPeer(p), func(c network.Conn) bool { return netaddr.Relayed(c.RemoteMultiaddr()) })
}

// findAnnounced returns a fitting address that p has announced, or nil. It must have the IP address of one of the connections.
// Otherwise p could make this peer dial other machines.
func (b *Bulk) findAnnounced(p peer.ID, conns []network.Conn, fits func(ma.Multiaddr) bool) ma.Multiaddr {
	for _, a := range b.host.Peerstore().Addrs(p) {
		ip, hasIP := netaddr.IPOf(a)
		isConnectedThere := hasIP && slices.ContainsFunc(conns, func(c network.Conn) bool {
			remote, _ := netaddr.IPOf(c.RemoteMultiaddr())
			return remote == ip
		})
		if isConnectedThere && !netaddr.Relayed(a) && fits(a) {
			return a
		}
	}
	return nil
}

func isTCP(a ma.Multiaddr) bool  { return len(a) > 0 && a[len(a)-1].Code() == ma.P_TCP }
func isQUIC(a ma.Multiaddr) bool { return len(a) > 0 && a[len(a)-1].Code() == ma.P_QUIC_V1 }
