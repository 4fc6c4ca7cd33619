package offer

import (
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestForgedCardsChangeTheProblemOnlyOncePerCause(t *testing.T) {
	d := &Desk{cfg: Config{Dir: t.TempDir()}, store: &offerStore{}}
	s := &sentOffer{Offer: report.Offer{State: report.OfferWaiting}, desk: d}
	changes := 0
	for i := range 100 {
		before := s.Problem
		s.recordFailedMeeting("stranger", &node.NoRouteError{IsStrictThere: i%2 == 0})
		if s.Problem != before {
			changes++
		}
	}
	if changes != 2 {
		t.Errorf("the problem has changed %d times, want 2", changes)
	}
	s.forgetFailedMeetings()
	if s.Problem != "" {
		t.Errorf("after a receiver has come, the problem is still %q", s.Problem)
	}
}
