package node

import (
	"context"
	"net"

	"github.com/libp2p/go-libp2p"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/discovery/mainline"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/transports"
)

// Machine is a simulated computer: its network interface, its router and its sockets. Only tests use it. The peer on it is
// real, with encryption, DHTs, relays and multicast. It has no QUIC, bulk connections, hole punching, port forwarding or
// tests of its reachability, and can't enter the public networks.
type Machine = netaddr.Machine

// hasRealSockets reports whether the peer runs on the real computer, and not on a mock network or a simulated machine.
func (c *Config) hasRealSockets() bool { return c.Host == nil && c.Machine == nil }

// transportOptions returns the options of libp2p that create the host's transports. QUIC shares sockets with the Mainline DHT.
func (n *Node) transportOptions(sockets *mainline.Sockets) []libp2p.Option {
	if n.cfg.Machine != nil {
		return []libp2p.Option{libp2p.Transport(n.transports.SimulatedConstructor(n.cfg.Machine))}
	}
	return []libp2p.Option{
		libp2p.ShareTCPListener(), // bulk connections use the same port
		libp2p.Transport(n.transports.NewTCP),
		libp2p.QUICReuse(transports.QUICSocketsConstructor(sockets.ListenUDP, n.cfg.Metrics)),
		libp2p.Transport(transports.QUICConstructor(n.transports)),
	}
}

// listenOnMachine opens the listeners of the real or the simulated computer.
func (n *Node) listenOnMachine() error {
	switch {
	case n.cfg.Machine == nil:
		n.addrs.moves.detectUnlistedInterfaces()
		err := openListeners(n.host.Network(), n.cfg.Listen, n.home, n.log)
		if err == nil && n.cfg.Role == RoleHelper {
			keepNamedPort(n.cfg.Listen, n.home, n.log)
		}
		return err
	case n.cfg.Listen == nil:
		return n.host.Network().Listen(ma.StringCast("/ip4/0.0.0.0/tcp/4001"))
	}
	return n.host.Network().Listen(n.cfg.Listen...)
}

// dialFunc opens a plain TCP connection.
type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// dialPlain is the dialFunc of a peer with this Config.
func (c *Config) dialPlain(ctx context.Context, network, address string) (net.Conn, error) {
	if c.Machine != nil {
		return c.Machine.Dial(ctx, network, address)
	}
	return c.Proxy.Dial(ctx, new(net.Dialer), network, address)
}
