// Package netaddr answers questions about addresses: whether one is public, leads through a relay, or belongs
// to this machine, and in which order a peer's addresses are dialled. It sends nothing. It only asks the
// operating system for interfaces and routes.
//
// Start with ScopeOf and IPOf in address.go. This machine's own addresses, and the detection of a move to
// another network, are in machine.go.
package netaddr

import (
	"net/netip"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// Has reports whether an address contains a protocol, given by multiaddr's code.
func Has(a ma.Multiaddr, protocol int) bool {
	_, err := a.ValueForProtocol(protocol)
	return err == nil
}

// Relayed reports whether an address leads through a relay.
func Relayed(a ma.Multiaddr) bool { return Has(a, ma.P_CIRCUIT) }

// RelayOf returns the relay in an address. Its ID is empty for a direct address.
func RelayOf(a ma.Multiaddr) peer.AddrInfo {
	before, circuit := ma.SplitFunc(a, func(c ma.Component) bool { return c.Code() == ma.P_CIRCUIT })
	relay, err := peer.AddrInfoFromP2pAddr(before)
	if err != nil || circuit == nil {
		return peer.AddrInfo{}
	}
	return *relay
}

// CircuitVia returns the address that leads through a relay, and names that only by its ID.
func CircuitVia(relay peer.ID) ma.Multiaddr {
	return ma.StringCast("/p2p/" + relay.String() + "/p2p-circuit")
}

// WithIP replaces the IP address at the beginning of a multiaddr.
func WithIP(m ma.Multiaddr, ip netip.Addr) ma.Multiaddr {
	host, err := manet.FromIP(ip.AsSlice())
	if err != nil {
		return m
	}
	_, rest := ma.SplitFirst(m)
	return host.Encapsulate(rest)
}

// WithTransport returns the address with the host and port of a, but for plain TCP or for QUIC. transport is ma.P_TCP or ma.P_UDP.
func WithTransport(a ma.Multiaddr, transport int) ma.Multiaddr {
	_, port := PortOf(a)
	if transport == ma.P_TCP {
		return a[:1].Encapsulate(ma.StringCast("/tcp/" + port))
	}
	return a[:1].Encapsulate(ma.StringCast("/udp/" + port + "/quic-v1"))
}

// PortOf returns the transport of a plain TCP or UDP address, as multiaddr's protocol code, and its port.
func PortOf(a ma.Multiaddr) (transport int, port string) {
	if len(a) < 2 {
		return 0, ""
	}
	return a[1].Protocol().Code, a[1].Value()
}

// SamePort reports whether two addresses have the same transport and port.
func SamePort(a, b ma.Multiaddr) bool { return len(a) > 1 && len(b) > 1 && a[1].Equal(&b[1]) }

// Punchable reports whether an address is public and uses TCP or QUIC, so that hole punching can use it.
func Punchable(a ma.Multiaddr) bool {
	s, _, ok := ScopeOf(a)
	return ok && s == ScopePublic && DialClass(a) != ClassOther
}

// IsPlainTCP reports whether an address has the form /ip4/IP/tcp/PORT or /ip6/IP/tcp/PORT.
func IsPlainTCP(a ma.Multiaddr) bool {
	p := a.Protocols()
	return len(p) == 2 && (p[0].Code == ma.P_IP4 || p[0].Code == ma.P_IP6) && p[1].Code == ma.P_TCP
}

// HasHostName reports whether an address begins with a host name instead of an IP address.
func HasHostName(a ma.Multiaddr) bool {
	return len(a) > 0 && slices.Contains([]int{ma.P_DNS, ma.P_DNS4, ma.P_DNS6}, a[0].Code())
}

// IsOnInternet reports whether the remote address of a connection belongs to the internet, without a relay. Only a
// connection through a proxy has a host name.
func IsOnInternet(remote ma.Multiaddr) bool {
	s, _, direct := ScopeOf(remote)
	return (direct && s == ScopePublic) || (HasHostName(remote) && !Relayed(remote))
}

// OnlyLoopback reports whether all listen addresses are loopback addresses. It returns false for an empty
// list, which stands for the default addresses.
func OnlyLoopback(listen []ma.Multiaddr) bool {
	return len(listen) > 0 && !slices.ContainsFunc(listen, func(a ma.Multiaddr) bool { return !manet.IsIPLoopback(a) })
}

// PreferNonLoopback drops loopback addresses, because another machine that dials a loopback address reaches
// only itself. It keeps them if there are no other addresses, so that a network within one machine works.
func PreferNonLoopback(addrs []ma.Multiaddr) []ma.Multiaddr {
	rest := ma.FilterAddrs(addrs, func(a ma.Multiaddr) bool { return !manet.IsIPLoopback(a) })
	if len(rest) > 0 {
		return rest
	}
	return addrs
}

// IsPrivate reports whether a multiaddr begins with an IP address that is not public.
func IsPrivate(a ma.Multiaddr) bool {
	ip, ok := IPOf(a)
	return ok && !IsPublic(ip)
}

var (
	Loopback4 = netip.MustParsePrefix("127.0.0.0/8")
	Loopback6 = netip.MustParsePrefix("::1/128")
)

// ReachScope is the area from which an address can be reached.
type ReachScope int

const (
	ScopePublic ReachScope = iota
	ScopePrivate
	ScopeLoopback
)

// ScopeOf returns the scope of an address, and its IP address. ok is false for an address through a relay,
// and for one that does not belong to a single machine, such as a multicast address.
func ScopeOf(a ma.Multiaddr) (s ReachScope, at netip.Addr, ok bool) {
	at, ok = IPOf(a)
	if !ok || Relayed(a) || at.IsUnspecified() || at.IsMulticast() {
		return 0, at, false
	}
	switch {
	case at.IsLoopback():
		return ScopeLoopback, at, true
	case IsPublic(at):
		return ScopePublic, at, true
	}
	return ScopePrivate, at, true
}

// IPOf returns the IP address at the start of a multiaddr. IPv4-mapped IPv6 becomes IPv4.
func IPOf(a ma.Multiaddr) (netip.Addr, bool) {
	ip, err := manet.ToIP(a)
	if err != nil {
		return netip.Addr{}, false
	}
	addr, ok := netip.AddrFromSlice(ip)
	return addr.Unmap(), ok
}

// NetworkOf returns the network of a multiaddr's IP address: a /24 of IPv4 or a /48 of IPv6. Peers on the
// same network do not count as independent of each other.
func NetworkOf(a ma.Multiaddr) netip.Prefix {
	ip, _ := IPOf(a)
	return NetworkOfIP(ip)
}

// NetworkOfIP is like NetworkOf, for an IP address.
func NetworkOfIP(ip netip.Addr) netip.Prefix {
	bits := 48
	if ip.Is4() {
		bits = 24
	}
	network, _ := ip.Prefix(bits) // zero if ip is invalid
	return network
}

// IsPublic reports whether an address belongs to the public internet, according to IANA's registries of
// special-purpose addresses. An address with the prefix of NAT64 is public if the IPv4 address in it is.
func IsPublic(a netip.Addr) bool {
	a = a.Unmap()
	if a.Zone() != "" || !a.IsValid() {
		return false
	}
	if nat64.Contains(a) {
		b := a.As16()
		a = netip.AddrFrom4([4]byte(b[12:]))
	}
	if a.Is6() && !globalIPv6.Contains(a) {
		return false
	}
	return !slices.ContainsFunc(specialAddresses, func(p netip.Prefix) bool { return p.Contains(a) })
}

var (
	// nat64 is the well-known prefix of RFC 6052. On a network without IPv4, the whole IPv4 internet is
	// reached through it.
	nat64 = netip.MustParsePrefix("64:ff9b::/96")
	// globalIPv6 contains all global unicast addresses that are assigned. Outside of it are loopback,
	// link-local, unique-local and multicast addresses, and most forms of embedded IPv4 addresses.
	globalIPv6 = netip.MustParsePrefix("2000::/3")
	// specialAddresses are the networks within IPv4 and globalIPv6 that are not public.
	specialAddresses = mustParsePrefixes(
		"0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16", "172.16.0.0/12",
		"192.0.0.0/24", "192.0.2.0/24", "192.88.99.0/24", "192.168.0.0/16", "198.18.0.0/15",
		"198.51.100.0/24", "203.0.113.0/24", "224.0.0.0/4", "240.0.0.0/4",
		"2001::/23", // protocol assignments, including Teredo
		"2001:db8::/32", "3fff::/20",
		"2002::/16", // 6to4, which can contain any IPv4 address
	)
)

func mustParsePrefixes(texts ...string) []netip.Prefix {
	var ps []netip.Prefix
	for _, s := range texts {
		ps = append(ps, netip.MustParsePrefix(s))
	}
	return ps
}

// Delays between the dials of one peer's addresses. Local addresses are dialled first. Public addresses
// follow if no local one has answered within a round trip of a slow network. On the same network TCP comes
// before QUIC, because TLS over TCP moves three times as much data for the same CPU time.
const (
	dialStepLAN    = 30 * time.Millisecond
	dialStepPublic = 250 * time.Millisecond // RFC 8305, section 5
	dialAfterLAN   = 250 * time.Millisecond
	dialRelay      = 500 * time.Millisecond // delay of the addresses through a relay, counted from the first direct address
)

// Classes of addresses in the order in which they are dialled; see DialClass.
const (
	classTCP4 = iota
	classTCP6
	classQUIC
	ClassOther
)

// DialClass returns the place of an address in the dial order, among addresses on the same network.
func DialClass(a ma.Multiaddr) int {
	tcp := false
	v6 := false
	for _, p := range a.Protocols() {
		switch p.Code {
		case ma.P_QUIC_V1:
			return classQUIC
		case ma.P_TCP:
			tcp = true
		case ma.P_IP6:
			v6 = true
		}
	}
	switch {
	case tcp && v6:
		return classTCP6
	case tcp:
		return classTCP4
	}
	return ClassOther
}

// Rank returns how long to wait before each address is dialled. It is a swarm.DialRanker.
func Rank(addrs []ma.Multiaddr) []network.AddrDelay {
	var lan, public, relay []ma.Multiaddr
	for _, a := range addrs {
		switch {
		case Relayed(a):
			relay = append(relay, a)
		case manet.IsPrivateAddr(a) || manet.IsIPLoopback(a):
			lan = append(lan, a)
		default:
			public = append(public, a)
		}
	}
	var publicFrom, relayFrom time.Duration
	if len(lan) > 0 {
		publicFrom = dialAfterLAN
	}
	if len(lan)+len(public) > 0 {
		relayFrom = dialRelay
	}
	return slices.Concat(
		staggerDials(lan, 0, dialStepLAN),
		staggerDials(public, publicFrom, dialStepPublic),
		staggerDials(relay, relayFrom, dialStepPublic))
}

// staggerDials sets the delays with which addresses are dialled. Each class of addresses is dialled one step later
// than the class before it.
func staggerDials(addrs []ma.Multiaddr, from, step time.Duration) []network.AddrDelay {
	slices.SortStableFunc(addrs, func(a, b ma.Multiaddr) int { return DialClass(a) - DialClass(b) })
	var delays []network.AddrDelay
	for i, a := range addrs {
		if i > 0 && DialClass(a) != DialClass(addrs[i-1]) {
			from += step
		}
		delays = append(delays, network.AddrDelay{Addr: a, Delay: from})
	}
	return delays
}

// IsLocal reports whether p has a private or loopback address.
func IsLocal(p peer.AddrInfo) bool {
	return slices.ContainsFunc(p.Addrs, func(a ma.Multiaddr) bool {
		return !Relayed(a) && (manet.IsPrivateAddr(a) || manet.IsIPLoopback(a))
	})
}

// Via is the kind of route to a peer.
type Via string

const (
	ViaLAN    Via = "lan"    // over a private or loopback address
	ViaDirect Via = "direct" // over a public address
	ViaRelay  Via = "relay"  // through a relay, which may refuse to carry content
)

func ViaConn(c network.Conn) Via { return ViaAddr(c.RemoteMultiaddr()) }

// ViaAddr returns how a peer is reached at an address. An address in CarrierSpace counts as local only if
// this machine has an interface on the same network.
func ViaAddr(a ma.Multiaddr) Via {
	if Relayed(a) {
		return ViaRelay
	}
	if ip, ok := IPOf(a); ok && CarrierSpace.Contains(ip) && !OnOwnNetwork(ip) {
		return ViaDirect
	}
	if manet.IsPrivateAddr(a) || manet.IsIPLoopback(a) || manet.IsIP6LinkLocal(a) {
		return ViaLAN
	}
	return ViaDirect
}

// CarrierSpace is the address space that the customers of an internet provider share. They are strangers to
// each other. Some VPNs also use these addresses. Source: RFC 6598.
var CarrierSpace = netip.MustParsePrefix("100.64.0.0/10")

// Supports reports whether p is known to support one of the protocols.
func Supports(h host.Host, p peer.ID, protocols ...protocol.ID) bool {
	known, err := h.Peerstore().SupportsProtocols(p, protocols...)
	return err == nil && len(known) > 0
}

// ConnectedDirectly reports whether p is connected without a relay.
func ConnectedDirectly(n network.Network, p peer.ID) bool {
	return slices.ContainsFunc(n.ConnsToPeer(p), func(c network.Conn) bool { return !Relayed(c.RemoteMultiaddr()) })
}
