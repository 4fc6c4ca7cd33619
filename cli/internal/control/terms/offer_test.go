package terms

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

func TestCheckOffer(t *testing.T) {
	const refused, week = -1, 7 * 24 * time.Hour
	for offer, want := range map[Offer]time.Duration{
		{}:                                0,
		{Receivers: 3, HasLink: true}:     0,
		{HasReceiver: true, Receivers: 1}: week,
		{IsLeft: true, NamesHolder: true}: week,
		{HasReceiver: true, Seconds: 1.5}: 1500 * time.Millisecond,
		{Receivers: 99_999}:               0,
		{Receivers: -1}:                   refused,
		{HasReceiver: true, Receivers: 2}: refused,
		{IsLeft: true, HasReceiver: true}: refused,
		{IsLeft: true, HasLink: true}:     refused,
		{NamesHolder: true}:               refused,
		{Seconds: -1}:                     refused,
		{Seconds: 0.5}:                    refused,
		{Seconds: 1e300}:                  refused,
	} {
		if _, err := offer.Check(); err == nil {
			t.Errorf("%+v is accepted without content", offer)
		}
		offer.HasContent = true
		got, err := offer.Check()
		if err != nil && fault.Of(err).Code == fault.Usage {
			got = refused
		}
		if got != want {
			t.Errorf("Check of %+v = %v, %v; want %v", offer, got, err, want)
		}
	}
}

func TestWhatAnOfferMayDo(t *testing.T) {
	const open = share.OfferWaiting
	for _, x := range []struct {
		name                             string
		offer                            share.Offer
		isLinkInUse, mayGetLink, mayMove bool
	}{
		{"with a code", share.Offer{State: open}, false, true, true},
		{"unknown", share.Offer{}, false, false, false},
		{"expired", share.Offer{State: share.OfferExpired}, false, false, false},
		{"for a device", share.Offer{State: open, To: "bob", Takers: []share.OfferTaker{{State: share.OfferWaiting}}}, false, false, true},
		{"a request for files", share.Offer{State: open, Receive: true}, false, false, true},
		{"left at a holder", share.Offer{State: open, Sealed: true}, false, false, false},
		{"a browser downloads it", share.Offer{State: open}, true, true, false},
		{"a device downloads it", share.Offer{State: open, Takers: []share.OfferTaker{{State: share.OfferAccepted}}}, false, true, false},
	} {
		if mayGetLink, mayMove := MayGetLink(x.offer), MayMove(x.offer, x.isLinkInUse); mayGetLink != x.mayGetLink || mayMove != x.mayMove {
			t.Errorf("%s: MayGetLink = %t, MayMove = %t; want %t, %t", x.name, mayGetLink, mayMove, x.mayGetLink, x.mayMove)
		}
	}
}
