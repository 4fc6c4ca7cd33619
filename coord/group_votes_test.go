package coord

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// expectVoters waits until a peer sees exactly these voters, and checks that they stay.
func (w *world) expectVoters(at int, want ...int) {
	w.t.Helper()
	var peers []Peer
	for _, i := range want {
		peers = append(peers, w.peers[i].selfPeer())
	}
	slices.Sort(peers)
	agree := func() bool { return slices.Equal(slices.Sorted(slices.Values(w.voters(w.groupOf(at)))), peers) }

	w.eventually("the expected members vote", agree)
	for range 20 {
		time.Sleep(time.Second)
		if !agree() {
			w.t.Fatalf("the voters have changed to %v, want %v", w.voters(w.groupOf(at)), peers)
		}
	}
}

func (w *world) mustChange(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// passLeadTo makes a peer the leader.
func (w *world) passLeadTo(groups []*Group, want int) {
	w.t.Helper()
	w.eventually("the chosen member leads", func() bool {
		now := w.leader(groups)
		if now >= 0 && now != want {
			n, _ := groups[now].activeNode()
			n.TransferLeadershipToAny(w.t.Context()) // the next round tries again
		}
		return now == want
	})
}

func TestAdminVotesAloneAfterTheLossOfAThirdVoter(t *testing.T) {
	for _, how := range []string{"leave", "remove", "revoke"} {
		for leader := range 3 {
			synctest.Test(t, func(t *testing.T) {
				t.Logf("%s, while peer %d leads", how, leader)
				w := newWorld(t, 4)
				groups := w.createGroup(3)
				id := groups[0].ID()
				w.passLeadTo(groups, leader)

				admin := w.peers[0].Client(id)
				plan, _, _, err := admin.Plan(t.Context(), Proposal{Peer: w.peers[2].selfPeer(), Vote: how == "revoke"})
				if err != nil || plan.Unsafe != "" || plan.After != (Quorum{Voters: 1, Up: 1}) || plan.NewLeader != (leader != 0) {
					t.Errorf("Plan = %+v, %v, want a safe change to one voter", plan, err)
				}

				switch how {
				case "leave":
					w.mustChange(w.peers[2].Client(id).Leave(t.Context()))
				case "remove":
					w.mustChange(admin.Remove(t.Context(), w.peers[2].n.ID()))
				case "revoke":
					w.mustChange(admin.RevokeVote(t.Context(), w.peers[2].n.ID()))
				}
				w.expectVoters(0, 0)

				w.isolate(1, true)
				w.pin(0, id, "a")
				w.isolate(1, false)
				w.join(3, AsVoter)
				w.expectVoters(0, 0, 1, 3)
			})
		}
	}
}

func TestOfflineVoterOfFourGivesUpItsVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 5)
		id := w.createGroup(5)[0].ID()
		w.peers[1].crash(t)
		w.mustChange(w.peers[4].Client(id).Leave(t.Context()))
		w.expectVoters(0, 0, 2, 3)
	})
}

func TestOfflineAdminKeepsItsVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		groups := w.createGroup(3)
		w.passLeadTo(groups, 1)
		w.peers[0].crash(t)
		w.mustChange(w.peers[2].Client(groups[0].ID()).Leave(t.Context()))
		w.expectVoters(1, 0, 1)

		w.peers[0].start(t)
		w.expectVoters(0, 0)
	})
}

func TestFounderStoresWithoutItsVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		id := w.createGroup(3)[0].ID()
		founder := w.peers[0].Client(id)
		w.mustChange(founder.Grant(t.Context(), w.peers[1].n.ID(), RoleAdmin))
		w.mustChange(founder.Revoke(t.Context(), w.peers[0].n.ID(), RoleAdmin))
		w.mustChange(w.peers[2].Client(id).Leave(t.Context()))

		w.expectVoters(1, 1)
		if got := w.rolesOf(w.groupOf(1), w.peers[0].selfPeer()); !got.Has(RoleStorage | RoleWriter) {
			t.Errorf("the founder has the roles %s, want storage and writer", got)
		}
	})
}

func TestForcedVoteLastsUntilAMemberLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		id := w.createGroup(1)[0].ID()
		w.join(2, AsReader)
		w.mustChange(w.peers[2].Client(id).Leave(t.Context()))
		w.join(1, AsVoterAtOnce)
		w.expectVoters(0, 0, 1)

		w.join(2, AsVoter)
		w.expectVoters(0, 0, 1, 2)
		w.mustChange(w.peers[2].Client(id).Leave(t.Context()))
		w.expectVoters(0, 0)
	})
}

func TestVotersThatLoseTheirVotesAtOnceLeaveOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		id := w.createGroup(3)[0].ID()
		admin := w.peers[0].Client(id)
		revoked := make(chan error)
		for _, i := range []int{0, 2} {
			go func() { revoked <- admin.RevokeVote(t.Context(), w.peers[i].n.ID()) }()
		}
		for range 2 {
			if err := <-revoked; err != nil {
				t.Error(err)
			}
		}
		w.expectVoters(1, 1)
		w.pin(1, id, "a")
	})
}
