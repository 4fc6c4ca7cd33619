package lead

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/report"
)

// membersOf returns a member for each letter: V is a voter, v an offline voter, W a learner that waits for
// its vote, w one that is not up to date, L another learner. Their names are a, b, c and so on.
func membersOf(letters string) (list []report.Member, up map[pinset.Peer]bool) {
	up = map[pinset.Peer]bool{}
	for i, l := range letters {
		m := report.Member{Peer: pinset.Peer(string(rune('a' + i))), Vote: pinset.Learner, Roles: pinset.RoleReader, Index: uint64(i)}
		switch l {
		case 'V', 'v':
			m.Vote = pinset.Voter
			m.MayVote = true
		case 'W', 'w':
			m.MayVote = true
		}
		up[m.Peer] = l != 'v'
		list = append(list, m)
	}
	return list, up
}

func TestPlanWarnsOfRisks(t *testing.T) {
	for _, c := range []struct {
		name     string
		members  string // a is the leader and an admin
		admins   string
		change   Proposal
		after    report.Quorum
		canLose  int
		leader   bool
		unsafe   string // part of Plan.Unsafe
		warnings string // parts of Plan.Warnings
	}{
		{"a live voter of three", "VVV", "ab", Proposal{Peer: "c"}, report.Quorum{Voters: 1, Up: 1}, 0, false, "", "gives up its vote"},
		{"a dead voter of three", "VVv", "ab", Proposal{Peer: "c"}, report.Quorum{Voters: 1, Up: 1}, 0, false, "", "fewer than 3"},
		{"the last live one beside a dead one", "VVv", "ac", Proposal{Peer: "b"}, report.Quorum{Voters: 2, Up: 1}, 0, false, "1 of 2 voters would be up, and it takes 2", "voter c is down now"},
		{"a live voter of three, whose vote another gets", "VVVW", "ab", Proposal{Peer: "c"}, report.Quorum{Voters: 3, Up: 3}, 1, false, "", ""},
		{"a live voter of three, before the other has caught up", "VVVw", "ab", Proposal{Peer: "c"}, report.Quorum{Voters: 2, Up: 2}, 0, false, "", "2 voters survive no more failures than 1"},
		{"a dead voter of three, whose vote another gets", "VVvW", "ab", Proposal{Peer: "c"}, report.Quorum{Voters: 3, Up: 3}, 1, false, "", ""},
		{"a live voter of five", "VVVVV", "ab", Proposal{Peer: "e"}, report.Quorum{Voters: 3, Up: 3}, 1, false, "", "gives up its vote"},
		{"a live voter beside a dead one, whose vote another gets", "VvVW", "ab", Proposal{Peer: "c"}, report.Quorum{Voters: 3, Up: 2}, 0, false, "", "voter b is down now"},
		{"one of two", "VV", "ac", Proposal{Peer: "b"}, report.Quorum{Voters: 1, Up: 1}, 0, false, "", "fewer than 3"},
		{"the last member", "V", "a", Proposal{Peer: "a"}, report.Quorum{}, 0, false, "", ""},
		{"the only one", "VL", "bc", Proposal{Peer: "a"}, report.Quorum{Voters: 0, Up: 0}, 0, false, "no voter would be left", ""},
		{"the leader", "VVVVV", "bcd", Proposal{Peer: "a"}, report.Quorum{Voters: 3, Up: 3}, 1, true, "", ""},
		{"a learner", "VVVL", "ab", Proposal{Peer: "d"}, report.Quorum{Voters: 3, Up: 3}, 1, false, "", ""},
		{"no member", "VVV", "ab", Proposal{Peer: "x"}, report.Quorum{Voters: 3, Up: 3}, 1, false, "", "not a member"},
		{"one of two admins", "VVVL", "ad", Proposal{Peer: "d"}, report.Quorum{Voters: 3, Up: 3}, 1, false, "one admin would be left", ""},
		{"the role of one of two admins", "VVV", "ab", Proposal{Peer: "b", Role: pinset.RoleAdmin}, report.Quorum{Voters: 3, Up: 3}, 1, false, "one admin would be left", ""},
		{"the role of the last admin", "VVV", "a", Proposal{Peer: "a", Role: pinset.RoleAdmin}, report.Quorum{Voters: 3, Up: 3}, 1, false, "without an admin", ""},
		{"another role", "VVV", "ab", Proposal{Peer: "b", Role: pinset.RoleWriter}, report.Quorum{Voters: 3, Up: 3}, 1, false, "", ""},
		{"a second voter", "V", "a", Proposal{Admit: pinset.AsVoter}, report.Quorum{Voters: 1, Up: 1}, 0, false, "", "gets its vote when one more voter is invited"},
		{"a second voter at once", "V", "a", Proposal{Admit: pinset.AsVoterAtOnce}, report.Quorum{Voters: 2, Up: 2}, 0, false, "", "2 voters survive no more failures than 1"},
		{"a third voter", "VW", "a", Proposal{Admit: pinset.AsVoter}, report.Quorum{Voters: 3, Up: 3}, 1, false, "", ""},
		{"a sixth voter", "VVVVV", "ab", Proposal{Admit: pinset.AsVoter}, report.Quorum{Voters: 5, Up: 5}, 2, false, "", "takes no more"},
		{"a reader", "VVV", "ab", Proposal{Admit: pinset.AsReader}, report.Quorum{Voters: 3, Up: 3}, 1, false, "", ""},
	} {
		v := View{Leader: "a", Admins: len(c.admins)}
		v.Members, v.Up = membersOf(c.members)
		v.Ready = map[pinset.Peer]bool{}
		for i, l := range c.members {
			v.Ready[v.Members[i].Peer] = l == 'W'
		}
		for i, m := range v.Members {
			if strings.Contains(c.admins, string(m.Peer)) {
				v.Members[i].Roles |= pinset.RoleAdmin
			}
		}
		p := PlanFor(v, c.change)
		if p.After != c.after || p.After.CanLose() != c.canLose || p.NewLeader != c.leader {
			t.Errorf("%s: after %+v, %d may fail, new leader %v; want %+v, %d, %v", c.name, p.After, p.After.CanLose(), p.NewLeader, c.after, c.canLose, c.leader)
		}
		if (p.Unsafe == "") != (c.unsafe == "") || !strings.Contains(p.Unsafe, c.unsafe) {
			t.Errorf("%s: unsafe %q, want %q", c.name, p.Unsafe, c.unsafe)
		}
		if all := strings.Join(p.Warnings, "\n"); !strings.Contains(all, c.warnings) {
			t.Errorf("%s: warnings %q, want %q", c.name, all, c.warnings)
		}
	}
}

func TestNewVotesKeepTheCountOdd(t *testing.T) {
	for _, c := range []struct {
		members string
		atOnce  []pinset.Peer
		want    string
	}{
		{"VW", nil, ""}, {"VWW", nil, "bc"}, {"VWWW", nil, "bc"}, {"VVW", nil, "c"}, {"VVVW", nil, ""},
		{"VVVWW", nil, "de"}, {"VVVVVW", nil, ""}, {"VL", nil, ""},
		{"VW", []pinset.Peer{"b"}, "b"}, {"VWW", []pinset.Peer{"c"}, "cb"}, {"VVVW", []pinset.Peer{"d"}, "d"},
		{"VVVWW", []pinset.Peer{"e"}, "ed"}, {"VVVVVW", []pinset.Peer{"f"}, ""}, {"VVWW", []pinset.Peer{"c"}, "c"},
		{"VVWW", []pinset.Peer{"c", "d"}, "cd"},
	} {
		list, _ := membersOf(c.members)
		var members []pinset.Member
		steady := map[pinset.Peer]time.Time{}
		atOnce := map[pinset.Peer]bool{}
		now := time.Now()
		for _, m := range list {
			members = append(members, pinset.Member{Peer: m.Peer, Vote: m.Vote, MayVote: m.MayVote})
			steady[m.Peer] = now.Add(-SteadyFor)
			atOnce[m.Peer] = slices.Contains(c.atOnce, m.Peer)
		}
		got := ""
		for _, p := range learnersToPromote(members, atOnce, steady, now) {
			got += string(p)
		}
		if got != c.want {
			t.Errorf("learnersToPromote(%s, at once %v) = %q, want %q", c.members, c.atOnce, got, c.want)
		}
	}
}

func TestWaitingExplainsMissingVote(t *testing.T) {
	for _, c := range []struct{ members, want string }{
		{"VV", ""}, {"VL", ""}, {"VW", "until one more voter is invited"}, {"VVW", "until it has caught up"},
		{"VWW", "until it has caught up"}, {"VVVVVW", "takes no more"},
	} {
		members, _ := membersOf(c.members)
		got := ExplainWaiting(members, members[len(members)-1])
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("Waiting(%s) = %q, want %q", c.members, got, c.want)
		}
	}
}

func TestPlanIsUnsafeIfAnOutdatedMemberMayLead(t *testing.T) {
	for outdated, isUnsafe := range map[pinset.Peer]bool{"a": true, "b": true, "c": false, "d": false} {
		v := View{Leader: "a", Admins: 2, Ready: map[pinset.Peer]bool{"d": true}, Outdated: map[pinset.Peer]bool{outdated: true}}
		v.Members, v.Up = membersOf("VVVW")

		p := PlanFor(v, Proposal{Peer: "c"})
		if strings.Contains(p.Unsafe, "needs an update") != isUnsafe {
			t.Errorf("removing c while %s is outdated: unsafe %q, want an update to be needed: %t", outdated, p.Unsafe, isUnsafe)
		}
	}
}
