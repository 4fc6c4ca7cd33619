package netaddr

import (
	"context"
	"net"
	"net/netip"

	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// Machine is a simulated computer with one network interface, which has only IPv4. Wherever a Machine is expected, nil means
// the real computer. Its methods are safe for concurrent use.
type Machine interface {
	// Interface returns the network interface, and its address with the prefix length of the network. The address is invalid
	// while the machine is on no network. Both may change at any time.
	Interface() (net.Interface, netip.Prefix)
	// Router returns the addresses of the local network's router. The first is invalid if there is none.
	Router() (netip.Addr, net.HardwareAddr)
	// Dial and Listen are like those of package net, for the networks "tcp4" and "unix".
	Dial(ctx context.Context, network, address string) (net.Conn, error)
	Listen(network, address string) (net.Listener, error)
	// ListenUDP opens a socket, which also receives all multicasts to its port. Port 0 selects a free one.
	ListenUDP(port int) (net.PacketConn, error)
}

// InterfacesOf is Interfaces for a machine.
func InterfacesOf(m Machine) ([]Interface, error) {
	if m == nil {
		return Interfaces()
	}
	i, addr := m.Interface()
	if !addr.IsValid() {
		return nil, nil
	}
	return []Interface{{Index: i.Index, Name: i.Name, Flags: i.Flags, Prefixes: []netip.Prefix{addr}}}, nil
}

// GatewaysOf is Gateways for a machine.
func GatewaysOf(m Machine) []netip.Addr {
	if m == nil {
		return Gateways()
	}
	if router, _ := m.Router(); router.IsValid() {
		return []netip.Addr{router}
	}
	return nil
}

// FindSourceOf returns the address from which a machine sends to another address, or the zero Addr. It sends nothing.
func FindSourceOf(m Machine, to netip.Addr) netip.Addr {
	if m == nil {
		return findSource(to)
	}
	_, own := m.Interface()
	return own.Addr()
}

// OnNetworkOf is OnOwnNetwork for a machine.
func OnNetworkOf(m Machine, a netip.Addr) bool {
	if m == nil {
		return OnOwnNetwork(a)
	}
	_, own := m.Interface()
	return own.Contains(a)
}

// ReplaceInterfaceAddrs corrects the addresses that libp2p announces on a simulated machine, because libp2p lists the
// interfaces of the real one. Addresses at relays stay.
func ReplaceInterfaceAddrs(m Machine, known, listen []ma.Multiaddr) []ma.Multiaddr {
	addrs := ma.FilterAddrs(known, Relayed)
	_, own := m.Interface()
	for _, a := range listen {
		if own.IsValid() && manet.IsIPUnspecified(a) {
			addrs = append(addrs, WithIP(a, own.Addr()))
		}
	}
	return addrs
}
