package coord

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/members/invite"
	"github.com/p2pshare/p2pshare/coord/internal/members/lead"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"golang.org/x/sync/errgroup"
)

func TestVotersAreOneThreeOrFive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 4)
		g := w.createGroup(1)[0]
		w.join(1, AsVoter)
		time.Sleep(20 * time.Second)
		if got := len(w.voters(g)); got != 1 {
			t.Errorf("voters with one learner that may vote = %d, want 1", got)
		}
		began := time.Now() // the leader may see the learner up to date before join returns
		w.join(2, AsVoter)
		w.eventually("there are three voters", func() bool { return len(w.voters(g)) == 3 })
		if took := time.Since(began); took < lead.SteadyFor {
			t.Errorf("promoted after %s, want at least %s", took, lead.SteadyFor)
		}
		storage := w.join(3, AsStorage)
		time.Sleep(20 * time.Second)
		if got := len(w.voters(g)); got != 3 {
			t.Errorf("voters with a storage member = %d, want 3", got)
		}
		if _, err := w.peers[3].Client(g.ID()).Pin(t.Context(), pinOf("x")); !errors.Is(err, ErrDenied) {
			t.Errorf("pin by a storage member: %v, want ErrDenied", err)
		}
		if _, _, err := w.peers[3].Client(g.ID()).Resolve(t.Context(), "nx", ReadOptions{}); !errors.Is(err, ErrNotFound) {
			t.Errorf("read through a learner: %v, want ErrNotFound", err)
		}
		if _, err := storage.activeNode(); err != nil {
			t.Error(err)
		}
	})
}

func TestRemovedMemberLearnsOfItWhenItReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		groups := w.createGroup(3)
		id := groups[0].ID()
		w.peers[2].crash(t)
		gone := w.peers[2].n.ID()
		if err := w.peers[0].Client(id).Remove(t.Context(), gone); err != nil {
			t.Fatal(err)
		}
		w.eventually("it does not vote", func() bool { return len(w.voters(groups[0])) == 1 })

		w.peers[2].start(t)
		g, err := w.peers[2].Find("office")
		if err != nil {
			t.Fatal(err)
		}
		w.eventually("it knows", func() bool { return g.groupFile().Removed != nil })
		if r := g.groupFile().Removed; r.By != w.peers[0].selfPeer() || r.Index == 0 {
			t.Errorf("removed by %s at %d, want by %s", r.By, r.Index, w.peers[0].selfPeer())
		}
		if _, _, err = w.peers[2].Client(id).Members(t.Context(), ReadOptions{}); !errors.Is(err, ErrRemoved) {
			t.Errorf("request of a removed member: %v, want ErrRemoved", err)
		}
		var refused *RefusedError
		_, _, err = wire.DialGroup(t.Context(), w.peers[2].n, peer.AddrInfo{ID: w.peers[0].n.ID()}, wire.GroupProtocol, g.newStreamOpening())
		if !errors.As(err, &refused) || refused.Why != RefusedRemoved || refused.By != w.peers[0].selfPeer() {
			t.Errorf("stream of a removed member: %v, want that it was removed, and by whom", err)
		}

		again := w.join(2, AsVoter)
		w.eventually("it votes again", func() bool { return len(w.voters(groups[0])) == 3 })
		w.eventually("it has caught up", func() bool { return w.hashesAgree([]*Group{groups[0], again}) })
	})
}

func TestLeaderThatLeavesHandsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		groups := w.createGroup(3)
		id := groups[0].ID()
		lead := w.leader(groups)
		if err := w.peers[0].Client(id).Grant(t.Context(), w.peers[1].n.ID(), RoleAdmin); err != nil {
			t.Fatal(err)
		}
		if err := w.peers[lead].Client(id).Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		left := time.Now()
		other := groups[(lead+1)%3]
		w.eventually("it is out of the configuration", func() bool { return len(w.voters(other)) == 1 })
		w.eventually("it knows", func() bool { return groups[lead].groupFile().Removed != nil })
		if _, err := w.peers[(lead+1)%3].Client(id).Pin(t.Context(), pinOf("x")); err != nil {
			t.Error(err)
		}
		t.Logf("took %s", time.Since(left))
	})
}

func TestLeaderMayGoOfflineAsSoonAsItHasRevokedItsVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		id := w.createGroup(3)[0].ID()
		for _, laptop := range []int{1, 0} {
			if err := w.peers[0].Client(id).RevokeVote(t.Context(), w.peers[laptop].n.ID()); err != nil {
				t.Fatal(err)
			}
			w.isolate(laptop, true)
		}
		if _, err := w.peers[2].Client(id).Pin(t.Context(), pinOf("x")); err != nil {
			t.Errorf("pin by the last voter: %v", err)
		}
	})
}

func TestNonMembersAreRefusedWithReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		g := w.createGroup(1)[0]
		member := peer.AddrInfo{ID: w.peers[0].n.ID()}
		for _, c := range []struct {
			name  string
			proto string
			open  wire.Opening
			want  Refusal
		}{
			{"stranger, Raft", string(wire.RaftProtocol), wire.Opening{Group: g.ID(), Epoch: 1, Join: false}, RefusedStranger},
			{"stranger who would join, Raft", string(wire.RaftProtocol), wire.Opening{Group: g.ID(), Epoch: 1, Join: true}, RefusedStranger},
			{"stranger", string(wire.GroupProtocol), wire.Opening{Group: g.ID(), Epoch: 1, Join: false}, RefusedStranger},
			{"another group", string(wire.GroupProtocol), wire.Opening{Group: GroupID{1}, Epoch: 1, Join: false}, RefusedGroup},
			{"another group, Raft", string(wire.RaftProtocol), wire.Opening{Group: GroupID{1}, Epoch: 1, Join: false}, RefusedGroup},
			{"an epoch that is over", string(wire.GroupProtocol), wire.Opening{Group: g.ID(), Epoch: 0, Join: false}, RefusedEpoch},
			{"an epoch that is over, Raft", string(wire.RaftProtocol), wire.Opening{Group: g.ID(), Epoch: 0, Join: false}, RefusedEpoch},
		} {
			proto := wire.GroupProtocol
			if c.proto == string(wire.RaftProtocol) {
				proto = wire.RaftProtocol
			}
			_, _, err := wire.DialGroup(t.Context(), w.peers[1].n, member, proto, c.open)
			var refused *RefusedError
			if !errors.As(err, &refused) || refused.Why != c.want || refused.Message == "" {
				t.Errorf("%s: %v, want %q and a reason", c.name, err, c.want)
			}
		}
		before := hashOf(t, g)
		token := w.invite(AsReader)
		wrong := invite.NewToken(token.Link, [32]byte{1})
		if _, err := w.peers[1].Join(t.Context(), wrong, "", MemberOptions{}); !errors.Is(err, ErrToken) {
			t.Errorf("join by a forged token: %v, want ErrToken", err)
		}
		old := token
		if _, err := w.peers[1].Join(t.Context(), old, "", MemberOptions{}); err != nil {
			t.Errorf("join by a good token: %v", err)
		}
		w2, err := w.peers[1].Find("office")
		if err != nil {
			t.Fatal(err)
		}
		w.eventually("it has caught up", func() bool { return w.hashesAgree([]*Group{g, w2}) })
		if before == hashOf(t, g) {
			t.Error("the state has not changed by a join")
		}
	})
}

func TestTokenWorksOnceAndExpires(t *testing.T) {
	testset.Long(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		g := w.createGroup(1)[0]
		token := w.invite(AsReader)
		if _, err := w.peers[1].Join(t.Context(), token, "", MemberOptions{}); err != nil {
			t.Fatal(err)
		}
		before := hashOf(t, g)
		if _, err := w.peers[2].Join(t.Context(), token, "", MemberOptions{}); !errors.Is(err, ErrToken) {
			t.Errorf("join by a used token: %v, want ErrToken", err)
		}
		if hashOf(t, g) != before {
			t.Error("a refused join has changed the state")
		}
		late := w.invite(AsReader)
		time.Sleep(20 * time.Minute)
		if _, err := w.peers[2].Join(t.Context(), late, "", MemberOptions{}); !errors.Is(err, ErrToken) {
			t.Errorf("join by a token that has expired: %v, want ErrToken", err)
		}
		if _, err := w.peers[1].Client(g.ID()).Invite(t.Context(), AsVoter, time.Hour); !errors.Is(err, ErrDenied) {
			t.Errorf("invitation by a reader: %v, want ErrDenied", err)
		}
	})
}

func hashOf(t testing.TB, g *Group) (h pinset.Digest) {
	t.Helper()
	n, err := g.activeNode()
	if err != nil {
		t.Fatal(err)
	}
	n.FSM.View(func(s *pinset.State) { h = s.Hash() })
	return h
}

// damage flips a bit in the payload of a log entry.
func damage(t *testing.T, dir string, part string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, record.Dir, "*", "log", "*.wal"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no log in %s: %v", dir, err)
	}
	data, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	i := bytes.Index(data, []byte(part))
	if i < 0 {
		t.Fatalf("%q is not in the log", part)
	}
	data[i] ^= 1
	if err := os.WriteFile(files[0], data, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestMemberWithDamagedLogRejoinsAndVotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		groups := w.createGroup(3)
		id := groups[0].ID()
		for _, name := range []string{"first", "second", "third"} {
			if _, err := w.peers[0].Client(id).Pin(t.Context(), pinOf(name)); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(5 * time.Second) // the watermark is on disk
		hurt := (w.leader(groups) + 1) % 3
		w.peers[hurt].crash(t)
		damage(t, w.peers[hurt].dir, "nsecond")
		start := time.Now()
		w.peers[hurt].start(t)
		g, err := w.peers[hurt].Find("office")
		if err != nil {
			t.Fatal(err)
		}
		wasLearner := false
		w.eventually("it votes again", func() bool {
			n := len(w.voters(groups[(hurt+1)%3]))
			wasLearner = wasLearner || n == 2
			return wasLearner && n == 3
		})
		groups[hurt] = g
		w.eventually("it has caught up", func() bool { return w.hashesAgree(groups) })
		if took := time.Since(start); took > 30*time.Second {
			t.Errorf("healed in %s, want at most 30s", took)
		}
		if r, err := raftlog.ReadRejoin(g.dir); r != nil || err != nil {
			t.Errorf("ReadRejoin = %v, %v, want nothing", r, err)
		}
	})
}

func TestOnlyVoterWithDamagedLogStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		g := w.createGroup(1)[0]
		if _, err := w.peers[0].Client(g.ID()).Pin(t.Context(), pinOf("first")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		w.peers[0].crash(t)
		damage(t, w.peers[0].dir, "nfirst")
		w.peers[0].start(t)
		g, err := w.peers[0].Find("office")
		if err != nil {
			t.Fatal(err)
		}
		w.eventually("it has stopped", func() bool { return errors.Is(g.Err(), ErrDamaged) })
		if _, err := w.peers[0].Client(g.ID()).Pin(t.Context(), pinOf("second")); !errors.Is(err, ErrDamaged) {
			t.Errorf("Pin = %v, want ErrDamaged", err)
		}
		if _, _, err := w.peers[0].Create(t.Context(), "other", MemberOptions{}); err != nil {
			t.Errorf("another group beside it: %v", err)
		}
	})
}

func TestUnknownCommandStopsOnlyItsGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		g := w.createGroup(1)[0]
		n, err := g.activeNode()
		if err != nil {
			t.Fatal(err)
		}
		frame := []byte{1, 200, 0, 0, 0, 0}
		binary.BigEndian.PutUint32(frame[2:], crc32.Checksum(frame[:2], crc32.MakeTable(crc32.Castagnoli)))
		if _, err := n.Apply(t.Context(), frame); err == nil {
			t.Error("a command of an unknown op was applied")
		}
		w.eventually("the group has stopped", func() bool { return errors.Is(g.Err(), pinset.ErrUnknownCommand) })
		if _, err := n.FSM.Snapshot(); err == nil {
			t.Error("a broken member gives a snapshot")
		}
		if _, _, err := w.peers[0].Create(t.Context(), "other", MemberOptions{}); err != nil {
			t.Errorf("another group beside it: %v", err)
		}
	})
}

func TestMemberWithDifferentStateRejoins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		groups := w.createGroup(3)
		id := groups[0].ID()
		if _, err := w.peers[0].Client(id).Pin(t.Context(), pinOf("a")); err != nil {
			t.Fatal(err)
		}
		odd := (w.leader(groups) + 1) % 3
		n, err := groups[odd].activeNode()
		if err != nil {
			t.Fatal(err)
		}
		// Simulate a bug or a bit error in memory.
		n.FSM.View(func(s *pinset.State) {
			id := content.Root([]byte("b"))
			frame, err := pinset.EncodeCommand(&pinset.SetPin{Header: pinset.Header{Client: pinset.Client{1}, Seq: 1,
				By: w.peers[0].selfPeer(), At: 1}, ID: id, Kind: KindFile, Size: 1, Replicas: 1, Expect: ExpectAny})
			if err == nil {
				_, err = s.Apply(s.Index()+1, frame)
			}
			if err != nil {
				t.Fatal(err)
			}
		})
		for i := range 5 { // get past the log index of the change, and trigger marks
			if _, err := w.peers[0].Client(id).Pin(t.Context(), pinOf(string(rune('c'+i)))); err != nil {
				break
			}
			time.Sleep(lead.MarkEvery)
		}
		w.eventually("it begins anew, and all states are equal", func() bool {
			again, err := groups[odd].activeNode()
			return err == nil && again != n && w.hashesAgree(groups) && len(w.voters(groups[odd])) == 3
		})
	})
}

func TestLateDamageStopsOnlyItsGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		g := w.createGroup(1)[0]
		if _, err := w.peers[0].Client(g.ID()).Pin(t.Context(), pinOf("first")); err != nil {
			t.Fatal(err)
		}
		var tasks errgroup.Group
		for i := range raftnode.RecentLogs { // until the first entry is no longer in memory
			tasks.Go(func() error {
				_, err := w.peers[0].Client(g.ID()).Pin(t.Context(), pinOf(fmt.Sprint(i)))
				return err
			})
		}
		if err := tasks.Wait(); err != nil {
			t.Fatal(err)
		}
		damage(t, w.peers[0].dir, "nfirst")
		w.join(1, AsReader) // makes the leader read the entry
		w.eventually("the group's only voter has stopped", func() bool { return errors.Is(g.Err(), ErrDamaged) })
		if _, _, err := w.peers[0].Create(t.Context(), "other", MemberOptions{}); err != nil {
			t.Errorf("another group beside it: %v", err)
		}
	})
}

func TestVoterInvitedByForceVotesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		g := w.createGroup(1)[0]
		w.join(1, AsVoterAtOnce)
		w.eventually("there are two voters", func() bool { return len(w.voters(g)) == 2 })
		plan, before, after, err := w.peers[1].Client(g.ID()).Plan(t.Context(), Proposal{Peer: w.peers[0].selfPeer()})
		if err != nil || plan.Before != (Quorum{Voters: 2, Up: 2}) || plan.After != (Quorum{Voters: 1, Up: 1}) || len(before) != 2 || len(after) != 1 {
			t.Errorf("Plan = %+v, %d and %d members, %v", plan, len(before), len(after), err)
		}
		if _, err := w.peers[0].Client(g.ID()).Pin(t.Context(), pinOf("a")); err != nil {
			t.Fatal(err)
		}
		w.eventually("the pin, which both hold, is seen to move", func() bool {
			pins, moved, err := w.peers[1].Client(g.ID()).Moves(t.Context(), before, after)
			return err == nil && pins == 1 && moved == 1
		})
	})
}
