package catalog

import (
	"crypto/sha256"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"go.etcd.io/bbolt"
)

// bucketLinked has the versions of watched shares for which a link was made. The key is the content ID and the SHA-256 of
// the share's path, and the value is that path. The bucket is created when it is first written.
var bucketLinked = []byte("linked")

// PutLinked records that a link was made for a version of the share at a path.
func (c *Catalog) PutLinked(id content.ID, path string) error {
	if known, err := c.listLinkedPaths(id); err != nil || slices.Contains(known, path) {
		return err
	}
	return c.db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists(bucketLinked)
		if err != nil {
			return err
		}
		digest := sha256.Sum256([]byte(path))
		return b.Put(slices.Concat(id[:], digest[:]), []byte(path))
	})
}

// ByLinked returns the present versions of the user's shares for which PutLinked was called with this ID.
func (c *Catalog) ByLinked(id content.ID) (found []Record, _ error) {
	paths, err := c.listLinkedPaths(id)
	if err != nil {
		return nil, err
	}
	for _, path := range paths {
		r, ok, err := c.ByPath(path)
		if err != nil {
			return nil, err
		}
		if ok && r.Own {
			found = append(found, r)
		}
	}
	return found, nil
}

func (c *Catalog) listLinkedPaths(id content.ID) ([]string, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (paths []string, _ error) {
		if b := tx.Bucket(bucketLinked); b != nil {
			for _, path := range entriesWithPrefix(b, id[:]) {
				paths = append(paths, string(path))
			}
		}
		return paths, nil
	})
}

// ForgetLinked is for a share that ends, so that its links do not lead to a later share at its path.
func (c *Catalog) ForgetLinked(path string) error {
	keys, err := queryInReadTx(c.db, func(tx *bbolt.Tx) (keys [][]byte, _ error) {
		if b := tx.Bucket(bucketLinked); b != nil {
			for key, linked := range entriesWithPrefix(b, nil) {
				if string(linked) == path {
					keys = append(keys, slices.Clone(key))
				}
			}
		}
		return keys, nil
	})
	if err != nil || len(keys) == 0 {
		return err
	}

	return c.db.Update(func(tx *bbolt.Tx) error { return deleteKeys(tx.Bucket(bucketLinked), keys) })
}
