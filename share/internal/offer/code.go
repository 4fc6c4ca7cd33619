package offer

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// serveCode lets a receiver prove that it knows a code, and sends it the offer.
func (d *Desk) serveCode(ctx context.Context, s network.Stream) error {
	if err := s.SetDeadline(time.Now().Add(proveMax)); err != nil {
		return err
	}
	p := s.Conn().RemotePeer()
	if d.cfg.Blocked(p) {
		return report.ErrRefused
	}
	var id string
	var code names.Code
	_, err := Check(s, func(number string) (Opening, error) {
		var err error
		id, code, err = d.findByNumber(number, p)
		byToken := len(number) == names.TokenLen
		return Opening{Words: code.Words, Judge: func(right bool) (int, error) { return d.checkWords(id, p, right, byToken) }}, err
	}, d.cfg.Node.ID(), p, rand.Reader)
	if err != nil {
		if errors.As(err, new(*WrongWordsError)) {
			d.afterWrongCode(id, func() { awaitClose(s) })
		}
		if isRefusal(err) || errors.Is(err, ErrNoCode) {
			return nil // the refusal was already sent; an error would reset the stream, and the other side might never read the refusal
		}
		return err
	}
	d.awaitSize(ctx, id)
	var checking sync.WaitGroup
	defer checking.Wait()
	h := d.headOf(ctx, id, code.Number, &checking)
	if h == nil {
		return wire.WriteLine(s, message{Error: "it has just ended"})
	}
	return wire.WriteLine(s, message{Offer: h})
}

// unchangedMax is how long the receiver waits for the check whether the offered files have changed. If the disk is
// slower, the receiver gets the offer without the IDs of the files.
const unchangedMax = 250 * time.Millisecond

// headOf returns the description of an open offer, or nil if it has ended. If it has a few unchanged files, the
// description has their IDs, so that the receiver can download them without requesting the items first. The caller
// must wait for checking after it has sent the description, because a blocked disk may delay the check.
func (d *Desk) headOf(ctx context.Context, id, number string, checking *sync.WaitGroup) *head {
	d.mu.Lock()
	s := d.book.sentBy(id)
	if s == nil || !s.State.Open() {
		d.mu.Unlock()
		return nil
	}
	o, paths, stored := s.Offer, slices.Clone(s.Paths), s.Stored
	d.mu.Unlock()
	o.Alias = d.cfg.Node.Alias()
	if stored != nil {
		return stored.forNumber(number).head(o)
	}
	h := headOf(o, time.Now())
	if o.Hashing || o.Count == 0 || o.Count > report.OfferItemsShown {
		return h
	}
	ctx, cancel := context.WithTimeout(ctx, unchangedMax)
	defer cancel()
	unchanged := make(chan []report.OfferItem, 1)
	checking.Go(func() { unchanged <- d.cfg.Unchanged(ctx, paths) })
	select {
	case items := <-unchanged:
		if len(items) == o.Count {
			h.Items, h.Size = items, sizeOf(items)
		}
	case <-ctx.Done():
	}
	return h
}

// openOffer returns an offer of this peer, or false if it has ended.
func (d *Desk) openOffer(id string) (o report.Offer, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.book.sentBy(id)
	if s == nil || !s.State.Open() {
		return o, false
	}
	return s.Offer, true
}

// awaitClose closes this side of a stream, and waits a moment until the other side has read everything.
// Otherwise the last answer could be lost, because this process may exit right after it.
func awaitClose(s network.Stream) {
	if s.CloseWrite() == nil && s.SetReadDeadline(time.Now().Add(awaitCloseMax)) == nil {
		io.Copy(io.Discard, io.LimitReader(s, awaitCloseBytes))
	}
}

const (
	awaitCloseMax   = 2 * time.Second
	awaitCloseBytes = 4096 // limit for what the other side may still send
)

// findByNumber returns the offer whose code has this number or token, and the code, or the reason why
// p can't open it.
func (d *Desk) findByNumber(number string, p peer.ID) (id string, _ names.Code, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	err = ErrNoCode
	for _, s := range slices.Backward(d.book.Sent) {
		switch code, ok := s.findCode(number, p, d.cfg.Node.ID()); {
		case !ok:
		case s.answers():
			return s.ID, code, d.refusesCode(s, p, len(number) == names.TokenLen)
		case s.arrives() && s.State.Open():
			err = ErrCodeEarly
		}
	}
	return "", names.Code{}, err
}

// refusesCode returns the reason why p can't open the offer s by its code, or nil. The argument byToken reports whether p
// has sent the token instead of the number. The caller holds d.mu.
func (d *Desk) refusesCode(s *sent, p peer.ID, byToken bool) error {
	switch {
	case s.State == report.OfferLocked || s.triesLeft(p, byToken) == 0:
		return ErrCodeTries
	case s.State == report.OfferExpired || s.State == report.OfferEnded:
		return ErrCodeExpired
	case !s.State.Open():
		return ErrCodeUsed
	case s.admits(p) || s.Left > 0 || d.idleTaker(s) >= 0:
		return nil
	case s.hasOpenReceiver() && !s.isOver():
		return ErrCodeBusy
	}
	return ErrCodeUsed
}

// checkWords records whether p knew the words of a code, and returns how many more wrong codes p can try.
// If p has opened the offer before, it does not count as another receiver.
func (d *Desk) checkWords(id string, p peer.ID, right, byToken bool) (left int, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.book.sentBy(id)
	if s == nil {
		return 0, ErrCodeExpired
	}
	if err := d.refusesCode(s, p, byToken); err != nil {
		return 0, err
	}
	if !right {
		s.countWrong(p, byToken)
		d.record()
		return s.triesLeft(p, byToken), nil
	}
	delete(s.incomplete, p)
	if !s.admits(p) {
		taker := report.OfferTaker{Peer: p, State: report.OfferAccepted, At: time.Now().UTC().Truncate(time.Second)}
		for _, n := range d.cfg.Node.Neighbors() {
			if n.ID == p {
				taker.Alias = names.Escape(n.Alias)
			}
		}
		d.takePlace(s)
		s.addTaker(taker)
		d.record()
	}
	return 0, nil
}
