package catalog

import (
	"crypto/sha256"
	"fmt"
	"time"

	"go.etcd.io/bbolt"
)

// A restriction belongs to a path, so an entry that is renamed would lose it. The catalog
// therefore remembers where a directory has last left out each restricted entry. The bucket is created when it is first written:
//
//	left_out  SHA-256 of the inode number and the time of creation(32) → path
var bucketLeftOut = []byte("left_out")

const leftOutMax = 10_000

// FileMark identifies a file or directory under any name. The time tells it from a later one with the same number.
type FileMark struct {
	Number uint64 // of its inode
	Born   time.Time
}

func (m FileMark) key() []byte {
	digest := sha256.Sum256(fmt.Appendf(nil, "%d %d", m.Number, m.Born.UnixNano()))
	return digest[:]
}

// PutLeftOut records that an entry was left out at path.
func (c *Catalog) PutLeftOut(m FileMark, path string) error {
	if known, err := c.LeftOutAt(m); err != nil || known == path {
		return err
	}
	return c.updateBatched(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists(bucketLeftOut)
		if err != nil {
			return err
		}
		return putEvictingRandom(b, m.key(), []byte(path), leftOutMax)
	})
}

// LeftOutAt returns the last path that PutLeftOut has recorded for an entry, or "".
func (c *Catalog) LeftOutAt(m FileMark) (string, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (string, error) { return string(getOptional(tx, bucketLeftOut, m.key())), nil })
}

// HasLeftOut reports whether PutLeftOut has ever recorded an entry.
func (c *Catalog) HasLeftOut() (bool, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (bool, error) { return tx.Bucket(bucketLeftOut) != nil, nil })
}
