package catalog

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"go.etcd.io/bbolt"
)

// The last exclusion of each directory is also stored apart from its share, so that it is known after the end of the share, and
// after the directory was renamed. The bucket is created when it is first written:
//
//	excluded  "path" path                    → Exclusion, JSON
//	          "mark" SHA-256 of a FileMark   → path
var bucketExcluded = []byte("excluded")

func exclusionKeyOfPath(dir string) []byte { return []byte("path" + dir) }

func exclusionKeyOfMark(m EntryMark) []byte {
	return append([]byte("mark"), FileMark{Number: m.Number, Born: time.Unix(0, m.Born)}.key()...)
}

// Exclusion is what the user has excluded from one shared directory. Package exclusion applies it.
type Exclusion struct {
	Dir      string   `json:"dir"`
	Patterns []string `json:"patterns,omitempty"`
	Places   []Place  `json:"places,omitempty"`

	// Mark recognizes the directory at another path. It is zero in the records of release 0.5.0 and earlier.
	Mark EntryMark `json:"mark,omitzero"`
	// Samples has some names in the directory if Mark has no time, because the disk may give its number to another directory.
	Samples []string `json:"samples,omitempty"`
	// Share is the path of the share with these patterns, if that is not Dir.
	Share string `json:"share,omitempty"`
}

// Place recognizes an entry that a pattern has named by its path, after a directory above it was renamed.
type Place struct {
	Pattern string    `json:"pattern"`
	Name    string    `json:"name"`
	Parent  EntryMark `json:"parent"`
	Itself  EntryMark `json:"itself,omitzero"` // only for a directory, because editors replace files
}

// EntryMark is the stored form of a FileMark.
type EntryMark struct {
	Number uint64 `json:"number"`
	Born   int64  `json:"born,omitempty"` // Unix nanoseconds; 0: the disk does not record it
}

// RememberExclusion records what a share excludes. If that is known already, it does not write.
func (c *Catalog) RememberExclusion(e Exclusion) error {
	data, err := json.Marshal(e)
	if err != nil {
		return err
	}
	entries := map[string][]byte{string(exclusionKeyOfPath(e.Dir)): data}
	if e.Mark.Number != 0 {
		entries[string(exclusionKeyOfMark(e.Mark))] = []byte(e.Dir)
	}

	err = c.db.View(func(tx *bbolt.Tx) error {
		maps.DeleteFunc(entries, func(key string, value []byte) bool {
			return bytes.Equal(getOptional(tx, bucketExcluded, []byte(key)), value)
		})
		return nil
	})
	if err != nil || len(entries) == 0 {
		return err
	}

	return c.updateBatched(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists(bucketExcluded)
		for key, value := range entries {
			if err == nil {
				err = b.Put([]byte(key), value)
			}
		}
		return err
	})
}

// HasExclusions reports whether RememberExclusion has ever recorded one.
func (c *Catalog) HasExclusions() (bool, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (bool, error) { return tx.Bucket(bucketExcluded) != nil, nil })
}

// LastExclusionByMark returns what RememberExclusion has last recorded for the path at which a directory was, or the zero value.
func (c *Catalog) LastExclusionByMark(m EntryMark) (Exclusion, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (Exclusion, error) {
		return loadExclusion(tx, string(getOptional(tx, bucketExcluded, exclusionKeyOfMark(m))))
	})
}

// LastExclusionUnder returns what RememberExclusion has recorded under exactly this path, or the zero value.
func (c *Catalog) LastExclusionUnder(dir string) (Exclusion, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (Exclusion, error) { return loadExclusion(tx, dir) })
}

func loadExclusion(tx *bbolt.Tx, dir string) (e Exclusion, err error) {
	if data := getOptional(tx, bucketExcluded, exclusionKeyOfPath(dir)); data != nil {
		err = json.Unmarshal(data, &e)
	}
	return e, err
}

// ForgetExclusion deletes what RememberExclusion has recorded under exactly this path. If there is nothing, it does not write.
func (c *Catalog) ForgetExclusion(dir string) error {
	isKnown, err := queryInReadTx(c.db, func(tx *bbolt.Tx) (bool, error) {
		return getOptional(tx, bucketExcluded, exclusionKeyOfPath(dir)) != nil, nil
	})
	if err != nil || !isKnown {
		return err
	}
	return c.db.Update(func(tx *bbolt.Tx) error {
		return tx.Bucket(bucketExcluded).Delete(exclusionKeyOfPath(dir))
	})
}

// LastExclusionsAround returns what RememberExclusion has recorded for the directories at, above and below dir.
func (c *Catalog) LastExclusionsAround(dir string) ([]Exclusion, error) {
	above, roots := c.Spellings.ListAround(c.Spellings.Find(dir))
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (found []Exclusion, _ error) {
		b := tx.Bucket(bucketExcluded)
		if b == nil {
			return nil, nil
		}

		add := func(data []byte) {
			var e Exclusion
			if data != nil && json.Unmarshal(data, &e) == nil {
				found = append(found, e)
			}
		}
		for _, path := range slices.Concat(above, roots) {
			add(b.Get(exclusionKeyOfPath(path)))
		}
		for _, root := range roots {
			for _, data := range entriesWithPrefix(b, exclusionKeyOfPath(withSeparator(root))) {
				add(data)
			}
		}
		return found, nil
	})
}

// HowAdded returns the recorded options of r, or nil.
func (r Record) HowAdded() *HowAdded {
	if r.Watch != nil {
		return &r.Watch.HowAdded
	}
	return r.How
}
