package groups

import (
	"reflect"
	"testing"

	"github.com/p2pshare/p2pshare/coord"
)

func TestRescueNamesWhatIsMissing(t *testing.T) {
	members := []GroupMember{
		{Peer: "self", Vote: coord.Voter, Up: true},
		{Peer: "admin", Vote: coord.Voter, Roles: coord.RoleAdmin},
		{Peer: "voter", Vote: coord.Voter},
		{Peer: "storage", Vote: coord.Learner},
	}
	voters := []coord.Peer{"admin", "voter"}
	const command = "p2pshare group recover --group home"

	for name, c := range map[string]struct {
		group GroupStatus
		want  *Rescue
	}{
		"no majority":   {GroupStatus{VotersUp: 1}, &Rescue{Start: voters, Command: command + " --key FILE", NeedsKey: true}},
		"for an admin":  {GroupStatus{VotersUp: 1, CanInvite: true}, &Rescue{Start: voters, Command: command}},
		"no admin":      {GroupStatus{VotersUp: 2, Leader: "self", NoAdmin: true}, &Rescue{Start: voters[:1], Command: command + " --key FILE", NeedsKey: true, RunOn: "self"}},
		"a majority":    {GroupStatus{VotersUp: 2, Leader: "self"}, nil},
		"an election":   {GroupStatus{VotersUp: 2}, nil},
		"led elsewhere": {GroupStatus{VotersUp: 1, LedElsewhere: true}, nil},
		"a follower":    {GroupStatus{VotersUp: 1, Follows: true}, nil},
	} {
		g := c.group
		g.Group = "home"
		g.Voters = 3
		g.Members = members
		g.Findings = judgeGroup(&g, weakPins{})

		if got := planRescue(&g); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
