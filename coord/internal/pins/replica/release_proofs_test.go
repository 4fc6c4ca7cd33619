package replica

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/share/content"
)

// A proof by one member does not count for another one that is planned instead of it.
func TestProofCoversPlannedHolders(t *testing.T) {
	film := content.ID{1}
	plan := pinset.SimulatePlan([]pinset.Member{{Peer: "holder", Capacity: 1 << 30}}, []pinset.Pin{{ID: film, Kind: pinset.KindFile, Size: 1, Replicas: 1}})
	pv := newProver(Config{}, nil, newSignal())
	pv.recordProof(film, []pinset.Peer{"another"})
	if pv.checkOrRequestProofs(plan, film, time.Now()) {
		t.Error("the proof of a member that is to hold it no more counts")
	}
	pv.recordProof(film, []pinset.Peer{"holder"})
	if !pv.checkOrRequestProofs(plan, film, time.Now()) {
		t.Error("the proof of the member that is to hold it does not count")
	}
}

func TestForgottenProofIsRequestedAgainOnce(t *testing.T) {
	film := content.ID{1}
	plan := pinset.SimulatePlan([]pinset.Member{{Peer: "holder", Capacity: 1 << 30}}, []pinset.Pin{{ID: film, Kind: pinset.KindFile, Size: 1, Replicas: 1}})
	pv := newProver(Config{}, nil, newSignal())
	pv.recordProof(film, []pinset.Peer{"holder"})

	pv.forgetProof(film)
	for range 2 {
		if pv.checkOrRequestProofs(plan, film, time.Now()) {
			t.Error("a forgotten proof counts")
		}
	}
	if got := len(pv.toProve); got != 1 {
		t.Errorf("%d checks wait, want 1", got)
	}
}
