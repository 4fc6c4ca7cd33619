package access

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
)

// The texts of a report.Area are lists of labels with spaces between them. A local network is labelled by its router, or by
// its subnet if the router is unknown. Labels are stored, so their form must stay.
const (
	routerLabel   = "router="
	subnetLabel   = "subnet="
	deviceLabel   = "device"   // the machine was on no network
	anywhereLabel = "anywhere" // only in Area.Declined
)

// declinedMax is how many refusals an area remembers. The oldest is forgotten first.
const declinedMax = 32

func labelOf(n node.LocalNetwork) string {
	if n.Router != "" {
		return routerLabel + n.Router
	}
	return subnetLabel + n.Subnets[0].String()
}

// hasNetwork reports whether one of the labels stands for n.
func hasNetwork(labels string, n node.LocalNetwork) bool {
	for label := range strings.FieldsSeq(labels) {
		if router, ok := strings.CutPrefix(label, routerLabel); ok && router == n.Router {
			return true
		}
		if subnet, ok := subnetOf(label); ok && slices.Contains(n.Subnets, subnet) {
			return true
		}
	}
	return false
}

func subnetOf(label string) (netip.Prefix, bool) {
	text, ok := strings.CutPrefix(label, subnetLabel)
	if !ok {
		return netip.Prefix{}, false
	}
	subnet, err := netip.ParsePrefix(text)
	return subnet, err == nil
}

// addNetworks returns the labels with those of the networks that they lack.
func addNetworks(labels string, networks []node.LocalNetwork) string {
	for _, n := range networks {
		if !hasNetwork(labels, n) {
			labels = strings.TrimSpace(labels + " " + labelOf(n))
		}
	}
	return labels
}

// AreaHere returns the area of the local networks that the peer is on.
func (s Situation) AreaHere() report.Area {
	if len(s.Networks) == 0 {
		return report.Area{Networks: deviceLabel}
	}
	return report.Area{Networks: addNetworks("", s.Networks)}
}

// AmbiguousSubnets returns the subnets that stand for a network of the area, because its router was unknown. The area
// includes every network that has one of them.
func AmbiguousSubnets(a report.Area) (all []netip.Prefix) {
	for label := range strings.FieldsSeq(a.Networks) {
		if subnet, ok := subnetOf(label); ok {
			all = append(all, subnet)
		}
	}
	return all
}

// networksOutside returns the local networks of the peer that do not belong to an area.
func (s Situation) networksOutside(a report.Area) (outside []node.LocalNetwork) {
	for _, n := range s.Networks {
		if !a.IsZero() && !hasNetwork(a.Networks, n) {
			outside = append(outside, n)
		}
	}
	return outside
}

// judgeArea returns the standing of a share that only its area limits.
func (s Situation) judgeArea(a report.Area) report.Standing {
	outside := len(s.networksOutside(a))
	switch {
	case a.IsZero():
		return report.StandingServed
	case outside > 0 && outside == len(s.Networks):
		return report.StandingResting
	case outside > 0 || s.GoesFar:
		return report.StandingNearby
	}
	return report.StandingServed // nothing has changed, so a device that was given this peer's address may call
}

// isInArea reports whether a device with these addresses is in an area. That is in doubt only while the peer is also on a
// network outside it.
func (s Situation) isInArea(a report.Area, addrs func() []netip.Addr) bool {
	if len(s.networksOutside(a)) == 0 || addrs == nil {
		return true
	}
	return slices.ContainsFunc(addrs(), func(addr netip.Addr) bool {
		isInside := addr.IsLoopback()
		for _, n := range s.Networks {
			if !slices.ContainsFunc(n.Subnets, func(p netip.Prefix) bool { return p.Contains(addr) }) {
				continue
			}
			if !hasNetwork(a.Networks, n) {
				return false
			}
			isInside = true
		}
		return isInside
	})
}

// SettleArea returns the area of a share that is about to be served. A share for the local network that has no area yet
// gets the present one.
func (s Situation) SettleArea(share report.Share) report.Area {
	isUnsettled := share.Scope.LANOnly && share.Area.IsZero()
	if isUnsettled && len(s.Networks) > 0 && s.Judge(share).IsServed() {
		return s.AreaHere()
	}
	return share.Area
}
