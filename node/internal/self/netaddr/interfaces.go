package netaddr

import (
	"net"
	"net/netip"

	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// Interface is a network interface of this machine that has an address.
type Interface struct {
	Index    int
	Name     string
	Flags    net.Flags      // FlagUp, FlagRunning, FlagLoopback, FlagPointToPoint and FlagMulticast
	Prefixes []netip.Prefix // its addresses, each with the prefix length of the network
}

// ownPrefixes returns the addresses of all interfaces.
func ownPrefixes(m Machine) ([]netip.Prefix, error) {
	interfaces, err := InterfacesOf(m)
	var all []netip.Prefix
	for _, i := range interfaces {
		all = append(all, i.Prefixes...)
	}
	return all, err
}

// ResolveListen replaces the addresses in listen that mean all interfaces, such as /ip4/0.0.0.0/tcp/4001, by
// those of each interface.
func ResolveListen(listen []ma.Multiaddr) ([]ma.Multiaddr, error) {
	own, err := ownPrefixes(nil)
	if err != nil {
		return nil, err
	}
	var ips []ma.Multiaddr
	for _, p := range own {
		if a, err := manet.FromIP(p.Addr().AsSlice()); err == nil {
			ips = append(ips, a)
		}
	}
	return manet.ResolveUnspecifiedAddresses(listen, ips)
}

// LibraryListsInterfaces reports whether the system lets Go's standard library, and so libp2p, list the interfaces.
// Android refuses that.
func LibraryListsInterfaces() bool {
	_, err := net.InterfaceAddrs()
	return err == nil
}
