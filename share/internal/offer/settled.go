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

// reportReceiver calls Config.Settled if the receiver t has everything, or has declined the offer.
func (s *sentOffer) reportReceiver(t report.OfferTaker) {
	if s.sendsOwnItems() && !s.Sealed && !t.State.Open() {
		t.At = time.Now() // with fractions of a second, for the order of the activity list
		s.desk.cfg.Settled(s.Offer, s.Paths, t)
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
	case s.Sealed:
		unfinished = []report.OfferTaker{{}} // the holder does not name the receivers
	case state == report.OfferDelivered || state == report.OfferDeclined: // reportReceiver has reported all of them
	case len(s.Takers) == 0 && !s.OfLink:
		unfinished = []report.OfferTaker{{Peer: s.To}}
	default:
		unfinished = slices.DeleteFunc(slices.Clone(s.Takers), func(t report.OfferTaker) bool { return !t.State.Open() })
	}
	at := time.Now()
	if s.isStaleAfterRestart() { // the offer has ended with an earlier process, at an unknown time
		at = s.Made
	} else if state == report.OfferExpired && s.Expires.Before(at) {
		at = s.Expires
	}
	for _, t := range unfinished {
		t.State, t.At = state, at
		s.desk.cfg.Settled(s.Offer, s.Paths, t)
	}
}
