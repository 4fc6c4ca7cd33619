package coord

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// newFaultTest returns a group of three on simulated disks and links.
func newFaultTest(t *testing.T) (*simulation, []*Group, int) {
	t.Helper()
	s := newSimulation(t, 3, rand.New(rand.NewPCG(1, 1)), true)
	groups := s.createGroup(3)
	s.id = groups[0].ID()
	s.mustPin("first")
	lead := s.leader(groups)
	if lead < 0 {
		t.Fatal("there is no leader")
	}
	return s, groups, lead
}

// mustPin pins through any online peer, within 10 seconds.
func (s *simulation) mustPin(name string) {
	s.t.Helper()
	ctx, cancel := s.within(10)
	defer cancel()
	if _, err := s.peers[0].Client(s.id).Pin(ctx, pinOf(name)); err != nil {
		s.t.Fatalf("pin %s: %v", name, err)
	}
}

func (s *simulation) mustResolve(i int, name string) {
	s.t.Helper()
	ctx, cancel := s.within(5)
	defer cancel()
	if _, _, err := s.peers[i].Client(s.id).Resolve(ctx, "n"+name, ReadOptions{}); err != nil {
		s.t.Errorf("read of %s at peer %d: %v", name, i, err)
	}
}

func TestLeaderWhoseDiskHangsIsReplacedAndComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, groups, lead := newFaultTest(t)
		s.disks[lead].setHang(true)
		hung := time.Now()
		time.AfterFunc(8*time.Second, func() { s.disks[lead].setHang(false) })
		pins := 0
		s.eventually("another leads", func() bool {
			s.pin(1) // the disk hangs during a write
			next := s.leader(groups)
			return next >= 0 && next != lead
		})
		took := time.Since(hung)
		if took > 10*time.Second { // 5 seconds until the disk counts as hanging, an election, and the running request
			t.Errorf("another leads after %s, want at most 10s", took)
		}
		for range 5 {
			if s.pin(5) {
				pins++
			}
		}
		if pins != 5 {
			t.Errorf("%d of 5 pins with one member mute", pins)
		}
		s.eventually("it is back", func() bool { return s.hashesAgree(groups) })
		t.Logf("another leads after %s, all are equal after %s", took, time.Since(hung))
	})
}

func TestLeaderWhoseDiskHangsForAnHourWaits(t *testing.T) {
	testset.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		s, groups, lead := newFaultTest(t)
		s.disks[lead].setHang(true)
		defer s.disks[lead].setHang(false)
		s.pin(1)
		cl := s.peers[lead].Client(s.id)

		for i := range 6 {
			time.Sleep(10 * time.Minute)
			if st, _, err := cl.Status(t.Context()); err != nil || !st.DiskHangs {
				t.Fatalf("Status = %+v, %v, want a disk that hangs", st, err)
			}
			if _, err := cl.Pin(t.Context(), pinOf(fmt.Sprint("meanwhile", i))); err != nil {
				t.Fatalf("pin on the member whose disk hangs: %v", err)
			}
		}

		s.disks[lead].setHang(false)
		s.eventually("all are equal", func() bool { return s.hashesAgree(groups) })
	})
}

func TestOnlyVoterWaitsForItsDisk(t *testing.T) {
	testset.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		s := newSimulation(t, 2, rand.New(rand.NewPCG(1, 1)), true)
		s.id = s.createGroup(1)[0].ID()
		s.join(1, AsVoter)

		for i := range s.peers {
			s.hang(0, 12*time.Second)
			if _, err := s.peers[i].Client(s.id).Pin(t.Context(), pinOf(fmt.Sprint("slow", i))); err != nil {
				t.Errorf("pin at peer %d, with a disk that needs 12 s: %v", i, err)
			}
		}

		s.disks[0].setHang(true)
		defer s.disks[0].setHang(false)
		for i := range 100 { // more than Raft's queues hold
			began := time.Now()
			ctx, cancel := s.within(2)
			_, err := s.peers[0].Client(s.id).Pin(ctx, pinOf(fmt.Sprint("never", i)))
			cancel()
			ctx, cancel = s.within(2)
			s.peers[0].Client(s.id).Members(ctx, ReadOptions{}) // only the time matters
			cancel()
			if took := time.Since(began); err == nil || took > 5*time.Second {
				t.Fatalf("pin = %v after %v, want a timeout", err, took)
			}
		}

		if err := s.peers[0].stop(); err != nil {
			t.Errorf("stop while the disk hangs: %v", err)
		}
	})
}

func TestMemberReadsItsLogAgainAfterAnIOError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, groups, lead := newFaultTest(t)
		hurt, other := (lead+1)%3, (lead+2)%3
		s.cutOff(other, refused)
		s.disks[hurt].setFailing(true)

		ctx, cancel := s.within(20)
		defer cancel()
		if _, err := s.peers[lead].Client(s.id).Pin(ctx, pinOf("unsafe")); err == nil {
			t.Error("a pin was acknowledged by a member whose disk fails")
		}
		s.eventually("it says why", func() bool { return errors.Is(groups[hurt].Err(), syscall.EIO) })

		s.disks[hurt].setFailing(false)
		s.eventually("the two decide again", func() bool { return s.pin(2) })
		s.cutOff(other, whole)
		s.eventually("all are equal", func() bool { return s.hashesAgree(groups) })
	})
}

// Ann and Bob have confirmed a pin that Cat lacks. With a new, empty log, Ann would elect Cat.
func TestMemberWithoutItsDiskDoesNotVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ann, bob, cat = 0, 1, 2
		s, groups, _ := newFaultTest(t)
		s.crash(cat)
		s.mustPin("photo")

		s.unplugDisk(ann)
		s.eventually("ann has stopped", func() bool {
			s.pin(1)
			return errors.Is(groups[ann].Err(), ErrHalted)
		})
		s.crash(bob)
		s.restart(cat)
		time.Sleep(time.Minute)
		if leader := s.leader(s.groups()); leader >= 0 {
			t.Errorf("peer %d leads without the log that has the pin", leader)
		}

		s.plugDisk(ann)
		s.eventually("the two decide again", func() bool { return s.pin(2) })
		s.mustResolve(cat, "photo")
	})
}

func TestFullDiskRefusesWritesButServesReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, groups, lead := newFaultTest(t)
		for _, d := range s.disks {
			d.setFull(true)
		}
		term := s.term(groups[lead])
		var err error
		for n := 0; err == nil; n++ {
			if n > 1000 {
				t.Fatal("a full disk takes 1,000 pins")
			}
			_, err = s.peers[lead].Client(s.id).Pin(t.Context(), pinOf(fmt.Sprint("full", n)))
		}
		if !errors.Is(err, ErrDiskFull) {
			t.Fatalf("pin on a full disk: %v, want ErrDiskFull", err)
		}
		for i := range s.peers {
			s.mustResolve(i, "first")
		}
		time.Sleep(10 * time.Second)
		if now := s.term(groups[lead]); now != term {
			t.Errorf("term %d on a full disk, want %d as before", now, term)
		}
		for _, d := range s.disks {
			d.setFull(false)
		}
		time.Sleep(time.Second)
		s.mustPin("last")
		s.settle("all are equal", func() bool { return s.hashesAgree(groups) })
	})
}

func (s *simulation) term(g *Group) uint64 {
	n, err := g.activeNode()
	if err != nil {
		s.t.Fatal(err)
	}
	return n.Term()
}

// A majority of votes is needed to remove the votes of members with a wrong state.
func TestGroupGoesOnWhenBothFollowersDiffer(t *testing.T) {
	testset.Long(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		s, groups, lead := newFaultTest(t)
		// A new leader's barrier entry has an index that is not in the state.
		s.restartGracefully(lead)
		s.settle("another leads", func() bool {
			groups = s.groups()
			lead = s.leader(groups)
			return lead >= 0
		})
		time.Sleep(time.Second)
		old := map[int]*raftnode.Node{}
		for i, g := range groups {
			if i == lead {
				continue
			}
			n, err := g.activeNode()
			if err != nil {
				t.Fatal(err)
			}
			old[i] = n
			if !corrupt(n, s.peers[lead].selfPeer(), i) {
				t.Fatalf("the state of peer %d can't be forged now", i)
			}
		}
		s.odd = true // makes settle pin something
		start := time.Now()
		s.settle("both have begun anew, vote again, and all states are equal", func() bool {
			for i, was := range old {
				if n, err := groups[i].activeNode(); err != nil || n == was {
					return false
				}
			}
			return len(s.voters(groups[lead])) == 3 && s.hashesAgree(groups)
		})
		t.Logf("took %s", time.Since(start))
		s.mustResolve(0, "first")
	})
}

func TestOfflineLearnerLearnsOfItsRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		g := w.createGroup(1)[0]
		away := w.join(1, AsReader)
		w.eventually("it has caught up", func() bool { return w.hashesAgree([]*Group{g, away}) })
		w.isolate(1, true)
		time.Sleep(5 * time.Second)
		if err := w.peers[0].Client(g.ID()).Remove(t.Context(), w.peers[1].n.ID()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		w.isolate(1, false)
		w.eventually("it knows", func() bool { return away.groupFile().Removed != nil })
	})
}

func TestMemberOfflineForLongGetsSnapshot(t *testing.T) {
	testset.Long(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		s, groups, lead := newFaultTest(t)
		away := (lead + 1) % 3
		s.cutOff(away, refused)
		for range 10 {
			for range 20 {
				s.pin(2)
			}
			time.Sleep(30 * time.Second) // until snapshots were taken
		}
		n, err := groups[lead].activeNode()
		if err != nil {
			t.Fatal(err)
		}
		far, err := groups[away].activeNode()
		if err != nil {
			t.Fatal(err)
		}
		if first, err := n.Log.FirstIndex(); err != nil || first <= far.AppliedIndex() {
			t.Fatalf("the leader's log begins at %d (%v), want it behind %d", first, err, far.AppliedIndex())
		}
		s.cutOff(away, whole)
		s.settle("it has caught up", func() bool { return s.hashesAgree(groups) })
	})
}

// The leader sends the first entries after the snapshot twice, because their acknowledgement comes too late.
func TestMemberWithASlowDiskGoesOnAfterASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulation(t, 2, rand.New(rand.NewPCG(1, 1)), true)
		first := s.createGroup(1)[0]
		s.id = first.ID()
		for i := range 60 {
			s.mustPin(fmt.Sprint(i))
		}
		time.Sleep(5 * time.Minute) // until a snapshot was taken

		s.hang(1, 12*time.Second)
		second := s.join(1, AsVoter)
		time.Sleep(time.Minute)

		s.settle("it has caught up", func() bool { return s.hashesAgree([]*Group{first, second}) })
	})
}

// The group's files would be written below the mount point, and vanish when the disk returns.
func TestNobodyJoinsWithoutTheDataDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulation(t, 2, rand.New(rand.NewPCG(1, 1)), true)
		s.id = s.createGroup(1)[0].ID()
		token, err := s.peers[0].Client(s.id).Invite(t.Context(), AsVoter, time.Hour)
		if err != nil {
			t.Fatal(err)
		}

		s.unplugDisk(1)
		if _, err := s.peers[1].Join(t.Context(), token, "", MemberOptions{}); !errors.Is(err, errDiskMissing) {
			t.Errorf("Join without the disk = %v, want %v", err, errDiskMissing)
		}

		s.plugDisk(1)
		if _, err := s.peers[1].Join(t.Context(), token, "", MemberOptions{}); err != nil {
			t.Errorf("Join with the disk: %v", err)
		}
	})
}

// A follower with a full disk can install a snapshot, but can't empty its log. So the leader sends that snapshot again and again.
func TestFollowerWithFullDiskCatchesUpAfterASnapshot(t *testing.T) {
	testset.Long(t, "takes 5 s")
	for round := range testset.Count(1, 2, 20) {
		synctest.Test(t, func(t *testing.T) {
			s, groups, lead := newFaultTest(t)
			follower := (lead + 1) % len(groups)
			s.disks[follower].setFull(true)
			for n := range 250 {
				s.mustPin(fmt.Sprint("full", n))
				time.Sleep(50 * time.Millisecond)
			}
			time.Sleep(2*time.Second + time.Duration(round)*10*time.Millisecond) // room may come back at any step of the retries

			s.disks[follower].setFull(false)
			s.mustPin("last")

			s.settle("all are equal", func() bool {
				members := s.members()
				return len(members) == len(groups) && s.hashesAgree(members)
			})
		})
	}
}
