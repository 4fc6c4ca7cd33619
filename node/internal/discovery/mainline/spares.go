package mainline

import (
	"net"
	"net/netip"

	"golang.org/x/net/ipv4"
)

// openSpares takes at most a third of the files that this process may open, because transfers need files too. If there
// are not even so many left, it gives half of the sockets back.
func (ss *Sockets) openSpares(most int) (spares []net.PacketConn) {
	s := ss.first()
	if s == nil {
		return nil
	}
	local := &net.UDPAddr{IP: s.LocalAddr().(*net.UDPAddr).IP}
	for range min(most, readFilesLimit()/3) {
		spare, err := net.ListenUDP("udp4", local)
		if err != nil {
			return closeHalf(spares)
		}
		spares = append(spares, spare)
	}
	return spares
}

func closeHalf(spares []net.PacketConn) (rest []net.PacketConn) {
	for _, spare := range spares[len(spares)/2:] {
		spare.Close()
	}
	return spares[:len(spares)/2]
}

// knockFrom sends nothing if the TTL can't be lowered, because the packet must not arrive.
func (ss *Sockets) knockFrom(spare net.PacketConn, b []byte, to netip.AddrPort, ttl int) {
	options := ipv4.NewPacketConn(spare)
	usual, err := options.TTL()
	if err != nil || options.SetTTL(ttl) != nil {
		return
	}
	defer options.SetTTL(usual)
	spare.WriteTo(b, net.UDPAddrFromAddrPort(to)) // an error is like a lost packet
}
