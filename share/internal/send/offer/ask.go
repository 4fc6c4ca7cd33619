package offer

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/multiformats/go-multistream"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	exchangeMax = 30 * time.Second // timeout for one request, including the dial and the answer
	tellMax     = 3 * time.Second  // how long a user has to wait until another peer is notified
	askPause    = time.Second      // wait before a peer that could not be reached is asked again
	// openTries is how often a request is tried. Two peers that dial each other at the same time, or through two
	// routers, can lose a connection that they have just opened.
	openTries = 3
	// arrivalMax is how long ReportArrival tries to reach the sender. It is shorter than other waits for a silent peer, because
	// this peer has everything, and the sender may have exited after an answer that was lost.
	arrivalMax = time.Minute
)

// askPeer sends a request to p, and returns the first line of the answer.
func (d *Desk) askPeer(ctx context.Context, p peer.ID, m message) (message, error) {
	ctx, cancel := context.WithTimeout(ctx, exchangeMax)
	defer cancel()
	s, err := d.connectAndSendRequest(ctx, p, m)
	if err != nil {
		return message{}, err
	}
	defer s.end()
	answer, err := readAnswer(s.in)
	if err == nil {
		s.Close()
	}
	return answer, err
}

// requestStream is a stream on which a request was sent.
type requestStream struct {
	network.Stream
	in  *bufio.Reader
	end func()
}

// connectAndSendRequest connects to p, sends it a request, and waits for the beginning of the answer. After a failure it sends
// the request again, because a duplicate does no harm. A request that has timed out is not repeated, because p may still be
// working on it. The stream ends with ctx. If p is blocked, it returns ErrBlocked.
func (d *Desk) connectAndSendRequest(ctx context.Context, p peer.ID, m message) (a *requestStream, err error) {
	if d.cfg.Blocked(p) {
		return nil, report.ErrBlocked
	}
	for range retry.Attempts(ctx, retry.Plan{Min: askAgain, Tries: openTries}) {
		if err := d.cfg.Node.Connect(ctx, peer.AddrInfo{ID: p}); err != nil {
			return nil, err
		}
		a, err = d.sendRequest(ctx, p, m)
		if err == nil || errors.Is(err, os.ErrDeadlineExceeded) || errors.As(err, new(multistream.ErrNotSupported[protocol.ID])) {
			break
		}
	}
	return a, err
}

// sendRequest sends m once to p, which is connected, and waits for the beginning of the answer.
func (d *Desk) sendRequest(ctx context.Context, p peer.ID, m message) (*requestStream, error) {
	s, err := d.cfg.Node.Open(ctx, p, Protocol, node.OpenOptions{Relay: true})
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { s.Reset() })
	a := &requestStream{Stream: s, in: wire.NewLineReader(s), end: func() {
		stop()
		s.Reset() // has no effect on a stream that was closed at both ends
	}}
	err = errors.Join(wire.WriteLine(s, m), s.SetReadDeadline(time.Now().Add(itemsWait)))
	if err == nil {
		_, err = a.in.Peek(1)
	}
	if err == nil {
		err = s.SetReadDeadline(time.Time{})
	}
	if err != nil {
		a.end()
		return nil, err
	}
	return a, nil
}

// askPeerWithRetries is like askPeer, but repeats the request if p can't be reached, because one of the two peers may
// just have entered the network.
func (d *Desk) askPeerWithRetries(ctx context.Context, p peer.ID, m message) (answer message, err error) {
	for range retry.Attempts(ctx, retry.Plan{Min: askPause, Tries: openTries}) {
		answer, err = d.askPeer(ctx, p, m)
		if err == nil || errors.Is(err, errRefused) || errors.Is(err, report.ErrBlocked) {
			break
		}
	}
	return answer, err
}

// newStateReport returns the request that reports the state of an offer to its sender.
func (d *Desk) newStateReport(id string, state report.OfferState) message {
	return message{Op: opTell, ID: id, Alias: d.cfg.Node.Alias(), State: state}
}

// notifyPeer sends a request for which a user waits, and reports whether p has got it within tellMax.
func (d *Desk) notifyPeer(ctx context.Context, p peer.ID, m message) (reached bool) {
	ctx, cancel := patience.WithTimeout(ctx, tellMax)
	defer cancel()
	_, err := d.askPeer(ctx, p, m)
	if err != nil {
		d.cfg.Log.Debug("report the state of an offer", "peer", p, "state", m.State, "err", err)
	}
	return err == nil || errors.Is(err, errRefused)
}

// ReportArrival reports to the sender that this peer has finished its download, with the outcome in o.Tally. The result is
// false if the sender has not answered. waiting is called if that takes more than a moment.
func (d *Desk) ReportArrival(ctx context.Context, o report.Offer, waiting func()) (isConfirmed bool) {
	arrival := d.newStateReport(o.ID, report.OfferDelivered)
	arrival.Tally = discloseTally(o, o.Tally)
	d.mu.Lock()
	arrival.Picked = d.store.findInInbox(o.ID, o.From).describePick()
	d.mu.Unlock()

	outage := NewOutage(ctx, func(string) { waiting() })
	end := time.Now().Add(arrivalMax)
	if !outage.Until.IsZero() && outage.Until.Before(end) { // the timeout must not end a command that has everything
		end = outage.Until.Add(-tellMax)
	}
	outage.Until = end

	for range outage.Attempts(ctx) {
		if d.notifyPeer(ctx, o.From, arrival) {
			return true
		}
		if d.cfg.Blocked(o.From) {
			break
		}
	}
	return false
}

// listedMax is how long the items in the description of an offer are used. Later, the sender may have edited
// them.
const listedMax = time.Minute

// ListedItems returns the items of an offer that Find has just returned, if its sender has described all of them with their IDs.
// Otherwise it returns nil, and RequestItems must request them. The result is always nil for accepted offers from the inbox.
func ListedItems(o report.Offer) []report.OfferItem {
	if age := time.Since(o.Made); o.Sealed || o.State != report.OfferWaiting || o.Count != len(o.Items) || age < -time.Second || age > listedMax || slices.ContainsFunc(o.Items, lacksID) {
		return nil
	}
	return o.Items
}

// RequestItems requests the complete list of items from the sender of an offer. If the sender still hashes the files,
// RequestItems waits, and calls hashed with the number of bytes so far. It also waits for a sender that was just here, and
// does not respond; see retry.Outage for waiting.
func (d *Desk) RequestItems(ctx context.Context, o report.Offer, hashed func(bytes int64), waiting func(predicate string)) (items []report.OfferItem, err error) {
	if o.Count == 0 { // the offer is only a text, which has already arrived
		return nil, nil
	}

	h := hashingWatch{report: hashed, bytes: -1}
	wasHere := time.Since(o.Made) < listedMax
	for mustAsk := true; mustAsk && ctx.Err() == nil; { // each progress renews the patience
		mustAsk = false
		before := h.moved
		for range NewOutage(ctx, waiting).Attempts(ctx) {
			var ending node.Ending
			ending, err = d.cfg.Node.WatchExchange(o.From, func() (err error) {
				items, err = d.requestItems(ctx, o, opTake, h.record)
				return err
			})

			wasHere = wasHere || ending == node.Interrupted
			if ending == node.Answered || !wasHere || isFinal(err) {
				return items, err
			}
			if h.moved != before {
				mustAsk = true
				break
			}
		}
	}
	return nil, cmp.Or(ctx.Err(), errors.Join(report.ErrUnreachable, err))
}

// isFinal reports whether a request for the items must not be repeated after err.
func isFinal(err error) bool {
	finals := []error{errRefused, ErrEnded, errStuck, report.ErrCorrupt, report.ErrBlocked}
	return slices.ContainsFunc(finals, func(final error) bool { return errors.Is(err, final) })
}

// hashingWatch follows how much of its files a sender has hashed.
type hashingWatch struct {
	report      func(bytes int64)
	bytes       int64
	moved, told time.Time // when bytes last changed, and when report was last called
}

func (h *hashingWatch) record(bytes int64) error {
	now := time.Now()
	if bytes != h.bytes {
		h.bytes = bytes
		h.moved = now
	}
	if now.Sub(h.moved) >= itemsWait {
		return errStuck
	}

	if now.Sub(h.told) >= hashedEvery/2 {
		h.told = now
		h.report(bytes)
	}
	return nil
}

func (d *Desk) requestItems(ctx context.Context, o report.Offer, op string, hashed func(bytes int64) error) ([]report.OfferItem, error) {
	s, err := d.connectAndSendRequest(ctx, o.From, message{Op: op, ID: o.ID, Alias: d.cfg.Node.Alias(), Progress: true})
	if err != nil {
		return nil, fmt.Errorf("the sender can't be reached: %w", errors.Join(report.ErrUnreachable, err))
	}
	defer s.end()
	var items []report.OfferItem
	for {
		if err := s.SetReadDeadline(time.Now().Add(itemsWait)); err != nil {
			return nil, err
		}
		m, err := readAnswer(s.in)
		switch {
		case errors.Is(err, errRefused) && m.State != "" && !m.State.Open():
			d.recordWithdrawal(o.ID, o.From)
			return nil, ErrEnded
		case op == opTake && errors.Is(err, errRefused) && d.askAndRecordWhetherEnded(ctx, o):
			return nil, ErrEnded
		case err != nil:
			return nil, fmt.Errorf("the sender does not list the files of its offer: %w", err)
		case m.End:
			s.Close()
			return items, nil
		case m.Hashed != nil && len(items) == 0 && !o.Sealed:
			done := max(*m.Hashed, 0)
			if o.Size > 0 { // otherwise the sender did not know the size
				done = min(done, o.Size)
			}
			if err := hashed(done); err != nil {
				return nil, err
			}
			continue
		case m.Item == nil || len(items) == report.OfferItemsMax:
			return nil, &report.CorruptError{Peer: o.From, Reason: "its offer can't be understood"}
		}
		if fault := whyItemInvalid(*m.Item); fault != "" {
			return nil, &report.CorruptError{Peer: o.From, Reason: "its offer can't be understood: " + fault}
		}
		items = append(items, *m.Item)
	}
}

var errStuck = errors.New("the sender has stopped reading its files")

// itemsWait is how long a sender may take to check its files. This takes long if files have changed, because
// it reads them again.
const itemsWait = 10 * time.Minute
