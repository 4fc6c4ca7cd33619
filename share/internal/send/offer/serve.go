package offer

import (
	"bufio"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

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
	o := d.findSentOffer(q.ID)
	switch q.Op {
	case opOffer:
		if d.isPageOfEndedRequest(s.Conn(), q.Offer) {
			return wire.WriteLine(s, message{Error: "the link has ended"})
		}
		return wire.WriteLine(s, d.receiveOffer(p, q.Offer))
	case opTake:
		if o == nil {
			return wire.WriteLine(s, message{Error: errorOver})
		}
		return o.serveItems(ctx, s, p, q)
	case opLook:
		return d.serveLook(ctx, s, o, p)
	case opTell:
		return d.serveReport(s, o, p, q)
	case opWatch:
		if o == nil {
			return wire.WriteLine(s, message{State: report.OfferEnded})
		}
		return o.streamStateToWatcher(ctx, s, in, p, q)
	case opLeave:
		answer := d.answerDepositRequest(p, q)
		if q.Offer != nil && answer.Error == "" {
			for _, self := range d.cfg.Node.BrowserAddrs() { // the sender can't learn these addresses from others
				for _, a := range self.Addrs {
					answer.Pages = append(answer.Pages, a.String())
				}
			}
		}
		return wire.WriteLine(s, answer)
	}
	return wire.WriteLine(s, message{Error: errorUnknownOp})
}

// serveReport records the state that p reports for the offer o, which is nil unless this peer has made it.
func (d *Desk) serveReport(s network.Stream, o *sentOffer, p peer.ID, q message) error {
	record := func() {
		if q.State == report.OfferEnded {
			d.recordWithdrawal(q.ID, p)
		} else if o != nil {
			o.recordReport(p, q)
		}
	}
	d.mu.Lock()
	if o != nil && o.mayWatchState(p) { // p may close its other streams now, and must not be recorded as stopped
		defer o.addStateWatcher(p)()
	}
	onlyFreesSlot := o != nil && (o.Receive || o.Sync != nil)
	d.mu.Unlock()
	if onlyFreesSlot {
		record() // p may prove the code again as soon as it has the answer
	} else {
		defer record() // this process may exit as soon as the offer has ended
	}
	defer closeAndAwaitPeer(s)
	return wire.WriteLine(s, message{End: true})
}

// sendLine writes a line of an answer that may last longer than exchangeMax as a whole.
func sendLine(s network.Stream, m message) error {
	return errors.Join(s.SetWriteDeadline(time.Now().Add(exchangeMax)), wire.WriteLine(s, m))
}

// errorOver is the answer to requests for an offer that has ended, or that the peer may not receive.
const errorOver = "no such offer, or it is over"

const errorFilesGone = "the offered files no longer exist"

// serveItems locks desk.mu, and answers with all items of the offer, as they are on the disk now, if p may receive it.
func (s *sentOffer) serveItems(ctx context.Context, stream network.Stream, p peer.ID, q message) (err error) {
	d := s.desk
	d.mu.Lock()
	if !s.State.Open() || !s.keepOrRegainSlot(p) {
		refusal := errorOver
		if findPeer(s.Former, p) != nil {
			refusal = ErrCodeBusy.Error()
		}
		d.mu.Unlock()
		return wire.WriteLine(stream, message{Error: refusal})
	}
	var leave func()
	if s.Hashing {
		leave = s.addStateWatcher(p)
	}
	s.listing++
	d.mu.Unlock()
	defer func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		s.listing--
	}()
	q.State = report.OfferAccepted
	if q.Browsing {
		q.State = report.OfferWaiting
	}
	s.recordReport(p, q)
	var items []report.OfferItem
	if leave != nil { // many receivers may wait, so don't check the files again for each of them
		items, err = s.awaitFilesHashed(ctx, stream, q.Progress)
		leave()
		if items == nil {
			s.recordLoss(p)
			return err
		}
	} else {
		items, err = s.listItems(ctx)
		if err != nil {
			d.cfg.Log.Warn("the offered files can't be sent", "err", err)
			return wire.WriteLine(stream, message{Error: errorFilesGone})
		}
	}
	s.recordList(p, items)
	return sendItems(stream, items)
}

func sendItems(stream network.Stream, items []report.OfferItem) error {
	out := bufio.NewWriter(stream)
	for _, item := range items {
		if err := errors.Join(stream.SetDeadline(time.Now().Add(exchangeMax)), wire.WriteLine(out, message{Item: &item})); err != nil {
			return err
		}
	}
	return errors.Join(wire.WriteLine(out, message{End: true}), out.Flush())
}

// These are the keys of the problem that receivers can't get an item.
const (
	keyUnreadable = "offer.unreadable"
	keyWithdrawn  = "offer.withdrawn"
)

// recordList locks desk.mu, and records the list that p gets. It also records a problem if some items can't be sent any more,
// so that the sender can put them back.
func (s *sentOffer) recordList(p peer.ID, items []report.OfferItem) {
	problem := ""
	key := ""
	if i := slices.IndexFunc(items, lacksID); i >= 0 && !s.Sealed {
		problem = names.Escape(string(items[i].Name)) + " can't be read any more, so the receiver does not get it: put it back, and the receiver can try again"
		key = keyUnreadable
		if slices.Contains(s.snapshotOffer().Withdrawn, i) {
			problem = "the receiver does not get " + names.Escape(string(items[i].Name)) + ", because you have stopped sharing it"
			key = keyWithdrawn
		}
	}
	s.recordLacks(items)
	s.setProblem(problem, key)
	s.putList(p, listSummary{size: SumSizes(items), tally: CountFiles(items...), lacksItem: problem != ""})
}

// recordLacks locks desk.mu, and sets Offer.Lacks.
func (s *sentOffer) recordLacks(items []report.OfferItem) {
	var lacks []names.Name
	for _, item := range items {
		if lacksID(item) && len(lacks) < report.OfferItemsShown {
			lacks = append(lacks, item.Name)
		}
	}

	s.desk.mu.Lock()
	defer s.desk.mu.Unlock()
	if s.isOpen() && !s.Sealed && !slices.Equal(s.Lacks, lacks) {
		s.Lacks = lacks
		s.desk.saveOffers()
	}
}

func lacksID(item report.OfferItem) bool { return item.ID.IsZero() }

// mayWatchState reports whether p may learn the state of the offer: a receiver, or the sender of a sealed offer.
func (s *sentOffer) mayWatchState(p peer.ID) bool { return s.hasReceiver(p) || s.From == p }

// addStateWatcher records that p waits for news of the offer, so that End waits until p has received them. The function
// leave locks desk.mu.
func (s *sentOffer) addStateWatcher(p peer.ID) (leave func()) {
	d := s.desk
	s.watchers.Add(p)
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		s.watchers.Leave(p)
		d.changed.Ring()
	}
}

// streamStateToWatcher locks desk.mu, and reports the state of the offer to p, which downloads it, until the offer ends
// or p stops downloading. If p stops first, streamStateToWatcher records that.
func (s *sentOffer) streamStateToWatcher(ctx context.Context, stream network.Stream, in *bufio.Reader, p peer.ID, q message) error {
	s.desk.mu.Lock()
	state := report.OfferEnded
	switch {
	case (s.State.Open() && s.keepOrRegainSlot(p)) || s.mayWatchState(p):
		state = s.stateForWatcher() // also a final state, because a short download may be complete before this request arrives
	case findPeer(s.Former, p) != nil:
		state = report.OfferWaiting // another peer downloads now, and p can ask again
	}
	if state != report.OfferAccepted {
		s.desk.mu.Unlock()
		return wire.WriteLine(stream, message{State: state})
	}
	leave := s.addStateWatcher(p)
	s.desk.mu.Unlock()
	node.Resting(ctx) // the stream may be closed to make room for another one; then the receiver opens a new one
	if q.State != report.OfferWaiting {
		s.recordReceiverState(p, q.Alias, report.OfferAccepted)
	}
	stopTesting := s.keepTestingReceiver(ctx, p)
	last, err := s.sendStates(stream, in)
	stopTesting()
	leave()
	if last.State == report.OfferWaiting {
		s.recordDownloadStopped(p, last.Tally)
	} else if chans.Await(ctx, time.After(returnMax)) == nil {
		s.recordLoss(p)
	}
	return err
}

// stateForWatcher returns the state of the offer for a receiver that downloads it.
func (s *sentOffer) stateForWatcher() report.OfferState {
	switch {
	case s.State.Open():
		return report.OfferAccepted
	case s.State == report.OfferLeft:
		return report.OfferDelivered
	}
	return s.State
}

// sendStates locks desk.mu, and sends the state of the offer to a receiver, until the offer has ended or the receiver stops
// the download. It returns the last message of the receiver, which is empty if the stream broke.
func (s *sentOffer) sendStates(stream network.Stream, in *bufio.Reader) (last message, err error) {
	if err := stream.SetReadDeadline(time.Time{}); err != nil { // no deadline, because a download may take days
		return last, err
	}
	said := make(chan message, 1)
	go func() {
		m, _ := readMessage(in)
		said <- m
	}()
	for told := report.OfferState(""); ; {
		changed := s.desk.Changed()
		state := s.snapshotOffer().stateForWatcher()
		if state != told || last.State != "" {
			if err := sendLine(stream, message{State: state}); err != nil || last.State != "" {
				return last, err
			}
			told = state
		}
		if !state.Open() {
			if err := errors.Join(stream.CloseWrite(), stream.SetReadDeadline(time.Now().Add(awaitCloseMax))); err != nil {
				return last, err
			}
			return <-said, nil
		}
		select {
		case <-changed:
		case last = <-said: // answer once more, because the offer may have ended meanwhile
			if last.State == "" {
				return last, nil
			}
		}
	}
}

// recordDownloadStopped locks desk.mu, and records the report of p that it no longer downloads the offer, unless p has another
// stream.
func (s *sentOffer) recordDownloadStopped(p peer.ID, saved report.Tally) {
	if s.desk.evaluateUnderLock(func() bool {
		t := s.findReceiver(p)
		return s.watchers[p] == 0 && (t == nil || t.State == report.OfferAccepted || t.Unconfirmed)
	}) {
		s.recordReport(p, message{State: report.OfferWaiting, Tally: saved})
	}
}
