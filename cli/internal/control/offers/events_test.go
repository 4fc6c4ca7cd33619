package offers

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

func TestOfferNews(t *testing.T) {
	at := time.Unix(1_800_000_000, 0)
	offer := func(state share.OfferState, tries int, takers ...share.OfferTaker) share.Offer {
		return share.Offer{State: state, Tries: tries, Takers: takers}
	}
	ann := func(s share.OfferState, after time.Duration) share.OfferTaker {
		return share.OfferTaker{Peer: "ann", Alias: "Ann", State: s, At: at.Add(after)}
	}
	browser := share.OfferTaker{Alias: "192.168.1.7", State: share.OfferDelivered, At: at}
	for _, test := range []struct {
		name        string
		before, now share.Offer
		want        []api.Event
	}{
		{"nothing", offer("waiting", 1), offer("waiting", 1), nil},
		{"a wrong code", offer("waiting", 0), offer("waiting", 1), []api.Event{&WrongCode{1, 63}}},
		{"the last wrong code", offer("waiting", 63), offer("locked", 64), []api.Event{&WrongCode{64, 0}}},
		{"taken", offer("waiting", 0), offer("accepted", 0, ann("accepted", 0)), []api.Event{&Taking{"ann", "Ann"}}},
		{"delivered", offer("accepted", 0, ann("accepted", 0)), offer("delivered", 0, ann("delivered", time.Second)),
			[]api.Event{&Delivered{Receiver: "ann", Alias: "Ann", Seconds: 1}}},
		{"taken by a receiver without a name yet", offer("waiting", 0), offer("accepted", 0, share.OfferTaker{Peer: "ann", State: "accepted"}), nil},
		{"its name", offer("accepted", 0, share.OfferTaker{Peer: "ann", State: "accepted"}), offer("accepted", 0, ann("accepted", 0)), []api.Event{&Taking{"ann", "Ann"}}},
		{"resumed", offer("waiting", 0, ann("waiting", 0)), offer("accepted", 0, ann("accepted", 0)), []api.Event{&Taking{"ann", "Ann"}}},
		{"taken and delivered since", offer("waiting", 0), offer("delivered", 0, ann("delivered", 0)),
			[]api.Event{&Taking{"ann", "Ann"}, &Delivered{Receiver: "ann", Alias: "Ann"}}},
		{"another device has taken the place of the first one", offer("waiting", 0, share.OfferTaker{Peer: "bob", Alias: "Bob", State: "accepted"}),
			offer("waiting", 0, ann("accepted", 0)), []api.Event{&Taking{"ann", "Ann"}}},
		{"declined", offer("waiting", 0, ann("waiting", 0)), offer("declined", 0, ann("declined", 0)), []api.Event{&Declined{Receiver: "ann", Alias: "Ann"}}},
		{"a browser", offer("accepted", 0, ann("accepted", 0)), offer("accepted", 0, ann("accepted", 0), browser),
			[]api.Event{&Delivered{Browser: "192.168.1.7"}}},
	} {
		if diff := cmp.Diff(test.want, offerChangeEvents(test.before, test.now)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.name, diff)
		}
	}
}

func TestOfferEnd(t *testing.T) {
	got := share.OfferTaker{State: share.OfferDelivered}
	for state, want := range map[share.OfferState]fault.Code{share.OfferDelivered: fault.Done, share.OfferExpired: fault.Timeout,
		share.OfferLocked: fault.Refused, share.OfferDeclined: fault.Refused, share.OfferEnded: fault.Interrupted} {
		sent, err := offerResult(share.Offer{State: state, Takers: []share.OfferTaker{got}})
		if (want == fault.Done && (err != nil || sent.Receivers != 1)) || (want != fault.Done && (err == nil || fault.Of(err).Code != want)) {
			t.Errorf("%s: %+v, %v, want code %d", state, sent, err, want)
		}
	}
}

func TestFriendsAreAskedBeforeMembers(t *testing.T) {
	friends := []share.Friend{{Peer: "nas"}, {Peer: "me"}, {Peer: "bob"}}
	if got, want := listFriendsAndMembers("me", friends, []peer.ID{"cat", "bob", "dan"}), []peer.ID{"nas", "bob", "cat", "dan"}; !slices.Equal(got, want) {
		t.Errorf("candidates %v, want %v", got, want)
	}
}

// TestSealedOfferIsLeft follows a sealed offer until its holder has everything.
func TestSealedOfferIsLeft(t *testing.T) {
	o := share.Offer{ID: "k3v9", Size: 100, Sealed: true, Holder: "nas", Code: "4821-guitar-river-lamp-ocean-pizza-wolf"}
	start := time.Now()
	sent := deliveries{}
	upload := []share.Upload{{Peer: "nas", Bytes: 40}}
	sent.updateProgress(withHolderAsReceiver(o), upload, start)
	p, stalled := sent.updateProgress(withHolderAsReceiver(o), upload, start.Add(sendingStall))
	if p.Done != 40 || p.Total != 100 || len(stalled) != 1 {
		t.Fatalf("progress %+v, stalled %v, want 40 of 100 and the holder", p, stalled)
	}
	if got, want := stallNote(o, stalled[0]).Message, share.ShortPeer("nas")+" has received nothing for 5 s; it continues automatically"; got != want {
		t.Errorf("note %q, want %q", got, want)
	}
	o.State = share.OfferLeft
	if end, err := offerResult(o); err != nil || end.ID != "k3v9" || end.Holder != "nas" || end.Receivers != 0 {
		t.Errorf("the end is %+v, %v, want the holder and no receiver", end, err)
	}
	o.State = share.OfferExpired
	if _, err := offerResult(o); err == nil || !strings.Contains(err.Error(), "before everything was stored") {
		t.Errorf("an offer that expires during the upload ends with %v", err)
	}
}

func TestSendingProgress(t *testing.T) {
	o := share.Offer{Size: 100, Takers: []share.OfferTaker{{Peer: "ann", State: "accepted"}, {Peer: "bob", State: "accepted"}, {Peer: "cat", State: "delivered"}}}
	sent := deliveries{}
	start := time.Now()
	for _, step := range []struct {
		after   int // seconds
		uploads []share.Upload
		done    int64
		phase   share.Phase
		stalled []share.OfferTaker
	}{
		{0, []share.Upload{{Peer: "ann", Bytes: 40, Rate: 10}, {Peer: "cat", Bytes: 100}, {Peer: "dan", Bytes: 7}}, 40, PhaseSending, nil},
		{3, []share.Upload{{Peer: "bob", Bytes: 5}}, 45, PhaseSending, nil}, // ann has no stream for a moment
		{5, []share.Upload{{Peer: "bob", Bytes: 5}}, 45, PhaseSending, o.Takers[:1]},
		{8, []share.Upload{{Peer: "bob", Bytes: 5, Rate: 9}}, 45, share.PhaseWaiting, o.Takers[1:2]},
		{9, nil, 45, share.PhaseWaiting, nil},
		{10, []share.Upload{{Peer: "ann", Bytes: 20}}, 65, PhaseSending, nil}, // ann resumes
		{11, []share.Upload{{Peer: "ann", Bytes: 300}}, 105, PhaseSending, nil},
	} {
		p, stalled := sent.updateProgress(o, step.uploads, start.Add(time.Duration(step.after)*time.Second))
		if p.Done != step.done || p.Total != 200 || p.Phase != step.phase || (p.Phase == share.PhaseWaiting && p.Rate > 0) {
			t.Errorf("after %d s: %+v, want %d of 200, %s", step.after, p, step.done, step.phase)
		}
		if diff := cmp.Diff(step.stalled, stalled); diff != "" {
			t.Errorf("after %d s stalled (-want +got):\n%s", step.after, diff)
		}
	}
}

// TestStoppedReceiver has a receiver stop and resume its download.
func TestStoppedReceiver(t *testing.T) {
	start := time.Now()
	offer := func(state share.OfferState) share.Offer {
		return share.Offer{Size: 200, Code: "4821-guitar-river-lamp", Expires: start, Takers: []share.OfferTaker{{Peer: "ann", Alias: "Ann", State: state}}}
	}
	sent := deliveries{}
	upload := []share.Upload{{Peer: "ann", Bytes: 50}}
	sent.updateProgress(offer("accepted"), upload, start)
	pausing := disconnectTimes{}
	var stopped []share.OfferTaker
	before := offer("accepted")
	for i, step := range []struct {
		after time.Duration
		state share.OfferState
		want  int
	}{
		{0, "waiting", 0}, {pauseMax - 1, "waiting", 0}, {pauseMax - 1, "accepted", 0}, // it goes on
		{pauseMax, "waiting", 0}, {pauseMax + 1, "delivered", 0}, {3 * pauseMax, "delivered", 0}, // it had everything
		{3 * pauseMax, "accepted", 0}, {3 * pauseMax, "waiting", 0}, {4 * pauseMax, "waiting", 1}, {5 * pauseMax, "waiting", 0},
	} {
		now := offer(step.state)
		found := pausing.takeStoppedReceivers(before, now, start.Add(step.after))
		if len(found) != step.want {
			t.Errorf("step %d: %+v have stopped, want %d", i, found, step.want)
		}
		before = now
		stopped = append(stopped, found...)
	}
	if len(stopped) != 1 {
		t.Fatalf("stopped: %+v, want Ann once", stopped)
	}
	until := start.Format("15:04")
	if got, want := stoppedDownloadNote(offer("waiting"), stopped[0], sent["ann"]).Message, "Ann stopped at 25 %: the same code still works until "+until; got != want {
		t.Errorf("note %q, want %q", got, want)
	}
	direct := share.Offer{Expires: start}
	if got, want := stoppedDownloadNote(direct, stopped[0], nil).Message, "Ann stopped: it can resume the download until "+until; got != want {
		t.Errorf("note %q, want %q", got, want)
	}
	back := start.Add(time.Hour)
	sent.updateProgress(offer("waiting"), nil, back)
	if p, stalled := sent.updateProgress(offer("accepted"), []share.Upload{{Peer: "ann", Bytes: 10}}, back); p.Done != 60 || p.Phase != PhaseSending || len(stalled) > 0 {
		t.Errorf("after it has resumed: %+v, stalled %v, want 60 bytes done", p, stalled)
	}
}

func TestBrowsingIsNotAStoppedDownload(t *testing.T) {
	downloading := share.Offer{Takers: []share.OfferTaker{{Peer: "ann", State: share.OfferAccepted}}}
	browsing := share.Offer{Takers: []share.OfferTaker{{Peer: "ann", State: share.OfferWaiting, Browsing: true}}}
	pausing := disconnectTimes{}
	now := time.Now()
	pausing.takeStoppedReceivers(downloading, browsing, now)
	if stopped := pausing.takeStoppedReceivers(browsing, browsing, now.Add(time.Hour)); len(stopped) > 0 {
		t.Errorf("reported as stopped: %v", stopped)
	}
}

func TestOfferDeliveredToABrowserCanBeDecoded(t *testing.T) {
	var o share.Offer
	if err := json.Unmarshal([]byte(`{"takers":[{"peer":"","alias":"192.0.2.7"}]}`), &o); err != nil || o.Takers[0].Alias != "192.0.2.7" {
		t.Errorf("got %v, %v", o.Takers, err)
	}
}
