package replica

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestSuspectedReplicasAreVerifiedBeforeRepairsAndOldOnes(t *testing.T) {
	now := time.Now()
	suspected, damaged, old, absent := content.ID{1}, content.ID{2}, content.ID{3}, content.ID{4}
	c, _ := newTestConfig(t,
		share.Held{ID: suspected, Verified: now},
		share.Held{ID: damaged, Verified: now},
		share.Held{ID: old, Verified: now.Add(-ScrubDefault / 2)},
	)
	sc := newScrubber(c, newLabels(c), newProblems(), newSignal())
	sc.setRepairQueue([]content.ID{absent, damaged})
	sc.AddMend(suspected)

	for _, want := range []content.ID{suspected, damaged, old} {
		id, urgent, wait := sc.nextReplicaToScrub(nil, now)
		if id != want || urgent != (want != old) || wait {
			t.Errorf("the next is %v (urgent: %t, wait: %t), want %v", id, urgent, wait, want)
		}
	}

	if id, _, wait := sc.nextReplicaToScrub(nil, now.Add(-time.Second)); !wait {
		t.Errorf("%v is due before half of the period", id)
	}
}
