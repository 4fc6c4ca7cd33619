package lan

import (
	"net/netip"
	"slices"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// loopbackBroadcast reaches all sockets of this machine that share a port, and no other machine.
var loopbackBroadcast = netip.MustParseAddr("127.255.255.255")

// BroadcastOnLoopback sends a datagram to the Beacons of this machine without multicast, which some containers and firewalls
// block even there. It arrives as a unicast does. For build, see Multicast.
//
// It does nothing on Windows, where the receiver would take the datagram for proof that multicast works.
func (b *Beacon) BroadcastOnLoopback(build func(Link) []byte) error {
	link := b.LinkTo(loopbackBroadcast)
	hasBroadcast := slices.ContainsFunc(link.Prefixes, func(p netip.Prefix) bool { return p.Masked() == netaddr.Loopback4 })
	if !hasBroadcast || !controls {
		return nil
	}
	data := build(link)
	if data == nil {
		return nil
	}
	return b.Send(data, netip.AddrPortFrom(loopbackBroadcast, uint16(b.port)))
}
