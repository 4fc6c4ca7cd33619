package coord

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/members/lead"
)

// The only voter may leave if another member waits for its vote, which it gets first.
func TestTheOnlyVoterLeaves(t *testing.T) {
	for _, removed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) { onlyVoterLeaves(t, removed) })
	}
}

func onlyVoterLeaves(t *testing.T, removed bool) {
	w := newWorld(t, 2)
	id := w.createGroup(1)[0].ID()
	w.pin(0, id, "a")
	g := w.join(1, AsVoter)
	if err := w.peers[0].Client(id).Grant(t.Context(), w.peers[1].node.ID(), RoleAdmin); err != nil {
		t.Fatal(err)
	}
	plan, _, _, err := w.peers[0].Client(id).Plan(t.Context(), Proposal{Peer: w.peers[0].selfPeer()})
	if err != nil || plan.Unsafe != "" || plan.After.Voters != 1 {
		t.Errorf("the plan is %+v, %v, want that the other one votes", plan, err)
	}
	leave := w.peers[0].Client(id).Leave
	if removed {
		leave = func(ctx context.Context) error {
			return w.peers[1].Client(id).Remove(ctx, w.peers[0].node.ID())
		}
	}
	if err := leave(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.eventually("the other one leads", func() bool { n, err := g.activeNode(); return err == nil && n.Leads() })
	w.pin(1, id, "b")
	if !w.hasPins(g, "a", "b") {
		t.Error("pins were lost")
	}
}

// Each of two voters may leave.
func TestOneOfTwoVotersLeaves(t *testing.T) {
	for _, goes := range []int{0, 1} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 2)
			g := w.createGroup(1)[0]
			w.join(1, AsVoterAtOnce)
			w.eventually("both vote", func() bool { return len(w.voters(g)) == 2 })
			if err := w.peers[0].Client(g.ID()).Grant(t.Context(), w.peers[1].node.ID(), RoleAdmin); err != nil {
				t.Fatal(err)
			}
			if err := w.peers[goes].Client(g.ID()).Leave(t.Context()); err != nil {
				t.Fatal(err)
			}
			w.eventually("the other one leads alone", func() bool {
				n, err := w.groupOf(1 - goes).activeNode()
				return err == nil && n.Leads() && !n.HasOtherVoters()
			})
			w.pin(1-goes, g.ID(), "a")
		})
	}
}

// If the leader was the only admin and is lost, the group continues with the recovery key, and loses nothing.
func TestGroupWithoutAdminIsRecoveredWithKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 4)
		id := w.createGroup(3)[0].ID()
		w.pin(0, id, "a")
		w.peers[0].crash(t)
		leader := 0
		w.eventually("another one leads", func() bool {
			for _, i := range []int{1, 2} {
				if n, err := w.groupOf(i).activeNode(); err == nil && n.Leads() {
					leader = i
				}
			}
			return leader > 0
		})
		w.pin(1, id, "b")
		other := 3 - leader
		survey, err := w.peers[leader].Survey(t.Context(), id)
		if err != nil || !survey.NoAdmin {
			t.Errorf("survey: %+v, %v, want that there is no admin", survey, err)
		}
		if err := w.recover(leader, id, RecoverOptions{}); !errors.Is(err, ErrHasLeader) {
			t.Errorf("recover without the key: %v, want ErrHasLeader", err)
		}
		if err := w.recover(other, id, RecoverOptions{Key: w.recovery, Behind: true}); !errors.Is(err, ErrAhead) {
			t.Errorf("recover where the leader is not: %v, want ErrAhead", err)
		}
		if err := w.recover(leader, id, RecoverOptions{Key: w.recovery}); err != nil {
			t.Fatal(err)
		}
		w.pin(leader, id, "c")
		if !w.hasPins(w.groupOf(leader), "a", "b", "c") {
			t.Error("pins were lost")
		}
		cl := w.peers[leader].Client(id)
		token, err := cl.Invite(t.Context(), AsVoter, time.Hour)
		if err != nil {
			t.Fatalf("the one that went on is no admin: %v", err)
		}
		if _, err := w.peers[3].Join(t.Context(), token, "", MemberOptions{}); err != nil {
			t.Fatal(err)
		}
		all := []*Group{w.groupOf(leader), w.groupOf(other), w.groupOf(3)}
		w.eventually("all vote", func() bool { return len(w.voters(all[0])) == 3 })
		w.eventually("all states are equal", func() bool { return w.hashesAgree(all) })
		w.peers[0].start(t)
		w.eventually("who was gone knows that it is out", func() bool { return errors.Is(w.groupOf(0).groupFile().WhyInactive(), ErrRemoved) })
	})
}

// Removing an offline member does not make the group less safe.
func TestPlanOfOfflineMembers(t *testing.T) {
	member := func(p Peer, vote Vote, roles Roles) Member {
		return Member{Peer: p, Vote: vote, MayVote: true, Roles: roles}
	}
	all := []Member{member("a", Voter, RoleAdmin), member("b", Voter, RoleAdmin), member("c", Voter, 0), member("d", Learner, 0), member("e", Voter, 0), member("f", Voter, 0)}
	for _, tt := range []struct {
		what    string
		members []Member
		down    []Peer
		change  Proposal
		safe    bool
	}{
		{"a dead admin of two", all[:3], []Peer{"a"}, Proposal{Peer: "a"}, true},
		{"an admin that is replaced", all[:4], nil, Proposal{Peer: "a"}, true},
		{"its role", all[:3], []Peer{"a"}, Proposal{Peer: "a", Role: RoleAdmin}, true},
		{"a living admin of two", all[:3], nil, Proposal{Peer: "a"}, true},
		{"the role of a living one", all[:3], nil, Proposal{Peer: "a", Role: RoleAdmin}, false},
		{"the living admin beside a dead one", all[:4], []Peer{"b"}, Proposal{Peer: "a"}, false},
		{"one of two members", all[:2], nil, Proposal{Peer: "b"}, true},
		{"a dead voter of three", all[:3], []Peer{"c"}, Proposal{Peer: "c"}, true},
		{"a dead voter of three, for whom one waits", all[:4], []Peer{"c"}, Proposal{Peer: "c"}, true},
		{"a living one beside it", all[:3], []Peer{"c"}, Proposal{Peer: "b"}, false},
		{"a dead voter of five", all, []Peer{"c"}, Proposal{Peer: "c"}, true},
		{"a living voter of three", all[:3], nil, Proposal{Peer: "c"}, true},
		{"a living voter, for whom one waits", all[:4], nil, Proposal{Peer: "c"}, true},
	} {
		v := lead.View{Members: tt.members, Up: map[Peer]bool{}, Ready: map[Peer]bool{"d": true}, Leader: "a"}
		for _, m := range tt.members {
			v.Up[m.Peer] = !slices.Contains(tt.down, m.Peer)
			if m.Roles.Has(RoleAdmin) {
				v.Admins++
			}
		}
		if plan := lead.PlanFor(v, lead.Proposal(tt.change)); (plan.Unsafe == "") != tt.safe {
			t.Errorf("%s: unsafe %q, want it safe: %v", tt.what, plan.Unsafe, tt.safe)
		}
	}
}

func TestStartForgetsOnlyAGroupThatThisPeerHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		id := w.createGroup(1)[0].ID()
		const leaver, expelled = 1, 2
		w.join(leaver, AsStorage)
		removed := w.join(expelled, AsStorage)
		if err := errors.Join(w.peers[leaver].Client(id).Leave(t.Context()), w.peers[0].Client(id).Remove(t.Context(), w.peers[expelled].n.ID())); err != nil {
			t.Fatal(err)
		}
		w.eventually("it knows of its removal", func() bool { return removed.groupFile().Removed != nil })

		for peer, want := range map[int]int{leaver: 0, expelled: 1} {
			w.peers[peer].crash(t)
			w.peers[peer].start(t)
			if got := len(w.peers[peer].Groups()); got != want {
				t.Errorf("after a restart, peer %d has %d groups, want %d", peer, got, want)
			}
		}
	})
}

func TestNewAdminKeepsMembersThatAreOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const admin, sleeper = 0, 4
		w := newWorld(t, 5)
		id := w.createGroup(5)[0].ID()
		w.pin(admin, id, "a")
		w.peers[admin].crash(t)
		w.peers[sleeper].crash(t)
		leader := 0
		w.eventually("another one leads", func() bool {
			for i := admin + 1; i < sleeper; i++ {
				if n, err := w.groupOf(i).activeNode(); err == nil && n.Leads() {
					leader = i
				}
			}
			return leader > 0
		})
		w.pin(leader, id, "after the election") // a new leader's first entries would change what the survey has shown
		synctest.Wait()

		if err := w.recover(leader, id, RecoverOptions{Key: w.recovery}); err != nil {
			t.Fatal(err)
		}
		w.pin(leader, id, "b")

		w.peers[admin].start(t)
		w.peers[sleeper].start(t)
		w.eventually("the sleeper has caught up", func() bool { return w.hashesAgree([]*Group{w.groupOf(leader), w.groupOf(sleeper)}) })
		w.pin(sleeper, id, "c")
		w.eventually("the admin is out", func() bool { return errors.Is(w.groupOf(admin).groupFile().WhyInactive(), ErrRemoved) })
	})
}

func TestRecoveryExcludesNobodyWhomItsQuestionDidNotName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		id := w.createGroup(3)[0].ID()
		w.peers[0].crash(t)
		leader := 0
		w.eventually("another one leads", func() bool {
			for i := 1; i < 3; i++ {
				if n, err := w.groupOf(i).activeNode(); err == nil && n.Leads() {
					leader = i
				}
			}
			return leader > 0
		})
		shown, err := w.peers[leader].Survey(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}

		w.peers[3-leader].crash(t)
		w.awaitNoLeader(leader, id)
		if _, err := w.peers[leader].Recover(t.Context(), id, RecoverOptions{Key: w.recovery, Seen: shown.Members[0]}); !errors.Is(err, ErrMoved) {
			t.Errorf("Recover = %v, want ErrMoved", err)
		}
	})
}
