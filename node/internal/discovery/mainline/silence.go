package mainline

import (
	"maps"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/limit"
)

// A dial that arrives before the other side has opened its NAT blocks the port in some routers; see knock. They forget that after 30
// quiet seconds, but both peers keep dialling for their own reasons. So after a turn without an answer, no handshake leaves for that
// address until the next turn.

const (
	silenceAfter = 5 * time.Second // the time of one QUIC handshake
	silenceMax   = 2 * time.Minute
	// routerForgetsAfter is how long after the host's turn a guest begins again. It includes the last dials of both.
	routerForgetsAfter = 45 * time.Second
	silencesMax        = 256
)

// silences has the addresses that have not answered since their last turn. The zero value is ready.
type silences struct {
	mu    sync.Mutex
	turns map[netip.AddrPort]time.Time // guarded by mu: when each has begun
}

func (s *silences) beginTurn(to netip.AddrPort) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.turns == nil {
		s.turns = map[netip.AddrPort]time.Time{}
	}
	maps.DeleteFunc(s.turns, func(_ netip.AddrPort, began time.Time) bool { return time.Since(began) >= silenceMax })
	limit.MakeRoom(s.turns, silencesMax)
	s.turns[to] = time.Now()
}

// noteArrival ends the silence towards the sender of a handshake.
func (s *silences) noteArrival(packet []byte, from net.Addr) {
	if isHandshake(packet) {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.turns, toAddrPort(from))
	}
}

func (s *silences) holdsBack(packet []byte, to net.Addr) bool {
	if !isHandshake(packet) {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	since := time.Since(s.turns[toAddrPort(to)])
	return silenceAfter <= since && since < silenceMax
}

// isHandshake reports whether a packet has the long header of QUIC. The packets of a running connection do not.
func isHandshake(packet []byte) bool { return len(packet) > 0 && packet[0]&0x80 != 0 }

func toAddrPort(addr net.Addr) netip.AddrPort {
	udp, _ := addr.(*net.UDPAddr) // nil gives the invalid address
	return netip.AddrPortFrom(udp.AddrPort().Addr().Unmap(), udp.AddrPort().Port())
}
