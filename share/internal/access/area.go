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

// HasLeft reports whether the peer is only on local networks outside an area.
func (s Situation) HasLeft(a report.Area) bool { return s.judgeArea(a) == report.StandingResting }

// networksAround returns the local networks of the peer that contain an address.
func (s Situation) networksAround(addr netip.Addr) (around []node.LocalNetwork) {
	for _, n := range s.Networks {
		if slices.ContainsFunc(n.Subnets, func(p netip.Prefix) bool { return p.Contains(addr) }) {
			around = append(around, n)
		}
	}
	return around
}

// isInArea reports whether an address belongs to this machine, or to networks of an area and to no others.
func (s Situation) isInArea(a report.Area, addr netip.Addr) bool {
	s.Networks = s.networksAround(addr)
	return addr.IsLoopback() || len(s.Networks) > 0 && len(s.networksOutside(a)) == 0
}

// areaAround returns the area of the local network that contains an address of this machine, or else AreaHere.
func (s Situation) areaAround(own netip.Addr) report.Area {
	if around := s.networksAround(own); len(around) > 0 {
		s.Networks = around
	}
	return s.AreaHere()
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

// Exceeds reports whether a share with the bounds b is served in a network, or at a time, that limit does not allow.
func Exceeds(b, limit report.Bounds) bool {
	endsInTime := limit.Until.IsZero() || report.Term{Until: b.Until}.HasExpired(limit.Until)
	return !endsInTime || !isPartOf(b.Area, limit.Area)
}

func isPartOf(a, whole report.Area) bool {
	if a.IsZero() || whole.IsZero() {
		return whole.IsZero()
	}
	allowed := strings.Fields(whole.Networks)
	return !slices.ContainsFunc(strings.Fields(a.Networks), func(label string) bool { return !slices.Contains(allowed, label) })
}
