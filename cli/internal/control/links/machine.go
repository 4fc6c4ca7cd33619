package links

import (
	"net"
	"net/netip"

	"github.com/p2pshare/p2pshare/node"
)

// listenTCP opens the listener of a link, on the real computer if m is nil.
func listenTCP(m node.Machine, address string) (net.Listener, error) {
	if m != nil {
		return m.Listen("tcp4", address)
	}
	return net.Listen("tcp", address)
}

// findHomeAddr returns the address of m on its local network, or that of the real computer if m is nil.
func findHomeAddr(m node.Machine) netip.Addr {
	if m != nil {
		_, own := m.Interface()
		return own.Addr()
	}
	return node.HomeAddr()
}
