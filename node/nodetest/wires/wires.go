// Package wires simulates the networks between computers: local networks with multicast behind routers, and the internet.
// It knows nothing of p2pshare. Data arrives at once, and nothing is lost, except in an outage. All waiting is on channels
// and timers, so it works in testing/synctest.
//
// Begin with [Internet] and [Machine] in this file. tcp.go has the connections, udp.go the datagrams, and outage.go
// the interruptions.
package wires

import (
	"net"
	"net/netip"
	"sync"
	"time"
)

// Internet connects networks. The zero value is ready.
type Internet struct {
	mu       sync.Mutex // guards all networks and machines
	networks []*Network
	machines []*Machine
	observer func(Message) // may be nil
}

// Network is a local network. Its router has the first address of the subnet. If the subnet is private, the router translates
// addresses, and drops connections from outside.
type Network struct {
	subnet netip.Prefix
	public netip.Addr // the router's address on the internet

	// These fields are guarded by Internet.mu.
	gateway  netip.Addr       // invalid: there is no router
	hardware net.HardwareAddr // nil: the router does not answer
}

// AddNetwork returns a new network with a subnet such as "192.168.1.0/24". Private subnets may repeat.
func (in *Internet) AddNetwork(subnet string) *Network {
	in.mu.Lock()
	defer in.mu.Unlock()
	number := byte(len(in.networks) + 1)
	n := &Network{
		subnet:   netip.MustParsePrefix(subnet),
		public:   netip.AddrFrom4([4]byte{44, 100, number, 1}),
		hardware: net.HardwareAddr{0x3c, 0xa6, 0x2f, 0, 0, number},
	}
	n.gateway = n.subnet.Addr().Next()
	in.networks = append(in.networks, n)
	return n
}

// AddCable returns a new network without a router.
func (in *Internet) AddCable(subnet string) *Network {
	return &Network{subnet: netip.MustParsePrefix(subnet)}
}

// SetRouter gives the router of a network another hardware address. With nil, it is off, and opens no new connections.
func (in *Internet) SetRouter(n *Network, hardware net.HardwareAddr) {
	in.mu.Lock()
	defer in.mu.Unlock()
	n.hardware = hardware
}

// Machine is a computer with one network interface. It implements node.Machine.
type Machine struct {
	internet *Internet

	// These fields are guarded by internet.mu.
	network   *Network // nil: it is on none
	addr      netip.Addr
	plugs     int // how often it was plugged in
	lastPort  uint16
	listeners map[string]*listener // by TCP port, or by the path of a Unix socket
	sockets   map[uint16]*udpSocket
	conns     map[*conn]bool // the open TCP connections

	silentUntil         time.Time
	closesInsideMessage bool
}

// AddMachine returns a new machine, which is on no network.
func (in *Internet) AddMachine() *Machine {
	in.mu.Lock()
	defer in.mu.Unlock()
	m := &Machine{internet: in, lastPort: 50000, listeners: map[string]*listener{}, sockets: map[uint16]*udpSocket{}, conns: map[*conn]bool{}}
	in.machines = append(in.machines, m)
	return m
}

// Plug connects the machine to a network, where the last byte of its address is host. Its earlier connections break.
func (m *Machine) Plug(n *Network, host byte) {
	m.Unplug()
	m.internet.mu.Lock()
	defer m.internet.mu.Unlock()
	addr := n.subnet.Addr().As4()
	addr[3] = host
	m.network = n
	m.addr = netip.AddrFrom4(addr)
	m.plugs++
}

// Unplug takes the machine off its network. Both ends of its connections notice that at once, except across a silence.
func (m *Machine) Unplug() {
	m.internet.mu.Lock()
	conns := m.conns
	m.network = nil
	m.addr = netip.Addr{}
	m.conns = map[*conn]bool{}
	m.internet.mu.Unlock()
	for c := range conns {
		c.reset()
	}
}

// Interface implements node.Machine. The machine changes between Wi-Fi and a cable each time that it is plugged in.
func (m *Machine) Interface() (net.Interface, netip.Prefix) {
	m.internet.mu.Lock()
	defer m.internet.mu.Unlock()
	if m.network == nil {
		return net.Interface{}, netip.Prefix{}
	}
	i := net.Interface{Index: 2 + m.plugs%2, Name: []string{"eth0", "wlan0"}[m.plugs%2], Flags: net.FlagUp | net.FlagRunning | net.FlagMulticast}
	return i, netip.PrefixFrom(m.addr, m.network.subnet.Bits())
}

// Router implements node.Machine.
func (m *Machine) Router() (netip.Addr, net.HardwareAddr) {
	m.internet.mu.Lock()
	defer m.internet.mu.Unlock()
	if m.network == nil {
		return netip.Addr{}, nil
	}
	return m.network.gateway, m.network.hardware
}

// route returns the machine that m reaches at an address, or nil, and the address from which the packets seem to come. The
// caller holds internet.mu.
func (m *Machine) route(to netip.Addr) (_ *Machine, from netip.Addr) {
	if to.IsLoopback() {
		return m, to
	}
	for _, other := range m.internet.machines {
		switch {
		case m.network == nil || other.addr != to:
		case other.network == m.network:
			return other, m.addr
		case to.IsPrivate() || m.network.hardware == nil || other.network.hardware == nil:
		case m.addr.IsPrivate():
			return other, m.network.public
		default:
			return other, m.addr
		}
	}
	return nil, from
}

// choosePort returns port, or an unused one for 0. The caller holds internet.mu.
func (m *Machine) choosePort(port uint16) uint16 {
	if port != 0 {
		return port
	}
	m.lastPort++
	return m.lastPort
}
