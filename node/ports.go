package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/reach/portmap"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/retry"
)

const (
	// portsLease is how long the router forwards a port after each request. So the forwarding ends soon after
	// a crash of this peer. The request is repeated after a third of this time.
	portsLease = 2 * time.Minute
	// portsFindMax limits the search for a router that forwards ports. portsHope is how long other functions
	// wait for the result, because most routers answer within a second.
	portsFindMax = 5 * time.Second
	portsHope    = 2 * time.Second
	// If no router forwards ports, the search for one is repeated after portsAgain. This time grows up to
	// portsAgainMax.
	portsAgain    = 15 * time.Second
	portsAgainMax = 10 * time.Minute
	// portsOthers is how many other ports are tried if the router already uses this peer's port.
	portsOthers = 3
)

// RouterPolicy decides whether a peer asks its router to forward ports, by UPnP or NAT-PMP. Everybody on the internet can
// then connect to the peer, so this needs the user's consent.
type RouterPolicy int

const (
	// RouterIfNeeded asks the router if the user has chosen a way to reach other networks: Config.Bootstrap, Config.IPFS
	// or Node.UseIPFS. This is the zero value.
	RouterIfNeeded RouterPolicy = iota
	RouterAlways
	RouterNever
)

// canMapPorts reports whether the peer asks the router to forward ports, now or after UseIPFS.
func (c *Config) canMapPorts() bool {
	return c.Router != RouterNever && c.Role == RolePeer && !c.Offline && c.hasRealSockets() && !c.NoMulticast && !netaddr.OnlyLoopback(c.Listen)
}

// AsksRouter reports whether this peer asks its router to forward ports.
func (n *Node) AsksRouter() bool {
	return n.cfg.canMapPorts() && (n.cfg.Router == RouterAlways || len(n.cfg.Bootstrap) > 0 || n.HasIPFS())
}

// portForwarder makes a home router forward the listeners' ports. libp2p's own implementation selects a new external
// port at each start, which breaks existing links, and only reports the port after four seconds. This type
// requests an external port with the same number as the listener's port.
//
// It implements libp2p's NATManager.
type portForwarder struct {
	mu      sync.Mutex
	outside netip.Addr                 // guarded by mu: the router's external address; invalid if no router forwards ports, and 0.0.0.0 if the router does not know it
	open    map[portmap.Mapping]uint16 // guarded by mu: the external port for each protocol and internal port
	settled chan struct{}              // closed when the first search for a router has ended, or has taken longer than portsHope
	once    sync.Once
	router  portmap.Router    // only used by run
	seen    func() netip.Addr // returns the public IPv4 address at which other peers see this one; invalid: unknown
	source  netip.Addr        // only used by run: this machine's address, to which the router forwards
	find    func(context.Context) (portmap.Router, netip.Addr, error)
}

func (p *portForwarder) init(observedIP func() netip.Addr) {
	p.seen = observedIP
	p.find = findPortMappingRouter
	p.open = map[portmap.Mapping]uint16{}
	p.settled = make(chan struct{})
}

func (p *portForwarder) endWaitForRouter() { p.once.Do(func() { close(p.settled) }) }

// run keeps the ports of the listeners of on forwarded, until ctx ends. moved is Node.Moved.
func (p *portForwarder) run(ctx context.Context, on network.Network, moved func() <-chan struct{}, log *slog.Logger) error {
	defer p.endWaitForRouter()
	defer p.unmapAllPorts(context.WithoutCancel(ctx))
	hope := time.AfterFunc(portsHope, p.endWaitForRouter)
	defer hope.Stop()
	// After a move there may be another router, or the lease has expired while the machine slept.
	for attempt := range retry.Attempts(ctx, retry.Plan{Min: portsAgain, Max: portsAgainMax}, moved) {
		if err := p.createOrRenewMappings(ctx, on); err != nil {
			log.Debug("the router opens no port", "err", err)
		} else {
			attempt.Pause = portsLease / 3
			attempt.Next = portsAgain
		}
		p.endWaitForRouter()
	}
	return nil
}

// createOrRenewMappings asks the router to forward a port to each listener. It also renews the leases of ports
// that are already forwarded. If no router is known, or the known one fails, it searches for a router.
func (p *portForwarder) createOrRenewMappings(ctx context.Context, on network.Network) error {
	if p.router != nil && !netaddr.IsOwn(p.source) {
		p.unmapAllPorts(ctx) // the router still forwards these ports to the previous address, and must stop before it can forward them to the new one
		p.router = nil
	}
	if p.router != nil {
		if err := p.mapAllPorts(ctx, on); err == nil {
			return nil
		}
		p.router = nil // search again, because the router was restarted or the machine has moved
	}
	var err error
	p.router, p.source, err = p.find(ctx)
	if err == nil {
		err = p.mapAllPorts(ctx, on)
	}
	if err != nil {
		p.router = nil
		p.mu.Lock()
		defer p.mu.Unlock()
		p.outside = netip.Addr{}
		clear(p.open)
	}
	return err
}

// findPortMappingRouter returns the router that leads to the internet, or an error if that router does not forward
// ports. source is this machine's address on the network of that router.
func findPortMappingRouter(ctx context.Context) (r portmap.Router, source netip.Addr, err error) {
	gateway, source := netaddr.Gateway()
	if !gateway.Is4() {
		return nil, source, errors.New("there is no way to the internet")
	}
	ctx, cancel := context.WithTimeout(ctx, portsFindMax)
	defer cancel()
	r, err = portmap.Find(ctx, gateway, source)
	return r, source, err
}

func (p *portForwarder) mapAllPorts(ctx context.Context, on network.Network) error {
	outside, err := p.router.External(ctx)
	if err != nil {
		return err
	}
	for _, a := range on.ListenAddresses() {
		m, ok := listenerPortMapping(a)
		if !ok {
			continue
		}
		p.mu.Lock()
		m.Outside = p.open[m]
		p.mu.Unlock()
		m, err = p.mapPort(ctx, m)
		if err != nil {
			return err
		}
		p.mu.Lock()
		p.outside = outside
		p.open[portmap.Mapping{Protocol: m.Protocol, Inside: m.Inside}] = m.Outside
		p.mu.Unlock()
	}
	return nil
}

// mapPort opens the external port that was used before, or otherwise the one with the same number as the
// internal port. If this port is taken, mapPort tries a few others, always in the same order.
func (p *portForwarder) mapPort(ctx context.Context, m portmap.Mapping) (portmap.Mapping, error) {
	m.Outside = cmp.Or(m.Outside, m.Inside)
	for others := 0; ; others++ {
		opened, err := p.router.Map(ctx, m, portsLease)
		if !errors.Is(err, portmap.ErrTaken) || others == portsOthers {
			return opened, err
		}
		m.Outside = 10000 + (m.Outside+7919)%50000
	}
}

func (p *portForwarder) unmapAllPorts(ctx context.Context) {
	if p.router == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	p.mu.Lock()
	open := maps.Clone(p.open)
	clear(p.open)
	p.mu.Unlock()
	for m, outside := range open {
		m.Outside = outside
		p.router.Unmap(ctx, m) // ignore the error: the forwarding also ends when its lease expires
	}
}

// listenerPortMapping returns the port mapping for a listener. ok is false if the listener needs none, because it does
// not use IPv4 or only accepts connections from this machine.
func listenerPortMapping(a ma.Multiaddr) (m portmap.Mapping, ok bool) {
	ip, is := netaddr.IPOf(a)
	if !is || !ip.Is4() || ip.IsLoopback() || netaddr.DialClass(a) == netaddr.ClassOther {
		return m, false
	}
	kind, text := netaddr.PortOf(a)
	port, err := strconv.ParseUint(text, 10, 16)
	m = portmap.Mapping{Protocol: portmap.TCP, Inside: uint16(port)}
	if kind == ma.P_UDP {
		m.Protocol = portmap.UDP
	}
	return m, err == nil
}

// GetMapping returns the external address of a listener, or nil if there is none.
func (p *portForwarder) GetMapping(listener ma.Multiaddr) ma.Multiaddr {
	m, ok := listenerPortMapping(listener)
	p.mu.Lock()
	defer p.mu.Unlock()
	port := p.open[m]
	outside := p.outside
	if outside.IsUnspecified() {
		outside = p.seen()
	}
	if !ok || port == 0 || !outside.Is4() {
		return nil
	}
	at := ma.StringCast(fmt.Sprintf("/ip4/%s/%s/%d", outside, listener[1].Protocol().Name, port))
	return ma.Join(at, listener[2:])
}

// HasDiscoveredNAT implements NATManager. It reports whether a router forwards ports.
func (p *portForwarder) HasDiscoveredNAT() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.outside.IsValid()
}

// Close implements NATManager. It does nothing, because run closes the ports when it ends.
func (p *portForwarder) Close() error { return nil }
