package offer

import (
	"testing"

	"github.com/p2pshare/p2pshare/share/report"
)

func TestReportsWithoutAValidTallyAreNotCalledWhole(t *testing.T) {
	listed := report.Tally{Files: 7, Of: 8}
	s := &sentOffer{Offer: report.Offer{Tally: listed}}
	two := report.OfferPick{Count: 2}
	for name, x := range map[string]struct {
		report message
		want   report.Tally
	}{
		"all that was listed": {message{State: report.OfferDelivered}, listed},
		"impossible numbers":  {message{State: report.OfferDelivered, Tally: report.Tally{Files: 9, Of: 8}}, listed},
		"a page picks files":  {message{State: report.OfferWaiting, Browsing: true, Picked: two}, report.Tally{Files: 2, Of: 8}},
		"a peer picks items":  {message{State: report.OfferDelivered, Picked: two}, report.Tally{}},
		"declined":            {message{State: report.OfferDeclined}, report.Tally{}},
	} {
		if got := s.judgeReport(report.OfferTaker{}, x.report); got != x.want {
			t.Errorf("%s: %s, want %s", name, got, x.want)
		}
	}
}
