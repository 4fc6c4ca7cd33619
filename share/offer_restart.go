package share

import (
	"context"
	"errors"
	"io/fs"

	"github.com/p2pshare/p2pshare/share/internal/listing"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// matchRecordsToOffers runs when the library opens. It gives the offers of earlier releases records of their own, and removes the
// records that a killed process has left without an offer.
func (l offeredFiles) matchRecordsToOffers() error {
	l.offers.ConvertRecords(func(id, path string) {
		if err := l.copyShareForOffer(id, path); err != nil { // its next receiver makes the record from the disk
			l.log.Warn("converting an offer failed", "path", path, "err", err)
		}
	}, l.endEarlierShare)
	all, err := l.catalog.AllOwned()
	for _, r := range all {
		if r.Owner.Kind == report.OwnerOffer && !l.offers.Includes(r.Owner.ID, r.Path) {
			l.removeShare(r, report.StateRemoved) // after an error, the record stays, but no peer may read it
		}
	}
	return err
}

// copyShareForOffer makes a missing record of an offer from the share that has served its files so far.
func (l offeredFiles) copyShareForOffer(id, path string) error {
	if _, hasRecord, err := l.catalog.ByOwner(ownerOfOffer(id), path); err != nil || hasRecord {
		return err
	}
	shared, ok, err := l.catalog.RowAt(path)
	if err != nil || !ok {
		return err
	}
	var only *listing.PathSet
	switch listed, err := l.offers.LoadPaths(id, path); {
	case err == nil:
		only = new(listing.PathSet(listed))
	case !errors.Is(err, fs.ErrNotExist): // otherwise it is a file, or its release has offered the whole share
		return err
	}
	s, err := l.adder.CopyRecord(context.Background(), shared, ownerOfOffer(id), only)
	if err != nil || s.Kind != names.KindDir {
		return err
	}
	return l.savePaths(id, path, s.ID)
}

// endEarlierShare removes a share that an earlier release has made for an offer or a link, unless the user has added the path since.
func (l *Library) endEarlierShare(path string) {
	r, _, err := l.catalog.ByPath(path)
	if err == nil && r.Own && r.Kept {
		_, err = l.publisher.Retire(r, func() error { return l.remove(r.Key) })
	}
	if err != nil {
		l.log.Warn("ending a share of an earlier release failed", "path", path, "err", err)
	}
}
