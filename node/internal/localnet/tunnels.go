package localnet

import (
	"net"
	"net/netip"
	"slices"

	"github.com/p2pshare/p2pshare/node/internal/netaddr"
)

// Route describes how this machine reaches an address. The zero value means that the interface is unknown.
type Route struct {
	IsKnown bool
	// Tunnel is the entry of Finder.Tunnels that leads to the address. It is invalid if no tunnel does.
	Tunnel netip.Prefix
	// IsOnLink is true for an address of this machine, of a local network, or in the subnet of Tunnel. Other addresses
	// are behind a router.
	IsOnLink bool
}

// RouteTo returns the route to an address. It asks the system at most once a second for each address, and sends nothing.
func (f *Finder) RouteTo(addr netip.Addr) Route {
	f.lock()
	defer f.unlock()
	f.refreshIfOld()

	route, ok := f.routes[addr]
	if !ok {
		route = f.describeRoute(addr, netaddr.FindSourceOf(f.Machine, addr))
		f.routes[addr] = route
	}
	return route
}

// describeRoute returns the route to an address, to which this machine sends from the address source.
func (f *Finder) describeRoute(addr, source netip.Addr) Route {
	if addr.IsLoopback() {
		return Route{IsKnown: true, IsOnLink: true}
	}

	tunnel, isKnown := findTunnelWith(f.interfaces, source)
	if !isKnown {
		return Route{}
	}
	if tunnel.IsValid() {
		return Route{IsKnown: true, Tunnel: tunnel, IsOnLink: tunnel.Contains(addr)}
	}

	// A tunnel can have the same addresses as a local network. The caller may then be in either.
	var subnets []netip.Prefix
	for _, n := range f.networks {
		subnets = append(subnets, n.Subnets...)
	}
	local := findNarrowest(subnets, addr)
	if rival := findNarrowest(f.tunnels, addr); rival.IsValid() && rival.Bits() >= local.Bits() {
		return Route{IsKnown: true, Tunnel: rival, IsOnLink: true}
	}
	return Route{IsKnown: true, IsOnLink: local.IsValid()}
}

// findTunnelWith returns the subnet of the tunnel that has an address of this machine. The subnet is invalid if the address
// belongs to another kind of interface.
func findTunnelWith(interfaces []netaddr.Interface, own netip.Addr) (subnet netip.Prefix, isKnown bool) {
	for _, i := range interfaces {
		at := slices.IndexFunc(i.Prefixes, func(p netip.Prefix) bool { return p.Addr() == own.WithZone("") })
		switch {
		case at < 0:
		case isTunnel(i): // it may have borrowed the address of another interface
			subnet = chooseTunnelSubnet(i, i.Prefixes[at])
			return subnet, subnet.IsValid()
		default:
			isKnown = true
		}
	}
	return netip.Prefix{}, isKnown
}

// findNarrowest returns the narrowest subnet that contains an address, or the zero Prefix.
func findNarrowest(subnets []netip.Prefix, addr netip.Addr) (narrowest netip.Prefix) {
	for _, subnet := range subnets {
		if subnet.Contains(addr) && subnet.Bits() > narrowest.Bits() {
			narrowest = subnet
		}
	}
	return narrowest
}

func listTunnels(interfaces []netaddr.Interface) (subnets []netip.Prefix) {
	for _, i := range interfaces {
		if !isTunnel(i) {
			continue
		}
		for _, own := range i.Prefixes {
			subnet := chooseTunnelSubnet(i, own)
			if subnet.IsValid() && !slices.Contains(subnets, subnet) {
				subnets = append(subnets, subnet)
			}
		}
	}
	return subnets
}

func isTunnel(i netaddr.Interface) bool {
	isUp := i.Flags&(net.FlagUp|net.FlagLoopback) == net.FlagUp
	return isUp && (i.Flags&net.FlagPointToPoint != 0 || i.Flags&net.FlagMulticast == 0) // Windows sets neither flag for one
}

// chooseTunnelSubnet returns the subnet that stands for a tunnel at one of its addresses. It is invalid for a tunnel that has
// only link-local IPv6 addresses. Shares store these subnets, so the choice must stay.
func chooseTunnelSubnet(i netaddr.Interface, own netip.Prefix) netip.Prefix {
	sorted := slices.SortedFunc(slices.Values(i.Prefixes), netip.Prefix.Compare)
	if at := slices.IndexFunc(sorted, isTailnet); at >= 0 {
		return sorted[at].Masked() // for all of its addresses, so that none of them seems local
	}

	subnets := subnetsOf(i)
	switch {
	case slices.Contains(subnets, own.Masked()):
		return own.Masked()
	case len(subnets) > 0:
		return subnets[0]
	}

	if at := slices.IndexFunc(sorted, func(p netip.Prefix) bool { return !p.Addr().IsLinkLocalUnicast() }); at >= 0 {
		return sorted[at] // a single IPv6 address
	}
	return netip.Prefix{}
}

// tailnetIPv6 contains the IPv6 addresses of all devices that use Tailscale.
var tailnetIPv6 = netip.MustParsePrefix("fd7a:115c:a1e0::/48")

// isTailnet reports whether an address of a tunnel has a form that Tailscale assigns.
func isTailnet(p netip.Prefix) bool {
	return tailnetIPv6.Contains(p.Addr()) || (netaddr.CarrierSpace.Contains(p.Addr()) && p.IsSingleIP())
}

// IsPrivateTunnel reports whether an entry of Finder.Tunnels can be part of a local network. A tailnet can't, and neither can
// a tunnel with public addresses.
func IsPrivateTunnel(subnet netip.Prefix) bool {
	addr := subnet.Addr()
	isPrivate := addr.IsPrivate() || addr.IsLinkLocalUnicast() || netaddr.CarrierSpace.Contains(addr)
	return isPrivate && !isTailnet(subnet)
}
