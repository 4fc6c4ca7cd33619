package integration

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// A file, a directory and a text go to the peer that has the code. A third peer can't download them from
// either side, and after the delivery the sender does not share them any more.
func TestWhatIsSentArrivesAndGoesToNobodyElse(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 3)
	ann, bob, eve := net[1], net[2], net[3]
	letter := ann.Write(t, "letter.txt", []byte("dear bob"))
	ann.Write(t, "photos/one.jpg", sharetest.Bytes(300_000, "one"))
	ann.Write(t, "photos/two.jpg", sharetest.Bytes(10, "two"))
	photos := filepath.Join(ann.Folder, "photos")
	bob.Write(t, "letter.txt", []byte("another one"))
	bob.Write(t, "photos/mine.jpg", []byte("mine"))
	o, err := ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{letter, photos}, Text: "look at these"})
	if err != nil {
		t.Fatal(err)
	}
	if o.Count != 2 || o.Size != 300_018 || o.State != report.OfferWaiting {
		t.Errorf("offered: %+v", o)
	}
	if book, err := os.ReadFile(filepath.Join(ann.Dir(), "offers.json")); err != nil || strings.Contains(string(book), peertest.ParseCode(t, o.Code).Words) {
		t.Errorf("the words of the code are on the disk: %s, %v", book, err)
	}
	got, err := bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, o.Code), share.ReceiveOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if got.From != ann.ID() || got.Text != "look at these" || got.Count != 2 || got.Items[0].Name != "letter.txt" || got.Code != "" {
		t.Errorf("the receiver is told %+v", got)
	}
	for _, id := range []string{o.Items[0].ID.String(), "letter.txt"} {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		what, _ := names.ParseWhat(id)
		_, err := eve.Lib.Get(ctx, what, share.GetOptions{Dir: eve.Folder, Peers: []peer.AddrInfo{ann.AddrInfo(), bob.AddrInfo()}})
		cancel()
		if err == nil {
			t.Errorf("a third peer gets %s", id)
		}
	}
	taken, err := bob.Lib.Take(t.Context(), got, share.TakeOptions{Dir: bob.Folder})
	if err != nil || len(taken) != 2 {
		t.Fatalf("took %+v, %v", taken, err)
	}
	sharetest.MustHold(t, filepath.Join(bob.Folder, "letter.txt"), []byte("another one"))
	sharetest.MustHold(t, filepath.Join(bob.Folder, "letter (2).txt"), []byte("dear bob"))
	sharetest.MustHold(t, filepath.Join(bob.Folder, "photos (2)", "one.jpg"), sharetest.Bytes(300_000, "one"))
	if _, err := os.Stat(filepath.Join(bob.Folder, "photos", "one.jpg")); err == nil {
		t.Error("what was sent went into a directory that was there")
	}
	end := librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Offers, o.ID, report.OfferDelivered)
	if len(end.Takers) != 1 || end.Takers[0].Peer != bob.ID() {
		t.Errorf("delivered to %+v", end.Takers)
	}
	if _, err := eve.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, o.Code), share.ReceiveOptions{}); !errors.Is(err, share.ErrRefused) {
		t.Errorf("the second one who uses the code: %v", err)
	}
	for changed, left := ann.Lib.OffersChanged(), 1; left > 0; changed = ann.Lib.OffersChanged() {
		left = 0
		for range ann.Lib.List(t.Context()) {
			left++
		}
		if left > 0 {
			select {
			case <-changed:
			case <-time.After(time.Minute):
				t.Fatalf("%d things are shared after all has arrived", left)
			}
		}
	}
	for s, err := range bob.Lib.List(t.Context()) {
		if err != nil || s.Scope.To != bob.ID() {
			t.Errorf("the receiver shares %+v, %v", s, err)
		}
	}
}

// Files that were excluded from a shared directory are not sent with it, even if the directory has changed.
func TestSendLeavesOutWhatAddLeftOut(t *testing.T) {
	t.Parallel()
	p, _ := librarytest.Start(t, node.Config{})
	p.Write(t, "docs/plan.txt", []byte("plan"))
	p.Write(t, "docs/secret.txt", []byte("secret"))
	docs := filepath.Join(p.Folder, "docs")
	p.Add(t, docs, share.AddOptions{Exclude: []string{"secret.txt"}})
	p.Write(t, "docs/plan.txt", []byte("another plan"))
	o, err := p.Lib.Send(t.Context(), share.SendOptions{Paths: []string{docs, docs}})
	if err != nil || o.Count != 1 || o.Size != int64(len("another plan")) {
		t.Errorf("sent %+v, %v, want the plan alone", o, err)
	}
}

// Only the receiver gets what is sent, so that includes hidden files. If the directory is also shared with everybody,
// its share keeps its rules, and the offer keeps its own.
func TestSendIncludesHiddenFiles(t *testing.T) {
	t.Parallel()
	l := librarytest.Open(t, share.Config{})
	dir := t.TempDir()
	for _, name := range []string{"index.html", ".env", ".git/HEAD", "css/.keep"} {
		sharetest.WriteFile(t, dir, "site/"+name, "12345")
	}
	site := filepath.Join(dir, "site")
	send := func(want int64) (warned string) {
		t.Helper()
		o, err := l.Send(t.Context(), share.SendOptions{Paths: []string{site}, Warn: func(line string) { warned += line }})
		if err != nil || o.Size != want {
			t.Fatalf("sent %+v, %v, want %d bytes", o, err, want)
		}
		return warned
	}
	if warned := send(20); warned != "" {
		t.Errorf("everything is sent, and the sender is warned of %s", warned)
	}
	sharetest.WriteFile(t, dir, "site/.late", "12345")
	send(25)
	warned := ""
	if _, err := l.Add(t.Context(), site, share.AddOptions{Warn: func(line string) { warned += line }}); err != nil || !strings.Contains(warned, "left out: 4") {
		t.Errorf("Add warns %q, %v, want that .env, .git, .late and css/.keep are left out", warned, err)
	}
	if warned := send(25); warned != "" {
		t.Errorf("the sender of a shared directory is warned %q", warned)
	}
}

// A file that was deleted before the download does not prevent that of the others, and is reported. The code then works
// for the missing file.
func TestWhatIsGoneKeepsNothingBack(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	ann, bob := net[1], net[2]
	gone := ann.Write(t, "gone.txt", []byte("gone"))
	stays := ann.Write(t, "stays.txt", []byte("stays"))
	o, err := ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{gone, stays}})
	if err != nil {
		t.Fatal(err)
	}
	got, err := bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, o.Code), share.ReceiveOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(gone); err != nil {
		t.Fatal(err)
	}
	taken, err := bob.Lib.Take(t.Context(), got, share.TakeOptions{Dir: bob.Folder})
	if !errors.Is(err, share.ErrPartial) || !strings.Contains(err.Error(), "gone.txt") || len(taken) != 1 {
		t.Errorf("took %+v, %v", taken, err)
	}
	sharetest.MustHold(t, filepath.Join(bob.Folder, "stays.txt"), []byte("stays"))
	if now := librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Offers, o.ID, report.OfferWaiting); !strings.Contains(now.Problem, "gone.txt") {
		t.Errorf("the sender is told %+v", now)
	}
	ann.Write(t, "gone.txt", []byte("back"))
	got, err = bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, o.Code), share.ReceiveOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := bob.Lib.Take(t.Context(), got, share.TakeOptions{Dir: bob.Folder}); err != nil {
		t.Errorf("the missing file: %v", err)
	}
	sharetest.MustHold(t, filepath.Join(bob.Folder, "gone.txt"), []byte("back"))
	if files, err := os.ReadDir(bob.Folder); err != nil || len(files) != 2 {
		t.Errorf("the receiver has %v, %v, want each file once", files, err)
	}
	librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Offers, o.ID, report.OfferDelivered)
}

// The sender describes its file with the offer, and then changes it or stops sharing it.
func TestAFileIsReceivedAsItIsNow(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	ann, bob := net[1], net[2]
	long := sharetest.Bytes(10*content.GroupSize, "draft")
	edited := append(slices.Clone(long[:len(long)-5]), "final"...)
	for name, c := range map[string]struct{ before, now []byte }{
		"short.txt":    {[]byte("draft"), []byte("final version")},
		"long.txt":     {long, edited},
		"unshared.txt": {[]byte("the same"), nil},
	} {
		path := ann.Write(t, name, c.before)
		o, err := ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{path}})
		if err != nil {
			t.Fatal(err)
		}
		got, err := bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, o.Code), share.ReceiveOptions{})
		if err != nil {
			t.Fatal(err)
		}
		got.Items = o.Items // with their IDs, also if the sender's disk was too slow to check them
		want := c.now
		if want != nil {
			ann.Write(t, name, want)
		} else if _, err := ann.Lib.Remove(t.Context(), path); err != nil {
			t.Fatal(err)
		} else {
			want = c.before
		}
		if _, err := bob.Lib.Take(t.Context(), got, share.TakeOptions{Dir: bob.Folder}); err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		sharetest.MustHold(t, filepath.Join(bob.Folder, name), want)
	}
}

// Each peer can try three wrong codes, and the sender sees each attempt. A code with one wrong word counts like any
// other.
func TestEachPeerHasThreeTries(t *testing.T) {
	testset.Long(t, "waits on the real clock")
	t.Parallel()
	net := librarytest.StartNetwork(t, 3)
	ann, bob, carol := net[1], net[2], net[3]
	o, err := ann.Lib.Send(t.Context(), share.SendOptions{Text: "secret"})
	if err != nil {
		t.Fatal(err)
	}
	right := peertest.ParseCode(t, o.Code)
	wrong := right
	wrong.Words = strings.Replace("abandon-"+right.Words[strings.IndexByte(right.Words, '-')+1:], right.Words, "zoo-zoo-zoo", 1)
	for try := 1; try <= 3; try++ {
		if _, err := bob.Lib.ReceiveCode(t.Context(), wrong, share.ReceiveOptions{}); !errors.Is(err, share.ErrRefused) {
			t.Errorf("wrong code %d: %v", try, err)
		}
		if now := ann.Lib.Offers()[0]; now.Tries != try {
			t.Errorf("after wrong code %d the sender knows of %d", try, now.Tries)
		}
	}
	if _, err := bob.Lib.ReceiveCode(t.Context(), right, share.ReceiveOptions{}); !errors.Is(err, share.ErrRefused) || !strings.Contains(err.Error(), "wrong") {
		t.Errorf("the right code after three wrong ones: %v", err)
	}
	if got, err := carol.Lib.ReceiveCode(t.Context(), right, share.ReceiveOptions{}); err != nil || got.ID != o.ID {
		t.Errorf("the right code from another peer: %+v, %v", got, err)
	}
}

// An offer to a peer waits in its inbox, even while the sender is offline, until it is accepted or declined.
func TestAnOfferToADeviceWaitsInItsInbox(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	ann, bob := net[1], net[2]
	path := ann.Write(t, "report.pdf", []byte("figures"))
	send := func(o share.SendOptions) report.Offer {
		t.Helper()
		o.To = bob.ID()
		made, err := ann.Lib.Send(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		return made
	}
	var late report.Offer
	inInbox := func(o report.Offer) bool { return o.ID == late.ID }
	for life := time.Second; !slices.ContainsFunc(bob.Lib.Inbox(), inInbox); life *= 2 { // on a slow machine, the offer may expire before it arrives
		late = send(share.SendOptions{Text: "too late", Expire: life})
		librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Offers, late.ID, report.OfferExpired)
	}
	librarytest.AwaitOffer(t, bob.Lib, bob.Lib.Inbox, late.ID, report.OfferExpired)
	if _, err := bob.Lib.AcceptOffer(late.ID, bob.Folder, false); !errors.Is(err, share.ErrNotFound) {
		t.Errorf("an expired offer is accepted: %v", err)
	}

	first := send(share.SendOptions{Paths: []string{path}})
	librarytest.AwaitOffer(t, bob.Lib, bob.Lib.Inbox, first.ID, report.OfferWaiting)
	ann.Write(t, "report.pdf", []byte("better figures")) // saved again before the download
	away, err := bob.Lib.AcceptOffer(first.ID, filepath.Join(bob.Folder, "stick"), false)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := bob.Lib.Take(t.Context(), away, share.TakeOptions{}); err == nil {
		t.Error("what was sent goes to a directory that is not there")
	}
	if o := librarytest.AwaitOffer(t, bob.Lib, bob.Lib.Inbox, first.ID, report.OfferAccepted); !strings.Contains(o.Problem, "stick") {
		t.Errorf("the inbox does not say why it is not here: %+v", o)
	}
	accepted, err := bob.Lib.AcceptOffer(first.ID, bob.Folder, true)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := bob.Lib.Take(t.Context(), accepted, share.TakeOptions{}); err != nil {
		t.Fatal(err)
	}
	sharetest.MustHold(t, filepath.Join(bob.Folder, "report.pdf"), []byte("better figures"))
	librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Offers, first.ID, report.OfferDelivered)
	if o := librarytest.AwaitOffer(t, bob.Lib, bob.Lib.Inbox, first.ID, report.OfferDelivered); o.Problem != "" {
		t.Errorf("what is here has the problem %q", o.Problem)
	}

	var warned []string
	on, err := bob.Lib.Send(t.Context(), share.SendOptions{Paths: []string{filepath.Join(bob.Folder, "report.pdf")}, Warn: func(s string) { warned = append(warned, s) }})
	if err != nil || !strings.Contains(strings.Join(warned, "\n"), "is meant for you only") {
		t.Errorf("what came for this peer only is sent on: %+v, %v, warned %q", on, err, warned)
	}

	second := send(share.SendOptions{Text: "accepted at once from now on"})
	librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Offers, second.ID, report.OfferDelivered)
	librarytest.AwaitOffer(t, bob.Lib, bob.Lib.Inbox, second.ID, report.OfferDelivered)

	for _, end := range []struct {
		state report.OfferState
		by    func(id string) error
	}{
		{report.OfferDeclined, func(id string) error { return bob.Lib.DeclineOffer(t.Context(), id) }},
		{report.OfferEnded, func(id string) error { return ann.Lib.EndOffer(t.Context(), id) }},
	} {
		o := send(share.SendOptions{Paths: []string{path}})
		librarytest.AwaitOffer(t, bob.Lib, bob.Lib.Inbox, o.ID, report.OfferAccepted)
		librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Offers, o.ID, report.OfferAccepted)
		if err := end.by(o.ID); err != nil {
			t.Fatal(err)
		}
		ended := librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Offers, o.ID, end.state)
		if got, want := ended.Takers[0].Cancelled, end.state == report.OfferDeclined; got != want {
			t.Errorf("an accepted offer is %s: Cancelled = %t, want %t", end.state, got, want)
		}
		librarytest.AwaitOffer(t, bob.Lib, bob.Lib.Inbox, o.ID, end.state)
	}
}

func TestBlockCancelsTheChoiceToAcceptAllOffers(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	ann, bob := net[1], net[2]
	sendAndAwaitQuestion := func(name string) report.Offer {
		t.Helper()
		made, err := ann.Lib.Send(t.Context(), share.SendOptions{To: bob.ID(), Paths: []string{ann.Write(t, name, []byte(name))}})
		if err != nil {
			t.Fatal(err)
		}
		return librarytest.AwaitOffer(t, bob.Lib, bob.Lib.Inbox, made.ID, report.OfferWaiting)
	}
	if _, err := bob.Lib.AcceptOffer(sendAndAwaitQuestion("first.txt").ID, bob.Folder, true); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(bob.Lib.Block(ann.ID(), content.ID{}), bob.Lib.Unblock(ann.ID(), content.ID{})); err != nil {
		t.Fatal(err)
	}
	sendAndAwaitQuestion("second.txt")
}

// Invalid offers are refused before any file is shared.
func TestSendRefusesWhatMakesNoSense(t *testing.T) {
	t.Parallel()
	p, _ := librarytest.Start(t, node.Config{})
	path := p.Write(t, "a", []byte("a"))
	for name, o := range map[string]share.SendOptions{
		"nothing":        {},
		"a long text":    {Text: strings.Repeat("a", report.OfferTextMax+1)},
		"to itself":      {Text: "a", To: p.ID()},
		"no time":        {Text: "a", Expire: time.Millisecond},
		"several to one": {Text: "a", To: "x", Receivers: 2},
		"a missing file": {Paths: []string{path, path + "2"}},
	} {
		if made, err := p.Lib.Send(t.Context(), o); err == nil {
			t.Errorf("%s was sent: %+v", name, made)
		}
	}
	for s := range p.Lib.List(t.Context()) {
		t.Errorf("shared: %+v", s)
	}
}

// TestOffersOfABlockedPeer: its offers are not shown, and offers to it are not delivered.
func TestOffersOfABlockedPeer(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	if err := ann.Connect(t.Context(), bob.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	o, err := ann.Lib.Send(t.Context(), share.SendOptions{Text: "hello", To: bob.ID()})
	if err != nil {
		t.Fatal(err)
	}
	librarytest.AwaitOffer(t, bob.Lib, bob.Lib.Inbox, o.ID, report.OfferWaiting)
	if err := bob.Lib.Block(ann.ID(), content.ID{}); err != nil {
		t.Fatal(err)
	}
	if got := bob.Lib.Inbox(); len(got) > 0 {
		t.Errorf("Inbox = %+v, want nothing of a blocked peer", got)
	}
	if _, err := bob.Lib.Send(t.Context(), share.SendOptions{Text: "hello", To: ann.ID()}); !errors.Is(err, report.ErrBlocked) {
		t.Errorf("Send to a blocked peer = %v, want %v", err, report.ErrBlocked)
	}
	if err := bob.Lib.Unblock(ann.ID(), content.ID{}); err != nil {
		t.Fatal(err)
	}
	librarytest.AwaitOffer(t, bob.Lib, bob.Lib.Inbox, o.ID, report.OfferWaiting)
}
