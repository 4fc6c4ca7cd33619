package integration

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// sendHeld makes an offer whose files are not hashed before release is called. It returns the offer that was opened
// early, and the result of Send.
func sendHeld(t *testing.T, p *librarytest.Peer, paths ...string) (early report.Offer, release func(), sent <-chan sendResult) {
	t.Helper()
	opened := make(chan report.Offer, 1)
	released := make(chan struct{})
	done := make(chan sendResult, 1)
	go func() {
		o, err := p.Lib.Send(t.Context(), share.SendOptions{Paths: paths, Opened: func(o report.Offer) { opened <- o },
			Progress: func(report.Progress) { <-released }})
		done <- sendResult{o, err}
	}()
	select {
	case early = <-opened:
	case r := <-done:
		t.Fatalf("Send = %+v, %v before it has opened the offer", r.offer, r.err)
	}
	if early.Size == 0 { // a busy machine measures the files only after it has opened the offer
		early = awaitSizes(t, p)
	}
	return early, func() { close(released) }, done
}

// awaitSizes returns the only offer of p when it has a size.
func awaitSizes(t *testing.T, p *librarytest.Peer) report.Offer {
	t.Helper()
	giveUp := time.After(time.Minute * patience.Factor)
	for {
		changed := p.Lib.OffersChanged()
		if o := p.Lib.Offers()[0]; o.Size > 0 {
			return o
		}
		select {
		case <-changed:
		case <-giveUp:
			t.Fatalf("the offer gets no size: %+v", p.Lib.Offers())
		}
	}
}

type sendResult struct {
	offer report.Offer
	err   error
}

// takeEarly downloads an offer whose files are still being hashed. It calls waiting when the receiver waits.
func takeEarly(t *testing.T, p *librarytest.Peer, early report.Offer, waiting func()) error {
	t.Helper()
	got, err := p.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, early.Code), share.ReceiveOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if got.Count != early.Count || got.Size != early.Size || got.Items[0].Name != early.Items[0].Name {
		t.Errorf("the receiver gets %+v, want %+v", got, early)
	}
	called := false
	_, err = p.Lib.Take(t.Context(), got, share.TakeOptions{Dir: p.Folder, Progress: func(p report.Progress) {
		if p.Phase == report.PhasePreparing && !called {
			called = true
			waiting()
		}
	}})
	if !called {
		t.Errorf("the receiver does not learn that the sender hashes its files")
	}
	return err
}

// TestCodeWorksBeforeFilesAreHashed checks that a receiver can use the code during the hashing, and gets the
// files after it.
func TestCodeWorksBeforeFilesAreHashed(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	ann, bob := net[1], net[2]
	film := ann.Write(t, "film.mp4", sharetest.Bytes(600_000, "film"))
	ann.Write(t, "photos/one.jpg", sharetest.Bytes(10, "one"))
	early, release, sent := sendHeld(t, ann, film, filepath.Join(ann.Folder, "photos"))
	if !early.Hashing || early.Count != 2 || early.Size != 600_010 || early.Items[1].Kind != names.KindDir || !early.Items[0].ID.IsZero() {
		t.Errorf("opened %+v, want the names and sizes without IDs", early)
	}
	if err := takeEarly(t, bob, early, release); err != nil {
		t.Fatal(err)
	}
	if r := <-sent; r.err != nil || r.offer.ID != early.ID || r.offer.Hashing || r.offer.Items[0].ID.IsZero() || r.offer.Size != early.Size {
		t.Errorf("Send = %+v, %v, want the IDs", r.offer, r.err)
	}
	sharetest.MustHold(t, filepath.Join(bob.Folder, "film.mp4"), sharetest.Bytes(600_000, "film"))
	sharetest.MustHold(t, filepath.Join(bob.Folder, "photos", "one.jpg"), sharetest.Bytes(10, "one"))
	librarytest.AwaitOffer(t, ann.Lib, ann.Lib.Offers, early.ID, report.OfferDelivered)
}

// TestHashingFailsAfterCodeWasUsed checks that both sides learn that a file has disappeared, and that the code
// then does not work any more.
func TestHashingFailsAfterCodeWasUsed(t *testing.T) {
	testset.Long(t, "waits for seconds")
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	ann, bob := net[1], net[2]
	film := ann.Write(t, "film.mp4", []byte("film"))
	early, release, sent := sendHeld(t, ann, film)
	err := takeEarly(t, bob, early, func() {
		os.Remove(film)
		release()
	})
	if !errors.Is(err, share.ErrSenderStopped) {
		t.Errorf("Take = %v, want ErrSenderStopped", err)
	}
	if r := <-sent; !errors.Is(r.err, fs.ErrNotExist) {
		t.Errorf("Send = %+v, %v, want ErrNotExist", r.offer, r.err)
	}
	if _, err := bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, early.Code), share.ReceiveOptions{}); !errors.Is(err, share.ErrRefused) {
		t.Errorf("the code of an ended offer: %v, want ErrRefused", err)
	}
}

// TestOfferEndsWhileItsFilesAreHashed checks that Send cancels the hashing, and that the file is not shared
// afterwards.
func TestOfferEndsWhileItsFilesAreHashed(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	ann, bob := net[1], net[2]
	early, release, sent := sendHeld(t, ann, ann.Write(t, "film.mp4", []byte("film")))
	ended := make(chan error, 1)
	err := takeEarly(t, bob, early, func() { go func() { ended <- ann.Lib.EndOffer(context.Background(), early.ID) }() })
	if err := <-ended; err != nil {
		t.Errorf("EndOffer: %v", err)
	}
	if !errors.Is(err, share.ErrSenderStopped) {
		t.Errorf("Take = %v, want ErrSenderStopped", err)
	}
	release()
	if r := <-sent; r.err != nil || r.offer.State != report.OfferEnded {
		t.Errorf("Send = %+v, %v, want the ended offer", r.offer, r.err)
	}
	for s, err := range ann.Lib.List(t.Context()) {
		t.Errorf("still shared: %+v, %v", s, err)
	}
}
