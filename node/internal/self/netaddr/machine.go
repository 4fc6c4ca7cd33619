package netaddr

import (
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-netroute"
)

// ownNetworks caches the networks of this machine's interfaces for a second, because a transfer needs them
// for each 256 KiB of content.
var ownNetworks struct {
	mu    sync.Mutex
	all   []netip.Prefix // guarded by mu
	until time.Time      // guarded by mu
}

// OnOwnNetwork reports whether an address is on the network of one of this machine's interfaces. It returns
// true if the system does not list the interfaces.
func OnOwnNetwork(a netip.Addr) bool {
	known := &ownNetworks
	known.mu.Lock()
	defer known.mu.Unlock()
	if time.Now().After(known.until) {
		all, err := ownPrefixes(nil)
		if err != nil {
			return true
		}
		known.all = all
		known.until = time.Now().Add(ownFor)
	}
	a = a.Unmap().WithZone("")
	return slices.ContainsFunc(known.all, func(p netip.Prefix) bool { return p.Contains(a) })
}

// IsOwn reports whether an address belongs to one of this machine's interfaces. It returns true if the system
// does not list the interfaces.
func IsOwn(a netip.Addr) bool {
	all, err := ownPrefixes(nil)
	a = a.Unmap().WithZone("")
	return err != nil || slices.ContainsFunc(all, func(p netip.Prefix) bool { return p.Addr() == a })
}

// ownFor is how long information about this machine's addresses is cached. Without the cache, sharing
// thousands of files would ask the system once for each link.
const ownFor = time.Second

// Gateway returns the next router on the way to the internet, and this machine's own address towards it. Both
// are invalid without such a route. It reads the routing table and sends nothing.
func Gateway() (gateway, source netip.Addr) { return routeTo(somePublicIPv4) }

// Gateways returns the routers that lead to the internet, over IPv4 and over IPv6.
func Gateways() (all []netip.Addr) {
	for _, ip := range []net.IP{somePublicIPv4, somePublicIPv6} {
		if gateway, _ := routeTo(ip); gateway.IsValid() {
			all = append(all, gateway)
		}
	}
	return all
}

// Routes are looked up for these addresses, which are reserved for documentation (RFC 5737, RFC 3849). Nothing is sent to them.
var somePublicIPv4, somePublicIPv6 = net.IPv4(192, 0, 2, 1), net.ParseIP("2001:db8::1")

func routeTo(ip net.IP) (gateway, source netip.Addr) {
	router, err := netroute.New()
	if err != nil {
		return gateway, source
	}
	_, via, from, err := router.Route(ip)
	if err != nil || via == nil {
		return gateway, source
	}
	gateway, _ = netip.AddrFromSlice(via)
	source, _ = netip.AddrFromSlice(from)
	return gateway.Unmap(), source.Unmap()
}

// findSourceIPv6 returns the address from which packets to the internet leave, or the zero Addr.
func findSourceIPv6() netip.Addr { return findSource(netip.AddrFrom16([16]byte(somePublicIPv6))) }

// findSource returns the address from which packets to another one leave, or the zero Addr. The routing table is not enough,
// because Android hides it, and the system prefers a temporary address (RFC 6724). To connect a UDP socket sends nothing.
func findSource(to netip.Addr) netip.Addr {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, 9)))
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

var containerNames = []string{"docker", "br-", "veth", "virbr", "podman", "cni", "flannel", "cali", "lxcbr", "lxdbr", "incusbr", "vmnet", "vboxnet", "vEthernet (WSL", "vEthernet (Default Switch"}

// IsContainerInterface reports whether the name of an interface is typical of a link to containers or virtual machines.
func IsContainerInterface(name string) bool {
	return slices.ContainsFunc(containerNames, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// mobileNames are those of Android's modems (Qualcomm, MediaTek, Unisoc), of iOS, and of Linux (wwan0, or wwp0s20u4 with systemd).
var mobileNames = []string{"rmnet", "r_rmnet", "rev_rmnet", "ccmni", "seth_", "sipa_eth", "pdp_ip", "ww"}

// IsMobileInterface reports whether the name of an interface is typical of mobile data.
func IsMobileInterface(name string) bool {
	name = strings.TrimPrefix(name, "v4-") // Android's interface for IPv4, on top of one that has only IPv6
	return slices.ContainsFunc(mobileNames, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

func containerInterfaceAddrs() (addrs []netip.Addr) {
	for _, a := range interfaceAddrs() {
		if IsContainerInterface(a.name) {
			addrs = append(addrs, a.addr)
		}
	}
	return addrs
}

// HomeAddr returns the private IPv4 address at which other machines on the local network reach this one. It
// prefers the address towards the internet, and then any interface that leads neither to containers, nor into
// a tunnel, nor to mobile data. It is invalid if the machine has no private IPv4 address.
func HomeAddr() netip.Addr {
	_, source := Gateway()
	return chooseHomeNetworkAddr(interfaceAddrs(), source)
}

type interfaceAddr struct {
	name  string
	flags net.Flags
	addr  netip.Addr
}

// interfaceAddrs returns nothing if the system does not list the interfaces.
func interfaceAddrs() (all []interfaceAddr) {
	interfaces, _ := Interfaces()
	for _, i := range interfaces {
		for _, p := range i.Prefixes {
			all = append(all, interfaceAddr{i.Name, i.Flags, p.Addr()})
		}
	}
	return all
}

// chooseHomeNetworkAddr implements HomeAddr for a list of addresses. source is this machine's address towards the
// internet, which may belong to a tunnel.
func chooseHomeNetworkAddr(all []interfaceAddr, source netip.Addr) netip.Addr {
	all = slices.DeleteFunc(slices.Clone(all), func(a interfaceAddr) bool {
		return a.flags&net.FlagUp == 0 || !a.addr.Is4() || !a.addr.IsPrivate()
	})
	near := slices.DeleteFunc(slices.Clone(all), func(a interfaceAddr) bool {
		return a.flags&net.FlagPointToPoint != 0 || IsContainerInterface(a.name) || IsMobileInterface(a.name)
	})
	for _, a := range near {
		if a.addr == source {
			return source
		}
	}
	all = append(near, all...)
	if len(all) > 0 {
		return all[0].addr
	}
	return netip.Addr{}
}

const (
	// LookEvery is how often this peer checks whether the machine has moved to another network or slept. A
	// check takes about 50 µs, and less on Linux, which reports changes of addresses.
	LookEvery = 2 * time.Second
	// If a check is more than sleptMin late, the machine has probably slept.
	sleptMin = 5 * time.Second
)

// Snapshot is a snapshot of the machine's addresses. Two snapshots show whether the machine has moved to
// another network or slept in between. Existing connections may then be dead.
type Snapshot struct {
	At    time.Time    // includes the monotonic clock reading
	Addrs []netip.Addr // ascending, without loopback and link-local addresses
}

func TakeSnapshot(m Machine) Snapshot {
	w := Snapshot{At: time.Now()}
	all, _ := ownPrefixes(m)
	for _, p := range all {
		if p.Addr().IsGlobalUnicast() {
			w.Addrs = append(w.Addrs, p.Addr())
		}
	}
	slices.SortFunc(w.Addrs, netip.Addr.Compare)
	w.Addrs = slices.Compact(w.Addrs)
	return w
}

// Move is the difference between two Snapshot.
type Move struct {
	Gone, Come []netip.Addr // Gone: removed addresses; Come: new addresses
	Slept      bool
}

func (m Move) Any() bool { return m.Slept || len(m.Gone)+len(m.Come) > 0 }

// Since compares s with an earlier snapshot. On some systems the monotonic clock stops while the machine
// sleeps, so Since also uses the wall clock. Setting the wall clock may therefore look like a sleep, which
// callers must tolerate.
func (s Snapshot) Since(before Snapshot) Move {
	elapsed := max(s.At.Sub(before.At), s.At.Round(0).Sub(before.At.Round(0)))
	return Move{
		Gone:  addrsNotIn(before.Addrs, s.Addrs),
		Come:  addrsNotIn(s.Addrs, before.Addrs),
		Slept: elapsed > LookEvery+sleptMin,
	}
}

func addrsNotIn(a, b []netip.Addr) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(a), func(x netip.Addr) bool { return slices.Contains(b, x) })
}
