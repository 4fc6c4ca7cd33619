package integration

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// noticed is how soon a peer must know that the other one has stopped a transfer. An idle machine needs only
// a moment, and a busy one some seconds. Without a report from the other peer, it takes five minutes.
const noticed = 2 * time.Minute

// takeAndStop lets bob download ann's offer of 12 MiB, and calls stop when a quarter of it has arrived. The download
// can't finish before stop has returned. It returns how long after stop the download ended, and its error.
func takeAndStop(ctx context.Context, ann, bob *librarytest.Peer, o report.Offer, stop func(), notes ...func(string)) (after time.Duration, err error) {
	code, err := names.ParseCode(o.Code)
	if err != nil {
		return 0, err
	}
	got, err := bob.Lib.ReceiveCode(ctx, code, share.ReceiveOptions{})
	if err != nil {
		return 0, err
	}
	release := ann.HoldUploads(4 << 20)
	defer release()
	var once sync.Once
	var stopped time.Time
	note := func(line string) {
		for _, fn := range notes {
			fn(line)
		}
	}
	_, err = bob.Lib.Take(ctx, got, share.TakeOptions{Dir: bob.Folder, Note: note, Progress: func(p report.Progress) {
		if p.Done > 0 && p.Done >= p.Total/4 {
			once.Do(func() {
				stopped = time.Now()
				go func() {
					stop()
					release()
				}()
			})
		}
	}})
	return time.Since(stopped), err
}

// A receiver whose sender ends the offer does not wait for it, and the next offer resumes the download.
func TestAReceiverLearnsThatTheSenderStopped(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	ann, bob := net[1], net[2]
	data := sharetest.Bytes(12<<20, "film")
	path := ann.Write(t, "film.mp4", data)
	send := func() report.Offer {
		t.Helper()
		o, err := ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{path}})
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	o := send()
	after, err := takeAndStop(t.Context(), ann, bob, o, func() { ann.Lib.EndOffer(t.Context(), o.ID) })
	if !errors.Is(err, share.ErrSenderStopped) || !regexp.MustCompile(`^12D3KooW\S+ stopped sending at [2-9]\d %: what arrived is kept$`).MatchString(err.Error()) {
		t.Errorf("Take = %v, want that the sender stopped, and when", err)
	}
	if after > noticed {
		t.Errorf("it took the receiver %s to notice", after)
	}
	again, err := bob.Lib.ReceiveCode(t.Context(), peertest.ParseCode(t, send().Code), share.ReceiveOptions{})
	if err != nil {
		t.Fatal(err)
	}
	taken, err := bob.Lib.Take(t.Context(), again, share.TakeOptions{Dir: bob.Folder})
	if err != nil || taken[0].BytesFetched > 10<<20 {
		t.Errorf("the next offer brings %+v, %v, want the rest", taken, err)
	}
}

// A sender learns that the receiver stopped, and that it has come back with the same code.
func TestASenderLearnsThatTheReceiverStopped(t *testing.T) {
	testset.Long(t, "waits for seconds on the real clock")
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	ann, bob := net[1], net[2]
	small := ann.Write(t, "a.txt", []byte("a"))
	large := ann.Write(t, "film.mp4", sharetest.Bytes(12<<20, "film"))
	o, err := ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{small, large}})
	if err != nil {
		t.Fatal(err)
	}
	taker := func(state report.OfferState) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), noticed)
		defer cancel()
		for {
			changed := ann.Lib.OffersChanged()
			now := ann.Lib.Offers()[0]
			if slices.ContainsFunc(now.Takers, func(t report.OfferTaker) bool { return t.Peer == bob.ID() && t.State == state }) {
				return
			}
			select {
			case <-changed:
			case <-ctx.Done():
				t.Fatalf("the offer is %+v, want its receiver %s", now, state)
			}
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	if after, err := takeAndStop(ctx, ann, bob, o, cancel); !errors.Is(err, context.Canceled) || after > noticed {
		t.Errorf("Take = %v after %s, want an interrupted one at once", err, after)
	}
	taker(report.OfferWaiting)
	if _, err := takeAndStop(t.Context(), ann, bob, o, func() {}); err != nil {
		t.Errorf("the same code again: %v", err)
	}
	taker(report.OfferDelivered)
}

// If the sender goes offline, the receiver reports that it waits. It stops when the sender is back and no
// longer has the offer.
func TestAReceiverWaitsForASenderThatDisappears(t *testing.T) {
	testset.Long(t, "waits for seconds on the real clock")
	t.Parallel()
	helper, _ := librarytest.Start(t, node.Config{Role: node.RoleHelper})
	boot := []peer.AddrInfo{helper.AddrInfo()}
	c := node.Config{Dir: t.TempDir(), Bootstrap: boot, Alias: "ann-laptop"}
	ann, kill := librarytest.Start(t, c)
	bob, _ := librarytest.Start(t, node.Config{Bootstrap: boot})
	c.Listen = ann.Addrs()[:1]
	o, err := ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{ann.Write(t, "film.mp4", sharetest.Bytes(12<<20, "film"))}})
	if err != nil {
		t.Fatal(err)
	}
	quarter := make(chan struct{})
	waits := make(chan string, 8)
	ended := make(chan error, 1)
	go func() {
		_, err := takeAndStop(t.Context(), ann, bob, o, func() {
			kill()
			close(quarter)
		}, func(line string) { waits <- line })
		ended <- err
	}()
	<-quarter
	select {
	case line := <-waits:
		if line != "ann-laptop does not respond: waiting up to 5 minutes" {
			t.Errorf("the receiver says %q", line)
		}
	case <-time.After(noticed):
		t.Error("the receiver does not say that it waits")
	}
	librarytest.Start(t, c)
	if err := <-ended; !errors.Is(err, share.ErrSenderStopped) || !strings.HasPrefix(err.Error(), "ann-laptop stopped sending at ") {
		t.Errorf("Take = %v, want that the sender stopped", err)
	}
}

func TestTheInboxSaysThatADownloadWaitsForItsSender(t *testing.T) {
	t.Parallel()
	ann, stopAnn := librarytest.Start(t, node.Config{})
	bob, _ := librarytest.Start(t, node.Config{})
	if err := ann.Node.Connect(t.Context(), bob.Node.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	sent, err := ann.Lib.Send(t.Context(), share.SendOptions{Paths: []string{ann.Write(t, "photo.jpg", []byte("photo"))}, To: bob.ID()})
	if err != nil {
		t.Fatal(err)
	}
	librarytest.AwaitOffer(t, bob.Lib, bob.Lib.Inbox, sent.ID, report.OfferWaiting)
	stopAnn()

	accepted, err := bob.Lib.AcceptOffer(sent.ID, bob.Folder, false)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var problem string
	bob.Lib.Take(ctx, accepted, share.TakeOptions{Note: func(string) {
		problem = bob.Lib.Inbox()[0].Problem
		cancel()
	}})

	if want := "its sender can't be reached now"; problem != want {
		t.Errorf("during the wait, the inbox has the problem %q, want %q", problem, want)
	}
}
