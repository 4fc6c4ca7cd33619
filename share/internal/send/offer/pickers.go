package offer

import (
	"net/netip"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
)

// A picker has saved some files of an offer, and may come back for the others. Its slot is its own until the offer ends.
//
// One browser is a guest on the plain page of a link, and a peer on the encrypted one. So the slot of a picker moves between a guest
// and a peer that have the same IP address.

func isPicker(t report.OfferTaker) bool { return t.State.Open() && t.Picked.Count > 0 }

func (s *sentOffer) countPickers() (n int) {
	for _, t := range s.Takers {
		if isPicker(t) {
			n++
		}
	}
	return n
}

// isUsedByPickers reports whether pickers have all slots that are not used up.
func (s *sentOffer) isUsedByPickers() bool {
	pickers := s.countPickers()
	return s.hasOwnCode() && pickers > 0 && pickers >= s.countUses()
}

// IsUsedByOthers reports whether an open offer has nothing left for the guest at an IP address, because others have picked files.
func (d *Desk) IsUsedByOthers(id, address string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()

	s := d.store.findSentOffer(id)
	if s == nil || !s.isUsedByPickers() {
		return false
	}
	isOwn := func(t report.OfferTaker) bool { return isPicker(t) && s.findPickerAddress(t) == address }
	return !slices.ContainsFunc(s.Takers, isOwn)
}

func (s *sentOffer) findPickerAddress(t report.OfferTaker) string {
	if t.Peer == "" {
		return t.Alias
	}
	return s.PickedAt[t.Peer.String()]
}

// recordPickerAddress stores the address of p while it is connected.
func (s *sentOffer) recordPickerAddress(p peer.ID) {
	address := s.desk.findAddress(p)
	if address == "" {
		return
	}
	if s.PickedAt == nil {
		s.PickedAt = map[string]string{}
	}
	s.PickedAt[p.String()] = address
}

// findAddress returns the IP address of a direct connection to p, or "".
func (d *Desk) findAddress(p peer.ID) string {
	for _, c := range d.cfg.Node.Conns() {
		if addr, ok := node.IPOf(c.Addr); ok && c.Peer == p && c.Via != node.ViaRelay {
			return addr.String()
		}
	}
	return ""
}

// findPickingGuest returns the index in s.Takers of the guest at this address, if that is a picker, or -1.
func (s *sentOffer) findPickingGuest(address string) int {
	return slices.IndexFunc(s.Takers, func(t report.OfferTaker) bool { return isPicker(t) && t.Peer == "" && t.Alias == address })
}

// findPausingGuestAt is like findPickingGuest for the address of p, but returns -1 during a transfer of that guest.
func (s *sentOffer) findPausingGuestAt(p peer.ID) int {
	if s.countPickers() == 0 || s.hasExpired() {
		return -1
	}

	for _, address := range s.desk.listAddresses(p) {
		isTransferring := s.guests[address] != nil && s.guests[address].running > 0
		if i := s.findPickingGuest(address); i >= 0 && !isTransferring {
			return i
		}
	}
	return -1
}

// listAddresses returns the addresses that a browser beside p may have. On this machine, p connects over loopback, and the browser
// at the address of the link.
func (d *Desk) listAddresses(p peer.ID) []string {
	addresses := []string{d.findAddress(p)}
	if connected, _ := netip.ParseAddr(addresses[0]); !connected.IsLoopback() { // an empty address is not
		return addresses
	}

	for _, a := range d.cfg.Node.Addrs() {
		if own, ok := node.IPOf(a); ok {
			addresses = append(addresses, own.String())
		}
	}
	return addresses
}

// moveSlotToPeer gives p the slot and the picks of the guest at its address. It returns false if there is no such guest.
func (s *sentOffer) moveSlotToPeer(p peer.ID) (ok bool) {
	i := s.findPausingGuestAt(p)
	if i < 0 || s.Left == 0 {
		return false
	}

	t := s.Takers[i]
	s.Takers = slices.Delete(s.Takers, i, i+1)
	t.Peer = p
	s.addReceiver(t)
	s.recordPickerAddress(p)
	s.Left--
	s.desk.saveOffers()
	return true
}

// moveSlotToGuest gives a guest the slot and the picks of a peer at its address, unless that peer is transferring files.
func (s *sentOffer) moveSlotToGuest(address string) {
	i := slices.IndexFunc(s.Takers, func(t report.OfferTaker) bool {
		return isPicker(t) && s.isIdle(t) && s.findPickerAddress(t) == address
	})
	if i < 0 || s.findPickingGuest(address) >= 0 {
		return
	}

	t := s.Takers[i]
	s.Takers = slices.Delete(s.Takers, i, i+1)
	s.Left++
	s.putBrowser(report.OfferTaker{Alias: address, State: report.OfferWaiting, Browsing: true, Picked: t.Picked})
}
