package offer

import (
	"context"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// The receiver of an offer can look at its files before accepting it, and can accept only some of them.

// opLook requests the items like opTake, but changes no state.
const opLook = "look"

// serveLook answers opLook for the offer s, which is nil if it is unknown.
func (d *Desk) serveLook(ctx context.Context, stream network.Stream, s *sentOffer, p peer.ID) error {
	if s == nil || !d.evaluateUnderLock(func() bool { return s.isOpen() && s.hasReceiver(p) && !s.Hashing && !s.Sealed }) {
		return wire.WriteLine(stream, message{Error: errorOver})
	}
	items, err := s.listItems(ctx)
	if err != nil {
		return wire.WriteLine(stream, message{Error: errorFilesGone})
	}
	return sendItems(stream, items)
}

// Look returns an open offer in the inbox with all its items, without accepting it. Unless fresh is set, it uses the sender's
// last answer if there is one.
func (d *Desk) Look(ctx context.Context, id string, fresh bool) (report.Offer, []report.OfferItem, error) {
	d.mu.Lock()
	t := d.store.findInInbox(id, "")
	if t == nil || !t.State.Open() || t.Sealed || d.cfg.Blocked(t.From) {
		d.mu.Unlock()
		return report.Offer{}, nil, errNoOffer
	}
	o := t.Offer
	items := t.looked
	d.mu.Unlock()
	if o.Count == 0 || (items != nil && !fresh) {
		return o, items, nil
	}
	ctx, cancel := context.WithTimeout(ctx, exchangeMax)
	defer cancel()
	items, err := d.requestItems(ctx, o, opLook, func(int64) error { return errStuck })
	d.mu.Lock()
	defer d.mu.Unlock()
	t.looked = items
	return o, items, err
}

// Narrow reduces a waiting offer in the inbox to some paths. The items are those that have these paths, with the sizes
// of their picked files.
func (d *Desk) Narrow(id string, only []names.Path, items []report.OfferItem) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	t := d.store.findInInbox(id, "")
	if t == nil || t.State != report.OfferWaiting {
		return report.Explainf(report.ErrRefused, "files can be picked only from an offer that waits for an answer")
	}
	t.Items = items[:min(len(items), report.OfferItemsShown)]
	t.Only = only
	t.Count = len(items)
	t.Size = SumSizes(items)
	t.LinkedSize = SumLinkedSizes(items...)
	t.Picked = t.describePick()
	return d.saveOffers()
}

// PickedPaths returns the paths to which Narrow has reduced an offer, or nil.
func (d *Desk) PickedPaths(o report.Offer) []names.Path {
	d.mu.Lock()
	defer d.mu.Unlock()
	if t := d.store.findInInbox(o.ID, o.From); t != nil {
		return t.Only
	}
	return nil
}

// describePick returns the part to which Narrow has reduced t. It is zero for a whole offer, and if t is nil.
func (t *inboxOffer) describePick() report.OfferPick {
	if t == nil || t.Only == nil {
		return report.OfferPick{}
	}
	return report.OfferPick{Count: len(t.Only), Size: t.Size}
}

// applyPick stores in t whether the receiver is browsing and what it has picked, according to its report m.
func applyPick(t *report.OfferTaker, m message) {
	if t.State == report.OfferDelivered {
		return
	}
	t.Browsing = m.State == report.OfferWaiting && (m.Browsing || t.Browsing)
	if m.Picked.Count > 0 && m.Picked.Size >= 0 {
		t.Picked = m.Picked
	} else if m.State == report.OfferDelivered {
		t.Picked = report.OfferPick{}
	}
}
