package localnet

import (
	"bytes"
	"net"
	"net/netip"
	"slices"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// system is what the operating system reports beside its interfaces.
type system struct {
	routers      []router // the preferred router of an interface comes first
	hidesRouters bool
	taps         []string // the interfaces that a program provides, as a VPN does that imitates Ethernet
	modems       []string // the interfaces that the system calls mobile broadband
	uplinks      []string // the interfaces that lead out of the container in which this process runs
}

// describeNetwork returns the network of an interface, or false if it does not lead to other machines nearby.
func (sys system) describeNetwork(i netaddr.Interface) (Network, bool) {
	n := Network{Subnets: subnetsOf(i)}
	at := slices.IndexFunc(sys.routers, func(r router) bool { return r.index == i.Index })
	leadsToContainers := at < 0 && netaddr.IsContainerInterface(i.Name)
	if !isConnectedLAN(i.Flags) || len(n.Subnets) == 0 || leadsToContainers {
		return n, false
	}
	if at < 0 {
		n.IsDirect = sys.isCable(i.Name, n.Subnets)
		return n, true
	}
	hardware := sys.routers[at].hardware
	n.IsSilent = hardware == nil
	n.IsBridge = isMadeUp(hardware) && slices.Contains(sys.uplinks, i.Name)
	n.IsDirect = n.IsBridge
	if isDistinctive(hardware, n.Subnets[0]) {
		n.Router = hardware.String()
	}
	return n, true
}

// isCable reports whether an interface for which no router is listed connects computers directly.
func (sys system) isCable(name string, subnets []netip.Prefix) bool {
	switch {
	case sys.isTap(name):
		return false
	case subnets[len(subnets)-1].Addr().Is6(): // a router has announced that subnet
		return false
	case sys.hidesRouters:
		return subnets[0].Addr().IsLinkLocalUnicast()
	}
	return true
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
	isForContainers := subnet.Bits() == 16 && slices.ContainsFunc(containerSubnets, subnet.Overlaps)
	return !(isMadeUp(hardware) && isForContainers)
}

// isMadeUp reports whether no manufacturer has assigned a hardware address.
func isMadeUp(hardware net.HardwareAddr) bool { return len(hardware) > 0 && hardware[0]&2 != 0 }
