package catalog

import (
	"encoding/json"
	"errors"
	"reflect"
	"slices"

	"go.etcd.io/bbolt"
)

// A directory may contain thousands of shares with exclusions, and each request reads its record. So the record has only the first
// ones, where release 0.5.0 finds them too. The others are in a bucket that is created when it is first written:
//
//	inherited  key(8) directory → the exclusions of that directory, JSON
var bucketInherited = []byte("inherited")

// InheritedInRecord is how many exclusions HowAdded.Inherited gets.
const InheritedInRecord = 16

// MoreInherited returns the exclusions that a record has inherited besides HowAdded.Inherited, sorted by their directories.
func (c *Catalog) MoreInherited(key Key) ([]Exclusion, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (all []Exclusion, _ error) {
		b := tx.Bucket(bucketInherited)
		if b == nil {
			return nil, nil
		}

		for _, data := range entriesWithPrefix(b, key.Bytes()) {
			var ofDir []Exclusion
			if err := json.Unmarshal(data, &ofDir); err != nil {
				return nil, asBadRecord(err)
			}
			all = append(all, ofDir...)
		}
		return all, nil
	})
}

// SetMoreInherited replaces the result of MoreInherited. If that stays the same, it does not write.
func (c *Catalog) SetMoreInherited(key Key, all []Exclusion) error {
	old, err := c.MoreInherited(key)
	if err != nil || len(old)+len(all) == 0 || reflect.DeepEqual(old, all) {
		return err
	}

	return c.updateBatched(func(tx *bbolt.Tx) error { return replaceInherited(tx, key, all) })
}

func replaceInherited(tx *bbolt.Tx, key Key, all []Exclusion) error {
	err := deleteInherited(tx, key)
	for _, e := range slices.Backward(all) {
		err = errors.Join(err, prependInherited(tx, key, e))
	}
	return err
}

// AddMoreInherited adds to the result of MoreInherited. It returns ErrReplaced if the record was removed.
func (c *Catalog) AddMoreInherited(key Key, e Exclusion) error {
	return c.updateShareUnlessRemoved(key, ErrReplaced, func(tx *bbolt.Tx, _ Record) error { return prependInherited(tx, key, e) })
}

// prependInherited replaces an exclusion with the same directory and patterns.
func prependInherited(tx *bbolt.Tx, key Key, e Exclusion) error {
	b, err := tx.CreateBucketIfNotExists(bucketInherited)
	if err != nil {
		return err
	}

	k := append(key.Bytes(), e.Dir...)
	var others []Exclusion
	if data := b.Get(k); data != nil {
		if err := json.Unmarshal(data, &others); err != nil {
			return asBadRecord(err)
		}
	}
	others = slices.DeleteFunc(others, func(other Exclusion) bool { return slices.Equal(other.Patterns, e.Patterns) })

	data, err := json.Marshal(slices.Insert(others, 0, e))
	if err != nil {
		return err
	}
	return b.Put(k, data)
}

func deleteInherited(tx *bbolt.Tx, key Key) error {
	if b := tx.Bucket(bucketInherited); b != nil {
		return deletePrefix(b, key.Bytes())
	}
	return nil
}
