package coord

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/members/lead"
)

// A backup after an election is complete, even if nothing was written since then.
func TestBackupOfAQuietGroupIsNotStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		groups := w.createGroup(3)
		id := groups[0].ID()
		w.pin(0, id, "a")
		time.Sleep(5 * lead.MarkEvery)
		was := w.leader(groups)
		n, err := groups[was].activeNode()
		if err != nil {
			t.Fatal(err)
		}
		if err := n.TransferLeadershipToAny(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.eventually("another leads", func() bool { now := w.leader(groups); return now >= 0 && now != was })
		time.Sleep(time.Minute)
		for i := range w.peers {
			start := time.Now()
			if _, info := w.backup(i, id); info.Stale || info.Pins != 1 {
				t.Errorf("backup at peer %d = %+v, want one of 1 pin that is not stale", i, info)
			}
			if took := time.Since(start); took > time.Second {
				t.Errorf("backup at peer %d took %s", i, took)
			}
		}
	})
}

// The remains of a group stay until the backup can replace them.
func TestFailedRestoreKeepsExistingGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		id := w.createGroup(1)[0].ID()
		w.pin(0, id, "first")
		file, _ := w.backup(0, id)
		time.Sleep(5 * time.Second) // the watermark is on disk
		w.peers[0].crash(t)
		damage(t, w.peers[0].dir, "nfirst")
		w.peers[0].start(t)
		w.eventually("it has stopped", func() bool { return errors.Is(w.groupOf(0).Err(), ErrDamaged) })
		if _, _, err := w.peers[0].Create(t.Context(), "home", MemberOptions{}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.peers[0].Restore(t.Context(), bytes.NewReader(file), "home", nil); !errors.Is(err, ErrExists) {
			t.Errorf("restore as a name that another group has: %v, want ErrExists", err)
		}
		if g, err := w.peers[0].groupByID(id); err != nil || !errors.Is(g.Err(), ErrDamaged) {
			t.Errorf("then the group is %v, want it there as before", err)
		}
		if _, err := w.peers[0].Restore(t.Context(), bytes.NewReader(file), "", nil); err != nil {
			t.Errorf("restore in place of a damaged log: %v", err)
		}
	})
}

// An older backup does not replace a group that has only stopped temporarily, unless the user confirms it.
func TestBackupDoesNotReplaceIntactLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		g := w.createGroup(1)[0]
		file, _ := w.backup(0, g.ID())
		w.pin(0, g.ID(), "since")
		n, err := g.activeNode()
		if err != nil {
			t.Fatal(err)
		}
		frame := []byte{1, 200, 0, 0, 0, 0} // a command from a newer version
		binary.BigEndian.PutUint32(frame[2:], crc32.Checksum(frame[:2], crc32.MakeTable(crc32.Castagnoli)))
		if _, err := n.Apply(t.Context(), frame); err == nil {
			t.Fatal("a command of an unknown op was applied")
		}
		w.eventually("it has stopped", func() bool { return errors.Is(g.Err(), ErrHalted) })
		if _, err := w.peers[0].MayRestore(bytes.NewReader(file), nil); !errors.Is(err, ErrHalted) {
			t.Errorf("MayRestore: %v, want ErrHalted", err)
		}
		if _, err := w.peers[0].RestoreEnded(t.Context(), bytes.NewReader(file), "", nil); !errors.Is(err, ErrHalted) {
			t.Errorf("RestoreEnded: %v, want ErrHalted", err)
		}
		if now, err := w.peers[0].groupByID(g.ID()); err != nil || now != g {
			t.Errorf("then the group is another: %v", err)
		}
		if _, err := w.peers[0].Restore(t.Context(), bytes.NewReader(file), "", nil); err != nil {
			t.Errorf("Restore, as a person wants it: %v", err)
		}
	})
}

// Peers can join a group that was restored on a new machine, and store replicas for it.
func TestRestoredGroupIsReachableAndStoresReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		id := w.createGroup(1)[0].ID()
		file, _ := w.backup(0, id)
		w.peers[0].crash(t)
		if _, err := w.peers[1].Restore(t.Context(), bytes.NewReader(file), "", w.recovery); err != nil {
			t.Fatal(err)
		}
		link, err := w.peers[1].Client(id).Link(t.Context())
		if err != nil || len(link.Members) != 1 || len(link.Members[0].Addrs) == 0 {
			t.Errorf("Link = %+v, %v, want it to say where the group is", link, err)
		}
		w.pinAt(1, id, "film", 1)
	})
}
