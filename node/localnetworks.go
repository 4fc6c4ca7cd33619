package node

import (
	"context"
	"iter"
	"net/netip"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/localnet"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/transports"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

// LocalNetwork is the local network of one interface. This type is an alias, with these fields:
//
//	Router     the hardware address of its router; empty if that is unknown, or does not tell this network from others
//	Subnets    its ranges of addresses, at least one; those of IPv4 come first
//	IsDirect   it is a cable between computers, or the bridge of the container in which this process runs
//	IsBridge   it is the bridge of that container
//	IsSilent   its router does not answer
//	IsPending  it has been without an answer from a router only for a moment, so it may be any network
type LocalNetwork = localnet.Network

// LocalNetworks returns the local networks that this machine is on, without those of tunnels, mobile data and containers. The
// result is at most a second old, and must not be changed.
func (n *Node) LocalNetworks() []LocalNetwork {
	if n.cfg.Host != nil { // a mock network has no interfaces
		return nil
	}
	return n.lan.subnets.Networks()
}

// Tunnels is like LocalNetworks for the subnets of tunnels, such as those of a VPN.
func (n *Node) Tunnels() []netip.Prefix {
	if n.cfg.Host != nil {
		return nil
	}
	return n.lan.subnets.Tunnels()
}

// IsPrivateTunnel reports whether an entry of Tunnels can be part of a local network. A tailnet can't, and neither can a tunnel
// with public addresses.
func IsPrivateTunnel(subnet netip.Prefix) bool { return localnet.IsPrivateTunnel(subnet) }

// IsTailnet reports whether an entry of Tunnels has the addresses of Tailscale.
func IsTailnet(subnet netip.Prefix) bool { return localnet.IsTailnet(subnet) }

// Route describes how this machine reaches an address.
type Route struct {
	IsKnown  bool          // the system has revealed the interface
	Tunnel   netip.Prefix  // the entry of Node.Tunnels that leads to the address; invalid if no tunnel does
	Tap      *LocalNetwork // the network that Tunnel imitates; nil unless that is a tap device
	IsMobile bool          // mobile data leads to the address
	IsOnLink bool          // the address belongs to this machine, to a local network, or to the subnet of Tunnel
}

// RouteTo returns the route to an address. The result is at most a second old.
func (n *Node) RouteTo(addr netip.Addr) Route {
	if n.cfg.Host != nil {
		return Route{}
	}
	return Route(n.lan.subnets.RouteTo(addr))
}

// ListRoutes returns the route of each direct connection to p that is of the kind via.
func (n *Node) ListRoutes(p peer.ID, via Via) (routes []Route) {
	if n.cfg.Host != nil || via == ViaRelay {
		return nil
	}

	for _, c := range n.host.Network().ConnsToPeer(p) {
		addr, ok := netaddr.IPOf(c.RemoteMultiaddr())
		if !ok || netaddr.ViaConn(c) != via {
			continue
		}
		zone, _ := c.RemoteMultiaddr().ValueForProtocol(ma.P_IP6ZONE) // only a link-local address has one
		routes = append(routes, Route(n.lan.subnets.RouteOfConn(transports.LocalIPOf(c), addr.WithZone(zone))))
	}
	return routes
}

// WatchLocalNetworks yields LocalNetworks now and within seconds after each change, until ctx ends.
func (n *Node) WatchLocalNetworks(ctx context.Context) iter.Seq[[]LocalNetwork] {
	return func(yield func([]LocalNetwork) bool) {
		last := n.LocalNetworks()
		if !yield(last) || n.cfg.Host != nil {
			return
		}
		for lifecycle.Sleep(ctx, netaddr.LookEvery) == nil {
			now := n.LocalNetworks()
			if !slices.EqualFunc(now, last, LocalNetwork.Equal) && !yield(now) {
				return
			}
			last = now
		}
	}
}

// AnnouncesPublicAddr reports whether Config.Announce has an address at which the internet can reach this peer.
func (n *Node) AnnouncesPublicAddr() bool { return Anywhere(n.cfg.Announce) }
