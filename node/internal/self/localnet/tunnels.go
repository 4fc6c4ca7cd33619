package localnet

import (
	"net"
	"net/netip"
	"slices"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// Route describes how this machine reaches an address. The zero value means that the interface is unknown.
type Route struct {
	IsKnown bool
	// Tunnel is the entry of Finder.Tunnels that leads to the address. It is invalid if no tunnel does.
	Tunnel netip.Prefix
	// Tap is the network that Tunnel imitates. It is nil unless that is a tap device, and must not be changed.
	Tap *Network
	// IsMobile is true if mobile data leads to the address.
	IsMobile bool
	// IsOnLink is true for an address of this machine, of a local network, or in the subnet of Tunnel. Other addresses
	// are behind a router.
	IsOnLink bool
}

func (r Route) leadsAway() bool { return r.Tunnel.IsValid() || r.IsMobile }

// RouteTo returns the route to an address. It asks the system at most once a second for each address, and sends nothing.
func (f *Finder) RouteTo(addr netip.Addr) Route {
	f.lock()
	defer f.unlock()
	return f.findRoute(addr)
}

// RouteOfConn is RouteTo for the remote address of a connection. own is the address at this end, and may be zero.
func (f *Finder) RouteOfConn(own, remote netip.Addr) Route {
	f.lock()
	defer f.unlock()
	return f.correctRoute(f.findRoute(remote), own, remote)
}

func (f *Finder) findRoute(addr netip.Addr) Route {
	f.refreshIfOld()
	if route, ok := f.routes[addr]; ok {
		return route
	}

	source := netaddr.FindSourceOf(f.Machine, addr)
	if source.IsValid() && !f.interfaces.has(source) { // a VPN may have come up since the last look
		f.refresh()
	}
	f.routes[addr] = f.describeRoute(addr, source)
	return f.routes[addr]
}

// correctRoute returns the route of a connection, given the one that a new connection would take. They differ where the system
// answers on the interface that was called, as Android does beside Wi-Fi.
func (f *Finder) correctRoute(usual Route, own, remote netip.Addr) Route {
	if usual.IsOnLink || usual.leadsAway() {
		return usual
	}
	if called := f.describeRoute(remote, own); called.leadsAway() {
		return called
	}
	return usual
}

// describeRoute returns the route to an address, to which this machine sends from the address source.
func (f *Finder) describeRoute(addr, source netip.Addr) Route {
	switch {
	case addr.IsLoopback() || addr == source:
		return Route{IsKnown: true, IsOnLink: true}
	case hasAddr(f.interfaces.mobile, source):
		return Route{IsKnown: true, IsMobile: true}
	case !hasAddr(f.interfaces.others, source):
		return Route{}
	}

	// A tunnel may have borrowed the address of another interface, so it comes first.
	for _, i := range f.interfaces.others {
		if own := findPrefixOf(i, source); own.IsValid() && isTunnel(i) {
			return f.describeTunnelRoute(i, own, addr)
		}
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

func (f *Finder) describeTunnelRoute(tunnel netaddr.Interface, own netip.Prefix, addr netip.Addr) Route {
	subnet := chooseTunnelSubnet(tunnel, own)
	if !subnet.IsValid() {
		return Route{}
	}
	return Route{IsKnown: true, Tunnel: subnet, Tap: f.interfaces.taps[tunnel.Index], IsOnLink: subnet.Contains(addr)}
}

func (s sortedInterfaces) has(own netip.Addr) bool {
	return hasAddr(s.others, own) || hasAddr(s.mobile, own)
}

func hasAddr(interfaces []netaddr.Interface, own netip.Addr) bool {
	return slices.ContainsFunc(interfaces, func(i netaddr.Interface) bool { return findPrefixOf(i, own).IsValid() })
}

// findPrefixOf returns the entry of i.Prefixes that has an address, or the zero Prefix.
func findPrefixOf(i netaddr.Interface, own netip.Addr) netip.Prefix {
	for _, p := range i.Prefixes {
		if p.Addr() == own.WithZone("") {
			return p
		}
	}
	return netip.Prefix{}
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
	if at := slices.IndexFunc(sorted, IsTailnet); at >= 0 {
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

// IsTailnet reports whether an address of a tunnel, or an entry of Finder.Tunnels, has a form that Tailscale assigns.
func IsTailnet(p netip.Prefix) bool {
	return tailnetIPv6.Contains(p.Addr()) || (netaddr.CarrierSpace.Contains(p.Addr()) && p.IsSingleIP())
}

// IsPrivateTunnel reports whether an entry of Finder.Tunnels can be part of a local network. A tailnet can't, and neither can
// a tunnel with public addresses.
func IsPrivateTunnel(subnet netip.Prefix) bool {
	addr := subnet.Addr()
	isPrivate := addr.IsPrivate() || addr.IsLinkLocalUnicast() || netaddr.CarrierSpace.Contains(addr)
	return isPrivate && !IsTailnet(subnet)
}
