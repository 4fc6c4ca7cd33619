// Package localnet tells local networks apart, so that a home is not mistaken for a café that has the same addresses.
//
// A network is known by the hardware address of its router. That stays the same after a restart, with a new IP address, and
// on both the Wi-Fi and the cable of one home. It guards against accidents only: a person who has been in the network can
// give another router the same address.
//
// Begin with Finder.Networks. The files routers_*.go read the tables of each system.
package localnet

import (
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/internal/netaddr"
)

// Network is the local network of one interface.
type Network struct {
	Router  string         // the hardware address of its router; empty if that is unknown or proves nothing
	Subnets []netip.Prefix // at least one; those of IPv4 come first
}

// Equal reports whether two networks have the same router and subnets.
func (n Network) Equal(other Network) bool {
	return n.Router == other.Router && slices.Equal(n.Subnets, other.Subnets)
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
	// askEvery is the time between two requests to a router that does not answer.
	askEvery = 5 * time.Second
)

// Finder finds the local networks of a machine. The zero value is for the real computer. It is safe for concurrent use.
type Finder struct {
	Machine netaddr.Machine

	mu       sync.Mutex
	networks []Network // guarded by mu, like the fields below
	foundAt  time.Time
	asked    []netip.Addr // the routers that were asked last
	askedAt  time.Time
}

// Networks returns the local networks that the machine is on, without those of tunnels and containers. The caller must not
// change the result. It may wait a moment for a router that the machine has not talked to yet.
func (f *Finder) Networks() []Network {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.foundAt) >= cacheFor {
		interfaces, _ := netaddr.InterfacesOf(f.Machine) // without them, the peer finds no neighbors either
		f.networks = describeNetworks(interfaces, f.findRouters(interfaces))
		f.foundAt = time.Now()
	}
	return f.networks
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
	f.asked, f.askedAt = unknown, time.Now()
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
