package netaddr

import (
	"cmp"
	"net/netip"
	"slices"
	"sync"
	"time"

	ma "github.com/multiformats/go-multiaddr"
)

// Links must be short, because users copy and paste them. All versions read up to 16 addresses.
const (
	// linkAddrsMax is the maximum number of addresses in a p2pshare link. All those of one relay count as one.
	linkAddrsMax = 4
	// linkRelayMax is the maximum number of addresses of one relay. Each takes 7 bytes, or 19 with IPv6.
	linkRelayMax = 4
)

// linkClass is the order of addresses in a link: those that most peers can dial come first.
type linkClass int

const (
	linkPublic4   linkClass = iota
	linkPublic6             // after IPv4, because home routers block inbound IPv6 and many networks have none
	linkRelay               // works from everywhere, and allows hole punching
	linkHome                // private, on the interface that leads to the internet
	linkOther               // private, on another interface
	linkNearRelay           // through a relay at a private address, which only serves its own network
	linkContainer           // only reachable from containers and virtual machines on this machine
	linkLoopback
)

// LinkChooser chooses addresses for links. It caches for a second which networks this machine's addresses
// belong to. The zero value is ready.
type LinkChooser struct {
	Machine   Machine
	Announced []ma.Multiaddr // configured by the user

	mu   sync.Mutex
	of   addrRoles // guarded by mu
	till time.Time // guarded by mu
}

// Choose returns a few of this peer's addresses for a link, the most widely reachable first.
func (k *LinkChooser) Choose(all []ma.Multiaddr) []ma.Multiaddr {
	return addRelayAlternatives(k.cachedAddrRoles().chooseAddrs(all), all)
}

// ChooseForCard is like Choose, but does not leave out QUIC over IPv6: two firewalls let that pass once both sides have dialled.
func (k *LinkChooser) ChooseForCard(all []ma.Multiaddr) []ma.Multiaddr {
	others := slices.DeleteFunc(slices.Clone(all), func(a ma.Multiaddr) bool {
		transport, _ := PortOf(a)
		return transport != ma.P_UDP || addrRoles{}.classifyAddr(a) != linkPublic6
	})
	chosen := k.Choose(all)
	for _, a := range k.Choose(others) {
		if !ma.Contains(chosen, a) {
			chosen = append(chosen, a)
		}
	}
	return chosen
}

func (k *LinkChooser) cachedAddrRoles() addrRoles {
	if k.Machine != nil {
		_, own := k.Machine.Interface()
		return addrRoles{source: own.Addr(), announced: k.Announced}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if time.Now().After(k.till) {
		_, source := Gateway()
		k.of = addrRoles{source: source, source6: findSourceIPv6(), announced: k.Announced, containers: containerInterfaceAddrs()}
		k.till = time.Now().Add(ownFor)
	}
	return k.of
}

// Anywhere reports whether peers outside this machine's networks can probably dial one of addrs.
func Anywhere(addrs []ma.Multiaddr) bool {
	return slices.ContainsFunc(addrs, func(a ma.Multiaddr) bool {
		class := addrRoles{}.classifyAddr(a)
		return class == linkPublic4 || class == linkRelay
	})
}

type addrRoles struct {
	source     netip.Addr // address towards the internet; invalid if there is no route to it
	source6    netip.Addr // the same for IPv6
	announced  []ma.Multiaddr
	containers []netip.Addr // this machine's addresses in the networks of its containers and virtual machines
}

func (o addrRoles) classifyAddr(a ma.Multiaddr) linkClass {
	ip, ok := IPOf(a)
	public := !ok || IsPublic(ip) // a relay's address may begin with a DNS name, which counts as public
	switch {
	case Relayed(a) && public:
		return linkRelay
	case Relayed(a):
		return linkNearRelay
	case public && ip.Is4():
		return linkPublic4
	case public:
		return linkPublic6
	case ip.IsLoopback():
		return linkLoopback
	case ip == o.source:
		return linkHome
	case slices.Contains(o.containers, ip):
		return linkContainer
	}
	return linkOther
}

// rankIPv6 orders the public IPv6 addresses of a machine, which often has several. A firewall lets packets in only at the
// address from which packets have left. Only the user knows better.
func (o addrRoles) rankIPv6(a ma.Multiaddr) int {
	switch ip, _ := IPOf(a); {
	case o.classifyAddr(a) != linkPublic6, ma.Contains(o.announced, a):
		return 0
	case ip.IsValid() && ip == o.source6:
		return 1
	}
	return 2
}

// chooseAddrs selects one address of each class for each listening port, and one for each relay, because further
// addresses would lead to the same listener. Of the private addresses, it selects one for each network,
// because peers on one network can't dial the addresses of another.
//
// If there is room for one more address, it adds one for the other transport (TCP or QUIC), because some
// networks only allow one of the two.
func (o addrRoles) chooseAddrs(all []ma.Multiaddr) (chosen []ma.Multiaddr) {
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b ma.Multiaddr) int {
		return cmp.Or(int(o.classifyAddr(a)-o.classifyAddr(b)), DialClass(a)-DialClass(b),
			a[0].Protocol().Size-b[0].Protocol().Size, o.rankIPv6(a)-o.rankIPv6(b))
	})
	type way struct {
		class   linkClass
		network netip.Prefix // for linkOther, the only network where the address can be dialled; otherwise zero
		to      string
	}
	var ways []way
	for _, a := range all {
		w := way{class: o.classifyAddr(a)}
		_, w.to = PortOf(a)
		if Relayed(a) {
			w.to, _ = a.ValueForProtocol(ma.P_P2P)
		}
		if w.class == linkOther {
			w.network = NetworkOf(a)
		}
		if slices.Contains(ways, w) || (w.class >= linkContainer && len(ways) > 0 && ways[0].class != w.class) {
			continue
		}
		ways = append(ways, w)
		chosen = append(chosen, a)
		if len(chosen) == linkAddrsMax {
			return chosen
		}
	}
	for _, a := range all {
		first, _ := PortOf(chosen[0])
		if other, _ := PortOf(a); other != first && o.classifyAddr(a) == o.classifyAddr(chosen[0]) && !ma.Contains(chosen, a) && o.classifyAddr(a) <= linkRelay {
			return append(chosen, a)
		}
	}
	return chosen
}

// addRelayAlternatives adds to each relay in chosen its addresses for other IP versions and TCP ports, because some
// networks have only IPv6, or allow only port 443. It puts the addresses of one relay next to each other, so that a
// link has the relay's ID only once.
func addRelayAlternatives(chosen, all []ma.Multiaddr) (result []ma.Multiaddr) {
	for _, first := range chosen {
		relay := RelayOf(first).ID
		isOther := func(a ma.Multiaddr) bool { return RelayOf(a).ID != relay }
		switch {
		case relay == "":
			result = append(result, first)
		case !ma.Contains(result, first):
			result = append(result, chooseRelayAddrs(slices.DeleteFunc(slices.Clone(chosen), isOther), slices.DeleteFunc(slices.Clone(all), isOther))...)
		}
	}
	return result
}

// chooseRelayAddrs extends the chosen addresses of one relay by some of the others.
func chooseRelayAddrs(chosen, others []ma.Multiaddr) []ma.Multiaddr {
	// Port 443 comes first, because a network that allows other ports also allows this one.
	rank := func(a ma.Multiaddr) int {
		if _, port := PortOf(a); port == "443" {
			return 0
		}
		return 1
	}
	others = slices.DeleteFunc(others, func(a ma.Multiaddr) bool { return len(a) != 4 || !IsPlainTCP(a[:2]) || IsPrivate(a) })
	slices.SortStableFunc(others, func(a, b ma.Multiaddr) int { return rank(a) - rank(b) })
	sameVersion := func(a, b ma.Multiaddr) bool { return DialClass(a) == DialClass(b) }
	sameVersionAndPort := func(a, b ma.Multiaddr) bool { return sameVersion(a, b) && SamePort(a, b) }
	most := linkRelayMax + len(chosen) - 1 // a chosen QUIC address shares its bytes with the TCP address
	for _, same := range []func(a, b ma.Multiaddr) bool{sameVersion, sameVersionAndPort} {
		for _, a := range others {
			if len(chosen) < most && !slices.ContainsFunc(chosen, func(c ma.Multiaddr) bool { return same(a, c) }) {
				chosen = append(chosen, a)
			}
		}
	}
	return chosen
}
