package catalog

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"go.etcd.io/bbolt"
)

// A restriction belongs to a path, so an entry that is renamed would lose it. The catalog
// therefore remembers where a directory has last left out each restricted entry, and where each private download was saved.
// The bucket is created when it is first written:
//
//	left_out  SHA-256 of a FileMark(32) → path
var bucketLeftOut = []byte("left_out")

// FileMark identifies a file or directory under any name. The time tells it from a later one with the same number.
type FileMark struct {
	Number uint64 // of its inode
	Born   time.Time
	Dir    uint64 // the inode of its directory; 0: it may be in any
}

// MarkFile returns false if the disk does not record when the file at path was created.
func MarkFile(path string) (_ FileMark, ok bool) {
	info, err := disk.Lstat(path)
	if err != nil {
		return FileMark{}, false
	}
	born, ok := disk.BirthTime(path, info)
	return FileMark{Number: disk.IdentityOf(info).Ino, Born: born}, ok
}

// In returns a mark that fits the file only while it is in this directory, under any name of either.
func (m FileMark) In(dir string) FileMark {
	if info, err := disk.Stat(dir); err == nil {
		m.Dir = disk.IdentityOf(info).Ino
	}
	return m
}

func (m FileMark) key() []byte {
	text := fmt.Appendf(nil, "%d %d", m.Number, m.Born.UnixNano())
	if m.Dir != 0 {
		text = fmt.Appendf(text, " %d", m.Dir)
	}
	digest := sha256.Sum256(text)
	return digest[:]
}

// PutLeftOut records which entries are at restricted paths now, both alone and with their directories.
func (c *Catalog) PutLeftOut(paths ...string) error {
	changed := map[string]string{} // paths by their keys
	var keys [][]byte
	for _, path := range paths {
		m, ok := MarkFile(path)
		if !ok {
			continue
		}
		inDir := m.In(filepath.Dir(path))
		known, err := c.LeftOutAt(inDir)
		if err != nil {
			return err
		}
		if slices.Contains(c.listEntrySpellings(path), known) {
			continue
		}

		for _, key := range [][]byte{m.key(), inDir.key()} {
			keys = append(keys, key)
			changed[string(key)] = path
		}
	}
	return c.putMany(bucketLeftOut, keys, func(key, _ []byte) ([]byte, error) { return []byte(changed[string(key)]), nil })
}

// LeftOutAt returns the last path that PutLeftOut has recorded for an entry, or "".
func (c *Catalog) LeftOutAt(m FileMark) (string, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (string, error) { return string(getOptional(tx, bucketLeftOut, m.key())), nil })
}

// HasLeftOut reports whether PutLeftOut has ever recorded an entry.
func (c *Catalog) HasLeftOut() (bool, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (bool, error) { return tx.Bucket(bucketLeftOut) != nil, nil })
}
