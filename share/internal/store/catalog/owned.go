package catalog

import (
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// An offer, a link and a pin each have a record of their own, which names its owner. A path can have any number of these
// beside its one share. They have no manifest, and are in no index of names or words, so other peers find them only by
// content ID.
//
//	owned  path 0 key(8) → ""
var bucketOwned = []byte("owned")

func ownedPrefix(path string) []byte { return append([]byte(path), 0) }

func ownedKey(r Record) []byte { return append(ownedPrefix(r.Path), r.Key.Bytes()...) }

func splitOwnedKey(k []byte) (path string, key []byte) {
	if len(k) < 9 {
		return "", nil
	}
	return string(k[:len(k)-9]), k[len(k)-8:]
}

// loadOwned returns the owned records whose index entries begin with prefix. Those of one path are sorted by age.
func loadOwned(tx *bbolt.Tx, prefix []byte) (found []Record, _ error) {
	for k := range entriesWithPrefix(tx.Bucket(bucketOwned), prefix) {
		_, key := splitOwnedKey(k)
		r, _, err := shares.getInTx(tx, key)
		if err != nil {
			return nil, err
		}
		if r.Stage == StageOwned {
			found = append(found, r)
		}
	}
	return found, nil
}

// AllOwned returns the records of all offers, links and pins.
func (c *Catalog) AllOwned() ([]Record, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) ([]Record, error) { return loadOwned(tx, nil) })
}

// OwnedAt returns the records that offers, links and pins have of path, the oldest first.
func (c *Catalog) OwnedAt(path string) ([]Record, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) ([]Record, error) { return loadOwned(tx, ownedPrefix(path)) })
}

// ByOwner returns the record that owner has of path. For the zero owner, that is the share.
func (c *Catalog) ByOwner(owner report.Owner, path string) (_ Record, ok bool, _ error) {
	r, err := queryInReadTx(c.db, func(tx *bbolt.Tx) (Record, error) { return loadByOwner(tx, owner, path) })
	return r, r.Key != 0, err
}

// loadByOwner returns the zero value if there is no such record.
func loadByOwner(tx *bbolt.Tx, owner report.Owner, path string) (Record, error) {
	if owner.IsZero() {
		key := tx.Bucket(bucketPaths).Get([]byte(path))
		if key == nil {
			return Record{}, nil
		}
		r, _, err := shares.getInTx(tx, key)
		return r, err
	}
	all, err := loadOwned(tx, ownedPrefix(path))
	for _, r := range all {
		if r.Owner == owner {
			return r, nil
		}
	}
	return Record{}, err
}
