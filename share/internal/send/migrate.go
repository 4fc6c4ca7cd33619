package send

import (
	"context"
	"errors"
	"io/fs"

	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// MigrateOffers is a step of the migration to home format 2. It gives the offers of earlier releases records of their own.
func (of *Office) MigrateOffers() error {
	convert := func(id, path string) error {
		err := disk.NoSpace(of.copyShareForOffer(id, path))
		if err != nil && !errors.Is(err, report.ErrNoSpace) { // its next receiver makes the record from the disk
			of.Log.Warn("converting an offer failed", "path", path, "err", err)
			return nil
		}
		return err
	}
	return of.Desk.ConvertRecords(convert, of.Adder.EndEarlierShare)
}

// copyShareForOffer makes a missing record of an offer from the share that has served its files so far.
func (of *Office) copyShareForOffer(id, path string) error {
	if _, hasRecord, err := of.Catalog.ByOwner(ownerOfOffer(id), path); err != nil || hasRecord {
		return err
	}
	shared, ok, err := of.Catalog.RowAt(path)
	if err != nil || !ok {
		return err
	}
	var only *listing.PathSet
	switch listed, err := of.Desk.LoadPaths(id, path); {
	case err == nil:
		only = new(listing.PathSet(listed))
	case !errors.Is(err, fs.ErrNotExist): // otherwise it is a file, or its release has offered the whole share
		return err
	}
	s, err := of.Adder.CopyRecord(context.Background(), shared, ownerOfOffer(id), only)
	if err != nil || s.Kind != names.KindDir {
		return err
	}
	return of.savePaths(id, path, s.ID)
}
