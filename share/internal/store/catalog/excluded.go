package catalog

import (
	"bytes"
	"encoding/json"
	"maps"
	"path/filepath"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"go.etcd.io/bbolt"
)

// The last exclusion of each directory is also stored apart from its share, so that it is known after the end of the share, and
// after the directory was renamed. The bucket is created when it is first written:
//
//	excluded  "path" path                    → Exclusion, JSON
//	          "mark" SHA-256 of a FileMark   → path
var bucketExcluded = []byte("excluded")

func exclusionKeyOfPath(dir string) []byte { return []byte("path" + dir) }

func exclusionKeyOfMark(m FileMark) []byte { return append([]byte("mark"), m.key()...) }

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

// RememberExclusion records what a share excludes. If that is known already, it does not write.
func (c *Catalog) RememberExclusion(e Exclusion) error {
	data, err := json.Marshal(e)
	if err != nil {
		return err
	}
	entries := map[string][]byte{string(exclusionKeyOfPath(e.Dir)): data}
	if mark, ok := MarkFile(disk.ResolveExistingLinks(e.Dir)); ok {
		entries[string(exclusionKeyOfMark(mark))] = []byte(e.Dir)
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
				err = putCounted(b, []byte(key), value)
			}
		}
		return err
	})
}

// HasExclusions reports whether RememberExclusion has ever recorded one.
func (c *Catalog) HasExclusions() (bool, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (bool, error) { return tx.Bucket(bucketExcluded) != nil, nil })
}

// ExclusionOfRenamed returns what RememberExclusion has recorded for the directory that is at dir now, under any path. It returns
// the zero value if there is nothing, or if the disk does not record when the directory was created.
func (c *Catalog) ExclusionOfRenamed(dir string) (Exclusion, error) {
	mark, ok := MarkFile(dir)
	if !ok {
		return Exclusion{}, nil
	}

	return queryInReadTx(c.db, func(tx *bbolt.Tx) (e Exclusion, _ error) {
		earlier := getOptional(tx, bucketExcluded, exclusionKeyOfMark(mark))
		data := getOptional(tx, bucketExcluded, exclusionKeyOfPath(string(earlier)))
		if data == nil {
			return e, nil
		}
		err := json.Unmarshal(data, &e)
		return e, err
	})
}

// ForgetExclusion deletes what RememberExclusion has recorded for dir. If there is nothing, it does not write.
func (c *Catalog) ForgetExclusion(dir string) error {
	isKnown, err := queryInReadTx(c.db, func(tx *bbolt.Tx) (bool, error) {
		return getOptional(tx, bucketExcluded, exclusionKeyOfPath(dir)) != nil, nil
	})
	if err != nil || !isKnown {
		return err
	}
	return c.db.Update(func(tx *bbolt.Tx) error {
		return deleteCounted(tx.Bucket(bucketExcluded), exclusionKeyOfPath(dir))
	})
}

// LastExclusionsAround returns what RememberExclusion has recorded for the directories at, above and below dir.
func (c *Catalog) LastExclusionsAround(dir string) ([]Exclusion, error) {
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
			add(b.Get(exclusionKeyOfPath(path)))
		}
		for _, data := range entriesWithPrefix(b, exclusionKeyOfPath(dir+string(filepath.Separator))) {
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
