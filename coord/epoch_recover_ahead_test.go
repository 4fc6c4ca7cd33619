package coord

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/p2pshare/p2pshare/coord/internal/state/record"
)

// A learner that waits for its vote can be the only member left with all committed changes.
func TestRecoveryWhenLearnerIsAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 4)
		id := w.createGroup(3)[0].ID()
		waits := w.join(3, AsVoter)
		if err := w.peers[0].Client(id).Grant(t.Context(), w.peers[1].n.ID(), RoleAdmin); err != nil {
			t.Fatal(err)
		}
		w.eventually("all are equal", func() bool { return w.hashesAgree([]*Group{w.groupOf(0), w.groupOf(1), waits}) })
		w.isolate(1, true)
		w.eventually("the others have a leader", func() bool {
			_, err := w.peers[0].Client(id).Pin(t.Context(), pinOf("late"))
			return err == nil
		})
		w.eventually("it has that", func() bool { return w.hasPins(waits, "late") })
		w.peers[0].crash(t)
		w.peers[2].crash(t)
		w.isolate(1, false)
		w.awaitNoLeader(1, id)
		survey, err := w.peers[1].Survey(t.Context(), id)
		if err != nil || survey.Ahead() != w.peers[3].selfPeer() {
			t.Errorf("Survey says that %q is ahead, %v, want %s", survey.Ahead(), err, w.peers[3].selfPeer())
		}
		if err := w.recover(1, id, RecoverOptions{}); !errors.Is(err, ErrAhead) {
			t.Fatalf("recover on one that is behind: %v, want ErrAhead", err)
		}
		w.awaitNoLeader(3, id)
		if err := w.recover(3, id, RecoverOptions{Key: w.recovery}); err != nil {
			t.Fatal(err)
		}
		if !w.hasPins(w.groupOf(3), "late") {
			t.Error("what was agreed on is lost")
		}
	})
}

// The replicas of a split group stay until the user has decided for one side.
func TestReplicasOfSplitGroupAreNotLeftovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		g := w.createGroup(1)[0]
		w.pinAt(0, g.ID(), "film", 1)
		if err := g.updateGroupFile(func(f *record.File) { f.Split = &record.Split{Epoch: 1, Lives: "another"} }); err != nil {
			t.Fatal(err)
		}
		g.requestRestart()
		w.eventually("it has stopped", func() bool { _, err := g.raftNode(); return errors.Is(err, ErrSplit) })
		if list, err := w.peers[0].Leftovers(t.Context()); err != nil || len(list) != 0 {
			t.Errorf("Leftovers = %+v, %v, want none", list, err)
		}
	})
}
