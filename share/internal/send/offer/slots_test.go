package offer

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// makeFilm makes an offer of one file for one receiver, which is valid for an hour.
func makeFilm(t *testing.T, d *Desk) report.Offer {
	t.Helper()
	o, err := d.Create(report.Offer{Items: []report.OfferItem{{Name: "film", Kind: names.KindFile, Size: 9}}, Left: 1, Expires: time.Now().Add(time.Hour)},
		[]string{"/film"}, false)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// A code that was typed on the wrong computer, or a link that was only looked at, still works for another peer. It
// does not while the first one downloads, and after a delivery.
func TestOnlyADeliveryUsesUpACode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := openDesk(t, nodetest.New(t, 1)[0])
		o := makeFilm(t, d)
		prove := func(p peer.ID, want error) {
			t.Helper()
			if _, err := d.findSentOffer(o.ID).admitOrCountWrongCode(p, true, false); !errors.Is(err, want) {
				t.Errorf("the code of %s is answered with %v, want %v", p, err, want)
			}
		}
		download := func(p peer.ID) (stop func()) {
			d.mu.Lock()
			defer d.mu.Unlock()
			return d.store.findSentOffer(o.ID).addStateWatcher(p)
		}
		prove("phone", nil)
		prove("laptop", nil)
		if now := d.Sent()[0]; len(now.Takers) != 1 || now.Takers[0].Peer != "laptop" || now.Left != 1 {
			t.Errorf("the offer is %+v, want that laptop has it, and that the code still works", now)
		}
		stop := download("laptop")
		prove("phone", ErrCodeBusy)
		prove("laptop", nil)
		if d.Allows(d.Sent()[0].ID, "/film", "phone") || !d.Allows(d.Sent()[0].ID, "/film", "laptop") {
			t.Error("the wrong peer may download the file")
		}
		stop()
		if d.Allows(d.Sent()[0].ID, "/film", "stranger") || !d.Allows(d.Sent()[0].ID, "/film", "phone") || d.Allows(d.Sent()[0].ID, "/film", "stranger") {
			t.Error("the phone does not get its place back, or a stranger gets one")
		}
		d.findSentOffer(o.ID).recordReceiverState("phone", "", report.OfferDelivered)
		prove("laptop", errCodeUsed)
		if now := d.Sent()[0]; now.State != report.OfferDelivered || d.Allows(d.Sent()[0].ID, "/film", "laptop") {
			t.Errorf("after the delivery the offer is %+v", now)
		}
	})
}

// Another peer can't take the place of one that may still resume its download, after the offer has expired.
func TestAnExpiredCodeAdmitsNobodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := openDesk(t, nodetest.New(t, 1)[0])
		o := makeFilm(t, d)
		time.Sleep(59 * time.Minute)
		if _, err := d.findSentOffer(o.ID).admitOrCountWrongCode("phone", true, false); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		if _, err := d.findSentOffer(o.ID).admitOrCountWrongCode("laptop", true, false); !errors.Is(err, errCodeUsed) {
			t.Errorf("after the expiry the code is answered with %v", err)
		}
		if _, err := d.findSentOffer(o.ID).admitOrCountWrongCode("phone", true, false); err != nil {
			t.Errorf("the first receiver can't resume: %v", err)
		}
	})
}

// A web page that lacks some of the files reports everything as delivered. The code must then work again.
func TestAnIncompleteDeliveryCountsAsStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := openDesk(t, nodetest.New(t, 1)[0])
		o := makeFilm(t, d)
		if _, err := d.findSentOffer(o.ID).admitOrCountWrongCode("phone", true, false); err != nil {
			t.Fatal(err)
		}
		d.findSentOffer(o.ID).recordList("phone", []report.OfferItem{{Name: "film", Kind: names.KindFile}})
		d.findSentOffer(o.ID).recordReceiverState("phone", "", report.OfferDelivered)
		if now := d.Sent()[0]; now.State != report.OfferWaiting || now.Takers[0].State != report.OfferWaiting || now.Problem == "" {
			t.Errorf("the offer is %+v, want it open with a problem", now)
		}
	})
}

// A web page closes its connection when the sender has confirmed the delivery. The sender must not record it as stopped
// before it records the delivery.
func TestADeliveredPageIsNotRecordedAsStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 2)
		ann, page := openDesk(t, nodes[0]), openDesk(t, nodes[1])
		ann.Serve()
		defer nodetest.Run(t, nodes)()
		o := makeFilm(t, ann)
		if _, err := ann.findSentOffer(o.ID).admitOrCountWrongCode(nodes[1].ID(), true, false); err != nil {
			t.Fatal(err)
		}
		ask := func(m message) *requestStream {
			t.Helper()
			m.ID = o.ID
			s, err := page.connectAndSendRequest(context.WithoutCancel(t.Context()), nodes[0].ID(), m)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := readAnswer(s.in); err != nil {
				t.Fatal(err)
			}
			return s
		}
		follows := ask(message{Op: opWatch})
		tells := ask(message{Op: opTell, State: report.OfferDelivered})
		follows.end()
		time.Sleep(returnMax + (awaitCloseMax-returnMax)/2)
		if taker := ann.Sent()[0].Takers[0]; taker.State != report.OfferAccepted {
			t.Errorf("the receiver is recorded as %s", taker.State)
		}
		tells.end()
		time.Sleep(time.Second)
		if now := ann.Sent()[0]; now.State != report.OfferDelivered {
			t.Errorf("the offer is %s", now.State)
		}
	})
}
