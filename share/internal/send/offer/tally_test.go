package offer

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/nodetest"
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

func TestQuestionAfterAStopIsNoNewDownload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 2)
		ann, bob := openDesk(t, nodes[0]), openDesk(t, nodes[1])
		nodes[0].Handle(Protocol, node.HandlerConfig{}, ann.serveOffers)
		defer nodetest.Run(t, nodes)()
		o, err := ann.Create(report.Offer{To: nodes[1].ID(), Expires: time.Now().Add(time.Hour)}, []string{"/letter"}, false)
		if err := errors.Join(err, nodes[1].Connect(t.Context(), nodes[0].AddrInfo())); err != nil {
			t.Fatal(err)
		}
		bob.askAndRecordWhetherEnded(t.Context(), o)
		synctest.Wait()
		if takers := ann.Sent()[0].Takers; len(takers) != 1 || takers[0].Stopped {
			t.Errorf("the receivers are %+v, want one that has not begun", takers)
		}
	})
}
