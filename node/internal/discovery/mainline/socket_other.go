//go:build !linux

package mainline

import "net/netip"

// writeWithTTL lowers the TTL of the whole socket for a moment. QUIC sends again what it loses meanwhile.
func (s *socket) writeWithTTL(b []byte, to netip.AddrPort, ttl int) {
	s.owner.mu.Lock() // a second call must not take the low TTL for the usual one
	defer s.owner.mu.Unlock()
	usual, err := s.packets.TTL()
	if err != nil || s.packets.SetTTL(ttl) != nil {
		return // the guest dials later, which opens its NAT too
	}
	defer s.packets.SetTTL(usual)
	s.WriteToUDPAddrPort(b, to) // an error is like a lost packet
}
