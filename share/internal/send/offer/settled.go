package offer

import (
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/report"
)

// sendsOwnItems reports whether the offer has files or a text of this peer's user.
func (s *sentOffer) sendsOwnItems() bool {
	switch s.asKind().(type) {
	case codedOffer, directOffer, deposit:
		return s.desk.cfg.Settled != nil
	}
	return false
}

// reportReceiver calls Config.Settled if the receiver t has saved files, or has declined the offer.
func (s *sentOffer) reportReceiver(t report.OfferTaker) {
	if s.sendsOwnItems() && !s.Sealed && (!t.State.Open() || hasSavedFiles(t)) {
		t.At = time.Now() // with fractions of a second, for the order of the activity list
		o := s.Offer
		o.Size = s.summarizeListOf(t.Peer).size
		s.desk.cfg.Settled(o, s.Paths, t)
	}
}

// reportEnd calls Config.Settled for the receivers that have not finished when the offer ends with this state.
func (s *sentOffer) reportEnd(state report.OfferState) {
	if !s.sendsOwnItems() {
		return
	}
	var unfinished []report.OfferTaker
	switch {
	case state == report.OfferLeft:
		unfinished = s.Takers // the holder
	case s.Sealed && state == report.OfferDelivered:
		unfinished = []report.OfferTaker{{Tally: s.Tally}} // the holder does not name the receivers
	case s.Sealed:
		unfinished = []report.OfferTaker{{}}
	case state == report.OfferDelivered || state == report.OfferDeclined: // reportReceiver has reported all of them
	case len(s.Takers) == 0 && !s.OfLink:
		unfinished = []report.OfferTaker{{Peer: s.To}}
	default:
		unfinished = slices.DeleteFunc(slices.Clone(s.Takers), func(t report.OfferTaker) bool { return !t.State.Open() || hasSavedFiles(t) })
	}
	at := time.Now()
	if s.isStaleAfterRestart() { // the offer has ended with an earlier process, at an unknown time
		at = s.Made
	} else if state == report.OfferExpired && s.Expires.Before(at) {
		at = s.Expires
	}
	for _, t := range unfinished {
		t.State = state
		t.At = at
		s.desk.cfg.Settled(s.Offer, s.Paths, t)
	}
}

// EraseEndedTexts erases the messages of ended offers. It keeps a received message unless the user has accepted or declined
// its offer, because it may be unread.
func (d *Desk) EraseEndedTexts() error {
	return d.eraseTexts(func(_ report.Offer, isRead bool) bool { return isRead })
}

// EraseText erases a message from the ended offer with this ID. Rows of earlier releases lack the ID, so an empty one means any offer.
func (d *Desk) EraseText(id, message string) error {
	return d.eraseTexts(func(o report.Offer, _ bool) bool { return o.Text == message && (o.ID == id || id == "") })
}

// eraseTexts removes a sealed offer without files as a whole, because it would look like one that is stored for another peer.
func (d *Desk) eraseTexts(isMeant func(o report.Offer, isRead bool) bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.store.Sent = slices.DeleteFunc(d.store.Sent, func(s *sentOffer) bool {
		if s.Text == "" || s.canBeReceived() || !isMeant(s.Offer, true) {
			return false
		}
		s.Text = ""
		return s.Sealed && len(s.Items) == 0 && !s.Untold
	})
	d.store.Inbox = slices.DeleteFunc(d.store.Inbox, func(t *inboxOffer) bool {
		if t.State.Open() || !isMeant(t.Offer, t.Seen || t.State == report.OfferDeclined) {
			return false
		}
		t.Text = ""
		return t.Sealed && len(t.Items) == 0
	})
	return d.saveOffers()
}
