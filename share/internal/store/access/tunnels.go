package access

import (
	"context"
	"net/netip"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
)

// TunnelsOf returns the subnets of the tunnels that count as local in an area.
func TunnelsOf(a report.Area) []netip.Prefix {
	return slices.DeleteFunc(listSubnets(a.Networks, tunnelLabel), func(subnet netip.Prefix) bool { return !node.IsPrivateTunnel(subnet) })
}

// AddTunnels returns an area that records these tunnels. The private ones count as local in it.
func AddTunnels(a report.Area, tunnels []netip.Prefix) report.Area {
	for _, subnet := range tunnels {
		a.Networks += " " + tunnelLabel + subnet.String()
	}
	return a
}

// isBehindOtherTunnel reports whether a peer with a private address may be behind a tunnel that does not count as local for a
// share. tunnels are those that are up now. listRoutes returns the routes to the peer, and is called only if they matter.
func isBehindOtherTunnel(share report.Share, tunnels []netip.Prefix, listRoutes func() []node.Route) bool {
	if share.Area.IsZero() || len(tunnels) == 0 {
		return false
	}
	local := TunnelsOf(share.Area)
	if containsAll(local, tunnels) {
		return false
	}

	routes := listRoutes()
	leavesArea := func(r node.Route) bool {
		return !r.IsKnown || (r.Tunnel.IsValid() && !slices.Contains(local, r.Tunnel))
	}
	isNextDoor := func(r node.Route) bool { return r.IsOnLink && !leavesArea(r) }
	switch {
	case slices.ContainsFunc(routes, isNextDoor):
		return false
	case len(routes) == 0 || slices.ContainsFunc(routes, leavesArea):
		return true
	}

	// The peer is behind a router. Rules for routing can hide that its packets arrive through a tunnel, so a LAN-only share
	// takes no risk with a tunnel that has come up later.
	return share.Scope.LANOnly && !containsAll(listSubnets(share.Area.Networks, tunnelLabel), tunnels)
}

func containsAll(whole, part []netip.Prefix) bool {
	return !slices.ContainsFunc(part, func(subnet netip.Prefix) bool { return !slices.Contains(whole, subnet) })
}

// LimitAnnouncements returns a context in which n sends no records into the tunnels that do not count as local in an area.
func LimitAnnouncements(ctx context.Context, n *node.Node, area report.Area) context.Context {
	if area.IsZero() {
		return ctx
	}
	return node.WithoutServers(ctx, func(server peer.ID) bool {
		return isBehindOtherTunnel(report.Share{Area: area}, n.Tunnels(), func() []node.Route { return n.ListLocalRoutes(server) })
	})
}
