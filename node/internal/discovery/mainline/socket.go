package mainline

import (
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/net/ipv4"
)

// Sockets opens the UDP sockets of QUIC, and takes the messages of the DHT out of what they receive. libp2p's own way to
// share a socket does not work, because the first byte of a message looks like that of QUIC. The zero value is ready.
type Sockets struct {
	receiver atomic.Pointer[func(dict, netip.AddrPort)] // nil: QUIC gets everything
	silences silences

	mu   sync.Mutex
	open []*socket // guarded by mu; those of the listeners come first
}

type socket struct {
	*net.UDPConn
	packets *ipv4.PacketConn
	owner   *Sockets
}

// ListenUDP is net.ListenUDP for quicreuse.OverrideListenUDP.
func (ss *Sockets) ListenUDP(network string, addr *net.UDPAddr) (net.PacketConn, error) {
	conn, err := net.ListenUDP(network, addr)
	if err != nil {
		return nil, err
	}
	if network != "udp4" || addr.IP.IsLoopback() {
		return conn, nil
	}
	s := &socket{conn, ipv4.NewPacketConn(conn), ss}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.open = append(ss.open, s)
	return s, nil
}

func (ss *Sockets) first() *socket {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if len(ss.open) == 0 {
		return nil
	}
	return ss.open[0]
}

func (ss *Sockets) isOpen() bool { return ss.first() != nil }

func (ss *Sockets) deliverTo(receive func(dict, netip.AddrPort)) { ss.receiver.Store(&receive) }

func (ss *Sockets) send(b []byte, to netip.AddrPort) {
	if s := ss.first(); s != nil {
		s.WriteToUDPAddrPort(b, to) // an error is like a lost packet
	}
}

// knock opens the own NAT for packets from an address. The packet must not arrive: some routers would remember it as a
// connection to themselves, and then give their device another port.
func (ss *Sockets) knock(to netip.AddrPort, ttl int) {
	if s := ss.first(); s != nil {
		s.writeWithTTL([]byte{0}, to, ttl)
	}
}

func (ss *Sockets) beginTurn(to netip.AddrPort) { ss.silences.beginTurn(to) }

// WriteMsgUDP drops the packets that a silence holds back.
func (s *socket) WriteMsgUDP(b, control []byte, to *net.UDPAddr) (int, int, error) {
	if s.owner.silences.holdsBack(b, to) {
		return len(b), len(control), nil
	}
	return s.UDPConn.WriteMsgUDP(b, control, to)
}

// WriteTo is what quic-go uses on Windows.
func (s *socket) WriteTo(b []byte, to net.Addr) (int, error) {
	if s.owner.silences.holdsBack(b, to) {
		return len(b), nil
	}
	return s.UDPConn.WriteTo(b, to)
}

func (s *socket) Close() error {
	s.owner.mu.Lock()
	s.owner.open = slices.DeleteFunc(s.owner.open, func(other *socket) bool { return other == s })
	s.owner.mu.Unlock()
	return s.UDPConn.Close()
}

// ReadBatch empties the packets that it takes, and quic-go skips empty ones.
func (s *socket) ReadBatch(packets []ipv4.Message, flags int) (int, error) {
	n, err := s.packets.ReadBatch(packets, flags)
	for i := range n {
		if p := &packets[i]; s.takeMessage(p.Buffers[0][:p.N], p.Addr) {
			p.N = 0
		}
	}
	return n, err
}

// ReadFrom is what quic-go uses on Windows.
func (s *socket) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		if n, from, err := s.UDPConn.ReadFrom(b); err != nil || !s.takeMessage(b[:n], from) {
			return n, from, err
		}
	}
}

func (s *socket) takeMessage(b []byte, from net.Addr) (taken bool) {
	receive := s.owner.receiver.Load()
	if receive == nil {
		return false
	}
	s.owner.silences.noteArrival(b, from)
	message := decodeDict(b)
	if message != nil {
		(*receive)(message, toAddrPort(from))
	}
	return message != nil
}
