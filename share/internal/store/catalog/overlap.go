package catalog

import (
	"bytes"
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// Overlap is a share at, above or below a target path. Exactly one of its relative paths is set.
type Overlap struct {
	Record
	InsideTarget string // the share's path relative to the target; "." if they are the same
	TargetInside string // the target relative to the share's path
}

// SharesAround returns the shares and owned records at, above and below target. If target exists, that includes the user's shares
// whose paths lead there through symbolic links. A share may be returned twice.
func (c *Catalog) SharesAround(target string) (found []Overlap, err error) {
	real := target
	if dir, err := filepath.EvalSymlinks(filepath.Dir(target)); err == nil {
		real = filepath.Join(dir, filepath.Base(target))
	}
	add := func(r Record, sharePath, targetPath string) {
		if relative, ok := relativeInside(targetPath, sharePath); ok {
			found = append(found, Overlap{Record: r, InsideTarget: relative})
		} else if relative, ok := relativeInside(sharePath, targetPath); ok {
			found = append(found, Overlap{Record: r, TargetInside: relative})
		}
	}
	for spelled := range map[string]bool{c.SpellPath(target): true, real: true} {
		records, err := c.findByPathsAround(spelled)
		if err != nil {
			return nil, err
		}
		for _, r := range records {
			add(r, r.Path, spelled)
		}
	}
	if disk.IsGone(target) {
		return found, nil
	}

	linked, err := c.listLinkedShares()
	if err != nil {
		return nil, err
	}
	for key, resolved := range linked {
		if !isAround(resolved, real) {
			continue
		}
		r, ok, err := c.Share(key)
		if err != nil {
			return nil, err
		}
		if ok && r.Own {
			add(r, resolved, real)
		}
	}
	return found, nil
}

// isAround reports whether one of two clean paths is the other, or lies inside it.
func isAround(a, b string) bool {
	_, isInside := relativeInside(a, b)
	_, isAbove := relativeInside(b, a)
	return isInside || isAbove
}

// relativeInside returns path relative to dir, if it is dir or lies below it.
func relativeInside(dir, path string) (relative string, isInside bool) {
	relative, err := filepath.Rel(dir, path)
	return relative, err == nil && filepath.IsLocal(relative)
}

func (c *Catalog) findByPathsAround(target string) ([]Record, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (records []Record, _ error) {
		byPath := listKeysAround(tx, target)
		for _, path := range slices.Sorted(maps.Keys(byPath)) {
			for _, key := range byPath[path] {
				r, ok, err := shares.getInTx(tx, key.Bytes())
				if err != nil {
					return nil, err
				}
				if ok {
					records = append(records, r)
				}
			}
		}
		return records, nil
	})
}

// KeysAround returns the keys of the shares and owned records at, above and below target, by their paths.
func (c *Catalog) KeysAround(target string) (map[string][]Key, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (map[string][]Key, error) { return listKeysAround(tx, target), nil })
}

func listKeysAround(tx *bbolt.Tx, target string) map[string][]Key {
	found := map[string][]Key{}
	add := func(path string, key []byte) { found[path] = append(found[path], parseShareKeyPrefix(key)) }
	paths, owned := tx.Bucket(bucketPaths), tx.Bucket(bucketOwned)
	for path, below := target, ""; path != below; path, below = filepath.Dir(path), path {
		if key := paths.Get([]byte(path)); key != nil {
			add(path, key)
		}
		for k := range entriesWithPrefix(owned, ownedPrefix(path)) {
			add(splitOwnedKey(k))
		}
	}
	inside := []byte(target + string(filepath.Separator))
	for path, key := range entriesWithPrefix(paths, inside) {
		add(string(path), key)
	}
	for k := range entriesWithPrefix(owned, inside) {
		add(splitOwnedKey(k))
	}
	return found
}

// SharesInside returns the shares below a directory.
func (c *Catalog) SharesInside(dir string) ([]Record, error) {
	around, err := c.findByPathsAround(dir)
	return slices.DeleteFunc(around, func(r Record) bool { return len(r.Path) <= len(dir) || !isLive(r) }), err
}

// HasFilesAt reports whether a share has the file at path, or a file below it.
func (c *Catalog) HasFilesAt(key Key, path string) (bool, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (bool, error) {
		files := tx.Bucket(bucketFiles)
		fileKey := append(key.Bytes(), path...)
		return files.Get(fileKey) != nil || hasKeyWithPrefix(files, append(fileKey, filepath.Separator)), nil
	})
}

// Overlapping returns the completely added shares that have files in common with s, but another path: shares
// with the same content ID, directories that contain s, and shares inside s. For a file, it leaves out equal files with the same scope.
func (c *Catalog) Overlapping(s report.Share) (found []Record, err error) {
	if s.Kind == names.KindFile {
		return c.listOverlapsOfFile(s)
	}
	mine, ok, err := c.ByPath(s.Path)
	if err != nil || !ok {
		return nil, err
	}
	err = c.db.View(func(tx *bbolt.Tx) error {
		paths, files := tx.Bucket(bucketPaths), tx.Bucket(bucketFiles)
		has := func(key Key, path string) bool { // reports whether the share has a file at path, or below it
			prefix := append(key.Bytes(), path...)
			k, _ := files.Cursor().Seek(prefix)
			return bytes.Equal(k, prefix) || bytes.HasPrefix(k, append(prefix, filepath.Separator))
		}
		inside := strings.TrimSuffix(s.Path, string(filepath.Separator)) + string(filepath.Separator)
		cursor := paths.Cursor()
		for p, k := cursor.Seek([]byte(inside)); bytes.HasPrefix(p, []byte(inside)); p, k = cursor.Next() {
			if !has(mine.Key, string(p)) {
				continue
			}
			r, ok, err := shares.getInTx(tx, k)
			if err != nil {
				return err
			}
			if ok && r.Stage == StageLive {
				found = append(found, r)
			}
		}
		for dir := filepath.Dir(s.Path); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			if k := paths.Get([]byte(dir)); k != nil {
				r, ok, err := shares.getInTx(tx, k)
				if err != nil {
					return err
				}
				if ok && has(r.Key, s.Path) {
					found = append(found, r)
				}
			}
		}
		return nil
	})
	return found, err
}

func (c *Catalog) listOverlapsOfFile(s report.Share) ([]Record, error) {
	if s.Size == 0 { // all empty files have the same ID
		return nil, nil
	}
	scope, err := json.Marshal(s.Scope)
	if err != nil {
		return nil, err
	}
	sameScope := slices.Concat([]byte(`"scope":`), scope)

	return queryInReadTx(c.db, func(tx *bbolt.Tx) (found []Record, _ error) {
		records := tx.Bucket(bucketShares)
		for key := range keysOfHolders(tx, s.ID) {
			// Decoding takes far longer than this comparison, and one command may add thousands of equal files.
			v := records.Get(key)
			isAlike := bytes.Contains(v, []byte(`"kind":"file"`)) && bytes.Contains(v, sameScope)
			if v == nil || isAlike {
				continue
			}

			r, err := decodeShare(key, v)
			if err != nil {
				return nil, asBadRecord(err)
			}
			if isLive(r) && r.Path != s.Path {
				found = append(found, r)
			}
		}
		return found, nil
	})
}
