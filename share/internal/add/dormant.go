package add

import (
	"errors"
	"maps"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// A pin reads only the files that have changed since the last pin of its path, whose record is dormant; see dormant.go in package
// catalog. That record decides nothing about which files the new version has. It only provides their hashes.

// MakeDormant is like EndOwned for the record of a pin, but keeps the hashes of its files for the next pin of path.
func (ad *Adder) MakeDormant(owner report.Owner, path string) error {
	r, ok, err := ad.Catalog.ByOwner(owner, path)
	if err != nil || !ok {
		return err
	}
	if !r.IsForPin() || ad.Files.IsTemporary(path) {
		return ad.EndOwned(owner, path)
	}
	defer ad.Reserve.Lend()()

	done, err := ad.Publisher.Retire(r, func() error {
		superseded, err := ad.Catalog.MakeDormant(owner, path)
		if err != nil || superseded == 0 {
			return err
		}
		return ad.Remove(superseded)
	})
	if done {
		ad.removeCopiesOf(r)
	}
	return err
}

// RemoveDormant removes a dormant record, unless a pin has used it since the caller has read it.
func (ad *Adder) RemoveDormant(r catalog.Record) error {
	defer ad.Reserve.Lend()()

	err := ad.Catalog.DropDormant(r)
	if errors.Is(err, catalog.ErrReplaced) {
		return nil
	}
	if err != nil {
		return err
	}
	return ad.Remove(r.Key)
}

// loadPinRecords sets a.doubts for a pin, and a.dormant if its run resumes.
func (a *addJob) loadPinRecords() error {
	if a.owner.Kind != report.OwnerPin || a.updatedKey != 0 { // IsUnchanged makes no version, and is called often
		return nil
	}

	rotten, err := a.adder.Catalog.ListRotten()
	a.doubts = &backupDoubts{rotten: rotten}
	if err != nil || a.run != runResume || a.previous.Key != 0 {
		return err
	}

	a.dormant, err = a.adder.Catalog.Dormant(a.path)
	return err
}

// backupDoubts decides which files a pin reads although their identity is that of a record. A share notices a hidden edit
// when it serves the file. No member asks again for a file that seems unchanged, so a pin can't rely on that, nor on samples.
// It is safe for concurrent use. nil doubts nothing.
type backupDoubts struct {
	rotten catalog.Rotten
	times  disk.TimeDoubts
}

func (d *backupDoubts) mayHideEdit(path string, now disk.Identity) bool {
	return d != nil && (d.rotten.Has(now) || d.times.MayHideEdit(path, now))
}

// publishOverDormant is publishDiff for a job that has compared its records with a.dormant.
func (a *addJob) publishOverDormant(s report.Share) error {
	diff := a.recorder.diff
	if err := diff.passRest(); err != nil {
		return err
	}
	if diff.isFull() {
		if err := a.recorder.continueUnderNewKey(); err != nil {
			return err
		}
		return a.publishUnderNewKey(s)
	}

	_, moreInherited := a.filter.splitInherited()
	gone := slices.Sorted(maps.Keys(diff.unmatched))
	return a.adder.Publisher.Wake(a.dormant, a.describeRecord(s, a.dormant.Key), moreInherited, a.recorder.batch, gone)
}
