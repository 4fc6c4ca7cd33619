package offer

import (
	"context"
	"errors"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

// During a download the receiver keeps a stream to the sender open. A side that stops reports this on the
// stream, so that the other side does not mistake it for a network failure. Senders of earlier versions
// refuse the stream. Their files can still be downloaded.

const (
	// watchAgain and watchAgainMax are the shortest and the longest time until a receiver replaces a broken
	// stream.
	watchAgain    = 500 * time.Millisecond
	watchAgainMax = 5 * time.Second
	// returnMax is how long a receiver may take to open another stream before the sender records that the
	// receiver is gone. It is longer than watchAgain, so that the receiver can replace a broken stream.
	returnMax = 1500 * time.Millisecond
	// lastWordMax is how long a receiver that stops a download waits for the sender's confirmation.
	lastWordMax = time.Second
)

// ErrEnded is the cause with which a download is cancelled because the sender ended the offer.
var ErrEnded = errors.New("the sender ended the offer")

// stoppedError is the cause with which a receiver stops watching after an incomplete download.
type stoppedError struct{ saved report.Tally }

func (stoppedError) Error() string { return "the download has stopped" }

// WatchEnd watches whether the sender of o ends the offer while this peer downloads it. The returned context is
// cancelled with the cause ErrEnded when the sender ends the offer. The caller must call the function leave
// once after the download. If the download is incomplete, leave reports that to the sender, with the saved files. The result of
// leave is true if the sender has ended the offer.
func (d *Desk) WatchEnd(ctx context.Context, o report.Offer) (_ context.Context, leave func(complete bool, saved report.Tally) (ended bool)) {
	ctx, cancel := context.WithCancelCause(ctx)
	lasting, hangUp := context.WithCancel(context.WithoutCancel(ctx)) // not cancelled by Ctrl-C, so that this peer can still report that the download stops
	stopped, stop := context.WithCancelCause(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if d.watchSender(lasting, stopped, o) {
			d.recordWithdrawal(o.ID, o.From)
			cancel(ErrEnded)
		}
	}()
	return ctx, func(complete bool, saved report.Tally) bool {
		defer cancel(nil)
		defer stop(nil)
		if !complete {
			stop(stoppedError{discloseTally(o, saved)})
			late, end := patience.WithTimeout(context.Background(), lastWordMax)
			chans.Await(late, done)
			end()
		}
		hangUp()
		<-done
		return errors.Is(context.Cause(ctx), ErrEnded)
	}
}

// watchSender keeps a stream to the sender of o until the download has stopped, and reports whether the sender has
// ended the offer during the download.
func (d *Desk) watchSender(ctx, stopped context.Context, o report.Offer) (ended bool) {
	for attempt := range retry.Attempts(ctx, retry.Plan{Min: watchAgain, Max: watchAgainMax}, stopped.Done) {
		begun := time.Now()
		last := attempt.Number > 1 && stopped.Err() != nil // ask once more after the stop, because the download may have failed because the offer has ended
		state, err := d.awaitOfferEndAtSender(ctx, stopped, o.From, o.ID)
		if err == nil || last || errors.Is(err, errRefused) {
			return err == nil && state != report.OfferDelivered
		}
		if time.Since(begun) > watchAgainMax {
			attempt.Pause = watchAgain
			attempt.Next = 2 * watchAgain
		}
	}
	return false
}

// awaitOfferEndAtSender opens one stream to p, and returns the state in which its offer ended. It returns an error if
// the stream ended before the offer did. When the context stopped ends, it reports that this peer no longer
// downloads the offer.
func (d *Desk) awaitOfferEndAtSender(ctx, stopped context.Context, p peer.ID, id string) (report.OfferState, error) {
	request := message{Op: opWatch, ID: id, Alias: d.cfg.Node.Alias()}
	if stopped.Err() != nil { // the sender must not show a new download
		request.State = report.OfferWaiting
	}
	s, err := d.connectAndSendRequest(ctx, p, request)
	if err != nil {
		return "", err
	}
	defer s.end()
	defer context.AfterFunc(stopped, func() {
		cause, _ := errors.AsType[stoppedError](context.Cause(stopped))
		if wire.WriteLine(s, message{State: report.OfferWaiting, Tally: cause.saved}) == nil {
			s.CloseWrite()
		}
	})()
	for {
		m, err := readAnswer(s.in)
		if err == nil && m.State == "" {
			err = errRefused // the sender has not understood the request
		}
		if err != nil || !m.State.Open() {
			return m.State, err
		}
	}
}

// askAndRecordWhetherEnded asks the sender of o whether the offer has ended, and if so, records that. The sender may
// have been unable to report it, for example because it is a web page that was closed.
func (d *Desk) askAndRecordWhetherEnded(ctx context.Context, o report.Offer) (ended bool) {
	ctx, cancel := context.WithTimeout(ctx, exchangeMax)
	defer cancel()
	stopped, stop := context.WithCancel(ctx)
	stop()
	state, err := d.awaitOfferEndAtSender(ctx, stopped, o.From, o.ID)
	if err != nil || state == report.OfferDelivered {
		return false
	}
	d.recordWithdrawal(o.ID, o.From)
	return true
}
