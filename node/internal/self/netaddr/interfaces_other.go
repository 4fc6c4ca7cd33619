//go:build !linux

package netaddr

import (
	"net"
	"net/netip"
)

// Interfaces returns the network interfaces that have an address.
func Interfaces() ([]Interface, error) {
	listed, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	var all []Interface
	for _, i := range listed {
		addrs, _ := i.Addrs() // fails if the interface has just been removed
		described := Interface{Index: i.Index, Name: i.Name, Flags: i.Flags & (net.FlagUp | net.FlagRunning | net.FlagLoopback | net.FlagPointToPoint | net.FlagMulticast)}
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				described.Prefixes = append(described.Prefixes, p)
			}
		}
		if len(described.Prefixes) > 0 {
			all = append(all, described)
		}
	}
	return all, nil
}
