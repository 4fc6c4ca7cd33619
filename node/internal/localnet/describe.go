package localnet

import (
	"bytes"
	"net"
	"net/netip"
	"slices"

	"github.com/p2pshare/p2pshare/node/internal/netaddr"
)

// describeNetworks returns a network for each interface that leads to other machines nearby. The preferred router of an
// interface comes first in routers.
func describeNetworks(interfaces []netaddr.Interface, routers []router) (all []Network) {
	for _, i := range interfaces {
		n := Network{Subnets: subnetsOf(i)}
		at := slices.IndexFunc(routers, func(r router) bool { return r.index == i.Index })
		leadsToContainers := at < 0 && netaddr.IsContainerInterface(i.Name)
		if !isConnectedLAN(i.Flags) || len(n.Subnets) == 0 || leadsToContainers {
			continue
		}
		if at >= 0 && isDistinctive(routers[at].hardware, n.Subnets[0]) {
			n.Router = routers[at].hardware.String()
		}
		all = append(all, n)
	}
	return all
}

func isConnectedLAN(flags net.Flags) bool {
	const needed = net.FlagUp | net.FlagRunning | net.FlagMulticast
	return flags&needed == needed && flags&(net.FlagLoopback|net.FlagPointToPoint) == 0
}

// subnetsOf leaves out the IPv6 addresses that say nothing about a network: link-local ones, and single ones from DHCP.
func subnetsOf(i netaddr.Interface) (subnets []netip.Prefix) {
	for _, p := range i.Prefixes {
		isMeaningless := p.Addr().Is6() && (p.Addr().IsLinkLocalUnicast() || p.IsSingleIP())
		if !isMeaningless {
			subnets = append(subnets, p.Masked())
		}
	}
	slices.SortFunc(subnets, netip.Prefix.Compare)
	return slices.Compact(subnets)
}

// commonRouters are the beginnings of hardware addresses that the routers of many networks have.
var commonRouters = [][]byte{
	{0x00, 0x00, 0x5e, 0x00, 0x01}, // VRRP and CARP (RFC 9568)
	{0x00, 0x00, 0x0c, 0x07, 0xac}, // HSRP (RFC 2281)
	{0x00, 0x00, 0x0c, 0x9f},       // HSRP, version 2
	{0x02, 0x00, 0x00, 0x00, 0x00}, // what a system reports instead of an address that it hides
}

// containerSubnets are the default networks of Docker and Podman. Their router is a bridge on the host, which gets a new
// hardware address at each boot.
var containerSubnets = []netip.Prefix{netip.MustParsePrefix("172.16.0.0/12"), netip.MustParsePrefix("10.88.0.0/15")}

// isDistinctive reports whether the hardware address of a subnet's router stands for this network, and for no other.
func isDistinctive(hardware net.HardwareAddr, subnet netip.Prefix) bool {
	isCommon := slices.ContainsFunc(commonRouters, func(start []byte) bool { return bytes.HasPrefix(hardware, start) })
	if len(hardware) == 0 || isCommon {
		return false
	}
	isMadeUp := hardware[0]&2 != 0 // no manufacturer has assigned it
	isForContainers := subnet.Bits() == 16 && slices.ContainsFunc(containerSubnets, subnet.Overlaps)
	return !(isMadeUp && isForContainers)
}
