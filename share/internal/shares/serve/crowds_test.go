package serve

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/transfer/swarm"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

func TestDeviceCountsOnlyIfItIsThereLongEnough(t *testing.T) {
	daemon := wire.Progress{Serves: true, Needs: 5}
	plainGet := wire.Progress{Serves: true, Needs: 5, Lasts: 65}
	for _, c := range []struct {
		name          string
		holder, other wire.Progress
		silence       time.Duration
		want          swarm.Supply
	}{
		{"the other needs 20 s", plainGet, wire.Progress{Needs: 20}, 0, swarm.SuppliesItsGroups},
		{"the other outlasts its stay", plainGet, wire.Progress{Needs: 100}, 0, swarm.SuppliesNothing},
		{"the other does not report", plainGet, wire.Progress{}, 0, swarm.SuppliesNothing},
		{"a daemon waits for all", daemon, wire.Progress{}, 0, swarm.SuppliesItsGroups},
		{"its lid is closed", daemon, wire.Progress{Needs: 20}, silenceMax, swarm.SuppliesNothing},
		{"it does not seed", wire.Progress{Needs: 5}, wire.Progress{Needs: 20}, 0, swarm.SuppliesNothing},
		{"it has ended", wire.Progress{End: wire.EndedWithAll}, wire.Progress{Needs: 20}, 0, swarm.SuppliesNothing},
		{"it keeps seeding", wire.Progress{End: wire.EndedWithAll, Serves: true}, wire.Progress{}, time.Hour, swarm.SuppliesAll},
	} {
		synctest.Test(t, func(t *testing.T) {
			holder := &receiver{last: c.holder, reportStreams: 1, heardAt: time.Now().Add(-c.silence)}
			both := &crowd{receivers: map[peer.ID]*receiver{"holder": holder, "other": {last: c.other, dataStreams: 1}}}
			if got := holder.supply(both.estimateSecondsLeft()); got != c.want {
				t.Errorf("%s: the supply is %d, want %d", c.name, got, c.want)
			}
		})
	}
}
