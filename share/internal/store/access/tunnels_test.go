package access

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

const vpn, secondVPN, tailnet = "10.8.0.0/24", "10.9.0.0/24", "100.90.0.2/32"

var (
	onLink  = node.Route{IsKnown: true, IsOnLink: true}
	routed  = node.Route{IsKnown: true}
	mobile  = node.Route{IsKnown: true, IsMobile: true}
	unknown = node.Route{}
)

func inTunnel(subnet string) node.Route {
	return node.Route{IsKnown: true, Tunnel: netip.MustParsePrefix(subnet), IsOnLink: true}
}

func behindTunnel(subnet string) node.Route {
	return node.Route{IsKnown: true, Tunnel: netip.MustParsePrefix(subnet)}
}

// callerAtHome returns a caller with a private address, while this peer is at home and has these tunnels.
func callerAtHome(goesFar bool, tunnels string, routes ...node.Route) Asker {
	terms := NewTerms(Situation{}, nil, func() bool { return goesFar }, func() []node.LocalNetwork { return on(home).Networks })
	a := Asker{ID: "eve", Via: node.ViaLAN, terms: terms}
	a.tunnels = func() []netip.Prefix { return subnets(tunnels) }
	a.routes = func() []node.Route { return routes }
	return a
}

func addedAtHome(tunnels string) catalog.Record {
	r := addedIn(on(home))
	r.Area = AddTunnels(r.Area, subnets(tunnels))
	return r
}

func TestShareStaysOutOfOtherTunnels(t *testing.T) {
	t.Parallel()
	const both = vpn + " " + secondVPN
	type routes = []node.Route
	for name, c := range map[string]struct {
		atAdd, now     string
		routes         routes
		lanOnly, plain bool // whether the caller gets such a share after this peer has joined a wider network
	}{
		"the other end":                    {"", vpn, routes{inTunnel(vpn)}, false, false},
		"an office behind it":              {"", vpn, routes{behindTunnel(vpn)}, false, false},
		"a tunnel with a single address":   {"", "10.8.0.2/32", routes{behindTunnel("10.8.0.2/32")}, false, false},
		"another subnet, without a tunnel": {"", "", routes{routed}, true, true},
		"another subnet, beside a tunnel":  {"", vpn, routes{routed}, false, true},
		"another subnet, beside a tailnet": {tailnet, tailnet, routes{routed}, true, true},
		"a housemate, or this machine":     {"", vpn, routes{onLink}, true, true},
		"a housemate, and a wide tunnel":   {"", "192.168.0.0/16", routes{onLink}, true, true},
		"a housemate who is also in it":    {"", vpn, routes{inTunnel(vpn), onLink}, true, true},
		"routed, and also in it":           {"", vpn, routes{routed, inTunnel(vpn)}, false, false},
		"a tunnel with the home's subnet":  {"", "192.168.1.0/24", routes{inTunnel("192.168.1.0/24")}, false, false},
		"it was up before":                 {vpn, vpn, routes{inTunnel(vpn)}, false, true},
		"an office behind the earlier one": {vpn, vpn, routes{behindTunnel(vpn)}, false, true},
		"the earlier of two":               {vpn, both, routes{inTunnel(vpn)}, false, true},
		"the later of two":                 {vpn, both, routes{inTunnel(secondVPN)}, false, false},
		"the earlier one is down":          {vpn, secondVPN, routes{routed}, false, true},
		"a tailnet that was up before":     {tailnet, tailnet, routes{behindTunnel(tailnet)}, false, false},
		"an unknown route":                 {"", vpn, routes{unknown}, false, false},
		"an unknown route, and no tunnel":  {"", "", routes{unknown}, true, true},
		"an unknown route, and an old one": {vpn, vpn, routes{unknown}, false, true},
		"mobile data":                      {"", "", routes{mobile}, false, false},
		"mobile data, stored as a tunnel":  {vpn, "", routes{mobile}, false, false},
		"a housemate with mobile data":     {"", "", routes{mobile, onLink}, true, true},
		"no connection is left":            {"", vpn, nil, false, false},
	} {
		r := addedAtHome(c.atAdd)
		byAddress := c.plain || c.now == tailnet
		if got := callerAtHome(false, c.now, c.routes...).Allows(r); got != byAddress {
			t.Errorf("%s: Allows = %v for a caller that was given the address, want %v", name, got, byAddress)
		}

		joined := callerAtHome(true, c.now, c.routes...)
		if joined.Allows(r) != c.plain || joined.AllowsListed(r.Share) != c.plain {
			t.Errorf("%s: Allows = %v, AllowsListed = %v, want %v", name, joined.Allows(r), joined.AllowsListed(r.Share), c.plain)
		}
		if !joined.Allows(catalog.Record{Own: true}) {
			t.Errorf("%s: a share without an area is refused", name)
		}

		r.Scope.LANOnly = true
		for _, a := range []Asker{joined, callerAtHome(false, c.now, c.routes...)} {
			if a.Allows(r) != c.lanOnly || a.AllowsListed(r.Share) != c.lanOnly {
				t.Errorf("%s, LAN-only: Allows = %v, AllowsListed = %v, want %v", name, a.Allows(r), a.AllowsListed(r.Share), c.lanOnly)
			}
		}
	}
}

func TestDownloadIsNotSeededIntoATunnel(t *testing.T) {
	t.Parallel()
	saved := catalog.Record{Share: addedAtHome("").Share}
	running := recordOfScope(*saved.ScopeOfCopies())
	inVPN := callerAtHome(false, vpn, inTunnel(vpn))
	housemate := callerAtHome(false, vpn, onLink)
	member := inVPN.ByID()
	member.isMember = func() bool { return true }

	for _, r := range []catalog.Record{saved, running} {
		if inVPN.Allows(r) || !housemate.Allows(r) || !member.Allows(r) {
			t.Errorf("stage %q: the VPN gets it: %v, a housemate: %v, a member: %v", r.Stage, inVPN.Allows(r), housemate.Allows(r), member.Allows(r))
		}
	}
}

func TestCallerWithAPublicAddressIsJudgedByItsRoute(t *testing.T) {
	t.Parallel()
	const publicVPN = "44.1.0.2/32"
	for name, c := range map[string]struct {
		atAdd, now string
		route      node.Route
		want       bool
	}{
		"a forwarded port, beside a later VPN": {"", vpn, routed, true},
		"a later VPN":                          {"", publicVPN, behindTunnel(publicVPN), false},
		"an earlier VPN":                       {publicVPN, publicVPN, behindTunnel(publicVPN), true},
		"a later tailnet":                      {"", tailnet, behindTunnel(tailnet), true},
		"mobile data":                          {"", "", mobile, false},
	} {
		a := callerAtHome(false, c.now, c.route)
		a.Via = node.ViaDirect
		if got := a.Allows(addedAtHome(c.atAdd)); got != c.want {
			t.Errorf("%s: Allows = %v, want %v", name, got, c.want)
		}
	}
}

func TestLANOnlyShareWithoutAnAreaEntersNoTunnel(t *testing.T) {
	t.Parallel()
	r := catalog.Record{Own: true}
	r.Scope.LANOnly = true
	for route, want := range map[node.Route]bool{inTunnel(vpn): false, mobile: false, onLink: true} {
		if got := callerAtHome(false, vpn, route).Allows(r); got != want {
			t.Errorf("%+v: Allows = %v, want %v", route, got, want)
		}
	}
}

// Release 0.7.0 has stored each tap device as a local network.
func TestTapDeviceThatWasANetworkIsAnEarlierVPN(t *testing.T) {
	t.Parallel()
	tap := node.LocalNetwork{Subnets: subnets(vpn)}
	route := inTunnel(vpn)
	route.Tap = &tap
	r := addedIn(on(home, tap))

	if !callerAtHome(true, vpn, route).Allows(r) {
		t.Error("the tap device no longer gets the share")
	}
	if callerAtHome(false, vpn, inTunnel(vpn)).Allows(r) {
		t.Error("a later tunnel with its subnet gets the share")
	}

	r.Scope.LANOnly = true
	if callerAtHome(false, vpn, route).Allows(r) {
		t.Error("the tap device gets a LAN-only share")
	}
}

func TestPeerInATailnetIsTreatedAsFar(t *testing.T) {
	t.Parallel()
	r := addedAtHome("")
	a := callerAtHome(false, tailnet, behindTunnel(tailnet))
	if got := a.ScopeToTell(r).Bounds.Area; got != report.AreaElsewhere {
		t.Errorf("its copy has the area %v, want %v", got, report.AreaElsewhere)
	}

	a.wasHeard = func() bool { return true }
	if a.Allows(r) {
		t.Error("it gets the share, although it has found the address by multicast")
	}

	a.wasHeard = nil
	a.wasCalled = func() bool { return true }
	if a.Allows(r) {
		t.Error("it gets the share, although it was not given the address")
	}
}

func TestOnlyPrivateTunnelsCount(t *testing.T) {
	t.Parallel()
	const private = "10.8.0.2/32 100.70.0.0/16 fd08::2/128"
	area := addedAtHome(private + " " + tailnet + " fd7a:115c:a1e0::/48 44.1.0.2/32 2a0e:9::/64").Area
	if got := fmt.Sprint(TunnelsOf(area)); got != "["+private+"]" {
		t.Errorf("TunnelsOf = %s, want %s", got, private)
	}
}

func TestTunnelIsRecordedOnce(t *testing.T) {
	t.Parallel()
	area := AddTunnels(addedAtHome(vpn).Area, subnets(vpn+" "+secondVPN))
	if got, want := fmt.Sprint(TunnelsOf(area)), "["+vpn+" "+secondVPN+"]"; got != want {
		t.Errorf("TunnelsOf = %s, want %s", got, want)
	}
}
