package integration

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// leftNet has a sender, a peer that stores sealed offers for it, and receivers.
type leftNet struct {
	boot     []peer.AddrInfo
	ann, nas *librarytest.Peer
	stopAnn  func()
	stopNAS  func()
	atAnn    node.Config // to start the peers again
	atNAS    node.Config
}

func startLeftNet(t *testing.T, accept int64) *leftNet {
	t.Helper()
	helper, _ := librarytest.Start(t, node.Config{Role: node.RoleHelper})
	n := &leftNet{boot: []peer.AddrInfo{helper.AddrInfo()}}
	n.atAnn = node.Config{Dir: t.TempDir(), Bootstrap: n.boot, Alias: "ann's laptop"}
	n.atNAS = node.Config{Dir: t.TempDir(), Bootstrap: n.boot, Alias: "nas"}
	n.startAnn(t)
	n.startNAS(t, accept)
	if _, err := n.nas.Lib.TrustPeer(n.ann.ID(), "ann"); err != nil {
		t.Fatal(err)
	}
	return n
}

func (n *leftNet) startAnn(t *testing.T) {
	t.Helper()
	n.ann, n.stopAnn = librarytest.Start(t, n.atAnn)
	librarytest.AwaitDHT(t, n.ann)
}

func (n *leftNet) startNAS(t *testing.T, accept int64) {
	t.Helper()
	n.nas, n.stopNAS = librarytest.StartWith(t, n.atNAS, share.Config{AcceptLeft: accept})
	librarytest.AwaitDHT(t, n.nas)
}

func (n *leftNet) receiver(t *testing.T) *librarytest.Peer {
	t.Helper()
	p, _ := librarytest.Start(t, node.Config{Bootstrap: n.boot})
	librarytest.AwaitDHT(t, p)
	return p
}

// awaitReach waits until p finds the new address of another peer in the DHT.
func awaitReach(t *testing.T, p *librarytest.Peer, other peer.ID) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute*patience.Factor)
	defer cancel()
	for {
		err := p.Connect(ctx, peer.AddrInfo{ID: other})
		if err == nil {
			return
		}
		if ctx.Err() != nil {
			t.Fatal(err)
		}
	}
}

// leave sends files by way of nas, and returns when nas has them.
func (n *leftNet) leave(t *testing.T, o share.SendOptions) report.Offer {
	t.Helper()
	o.Leave = true
	o.LeaveAt = []peer.ID{n.ann.ID(), n.nas.ID()}
	made, err := n.ann.Lib.Send(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	return librarytest.AwaitOffer(t, n.ann.Lib, n.ann.Lib.Offers, made.ID, report.OfferLeft)
}

// filesIn returns the paths of the files below dir, except those of the catalog, that contain one of the texts.
// Without texts, it returns all files.
func filesIn(t *testing.T, dir string, texts ...string) (found []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) || filepath.Base(path) == "LOCK" { // Windows lets nobody read the empty lock of the DHT's database
			return nil
		}
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) { // removed in the meantime
			return nil
		}
		if len(texts) == 0 || slices.ContainsFunc(texts, func(text string) bool {
			return bytes.Contains(data, []byte(text)) || strings.Contains(path, text)
		}) {
			found = append(found, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// leftDir returns the directory in which p stores sealed offers.
func leftDir(p *librarytest.Peer) string { return filepath.Join(p.Dir(), "sealed", "left") }

// awaitGone waits until a peer stores no files of sealed offers.
func awaitGone(t *testing.T, p *librarytest.Peer) {
	t.Helper()
	limit := time.After(time.Minute * patience.Factor)
	for {
		changed := p.Lib.OffersChanged()
		left := filesIn(t, leftDir(p))
		if len(left) == 0 {
			return
		}
		select {
		case <-changed:
		case <-limit:
			t.Fatalf("the peer still has %q", left)
		}
	}
}

const leftMarker = "MARKER-of-64-bytes-that-only-ann-and-bob-may-see-0123456789abcdef"

// A file, a directory and a text wait at a third peer, which can't read them, and arrive when the sender is
// offline.
func TestWhatIsLeftArrivesWithoutItsSender(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	n := startLeftNet(t, 1<<30)
	film := append(sharetest.Bytes(3<<20, "film"), leftMarker...)
	path := n.ann.Write(t, "secret-film.mp4", film)
	n.ann.Write(t, "secret-photos/one.jpg", []byte(leftMarker))
	n.ann.Write(t, "secret-photos/more/two.jpg", sharetest.Bytes(300_000, "two"))
	made := n.leave(t, share.SendOptions{Paths: []string{path, filepath.Join(n.ann.Folder, "secret-photos")}, Text: "secret-text", Expire: 72 * time.Hour})
	code := peertest.ParseCode(t, made.Code)
	if !code.Long() || made.Holder != n.nas.ID() || !made.Sealed || made.Count != 2 || made.Items[0].Name != "secret-film.mp4" || made.To != "" {
		t.Errorf("the sender has %+v", made)
	}
	if left := filesIn(t, leftDir(n.ann)); len(left) > 0 {
		t.Errorf("the sender still has %q", left)
	}
	n.stopAnn()
	stored := n.nas.Lib.Offers()
	if len(stored) != 1 || stored[0].From != n.ann.ID() || stored[0].ID != made.ID || !stored[0].Sealed || stored[0].Size < made.Size || stored[0].Text != "" {
		t.Errorf("the holder has %+v", stored)
	}
	if found := filesIn(t, n.atNAS.Dir, leftMarker, "secret-", code.Words[:len(code.Words)/2]); len(found) > 0 {
		t.Errorf("the holder has something to read in %q", found)
	}
	if inbox := n.nas.Lib.Inbox(); len(inbox) > 0 {
		t.Errorf("the holder is asked about %+v", inbox)
	}
	for s := range n.nas.Lib.List(t.Context()) {
		t.Errorf("the holder lists %+v", s)
	}

	bob := n.receiver(t)
	bob.Write(t, "secret-film.mp4", []byte("another one"))
	got, err := bob.Lib.ReceiveCode(t.Context(), code, share.ReceiveOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if got.Alias != "ann's laptop" || got.Text != "secret-text" || got.Size != made.Size || got.Count != 2 ||
		got.Items[0].Name != "secret-film.mp4" || got.Items[1].Kind != names.KindDir || got.Holder != n.nas.ID() || got.Code != "" {
		t.Errorf("the receiver is told %+v", got)
	}
	taken, err := bob.Lib.Take(t.Context(), got, share.TakeOptions{Dir: bob.Folder})
	if err != nil || len(taken) != 2 {
		t.Fatalf("took %+v, %v", taken, err)
	}
	sharetest.MustHold(t, filepath.Join(bob.Folder, "secret-film.mp4"), []byte("another one"))
	sharetest.MustHold(t, filepath.Join(bob.Folder, "secret-film (2).mp4"), film)
	sharetest.MustHold(t, filepath.Join(bob.Folder, "secret-photos", "one.jpg"), []byte(leftMarker))
	sharetest.MustHold(t, filepath.Join(bob.Folder, "secret-photos", "more", "two.jpg"), sharetest.Bytes(300_000, "two"))
	librarytest.AwaitOffer(t, n.nas.Lib, n.nas.Lib.Offers, made.ID, report.OfferDelivered)
	if left := filesIn(t, leftDir(n.nas)); len(left) > 0 {
		t.Errorf("the offer is delivered, and the holder has %q", left)
	}
	eve := n.receiver(t)
	if _, err := eve.Lib.ReceiveCode(t.Context(), code, share.ReceiveOptions{}); !errors.Is(err, share.ErrRefused) {
		t.Errorf("a second receiver: %v", err)
	}
	n.startAnn(t)
	librarytest.AwaitOffer(t, n.ann.Lib, n.ann.Lib.Offers, made.ID, report.OfferDelivered)
}

// The sender has shared the directory before, with another name and without two files. The hidden one is sent.
func TestWhatIsLeftLacksWhatAddLeftOut(t *testing.T) {
	testset.Long(t, "derives keys from long codes, which is slow on purpose")
	t.Parallel()
	n := startLeftNet(t, 1<<30)
	n.ann.Write(t, "docs/plan.txt", []byte("plan"))
	n.ann.Write(t, "docs/private.txt", []byte("private"))
	n.ann.Write(t, "docs/.notes", []byte("notes"))
	docs := filepath.Join(n.ann.Folder, "docs")
	n.ann.Add(t, docs, share.AddOptions{Name: "papers", Exclude: []string{"private.txt"}})
	made := n.leave(t, share.SendOptions{Paths: []string{docs}})
	bob := n.receiver(t)
	got, err := bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, made.Code), share.ReceiveOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := bob.Lib.Take(t.Context(), got, share.TakeOptions{Dir: bob.Folder}); err != nil {
		t.Fatal(err)
	}
	entries, err := os.ReadDir(filepath.Join(bob.Folder, "papers"))
	if err != nil || len(entries) != 2 || entries[0].Name() != ".notes" || entries[1].Name() != "plan.txt" {
		t.Errorf("the receiver has %v, %v, want .notes and plan.txt", entries, err)
	}
}

// The holder and the receiver restart, and the sender ends the offer of another code.
func TestWhatIsLeftSurvivesRestarts(t *testing.T) {
	testset.Long(t, "derives keys from long codes, which is slow on purpose")
	t.Parallel()
	n := startLeftNet(t, 1<<30)
	talk := n.ann.Write(t, "talk.mp4", []byte("talk"))
	made := n.leave(t, share.SendOptions{Paths: []string{talk}})
	ended := n.leave(t, share.SendOptions{Text: "forget it"})
	n.stopNAS()
	if err := n.ann.Lib.EndOffer(t.Context(), ended.ID); !errors.Is(err, share.ErrUnreachable) {
		t.Errorf("an offer ends without its holder: %v", err)
	}
	n.startNAS(t, 0) // what it has stays, although it accepts nothing more
	awaitReach(t, n.ann, n.nas.ID())
	if err := n.ann.Lib.EndOffer(t.Context(), ended.ID); err != nil {
		t.Error(err)
	}
	librarytest.AwaitOffer(t, n.nas.Lib, n.nas.Lib.Offers, ended.ID, report.OfferEnded)

	c := node.Config{Dir: t.TempDir(), Bootstrap: n.boot}
	bob, stop := librarytest.Start(t, c)
	librarytest.AwaitDHT(t, bob)
	if _, err := bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, ended.Code), share.ReceiveOptions{}); !errors.Is(err, share.ErrRefused) {
		t.Errorf("the code of an ended offer: %v", err)
	}
	got, err := bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, made.Code), share.ReceiveOptions{})
	if err == nil {
		got, err = bob.Lib.KeepOffer(got, bob.Folder)
	}
	if err != nil {
		t.Fatal(err)
	}
	dir := bob.Folder
	stop()
	bob, _ = librarytest.Start(t, c)
	librarytest.AwaitDHT(t, bob)
	if inbox := bob.Lib.Inbox(); len(inbox) != 1 || inbox[0].Items[0].Name != "talk.mp4" {
		t.Fatalf("the receiver has %+v", inbox)
	}
	if _, err := bob.Lib.Take(t.Context(), got, share.TakeOptions{}); err != nil {
		t.Fatal(err)
	}
	sharetest.MustHold(t, filepath.Join(dir, "talk.mp4"), []byte("talk"))
	librarytest.AwaitOffer(t, n.ann.Lib, n.ann.Lib.Offers, made.ID, report.OfferDelivered)
	awaitGone(t, n.nas)
}

func TestHoldersRefuse(t *testing.T) {
	testset.Long(t, "derives keys from long codes, which is slow on purpose")
	t.Parallel()
	n := startLeftNet(t, 1<<20)
	stranger := n.receiver(t)
	small := n.ann.Write(t, "small.bin", sharetest.Bytes(600_000, "small"))
	large := n.ann.Write(t, "large.bin", sharetest.Bytes(1<<20, "large"))
	for reason, tt := range map[string]struct {
		from *librarytest.Peer
		o    share.SendOptions
		want string
	}{
		"a stranger":           {stranger, share.SendOptions{Text: "hi", LeaveAt: []peer.ID{n.nas.ID()}}, "stores nothing"},
		"no room":              {n.ann, share.SendOptions{Paths: []string{large}, LeaveAt: []peer.ID{n.nas.ID()}}, "room"},
		"nobody stores":        {n.ann, share.SendOptions{Text: "hi", LeaveAt: []peer.ID{stranger.ID()}}, "stores nothing"},
		"only the peer itself": {n.ann, share.SendOptions{Text: "hi", LeaveAt: []peer.ID{n.ann.ID()}}, "no device"},
	} {
		tt.o.Leave = true
		if _, err := tt.from.Lib.Send(t.Context(), tt.o); !errors.Is(err, share.ErrNoHolder) || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v", reason, err)
		}
	}
	first := n.leave(t, share.SendOptions{Paths: []string{small}})
	if _, err := n.ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{small}, Leave: true, LeaveAt: []peer.ID{n.nas.ID()}}); !errors.Is(err, share.ErrNoHolder) {
		t.Errorf("two files that fit only one after the other: %v", err)
	}
	if left := filesIn(t, leftDir(n.ann)); len(left) > 0 || len(n.ann.Lib.Offers()) != 1 {
		t.Errorf("after refusals the sender has %q and %+v", left, n.ann.Lib.Offers())
	}
	if err := n.ann.Lib.EndOffer(t.Context(), first.ID); err != nil {
		t.Error(err)
	}
	librarytest.AwaitOffer(t, n.nas.Lib, n.nas.Lib.Offers, first.ID, report.OfferEnded)
	n.leave(t, share.SendOptions{Paths: []string{small}})

	many := make([]string, report.OfferItemsShown+1)
	for i := range many {
		many[i] = filepath.Join(n.ann.Folder, strings.Repeat("x", i+1))
	}
	for _, o := range []share.SendOptions{{Paths: many}, {Text: "hi", To: n.nas.ID()}, {Text: "hi", Expire: 31 * 24 * time.Hour}, {Text: strings.Repeat("\x01", report.OfferTextMax)}} {
		o.Leave = true
		o.LeaveAt = []peer.ID{n.nas.ID()}
		if _, err := n.ann.Lib.Send(t.Context(), o); !errors.Is(err, share.ErrRefused) || errors.Is(err, share.ErrNoHolder) {
			t.Errorf("Send(%+v) = %v", o, err)
		}
	}
}

// A text without files waits for two receivers, who need nothing else than the code.
func TestATextIsLeftForSeveralReceivers(t *testing.T) {
	testset.Long(t, "derives keys from long codes, which is slow on purpose")
	t.Parallel()
	n := startLeftNet(t, 1<<30)
	made := n.leave(t, share.SendOptions{Text: "the key is under the mat", Receivers: 2})
	for range 2 {
		bob := n.receiver(t)
		got, err := bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, made.Code), share.ReceiveOptions{})
		if err != nil || got.Text != "the key is under the mat" || got.Count != 0 {
			t.Fatalf("the receiver is told %+v, %v", got, err)
		}
		if _, err := bob.Lib.Take(t.Context(), got, share.TakeOptions{Dir: bob.Folder}); err != nil {
			t.Error(err)
		}
	}
	librarytest.AwaitOffer(t, n.ann.Lib, n.ann.Lib.Offers, made.ID, report.OfferDelivered)
	eve := n.receiver(t)
	if _, err := eve.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, made.Code), share.ReceiveOptions{}); !errors.Is(err, share.ErrRefused) {
		t.Errorf("a third receiver: %v", err)
	}
}

// An offer expires at its holder, which then has no files of it.
func TestWhatIsLeftExpires(t *testing.T) {
	testset.Long(t, "derives keys from long codes, which is slow on purpose")
	t.Parallel()
	n := startLeftNet(t, 1<<30)
	var made report.Offer
	talk := n.ann.Write(t, "talk.mp4", []byte("talk"))
	for life := 2 * time.Second; made.State != report.OfferLeft; life *= 2 { // on a slow machine, the offer may expire before it arrives
		var err error
		made, err = n.ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{talk}, Leave: true, LeaveAt: []peer.ID{n.nas.ID()}, Expire: life})
		if err != nil {
			t.Fatal(err)
		}
		for changed := n.ann.Lib.OffersChanged(); made.State.Open(); changed = n.ann.Lib.OffersChanged() {
			all := n.ann.Lib.Offers()
			made = all[len(all)-1]
			if made.State.Open() {
				<-changed
			}
		}
	}
	librarytest.AwaitOffer(t, n.nas.Lib, n.nas.Lib.Offers, made.ID, report.OfferExpired)
	if left := filesIn(t, leftDir(n.nas)); len(left) > 0 {
		t.Errorf("the offer has expired, and the holder has %q", left)
	}
	librarytest.AwaitOffer(t, n.ann.Lib, n.ann.Lib.Offers, made.ID, report.OfferExpired)
}

// One of two files can't be read at the holder for a moment. The holder keeps the only copy of both until the
// receiver has them.
func TestAHolderKeepsWhatWasNotReceived(t *testing.T) {
	testset.Long(t, "derives keys from long codes, which is slow on purpose")
	t.Parallel()
	n := startLeftNet(t, 1<<30)
	made := n.leave(t, share.SendOptions{Paths: []string{n.ann.Write(t, "one.txt", []byte("one")), n.ann.Write(t, "two.txt", []byte("two"))}})
	stored := filesIn(t, leftDir(n.nas))
	if len(stored) != 2 {
		t.Fatalf("the holder has %q", stored)
	}
	away := filepath.Join(t.TempDir(), "away")
	if err := os.Rename(stored[1], away); err != nil {
		t.Fatal(err)
	}
	bob := n.receiver(t)
	got, err := bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, made.Code), share.ReceiveOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := bob.Lib.Take(t.Context(), got, share.TakeOptions{Dir: bob.Folder}); !errors.Is(err, share.ErrPartial) {
		t.Errorf("Take without one file = %v", err)
	}
	if err := os.Rename(away, stored[1]); err != nil {
		t.Fatal(err)
	}
	if _, err := bob.Lib.Take(t.Context(), got, share.TakeOptions{Dir: bob.Folder}); err != nil {
		t.Error(err)
	}
	sharetest.MustHold(t, filepath.Join(bob.Folder, "one.txt"), []byte("one"))
	sharetest.MustHold(t, filepath.Join(bob.Folder, "two.txt"), []byte("two"))
	awaitGone(t, n.nas)
}

// The sender is switched off during the upload, and the user of the holder ends the offer.
func TestAHolderRemovesPartsOfFiles(t *testing.T) {
	testset.Long(t, "derives keys from long codes, which is slow on purpose")
	t.Parallel()
	n := startLeftNet(t, 1<<30)
	n.ann.HoldUploads(8 << 20)
	made, err := n.ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{n.ann.Write(t, "film.mp4", sharetest.Bytes(24<<20, "film"))}, Leave: true, LeaveAt: []peer.ID{n.nas.ID()}})
	if err != nil {
		t.Fatal(err)
	}
	limit := time.After(time.Minute * patience.Factor)
	for len(filesIn(t, leftDir(n.nas))) == 0 {
		select {
		case <-time.After(10 * time.Millisecond):
		case <-limit:
			t.Fatal("nothing arrives")
		}
	}
	n.stopAnn()
	n.stopNAS()
	n.startNAS(t, 1<<30) // it now waits for the sender
	if err := n.nas.Lib.EndOffer(t.Context(), made.ID); err != nil {
		t.Fatal(err)
	}
	if left := filesIn(t, leftDir(n.nas)); len(left) > 0 {
		t.Errorf("the offer has ended, and the holder has %q", left)
	}
}

// The sender is killed before it knows that its holder has everything. It continues after a restart, because the
// offer could not be ended otherwise.
func TestALeavingThatIsInterrupted(t *testing.T) {
	testset.Long(t, "derives keys from long codes, which is slow on purpose")
	t.Parallel()
	n := startLeftNet(t, 1<<30)
	film := n.ann.Write(t, "film.mp4", sharetest.Bytes(12<<20, "film"))
	n.ann.HoldUploads(8 << 20)
	made, err := n.ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{film}, Leave: true, LeaveAt: []peer.ID{n.nas.ID()}})
	if err != nil {
		t.Fatal(err)
	}
	if made.State.Open() && len(filesIn(t, leftDir(n.ann))) != 1 {
		t.Error("the sender has no encrypted file")
	}
	n.stopAnn()
	n.startAnn(t)
	librarytest.AwaitOffer(t, n.ann.Lib, n.ann.Lib.Offers, made.ID, report.OfferLeft)
	if err := n.ann.Lib.EndOffer(t.Context(), made.ID); err != nil {
		t.Error(err)
	}
	awaitGone(t, n.ann)
	awaitGone(t, n.nas)
	ctx, cancel := context.WithCancel(t.Context())
	_, err = n.ann.Lib.Send(ctx, share.SendOptions{Paths: []string{film}, Leave: true, LeaveAt: []peer.ID{n.nas.ID()}, Progress: func(report.Progress) { cancel() }})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("an interrupted Send: %v", err)
	}
	if left := filesIn(t, leftDir(n.ann)); len(left) > 0 {
		t.Errorf("after an interrupted Send there is %q", left)
	}
}

// The holder restarts while a receiver reads a large file from it into a stream.
func TestAReceiverWaitsForAHolderThatRestarts(t *testing.T) {
	testset.Long(t, "waits for seconds on the real clock")
	t.Parallel()
	n := startLeftNet(t, 1<<30)
	film := sharetest.Bytes(12<<20, "film")
	made := n.leave(t, share.SendOptions{Paths: []string{n.ann.Write(t, "film.mp4", film)}})
	n.atNAS.Listen = n.nas.Addrs()[:1]
	bob := n.receiver(t)
	got, err := bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, made.Code), share.ReceiveOptions{})
	if err != nil {
		t.Fatal(err)
	}
	n.nas.HoldUploads(8 << 20)
	begun := make(chan struct{})
	var out bytes.Buffer
	var notes []string
	ended := make(chan error, 1)
	go func() {
		_, err := bob.Lib.Take(t.Context(), got, share.TakeOptions{Output: &notifyWriter{w: &out, after: 1 << 20, begun: begun}, Note: func(s string) { notes = append(notes, s) }})
		ended <- err
	}()
	<-begun
	n.stopNAS()
	n.startNAS(t, 1<<30)
	if err := <-ended; err != nil || !bytes.Equal(out.Bytes(), film) {
		t.Errorf("Take = %v with %d bytes; notes: %q", err, out.Len(), notes)
	}
	librarytest.AwaitOffer(t, n.ann.Lib, n.ann.Lib.Offers, made.ID, report.OfferDelivered)
}

// A receiver enters the code while the files are still on their way to the holder, gets them when they are there,
// and is interrupted. It runs as a visitor, like a command without a daemon.
func TestALongCodeMayBeEnteredEarly(t *testing.T) {
	testset.Long(t, "derives keys from long codes, which is slow on purpose")
	t.Parallel()
	n := startLeftNet(t, 1<<30)
	film := sharetest.Bytes(24<<20, "film")
	n.ann.Lib.SetLimits(16<<20, 0)
	made, err := n.ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{n.ann.Write(t, "film.mp4", film)}, Leave: true, LeaveAt: []peer.ID{n.nas.ID()}})
	if err != nil {
		t.Fatal(err)
	}
	bob, _ := librarytest.Start(t, node.Config{Bootstrap: n.boot, Role: node.RoleVisitor})
	got, err := bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, made.Code), share.ReceiveOptions{Peers: []peer.AddrInfo{n.nas.AddrInfo(), n.ann.AddrInfo()}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	release := n.nas.HoldUploads(20 << 20)
	var most int64
	_, err = bob.Lib.Take(ctx, got, share.TakeOptions{Dir: bob.Folder, Progress: func(p report.Progress) {
		if p.Total != int64(len(film)) {
			t.Errorf("progress: %+v", p)
		}
		most = max(most, p.Done)
		if p.Done > 12<<20 {
			cancel()
		}
	}})
	if !errors.Is(err, context.Canceled) {
		t.Fatalf("an interrupted Take: %v after %d bytes", err, most)
	}
	release()
	taken, err := bob.Lib.Take(t.Context(), got, share.TakeOptions{Dir: bob.Folder})
	if err != nil {
		t.Fatal(err)
	}
	if fetched := taken[0].BytesFetched; fetched >= int64(len(film)) {
		t.Errorf("after the interruption, %d bytes of %d are downloaded again", fetched, len(film))
	}
	sharetest.MustHold(t, filepath.Join(bob.Folder, "film.mp4"), film)
	librarytest.AwaitOffer(t, n.ann.Lib, n.ann.Lib.Offers, made.ID, report.OfferDelivered)
}

// notifyWriter closes begun when more than a number of bytes were written.
type notifyWriter struct {
	w     *bytes.Buffer
	after int
	begun chan struct{}
}

func (n *notifyWriter) Write(p []byte) (int, error) {
	if n.begun != nil && n.w.Len()+len(p) > n.after {
		close(n.begun)
		n.begun = nil
	}
	return n.w.Write(p)
}

// Anybody who finds the holder by the number can try wrong words, and the holder has the only copy.
func TestWrongLongCodesDoNotEndWhatIsLeft(t *testing.T) {
	testset.Long(t, "waits on the real clock")
	t.Parallel()
	n := startLeftNet(t, 1<<30)
	made := n.leave(t, share.SendOptions{Paths: []string{n.ann.Write(t, "talk.mp4", []byte("talk"))}})
	bob := n.receiver(t)
	code := peertest.ParseCode(t, made.Code)
	wrong := code
	wrong.Words = "zoo-zoo-zoo-zoo-zoo-zoo"
	for range 4 {
		if _, err := bob.Lib.ReceiveCode(t.Context(), wrong, share.ReceiveOptions{}); !errors.Is(err, share.ErrRefused) || strings.Contains(err.Error(), "left") {
			t.Errorf("a wrong code: %v", err)
		}
	}
	if _, err := bob.Lib.ReceiveCode(t.Context(), code, share.ReceiveOptions{}); err != nil {
		t.Error(err)
	}
}
