package coord

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/node/kit/testset"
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
	testset.Slow(t)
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
				if how == "revoke" {
					w.expectVoters(0, 0)
					w.mustChange(admin.GrantVote(t.Context(), w.peers[3].n.ID()))
				}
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

func TestSuccessorVotesBeforeAVoterGoes(t *testing.T) {
	testset.Slow(t)
	for _, how := range []string{"leave", "remove", "revoke"} {
		for _, leader := range []int{0, 2} {
			synctest.Test(t, func(t *testing.T) {
				t.Logf("%s, while peer %d leads", how, leader)
				w := newWorld(t, 4)
				groups := w.createGroup(3)
				id := groups[0].ID()
				w.passLeadTo(groups, leader)
				w.join(3, AsVoter)
				w.peers[1].crash(t)

				switch how {
				case "leave":
					w.mustChange(w.peers[2].Client(id).Leave(t.Context()))
				case "remove":
					w.mustChange(w.peers[0].Client(id).Remove(t.Context(), w.peers[2].n.ID()))
				case "revoke":
					w.mustChange(w.peers[0].Client(id).RevokeVote(t.Context(), w.peers[2].n.ID()))
				}
				w.expectVoters(0, 0, 1, 3)
				w.pin(3, id, "a")
			})
		}
	}
}

func TestLeaderKeepsTheMajorityIfThePlanIsOutdated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 4)
		groups := w.createGroup(3)
		id := groups[0].ID()
		w.passLeadTo(groups, 0)
		w.join(3, AsVoter)
		w.peers[1].crash(t)
		w.peers[3].crash(t)

		cl := w.peers[2].Client(id)
		cl.KeepMajority()
		if err := cl.Leave(t.Context()); !errors.Is(err, ErrConflict) {
			t.Errorf("Leave = %v, want ErrConflict", err)
		}
		w.expectVoters(0, 0, 1, 2)
	})
}

func TestOneVoterLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ann, nas, kid, gran, newNAS = 0, 1, 2, 3, 4
		w := newWorld(t, 5)
		id := w.createGroup(1)[0].ID()
		admin := w.peers[ann].Client(id)
		w.join(nas, AsVoter)
		w.mustChange(admin.RevokeVote(t.Context(), w.peers[ann].n.ID()))
		w.join(kid, AsVoter)
		w.join(gran, AsVoter)
		w.expectVoters(ann, nas)

		w.mustChange(admin.Remove(t.Context(), w.peers[gran].n.ID()))
		w.join(newNAS, AsVoter)
		w.expectVoters(ann, nas)

		w.mustChange(w.peers[nas].Client(id).Leave(t.Context()))
		w.join(gran, AsVoter)
		w.expectVoters(ann, newNAS)

		w.mustChange(admin.GrantVote(t.Context(), w.peers[kid].n.ID()))
		w.expectVoters(ann, newNAS, kid, gran)
	})
}

func TestRemovalAndRecoveryDoNotKeepOneVoter(t *testing.T) {
	testset.Slow(t)
	for _, how := range []string{"remove", "recover"} {
		synctest.Test(t, func(t *testing.T) {
			t.Log(how)
			w := newWorld(t, 6)
			id := w.createGroup(3)[0].ID()
			admin := w.peers[0].Client(id)
			w.join(3, AsVoter)
			w.mustChange(admin.RevokeVote(t.Context(), w.peers[3].n.ID()))
			w.expectVoters(0, 0, 1, 2)

			if how == "remove" {
				w.mustChange(admin.Remove(t.Context(), w.peers[1].n.ID()))
				w.expectVoters(0, 0)
				w.mustChange(admin.Remove(t.Context(), w.peers[2].n.ID()))
			} else {
				w.peers[1].crash(t)
				w.peers[2].crash(t)
				time.Sleep(10 * time.Second)
				survey, err := w.peers[0].Survey(t.Context(), id)
				w.mustChange(err)
				_, err = w.peers[0].Recover(t.Context(), id, RecoverOptions{Seen: survey.Members[0], Behind: true})
				w.mustChange(err)
			}

			w.join(4, AsVoter)
			w.join(5, AsVoter)
			w.expectVoters(0, 0, 4, 5)
		})
	}
}

func TestSleeperFollowsAVoterThatHasReplacedTheOnlyOne(t *testing.T) {
	testset.Slow(t)
	for _, witness := range []string{"an admin", "most members"} {
		synctest.Test(t, func(t *testing.T) {
			t.Log(witness)
			const nas, sleeper, ann, bob, newNAS = 0, 1, 2, 3, 4
			w := newWorld(t, 5)
			id := w.createGroup(1)[0].ID()
			admin := w.peers[nas].Client(id)
			w.join(ann, AsStorage)
			if witness == "an admin" {
				w.mustChange(admin.Grant(t.Context(), w.peers[ann].n.ID(), RoleAdmin))
			} else {
				w.join(bob, AsStorage)
			}
			w.join(sleeper, AsStorage)
			time.Sleep(time.Second)
			w.peers[sleeper].crash(t)

			w.join(newNAS, AsVoter)
			w.mustChange(admin.Grant(t.Context(), w.peers[newNAS].n.ID(), RoleAdmin))
			w.mustChange(admin.Leave(t.Context()))
			w.expectVoters(newNAS, newNAS)
			w.peers[nas].crash(t)

			w.peers[sleeper].start(t)
			w.expectVoters(sleeper, newNAS)
		})
	}
}

// The sleeper and the successor are a majority, although the sleeper has never heard of the successor's vote.
func TestSleeperElectsASuccessor(t *testing.T) {
	testset.Slow(t)
	for _, joins := range []string{"before the sleep", "during the sleep", "again during the sleep"} {
		synctest.Test(t, func(t *testing.T) {
			t.Log(joins)
			const founder, leaver, sleeper, successor = 0, 1, 2, 3
			w := newWorld(t, 4)
			id := w.createGroup(3)[0].ID()
			if joins != "during the sleep" {
				w.join(successor, AsVoter)
			}
			if joins == "again during the sleep" {
				w.mustChange(w.peers[successor].Client(id).Leave(t.Context()))
			}
			time.Sleep(5 * time.Second)
			w.peers[sleeper].crash(t)

			if joins != "before the sleep" {
				w.join(successor, AsVoter)
			}
			time.Sleep(5 * time.Second)
			w.mustChange(w.peers[leaver].Client(id).Leave(t.Context()))
			w.expectVoters(successor, founder, sleeper, successor)
			w.peers[leaver].crash(t)
			w.peers[founder].crash(t)

			w.peers[sleeper].start(t)
			w.expectVoters(sleeper, founder, sleeper, successor)
			w.pin(successor, id, "later")
		})
	}
}

func TestIntroductionIsChecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const founder, member, guest = 0, 1, 2
		w := newWorld(t, 3)
		id := w.createGroup(1)[0].ID()
		w.join(member, AsStorage)
		shows := w.join(guest, AsStorage)
		self := w.peers[guest].selfPeer()
		valid := record.Introduction{Group: id, Epoch: 1, Voter: self, Index: 1000}

		for _, c := range []struct {
			name   string
			signer int
			change func(*record.Introduction)
			counts bool
		}{
			{"valid", founder, func(*record.Introduction) {}, true},
			{"signed by itself", guest, func(*record.Introduction) {}, false},
			{"older than the state", founder, func(i *record.Introduction) { i.Index = 2 }, false},
			{"of another peer", founder, func(i *record.Introduction) { i.Voter = w.peers[member].selfPeer() }, false},
			{"of another epoch", founder, func(i *record.Introduction) { i.Epoch = 2 }, false},
			{"of another group", founder, func(i *record.Introduction) { i.Group[0]++ }, false},
		} {
			i := valid
			c.change(&i)
			e, err := record.SealIntroduction(w.peers[c.signer].n.Key(), i)
			w.mustChange(err)
			w.mustChange(shows.updateGroupFile(func(f *record.File) { f.Introduction = &e }))
			if got := w.groupOf(founder).showsIntroduction(t.Context(), self); got != c.counts {
				t.Errorf("an introduction that is %s counts: %v", c.name, got)
			}
		}
	})
}
