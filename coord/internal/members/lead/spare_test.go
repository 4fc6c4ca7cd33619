package lead

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
)

func TestPlanNamesTheSpareVoter(t *testing.T) {
	set := func(names string) map[pinset.Peer]bool {
		all := map[pinset.Peer]bool{}
		for _, name := range names {
			all[pinset.Peer(name)] = true
		}
		return all
	}
	for _, c := range []struct {
		name           string
		members        string // a leads, and the last one is removed
		admins, behind string
		voters         int
		warning        string
	}{
		{name: "three", members: "VVV", admins: "a", voters: 1, warning: "b gives up"},
		{name: "the leader is no admin", members: "VVV", admins: "b", voters: 1, warning: "a gives up"},
		{name: "two admins", members: "VVV", admins: "ab", voters: 1, warning: "b gives up"},
		{name: "the admin is behind", members: "VVV", admins: "b", behind: "b", voters: 2},
		{name: "one of two admins is behind", members: "VVV", admins: "ab", behind: "b", voters: 1, warning: "b gives up"},
		{name: "the admin is offline", members: "VvV", admins: "b", voters: 2},
		{name: "five", members: "VVVVV", admins: "a", voters: 3, warning: "d gives up"},
		{name: "one of five is behind", members: "VVVVV", admins: "a", behind: "b", voters: 3, warning: "b gives up"},
		{name: "the admin of five is offline", members: "VvVVV", admins: "b", voters: 3, warning: "d gives up"},
		{name: "a learner catches up", members: "VVwV", admins: "a", voters: 2},
	} {
		v := View{Leader: "a", Admins: len(c.admins), Behind: set(c.behind)}
		v.Members, v.Up = membersOf(c.members)
		for i, m := range v.Members {
			if set(c.admins)[m.Peer] {
				v.Members[i].Roles |= pinset.RoleAdmin
			}
		}

		p := PlanFor(v, Proposal{Peer: v.Members[len(v.Members)-1].Peer})
		if p.After.Voters != c.voters || !strings.Contains(strings.Join(p.Warnings, "\n"), c.warning) {
			t.Errorf("%s: %d voters, warnings %q; want %d, %q", c.name, p.After.Voters, p.Warnings, c.voters, c.warning)
		}
	}
}
