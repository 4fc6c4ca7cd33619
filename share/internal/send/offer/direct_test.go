package offer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share/report"
)

// The sender repeats its offer, and a receiver that has paused the download still answers "accepted".
func TestAnswerOfAnIdleReceiverIsNoDownload(t *testing.T) {
	const bob = peer.ID("bob")
	for name, c := range map[string]struct {
		meanwhile func(directOffer)
		want      report.OfferState
	}{
		"is about to begin": {func(directOffer) {}, report.OfferAccepted},
		"has not begun":     {func(directOffer) { time.Sleep(time.Minute) }, report.OfferWaiting},
		"has paused":        {func(s directOffer) { s.recordDownloadStopped(bob, report.Tally{}) }, report.OfferWaiting},
		"was gone":          {func(s directOffer) { s.recordLoss(bob) }, report.OfferWaiting},
		"downloads": {func(s directOffer) {
			s.addStateWatcher(bob)
			time.Sleep(time.Minute)
		}, report.OfferAccepted},
	} {
		synctest.Test(t, func(t *testing.T) {
			nodes := nodetest.New(t, 1)
			ann := openDesk(t, nodes[0])
			defer nodetest.Run(t, nodes)()
			o, err := ann.Create(report.Offer{To: bob, Items: []report.OfferItem{{Size: 1}}, Expires: time.Now().Add(time.Hour)}, []string{"/letter"}, false)
			if err != nil {
				t.Fatal(err)
			}
			s := directOffer{ann.findSentOffer(o.ID)}

			s.recordAnswer(message{State: report.OfferAccepted}, nil)
			c.meanwhile(s)
			s.recordAnswer(message{State: report.OfferAccepted}, nil)

			if got := ann.Sent()[0].Takers[0]; got.State != c.want || got.Stopped != (c.want == report.OfferWaiting) {
				t.Errorf("a receiver that %s is %+v, want it %s", name, got, c.want)
			}
		})
	}
}
