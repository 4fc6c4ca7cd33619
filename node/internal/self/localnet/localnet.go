// Package localnet tells local networks apart, so that a home is not mistaken for a café that has the same addresses.
//
// A network is known by its IPv4 subnet and the hardware address of its router. These stay the same after a restart, with a
// new IP address, and on both the Wi-Fi and the cable of one home. They guard against accidents only: a person who has been
// in the network can give another router the same address.
//
// Begin with Finder.Networks. The files routers_*.go read the tables of each system. tunnels.go finds out whether an address is
// behind a VPN or mobile data, and disguised.go recognizes those that the flags of an interface don't reveal.
package localnet

import (
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// Network is the local network of one interface.
type Network struct {
	Router  string         // the hardware address of its router; empty if that is unknown or proves nothing
	Subnets []netip.Prefix // at least one; those of IPv4 come first

	IsDirect  bool // no router stands for a place, because it is a cable between computers or the bridge of a container
	IsBridge  bool // it is direct, because it is the bridge of a container
	IsSilent  bool // its router does not answer
	IsPending bool // it has been without an answer from a router only for a moment, so it may be any network
}

// Equal reports whether all fields of two networks are equal.
func (n Network) Equal(other Network) bool {
	hasSameState := n.IsDirect == other.IsDirect && n.IsSilent == other.IsSilent && n.IsPending == other.IsPending
	return hasSameState && n.IsBridge == other.IsBridge && n.Router == other.Router && slices.Equal(n.Subnets, other.Subnets)
}

// router is an IPv4 router of an interface.
type router struct {
	index    int // of the interface
	addr     netip.Addr
	hardware net.HardwareAddr // nil if the system does not know it
	isSilent bool             // the system has asked for the hardware address, and has no answer
}

const (
	// cacheFor is how long a result is used. No machine joins another network that quickly.
	cacheFor = time.Second
	// answerWait is how long Networks waits for the first answer of a router, and answerPoll how often it looks.
	answerWait = 200 * time.Millisecond
	answerPoll = 5 * time.Millisecond
	// pendingFor is how long a router may take to appear and answer. Linux asks three times, once a second.
	pendingFor = 3 * time.Second
	// askEvery is the time between two requests to a router that does not answer.
	askEvery = 5 * time.Second
)

// Finder finds the local networks of a machine. The zero value is for the real computer. It is safe for concurrent use.
type Finder struct {
	Machine netaddr.Machine

	// turn is a lock. Its holder may wait for a router, and a goroutine that waits for a mutex would stop a virtual clock.
	turn     chan struct{}
	makeTurn sync.Once

	networks []Network // guarded by turn, like the fields below
	tunnels  []netip.Prefix
	links    map[linkKey]linkHistory // nil before the first look
	foundAt  time.Time
	asked    []netip.Addr // the routers that were asked last
	askedAt  time.Time

	interfaces sortedInterfaces
	routes     map[netip.Addr]Route // the results of RouteTo since the last look
}

// Networks returns the local networks that the machine is on, without those of tunnels, mobile data and containers. The caller
// must not change the result. It may wait a moment for a router that the machine has not talked to yet.
func (f *Finder) Networks() []Network {
	f.lock()
	defer f.unlock()
	f.refreshIfOld()
	return f.networks
}

// Tunnels returns the subnets of the machine's tunnels, such as those of a VPN. The caller must not change the result.
func (f *Finder) Tunnels() []netip.Prefix {
	f.lock()
	defer f.unlock()
	f.refreshIfOld()
	return f.tunnels
}

func (f *Finder) lock() {
	f.makeTurn.Do(func() { f.turn = make(chan struct{}, 1) })
	f.turn <- struct{}{}
}

func (f *Finder) unlock() { <-f.turn }

func (f *Finder) refreshIfOld() {
	if time.Since(f.foundAt) >= cacheFor {
		f.refresh()
	}
}

func (f *Finder) refresh() {
	interfaces, _ := netaddr.InterfacesOf(f.Machine) // without them, the peer finds no neighbors either
	var sys system
	if f.Machine == nil {
		sys = examineSystem(interfaces)
	}
	sys.routers = f.findRouters(interfaces)
	f.recordLook(interfaces, sys, time.Now())
}

// linkKey identifies an interface for as long as it stays connected to one subnet.
type linkKey struct {
	index  int
	subnet netip.Prefix
}

type linkHistory struct {
	answered   Network   // as it was when its router last answered; zero: never
	quietSince time.Time // zero while the router answers
}

func (f *Finder) recordLook(interfaces []netaddr.Interface, sys system, now time.Time) {
	earlier := f.links
	f.interfaces = sys.sortInterfaces(interfaces)
	f.routes = map[netip.Addr]Route{}
	f.tunnels = listTunnels(f.interfaces.withoutIdleTaps())
	f.networks = nil
	f.links = map[linkKey]linkHistory{}
	f.foundAt = now
	for _, i := range f.interfaces.others {
		n, ok := sys.describeNetwork(i)
		if !ok {
			continue
		}
		key := linkKey{i.Index, n.Subnets[0]}
		history := earlier[key]
		if earlier == nil && n.IsDirect { // it is older than this process, so no gateway is about to follow its address
			history.quietSince = now.Add(-pendingFor)
		}
		f.networks = append(f.networks, history.completeNetwork(n, now))
		f.links[key] = history
	}
}

// completeNetwork records n, and returns it with what only its history shows. A network whose router goes off stays the
// network that it was.
func (h *linkHistory) completeNetwork(n Network, now time.Time) Network {
	isQuiet := n.IsSilent || (n.IsDirect && n.Router == "")
	if !isQuiet {
		*h = linkHistory{answered: n}
		return n
	}
	if h.quietSince.IsZero() {
		h.quietSince = now
	}
	n.IsPending = now.Sub(h.quietSince) < pendingFor
	if n.IsPending || h.answered.Subnets == nil {
		return n
	}
	return Network{Router: h.answered.Router, Subnets: n.Subnets, IsDirect: h.answered.IsDirect, IsBridge: h.answered.IsBridge}
}

// findRouters returns the routers of the interfaces. It makes the system ask for hardware addresses that it lacks.
func (f *Finder) findRouters(interfaces []netaddr.Interface) []router {
	if f.Machine != nil {
		return listSimulatedRouters(f.Machine)
	}
	routers := listRouters(interfaces)
	unknown := addrsOf(routers, func(r router) bool { return r.hardware == nil })
	isNew := !slices.Equal(unknown, f.asked)
	if !isNew && time.Since(f.askedAt) < askEvery {
		return routers
	}
	f.asked = unknown
	f.askedAt = time.Now()
	for _, addr := range unknown {
		requestHardwareAddr(addr)
	}
	awaited := addrsOf(routers, func(r router) bool { return isNew && r.hardware == nil && !r.isSilent })
	isAwaited := func(r router) bool { return r.hardware == nil && slices.Contains(awaited, r.addr) }
	for slices.ContainsFunc(routers, isAwaited) && time.Since(f.askedAt) < answerWait {
		time.Sleep(answerPoll)
		routers = listRouters(interfaces)
	}
	return routers
}

func addrsOf(routers []router, matches func(router) bool) (addrs []netip.Addr) {
	for _, r := range routers {
		if matches(r) {
			addrs = append(addrs, r.addr)
		}
	}
	return addrs
}

func listSimulatedRouters(m netaddr.Machine) []router {
	i, _ := m.Interface()
	addr, hardware := m.Router()
	if !addr.IsValid() {
		return nil
	}
	return []router{{index: i.Index, addr: addr, hardware: hardware}}
}

// discardPort is the port of RFC 863, at which a datagram has no effect.
const discardPort = 9

// requestHardwareAddr sends an empty datagram to a router, which makes the system ask for its hardware address. After an
// error, that address stays unknown.
func requestHardwareAddr(router netip.Addr) {
	c, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(router, discardPort)))
	if err != nil {
		return
	}
	defer c.Close()
	c.Write(nil)
}
