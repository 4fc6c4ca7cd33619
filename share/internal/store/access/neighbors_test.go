package access

import (
	"fmt"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestRefusedSubnetsAreThoseOfAllows(t *testing.T) {
	t.Parallel()
	campus := node.LocalNetwork{Router: "cc", Subnets: subnets("44.5.0.0/24")}
	onlyIPv6 := node.LocalNetwork{Router: "dd", Subnets: subnets("2a0e:9::/64")}
	dualStack := node.LocalNetwork{Router: "ee", Subnets: append(subnets("192.168.1.0/24"), subnets("2a0e:9::/64")...)}

	for name, c := range map[string]struct {
		networks         []node.LocalNetwork
		lanOnly, goesFar bool
		want             string
	}{
		"a home":                           {[]node.LocalNetwork{home}, true, false, "[] false"},
		"a home with IPv6":                 {[]node.LocalNetwork{dualStack}, true, false, "[] false"},
		"a campus":                         {[]node.LocalNetwork{campus}, true, false, "[44.5.0.0/24] true"},
		"only IPv6":                        {[]node.LocalNetwork{onlyIPv6}, true, false, "[2a0e:9::/64] true"},
		"a campus and a home":              {[]node.LocalNetwork{campus, home}, true, false, "[44.5.0.0/24] false"},
		"an ordinary share":                {[]node.LocalNetwork{campus}, false, false, "[] false"},
		"an ordinary share, after joining": {[]node.LocalNetwork{campus}, false, true, "[44.5.0.0/24] true"},
		"no network":                       {nil, true, false, "[] false"},
	} {
		terms := NewTerms(Situation{}, nil, func() bool { return c.goesFar }, func() []node.LocalNetwork { return c.networks })
		share := report.Share{Scope: report.Scope{LANOnly: c.lanOnly}, Area: terms.Now().AreaHere()}
		if got := fmt.Sprint(terms.ListRefusedSubnets(share)); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
