package offer

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// An offer shares its files again if their shares have changed or ended. It must not do that for a file that the user has
// withdrawn. Such a file keeps its place among the items, without an ID, like one that was deleted.

// ListOffersWith returns the open offers that include the share at path.
func (d *Desk) ListOffersWith(path string) (open []report.Offer) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range d.allowed[path] {
		open = append(open, s.asKind().offerForDisplay())
	}
	return open
}

// Withdraw takes the file or directory at path out of an open offer that is not sealed. If it was the last one, the offer ends.
func (d *Desk) Withdraw(ctx context.Context, id, path string) (hasEnded bool, err error) {
	err = d.withOpenOffer(id, func(s *sentOffer) error {
		i := slices.Index(s.Paths, path)
		if i < 0 || s.Sealed {
			return errNoOffer
		}
		if !slices.Contains(s.Withdrawn, i) {
			s.Withdrawn = append(s.Withdrawn, i)
		}
		hasEnded, d.allowed = len(s.Withdrawn) == len(s.Paths), d.store.indexOffersByPath()
		return d.saveOffers()
	})
	if hasEnded {
		err = d.End(ctx, id)
	}
	return hasEnded, err
}

// ListWithdrawn returns the numbers of the items that were withdrawn from an offer.
func (d *Desk) ListWithdrawn(id string) (numbers []int) {
	d.withOpenOffer(id, func(s *sentOffer) error {
		numbers = s.listWithdrawn()
		return nil
	})
	return numbers
}

// listWithdrawn returns the valid indexes in s.Withdrawn, in ascending order.
func (s *sentOffer) listWithdrawn() (indexes []int) {
	for i := range s.Paths {
		if slices.Contains(s.Withdrawn, i) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// describeItems returns the items of the offer as they are on the disk now. Call it on a result of snapshotOffer.
func (s *sentOffer) describeItems(ctx context.Context) ([]report.OfferItem, error) {
	paths, withdrawn := slices.Clone(s.Paths), s.listWithdrawn()
	for _, i := range slices.Backward(withdrawn) {
		paths = slices.Delete(paths, i, i+1)
	}
	items, err := s.desk.cfg.Items(ctx, s.ID, paths)
	if err != nil {
		return nil, err
	}
	for _, i := range withdrawn {
		name, err := names.ParseName(filepath.Base(s.Paths[i]))
		if err != nil {
			return nil, err
		}
		items = slices.Insert(items, i, report.OfferItem{Name: name, Kind: names.KindFile})
	}
	return items, nil
}
