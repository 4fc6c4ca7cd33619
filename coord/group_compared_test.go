package coord

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
)

// A member was offline for so long that it needs a snapshot, and one of the two others fails meanwhile.
// Nothing can be committed without its vote, so it must vote before it has the state.
func TestMemberBackAfterLongAbsenceMakesQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorldOf(t, 3, func(_ int, p *testPeer) {
			p.prepare = func(c *Coord) {
				c.sim.snapshotThreshold = 40
				c.sim.trailingLogs = 1
				c.sim.raftlog = raftlog.Config{SegmentSize: 4 << 10}
			}
		})
		groups := w.createGroup(3)
		const away, stays, lost = 0, 1, 2
		w.pin(away, groups[0].ID(), "old")
		w.eventually("all have that", func() bool { return w.hashesAgree(groups) })
		n, err := groups[away].activeNode()
		if err != nil {
			t.Fatal(err)
		}
		_, before := n.LastEntry()
		w.peers[away].crash(t)
		for i := range 100 {
			w.pin(stays, groups[stays].ID(), fmt.Sprint(i))
		}
		w.eventually("the log is compacted", func() bool {
			n, err := groups[stays].activeNode()
			if err != nil {
				return false
			}
			first, err := n.Log.FirstIndex()
			return err == nil && first > before
		})
		w.peers[lost].crash(t)
		w.peers[away].start(t)
		groups[away] = w.peers[away].Groups()[0]
		w.eventually("the two agree", func() bool { return w.hashesAgree(groups[:lost]) })
		w.pin(away, groups[away].ID(), "new")
	})
}
