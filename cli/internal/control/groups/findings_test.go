package groups

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/findingtest"
	"github.com/p2pshare/p2pshare/coord"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

func TestGroupIsAsHealthyAsItsWorstPart(t *testing.T) {
	alone := GroupStatus{Group: "a", Leader: "x", Voters: 1, VotersUp: 1}
	one := []weakPin{{"thesis.pdf", sharereport.Sentencef("start a member")}}
	for name, c := range map[string]struct {
		group GroupStatus
		pins  weakPins
		want  api.FindingState
	}{
		"group":          {GroupStatus{Group: "a", Leader: "x", Voters: 3, VotersUp: 3, CanLose: 1}, weakPins{}, api.OK},
		"group of one":   {GroupStatus{Group: "a", Leader: "x", Voters: 1, VotersUp: 1}, weakPins{}, api.OK},
		"one down":       {GroupStatus{Group: "a", Leader: "x", Voters: 3, VotersUp: 2}, weakPins{}, api.Warn},
		"a full disk":    {GroupStatus{Group: "a", Leader: "x", Voters: 3, VotersUp: 3, CanLose: 1, Members: []GroupMember{{Peer: "y", DiskFull: true}}}, weakPins{}, api.Warn},
		"a bad disk":     {GroupStatus{Group: "a", Leader: "x", Voters: 3, VotersUp: 3, CanLose: 1, Members: []GroupMember{{Peer: "x"}, {Peer: "y", DiskBroken: true}}}, weakPins{}, api.Warn},
		"no admin":       {GroupStatus{Group: "a", Leader: "x", Voters: 3, VotersUp: 3, CanLose: 1, NoAdmin: true}, weakPins{}, api.Warn},
		"no leader":      {GroupStatus{Group: "a", Voters: 3, VotersUp: 1}, weakPins{}, api.Fail},
		"an election":    {GroupStatus{Group: "a", Voters: 3, VotersUp: 3}, weakPins{}, api.Fail},
		"led elsewhere":  {GroupStatus{Group: "a", Voters: 3, VotersUp: 3, LedElsewhere: true}, weakPins{}, api.Fail},
		"unreachable":    {GroupStatus{Group: "a", Unreachable: true}, weakPins{}, api.Fail},
		"a problem":      {GroupStatus{Group: "a", Problem: "bad disk", ProblemKey: "group_halted"}, weakPins{}, api.Fail},
		"a lost pin":     {alone, weakPins{lost: one}, api.Fail},
		"too few copies": {alone, weakPins{short: one}, api.Warn},
		"pins unknown":   {alone, weakPins{isUnknown: true}, api.Warn},
	} {
		all := judgeGroup(&c.group, c.pins)
		f := all[0]
		findingtest.CheckKey(t, f)
		if len(all) != 1 || f.State != c.want || (f.Remedy == "") != (c.want == api.OK) {
			t.Errorf("%s: %+v, want one finding that is %s, with a remedy for a problem", name, all, c.want)
		}
		if strings.Contains(f.Message, "same identity") != c.group.LedElsewhere {
			t.Errorf("%s: %q: only a member that its leader does not contact may be a clone", name, f.Message)
		}
		if strings.Contains(f.Remedy, "identity.key") {
			t.Errorf("%s: %q, although no twin was seen", name, f.Remedy)
		}
	}
}

func TestWarningsKeepTheirMembers(t *testing.T) {
	const nas = "12D3KooWGao1MmQGD67A1z3MZaVSuWeHeCZvw4gxmRHKkXhj76C5"
	g := GroupStatus{Leader: nas, Voters: 1, VotersUp: 1, Members: []GroupMember{{Peer: nas, DiskFull: true}}}
	remedy, _ := coord.SuggestRemedy(coord.Pin{}, coord.PinHealth{DiskFull: nas}, false)
	findings := judgeGroup(&g, weakPins{short: []weakPin{{"thesis.pdf", remedy}}})
	if len(findings) != 2 || len(g.Warnings) != 2 {
		t.Fatalf("findings %+v, warnings %q; want two of each", findings, g.Warnings)
	}
	for i, f := range findings {
		s := g.Sentences.Find(g.Warnings[i])
		if s.IsPlain() || s.String() != f.Message+"; "+f.Remedy {
			t.Errorf("the warning for %+v is %#v, want the same words, with the member as a value", f, s)
		}
	}
}

func TestSecondVoterIsARiskFromTheMomentItJoins(t *testing.T) {
	for name, c := range map[string]struct {
		second   coord.Member
		isOnline bool
		remedy   string
	}{
		"catches up":        {coord.Member{MayVote: true, AtOnce: true}, true, "add a third member"},
		"votes":             {coord.Member{Vote: coord.Voter}, true, "add a third member"},
		"is offline":        {coord.Member{Vote: coord.Voter}, false, "start the offline members"},
		"waits for a third": {coord.Member{MayVote: true}, true, ""},
		"only stores":       {coord.Member{}, true, ""},
	} {
		c.second.Peer = "bob"
		answered := map[coord.Peer]coord.Status{"ann": {}}
		if c.isOnline {
			answered["bob"] = coord.Status{KeepsVotersOdd: true, PromotesFirst: true}
		}
		g := GroupStatus{Leader: "ann"}
		g.addMembers([]coord.Member{{Peer: "ann", Vote: coord.Voter}, c.second}, answered, "ann", false)
		f := judgeGroup(&g, weakPins{})[0]
		if !strings.HasPrefix(f.Remedy, c.remedy) || (f.State == api.OK) != (c.remedy == "") {
			t.Errorf("the second member %s: %+v, want the remedy %q", name, f, c.remedy)
		}
	}
}

func TestMemberWithoutAnAbilityIsToldToUpdate(t *testing.T) {
	g := GroupStatus{Leader: "ann"}
	members := []coord.Member{{Peer: "ann", Vote: coord.Voter}, {Peer: "bob"}, {Peer: "nas"}, {Peer: "off"}}
	current := coord.Status{KeepsVotersOdd: true, PromotesFirst: true}
	g.addMembers(members, map[coord.Peer]coord.Status{"ann": current, "bob": current, "nas": {KeepsVotersOdd: true}}, "ann", false)

	all := judgeGroup(&g, weakPins{})
	findingtest.CheckKey(t, all[0])
	if len(all) != 1 || !strings.HasPrefix(all[0].Message, "nas needs an update") {
		t.Errorf("findings %+v, want only that nas needs an update", all)
	}
}
