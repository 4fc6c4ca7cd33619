package offer

import (
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Strangers can learn the number of a code, and try words. Their wrong codes must not end the offer for the right
// receiver. So each peer has a few tries of its own, and the tries of peers that only know the number are counted apart
// from those of peers that also know the first word; see names.Rendezvous. Sealed offers have no limits, because their
// codes have too many random bits for guesses.

const (
	// triesMax is how many wrong codes one peer can try for an offer.
	triesMax = 3
	// guessesMax is how many wrong codes all peers can try by the number of an offer, and how many more by its token.
	// Somebody who knows the first word then opens the offer with a chance of 2 × 32 in 2^22, or 1 in 65,536.
	guessesMax = 32
)

// problemGuessed is shown to the user when nobody can use the number of an offer any more.
const problemGuessed = "too many wrong codes were tried: the code now works only for p2pshare itself, and not in browsers or for earlier versions"

// triesLeft returns how many more wrong codes p can try for the offer s. The argument byToken reports whether p knows
// the token of the code. The caller holds d.mu.
func (s *sent) triesLeft(p peer.ID, byToken bool) int {
	if s.Sealed {
		return triesMax
	}
	guesses := s.Tries - s.TokenTries
	if byToken {
		guesses = s.TokenTries
	}
	return max(0, min(triesMax-s.wrong[p], guessesMax-guesses))
}

// countWrong records that p has tried a wrong code. The caller holds d.mu.
func (s *sent) countWrong(p peer.ID, byToken bool) {
	if s.Sealed {
		return
	}
	if s.wrong == nil {
		s.wrong = map[peer.ID]int{}
	}
	s.wrong[p]++
	s.Tries++
	if byToken {
		s.TokenTries++
	} else if s.Tries-s.TokenTries == guessesMax {
		s.Problem, s.ProblemKey = problemGuessed, "offer.guessed"
	}
}

// rendezvousOf returns how receivers find an open offer in the public IPFS DHT by each of its codes, or nil if the offer
// has ended. The first call for an offer takes a moment.
func (d *Desk) rendezvousOf(id string) []names.Rendezvous {
	d.mu.Lock()
	s := d.book.sentBy(id)
	if s == nil || !s.State.Open() {
		d.mu.Unlock()
		return nil
	}
	known, codes := s.rendezvous, s.codes()
	d.mu.Unlock()
	if known == nil {
		for _, code := range codes {
			known = append(known, code.Rendezvous())
		}
		d.mu.Lock()
		s.rendezvous = known
		d.mu.Unlock()
	}
	return known
}

// afterWrongCode ends an offer for which nobody can try a code any more. Before that, it prepares the offer for
// receivers that use the token because strangers have used up the tries for the number.
func (d *Desk) afterWrongCode(id string, answered func()) {
	if o, ok := d.openOffer(id); ok && o.Tries >= 2*guessesMax {
		answered()
		d.finish(id, report.OfferLocked)
		return
	}
	d.rendezvousOf(id)
}
