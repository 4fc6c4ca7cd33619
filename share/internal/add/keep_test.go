package add

import (
	"reflect"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestKeepRestrictions(t *testing.T) {
	// Peers after the first are stored as text, so they need valid IDs.
	bob, _ := peer.Decode("12D3KooWFjzS6epMbrroYwsvcZKy4DqbKzmmDqBogU8h4D35tQuW")
	ann, cat := peer.ID("ann"), peer.ID("cat")
	only := func(people ...peer.ID) report.Scope { return report.Scope{}.LimitTo(people...) }
	hidden := report.Scope{LANOnly: true, Unlisted: true, ByLink: true}
	noon, night := time.Unix(12*3600, 0), time.Unix(23*3600, 0)
	type options = Options
	for _, x := range []struct {
		name             string
		old              Earlier
		asked            options
		mayReplacePeople bool
		want             options
		kept             report.KeptRestrictions
	}{
		{"no restriction", Earlier{IsRecorded: true}, options{}, false, options{}, report.KeptRestrictions{}},
		{"narrower", Earlier{Scope: only(ann, bob)}, options{Scope: only(bob)}, false, options{Scope: only(bob)}, report.KeptRestrictions{}},
		{"everybody", Earlier{Scope: only(ann)}, options{}, true, options{Scope: only(ann)}, report.KeptRestrictions{Scope: new(only(ann))}},
		{"one in common", Earlier{Scope: only(ann, bob)}, options{Scope: only(cat, bob)}, false, options{Scope: only(bob)}, report.KeptRestrictions{Scope: new(only(ann, bob))}},
		{"none in common", Earlier{Scope: only(ann)}, options{Scope: only(cat)}, false, options{Scope: only(ann)}, report.KeptRestrictions{Scope: new(only(ann))}},
		{"other people", Earlier{Scope: only(ann)}, options{Scope: only(cat)}, true, options{Scope: only(cat)}, report.KeptRestrictions{}},
		{"other people, still nearby", Earlier{Scope: hidden.LimitTo(ann)}, options{Scope: only(cat)}, true,
			options{Scope: hidden.LimitTo(cat)}, report.KeptRestrictions{Scope: new(hidden.LimitTo(cat))}},
		{"unlisted and nearby", Earlier{Scope: hidden}, options{}, false, options{Scope: hidden}, report.KeptRestrictions{Scope: &hidden}},
		{"a closed network", Earlier{IsRecorded: true, HeldBack: "club"}, options{}, false, options{HeldBack: "club"}, report.KeptRestrictions{OtherNetwork: true}},
		{"no record of the network", Earlier{}, options{HeldBack: "club"}, false, options{HeldBack: "club"}, report.KeptRestrictions{}},
		{"no end", Earlier{IsRecorded: true, Until: noon}, options{}, false, options{Term: report.Term{Until: noon}}, report.KeptRestrictions{Until: noon}},
		{"a typed end", Earlier{IsRecorded: true, Until: noon}, options{Term: report.Term{Until: night}}, false, options{Term: report.Term{Until: night}}, report.KeptRestrictions{}},
		{"more patterns", Earlier{IsRecorded: true, Exclude: []string{"a"}}, options{Exclude: []string{"b", "a"}}, false, options{Exclude: []string{"b", "a"}}, report.KeptRestrictions{}},
		{"other patterns", Earlier{IsRecorded: true, Exclude: []string{"a", "b"}}, options{Exclude: []string{"c", "b"}}, false,
			options{Exclude: []string{"a", "b", "c"}}, report.KeptRestrictions{Exclude: []string{"a", "b"}}},
	} {
		got, kept := KeepRestrictions(x.old, x.asked, x.mayReplacePeople)
		if !reflect.DeepEqual(got, x.want) || !reflect.DeepEqual(kept, x.kept) {
			t.Errorf("%s: KeepRestrictions = %+v, %+v; want %+v, %+v", x.name, got, kept, x.want, x.kept)
		}
	}
}
