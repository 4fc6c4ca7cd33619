package offer

import (
	"maps"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/report"
)

// A guest is a browser or a program such as curl. It uses the link of an offer or request, and has an IP address in place of a
// peer ID. It uses up a slot only at the end; see RecordBrowserDownload. Until then its slot stays in Left, and is reserved
// here, so that no other guest and no peer can begin with the same slot.

type reservation struct {
	running int       // number of transfers
	until   time.Time // the guest keeps the slot until then, also without a transfer
}

// countGuests returns how many of the slots in s.Left are reserved, or belong to guests who have picked files.
func (s *sentOffer) countGuests() int {
	maps.DeleteFunc(s.guests, func(_ string, r *reservation) bool { return r.running == 0 && !time.Now().Before(r.until) })

	n := len(s.guests)
	for _, t := range s.Takers {
		if t.Peer == "" && isPicker(t) && s.guests[t.Alias] == nil {
			n++
		}
	}
	return n
}

// AdmitGuest reserves a slot of an open offer or request for one transfer of a guest. After the transfer, call release with the
// time for which the guest keeps the slot. It returns ErrCodeBusy if others have all slots.
func (d *Desk) AdmitGuest(id, address string) (release func(keep time.Duration), err error) {
	release = func(time.Duration) {}
	err = d.withOpenOffer(id, func(s *sentOffer) error {
		if !s.hasOwnCode() {
			return nil
		}
		r := s.reserveSlot(address)
		if r == nil {
			return ErrCodeBusy
		}
		r.running++
		release = func(keep time.Duration) {
			d.mu.Lock()
			defer d.mu.Unlock()
			r.running--
			r.until = time.Now().Add(keep)
		}
		return nil
	})
	return release, err
}

// reserveSlot returns the reservation of a guest, or makes one. It returns nil if there is no slot for it.
func (s *sentOffer) reserveSlot(address string) *reservation {
	s.moveSlotToGuest(address)
	isFree := s.hasFreeSlot() || s.findPickingGuest(address) >= 0
	if r := s.guests[address]; r != nil {
		return r
	}
	if !isFree {
		if !s.freeIdleSlot() {
			return nil
		}
		s.desk.saveOffers()
	}
	if s.guests == nil {
		s.guests = map[string]*reservation{}
	}
	s.guests[address] = &reservation{}
	return s.guests[address]
}

// RecordBrowserDownload records that the browser at the given address has downloaded a whole offer of this peer. The browser
// counts as one receiver.
func (d *Desk) RecordBrowserDownload(id, address string) error {
	s := d.findSentOffer(id)
	if s == nil || !d.evaluateUnderLock(s.isOpen) {
		return errNoOffer
	}
	s.changeAndMaybeFinish(func() report.OfferState {
		delete(s.guests, address)
		s.putBrowser(report.OfferTaker{Alias: address, State: report.OfferDelivered})
		s.takeFreeOrIdleSlot() // without a slot, the browser has downloaded the offer in addition to the other receivers
		return s.endStateIfUsedUp()
	})
	return nil
}

// RecordBrowserPick records that the browser at the given address has some files of an offer, or has only looked at them.
// Looking needs no slot.
func (d *Desk) RecordBrowserPick(id, address string, picked report.OfferPick) error {
	return d.withOpenOffer(id, func(s *sentOffer) error {
		if picked.Count > 0 || s.findPickingGuest(address) < 0 {
			s.putBrowser(report.OfferTaker{Alias: address, State: report.OfferWaiting, Browsing: true, Picked: picked})
		}
		return nil
	})
}

// RecordIncompleteArchive tells the user that the browser at the given address has not got all files of an offer.
func (d *Desk) RecordIncompleteArchive(id, address string) error {
	return d.withOpenOffer(id, func(s *sentOffer) error {
		s.Problem = "the guest at " + address + " lacks files that you have changed or deleted since: send them again"
		s.ProblemKey = "offer.zip_lacks"
		return d.saveOffers()
	})
}

// putBrowser stores and reports the state of a browser, in place of its unfinished one.
func (s *sentOffer) putBrowser(t report.OfferTaker) {
	t.At = makeTimestamp()
	t.Tally = s.judgeReport(t, message{State: t.State, Picked: t.Picked, Browsing: t.Browsing})
	isEarlier := func(other report.OfferTaker) bool {
		return other.Peer == "" && other.Alias == t.Alias && other.State.Open()
	}
	s.Takers = append(slices.DeleteFunc(s.Takers, isEarlier), t)
	s.reportReceiver(t)
	s.desk.saveOffers()
}
