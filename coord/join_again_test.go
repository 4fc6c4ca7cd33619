package coord

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// cutWaysTo sets what happens to the data that the other peers send to one.
func (s *simulation) cutWaysTo(i int, c cut) {
	for j, p := range s.peers {
		if j != i {
			s.net.set(p.n.ID(), s.peers[i].n.ID(), c)
		}
	}
}

// unanswered executes requests of a peer whose answers are lost.
func (s *simulation) unanswered(i int, do func(context.Context) error) {
	s.t.Helper()
	s.cutWaysTo(i, lossy)
	ctx, cancel := s.within(10)
	defer cancel()
	if err := do(ctx); !errors.Is(err, ErrUnsure) {
		s.t.Fatalf("a write whose answers are lost: %v, want ErrUnsure", err)
	}
	s.cutWaysTo(i, whole)
}

// The members refuse a peer that has left. If the first answer was lost, their refusal is the confirmation.
func TestLeaveSucceedsWithoutItsFirstAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulation(t, 4, rand.New(rand.NewPCG(1, 1)), true)
		s.id = s.createGroup(3)[0].ID()
		s.join(3, AsStorage)
		if _, err := s.peers[3].Client(s.id).Pin(t.Context(), pinOf("x")); !errors.Is(err, ErrDenied) {
			t.Fatalf("pin by a storage member: %v", err) // this also opens its streams
		}
		s.cutWaysTo(3, lossy)
		time.AfterFunc(500*time.Millisecond, func() { s.cutWaysTo(3, whole) })
		if err := s.peers[3].Client(s.id).Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		if !s.groupOf(3).isFormerMember() {
			t.Error("the peer still takes part in the group")
		}
	})
}

// A peer that left without receiving the answer, and joined again, can leave once more.
func TestRejoinedPeerCanLeaveAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulation(t, 4, rand.New(rand.NewPCG(1, 1)), true)
		s.id = s.createGroup(3)[0].ID()
		s.join(3, AsStorage)
		if _, err := s.peers[3].Client(s.id).Pin(t.Context(), pinOf("x")); !errors.Is(err, ErrDenied) {
			t.Fatalf("pin by a storage member: %v", err) // this also opens its streams
		}
		s.unanswered(3, s.peers[3].Client(s.id).Leave)
		s.eventually("it knows that it has left", func() bool { return s.groupOf(3).isFormerMember() })
		s.join(3, AsStorage)
		if err := s.peers[3].Client(s.id).Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		members, _, err := s.peers[0].Client(s.id).Members(t.Context(), ReadOptions{})
		if err != nil || len(members) != 3 {
			t.Errorf("%d members, %v, want 3: it has left for the second time", len(members), err)
		}
	})
}

// An invitation whose answer was lost is not returned to a new request hours later.
func TestStaleInvitationIsNotRepeated(t *testing.T) {
	testset.Long(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		s := newSimulation(t, 4, rand.New(rand.NewPCG(1, 1)), true)
		groups := s.createGroup(3)
		s.id = groups[0].ID()
		if err := s.peers[0].Client(s.id).Grant(t.Context(), s.peers[1].n.ID(), RoleAdmin); err != nil {
			t.Fatal(err)
		}
		admin := 0
		if s.leader(groups) == 0 {
			admin = 1
		}
		cl := s.peers[admin].Client(s.id)
		s.unanswered(admin, func(ctx context.Context) error { _, err := cl.Invite(ctx, AsReader, 10*time.Minute); return err })
		time.Sleep(20 * time.Minute)
		token, err := cl.Invite(t.Context(), AsReader, 10*time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.peers[3].Join(t.Context(), token, "", MemberOptions{}); err != nil {
			t.Errorf("join by an invitation that was just made: %v", err)
		}
	})
}

// deafCarrier refuses streams from other members while it is deaf.
type deafCarrier struct {
	raftnode.Carrier
	deaf *atomic.Bool
}

func (c deafCarrier) Serve(ctx context.Context, s network.Stream) error {
	if c.deaf.Load() {
		return net.ErrClosed
	}
	return c.Carrier.Serve(ctx, s)
}

// An outdated member tells a peer that it was removed, although the peer has joined again since then.
func TestRejoinedPeerIgnoresEarlierRemoval(t *testing.T) {
	testset.Long(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		var deaf atomic.Bool
		w := newWorldOf(t, 4, func(i int, p *testPeer) {
			if i == 3 {
				p.prepare = func(c *Coord) {
					c.sim.carrier = func(g *Group) raftnode.Carrier { return deafCarrier{newStreamCarrier(g), &deaf} }
				}
			}
		})
		g := w.createGroup(3)[0]
		w.join(3, AsStorage)
		if err := w.peers[0].Client(g.ID()).Remove(t.Context(), w.peers[3].n.ID()); err != nil {
			t.Fatal(err)
		}
		w.eventually("it knows", func() bool { return w.groupOf(3).isFormerMember() })
		w.eventually("all have heard", func() bool { return len(w.groupOf(1).groupFile().Members) == 3 })
		w.link(0, 1, false) // it receives no changes from now on
		w.link(1, 2, false)
		w.eventually("the others have a leader", func() bool {
			_, err := w.peers[0].Client(g.ID()).Pin(t.Context(), pinOf("x"))
			return err == nil
		})
		deaf.Store(true) // it has no state yet, and asks all members whether it is admitted
		again := w.join(3, AsStorage)
		time.Sleep(time.Minute)
		deaf.Store(false)
		w.eventually("it has the state", func() bool { return w.hashesAgree([]*Group{g, again}) })
		if again.isFormerMember() {
			t.Errorf("it takes no part: %v", again.groupFile().WhyInactive())
		}
	})
}

// If Forget was cancelled, it can be repeated, and joining again also works.
func TestPartlyForgottenGroupIsJoinedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		id := w.createGroup(1)[0].ID()
		w.join(1, AsStorage)
		if err := w.peers[1].Client(id).Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.eventually("it knows", func() bool { return w.groupOf(1).isFormerMember() })
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		for range 20 { // groups that have ended by then are removed in any case
			if err := w.peers[1].Forget(gone, id); err == nil {
				break
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		again, err := w.peers[1].Join(ctx, w.invite(AsStorage), "", MemberOptions{})
		if err != nil {
			t.Fatal(err)
		}
		w.eventually("it works", func() bool { return w.hashesAgree([]*Group{w.groupOf(0), again}) })
	})
}

// The name of a former group can be used for a new one.
func TestLocalNameMeansCurrentGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		id := w.createGroup(1)[0].ID()
		w.join(1, AsStorage)
		if err := w.peers[1].Client(id).Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.eventually("it knows", func() bool { return w.groupOf(1).isFormerMember() })
		now, _, err := w.peers[1].Create(t.Context(), "office", MemberOptions{})
		if err != nil {
			t.Fatal(err)
		}
		for range 50 {
			g, err := w.peers[1].Find("office")
			k, err2 := w.peers[1].FindKnown("office")
			if err != nil || err2 != nil || g != now || k.ID != now.ID() {
				t.Fatalf("office is %v and %v (%v, %v), want %v, which is alive", g.ID(), k.ID, err, err2, now.ID())
			}
			if _, _, err := w.peers[1].Create(t.Context(), "office", MemberOptions{}); !errors.Is(err, ErrExists) {
				t.Fatalf("a second group of the name: %v, want ErrExists", err)
			}
		}
	})
}

// A peer that joins while the members elect a new leader waits for it.
func TestJoinWaitsForAnElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 4)
		groups := w.createGroup(3)
		token := w.invite(AsStorage)
		w.isolate(w.leader(groups), true)
		if _, err := w.peers[3].Join(t.Context(), token, "", MemberOptions{}); err != nil {
			t.Errorf("join during an election: %v", err)
		}
	})
}

// The log of the group begins with the founder as its only voter. That vote is void for a founder that has forgotten its log.
func TestFounderDoesNotLeadWhileItReceivesTheOldLog(t *testing.T) {
	testset.Slow(t)
	for _, how := range []string{"joins again", "has lost its log"} {
		synctest.Test(t, func(t *testing.T) {
			t.Log(how)
			s := newSimulation(t, 3, rand.New(rand.NewPCG(1, 1)), true)
			s.keepsWholeLog = true
			s.restartGracefully(0)
			g, _, err := s.peers[0].Create(t.Context(), "office", MemberOptions{})
			s.mustChange(err)
			s.id = g.ID()
			for i := range 1000 {
				s.mustChange(s.peers[0].Client(s.id).SetGrace(t.Context(), time.Duration(i+1)*time.Minute))
			}
			for i := 1; i < 3; i++ {
				s.restartGracefully(i)
				s.join(i, AsVoter)
			}
			s.mustChange(s.peers[0].Client(s.id).Grant(t.Context(), s.peers[1].n.ID(), RoleAdmin))
			s.expectVoters(0, 0, 1, 2)

			if how == "joins again" {
				s.mustChange(s.peers[0].Client(s.id).Leave(t.Context()))
				token, err := s.peers[1].Client(s.id).Invite(t.Context(), AsVoter, time.Hour)
				s.mustChange(err)
				s.net.setDelay(s.peers[0].n.ID(), time.Second)
				_, err = s.peers[0].Join(t.Context(), token, "", MemberOptions{})
				s.mustChange(err)
			} else {
				s.crash(0)
				s.mustChange(raftlog.Wipe(g.dir, raftlog.Rejoin{Reason: "damaged"}))
				s.net.setDelay(s.peers[0].n.ID(), time.Second)
				s.restart(0)
			}

			s.eventually("the log says that only the founder votes", func() bool {
				n, err := s.groupOf(0).raftNode()
				return err == nil && n.HasVote(s.peers[0].selfPeer()) && !n.HasOtherVoters()
			})
			s.cutOff(0, lossy)
			for _, when := range []string{"without a leader", "after a restart"} {
				time.Sleep(time.Minute)
				if n, err := s.groupOf(0).raftNode(); err != nil || n.Leader() != "" {
					t.Fatalf("%s, the founder leads a group of its own, or has stopped: %v", when, err)
				}
				s.restartGracefully(0)
			}

			s.net.setDelay(s.peers[0].n.ID(), 0)
			s.cutOff(0, whole)
			s.expectVoters(0, 0, 1, 2)
		})
	}
}
