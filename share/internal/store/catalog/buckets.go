package catalog

import (
	"bytes"
	"iter"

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

// putEvictingRandom adds an entry to a bucket with at most max entries. If the bucket is full, it first deletes the
// entry with the next key. The keys are hashes, so that is a random entry.
func putEvictingRandom(b *bbolt.Bucket, key, value []byte, max uint64) error {
	if b.Get(key) == nil && b.Sequence() >= max {
		cursor := b.Cursor()
		k, _ := cursor.Seek(key)
		if k == nil {
			k, _ = cursor.First()
		}
		if err := b.Delete(k); err != nil {
			return err
		}
	} else if b.Get(key) == nil { // count the new entry in the bucket's sequence number, because bbolt can't count entries cheaply
		if err := b.SetSequence(b.Sequence() + 1); err != nil {
			return err
		}
	}
	return b.Put(key, value)
}

func deleteFromBoundedBucket(b *bbolt.Bucket, key []byte) error {
	if b.Get(key) == nil {
		return nil
	}
	if err := b.Delete(key); err != nil {
		return err
	}
	return b.SetSequence(b.Sequence() - 1)
}
