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
	"github.com/p2pshare/p2pshare/node/patience"
	"github.com/p2pshare/p2pshare/share/internal/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	exchangeMax = 30 * time.Second // timeout for one request, including the dial and the answer
	// pushMin and pushMax are the shortest and the longest time between two attempts to deliver an offer.
	pushMin = 2 * time.Second
	pushMax = 5 * time.Minute
)

// push sends an offer to its receiver. It sends the offer again at intervals, when a peer appears on the
// local network, and when this peer moves to another network, until ctx ends.
func (d *Desk) push(ctx context.Context, id string) {
	for wait := pushMin; ; wait = min(2*wait, pushMax) {
		d.mu.Lock()
		s, near, moved := d.book.sentBy(id), d.near.Next(), d.cfg.Node.Moved()
		if s == nil { // the offer has just ended
			d.mu.Unlock()
			return
		}
		o, m := s.Offer, s.message(d.cfg.Node.Alias())
		d.mu.Unlock()
		if m.Offer.Life > 0 { // deliver the offer only before it expires; after that, it stays open only for a download that has begun
			answer, err := d.ask(ctx, o.To, m)
			if ctx.Err() != nil {
				return
			}
			d.told(id, o.To, answer, err)
		}
		select {
		case <-time.After(wait):
		case <-near:
			wait = pushMin
		case <-moved:
			wait = pushMin
		case <-ctx.Done():
			return
		}
	}
}

// ask sends a request to p, and returns the first line of the answer.
func (d *Desk) ask(ctx context.Context, p peer.ID, m message) (message, error) {
	ctx, cancel := context.WithTimeout(ctx, exchangeMax)
	defer cancel()
	s, err := d.open(ctx, p, m)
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

// asked is a stream on which a request was sent.
type asked struct {
	network.Stream
	in  *bufio.Reader
	end func()
}

// openTries is how often a request is tried. Two peers that dial each other at the same time, or through two
// routers, can lose a connection that they have just opened.
const openTries = 3

// open connects to p, sends it a request, and waits for the beginning of the answer. After a failure it sends
// the request again, which does no harm if p has already received it. It does not do so after a timeout,
// because p may still be working on the request. The stream ends with ctx. If p is blocked, open returns
// ErrBlocked.
func (d *Desk) open(ctx context.Context, p peer.ID, m message) (*asked, error) {
	if d.cfg.Blocked(p) {
		return nil, report.ErrBlocked
	}
	for try := 1; ; try++ {
		if err := d.cfg.Node.Connect(ctx, peer.AddrInfo{ID: p}); err != nil {
			return nil, err
		}
		a, err := d.request(ctx, p, m)
		if err == nil || try == openTries || errors.Is(err, os.ErrDeadlineExceeded) ||
			errors.As(err, new(multistream.ErrNotSupported[protocol.ID])) || !pause(ctx, askAgain) {
			return a, err
		}
	}
}

// request sends m to p once, and waits for the beginning of the answer. The method open calls it for each
// attempt, when p is connected.
func (d *Desk) request(ctx context.Context, p peer.ID, m message) (*asked, error) {
	s, err := d.cfg.Node.Open(ctx, p, Protocol, node.OpenOptions{Relay: true})
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { s.Reset() })
	a := &asked{Stream: s, in: wire.NewLineReader(s), end: func() {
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

// told() stores p's answer to an offer that was sent to p.
func (d *Desk) told(id string, p peer.ID, answer message, err error) {
	d.mu.Lock()
	s := d.book.sentBy(id)
	if s == nil || !s.State.Open() {
		d.mu.Unlock()
		return
	}
	before := s.Problem
	switch {
	case errors.Is(err, errRefused):
		s.Problem, s.ProblemKey = names.Escape(err.Error()), "offer.refused"
	case errors.Is(err, report.ErrBlocked):
		s.Problem, s.ProblemKey = "the receiver is blocked", "offer.blocked"
	case err != nil:
		s.Problem, s.ProblemKey = "the receiver can't be reached yet", "offer.unreachable"
	default:
		s.Problem, s.ProblemKey = "", ""
	}
	if err != nil && s.Problem != before {
		d.record()
	}
	d.mu.Unlock()
	if err == nil {
		d.heard(id, p, answer.Alias, answer.State)
	}
}

// heard() stores the state of an offer, as its receiver p has reported it.
func (d *Desk) heard(id string, p peer.ID, alias string, state report.OfferState) {
	d.mu.Lock()
	s := d.book.sentBy(id)
	if s == nil || !s.State.Open() || !s.isFor(p) && !(state == report.OfferDelivered && d.hasPlace(s, p)) || !(s.Sealed && s.To != "" && state == report.OfferExpired) &&
		!slices.Contains([]report.OfferState{report.OfferWaiting, report.OfferAccepted, report.OfferDelivered, report.OfferDeclined}, state) {
		d.mu.Unlock()
		return
	}
	if state == report.OfferDelivered && s.To == "" && s.incomplete[p] { // web pages and earlier versions report this although they lack some files
		state = report.OfferWaiting
	}
	alias = alias[:min(len(alias), aliasMax)]
	if s.Receive {
		d.heardSender(s, p, alias, state)
		d.mu.Unlock()
		return
	}
	i := s.taker(p)
	if i < 0 {
		s.Takers = append(s.Takers, report.OfferTaker{Peer: p})
		i = len(s.Takers) - 1
	}
	taker := &s.Takers[i]
	if taker.State == report.OfferDelivered && s.To == "" && state.Open() {
		d.mu.Unlock()
		return // a request that was late, or the receiver downloads the files again
	}
	news := taker.State != state
	if alias != "" {
		taker.Alias = names.Escape(alias)
	}
	if news {
		taker.State, taker.At = state, time.Now().UTC().Truncate(time.Second)
	}
	end := report.OfferState("")
	switch {
	case s.Sealed && s.To != "" && state == report.OfferDelivered:
		end = report.OfferLeft
	case s.To != "" && !state.Open():
		end = state
	case s.To != "":
		s.State = state
	case s.Left == 0 && !s.hasOpenReceiver():
		end = report.OfferDelivered
		if !slices.ContainsFunc(s.Takers, func(t report.OfferTaker) bool { return t.State == report.OfferDelivered }) {
			end = report.OfferDeclined
		}
	}
	if end == "" && news {
		d.record()
	}
	d.mu.Unlock()
	if end != "" {
		d.finish(id, end)
	}
}

// errorUnknownOp is the answer to requests that a peer does not support.
const errorUnknownOp = "unknown op"

func (d *Desk) serveOffers(ctx context.Context, s network.Stream) error {
	if err := s.SetDeadline(time.Now().Add(exchangeMax)); err != nil {
		return err
	}
	p := s.Conn().RemotePeer()
	in := wire.NewLineReader(s)
	q, err := readMessage(in)
	if err != nil {
		return err
	}
	if d.cfg.Blocked(p) {
		return wire.WriteLine(s, message{Error: "refused"})
	}
	switch q.Op {
	case opOffer:
		return wire.WriteLine(s, d.receiveOffer(p, q.Offer))
	case opTake:
		return d.tellItems(ctx, s, p, q)
	case opTell:
		// Answer before heard() records that the offer has arrived, because this process may exit right after
		// that. Meanwhile p may close its other streams, and must not be recorded as stopped.
		d.mu.Lock()
		if o := d.book.sentBy(q.ID); o != nil && o.mayFollow(p) {
			defer d.attend(o, p)()
		}
		d.mu.Unlock()
		err := wire.WriteLine(s, message{End: true})
		awaitClose(s)
		d.heard(q.ID, p, q.Alias, q.State)
		d.withdrawn(q.ID, p, q.State)
		return err
	case opFollow:
		return d.serveFollower(ctx, s, in, p, q)
	case opLeave:
		answer := d.receiveLeft(p, q)
		if q.Offer != nil && answer.Error == "" {
			answer.Pages = pagesOf(d.cfg.Node)
		}
		return wire.WriteLine(s, answer)
	}
	return wire.WriteLine(s, message{Error: errorUnknownOp})
}

// errorOver is the answer to requests for an offer that has ended, or that the peer may not receive.
const errorOver = "no such offer, or it is over"

// tellItems answers with all items of an offer, as they are on the disk now, if p may receive the offer.
func (d *Desk) tellItems(ctx context.Context, s network.Stream, p peer.ID, q message) error {
	d.mu.Lock()
	o := d.book.sentBy(q.ID)
	allowed := o != nil && o.State.Open() && d.hasPlace(o, p)
	busy := o != nil && o.formerIndex(p) >= 0
	var paths []string
	var leave func()
	if allowed {
		paths = slices.Clone(o.Paths)
		if o.Hashing {
			leave = d.attend(o, p)
		}
	}
	d.mu.Unlock()
	if !allowed && busy {
		return wire.WriteLine(s, message{Error: ErrCodeBusy.Error()})
	}
	if !allowed {
		return wire.WriteLine(s, message{Error: errorOver})
	}
	d.heard(q.ID, p, q.Alias, report.OfferAccepted)
	if leave != nil {
		hashed, err := d.awaitHash(ctx, s, o, q.Progress)
		leave()
		if !hashed {
			d.stopped(o, p)
			return err
		}
	}
	var items []report.OfferItem
	var err error
	if leave == nil {
		items, err = d.cfg.Items(ctx, paths)
	} else if items = d.hashedItems(o); items == nil { // many receivers may have waited, so don't check the files again for each of them
		return wire.WriteLine(s, message{Error: errorOver}) // the offer has just ended
	}
	if err != nil {
		d.cfg.Log.Warn("the offered files can't be sent", "err", err)
		return wire.WriteLine(s, message{Error: "the offered files no longer exist"})
	}
	d.recordMissing(o, p, items)
	out := bufio.NewWriter(s)
	for _, item := range items {
		if err := s.SetDeadline(time.Now().Add(exchangeMax)); err != nil {
			return err
		}
		if err := wire.WriteLine(out, message{Item: &item}); err != nil {
			return err
		}
	}
	return errors.Join(wire.WriteLine(out, message{End: true}), out.Flush())
}

// recordMissing records a problem of the offer o if p gets a list in which some items can't be sent any more, so that
// the sender can put them back.
func (d *Desk) recordMissing(o *sent, p peer.ID, items []report.OfferItem) {
	problem, key := "", ""
	if i := slices.IndexFunc(items, func(item report.OfferItem) bool { return item.ID.IsZero() }); i >= 0 && !o.Sealed {
		problem = names.Escape(string(items[i].Name)) + " can't be read any more, so the receiver does not get it: put it back, and the receiver can try again"
		key = "offer.unreadable"
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if o.incomplete == nil {
		o.incomplete = map[peer.ID]bool{}
	}
	o.incomplete[p] = problem != ""
	if o.Problem != problem && o.State.Open() {
		o.Problem, o.ProblemKey = problem, key
		d.record()
	}
}

// listedMax is how long the items in the description of an offer are used. Later, the sender may have edited
// them.
const listedMax = time.Minute

// Listed returns the items of an offer that Find has just returned, if its sender has described all of them with
// their IDs. Otherwise it returns nil, and Items must request them. This is always so for accepted offers from the
// inbox.
func Listed(o report.Offer) []report.OfferItem {
	unknown := func(item report.OfferItem) bool { return item.ID.IsZero() }
	if age := time.Since(o.Made); o.Sealed || o.State != report.OfferWaiting || o.Count != len(o.Items) || age < -time.Second || age > listedMax || slices.ContainsFunc(o.Items, unknown) {
		return nil
	}
	return o.Items
}

// Items requests the complete list of items from the sender of an offer. If the sender still hashes the files,
// Items waits, and calls hashed with the number of bytes so far.
func (d *Desk) Items(ctx context.Context, o report.Offer, hashed func(bytes int64)) ([]report.OfferItem, error) {
	if o.Count == 0 {
		return nil, d.Tell(ctx, o, report.OfferDelivered) // the offer is only a text, which has already arrived
	}
	var answered, told time.Time // time of the last answer, and when hashed was last called
	last, moved := int64(-1), time.Time{}
	for {
		items, err := d.itemsOnce(ctx, o, func(bytes int64) error {
			answered = time.Now()
			if bytes != last {
				last, moved = bytes, answered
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
		if err == nil || final || answered.IsZero() || time.Since(answered) >= lostMax || !pause(ctx, followAgain) {
			return items, err
		}
		d.cfg.Log.Debug("a stream ended while the sender hashed the files", "peer", o.From, "err", err)
	}
}

func (d *Desk) itemsOnce(ctx context.Context, o report.Offer, hashed func(bytes int64) error) ([]report.OfferItem, error) {
	s, err := d.open(ctx, o.From, message{Op: opTake, ID: o.ID, Alias: d.cfg.Node.Alias(), Progress: true})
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
			d.withdrawn(o.ID, o.From, report.OfferEnded)
			return nil, ErrEnded
		case errors.Is(err, errRefused) && d.hasEnded(ctx, o):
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
		if fault := faultOf(*m.Item); fault != "" {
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

// arrivedTries is how often TellArrived tries to reach the sender. The sender waits for the message, and may
// just be changing networks.
const arrivedTries = 4

// TellArrived reports to the sender that this peer has received the complete offer.
func (d *Desk) TellArrived(ctx context.Context, o report.Offer) {
	for try := 1; ; try++ {
		bounded, cancel := patience.WithTimeout(ctx, tellMax)
		err := d.Tell(bounded, o, report.OfferDelivered)
		cancel()
		if err == nil || errors.Is(err, errRefused) || try == arrivedTries || ctx.Err() != nil {
			return
		}
		d.cfg.Log.Debug("tell that an offer has arrived", "peer", o.From, "err", err)
		pause(ctx, time.Second)
	}
}

// Tell reports the state of an offer to its sender.
func (d *Desk) Tell(ctx context.Context, o report.Offer, state report.OfferState) error {
	_, err := d.ask(ctx, o.From, message{Op: opTell, ID: o.ID, Alias: d.cfg.Node.Alias(), State: state})
	return err
}
