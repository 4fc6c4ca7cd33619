package catalog

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"go.etcd.io/bbolt"
)

// The catalog records the directories and files that downloads have saved, so that a later download can tell its own files
// from the user's. Each bucket is created when it is first written. Only earlier releases write "targets".
//
//	saved     SHA-256(path)(32)  → savedHead as JSON, '\n', a FileVersion(24) for each of Files, Others and Found
//	fetched   SHA-256(path)(32)  → content ID(32) of a single file
//	targets   SHA-256(path)(32)  → name digest(32) content ID(32)
var (
	bucketSaved   = []byte("saved")
	bucketFetched = []byte("fetched")
	bucketTargets = []byte("targets")
)

// savedChecks is how many other records PutSaved examines, to delete those whose directory was deleted.
const savedChecks = 2

// CopyOf is the origin of a saved directory.
type CopyOf struct {
	Name      names.Name `json:"name"`
	Part      names.Path `json:"part,omitempty"` // the subdirectory that was saved; empty: all
	ID        content.ID `json:"id"`
	Publisher peer.ID    `json:"publisher,omitempty"` // empty: unknown
	Group     string     `json:"group,omitempty"`     // local name of the group that has pinned the name
}

// SavedDir is a directory that a download has saved.
type SavedDir struct {
	CopyOf
	Path string `json:"path"`
	// Born is when the directory was created, in Unix nanoseconds, or 0 if its disk does not record that. It differs if the
	// user has made another directory at the same path.
	Born int64 `json:"born,omitempty"`

	Files  FileVersions `json:"-"` // the files of the version with the content ID
	Others FileVersions `json:"-"` // files of other versions, which may still be in the directory
	Found  FileVersions `json:"-"` // those of both that were there before a download wanted them, and so may be the user's
}

// Equal reports whether two records are the same.
func (d SavedDir) Equal(other SavedDir) bool {
	hasSameFiles := slices.Equal(d.Files, other.Files) && slices.Equal(d.Others, other.Others) && slices.Equal(d.Found, other.Found)
	return d.CopyOf == other.CopyOf && d.Path == other.Path && d.Born == other.Born && hasSameFiles
}

type savedHead struct {
	SavedDir
	FileCount  int `json:"file_count"`
	FoundCount int `json:"found_count,omitempty"`
}

// FileVersion is a hash of a file's path in its directory, followed by the beginning of its content ID.
type FileVersion [24]byte

const pathHashLen = 8

func NewFileVersion(path names.Path, id content.ID) (v FileVersion) {
	hash := sha256.Sum256([]byte(path))
	copy(v[:pathHashLen], hash[:])
	copy(v[pathHashLen:], id[:])
	return v
}

func compareVersions(a, b FileVersion) int {
	if byPath := comparePaths(a, b); byPath != 0 {
		return byPath
	}
	return bytes.Compare(a[:], b[:])
}

func comparePaths(a, b FileVersion) int {
	return cmp.Compare(binary.BigEndian.Uint64(a[:]), binary.BigEndian.Uint64(b[:]))
}

// FileVersions is a sorted set. MergeVersions makes one.
type FileVersions []FileVersion

func MergeVersions(lists ...[]FileVersion) FileVersions {
	all := slices.Concat(lists...)
	slices.SortFunc(all, compareVersions)
	return slices.Compact(all)
}

func (vs FileVersions) Has(path names.Path, id content.ID) bool {
	return vs.HasVersion(NewFileVersion(path, id))
}

func (vs FileVersions) HasVersion(v FileVersion) bool {
	_, found := slices.BinarySearchFunc(vs, v, compareVersions)
	return found
}

func (vs FileVersions) HasPath(path names.Path) bool {
	_, found := slices.BinarySearchFunc(vs, NewFileVersion(path, content.ID{}), comparePaths)
	return found
}

func (vs FileVersions) HasSamePaths(other FileVersions) bool {
	return slices.EqualFunc(vs, other, func(a, b FileVersion) bool { return comparePaths(a, b) == 0 })
}

func (vs FileVersions) WithoutPathsOf(other FileVersions) FileVersions {
	return slices.DeleteFunc(slices.Clone(vs), func(v FileVersion) bool {
		_, found := slices.BinarySearchFunc(other, v, comparePaths)
		return found
	})
}

// AlsoIn returns the versions that other has too.
func (vs FileVersions) AlsoIn(other FileVersions) FileVersions {
	return slices.DeleteFunc(slices.Clone(vs), func(v FileVersion) bool {
		_, found := slices.BinarySearchFunc(other, v, compareVersions)
		return !found
	})
}

// CountAlsoIn returns how many of the versions other has too.
func (vs FileVersions) CountAlsoIn(other FileVersions) (count int) {
	for _, v := range vs {
		for len(other) > 0 && compareVersions(other[0], v) < 0 {
			other = other[1:]
		}
		if len(other) > 0 && other[0] == v {
			count++
		}
	}
	return count
}

// CountContentsIn returns how many of the files have a content that other has too, under any path.
func (vs FileVersions) CountContentsIn(other FileVersions) (count int) {
	type contentPrefix [len(FileVersion{}) - pathHashLen]byte
	contents := make(map[contentPrefix]bool, len(other))
	for _, v := range other {
		contents[contentPrefix(v[pathHashLen:])] = true
	}
	for _, v := range vs {
		if contents[contentPrefix(v[pathHashLen:])] {
			count++
		}
	}
	return count
}

// PutSaved records a directory in place of an earlier one at its path.
func (c *Catalog) PutSaved(dir SavedDir) error {
	value, err := json.Marshal(savedHead{dir, len(dir.Files), len(dir.Found)})
	if err != nil {
		return err
	}
	value = append(value, '\n')
	for _, v := range slices.Concat(dir.Files, dir.Others, dir.Found) {
		value = append(value, v[:]...)
	}

	deleted := c.findDeletedDirs(hashPath(dir.Path))
	for _, other := range slices.Concat(deleted, c.listEntrySpellings(dir.Path)[1:]) {
		os.RemoveAll(c.NotesOf(other)) // after an error, they only take space
	}
	return c.putByHash(dir.Path, deleted, hashedRecord{bucketSaved, value})
}

func hashPath(path string) []byte {
	digest := sha256.Sum256([]byte(path))
	return digest[:]
}

// hashedRecord is the value that a bucket has for a path.
type hashedRecord struct{ bucket, value []byte }

// putByHash stores the records of path in place of those of its other spellings, and deletes those of the paths in deleted.
func (c *Catalog) putByHash(path string, deleted []string, records ...hashedRecord) error {
	if err := c.rememberSpellings(c.Spellings.FindAlias(path)); err != nil {
		return err
	}

	return c.db.Update(func(tx *bbolt.Tx) error {
		for _, r := range records {
			b, err := tx.CreateBucketIfNotExists(r.bucket)
			if err != nil {
				return err
			}
			for _, other := range slices.Concat(deleted, c.listEntrySpellings(path)[1:]) {
				if err := deleteCounted(b, hashPath(other)); err != nil {
					return err
				}
			}
			if err := putCounted(b, hashPath(path), r.value); err != nil {
				return err
			}
		}
		return nil
	})
}

// getByHash returns the record that a bucket has under any spelling of path, or nil.
func (c *Catalog) getByHash(tx *bbolt.Tx, bucket []byte, path string) []byte {
	for _, spelled := range c.listEntrySpellings(path) {
		if value := getOptional(tx, bucket, hashPath(spelled)); value != nil {
			return value
		}
	}
	return nil
}

// findDeletedDirs examines the records after a key. It leaves out a directory whose parent is missing too, because its disk
// may come back.
func (c *Catalog) findDeletedDirs(after []byte) []string {
	paths, _ := queryInReadTx(c.db, func(tx *bbolt.Tx) (paths []string, _ error) { // after an error, the records stay
		b := tx.Bucket(bucketSaved)
		if b == nil {
			return nil, nil
		}
		cursor := b.Cursor()
		for k, v := cursor.Seek(after); k != nil && len(paths) < savedChecks; k, v = cursor.Next() {
			if head, _, ok := decodeSavedHead(v); ok {
				paths = append(paths, head.Path)
			}
		}
		return paths, nil
	})
	return slices.DeleteFunc(paths, func(path string) bool { return !disk.IsGone(path) || disk.IsGone(filepath.Dir(path)) })
}

func decodeSavedHead(value []byte) (head savedHead, versions []byte, ok bool) {
	text, versions, _ := bytes.Cut(value, []byte{'\n'})
	err := json.Unmarshal(text, &head)
	total := len(versions) / len(FileVersion{})
	fits := min(head.FileCount, head.FoundCount) >= 0 && head.FileCount <= total-head.FoundCount
	return head, versions, err == nil && fits
}

// Saved returns the record of the directory at path. A record that can't be read counts as none, so that all files in the
// directory count as the user's.
func (c *Catalog) Saved(path string) (dir SavedDir, ok bool) {
	c.db.View(func(tx *bbolt.Tx) error {
		head, encoded, valid := decodeSavedHead(c.getByHash(tx, bucketSaved, path))
		if !valid {
			return nil
		}
		all := make(FileVersions, len(encoded)/len(FileVersion{}))
		for i := range all {
			all[i] = FileVersion(encoded[i*len(FileVersion{}):])
		}
		dir, ok = head.SavedDir, true
		firstFound := len(all) - head.FoundCount
		dir.Files, dir.Others, dir.Found = all[:head.FileCount], all[head.FileCount:firstFound], all[firstFound:]
		return nil
	})
	return dir, ok
}

// PutSavedFile records the content of a single file that a download has written.
func (c *Catalog) PutSavedFile(path string, id content.ID) error {
	return c.putByHash(path, nil, hashedRecord{bucketFetched, id[:]})
}

// SavedFile returns the content that PutSavedFile has recorded. It is zero if there is no readable record.
func (c *Catalog) SavedFile(path string) (id content.ID) {
	c.db.View(func(tx *bbolt.Tx) error {
		copy(id[:], c.getByHash(tx, bucketFetched, path))
		return nil
	})
	return id
}

// Copy is the result of comparing a saved directory with a new download.
type Copy int

const (
	NoCopy    Copy = iota // no directory was saved at the path, or an unrelated one
	OlderCopy             // only the name or only the content ID is the same
	SameCopy              // the name and the content ID are the same
)

// CompareWithSaved compares a new download with the directory that was last saved at this path, also by an earlier version
// of this program.
func (c *Catalog) CompareWithSaved(path string, name names.Name, id content.ID) (at Copy) {
	digest := name.Digest()
	c.db.View(func(tx *bbolt.Tx) error {
		value := c.getByHash(tx, bucketTargets, path)
		named := bytes.HasPrefix(value, digest[:])
		same := bytes.HasSuffix(value, id[:])
		if head, _, ok := decodeSavedHead(c.getByHash(tx, bucketSaved, path)); ok {
			named = head.Name.Digest() == digest
			same = head.ID == id
		}
		switch {
		case named && same:
			at = SameCopy
		case named || same:
			at = OlderCopy
		}
		return nil
	})
	return at
}
