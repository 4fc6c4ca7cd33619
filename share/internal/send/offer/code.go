package offer

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// codedOffer is an offer for the peers that know its code.
type codedOffer struct{ *sentOffer }

func (s codedOffer) run(ctx context.Context) {
	s.desk.runWhileConditionHolds(ctx, s.isOpen, s.keepAnnouncingCode)
}

func (s codedOffer) opensByCode() bool { return true }

func (s codedOffer) applyReceiverState(t *report.OfferTaker, state report.OfferState) report.OfferState {
	if state == report.OfferDelivered && s.listed[t.Peer].lacksItem { // web pages report this although they lack some files
		state = report.OfferWaiting
	}
	if t.State == report.OfferDelivered && state.Open() {
		return "" // a request that was late, or the receiver downloads the files again
	}
	setTakerState(t, state)
	return s.endStateIfUsedUp()
}

// parseCode returns the code of the offer. After the end, and at a holder, it has only the number, which is not secret.
func (s *sentOffer) parseCode() names.Code {
	number, words, _ := strings.Cut(s.Code, "-")
	return names.Code{Number: number, Words: words}
}

// listCodes returns the codes that open the offer. A sealed offer has verifiers in place of the words, and may have two
// codes; see longerCode.
func (s *sentOffer) listCodes() []names.Code {
	code := s.parseCode()
	switch f := s.Stored; {
	case f == nil:
		return []names.Code{code}
	case f.Longer == nil:
		return []names.Code{{Number: code.Number, Words: f.Verifier}}
	default:
		return []names.Code{{Number: code.ShortNumber(), Words: f.Verifier}, {Number: f.Longer.Number, Words: f.Longer.Verifier}}
	}
}

// serveCode lets a receiver prove that it knows a code, and sends it the offer.
func (d *Desk) serveCode(ctx context.Context, s network.Stream) error {
	if err := s.SetDeadline(time.Now().Add(proveMax)); err != nil {
		return err
	}
	p := s.Conn().RemotePeer()
	if d.cfg.Blocked(p) {
		return report.ErrRefused
	}
	var o *sentOffer
	var code names.Code
	_, err := AuthenticateReceiver(s, func(number string) (_ CodeCheck, err error) {
		o, code, err = d.findOfferAndCheckAdmission(number, p)
		byToken := len(number) == names.TokenLen
		return CodeCheck{Words: code.Words, Judge: func(right bool) (int, error) { return o.admitOrCountWrongCode(p, right, byToken) }}, err
	}, d.cfg.Node.ID(), p, rand.Reader)
	if errors.As(err, new(*wrongWordsError)) {
		o.endOfferOrPrepareTokens(func() { closeAndAwaitPeer(s) })
	}
	if isRefusal(err) || errors.Is(err, errNoCode) {
		return nil // the refusal was already sent; an error would reset the stream, and the other side might never read the refusal
	}
	if err != nil {
		return err
	}
	o.awaitSize(ctx)
	var checking sync.WaitGroup
	defer checking.Wait()
	answer := d.describeOffer(ctx, o.snapshotOffer(), code.Number, &checking)
	if answer.Offer != nil {
		o.recordDescription(p, answer.Offer)
	}
	return wire.WriteLine(s, answer)
}

// unchangedMax is how long the receiver waits for the check whether the offered files have changed. If the disk is
// slower, the receiver gets the offer without the IDs of the files.
const unchangedMax = 250 * time.Millisecond

// describeOffer returns the last line for a receiver that has proved the code with the given number. If the offer has a few
// unchanged files, the line has their IDs, so that the receiver can download them without requesting the items first. The
// caller must wait for checking after it has sent the line, because a blocked disk may delay the check.
func (d *Desk) describeOffer(ctx context.Context, o *sentOffer, number string, checking *sync.WaitGroup) message {
	if !o.State.Open() {
		return message{Error: "it has just ended"}
	}
	if o.Stored != nil {
		return message{Offer: o.Stored.newHead(o.Offer, d.cfg.Node.Alias(), number)}
	}
	h := newHead(o.Offer, d.cfg.Node.Alias())
	h.Uses = o.Uses
	if o.Hashing || len(o.Withdrawn) > 0 || o.Count == 0 || o.Count > report.OfferItemsShown {
		return message{Offer: h}
	}
	ctx, cancel := context.WithTimeout(ctx, unchangedMax)
	defer cancel()
	unchanged := make(chan []report.OfferItem, 1)
	checking.Go(func() { unchanged <- d.cfg.Unchanged(ctx, o.ID, o.Paths) })
	select {
	case items := <-unchanged:
		if len(items) == o.Count {
			h.Items = items
			h.Size = SumSizes(items)
			h.LinkedSize = SumLinkedSizes(items...)
		}
	case <-ctx.Done():
	}
	return message{Offer: h}
}

// closeAndAwaitPeer closes this side of a stream, and waits a moment until the other side has read everything.
// Otherwise the last answer could be lost, because this process may exit right after it.
func closeAndAwaitPeer(s network.Stream) {
	if s.CloseWrite() == nil && s.SetReadDeadline(time.Now().Add(awaitCloseMax)) == nil {
		io.Copy(io.Discard, io.LimitReader(s, awaitCloseBytes))
	}
}

const (
	awaitCloseMax   = 2 * time.Second
	awaitCloseBytes = 4096 // limit for what the other side may still send
)

// findOfferAndCheckAdmission returns the offer whose code has this number or token, and that code. The error is the reason why p
// can't open the offer. Web pages send only the first four digits of a number.
func (d *Desk) findOfferAndCheckAdmission(number string, p peer.ID) (_ *sentOffer, _ names.Code, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	err = errNoCode
	for _, s := range slices.Backward(d.store.Sent) {
		for i, code := range s.listCodes() {
			if number != code.Number && number != code.ShortNumber() && (i >= len(s.rendezvous) || number != s.rendezvous[i].Token(p, d.cfg.Node.ID())) {
				continue
			}
			if s.asKind().opensByCode() {
				return s, code, s.checkAdmission(p, len(number) == names.TokenLen)
			}
			if _, arrives := s.asKind().(custody); arrives {
				err = errCodeEarly
			}
		}
	}
	return nil, names.Code{}, err
}

// checkAdmission returns the reason why p can't open the offer by its code, or nil. The argument byToken reports whether p
// has sent the token instead of the number.
func (s *sentOffer) checkAdmission(p peer.ID, byToken bool) error {
	switch {
	case s.State == report.OfferLocked || s.countTriesLeft(p, byToken) == 0:
		return ErrCodeTries
	case s.State == report.OfferExpired || s.State == report.OfferEnded:
		return ErrCodeExpired
	case !s.State.Open():
		return errCodeUsed
	case s.hasAdmitted(p), s.hasFreeSlot(), s.findPausingGuestAt(p) >= 0, s.findIdleReceiver() >= 0:
		return nil
	case s.isUsedByPickers():
		return errCodeUsed
	case (slices.ContainsFunc(s.Takers, mayReleaseSlot) || s.countGuests() > 0) && !s.hasExpired():
		return ErrCodeBusy
	}
	return errCodeUsed
}

// admitOrCountWrongCode locks desk.mu, and records whether p knew the words of the code. If p knew them, it becomes a receiver.
// Otherwise the result is how many more wrong codes p can try. If p has opened the offer before, it does not count as another
// receiver.
func (s *sentOffer) admitOrCountWrongCode(p peer.ID, right, byToken bool) (left int, err error) {
	d := s.desk
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := s.checkAdmission(p, byToken); err != nil {
		return 0, err
	}
	if !right {
		s.countWrongCode(p, byToken)
		d.saveOffers()
		return s.countTriesLeft(p, byToken), nil
	}
	delete(s.listed, p)
	if !s.hasAdmitted(p) && !s.moveSlotToPeer(p) {
		taker := report.OfferTaker{Peer: p, State: report.OfferAccepted, At: makeTimestamp()}
		for _, n := range d.cfg.Node.Neighbors() {
			if n.ID == p {
				taker.Alias = names.Escape(n.Alias)
			}
		}
		s.forgetFailedMeetings()
		s.takeFreeOrIdleSlot()
		s.addReceiver(taker)
		d.saveOffers()
	}
	return 0, nil
}
