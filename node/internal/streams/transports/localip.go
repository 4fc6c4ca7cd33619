package transports

import (
	"net"
	"net/netip"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/quic-go/quic-go"
)

// LocalIPOf returns this machine's address in a connection. It is zero or unspecified if the system does not reveal it.
func LocalIPOf(c network.Conn) netip.Addr {
	// For QUIC, libp2p reports the address of the listener, which is usually 0.0.0.0.
	var conn *quic.Conn
	if c.As(&conn) {
		if local, ok := conn.LocalAddr().(*net.UDPAddr); ok {
			return local.AddrPort().Addr().Unmap()
		}
	}

	addr, _ := netaddr.IPOf(c.LocalMultiaddr())
	return addr
}
