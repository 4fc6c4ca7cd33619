package lan

import (
	"errors"
	"net"
	"net/netip"
	"slices"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// linksMax is the maximum number of interfaces that are used. Each multicast is signed and sent once for each.
const linksMax = 64

// ErrNoAddress is returned by Link.Joined if the link has no address of that IP family.
var ErrNoAddress = errors.New("the interface has no address of this family")

var errNotTried = errors.New("not tried yet")

// Link is an interface of this machine, with the network to which it leads.
type Link struct {
	Index    int
	Name     string
	Loopback bool
	// NoCarrier is true if the interface has kept its addresses, but its cable is out or its Wi-Fi is not connected.
	NoCarrier bool
	// Prefixes has this machine's usable addresses on the link, with the prefix length of the network.
	Prefixes []netip.Prefix

	join4, join6 error // errors from joining the IPv4 and the IPv6 multicast group; nil: the group is joined
}

// Joined returns nil if the link's IPv4 group is joined, or its IPv6 group if v6 is true. Otherwise it
// returns the reason why not.
func (l Link) Joined(v6 bool) error { return *l.joinErrorField(v6) }

// OnLink reports whether an address can belong to a machine on this link.
func (l Link) OnLink(a netip.Addr) bool {
	if a.Is6() && a.IsLinkLocalUnicast() {
		return !l.Loopback
	}
	a = a.WithZone("")
	return slices.ContainsFunc(l.Prefixes, func(p netip.Prefix) bool { return p.Contains(a) && !isNetworkOrBroadcastAddr(p, a) })
}

// isNetworkOrBroadcastAddr reports whether an address is the first or the last one of an IPv4 network. No machine can
// have such an address, except in networks with only two addresses.
func isNetworkOrBroadcastAddr(p netip.Prefix, a netip.Addr) bool {
	if !a.Is4() || p.Bits() > 30 {
		return false
	}
	before, after := a.Prev(), a.Next()
	return !before.IsValid() || !after.IsValid() || !p.Contains(before) || !p.Contains(after)
}

// hasAddr reports whether this machine has the given address on the link.
func (l Link) hasAddr(a netip.Addr) bool {
	a = a.WithZone("")
	return slices.ContainsFunc(l.Prefixes, func(p netip.Prefix) bool { return p.Addr() == a })
}

// sourceAddr returns this machine's address on the link, or an invalid one if there is none.
func (l Link) sourceAddr(v6 bool) netip.Addr {
	for _, p := range l.Prefixes {
		if p.Addr().Is6() == v6 {
			return p.Addr()
		}
	}
	return netip.Addr{}
}

func (l *Link) joinErrorField(v6 bool) *error {
	if v6 {
		return &l.join6
	}
	return &l.join4
}

type linkKey struct {
	index int
	name  string
}

func (l Link) key() linkKey { return linkKey{l.Index, l.Name} }

func (l Link) netInterface() *net.Interface { return &net.Interface{Index: l.Index, Name: l.Name} }

func (l Link) hasSameAddrsAndGroups(m Link) bool {
	return slices.Equal(l.Prefixes, m.Prefixes) && l.NoCarrier == m.NoCarrier && (l.join4 == nil) == (m.join4 == nil) && (l.join6 == nil) == (m.join6 == nil)
}

// usableLinks returns the interfaces that are up, support multicast, and have an address for which the
// function usable returns true. The most important ones come first; see sortLinks.
func usableLinks(m netaddr.Machine, usable func(netip.Addr) bool) ([]Link, error) {
	interfaces, err := netaddr.InterfacesOf(m)
	if err != nil {
		return nil, err
	}
	var links []Link
	for _, i := range interfaces {
		// A loopback interface supports multicast even if the system does not set its multicast flag.
		if i.Flags&net.FlagUp == 0 || i.Flags&(net.FlagMulticast|net.FlagLoopback) == 0 {
			continue
		}
		l := Link{Index: i.Index, Name: i.Name, Loopback: i.Flags&net.FlagLoopback != 0, NoCarrier: i.Flags&(net.FlagRunning|net.FlagLoopback) == 0}
		for _, p := range i.Prefixes {
			if p.Bits() > 0 && usable(p.Addr()) {
				l.Prefixes = append(l.Prefixes, p)
			}
		}
		slices.SortStableFunc(l.Prefixes, func(a, b netip.Prefix) int { return rankLinkLocal(a) - rankLinkLocal(b) })
		if len(l.Prefixes) > 0 {
			links = append(links, l)
		}
	}
	var home netip.Addr
	if len(links) > 2 { // with one link besides loopback, the routes need not be read
		home = netaddr.HomeAddr()
	}
	sortLinks(links, home)
	return links[:min(len(links), linksMax)], nil
}

// sortLinks puts the link with the address home first, which is usually that of the default route. Links with only
// fe80:: addresses come late, because each container has one. Links without a carrier come last.
func sortLinks(links []Link, home netip.Addr) {
	rank := func(l Link) int {
		if l.NoCarrier {
			return 2
		}
		if l.hasAddr(home) {
			return -1
		}
		return rankLinkLocal(l.Prefixes[0])
	}
	slices.SortStableFunc(links, func(a, b Link) int { return rank(a) - rank(b) })
}

// rankLinkLocal returns 1 for an address in fe80::/10, and otherwise 0.
func rankLinkLocal(p netip.Prefix) int {
	if p.Addr().Is6() && p.Addr().IsLinkLocalUnicast() {
		return 1
	}
	return 0
}
