package offer

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share/report"
)

func proveCodeAs(t *testing.T, s *sentOffer, p peer.ID, want error) {
	t.Helper()
	if _, err := s.admitOrCountWrongCode(p, true, false); !errors.Is(err, want) {
		t.Errorf("the code is answered with %v, want %v", err, want)
	}
}

func TestPickerKeepsItsSlotOnBothPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 2)
		d := openDesk(t, nodes[0])
		defer nodetest.Run(t, nodes)()
		bob := nodes[1].ID()
		if err := nodes[0].Connect(t.Context(), nodes[1].AddrInfo()); err != nil {
			t.Fatal(err)
		}
		address := d.findAddress(bob)
		o := makeFilm(t, d)
		s := d.findSentOffer(o.ID)
		checkOnlyBob := func() {
			t.Helper()
			time.Sleep(2 * time.Minute)
			proveCodeAs(t, s, "cat", errCodeUsed)
			admitGuest(t, d, o, "cat", ErrCodeBusy)
			if !d.IsUsedByOthers(o.ID, "cat") || d.IsUsedByOthers(o.ID, address) {
				t.Errorf("the offer is not only for %q", address)
			}
		}

		proveCodeAs(t, s, bob, nil)
		s.recordReport(bob, message{State: report.OfferWaiting, Browsing: true, Picked: report.OfferPick{Count: 1}})
		checkOnlyBob()

		admitGuest(t, d, o, address, nil)(0)
		checkOnlyBob()

		if err := nodes[0].Connect(t.Context(), nodes[1].AddrInfo()); err != nil {
			t.Fatal(err)
		}
		proveCodeAs(t, s, bob, nil)
		checkOnlyBob()

		if err := d.AllowUses(o.ID, 2); err != nil {
			t.Fatal(err)
		}
		proveCodeAs(t, s, "cat", nil)
	})
}
