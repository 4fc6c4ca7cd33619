package access

import (
	"net/netip"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

func network(router, subnet string) node.LocalNetwork {
	return node.LocalNetwork{Router: router, Subnets: []netip.Prefix{netip.MustParsePrefix(subnet)}}
}

var (
	home       = network("aa", "192.168.1.0/24")
	renumbered = network("aa", "10.0.0.0/24")
	cafe       = network("bb", "192.168.1.0/24")
	noRouter   = network("", "192.168.1.0/24")
	hotspot    = network("cc", "172.20.10.0/28")
)

func on(networks ...node.LocalNetwork) Situation { return Situation{Networks: networks} }

func addedIn(s Situation) catalog.Record {
	return catalog.Record{Own: true, Share: report.Share{Area: s.AreaHere()}}
}

func TestShareStaysInItsArea(t *testing.T) {
	t.Parallel()
	joined := Situation{Networks: []node.LocalNetwork{home}, GoesFar: true}
	for name, c := range map[string]struct {
		added, now Situation
		want       report.Standing
	}{
		"nothing has changed":              {on(home), on(home), report.StandingServed},
		"new addresses at home":            {on(home), on(renumbered), report.StandingServed},
		"Wi-Fi and cable":                  {on(home), on(home, home), report.StandingServed},
		"offline":                          {on(home), on(), report.StandingServed},
		"a café with the same addresses":   {on(home), on(cafe), report.StandingResting},
		"the café's router is still quiet": {on(home), on(noRouter), report.StandingResting},
		"the home had no router":           {on(noRouter), on(cafe), report.StandingServed},
		"no router, and other addresses":   {on(noRouter), on(hotspot), report.StandingResting},
		"added while offline":              {on(), on(home), report.StandingResting},
		"a second network":                 {on(home), on(home, hotspot), report.StandingNearby},
		"after a join":                     {on(home), joined, report.StandingNearby},
	} {
		if got := c.now.JudgeRecord(addedIn(c.added)); got != c.want {
			t.Errorf("%s: the share is %s, want %s", name, got, c.want)
		}
	}
}

func TestOnlyTheAreaGetsAShareOrItsCopy(t *testing.T) {
	t.Parallel()
	own := addedIn(on(home))
	saved := catalog.Record{Share: own.Share}
	running := recordOfTransfer(*own.ScopeOfCopies())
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
	r, there := addedIn(on(home)), on(cafe)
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

	r.Area = there.Decline(r.Area, report.ExtendHere)
	if there.AwaitsAnswer(r, report.ExtendHere) || there.JudgeRecord(r) != report.StandingResting {
		t.Errorf("after a no, the area %+v must rest without a question", r.Area)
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
