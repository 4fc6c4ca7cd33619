package coord

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

// After a change of the leader, replicas only count when the new leader has received a report.
func TestNewLeaderReportsReplicasAsUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		groups := w.createGroup(3)
		film := w.pinAt(0, groups[0].ID(), "film", 3)
		dead := w.leader(groups)
		client := w.peers[(dead+1)%3].Client(groups[0].ID())
		look := func() (p Pin, health Health) {
			pins, _, err := client.PinsOf(t.Context(), []content.ID{film}, ReadOptions{}, false)
			if err != nil || len(pins) != 1 {
				return p, ""
			}
			return pins[0], HealthOf(pins[0], nil).Health
		}
		w.eventually("there are three copies", func() bool { _, health := look(); return health == HealthOK })
		gone := w.peers[dead].selfPeer()
		w.peers[dead].crash(t)
		began := time.Now()
		w.eventually("a copy is missing", func() bool {
			p, health := look()
			if slices.Contains(p.Copies, gone) {
				t.Fatalf("%s after the leader died its copy counts as verified", time.Since(began))
			}
			return health == HealthDegraded
		})
		if took := time.Since(began); took > 13*time.Second {
			t.Errorf("that took %s, want 13s at most", took)
		}
	})
}
