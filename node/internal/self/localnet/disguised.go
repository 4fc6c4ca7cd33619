package localnet

import (
	"net"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// The flags of two kinds of interface are misleading. A VPN with a tap device looks like Ethernet. Mobile data looks like a
// VPN or like Ethernet, but leads to the other customers of a carrier.

// sortedInterfaces are the interfaces of a machine, each as what it really is.
type sortedInterfaces struct {
	mobile []netaddr.Interface
	others []netaddr.Interface // a tap device that is a VPN has the flags of a tunnel here
	taps   map[int]*Network    // the networks that those devices imitate, by the index of the interface; nil without a carrier
}

func (sys system) sortInterfaces(all []netaddr.Interface) sortedInterfaces {
	sorted := sortedInterfaces{taps: map[int]*Network{}}
	hasMobileData := slices.ContainsFunc(all, sys.carriesMobileData)
	for _, i := range all {
		if sys.isMobile(i.Name) {
			sorted.mobile = append(sorted.mobile, i)
			continue
		}

		// A VPN needs another way out. Without one, the tap device is the network of a virtual machine or a container.
		hasOtherRouter := hasMobileData || slices.ContainsFunc(sys.routers, func(r router) bool { return r.index != i.Index })
		if looksLikeEthernet(i.Flags) && sys.isTap(i.Name) && hasOtherRouter {
			sorted.taps[i.Index] = sys.describeTap(i)
			i.Flags |= net.FlagPointToPoint
		}
		sorted.others = append(sorted.others, i)
	}
	return sorted
}

// looksLikeEthernet ignores the carrier, because Linux reports that up to a second after the first packet.
func looksLikeEthernet(flags net.Flags) bool { return isConnectedLAN(flags | net.FlagRunning) }

func (sys system) describeTap(i netaddr.Interface) *Network {
	if n, ok := sys.describeNetwork(i); ok {
		return &n
	}
	return nil
}

// withoutIdleTaps returns others, except the tap devices whose VPN is not connected.
func (s sortedInterfaces) withoutIdleTaps() []netaddr.Interface {
	return slices.DeleteFunc(slices.Clone(s.others), func(i netaddr.Interface) bool {
		network, isTap := s.taps[i.Index]
		return isTap && network == nil
	})
}

func (sys system) isMobile(name string) bool {
	return netaddr.IsMobileInterface(name) || slices.Contains(sys.modems, name)
}

func (sys system) carriesMobileData(i netaddr.Interface) bool {
	return sys.isMobile(i.Name) && i.Flags&net.FlagUp != 0 && len(subnetsOf(i)) > 0
}

func (sys system) isTap(name string) bool { return hasTapName(name) || slices.Contains(sys.taps, name) }

// tapNames are the beginnings of the names of interfaces that belong to VPNs, but imitate Ethernet.
var tapNames = []string{"tap", "TAP-", "feth", "ham", "ZeroTier", "OpenVPN", "Hamachi", "Radmin VPN"}

func hasTapName(name string) bool {
	return slices.ContainsFunc(tapNames, func(start string) bool { return strings.HasPrefix(name, start) })
}
