package catalog

import (
	"encoding/json"
	"path/filepath"

	"go.etcd.io/bbolt"
)

// What a share has excluded is remembered after its end. The bucket is created when it is first written:
//
//	excluded  path → Exclusion, JSON
var bucketExcluded = []byte("excluded")

const endedExclusionsMax = 10_000

// Exclusion is what the user has excluded from one shared directory. Package exclusion applies it.
type Exclusion struct {
	Dir      string   `json:"dir"`
	Patterns []string `json:"patterns,omitempty"`
	Places   []Place  `json:"places,omitempty"`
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

// RememberExclusion records what a share has excluded that is about to end.
func (c *Catalog) RememberExclusion(e Exclusion) error {
	data, err := json.Marshal(e)
	if err != nil {
		return err
	}

	return c.db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists(bucketExcluded)
		if err != nil {
			return err
		}
		return putEvictingRandom(b, []byte(e.Dir), data, endedExclusionsMax)
	})
}

// ForgetExclusion deletes what RememberExclusion has recorded for dir. If there is nothing, it does not write.
func (c *Catalog) ForgetExclusion(dir string) error {
	isKnown, err := queryInReadTx(c.db, func(tx *bbolt.Tx) (bool, error) { return getOptional(tx, bucketExcluded, []byte(dir)) != nil, nil })
	if err != nil || !isKnown {
		return err
	}
	return c.db.Update(func(tx *bbolt.Tx) error { return deleteFromBoundedBucket(tx.Bucket(bucketExcluded), []byte(dir)) })
}

// EndedExclusionsAround returns what RememberExclusion has recorded for the directories at, above and below dir.
func (c *Catalog) EndedExclusionsAround(dir string) ([]Exclusion, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (found []Exclusion, _ error) {
		b := tx.Bucket(bucketExcluded)
		if b == nil {
			return nil, nil
		}

		add := func(data []byte) {
			var e Exclusion
			if json.Unmarshal(data, &e) == nil {
				found = append(found, e)
			}
		}
		for path, below := dir, ""; path != below; path, below = filepath.Dir(path), path {
			add(b.Get([]byte(path)))
		}
		for _, data := range entriesWithPrefix(b, []byte(dir+string(filepath.Separator))) {
			add(data)
		}
		return found, nil
	})
}

// RecordsAround returns the shares and owned records at, above and below dir, sorted by their paths.
func (c *Catalog) RecordsAround(dir string) ([]Record, error) { return c.findByPathsAround(dir) }

// HowAdded returns the recorded options of r, or nil.
func (r Record) HowAdded() *HowAdded {
	if r.Watch != nil {
		return &r.Watch.HowAdded
	}
	return r.How
}
