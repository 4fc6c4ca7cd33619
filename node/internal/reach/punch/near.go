package punch

import (
	"context"
	"maps"
	"net/netip"
	"slices"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// # A relay at a private address
//
// A relay in this peer's home, on its intranet or in its VPN sees only a private address of this peer. Two direct ways are
// plausible then. A peer from outside reaches the relay at the public address of the home, which is also that of this peer.
// A peer from inside may simply be dialled. The first way also holds if this peer dials the public address of its own home.

// isViaNearRelay reports whether c leads through a relay that this peer reaches at an address that is not public.
func isViaNearRelay(c network.Conn) bool {
	return netaddr.Relayed(c.RemoteMultiaddr()) && netaddr.IsPrivate(c.RemoteMultiaddr())
}

// recordRelayIP records the public IPv4 address at which the other end of c reaches a near relay. For a relayed connection,
// identify reports that address. A false report only misleads the peer that has sent it.
func (s *observedAddrs) recordRelayIP(c network.Conn, reported ma.Multiaddr) {
	ip, _ := netaddr.IPOf(reported)
	isNear := isViaNearRelay(c) || s.isSeenFromInside(netaddr.RelayOf(c.RemoteMultiaddr()).ID)
	if !isNear || !ip.Is4() || !netaddr.IsPublic(ip) {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.relayIPs, func(c network.Conn, _ netip.Addr) bool { return c.IsClosed() })
	s.relayIPs[c] = ip
	s.change.Ring()
}

// recordViewFromInside records whether the other end of the direct connection c sees this peer at a private address, although it was dialled
// at a public one. The router of their common home has then turned the connection back.
func (s *observedAddrs) recordViewFromInside(c network.Conn, reported ma.Multiaddr) {
	if reported == nil || !netaddr.IsPrivate(reported) || !netaddr.Punchable(c.RemoteMultiaddr()) {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.turnedBack, func(c network.Conn, _ bool) bool { return c.IsClosed() })
	s.turnedBack[c] = true
}

func (s *observedAddrs) isSeenFromInside(relay peer.ID) bool {
	conns := s.host.Network().ConnsToPeer(relay)
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(conns, func(c network.Conn) bool { return s.turnedBack[c] })
}

// guessAddrs returns the addresses at which p reaches this peer if the relay is behind the same router, and that keeps ports.
func (s *observedAddrs) guessAddrs(p peer.ID) (guessed []ma.Multiaddr) {
	var ip netip.Addr
	conns := s.host.Network().ConnsToPeer(p)
	s.mu.Lock()
	for _, c := range conns {
		if reported, ok := s.relayIPs[c]; ok {
			ip = reported
		}
	}
	s.mu.Unlock()

	for _, listen := range s.host.Network().ListenAddresses() {
		if !ip.IsValid() || !isIPv4(listen) {
			continue
		}
		if a := netaddr.WithIP(listen, ip); netaddr.Punchable(a) {
			guessed = append(guessed, a)
		}
	}
	return guessed
}

func isIPv4(a ma.Multiaddr) bool { return len(a) > 0 && a[0].Code() == ma.P_IP4 }

// dialPastNearRelay dials p at the addresses that it has announced, if this peer has called it through a near relay. The peer
// that was called does not dial back, because a caller from behind a NAT would then count as being on its local network.
func (x *Puncher) dialPastNearRelay(ctx context.Context, p peer.ID) (connected bool) {
	isOwnCall := func(c network.Conn) bool { return isViaNearRelay(c) && c.Stat().Direction == network.DirOutbound }
	if !slices.ContainsFunc(x.host.Network().ConnsToPeer(p), isOwnCall) {
		return false
	}

	ctx, cancel := context.WithTimeout(network.WithForceDirectDial(ctx, "near relay"), punchTry)
	defer cancel()
	return x.host.Connect(ctx, peer.AddrInfo{ID: p}) == nil
}
