package access

import (
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestAskerSeesOnlySharesForIt(t *testing.T) {
	yes := func() bool { return true }
	paused := NewTerms(Situation{IsPaused: true}, nil, yes, func() []node.LocalNetwork { return nil })
	scopes := map[string]report.Scope{
		"public":  {},
		"lan":     {LANOnly: true},
		"bob":     {To: "bob"},
		"bob-lan": {To: "bob", LANOnly: true},
	}
	for name, c := range map[string]struct {
		asker Asker
		sees  string
	}{
		"a far stranger":           {Asker{ID: "eve", Via: node.ViaDirect}, "public"},
		"a neighbor":               {Asker{ID: "eve", Via: node.ViaLAN}, "public lan"},
		"behind a port proxy":      {Asker{ID: "eve", Via: node.ViaLAN, isProxied: yes}, "public"},
		"bob through a relay":      {Asker{ID: "bob", Via: node.ViaRelay}, "public bob"},
		"bob as a neighbor":        {Asker{ID: "bob", Via: node.ViaLAN}, "public lan bob bob-lan"},
		"bob behind a port proxy":  {Asker{ID: "bob", Via: node.ViaLAN, isProxied: yes}, "public bob"},
		"an outsider":              {Asker{ID: "eve", Via: node.ViaLAN, IsOutsider: true}, ""},
		"bob as an outsider":       {Asker{ID: "bob", Via: node.ViaDirect, IsOutsider: true}, "bob"},
		"paused":                   {Asker{ID: "bob", Via: node.ViaLAN, terms: paused}.ByID(), ""},
		"paused, a member by name": {Asker{ID: "eve", Via: node.ViaDirect, terms: paused, isMember: yes}, ""},
		"paused, a member by ID":   {Asker{ID: "eve", Via: node.ViaDirect, terms: paused, isMember: yes}.ByID(), "public"},
	} {
		for share, scope := range scopes {
			want := slices.Contains(strings.Fields(c.sees), share)
			allowed := c.asker.Allows(catalog.Record{Share: report.Share{Scope: scope}})
			listed := slices.Contains(c.asker.Audiences(), catalog.Audience{LAN: scope.LANOnly, To: scope.To})
			if allowed != want || listed != want {
				t.Errorf("%s: the share %q is allowed: %v, listed: %v, want %v", name, share, allowed, listed, want)
			}
		}
	}
}
