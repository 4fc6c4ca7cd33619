package coord

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
)

// TestOldLeaderWithUncommittedEntriesTakesSnapshot isolates a leader with many entries that no other member
// has. The others continue and compact their logs. When the old leader is back, a snapshot must replace its
// whole log, which is longer than the snapshot.
func TestOldLeaderWithUncommittedEntriesTakesSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorldOf(t, 3, func(i int, p *testPeer) {
			p.prepare = func(c *Coord) {
				// raft-wal can read deleted entries until their segment is deleted.
				c.sim.raftlog = raftlog.Config{SegmentSize: 4 << 10}
				if i > 0 { // the first peer leads, and must not have a snapshot
					c.sim.snapshotThreshold = 40
					c.sim.trailingLogs = 10
				}
			}
		})
		groups := w.createGroup(3)
		old := w.leader(groups)
		n, err := groups[old].activeNode()
		if err != nil {
			t.Fatal(err)
		}
		w.isolate(old, true)
		frame, err := pinset.EncodeCommand(&pinset.Unpin{Header: pinset.Header{Client: pinset.Client{1}, Seq: 1, By: w.peers[old].selfPeer(), At: 1}, Lookup: "none", Expect: ExpectAny})
		if err != nil {
			t.Fatal(err)
		}
		_, before := n.LastEntry()
		for range 300 {
			n.Raft.Apply(frame, 0)
		}
		w.eventually("the old leader has its entries", func() bool { _, last := n.LastEntry(); return last == before+300 })

		other := (old + 1) % 3
		for i := range 100 {
			if _, err := w.peers[other].Client(groups[0].ID()).Pin(t.Context(), pinOf(fmt.Sprint(i))); err != nil {
				t.Fatal(err)
			}
		}
		w.eventually("the others have compacted their logs", func() bool {
			for i, g := range groups {
				if i == old {
					continue
				}
				n, err := g.activeNode()
				if err != nil {
					return false
				}
				if first, _ := n.Log.FirstIndex(); first <= before {
					return false
				}
			}
			return true
		})
		time.Sleep(2 * wire.OpeningWait) // requests that were read earlier have timed out
		w.isolate(old, false)
		w.eventually("the old leader has the others' state", func() bool { return w.hashesAgree(groups) })
		if _, err := w.peers[other].Client(groups[0].ID()).Pin(t.Context(), pinOf("after")); err != nil {
			t.Fatal(err)
		}
		w.eventually("the old leader takes entries", func() bool { return w.hashesAgree(groups) })
	})
}
