package access

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

// The texts of a report.Area are lists of labels with spaces between them. Labels are stored, so their form must stay.
const (
	routerLabel   = "router="  // a hardware address, a comma and a subnet; release 0.3.0 stored only the address
	subnetLabel   = "subnet="  // a network whose router was unknown
	tunnelLabel   = "tunnel="  // the subnet of a tunnel that was up when the share was added
	deviceLabel   = "device"   // the machine was on no network
	anywhereLabel = "anywhere" // only in Area.Declined
)

// declinedMax is how many refusals an area remembers. The oldest is forgotten first.
const declinedMax = 32

func labelOf(n node.LocalNetwork) string {
	isAssigned := func(p netip.Prefix) bool { return p.Addr().Is4() && !p.Addr().IsLinkLocalUnicast() }
	subnet := n.Subnets[max(0, slices.IndexFunc(n.Subnets, isAssigned))].String()
	if n.Router != "" {
		return routerLabel + n.Router + "," + subnet
	}
	return subnetLabel + subnet
}

// routersOf returns the routers of the labels whose subnet n has. That of a subnetLabel is "".
func routersOf(labels string, n node.LocalNetwork) (routers []string) {
	for label := range strings.FieldsSeq(labels) {
		var router, text string
		if rest, ok := strings.CutPrefix(label, routerLabel); ok {
			router, text, _ = strings.Cut(rest, ",")
		} else {
			text = strings.TrimPrefix(label, subnetLabel)
		}
		subnet, _ := netip.ParsePrefix(text) // zero for other labels
		fitsAnySubnet := router != "" && text == ""
		if fitsAnySubnet || slices.Contains(n.Subnets, subnet) {
			routers = append(routers, router)
		}
	}
	return routers
}

// hasNetwork reports whether one of the labels stands for n.
func hasNetwork(labels string, n node.LocalNetwork) bool {
	routers := routersOf(labels, n)
	return slices.Contains(routers, n.Router) || slices.Contains(routers, "")
}

// mayHaveNetwork is like hasNetwork, but a router that is off counts as any router.
func mayHaveNetwork(labels string, n node.LocalNetwork) bool {
	return hasNetwork(labels, n) || (n.IsSilent && len(routersOf(labels, n)) > 0)
}

// namesSubnetOf reports whether the label of a router has a subnet of n.
func namesSubnetOf(labels string, n node.LocalNetwork) bool {
	for label := range strings.FieldsSeq(labels) {
		_, text, _ := strings.Cut(label, ",")
		subnet, _ := netip.ParsePrefix(text) // zero for other labels
		if slices.Contains(n.Subnets, subnet) {
			return true
		}
	}
	return false
}

// listSubnets returns the subnets of the labels of one kind.
func listSubnets(labels, kind string) (all []netip.Prefix) {
	for label := range strings.FieldsSeq(labels) {
		if subnet, err := netip.ParsePrefix(strings.TrimPrefix(label, kind)); err == nil {
			all = append(all, subnet)
		}
	}
	return all
}

func namesNetwork(labels string) bool {
	return strings.Contains(labels, routerLabel) || strings.Contains(labels, subnetLabel)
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
func AmbiguousSubnets(a report.Area) []netip.Prefix { return listSubnets(a.Networks, subnetLabel) }

// isOutside reports whether a share with an area must not be served in a network.
func isOutside(a report.Area, n node.LocalNetwork) bool {
	_, isReported := a.Around()
	switch {
	case a.IsZero() || hasNetwork(a.Networks, n):
		return false
	case isReported || a == report.AreaElsewhere: // it is the area of another machine
		return true
	case n.IsPending || mayHaveNetwork(a.Declined, n):
		return true
	}
	return !n.IsDirect && !mayHaveNetwork(a.Networks, n)
}

// forRecord returns the situation in which r is judged. Only the user's own shares follow a cable or a new bridge, because a
// download is seeded within the networks of its original.
func (s Situation) forRecord(r catalog.Record) Situation {
	if r.Own || r.Area.IsZero() {
		return s.forShare(r.Share)
	}
	return s.limitDirect(func(node.LocalNetwork) bool { return false })
}

// forShare returns the situation in which a share is judged. A cable can't be told from a network of strangers that has no
// gateway. So for a LAN-only share, another subnet is a move, unless it is the new bridge of a container.
func (s Situation) forShare(share report.Share) Situation {
	if !share.Scope.LANOnly {
		return s
	}
	return s.limitDirect(func(n node.LocalNetwork) bool { return n.IsBridge || namesSubnetOf(share.Area.Networks, n) })
}

// limitDirect returns a situation in which a network is direct only if staysDirect accepts it.
func (s Situation) limitDirect(staysDirect func(node.LocalNetwork) bool) Situation {
	s.Networks = slices.Clone(s.Networks)
	for i, n := range s.Networks {
		s.Networks[i].IsDirect = n.IsDirect && staysDirect(n)
	}
	return s
}

// networksOutside returns the local networks of the peer that do not belong to an area.
func (s Situation) networksOutside(a report.Area) (outside []node.LocalNetwork) {
	for _, n := range s.Networks {
		if isOutside(a, n) {
			outside = append(outside, n)
		}
	}
	return outside
}

// judgeArea returns the standing of a share that only its area limits.
func (s Situation) judgeArea(a report.Area) report.Standing {
	outside := len(s.networksOutside(a))
	// A cable that the area merely tolerates does not show that the machine has stayed.
	showsStay := func(n node.LocalNetwork) bool { return mayHaveNetwork(a.Networks, n) && !isOutside(a, n) }
	switch {
	case a.IsZero():
		return report.StandingServed
	case outside > 0 && !slices.ContainsFunc(s.Networks, showsStay):
		return report.StandingResting
	case outside > 0 || s.GoesFar:
		return report.StandingNearby
	}
	return report.StandingServed // nothing has changed, so a device that was given this peer's address may call
}

// HasLeft reports whether the peer is on a local network outside an area, and on none of the area.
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
	return addr.IsLoopback() || (len(s.Networks) > 0 && len(s.networksOutside(a)) == 0)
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

// AwaitsFirstNetwork reports whether an area was made offline, and has neither got nor declined a network since.
func AwaitsFirstNetwork(a report.Area) bool {
	return strings.HasPrefix(a.Networks, deviceLabel) && !namesNetwork(a.Networks) && !namesNetwork(a.Declined)
}

// SettleRecord is SettleArea for a stored share. If the user has added it offline, it takes the first network in which it
// would be served.
func (s Situation) SettleRecord(r catalog.Record) report.Area {
	unlimited := r.Share
	unlimited.Area = report.Area{}
	if r.Own && AwaitsFirstNetwork(r.Area) && !s.awaitsRouter() && s.Judge(unlimited).IsServed() {
		return s.Extend(r.Area, report.ExtendHere)
	}
	return s.SettleArea(r.Share)
}

func (s Situation) awaitsRouter() bool {
	return slices.ContainsFunc(s.Networks, func(n node.LocalNetwork) bool { return n.IsPending })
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
	return !slices.ContainsFunc(strings.Fields(a.Networks), func(label string) bool {
		withoutSubnet, _, _ := strings.Cut(label, ",")
		return !slices.Contains(allowed, label) && !slices.Contains(allowed, withoutSubnet)
	})
}
