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
const problemGuessed = "too many wrong codes were tried: the code now works only in p2pshare, and not in a browser"

// countTriesLeft returns how many more wrong codes p can try for the offer s. The argument byToken reports whether p knows
// the token of the code.
func (s *sentOffer) countTriesLeft(p peer.ID, byToken bool) int {
	if s.Sealed {
		return triesMax
	}
	guesses := s.Tries - s.TokenTries
	if byToken {
		guesses = s.TokenTries
	}
	return max(0, min(triesMax-s.wrong[p], guessesMax-guesses))
}

// countWrongCode records that p has tried a wrong code.
func (s *sentOffer) countWrongCode(p peer.ID, byToken bool) {
	if s.Sealed {
		return
	}
	s.wrong.Add(p)
	s.Tries++
	if byToken {
		s.TokenTries++
	} else if s.Tries-s.TokenTries == guessesMax {
		s.Problem = problemGuessed
		s.ProblemKey = "offer.guessed"
	}
}

// computeIPFSRendezvous locks desk.mu, and returns how receivers find the offer in the public IPFS DHT by each of its
// codes, or nil if the offer has ended. The first call takes a moment.
func (s *sentOffer) computeIPFSRendezvous() (all []names.Rendezvous) {
	now := s.snapshotOffer()
	if !now.State.Open() {
		return nil
	}
	all = now.rendezvous
	if all == nil {
		for _, code := range now.listCodes() {
			all = append(all, code.Rendezvous())
		}
	}
	s.desk.mu.Lock()
	defer s.desk.mu.Unlock()
	s.rendezvous = all
	return all
}

// endOfferOrPrepareTokens locks desk.mu, and ends the offer if nobody can try a code any more. It calls awaitAnswered first. If
// the offer stays open, it computes the rendezvous, because receivers need the token once strangers have used up the tries for
// the number.
func (s *sentOffer) endOfferOrPrepareTokens(awaitAnswered func()) {
	if s.snapshotOffer().Tries >= 2*guessesMax {
		awaitAnswered()
		s.finishOffer(report.OfferLocked)
	}
	s.computeIPFSRendezvous()
}
