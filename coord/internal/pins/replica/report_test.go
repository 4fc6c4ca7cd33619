package replica

import (
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestDifferenceIsReportedAgainOnlyLaterOrToANewLeader(t *testing.T) {
	member := &fakeMember{}
	r := newReporter(Config{Member: member}, newSignal())
	d := storeDiff{stored: []content.ID{{1}}}
	start := time.Now()

	for i, step := range []struct {
		leader  peer.ID
		after   time.Duration
		reports int
	}{
		{"", 0, 0},
		{"ann", 0, 1},
		{"ann", reportRetry - 1, 1},
		{"ann", reportRetry, 2},
		{"bob", reportRetry, 3},
	} {
		r.reportChangesToLeader(t.Context(), step.leader, d, start.Add(step.after))
		r.noteLeader(step.leader)
		if got := len(member.reports); got != step.reports {
			t.Errorf("%d reports after step %d, want %d", got, i, step.reports)
		}
	}
}

func TestAccusationIsReportedOnce(t *testing.T) {
	member := &fakeMember{}
	wake := newSignal()
	r := newReporter(Config{Member: member}, wake)
	accusation := wire.Accusation{Peer: "bob", ID: content.ID{1}}

	r.Accuse(accusation)
	r.Accuse(accusation)
	if len(wake) == 0 {
		t.Error("an accusation does not wake the loop")
	}

	r.reportChangesToLeader(t.Context(), "ann", storeDiff{}, time.Now())
	r.reportChangesToLeader(t.Context(), "ann", storeDiff{}, time.Now())
	if len(member.reports) != 1 || !slices.Equal(member.reports[0].Accused, []wire.Accusation{accusation}) {
		t.Errorf("the reports are %+v, want one with one accusation", member.reports)
	}
}
