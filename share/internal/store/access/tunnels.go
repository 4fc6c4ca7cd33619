package access

import (
	"context"
	"net/netip"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
)

// TunnelsOf returns the subnets of the tunnels that count as local in an area. None does for a LAN-only share.
func TunnelsOf(a report.Area) []netip.Prefix {
	return slices.DeleteFunc(listSubnets(a.Networks, tunnelLabel), func(subnet netip.Prefix) bool { return !node.IsPrivateTunnel(subnet) })
}

// AddTunnels returns an area that records these tunnels. The private ones count as local in it, unless the share is LAN-only.
func AddTunnels(a report.Area, tunnels []netip.Prefix) report.Area {
	for _, subnet := range tunnels {
		if !slices.Contains(listSubnets(a.Networks, tunnelLabel), subnet) {
			a.Networks += " " + tunnelLabel + subnet.String()
		}
	}
	return a
}

// passage says whether the way to a peer is open for a share. A greater value allows less.
type passage int

const (
	passageOpen      passage = iota // no tunnel is on the way, or it counts as local
	passageByAddress                // the peer is not local, but gets the share if it was given this peer's address
	passageClosed
)

// judgeRoutes returns the passage to a peer, given the routes of its connections. tunnels are those that are up now.
func judgeRoutes(share report.Share, tunnels []netip.Prefix, routes []node.Route) (worst passage) {
	if len(routes) == 0 {
		routes = []node.Route{{}}
	}

	for _, r := range routes {
		p := judgeRoute(share, tunnels, r)
		if p == passageOpen && r.IsOnLink { // the peer is next door, whatever other connections it has
			return passageOpen
		}
		worst = max(worst, p)
	}
	return worst
}

func judgeRoute(share report.Share, tunnels []netip.Prefix, r node.Route) (worst passage) {
	switch {
	case r.IsMobile:
		return passageClosed
	case r.Tunnel.IsValid():
		return judgeTunnel(share, r)
	case !r.IsKnown: // the peer may be behind any tunnel
		for _, subnet := range tunnels {
			worst = max(worst, judgeTunnel(share, node.Route{Tunnel: subnet}))
		}
		return worst
	case r.IsOnLink:
		return passageOpen
	}

	// The peer is behind a router. Rules for routing can hide that its packets arrive through a tunnel, so a LAN-only share
	// takes no risk with a tunnel that has come up later.
	if share.Scope.LANOnly && !containsAll(listSubnets(share.Area.Networks, tunnelLabel), tunnels) {
		return passageClosed
	}
	return passageOpen
}

func judgeTunnel(share report.Share, r node.Route) passage {
	labels := share.Area.Networks
	wasNetwork := r.Tap != nil && hasNetwork(labels, *r.Tap) // a tap device is one while no other interface has a router
	wasUp := wasNetwork || slices.Contains(listSubnets(labels, tunnelLabel), r.Tunnel)

	switch {
	case share.Scope.LANOnly:
		return passageClosed
	case wasUp && node.IsPrivateTunnel(r.Tunnel):
		return passageOpen
	case wasUp || node.IsTailnet(r.Tunnel):
		return passageByAddress
	}
	return passageClosed
}

func containsAll(whole, part []netip.Prefix) bool {
	return !slices.ContainsFunc(part, func(subnet netip.Prefix) bool { return !slices.Contains(whole, subnet) })
}

// AreaToAnnounce returns the area of a share for LimitAnnouncements. That of a LAN-only share has no tunnel, and keeps it out of
// those that are up even before the share is bound to a network.
func AreaToAnnounce(n *node.Node, share report.Share) report.Area {
	if share.Scope.LANOnly && (!share.Area.IsZero() || len(n.Tunnels()) > 0) {
		return report.Area{Networks: deviceLabel}
	}
	return share.Area
}

// LimitAnnouncements returns a context in which n sends no records into mobile data, or into the tunnels that do not count as
// local in an area.
func LimitAnnouncements(ctx context.Context, n *node.Node, area report.Area) context.Context {
	if area.IsZero() {
		return ctx
	}
	return node.WithoutServers(ctx, func(server peer.ID) bool {
		routes := n.ListRoutes(server, node.ViaLAN)
		return judgeRoutes(report.Share{Area: area}, n.Tunnels(), routes) != passageOpen
	})
}
