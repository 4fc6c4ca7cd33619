package offer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share/report"
)

// TestWhatWasDeclinedDoesNotComeBack: the user declines an offer and removes it from the list, before its
// sender knows.
func TestWhatWasDeclinedDoesNotComeBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 2)
		ann := nodes[0].ID()
		bob := openDesk(t, nodes[1])
		defer nodetest.Run(t, nodes)()
		h := newHead(report.Offer{ID: "a1", Text: "hello", Expires: time.Now().Add(time.Hour)}, "")
		if answer := bob.receiveOffer(ann, h); answer.State != report.OfferWaiting {
			t.Fatalf("an offer is answered by %+v", answer)
		}
		for range 2 {
			if err := bob.Decline(t.Context(), "a1"); err != nil {
				t.Fatal(err)
			}
		}
		bob.store, _, _ = openOfferStore(bob.cfg.Dir) // restart the peer
		if answer := bob.receiveOffer(ann, h); answer.State != report.OfferDeclined || len(bob.Inbox()) != 0 {
			t.Errorf("offered again it is answered by %+v, and the inbox has %+v", answer, bob.Inbox())
		}
		if err := bob.Decline(t.Context(), "a1"); err == nil {
			t.Error("what is off the list is taken off again")
		}
	})
}

func TestOffersOfContactsLeaveRoomForStrangers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 3)
		ann := nodes[0].ID()
		bob := openDesk(t, nodes[1])
		bob.cfg.Friend = func(p peer.ID) bool { return p == ann }
		defer nodetest.Run(t, nodes)()
		for range inboxMax {
			bob.store.Inbox = append(bob.store.Inbox, &inboxOffer{Offer: report.Offer{From: ann, State: report.OfferWaiting}})
		}
		if reason := bob.inboxRefusalReason(nodes[2].ID(), false); reason != "" {
			t.Errorf("the first offer of a stranger is refused: %s", reason)
		}
	})
}

func TestNobodyOffersWithTheIDOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 3)
		ann := nodes[0].ID()
		eve := nodes[2].ID()
		bob := openDesk(t, nodes[1])
		defer nodetest.Run(t, nodes)()
		offer := func(p peer.ID) message {
			return bob.receiveOffer(p, newHead(report.Offer{ID: "a1", Text: "hello", Expires: time.Now().Add(time.Hour)}, ""))
		}
		if first, again, other := offer(ann), offer(ann), offer(eve); first.Error != "" || again.Error != "" || other.Error == "" || len(bob.Inbox()) != 1 {
			t.Errorf("the answers are %+v, %+v and %+v", first, again, other)
		}
	})
}

// TestOfferThatEndsAfterItsLastByteIsDelivered: the sender ends an offer that the receiver has, but still writes to its
// disk.
func TestOfferThatEndsAfterItsLastByteIsDelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 2)
		ann := nodes[0].ID()
		bob := openDesk(t, nodes[1])
		defer nodetest.Run(t, nodes)()
		bob.receiveOffer(ann, newHead(report.Offer{ID: "a1", Text: "hello", Expires: time.Now().Add(time.Hour)}, ""))
		if _, err := bob.Accept("a1", t.TempDir(), false); err != nil {
			t.Fatal(err)
		}
		bob.recordWithdrawal("a1", ann)
		if err := bob.RecordResult(bob.Inbox()[0], report.OfferDelivered, ""); err != nil || bob.Inbox()[0].State != report.OfferDelivered {
			t.Errorf("Took = %v, and the inbox has %+v", err, bob.Inbox())
		}
		if err := bob.RecordResult(bob.Inbox()[0], report.OfferAccepted, "no space left"); err == nil {
			t.Error("what was delivered is downloaded again")
		}
	})
}

func TestOnlyOffersThatWereNeverAcceptedAreMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 2)
		bob := openDesk(t, nodes[1])
		var missed []report.Offer
		bob.cfg.Missed = func(o report.Offer) { missed = append(missed, o) }
		defer nodetest.Run(t, nodes)()
		for _, id := range []string{"accepted", "ignored"} {
			bob.receiveOffer(nodes[0].ID(), newHead(report.Offer{ID: id, Text: "hello", Expires: time.Now().Add(time.Hour)}, ""))
		}
		if _, err := bob.Accept("accepted", t.TempDir(), false); err != nil {
			t.Fatal(err)
		}

		bob.applyOfferDeadlines(time.Now().Add(2 * acceptedMax))
		if len(missed) != 1 || missed[0].ID != "ignored" || missed[0].State != report.OfferExpired {
			t.Errorf("the missed offers are %+v", missed)
		}
	})
}
