package offer

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// An offer records its files again if they have changed. It must not do that for a file that the user has
// withdrawn. Such a file keeps its place among the items, without an ID, like one that was deleted.

// ListOffersWith returns the open offers that include the file or directory at path.
func (d *Desk) ListOffersWith(path string) (open []report.Offer) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range d.store.Sent {
		if s.includes(path) {
			open = append(open, s.asKind().offerForDisplay())
		}
	}
	return open
}

// Includes reports whether an open offer has the file or directory at path.
func (d *Desk) Includes(id, path string) bool {
	s := d.findSentOffer(id)
	return s != nil && d.evaluateUnderLock(func() bool { return s.includes(path) })
}

// includes reports whether the offer is open, and has the file or directory at path.
func (s *sentOffer) includes(path string) bool {
	if len(s.pathIndexes) != len(s.Paths) { // the paths are set only once, and removed at the end
		s.pathIndexes = map[string]int{}
		for i, p := range s.Paths {
			s.pathIndexes[p] = i
		}
	}
	i, ok := s.pathIndexes[path]
	return ok && s.isOpen() && !slices.Contains(s.Withdrawn, i)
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
		hasEnded = len(s.Withdrawn) == len(s.Paths)
		defer d.releaseFiles(id, []string{path})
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
	paths := slices.Clone(s.Paths)
	withdrawn := s.listWithdrawn()
	for _, i := range slices.Backward(withdrawn) {
		paths = slices.Delete(paths, i, i+1)
	}
	items, err := s.desk.cfg.Items(ctx, s.ID, paths)
	if ended := slices.DeleteFunc(paths, func(path string) bool { return s.desk.Includes(s.ID, path) }); len(ended) > 0 {
		s.desk.cfg.Release(s.ID, ended) // Items may just have recorded them again
	}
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
