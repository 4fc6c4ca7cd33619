package lan

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"strconv"
	"sync"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
)

type family struct {
	address    netip.Addr
	group, own *socket
	port       uint16                  // UDP port of the process's own socket
	open       func() (*socket, error) // opens another socket that only this process uses
	joined     memberships
}

func (f *family) isIPv6() bool { return f.address.Is6() }

type packet struct {
	n       int
	src     netip.AddrPort
	dst     netip.Addr // invalid if the system does not report it
	ifIndex int        // 0 if the system does not report it
}

func openIPFamilySockets(network string, group netip.Addr, port int, wrap func(*net.UDPConn) (packetConn, error)) (*family, error) {
	shared, err := listenUDP(network, port, true)
	if err != nil {
		return nil, err
	}
	own, err := listenUnshared(network, port)
	if err != nil {
		return nil, errors.Join(err, shared.Close())
	}
	newSocket := func(c *net.UDPConn) (*socket, error) {
		p, err := wrap(c)
		return &socket{conn: c, packets: p, group: &net.UDPAddr{IP: group.AsSlice()}}, err
	}
	f := &family{address: group, port: addrPort(own.LocalAddr()).Port(), open: func() (*socket, error) {
		c, err := listenUDP(network, 0, false)
		if err != nil {
			return nil, err
		}
		return newSocket(c)
	}}
	var err2 error
	f.group, err = newSocket(shared)
	f.own, err2 = newSocket(own)
	if err := errors.Join(err, err2); err != nil {
		return nil, errors.Join(err, shared.Close(), own.Close())
	}
	f.joined = memberships{sockets: []*socket{f.group}, open: f.open, members: map[int]*socket{}}
	return f, nil
}

// listenUnshared opens a socket for this process only, on one of the ports after the group's port, or on any other
// port if all of these are taken.
func listenUnshared(network string, port int) (*net.UDPConn, error) {
	for p := port + 1; p <= port+ownPorts && p <= 65535; p++ {
		if c, err := listenUDP(network, p, false); err == nil {
			return c, nil
		}
	}
	return listenUDP(network, 0, false)
}

func listenUDP(network string, port int, shared bool) (*net.UDPConn, error) {
	var c net.ListenConfig
	if shared {
		c.Control = enablePortReuse
	}
	// ListenPacket needs no deadline, because it has no name to resolve and does not block.
	p, err := c.ListenPacket(context.Background(), network, ":"+strconv.Itoa(port))
	if err != nil {
		return nil, fmt.Errorf("open UDP port %d: %w", port, err)
	}
	u := p.(*net.UDPConn)
	u.SetReadBuffer(socketBuffer) // the system may allow less
	return u, nil
}

// controls is true if the program can read and select the interface of each datagram. x/net does not support
// this on Windows.
const controls = runtime.GOOS != "windows"

// socket is a UDP socket that reports and selects the interface of each datagram.
type socket struct {
	conn    net.PacketConn
	packets packetConn
	group   *net.UDPAddr // the multicast group for the socket's IP family
	mu      sync.Mutex   // held while sending on Windows, where the interface can only be selected for the whole socket
}

func (s *socket) read(buf []byte) (packet, error) { return s.packets.read(buf) }

// write sends data to an address. The argument link is the interface for a multicast, and nil for a unicast.
func (s *socket) write(data []byte, to netip.AddrPort, link *Link) error {
	if link != nil && !controls {
		s.mu.Lock()
		defer s.mu.Unlock()
		if err := s.packets.SetMulticastInterface(link.netInterface()); err != nil {
			return err
		}
		link = nil
	}
	return s.packets.write(data, net.UDPAddrFromAddrPort(to), link)
}

// interruptReads makes current and later reads return an error.
func (s *socket) interruptReads() { s.conn.SetReadDeadline(time.Unix(1, 0)) }
func (s *socket) close() error    { return s.conn.Close() }

// packetConn is an ipv4.PacketConn or an ipv6.PacketConn, whose control messages differ.
type packetConn interface {
	JoinGroup(*net.Interface, net.Addr) error
	LeaveGroup(*net.Interface, net.Addr) error
	SetMulticastInterface(*net.Interface) error
	read(buf []byte) (packet, error)
	// write sends data to an address. A nil link lets the system choose the interface.
	write(data []byte, to net.Addr, link *Link) error
}

type packetConn4 struct{ *ipv4.PacketConn }

func newPacketConn4(c *net.UDPConn) (packetConn, error) {
	p := packetConn4{ipv4.NewPacketConn(c)}
	err := errors.Join(p.SetMulticastTTL(1), p.SetMulticastLoopback(true))
	if controls {
		err = errors.Join(err, p.SetControlMessage(ipv4.FlagInterface|ipv4.FlagDst, true))
	}
	return p, err
}

func (c packetConn4) read(buf []byte) (packet, error) {
	n, cm, src, err := c.ReadFrom(buf)
	if err != nil {
		return packet{}, err
	}
	p := packet{n: n, src: addrPort(src)}
	if cm != nil {
		p.ifIndex = cm.IfIndex
		dst, _ := netip.AddrFromSlice(cm.Dst)
		p.dst = dst.Unmap()
	}
	return p, nil
}

func (c packetConn4) write(data []byte, to net.Addr, link *Link) error {
	var cm *ipv4.ControlMessage
	if link != nil {
		// Set the source address, because the kernel would use 0.0.0.0 on loopback.
		src := link.sourceAddr(false)
		cm = &ipv4.ControlMessage{IfIndex: link.Index, Src: src.AsSlice()}
	}
	_, err := c.WriteTo(data, cm, to)
	return err
}

type packetConn6 struct{ *ipv6.PacketConn }

func newPacketConn6(c *net.UDPConn) (packetConn, error) {
	p := packetConn6{ipv6.NewPacketConn(c)}
	err := errors.Join(p.SetMulticastHopLimit(1), p.SetMulticastLoopback(true))
	if controls {
		err = errors.Join(err, p.SetControlMessage(ipv6.FlagInterface|ipv6.FlagDst, true))
	}
	return p, err
}

func (c packetConn6) read(buf []byte) (packet, error) {
	n, cm, src, err := c.ReadFrom(buf)
	if err != nil {
		return packet{}, err
	}
	p := packet{n: n, src: addrPort(src)}
	if cm != nil {
		p.ifIndex = cm.IfIndex
		p.dst, _ = netip.AddrFromSlice(cm.Dst)
	}
	return p, nil
}

func (c packetConn6) write(data []byte, to net.Addr, link *Link) error {
	var cm *ipv6.ControlMessage
	if link != nil {
		cm = &ipv6.ControlMessage{IfIndex: link.Index}
	}
	_, err := c.WriteTo(data, cm, to)
	return err
}

func addrPort(a net.Addr) netip.AddrPort {
	u, ok := a.(*net.UDPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	p := u.AddrPort()
	return netip.AddrPortFrom(p.Addr().Unmap(), p.Port())
}
