package replica

import (
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestStandInDownloadsUntilItDeclines(t *testing.T) {
	pin := pinset.Pin{ID: content.ID{1}, Kind: pinset.KindFile, Size: 1, Replicas: 1, Index: 1}
	plan := pinset.SimulatePlan([]pinset.Member{{Peer: "ann", Capacity: 1 << 30}, {Peer: "bob", Capacity: 1 << 30}}, []pinset.Pin{pin})
	place, _ := plan.Place(pin.ID)

	c, _ := newTestConfig(t)
	c.Self = place.Reserve[0]
	vo := newVolunteer(c, newProblems(), newSignal())
	isDownloaded := func() bool {
		d := storeDiff{planned: map[content.ID]bool{}}
		vo.addVolunteered(&d, plan)
		return slices.Contains(d.missing, pin.ID)
	}

	if isDownloaded() {
		t.Error("the member downloads a pin for which it was not chosen")
	}

	vo.addStandIns([]content.ID{pin.ID})
	if !isDownloaded() || !vo.hasVolunteered(pin.ID) {
		t.Error("the member does not download a pin for which it stands in")
	}

	vo.declinePin(pin)
	if isDownloaded() || vo.CanStandIn(plan, pin.ID) {
		t.Error("the member stands in for a pin that it has declined")
	}
}
