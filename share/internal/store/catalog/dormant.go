package catalog

import (
	"bytes"
	"errors"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// When the members have copied a pin, its record becomes dormant: it serves nothing, is in no list, and has no listing. It keeps only
// the hashes and outboards of its files, so that the next pin of the path reads and records only what has changed. A path has at most
// one dormant record. The bucket is created when it is first written:
//
//	dormant  path → key(8)
//
// Earlier releases remove dormant records as unfinished, and leave their entries in this bucket.
var bucketDormant = []byte("dormant")

// Dormant returns the dormant record of path. Its key is 0 if there is none.
func (c *Catalog) Dormant(path string) (Record, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (Record, error) { return loadDormant(tx, path) })
}

func loadDormant(tx *bbolt.Tx, path string) (Record, error) {
	key := getOptional(tx, bucketDormant, []byte(path))
	if key == nil {
		return Record{}, nil
	}

	r, _, err := shares.getInTx(tx, key)
	if r.Stage != StageDormant {
		return Record{}, err
	}
	return r, nil
}

// isDormant does not decode the record, because its callers may ask once for each file.
func isDormant(tx *bbolt.Tx, key []byte) bool {
	return bytes.Contains(tx.Bucket(bucketShares).Get(key), []byte(`"stage":"`+StageDormant+`"`))
}

// AllDormant returns the dormant records, sorted by their paths.
func (c *Catalog) AllDormant() ([]Record, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (all []Record, _ error) {
		b := tx.Bucket(bucketDormant)
		if b == nil {
			return nil, nil
		}

		for path := range entriesWithPrefix(b, nil) {
			r, err := loadDormant(tx, string(path))
			if err != nil {
				return nil, err
			}
			if r.Key != 0 {
				all = append(all, r)
			}
		}
		return all, nil
	})
}

// MakeDormant ends the record that the owner of a pin has of path, if there is one. Only the newest record of a path becomes
// dormant. The caller must pass the key of the superseded one to Remove, unless it is 0.
func (c *Catalog) MakeDormant(owner report.Owner, path string) (superseded Key, _ error) {
	err := c.updateBatched(func(tx *bbolt.Tx) error {
		superseded = 0
		r, err := loadByOwner(tx, owner, path)
		if err != nil || r.Key == 0 {
			return err
		}
		before, errBefore := loadDormant(tx, path)
		hasNewer, errNewer := hasNewerPin(tx, r)
		if err := errors.Join(errBefore, errNewer, unindexShare(tx, r)); err != nil {
			return err
		}

		if hasNewer || before.Key > r.Key {
			superseded = r.Key
			return markRemoving(tx, r)
		}
		if before.Key != 0 {
			superseded = before.Key
			err = markRemoving(tx, before)
		}
		return errors.Join(err, putDormant(tx, r))
	})
	return superseded, err
}

func hasNewerPin(tx *bbolt.Tx, r Record) (bool, error) {
	all, err := loadOwned(tx, ownedPrefix(r.Path))
	return slices.ContainsFunc(all, func(other Record) bool { return other.IsForPin() && other.Key > r.Key }), err
}

func markRemoving(tx *bbolt.Tx, r Record) error {
	r.Stage = stageRemoving
	return putShare(tx, r)
}

func putDormant(tx *bbolt.Tx, r Record) error {
	if r.Kind == names.KindDir {
		if err := deleteFilesWithContents(tx, r.Key, r.ID, r.Attrs); err != nil {
			return err
		}
	}

	b, err := tx.CreateBucketIfNotExists(bucketDormant)
	if err != nil {
		return err
	}
	dormant := Record{Share: report.Share{Path: r.Path, Owner: r.Owner, Kind: r.Kind, ID: r.ID}, Stage: StageDormant, Key: r.Key}
	return errors.Join(putShare(tx, dormant), b.Put([]byte(r.Path), r.Key.Bytes()))
}

func deleteFilesWithContents(tx *bbolt.Tx, key Key, ids ...content.ID) error {
	var paths []string
	for _, id := range ids {
		prefix := contentKey(id, key, "")
		for k := range entriesWithPrefix(tx.Bucket(bucketContents), prefix) {
			paths = append(paths, string(k[len(prefix):]))
		}
	}

	_, err := changeFileRecords(tx, key, nil, paths)
	return err
}

// CheckDormant returns ErrReplaced unless r has been dormant since the caller has read it.
func (c *Catalog) CheckDormant(r Record) error {
	return c.db.View(func(tx *bbolt.Tx) error { return checkDormant(tx, r) })
}

func checkDormant(tx *bbolt.Tx, r Record) error {
	now, err := loadDormant(tx, r.Path)
	if err == nil && (now.Key != r.Key || now.Owner != r.Owner) { // each pin has a new owner
		return ErrReplaced
	}
	return err
}

// Wake makes r the record of its owner, with the key and the files of dormant. changed and gone are as for Revise. It returns
// ErrReplaced as CheckDormant does, and also if r would not be the newest pin of its path.
func (c *Catalog) Wake(dormant, r Record, moreInherited []Exclusion, changed []HashedFile, gone []string) error {
	c.Spellings.Add(r.Path)
	r.Key = dormant.Key
	r.Stage = StageOwned

	return c.updateBatched(func(tx *bbolt.Tx) error {
		hasNewer, err := hasNewerPin(tx, r)
		if err := errors.Join(err, checkDormant(tx, dormant)); err != nil {
			return err
		}
		if hasNewer {
			return ErrReplaced
		}

		if _, err := changeFileRecords(tx, r.Key, changed, gone); err != nil {
			return err
		}
		if err := replaceInherited(tx, r.Key, moreInherited); err != nil {
			return err
		}
		return errors.Join(tx.Bucket(bucketDormant).Delete([]byte(r.Path)), putShare(tx, r), indexShare(tx, r))
	})
}

// DropDormant prepares the removal of a dormant record, whose key the caller must then pass to Remove. It returns ErrReplaced as
// CheckDormant does.
func (c *Catalog) DropDormant(r Record) error {
	return c.updateBatched(func(tx *bbolt.Tx) error {
		if err := checkDormant(tx, r); err != nil {
			return err
		}
		return errors.Join(tx.Bucket(bucketDormant).Delete([]byte(r.Path)), markRemoving(tx, r))
	})
}
