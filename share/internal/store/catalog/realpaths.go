package catalog

import (
	"bytes"
	"iter"
	"os"
	"path/filepath"
	"runtime"

	"go.etcd.io/bbolt"
)

// listLinkedShares yields the real paths of the user's records that are reached through a symbolic link. It asks the disk, because
// a directory can be replaced by a link at any time. That costs one system call for each record, and no record is decoded.
func (c *Catalog) listLinkedShares() (iter.Seq2[Key, string], error) {
	var paths []string
	var keys []Key
	err := c.db.View(func(tx *bbolt.Tx) error {
		records := tx.Bucket(bucketShares)
		add := func(path string, key []byte) {
			if mayBeOwn := bytes.Contains(records.Get(key), []byte(`"own":true`)); mayBeOwn {
				paths = append(paths, path)
				keys = append(keys, parseShareKeyPrefix(key))
			}
		}
		for path, key := range entriesWithPrefix(tx.Bucket(bucketPaths), nil) {
			add(string(path), key)
		}
		for k := range entriesWithPrefix(tx.Bucket(bucketOwned), nil) {
			add(splitOwnedKey(k))
		}
		return nil
	})

	return func(yield func(Key, string) bool) {
		known := realDirs{}
		for i, path := range paths {
			real := known.resolve(path)
			if real != "" && real != path && !yield(keys[i], real) {
				return
			}
		}
	}, err
}

// realDirs has the real paths of the directories that were resolved so far.
type realDirs map[string]string

// resolve is filepath.EvalSymlinks for a clean absolute path. After an error, it returns "".
func (known realDirs) resolve(path string) string {
	dir := filepath.Dir(path)
	if dir == path {
		return path
	}
	realDir := known.resolveDir(dir)
	if realDir == "" {
		return ""
	}

	real := filepath.Join(realDir, filepath.Base(path))
	info, err := os.Lstat(real)
	if err != nil {
		return ""
	}
	if info.IsDir() || info.Mode().IsRegular() {
		return real
	}
	real, _ = filepath.EvalSymlinks(real) // it is empty after an error
	return real
}

func (known realDirs) resolveDir(dir string) string {
	real, isKnown := known[dir]
	switch {
	case isKnown:
		return real
	case runtime.GOOS == "windows": // only EvalSymlinks expands short names such as PROGRA~1
		real, _ = filepath.EvalSymlinks(dir)
	default:
		real = known.resolve(dir)
	}
	known[dir] = real
	return real
}
