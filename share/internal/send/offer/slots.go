package offer

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/report"
)

// Only a delivery uses up a code, or one that may have happened; see unconfirmed.go.
// A peer that proves the code gets one of the slots of the offer, and is then in
// Takers. While it transfers nothing, another peer that proves the code can take its slot. This happens if a user
// types the code on the wrong computer, or looks at a link on a phone first. The first peer moves to the list Former. When
// it begins to transfer, it gets a slot again in the same way, without proving the code again. A peer that has saved
// some files keeps its slot; see pickers.go.

// formerMax is the maximum length of the list Former. Peers that are no longer in the list must prove the code again.
const formerMax = 32

// takeFreeOrIdleSlot uses a free slot of the offer, or that of a peer that transfers nothing now. It returns false if there is none.
func (s *sentOffer) takeFreeOrIdleSlot() (ok bool) {
	if !s.hasFreeSlot() && !s.freeIdleSlot() {
		return false
	}
	s.Left--
	return true
}

// hasFreeSlot reports whether the offer has a slot that no peer has, and no guest has reserved.
func (s *sentOffer) hasFreeSlot() bool { return s.Left > s.countGuests() }

// freeIdleSlot takes its slot from a peer that transfers nothing now. It returns false if there is none.
func (s *sentOffer) freeIdleSlot() (ok bool) {
	i := s.findIdleReceiver()
	if i < 0 {
		return false
	}
	s.declineOffersOf(s.Takers[i].Peer)
	s.Former = append(s.Former, s.Takers[i])
	s.Former = s.Former[max(0, len(s.Former)-formerMax):]
	s.Takers = slices.Delete(s.Takers, i, i+1)
	s.Left++
	return true
}

// addReceiver adds a peer that has a slot of the offer to the receivers.
func (s *sentOffer) addReceiver(t report.OfferTaker) {
	same := func(other report.OfferTaker) bool { return other.Peer == t.Peer }
	s.Former = slices.DeleteFunc(s.Former, same)
	s.Takers = append(slices.DeleteFunc(s.Takers, same), t)
}

// findIdleReceiver returns the index of a peer in s.Takers that has proved the code, but has picked nothing and is idle, or -1.
func (s *sentOffer) findIdleReceiver() int {
	if s.To != "" || s.hasExpired() {
		return -1
	}
	return slices.IndexFunc(s.Takers, func(t report.OfferTaker) bool { return s.isIdle(t) && !isPicker(t) })
}

// isIdle reports whether t is a peer that has a slot, but transfers nothing now.
func (s *sentOffer) isIdle(t report.OfferTaker) bool {
	return holdsSlot(t) && !s.mayHaveAll(t) && s.watchers[t.Peer] == 0 && !s.desk.cfg.Giving(t.Peer) && !s.awaitsFilesOf(t.Peer)
}

func findPeer(list []report.OfferTaker, p peer.ID) *report.OfferTaker {
	if i := slices.IndexFunc(list, func(t report.OfferTaker) bool { return t.Peer == p }); i >= 0 {
		return &list[i]
	}
	return nil
}

// findReceiver returns the entry of p in s.Takers, or nil.
func (s *sentOffer) findReceiver(p peer.ID) *report.OfferTaker { return findPeer(s.Takers, p) }

func (s *sentOffer) hasReceiver(p peer.ID) bool {
	return (s.To == p && p != "") || s.findReceiver(p) != nil
}

// hasAdmitted reports whether p has proved the code of the offer or request, and still uses it.
func (s *sentOffer) hasAdmitted(p peer.ID) bool {
	return s.hasReceiver(p) && !((s.Receive || s.Sync != nil) && s.findReceiver(p).State == report.OfferDeclined)
}

// keepOrRegainSlot reports whether p may download the offer, or send files for the request. If p has lost its slot to
// a peer that transfers nothing now, p gets it back.
func (s *sentOffer) keepOrRegainSlot(p peer.ID) (hasSlot bool) {
	former := findPeer(s.Former, p)
	if s.hasReceiver(p) || former == nil || !s.State.Open() {
		return s.hasReceiver(p)
	}
	if s.moveSlotToPeer(p) {
		return true
	}
	t := report.OfferTaker{Peer: p, Alias: former.Alias, State: report.OfferAccepted, At: makeTimestamp(), Picked: former.Picked, Tally: former.Tally}
	if former.Browsing {
		t.State = report.OfferWaiting
		t.Browsing = true
	}
	if !s.takeFreeOrIdleSlot() {
		return false
	}
	s.addReceiver(t)
	s.desk.saveOffers()
	return true
}

// Allows reports whether p may download what an offer has recorded of path. It returns false until the files are hashed,
// because only then does the offer know which paths it has.
func (d *Desk) Allows(id, path string, p peer.ID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.store.findSentOffer(id)
	return s != nil && s.includes(path) && !s.Hashing && s.keepOrRegainSlot(p)
}

// holdsSlot reports whether a receiver has a slot that is not used up. For those of guests, see guests.go.
func holdsSlot(t report.OfferTaker) bool { return t.Peer != "" && t.State.Open() }

func (s *sentOffer) hasUnfinishedReceiver() bool { return slices.ContainsFunc(s.Takers, holdsSlot) }

// mayReleaseSlot reports whether a receiver has a slot that may become free again.
func mayReleaseSlot(t report.OfferTaker) bool { return holdsSlot(t) && !t.MayHaveAll() }

// hasOwnCode reports whether the offer is open to those who know its code, and this peer's user decides how many they are.
func (s *sentOffer) hasOwnCode() bool {
	return s.State.Open() && s.To == "" && !s.Sealed && s.Sync == nil
}

// countUses returns the value of Offer.Uses.
func (s *sentOffer) countUses() int {
	if !s.hasOwnCode() {
		return 0
	}
	uses := s.Left
	for _, t := range s.Takers {
		if holdsSlot(t) {
			uses++
		}
	}
	return uses
}

// AllowUses lets the code of an offer or request work at least this often from now on.
func (d *Desk) AllowUses(id string, uses int) error {
	return d.withOpenOffer(id, func(s *sentOffer) error {
		if !s.hasOwnCode() || s.hasExpired() {
			return errNoOffer
		}
		s.Left += max(0, uses-s.countUses())
		return d.saveOffers()
	})
}

// endStateIfUsedUp returns the state in which an offer or request with a code ends because all its slots are
// used up, or "".
func (s *sentOffer) endStateIfUsedUp() report.OfferState {
	switch {
	case s.Left > 0 || s.hasUnfinishedReceiver():
		return ""
	case slices.ContainsFunc(s.Takers, func(t report.OfferTaker) bool { return t.State == report.OfferDelivered }):
		return report.OfferDelivered
	}
	return report.OfferDeclined
}
