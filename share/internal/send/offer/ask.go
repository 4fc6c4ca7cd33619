package offer

import (
	"bufio"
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
	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/node/patience"
	"github.com/p2pshare/p2pshare/node/retry"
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
	// arrivedTries is how often ReportArrival tries to reach the sender. The sender waits for the message, and may
	// just be changing networks.
	arrivedTries = 4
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

// ReportArrival reports to the sender that this peer has finished its download, with the outcome in o.Tally.
func (d *Desk) ReportArrival(ctx context.Context, o report.Offer) {
	arrival := d.newStateReport(o.ID, report.OfferDelivered)
	arrival.Tally = discloseTally(o, o.Tally)
	d.mu.Lock()
	arrival.Picked = d.store.findInInbox(o.ID, o.From).describePick()
	d.mu.Unlock()
	for range retry.Attempts(ctx, retry.Plan{Min: askPause, Tries: arrivedTries}) {
		if d.notifyPeer(ctx, o.From, arrival) {
			return
		}
	}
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
// RequestItems waits, and calls hashed with the number of bytes so far.
func (d *Desk) RequestItems(ctx context.Context, o report.Offer, hashed func(bytes int64)) ([]report.OfferItem, error) {
	if o.Count == 0 { // the offer is only a text, which has already arrived
		_, err := d.askPeer(ctx, o.From, d.newStateReport(o.ID, report.OfferDelivered))
		return nil, err
	}
	var answered, told time.Time // time of the last answer, and when hashed was last called
	last := int64(-1)
	moved := time.Time{}
	for {
		items, err := d.requestItems(ctx, o, opTake, func(bytes int64) error {
			answered = time.Now()
			if bytes != last {
				last = bytes
				moved = answered
			}
			if answered.Sub(moved) >= itemsWait {
				return errStuck
			}
			if answered.Sub(told) >= hashedEvery/2 {
				told = answered
				hashed(bytes)
			}
			return nil
		})
		final := errors.Is(err, errRefused) || errors.Is(err, ErrEnded) || errors.Is(err, report.ErrCorrupt) || errors.Is(err, errStuck)
		if err == nil || final || answered.IsZero() || time.Since(answered) >= lostMax || chans.Await(ctx, time.After(watchAgain)) != nil {
			return items, err
		}
		d.cfg.Log.Debug("a stream ended while the sender hashed the files", "peer", o.From, "err", err)
	}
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

// lostMax is how long a receiver tries to reach a sender that has disappeared while it hashed the files.
const lostMax = 5 * time.Minute

var errStuck = errors.New("the sender has stopped reading its files")

// itemsWait is how long a sender may take to check its files. This takes long if files have changed, because
// it reads them again.
const itemsWait = 10 * time.Minute
