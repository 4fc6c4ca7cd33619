package wires

import (
	"net"
	"net/netip"
	"syscall"
	"time"
)

// udpSocket sends and receives datagrams within a local network.
type udpSocket struct {
	machine *Machine
	port    uint16
	in      *queue
}

// ListenUDP implements node.Machine.
func (m *Machine) ListenUDP(port int) (net.PacketConn, error) {
	m.internet.mu.Lock()
	defer m.internet.mu.Unlock()
	s := &udpSocket{machine: m, port: m.choosePort(uint16(port)), in: newQueue()}
	if m.sockets[s.port] != nil {
		return nil, &net.OpError{Op: "listen", Net: "udp4", Err: syscall.EADDRINUSE}
	}
	m.sockets[s.port] = s
	return s, nil
}

func (s *udpSocket) ReadFrom(p []byte) (int, net.Addr, error) { return s.in.take(p) }

// WriteTo delivers a multicast to all machines of the network, including the sender.
func (s *udpSocket) WriteTo(p []byte, addr net.Addr) (int, error) {
	to := addr.(*net.UDPAddr).AddrPort()
	m := s.machine
	m.internet.mu.Lock()
	defer m.internet.mu.Unlock()
	if m.network == nil {
		return 0, &net.OpError{Op: "write", Net: "udp4", Err: syscall.ENETUNREACH}
	}
	from := net.UDPAddrFromAddrPort(netip.AddrPortFrom(m.addr, s.port))
	for _, other := range m.internet.machines {
		isMeant := to.Addr().IsMulticast() || to.Addr().Unmap() == other.addr
		receiver := other.sockets[to.Port()]
		if other.network == m.network && isMeant && receiver != nil && !m.isCutOffFrom(other) {
			receiver.in.put(p, from)
		}
	}
	return len(p), nil
}

func (s *udpSocket) Close() error {
	s.machine.internet.mu.Lock()
	defer s.machine.internet.mu.Unlock()
	if s.machine.sockets[s.port] == s {
		delete(s.machine.sockets, s.port)
	}
	s.in.abort(net.ErrClosed)
	return nil
}

func (s *udpSocket) LocalAddr() net.Addr               { return &net.UDPAddr{IP: net.IPv4zero, Port: int(s.port)} }
func (s *udpSocket) SetDeadline(t time.Time) error     { return s.in.setDeadline(t) }
func (s *udpSocket) SetReadDeadline(t time.Time) error { return s.in.setDeadline(t) }
func (s *udpSocket) SetWriteDeadline(time.Time) error  { return nil }
