package localnet

import (
	"net"
	"net/netip"
	"syscall"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"golang.org/x/net/route"
)

// listRouters returns the gateways of the default routes. Each interface has one of its own, also beside a VPN.
func listRouters([]netaddr.Interface) (all []router) {
	neighbors := listRoutes(syscall.RTF_LLINFO)
	for _, m := range listRoutes(syscall.RTF_GATEWAY) {
		gateway := ipv4Of(m.Addrs[syscall.RTAX_GATEWAY])
		if ipv4Of(m.Addrs[syscall.RTAX_DST]).IsUnspecified() && gateway.IsValid() {
			r := router{index: m.Index, addr: gateway}
			r.hardware, r.isSilent = findNeighbor(neighbors, r)
			all = append(all, r)
		}
	}
	return all
}

// listRoutes returns the IPv4 routes that have a flag, or nothing if the system refuses that. The rows of the ARP table are
// routes as well.
func listRoutes(flag int) (all []*route.RouteMessage) {
	table, err := route.FetchRIB(syscall.AF_INET, syscall.NET_RT_FLAGS, flag)
	if err != nil {
		return nil
	}
	messages, _ := route.ParseRIB(syscall.NET_RT_FLAGS, table) // nil after an error
	for _, m := range messages {
		if m, ok := m.(*route.RouteMessage); ok && len(m.Addrs) > syscall.RTAX_GATEWAY {
			all = append(all, m)
		}
	}
	return all
}

func ipv4Of(a route.Addr) netip.Addr {
	if a, ok := a.(*route.Inet4Addr); ok {
		return netip.AddrFrom4(a.IP)
	}
	return netip.Addr{}
}

func findNeighbor(all []*route.RouteMessage, r router) (hardware net.HardwareAddr, isSilent bool) {
	for _, m := range all {
		link, ok := m.Addrs[syscall.RTAX_GATEWAY].(*route.LinkAddr)
		if !ok || m.Index != r.index || ipv4Of(m.Addrs[syscall.RTAX_DST]) != r.addr {
			continue
		}
		if len(link.Addr) == 0 {
			return nil, true
		}
		return link.Addr, false
	}
	return nil, false
}
