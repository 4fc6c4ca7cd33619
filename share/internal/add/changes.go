package add

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/report"
)

// A new version of a shared directory keeps the key of the share, and the records of its unchanged files. The job collects the
// other records in its batch, and one transaction writes them. So a job that ends early has changed nothing. If that transaction
// can't make the new version, the job continues under a new key, and reads no file twice.

// recordDiff compares the records of a walk with those of the previous version, which it reads once, in the order of their paths.
// A walk has nearly that order. Where it has another one, more records wait in unmatched.
type recordDiff struct {
	read func() (catalog.File, error, bool)
	stop func()
	next catalog.File // the first record that is not passed yet; its path is empty after the last one

	unmatched map[string]catalog.FileRecord // the passed records that the walk has not found so far
}

// newRecordDiff returns a value that the caller must stop, also after an error.
func newRecordDiff(c *catalog.Catalog, key catalog.Key) (*recordDiff, error) {
	d := &recordDiff{unmatched: map[string]catalog.FileRecord{}}
	d.read, d.stop = iter.Pull2(c.FilesOfShare(key))
	return d, d.advance()
}

func (d *recordDiff) advance() (err error) {
	d.next, err, _ = d.read()
	return err
}

func (d *recordDiff) hasPassed(path string) bool { return d.next.Path == "" || path < d.next.Path }

func (d *recordDiff) isFull() bool { return len(d.unmatched) >= batchMost }

// passNext moves the next record to d.unmatched.
func (d *recordDiff) passNext() error {
	d.unmatched[d.next.Path] = d.next.FileRecord
	return d.advance()
}

// match reports whether the previous version has exactly this record. If d becomes full first, the result is false.
func (d *recordDiff) match(h catalog.HashedFile) (isSame bool, _ error) {
	for !d.hasPassed(h.Path) && !d.isFull() {
		if d.next.Path == h.Path && d.next.FileRecord == h.Record {
			return true, d.advance()
		}
		if err := d.passNext(); err != nil {
			return false, err
		}
	}

	was, ok := d.unmatched[h.Path]
	if !ok || was != h.Record {
		return false, nil
	}
	delete(d.unmatched, h.Path)
	return true, nil
}

// passRest is called after the last match. It stops when d is full.
func (d *recordDiff) passRest() error {
	for d.next.Path != "" && !d.isFull() {
		if err := d.passNext(); err != nil {
			return err
		}
	}
	return nil
}

// keeps reports whether the previous record of path, if there is one, belongs to the new version too.
func (d *recordDiff) keeps(path string) bool {
	_, isUnmatched := d.unmatched[path]
	return d.hasPassed(path) && !isUnmatched
}

// addIfChanged is addToBatch for a recorder that has a diff.
func (r *recorder) addIfChanged(h catalog.HashedFile) error {
	if isSame, err := r.diff.match(h); isSame || err != nil {
		return err
	}

	r.appendToBatch(h)
	if len(r.batch) < batchMost && r.batchBytes < batchBytes && !r.diff.isFull() {
		return nil
	}
	return r.continueUnderNewKey()
}

// continueUnderNewKey ends r.diff, and records all files so far under a new key. It returns catalog.ErrReplaced if the previous
// version has not stayed as it was.
func (r *recorder) continueUnderNewKey() error {
	c := r.catalog
	old := r.previous
	diff := r.diff
	r.diff = nil
	if err := r.beginKey(); err != nil {
		return err
	}

	for f, err := range c.FilesOfShare(old.Key) {
		if err != nil {
			return err
		}
		if !diff.hasPassed(f.Path) {
			break
		}
		if !diff.keeps(f.Path) {
			continue
		}

		isListing := f.ID == old.ID || f.ID == old.Attrs
		if err := r.addToBatch(catalog.HashedFile{Path: f.Path, Record: f.FileRecord, Watched: r.isWatched && !isListing}); err != nil {
			return err
		}
	}

	if old.Stage == catalog.StageDormant {
		return c.CheckDormant(*old)
	}
	now, ok, err := c.Share(old.Key)
	if err == nil && (!ok || now.Seq != old.Seq || now.ID != old.ID) {
		return catalog.ErrReplaced
	}
	return err
}

// findStoredListing returns the previous record of a listing, or of attributes, if f is the same, and the stored file is intact.
func (ls *lister) findStoredListing(ctx context.Context, f *listing.File) (_ catalog.HashedFile, ok bool) {
	if !ls.recorder.hasSeenNoChange() { // then f is hardly the same, and would be hashed twice
		return catalog.HashedFile{}, false
	}
	id, _, err := f.Hash(ctx)
	if err != nil { // the caller gets the error again
		return catalog.HashedFile{}, false
	}
	h, err := ls.checkStoredListing(ctx, id)
	return h, err == nil
}

// checkStoredListing returns the previous share's record of the listing with this ID. It returns catalog.ErrChanged if there is
// none, or if the stored file is damaged or missing. It accepts a file whose inode or times have changed, for example because it
// was restored from a backup.
func (ls *lister) checkStoredListing(ctx context.Context, id content.ID) (h catalog.HashedFile, err error) {
	h.Path = ls.listings.Path(id)
	h.Record, _, err = ls.previousFiles.find(h.Path)
	if err != nil || h.Record.ID != id {
		return h, cmp.Or(err, catalog.ErrChanged)
	}
	if err := ls.files.CheckUnchanged(ctx, catalog.File{FileRecord: h.Record, Path: h.Path, Share: ls.previous.Key}); err != nil {
		return h, cmp.Or(ctx.Err(), catalog.ErrChanged)
	}
	return h, nil
}

// publishDiff publishes s, for which a.recorder.diff has seen all records, and writes no more than it must.
func (a *addJob) publishDiff(s report.Share) (report.Share, error) {
	old := a.previous
	if err := a.recorder.diff.passRest(); err != nil {
		return s, err
	}
	mayKeepKey, err := a.mayKeepKey(s)
	if err != nil {
		return s, err
	}

	r := a.describeRecord(s, old.Key)
	hasSameRecords := len(a.recorder.batch)+len(a.recorder.diff.unmatched) == 0
	switch {
	case mayKeepKey && hasSameRecords && a.updatedKey == 0:
		return a.republish(s)
	case mayKeepKey && !a.recorder.diff.isFull() && a.adder.Publisher.MayPublishChanges(old, r):
		return s, a.publishChanges(r)
	}

	if err := a.recorder.continueUnderNewKey(); err != nil {
		return s, err
	}
	return s, a.publishUnderNewKey(s)
}

func (a *addJob) publishChanges(r catalog.Record) error {
	if err := a.filter.storeMoreInherited(r.Key); err != nil {
		return err
	}
	if err := a.adder.Publisher.PublishChanges(a.previous, r, a.recorder.batch, slices.Sorted(maps.Keys(a.recorder.diff.unmatched))); err != nil {
		return err
	}

	a.adder.Files.ForgetState(r.Key)
	return nil
}
