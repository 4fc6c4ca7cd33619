package share

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/add"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/listing"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// offeredFiles keeps the records of offers. Send fixes the paths in each directory. Whenever a receiver asks, the record
// gets the files that are at these paths then.
type offeredFiles struct{ *Library }

func ownerOfOffer(id string) report.Owner { return report.Owner{Kind: report.OwnerOffer, ID: id} }

// requestFor includes hidden files, because only the receivers can download them.
func (o SendOptions) requestFor(offerID, path string) add.Request {
	return add.Request{
		Owner:    ownerOfOffer(offerID),
		Path:     path,
		Hidden:   true,
		Exclude:  o.Exclude[path],
		Progress: o.Progress,
		Warn:     func(m report.Message) { add.SendWarning(m, o.WarnMessage, o.Warn) },
	}
}

// changedPaths counts how the directories of an offer differ from the time of Send.
type changedPaths struct{ later, missing int64 }

// renewItems returns the items of an offer in their current versions. An item that can't be sent any more has no ID.
func (l offeredFiles) renewItems(ctx context.Context, offerID string, paths []string) (items []report.OfferItem, err error) {
	var changed changedPaths
	for _, path := range paths {
		item, err := l.renewItem(ctx, offerID, path, &changed)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err != nil {
			l.log.Warn("the offered files can't be sent", "path", path, "err", err)
			item = report.OfferItem{Kind: names.KindFile}
			if item.Name, err = names.ParseName(filepath.Base(path)); err != nil {
				return nil, err
			}
		}
		items = append(items, item)
	}
	l.offers.RecordChangedPaths(offerID, changed.later, changed.missing)
	return items, nil
}

func (l offeredFiles) renewItem(ctx context.Context, offerID, path string, changed *changedPaths) (item report.OfferItem, err error) {
	var listed listing.PathSet
	if info, statErr := os.Stat(path); statErr == nil && info.IsDir() {
		if listed, err = l.offers.LoadPaths(offerID, path); err != nil {
			return item, err
		}
	}
	q := SendOptions{}.requestFor(offerID, path)
	q.Only = &listed
	if old, _, _ := l.catalog.ByOwner(q.Owner, path); old.How != nil { // Record reports an error
		q.Exclude = old.How.Exclude
	}
	s, err := l.adder.Record(ctx, q)
	if err != nil || s.Kind != names.KindDir {
		return shareToOfferItem(s), err
	}
	present, err := l.collectPaths(s.ID)
	changed.missing += int64(listed.Len() - present.Len())
	changed.later += l.countLaterFiles(ctx, q, s)
	return shareToOfferItem(s), err
}

// countLaterFiles returns how many files the directory s lacks because they are new. Only a note needs the number, so errors
// are ignored.
func (l offeredFiles) countLaterFiles(ctx context.Context, q add.Request, s report.Share) int64 {
	listed := q.Only
	q.Only = nil
	later := int64(len(s.Problems)) - s.ProblemCount // WasLeftOut knows only the first problems
	l.adder.Measure(ctx, q, func(e disk.WalkEntry) {
		if !e.Dir && !listed.Has(e.Path, false) && !add.WasLeftOut(s, e.Local) {
			later++
		}
	})
	return max(0, later)
}

// describeItemsIfUnchanged returns the same as renewItems if the paths are files that have not changed since they were hashed.
// Otherwise it returns nil at once.
func (l offeredFiles) describeItemsIfUnchanged(ctx context.Context, offerID string, paths []string) (items []report.OfferItem) {
	for _, path := range paths {
		r, ok, err := l.catalog.ByOwner(ownerOfOffer(offerID), path)
		if err != nil || !ok || r.Kind != names.KindFile {
			return nil
		}
		if same, err := l.adder.IsUnchanged(ctx, r); err != nil || !same {
			return nil
		}
		items = append(items, shareToOfferItem(r.Share))
	}
	return items
}

// release removes an offer's records of these paths, and the encrypted files of a sealed offer.
func (l offeredFiles) release(offerID string, paths []string) {
	l.publisher.NotifyChange() // makes the server check again whether the running uploads are allowed
	left := leftFiles(l)
	for _, path := range paths {
		if err := RecordsOf(l.Library).End(ownerOfOffer(offerID), path); err != nil { // the next start removes it
			l.log.Warn("removing the record of an offer failed", "path", path, "err", err)
		}
		if left.isSealedOfferFile(path) {
			left.removeFile(path)
		}
	}
	left.removeFilesOfEndedOffers() // also removes the files of a sealed offer that has ended before all of them were here
}

// warnIfRestricted warns if a sent file came from a peer that shares it with some peers only.
func (l offeredFiles) warnIfRestricted(path string, o SendOptions) {
	if scope := l.findRestriction(path); scope != nil {
		audience := l.access.DescribeScope(*scope)
		o.warn("send.private", fmt.Sprintf("you are sending %s, a download that is meant for %s; the receiver gets a copy anyway", names.Escape(path), audience))
	}
}

// findRestriction returns the scope with which another peer has shared the file, or nil if it is not restricted.
func (l offeredFiles) findRestriction(path string) *report.Scope {
	told, err := l.catalog.RestrictedAt(path)
	if r, ok, byPath := l.catalog.ByPath(path); told == nil && byPath == nil && ok && !r.Own && l.Kept(r.Scope) {
		told = &r.Scope
	}
	if err != nil || told == nil || told.Public() {
		return nil
	}
	return told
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
	list, err := l.listings.Open(id)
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

// savePaths fixes the paths of the directory with this listing.
func (l offeredFiles) savePaths(offerID, dir string, id content.ID) error {
	listed, err := l.collectPaths(id)
	if err != nil {
		return err
	}
	return l.offers.SavePaths(offerID, dir, listed)
}
