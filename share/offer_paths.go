package share

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/listing"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Send fixes the paths in each directory of an offer. The share of the directory may get more paths later, because it is
// watched, added again, or sent in another offer. The receivers then get a part of it.

// shareListedPaths is like shareItem for an offer that was made earlier. It also returns the number of files that stay out
// because they are new.
func (l offeredFiles) shareListedPaths(ctx context.Context, offerID, path string) (item report.OfferItem, later int64, err error) {
	var listed listing.PathSet
	if info, statErr := os.Stat(path); statErr == nil && info.IsDir() {
		if listed, err = l.loadListedPaths(offerID, path); err != nil {
			return item, 0, err
		}
	}
	if r, ok := l.findIntactShare(ctx, path); ok {
		added, _ := l.countNewFiles(ctx, r) // only a note needs the number
		item, later, err = l.limitItem(ctx, path, shareToOfferItem(r.Share), listed)
		return item, later + added, err
	}
	item, _, err = l.shareItem(ctx, path, SendOptions{})
	if err != nil {
		return item, 0, err
	}
	return l.limitItem(ctx, path, item, listed)
}

// countMissingPaths returns how many of the paths that an offer had in the directory at path are not in item. After an error it
// returns 0, because only a note needs the number.
func (l offeredFiles) countMissingPaths(offerID string, item report.OfferItem, path string) int64 {
	if item.Kind != names.KindDir {
		return 0
	}
	listed, err := l.offers.LoadPaths(offerID, path)
	if err != nil {
		return 0
	}
	left, err := l.collectPaths(item.ID)
	if err != nil {
		return 0
	}
	return int64(max(0, listing.PathSet(listed).Len()-left.Len()))
}

// findIntactShare returns the unwatched directory at path if others may download it, and none of its files has changed. New
// files are not sent anyway, so they are no reason to replace that share by one for the receivers alone.
func (l offeredFiles) findIntactShare(ctx context.Context, path string) (r catalog.Record, ok bool) {
	r, ok, _ = l.catalog.ByPath(path) // shareItem reports an error
	if !ok || r.Kind != names.KindDir {
		return r, false
	}
	if r.Watch != nil || l.isSharedOnlyForOffers(r) {
		return r, false
	}
	isIntact, _ := l.files.IsUnchanged(ctx, r)
	return r, isIntact
}

// limitItem returns a directory without the paths that are not listed, and the number of files that it lacks. It returns a file
// unchanged.
func (l offeredFiles) limitItem(ctx context.Context, path string, item report.OfferItem, listed listing.PathSet) (_ report.OfferItem, later int64, _ error) {
	if item.Kind != names.KindDir {
		return item, 0, nil
	}
	part, later, err := l.adder.SharePart(ctx, path, listed)
	return shareToOfferItem(part), later, err
}

// loadListedPaths returns the paths that an offer has in the directory at path. An offer of an earlier version has stored none,
// and gets those that the share of the directory has now.
func (l offeredFiles) loadListedPaths(offerID, path string) (listing.PathSet, error) {
	listed, err := l.offers.LoadPaths(offerID, path)
	if !errors.Is(err, fs.ErrNotExist) {
		return listed, err
	}
	r, ok, err := l.catalog.ByPath(path)
	if err != nil {
		return nil, err
	}
	if !ok || r.Kind != names.KindDir {
		return nil, report.ErrNotShared
	}
	if listed, err = l.collectPaths(r.ID); err != nil {
		return nil, err
	}
	return listed, l.offers.SavePaths(offerID, path, listed)
}

// collectPaths returns the paths of a stored listing.
func (l offeredFiles) collectPaths(id content.ID) (listing.PathSet, error) {
	var paths listing.PathCollector
	if err := l.visitListing(id, func(e names.Entry) { paths.Add(e.Path, e.Kind == names.KindDir) }); err != nil {
		return nil, err
	}
	return paths.Set(), nil
}

func (l offeredFiles) visitListing(id content.ID, visit func(names.Entry)) error {
	list, err := l.adder.Listings.Open(id)
	if err != nil {
		return err
	}
	defer list.Close()
	for e, err := range list.Entries() {
		if err != nil {
			return err
		}
		visit(e)
	}
	return nil
}
