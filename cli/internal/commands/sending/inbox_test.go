package sending

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// An offer that was left at another peer must show where it is, and that peer must not show what it can't know.
func TestSealedOffersAreListed(t *testing.T) {
	until := time.Now().Add(72 * time.Hour)
	end := until.Format("2006-01-02 15:04")
	film := []share.OfferItem{{Name: "film.mp4", Kind: share.KindFile, Size: 3 << 20}}
	devices := human.Devices{Trust: share.Trust{Friends: []share.Friend{{Peer: "nas", Name: "nas"}, {Peer: "ann", Name: "ann"}}}}
	sealed := share.Offer{ID: "k3v9", From: "ann", Holder: "nas", Sealed: true, Code: "4821-guitar-river-lamp-ocean-pizza-wolf",
		Items: film, Count: 1, Size: 3 << 20, State: share.OfferLeft, Expires: until}
	ended := sealed
	stored := sealed
	ended.State = share.OfferEnded
	ended.Code = "4821"
	stored.State = share.OfferWaiting
	stored.Code = "4821"
	stored.Items = nil
	stored.Count = 0
	for _, row := range []struct {
		offer share.Offer
		want  string
	}{
		{sealed, "k3v9  left       film.mp4, 3.0 MiB  to 4821-guitar-river-lamp-ocean-pizza-wolf  at nas (" + share.ShortPeer("nas") + ")  until " + end},
		{ended, "k3v9  ended      film.mp4, 3.0 MiB  at nas (" + share.ShortPeer("nas") + ")"},
		{stored, "k3v9  waiting    encrypted files, 3.0 MiB  for ann (" + share.ShortPeer("ann") + ")  until " + end},
	} {
		if got := offerLine(row.offer, describeReceivers(devices, row.offer)); got != row.want {
			t.Errorf("%s is listed as\n%s\nwant\n%s", row.offer.State, got, row.want)
		}
	}
	received := sealed
	received.From = "nas"
	received.Alias = "Ann\x1b"
	received.Code = ""
	received.State = share.OfferDelivered
	if got, want := offerLine(received, describeSender(devices, received)), "k3v9  delivered  film.mp4, 3.0 MiB  from Ann\\x1b (by way of nas)"; got != want {
		t.Errorf("the receiver lists\n%s\nwant\n%s", got, want)
	}
	lines := openOfferLines(&offers.Offered{Offer: sealed}, "nas", "p2pshare inbox end k3v9", 24, time.Now())
	want := []string{"leaves    film.mp4, 3.0 MiB", "at        nas, encrypted",
		"get it    p2pshare get " + sealed.Code, "until     " + end + ", or p2pshare inbox end k3v9"}
	if !slices.Equal(lines, want) {
		t.Errorf("send prints\n%s\nwant\n%s", strings.Join(lines, "\n"), strings.Join(want, "\n"))
	}
}

func TestOfferIDsCanBeShortened(t *testing.T) {
	known := []share.Offer{{ID: "abc1", State: share.OfferWaiting, From: "ann"}, {ID: "abd2", State: share.OfferWaiting, From: "me"}, {ID: "ab", From: "ann", State: share.OfferDelivered}}
	for begun, want := range map[string]string{"abc": "abc1", "abd2": "abd2", "ab": "ab", "a": "a", "x": "x"} {
		if got := expandOfferID(known, begun); got != want {
			t.Errorf("%s means %s, want %s", begun, got, want)
		}
	}
	if id, err := onlyWaitingOffer(known, "me"); id != "abc1" || err != nil {
		t.Errorf("the only one that waits is %q, %v", id, err)
	}
	if _, err := onlyWaitingOffer(known, "bob"); fault.Of(err).Code != fault.Ambiguous {
		t.Errorf("of two that wait one is taken: %v", err)
	}
	if _, err := onlyWaitingOffer(nil, "me"); fault.Of(err).Code != fault.NotFound {
		t.Errorf("of none one is taken: %v", err)
	}
}
