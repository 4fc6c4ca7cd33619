package offer

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// TestReceiversWaitForTheHashing checks that a receiver waits until the files are hashed, also for longer than its timeout.
// The lifetime of the offer begins then.
func TestReceiversWaitForTheHashing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 2)
		ann := openDesk(t, nodes[0])
		ann.cfg.Giving = func(peer.ID) bool { return false }
		nodes[0].Handle(Protocol, node.HandlerConfig{}, ann.serveOffers)
		defer nodetest.Run(t, nodes)()
		o, err := ann.Create(report.Offer{Left: 1, Hashing: true, Expires: time.Now().Add(time.Minute), Items: []report.OfferItem{{Name: "film", Kind: names.KindFile, Size: 5}}}, []string{"/film"}, false)
		if err != nil {
			t.Fatal(err)
		}
		ann.store.findSentOffer(o.ID).To = nodes[1].ID()
		ann.RecordHashed(o.ID, 2)
		if err := nodes[1].Connect(t.Context(), nodes[0].AddrInfo()); err != nil {
			t.Fatal(err)
		}
		s, err := nodes[1].Open(t.Context(), nodes[0].ID(), Protocol, node.OpenOptions{})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Reset()
		if err := wire.WriteLine(s, message{Op: opTake, ID: o.ID, Progress: true}); err != nil {
			t.Fatal(err)
		}
		in := wire.NewLineReader(s)
		for begun := time.Now(); time.Since(begun) < 2*itemsWait; {
			if m, err := readMessage(in); err != nil || m.Hashed == nil || *m.Hashed != 2 {
				t.Fatalf("the receiver gets %+v, %v after %s", m, err, time.Since(begun))
			}
		}
		if ended, _ := ann.applyOfferDeadlines(time.Now()); len(ended) > 0 {
			t.Error("the offer expires during the hashing")
		}
		if _, err := ann.SetItems(o.ID, o.Items, time.Minute, false); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"film", ""} {
			if m, err := readMessage(in); err != nil || m.End != (want == "") || (m.Item != nil && string(m.Item.Name) != want) {
				t.Errorf("after the hashing: %+v, %v, want the item %q", m, err, want)
			}
		}
		if ended, _ := ann.applyOfferDeadlines(time.Now().Add(time.Hour)); len(ended) != 1 {
			t.Errorf("expired after the lifetime: %d offers, want 1", len(ended))
		}
	})
}

// TestReceiversWaitBrieflyForTheSize checks that a code works while the sender still walks a large directory. The search
// for a code may end after ten seconds.
func TestReceiversWaitBrieflyForTheSize(t *testing.T) {
	for known, want := range map[time.Duration]int64{time.Second: 5, time.Hour: 0} {
		synctest.Test(t, func(t *testing.T) {
			nodes := nodetest.New(t, 2)
			ann, bob := openDesk(t, nodes[0]), openDesk(t, nodes[1])
			nodes[0].Handle(CodeProtocol, node.HandlerConfig{}, ann.serveCode)
			defer nodetest.Run(t, nodes)()
			items := []report.OfferItem{{Name: "photos", Kind: names.KindDir}}
			o, err := ann.Create(report.Offer{Left: 1, Hashing: true, Expires: time.Now().Add(time.Hour), Items: items}, []string{"/photos"}, false)
			if err != nil {
				t.Fatal(err)
			}
			code, err := names.ParseCode(o.Code)
			if err != nil {
				t.Fatal(err)
			}
			defer time.AfterFunc(known, func() { ann.SetSizes(o.ID, []report.OfferItem{{Name: "photos", Kind: names.KindDir, Size: 5}}) }).Stop()
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			if got, err := bob.Find(ctx, code, []peer.AddrInfo{nodes[0].AddrInfo()}, SearchNews{}); err != nil || got.Size != want {
				t.Errorf("Find = %+v, %v, want the size %d", got, err, want)
			}
		})
	}
}

func TestOfferReleasesOnlyItsOwnFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ann := openDesk(t, nodetest.New(t, 1)[0])
		var released []string
		ann.cfg.Release = func(id string, paths []string) { released = append(append(released, id), paths...) }
		for _, id := range []string{"first", "second"} {
			if _, err := ann.Create(report.Offer{ID: id, Left: 1, Expires: time.Now().Add(time.Hour)}, []string{"/film"}, false); err != nil {
				t.Fatal(err)
			}
		}
		ann.findSentOffer("first").finishOffer(report.OfferEnded)
		if want := []string{"first", "/film"}; !slices.Equal(released, want) {
			t.Errorf("released %q, want %q", released, want)
		}
		if ann.Includes("first", "/film") || !ann.Includes("second", "/film") {
			t.Error("only the second offer must still have the film")
		}
	})
}

// TestDeliveredStaysDelivered checks that a late request of a receiver that has everything does not keep the offer
// open.
func TestDeliveredStaysDelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ann := openDesk(t, nodetest.New(t, 1)[0])
		o, err := ann.Create(report.Offer{Left: 2, Expires: time.Now().Add(time.Hour)}, []string{"/film"}, false)
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range []peer.ID{"bob", "cat"} {
			if _, err := ann.findSentOffer(o.ID).admitOrCountWrongCode(p, true, false); err != nil {
				t.Fatal(err)
			}
		}
		ann.findSentOffer(o.ID).recordReceiverState("bob", "", report.OfferDelivered)
		ann.findSentOffer(o.ID).recordReceiverState("bob", "", report.OfferAccepted)
		ann.findSentOffer(o.ID).recordReceiverState("cat", "", report.OfferDelivered)
		if now := ann.Sent()[0]; now.State != report.OfferDelivered {
			t.Errorf("the offer is %s, want delivered: %+v", now.State, now.Takers)
		}
	})
}

// A suspended offer keeps its code over a restart, and ends soon if its command does not resume it.
func TestSuspendedOfferWaitsForItsCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 1)
		before := openDesk(t, nodes[0])
		resumed := makeFilm(t, before)
		forgotten := makeFilm(t, before)
		other := makeFilm(t, before)
		if err := errors.Join(before.Suspend(resumed.ID), before.Suspend(forgotten.ID)); err != nil {
			t.Fatal(err)
		}
		ann, err := Open(before.cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer nodetest.Run(t, nodes, func(ctx context.Context) error {
			ann.Run(ctx)
			return nil
		})()
		time.Sleep(suspendedMax / 2)
		if now, err := ann.Resume(resumed.ID); err != nil || now.Code != resumed.Code {
			t.Errorf("Resume = %+v, %v, want the code %s", now, err, resumed.Code)
		}
		if _, err := ann.Resume(other.ID); !errors.Is(err, report.ErrNotFound) {
			t.Errorf("Resume of an offer that was not suspended = %v", err)
		}
		time.Sleep(suspendedMax)
		for _, o := range ann.Sent() {
			if o.State.Open() != (o.ID == resumed.ID) {
				t.Errorf("the offer %s is %s, want that only %s is open", o.ID, o.State, resumed.ID)
			}
		}
		if data, _ := os.ReadFile(filepath.Join(ann.cfg.Dir, bookName)); strings.Contains(string(data), resumed.Code) {
			t.Error("the words of the resumed code stay on the disk")
		}
	})
}
