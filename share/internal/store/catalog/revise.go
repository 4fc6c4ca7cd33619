package catalog

import (
	"errors"
	"slices"

	"go.etcd.io/bbolt"
)

// Revise replaces the record of a live share, and only those of its files that have changed. The records of the
// files at the paths in gone are deleted. The new record r has the key, the name and the path of the old one. Revise
// returns the deleted and replaced records. It returns ErrReplaced if the share was removed or has another sequence
// number than r.InsteadSeq.
func (c *Catalog) Revise(r Record, changed []HashedFile, gone []string) (dropped []FileRecord, err error) {
	r.Stage = r.finalStage()
	return dropped, c.updateShareUnlessRemoved(r.Key, ErrReplaced, func(tx *bbolt.Tx, now Record) error {
		if now.Seq != r.InsteadSeq {
			return ErrReplaced
		}
		dropped, err = changeFileRecords(tx, r.Key, changed, gone)
		if err != nil {
			return err
		}
		return errors.Join(unindexShare(tx, now), putShare(tx, r), indexShare(tx, r), c.updateWithdrawal(tx, r), c.updateWithdrawal(tx, now),
			c.recordSuccession(tx, now, r))
	})
}

// changeFileRecords records the changed files of a share and deletes those in gone. It returns the deleted and
// replaced records.
func changeFileRecords(tx *bbolt.Tx, key Key, changed []HashedFile, gone []string) (dropped []FileRecord, err error) {
	paths := slices.Clip(gone)
	for _, f := range changed {
		paths = append(paths, f.Path)
	}
	dropped, err = deleteFileRecords(tx, key, paths)
	if err != nil {
		return nil, err
	}
	if err := putFiles(tx, key, changed); err != nil {
		return nil, err
	}
	for _, f := range dropped { // only after putFiles, because a changed file may need the outboard of a dropped one
		if err := dropOutboardIfUnused(tx, f.ID); err != nil {
			return nil, err
		}
	}
	return dropped, nil
}

// deleteFileRecords deletes the records of the files at these paths, except their outboards, and returns the records.
func deleteFileRecords(tx *bbolt.Tx, key Key, paths []string) (deleted []FileRecord, err error) {
	for _, path := range paths {
		k := append(key.Bytes(), path...)
		f, ok, err := files.getInTx(tx, k)
		if err == nil && ok {
			err = errors.Join(tx.Bucket(bucketFiles).Delete(k), tx.Bucket(bucketContents).Delete(contentKey(f.ID, key, path)),
				tx.Bucket(bucketInodes).Delete(inodeKey(f.Identity, key, path)))
			deleted = append(deleted, f.FileRecord)
		}
		if err != nil {
			return nil, err
		}
	}
	return deleted, nil
}
