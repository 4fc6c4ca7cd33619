package offer

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share/report"
)

// admitGuest calls Desk.AdmitGuest, and checks that it returns the error want.
func admitGuest(t *testing.T, d *Desk, o report.Offer, address string, want error) (release func(keep time.Duration)) {
	t.Helper()
	release, err := d.AdmitGuest(o.ID, address)
	if !errors.Is(err, want) {
		t.Errorf("the guest %s gets %v, want %v", address, err, want)
	}
	return release
}

func TestGuestKeepsASlotBetweenFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := openDesk(t, nodetest.New(t, 1)[0])
		o := makeFilm(t, d)
		admitGuest(t, d, o, "bob", nil)(time.Minute)
		admitGuest(t, d, o, "cat", ErrCodeBusy)
		admitGuest(t, d, o, "bob", nil)(time.Minute)
		time.Sleep(time.Minute)
		admitGuest(t, d, o, "cat", nil)
	})
}

func TestGuestAndPeerDoNotShareASlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := openDesk(t, nodetest.New(t, 1)[0])
		o := makeFilm(t, d)
		s := d.findSentOffer(o.ID)
		prove := func(want error) {
			t.Helper()
			if _, err := s.admitOrCountWrongCode("laptop", true, false); !errors.Is(err, want) {
				t.Errorf("the code is answered with %v, want %v", err, want)
			}
		}
		release := admitGuest(t, d, o, "phone", nil)
		prove(ErrCodeBusy)
		release(0)
		prove(nil)

		d.mu.Lock()
		stop := s.addStateWatcher("laptop")
		d.mu.Unlock()
		admitGuest(t, d, o, "phone", ErrCodeBusy)
		stop()

		release = admitGuest(t, d, o, "phone", nil)
		if d.Allows(d.Sent()[0].ID, "/film", "laptop") {
			t.Error("the peer can resume its download while the guest has its slot")
		}
		release(0)
		if !d.Allows(d.Sent()[0].ID, "/film", "laptop") {
			t.Error("the peer does not get its slot back")
		}
	})
}

func TestEachGuestUsesUpOneSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := openDesk(t, nodetest.New(t, 1)[0])
		o := makeFilm(t, d)
		if err := d.AllowUses(o.ID, 2); err != nil {
			t.Fatal(err)
		}
		admitGuest(t, d, o, "bob", nil)
		admitGuest(t, d, o, "cat", nil)
		for _, done := range []string{"bob", "cat"} {
			admitGuest(t, d, o, "dan", ErrCodeBusy)
			if err := d.RecordBrowserDownload(o.ID, done); err != nil {
				t.Fatal(err)
			}
		}
		admitGuest(t, d, o, "dan", report.ErrNotFound)
	})
}

func TestSenderThatHasGoneDoesNotBlockARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 2)
		d := openDesk(t, nodes[0])
		bob := nodes[1].ID()
		r, err := d.Create(report.Offer{Receive: true, Dir: "/in", Left: 1, Expires: time.Now().Add(time.Hour)}, nil, false)
		if err == nil {
			_, err = d.findSentOffer(r.ID).admitOrCountWrongCode(bob, true, false)
		}
		if err != nil {
			t.Fatal(err)
		}
		sent, err := d.AddToInbox(report.Offer{ID: NewID(), From: bob, Request: r.ID, Count: 1, Expires: r.Expires}, r.Dir)
		if err != nil {
			t.Fatal(err)
		}
		admitGuest(t, d, r, "cat", ErrCodeBusy)
		if err := d.RecordResult(sent, report.OfferAccepted, "its sender can't be reached now"); err != nil {
			t.Fatal(err)
		}
		admitGuest(t, d, r, "cat", nil)
		if state := d.Inbox()[0].State; state != report.OfferDeclined {
			t.Errorf("the offer of the sender that has lost its slot is %s", state)
		}
	})
}
