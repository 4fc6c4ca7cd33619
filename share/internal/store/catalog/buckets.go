package catalog

import (
	"bytes"
	"iter"
	"slices"

	"go.etcd.io/bbolt"
)

// allocateKey advances the bucket's sequence number, and returns it as a key that the bucket has never had.
func allocateKey(b *bbolt.Bucket) (Key, error) {
	n, err := b.NextSequence()
	return Key(n), err
}

// getOptional returns the value of a key in a bucket that may not exist yet; nil: there is none.
func getOptional(tx *bbolt.Tx, bucket, key []byte) []byte {
	if b := tx.Bucket(bucket); b != nil {
		return b.Get(key)
	}
	return nil
}

// seekBefore moves the cursor to the last entry whose key is lower than the given one.
func seekBefore(cursor *bbolt.Cursor, key []byte) (k, v []byte) {
	if k, _ := cursor.Seek(key); k == nil {
		return cursor.Last()
	}
	return cursor.Prev()
}

func hasKeyWithPrefix(b *bbolt.Bucket, prefix []byte) bool {
	k, _ := b.Cursor().Seek(prefix)
	return bytes.HasPrefix(k, prefix)
}

// countKeys returns the number of keys that begin with prefix, up to most.
func countKeys(cursor *bbolt.Cursor, prefix []byte, most int) (n int) {
	for k, _ := cursor.Seek(prefix); n < most && k != nil && bytes.HasPrefix(k, prefix); k, _ = cursor.Next() {
		n++
	}
	return n
}

// entriesWithPrefix yields the keys that begin with prefix, and their values. The bucket must not be changed during
// the iteration.
func entriesWithPrefix(b *bbolt.Bucket, prefix []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(k, v []byte) bool) {
		cursor := b.Cursor()
		k, v := cursor.Seek(prefix)
		for k != nil && bytes.HasPrefix(k, prefix) && yield(k, v) {
			k, v = cursor.Next()
		}
	}
}

func deletePrefix(b *bbolt.Bucket, prefix []byte) error {
	var keys [][]byte // collected before the first deletion, because a deletion invalidates the cursor
	for k := range entriesWithPrefix(b, prefix) {
		keys = append(keys, bytes.Clone(k))
	}
	return deleteKeys(b, keys)
}

func deleteKeys(b *bbolt.Bucket, keys [][]byte) error {
	for _, k := range keys {
		if err := b.Delete(k); err != nil {
			return err
		}
	}
	return nil
}

// putEvictingRandom stores an entry of a cache with at most max entries. If the bucket is full, it first deletes the entry with
// the next key. The keys are hashes, so that is a random entry. The bucket's sequence number counts the entries, because bbolt
// can't do that cheaply.
func putEvictingRandom(b *bbolt.Bucket, key, value []byte, max uint64) (err error) {
	switch {
	case b.Get(key) != nil:
	case b.Sequence() < max:
		_, err = b.NextSequence()
	default:
		cursor := b.Cursor()
		k, _ := cursor.Seek(key)
		if k == nil {
			k, _ = cursor.First()
		}
		err = b.Delete(k)
	}
	if err != nil {
		return err
	}
	return b.Put(key, value)
}

// manyKeysBatch is the number of entries that putMany writes in one transaction, which keeps their pages in memory.
const manyKeysBatch = 20 * BatchMax

// putMany stores any number of keys, in a bucket that it creates if necessary. newValue gets the present value of a
// key, or nil. putMany sorts the keys, because bbolt splits pages only at the end of a transaction, so that inserting in random
// order takes quadratic time.
func (c *Catalog) putMany(bucket []byte, keys [][]byte, newValue func(key, old []byte) ([]byte, error)) error {
	slices.SortFunc(keys, bytes.Compare)
	for batch := range slices.Chunk(slices.CompactFunc(keys, bytes.Equal), manyKeysBatch) {
		err := c.updateBatched(func(tx *bbolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists(bucket)
			if err != nil {
				return err
			}

			for _, key := range batch {
				old := b.Get(key)
				value, err := newValue(key, old)
				if err == nil && !bytes.Equal(value, old) {
					err = b.Put(key, value)
				}
				if err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
