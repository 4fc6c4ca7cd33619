package offer

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/p2pshare/p2pshare/share/report"
)

// A code works before the files of its offer are hashed. A receiver that enters it early learns the names and
// sizes, and then waits for the list of items, which has the content IDs.

const (
	// sizeMax is how long the receiver of a code waits for the size of the offer, if the sender still walks large
	// directories. Without the size, the receiver can't show how much of the files the sender has read.
	sizeMax = 3 * time.Second
	// hashedEvery is the interval at which a waiting receiver learns how much the sender has hashed.
	hashedEvery = time.Second
)

// RecordHashed records how many bytes of an offer have been hashed.
func (d *Desk) RecordHashed(id string, bytes int64) {
	d.withOpenOffer(id, func(s *sentOffer) error {
		s.hashed = bytes
		return nil
	})
}

// SetSizes sets the items of an offer that was made with the field Hashing, when the sizes of its directories are known.
// The items have no IDs yet.
func (d *Desk) SetSizes(id string, items []report.OfferItem) {
	d.withOpenOffer(id, func(s *sentOffer) error {
		if !s.Hashing {
			return nil
		}
		s.setItems(items)
		return d.saveOffers()
	})
}

// awaitSize locks desk.mu, and waits until the size of the offer is known, but at most sizeMax.
func (s *sentOffer) awaitSize(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, sizeMax)
	defer cancel()
	s.desk.awaitState(ctx, func() bool { return !s.Hashing || s.Size > 0 })
}

// SetItems completes an offer that was made with the field Hashing. The argument keep is that of
// Create. The lifetime of the offer begins now. SetItems returns report.ErrNotFound if the offer has ended.
func (d *Desk) SetItems(id string, items []report.OfferItem, life time.Duration, keep bool) (o report.Offer, err error) {
	err = d.withOpenOffer(id, func(s *sentOffer) error {
		s.setItems(items)
		s.fixFileCounts(items)
		s.clock = time.Now()
		s.Hashing = false
		s.Expires = s.clock.Add(life).UTC().Round(0)
		s.Keep = keep
		s.items = items
		o = s.offerForDisplay()
		return d.saveOffers()
	})
	return o, err
}

// AwaitEnd waits until the offer of this peer has ended, or until ctx ends.
func (d *Desk) AwaitEnd(ctx context.Context, id string) {
	s := d.findSentOffer(id)
	d.awaitState(ctx, func() bool { return s == nil || !s.State.Open() })
}

// OfferedItems returns all items of an open offer of this peer, as they are on the disk now. If they are still being
// hashed, it waits. It returns report.ErrNotFound if there is no such offer.
func (d *Desk) OfferedItems(ctx context.Context, id string) ([]report.OfferItem, error) {
	s := d.findSentOffer(id)
	if s == nil {
		return nil, errNoOffer
	}
	d.awaitState(ctx, func() bool { return !s.Hashing })
	now := s.snapshotOffer()
	switch {
	case !now.State.Open():
		return nil, errNoOffer
	case now.Sealed: // the files at Paths are encrypted
		return slices.Clone(now.Items), nil
	}
	return s.listItems(ctx)
}

// awaitFilesHashed locks desk.mu, and waits until the files of the offer are hashed. If the offer ends before that, it
// sends an error to the receiver and returns nil. With progress, the receiver learns how many bytes have been hashed.
func (s *sentOffer) awaitFilesHashed(ctx context.Context, stream network.Stream, progress bool) (items []report.OfferItem, err error) {
	tick := time.NewTicker(hashedEvery)
	defer tick.Stop()
	for last := (time.Time{}); ; {
		changed := s.desk.Changed()
		switch now := s.snapshotOffer(); {
		case !now.State.Open():
			defer closeAndAwaitPeer(stream)
			return nil, sendLine(stream, message{Error: errorOver, State: now.State})
		case !now.Hashing:
			return now.items, nil
		case progress && time.Since(last) >= hashedEvery:
			last = time.Now()
			if err := sendLine(stream, message{Hashed: &now.hashed}); err != nil {
				return nil, err
			}
		}
		select {
		case <-changed:
		case <-tick.C:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
