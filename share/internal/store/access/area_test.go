package access

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

func network(router, subnet string) node.LocalNetwork {
	return node.LocalNetwork{Router: router, Subnets: subnets(subnet)}
}

var (
	home      = network("aa", "192.168.1.0/24")
	guests    = network("aa", "10.0.0.0/24")
	cafe      = network("bb", "192.168.1.0/24")
	noRouter  = network("", "192.168.1.0/24")
	hotspot   = network("cc", "172.20.10.0/28")
	cable     = node.LocalNetwork{Subnets: subnets("169.254.0.0/16"), IsDirect: true}
	bridge    = node.LocalNetwork{Router: "dd", Subnets: subnets("10.89.0.0/24"), IsDirect: true, IsBridge: true}
	routerOff = node.LocalNetwork{Subnets: home.Subnets, IsSilent: true}
	unasked   = node.LocalNetwork{Subnets: home.Subnets, IsSilent: true, IsPending: true}
)

const homeLabel, cafeLabel = "router=aa,192.168.1.0/24", "router=bb,192.168.1.0/24"

func subnets(list string) (all []netip.Prefix) {
	for text := range strings.FieldsSeq(list) {
		all = append(all, netip.MustParsePrefix(text))
	}
	return all
}

func stored(networks, declined string) catalog.Record {
	return catalog.Record{Own: true, Share: report.Share{Area: report.Area{Networks: networks, Declined: declined}}}
}

func on(networks ...node.LocalNetwork) Situation { return Situation{Networks: networks} }

func addedIn(s Situation) catalog.Record {
	return catalog.Record{Own: true, Share: report.Share{Area: s.AreaHere()}}
}

func TestShareIsSuspendedOnlyOnEvidenceOfAMove(t *testing.T) {
	t.Parallel()
	const served, nearby, suspended = report.StandingServed, report.StandingNearby, report.StandingResting
	joined := Situation{Networks: []node.LocalNetwork{home}, GoesFar: true}
	for name, c := range map[string]struct {
		networks, declined string
		now                Situation
		want               report.Standing
	}{
		"no area":                        {"", "", on(unasked), served},
		"no area, after a join":          {"", "", joined, served},
		"nothing has changed":            {homeLabel, "", on(home), served},
		"a new IPv6 subnet":              {homeLabel, "", on(network("aa", "192.168.1.0/24 2001:db8::/64")), served},
		"Wi-Fi and cable":                {homeLabel, "", on(home, home), served},
		"offline":                        {homeLabel, "", on(), served},
		"only the router differs":        {homeLabel, "", on(cafe), suspended},
		"only the subnet differs":        {homeLabel, "", on(guests), suspended},
		"a router with a common address": {homeLabel, "", on(noRouter), suspended},
		"a second network":               {homeLabel, "", on(home, hotspot), nearby},
		"after a join":                   {homeLabel, "", joined, nearby},

		"the router is off":                 {homeLabel, "", on(routerOff), served},
		"off, beside a second network":      {homeLabel, "", on(routerOff, hotspot), nearby},
		"off, in another subnet":            {"router=aa,10.0.0.0/24", "", on(routerOff), suspended},
		"off, perhaps in a declined café":   {homeLabel, cafeLabel, on(routerOff), suspended},
		"off, after a no in another subnet": {homeLabel, labelOf(hotspot), on(routerOff), served},
		"the router has yet to answer":      {homeLabel, "", on(unasked), suspended},
		"its answer would not matter":       {"subnet=192.168.1.0/24", "", on(unasked), served},
		"the home had no router":            {"subnet=192.168.1.0/24", "", on(cafe), served},
		"no router, and other addresses":    {"subnet=192.168.1.0/24", "", on(hotspot), suspended},
		"a tunnel had these addresses":      {labelOf(hotspot) + " tunnel=192.168.1.0/24", "", on(cafe), suspended},

		"a cable":                          {homeLabel, "", on(cable), served},
		"a cable at home":                  {homeLabel, "", on(home, cable), served},
		"a cable in the café":              {homeLabel, "", on(cafe, cable), suspended},
		"a container's new bridge":         {"subnet=172.18.0.0/16", "", on(bridge), served},
		"a download from afar, on a cable": {"elsewhere", "", on(cable), suspended},
		"a reported area, on a cable":      {"around=10.0.0.7", "", on(cable), suspended},
		"a yes after a no":                 {cafeLabel, cafeLabel, on(cafe), served},

		"0.3.0: at home":                       {"router=aa", "", on(home), served},
		"0.3.0: in the café":                   {"router=aa", "", on(cafe), suspended},
		"0.3.0: the router is off":             {"router=aa", "", on(routerOff), served},
		"0.3.0: a declined router may be off":  {"router=aa", "router=bb", on(routerOff), suspended},
		"0.3.0: declined while it was off":     {"router=aa", "subnet=192.168.1.0/24", on(routerOff), suspended},
		"0.3.0: a declined cable":              {"router=aa", "subnet=169.254.0.0/16", on(cable), suspended},
		"0.3.0: a declined bridge":             {"router=aa", "router=dd", on(bridge), suspended},
		"0.3.0: a cable, after other refusals": {"router=aa", "router=bb anywhere", on(cable), served},
	} {
		if got := c.now.JudgeRecord(stored(c.networks, c.declined)); got != c.want {
			t.Errorf("%s: the share is %s, want %s", name, got, c.want)
		}
	}
}

func TestLabelsKeepTheirForm(t *testing.T) {
	t.Parallel()
	mixed := AddTunnels(on(hotspot, cable).AreaHere(), subnets("10.8.0.0/24"))
	for _, c := range []struct{ got, want string }{
		{on().AreaHere().Networks, "device"},
		{on(home, home).AreaHere().Networks, homeLabel},
		{labelOf(network("aa", "169.254.0.0/16 192.168.1.0/24")), homeLabel},
		{mixed.Networks, "router=cc,172.20.10.0/28 subnet=169.254.0.0/16 tunnel=10.8.0.0/24"},
		{fmt.Sprint(AmbiguousSubnets(mixed), TunnelsOf(mixed)), "[169.254.0.0/16] [10.8.0.0/24]"},
		{on(home, hotspot).areaAround(netip.MustParseAddr("192.168.1.7")).Networks, homeLabel},
		{on(home).areaAround(netip.Addr{}).Networks, homeLabel},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}

func TestShareTakesOnlyItsFirstNetwork(t *testing.T) {
	t.Parallel()
	offline, lanOnly := stored("device", ""), stored("", "")
	lanOnly.Scope.LANOnly = true
	paused := Situation{Networks: []node.LocalNetwork{home}, IsPaused: true}
	for name, c := range map[string]struct {
		record catalog.Record
		now    Situation
		takes  bool
	}{
		"added offline":                  {offline, on(home), true},
		"added with only a tunnel":       {stored("device tunnel=10.8.0.0/24", ""), on(home), true},
		"only the internet was declined": {stored("device", "anywhere"), on(home), true},
		"still offline":                  {offline, on(), false},
		"the router has yet to answer":   {offline, on(unasked), false},
		"not served":                     {offline, paused, false},
		"a download":                     {catalog.Record{Share: offline.Share}, on(home), false},
		"it has a network":               {stored("device subnet=10.0.0.0/8", ""), on(home), false},
		"declined in 0.3.0":              {stored("device", "router=aa"), on(home), false},
		"for all networks":               {stored("", ""), on(home), false},
		"LAN-only":                       {lanOnly, on(home), true},
		"LAN-only and offline":           {lanOnly, on(), false},
		"LAN-only and not served":        {lanOnly, paused, false},
	} {
		got := c.now.SettleRecord(c.record)
		if (got != c.record.Area) != c.takes || hasNetwork(got.Networks, home) != c.takes {
			t.Errorf("%s: the area becomes %+v", name, got)
		}
	}
}

func TestOnlyTheAreaGetsAShareOrItsCopy(t *testing.T) {
	t.Parallel()
	own := addedIn(on(home))
	saved := catalog.Record{Share: own.Share}
	running := recordOfScope(*own.ScopeOfCopies())
	for name, c := range map[string]struct {
		networks        []node.LocalNetwork
		via             node.Via
		from            string
		getsOwn, copies bool
	}{
		"a housemate":                  {[]node.LocalNetwork{home}, node.ViaLAN, "192.168.1.7", true, true},
		"a caller with the address":    {[]node.LocalNetwork{home}, node.ViaDirect, "44.1.1.1", true, false},
		"a guest in the café":          {[]node.LocalNetwork{cafe}, node.ViaLAN, "192.168.1.7", false, false},
		"a housemate, beside a second": {[]node.LocalNetwork{home, hotspot}, node.ViaLAN, "192.168.1.7", true, true},
		"a guest of the second":        {[]node.LocalNetwork{home, hotspot}, node.ViaLAN, "172.20.10.3", false, false},
		"unknown, beside a second":     {[]node.LocalNetwork{home, hotspot}, node.ViaLAN, "10.20.0.5", false, false},
		"loopback, beside a second":    {[]node.LocalNetwork{home, hotspot}, node.ViaLAN, "127.0.0.1", true, true},
		"a laptop on a cable":          {[]node.LocalNetwork{home, hotspot, cable}, node.ViaLAN, "169.254.1.7", true, false},
		"home and café at once":        {[]node.LocalNetwork{home, cafe}, node.ViaLAN, "192.168.1.7", false, false},
	} {
		terms := NewTerms(Situation{}, nil, func() bool { return false }, func() []node.LocalNetwork { return c.networks })
		a := Asker{ID: "eve", Via: c.via, terms: terms, addrs: func() []netip.Addr { return []netip.Addr{netip.MustParseAddr(c.from)} }}
		if a.Allows(own) != c.getsOwn || a.Allows(saved) != c.copies || a.Allows(running) != c.copies {
			t.Errorf("%s gets the share: %v, a saved copy: %v, a running download: %v", name, a.Allows(own), a.Allows(saved), a.Allows(running))
		}
	}
}

func TestOnlyAnAnswerExtendsAnArea(t *testing.T) {
	t.Parallel()
	r := addedIn(on(home))
	there := on(cafe)
	if on(home).CanExtend(r, report.ExtendHere) || !there.AwaitsAnswer(r, report.ExtendHere) {
		t.Error("the question must be asked in the café, and only there")
	}
	if download := (catalog.Record{Share: r.Share}); there.CanExtend(download, report.ExtendHere) {
		t.Error("the area of a download can be extended")
	}
	lanOnly := r
	lanOnly.Scope.LANOnly = true
	if there.CanExtend(lanOnly, report.ExtendAnywhere) {
		t.Error("a share for the local network can be extended to the internet")
	}

	r.Area = there.Decline(r, report.ExtendHere)
	if there.AwaitsAnswer(r, report.ExtendHere) || there.JudgeRecord(r) != report.StandingResting {
		t.Errorf("after a no, the area %+v must be suspended without a question", r.Area)
	}
	if !on(hotspot).AwaitsAnswer(r, report.ExtendHere) || !there.AwaitsAnswer(r, report.ExtendAnywhere) {
		t.Errorf("the no in %+v has answered other questions too", r.Area)
	}

	r.Area = there.Extend(r.Area, report.ExtendHere)
	for _, c := range []struct {
		now      Situation
		isServed bool
	}{{on(home), true}, {there, true}, {on(hotspot), false}} {
		if got := c.now.JudgeRecord(r); got.IsServed() != c.isServed {
			t.Errorf("after a yes in the café, the share is %s in %v", got, c.now.Networks)
		}
	}
}

func TestQuestionChangesWithItsNetworkAndItsShares(t *testing.T) {
	t.Parallel()
	ask := func(s Situation, paths ...string) string {
		shares := func(yield func(catalog.Record, error) bool) {
			for _, path := range paths {
				r := addedIn(on(home))
				r.Path = path
				yield(r, nil)
			}
		}
		q, _ := s.Ask(report.ExtendHere, shares, s.AwaitsAnswer)
		return q.Token
	}
	first := ask(on(cafe), "a", "b")
	if first != ask(on(cafe), "b", "a") || first == ask(on(hotspot), "a", "b") || first == ask(on(cafe), "a", "b", "c") {
		t.Error("the token must depend on the network and the shares, and not on their order")
	}
}
