package catalog

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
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

// SharesAround returns the shares and owned records at, above and below the target of a download. A link at the end of target is not
// followed. A share may be returned twice.
func (c *Catalog) SharesAround(target string) (found []Overlap, _ error) {
	c.Spellings.Add(target)
	place := c.Spellings.FindEntry(target)
	records, err := c.loadRecords(c.Spellings.ListAround(place))

	for _, r := range records {
		shared := c.Spellings.Find(r.Path)
		for _, local := range spelling.Locate(place, shared) {
			found = append(found, Overlap{Record: r, InsideTarget: local})
		}
		for _, local := range spelling.Locate(shared, place) {
			if local != "." {
				found = append(found, Overlap{Record: r, TargetInside: local})
			}
		}
	}
	return found, err
}

// RecordsAround returns the shares and owned records at, above and below path, sorted by their paths.
func (c *Catalog) RecordsAround(path string) ([]Record, error) {
	return c.loadRecords(c.Spellings.ListAround(c.Spellings.Find(path)))
}

// RecordsAbove returns the shares and owned records of the directories that contain path, the inner ones first.
func (c *Catalog) RecordsAbove(path string) ([]Record, error) {
	above, _ := c.Spellings.ListAround(c.Spellings.Find(path))
	records, err := c.loadRecords(above, nil)

	depth := func(r Record) int { return len(c.Spellings.Find(r.Path).Real()) }
	slices.SortStableFunc(records, func(a, b Record) int { return cmp.Compare(depth(b), depth(a)) })
	return slices.DeleteFunc(records, func(r Record) bool { return c.IsSamePlace(r.Path, path) }), err
}

// SharesInside returns the shares below a directory.
func (c *Catalog) SharesInside(dir string) ([]Record, error) {
	_, roots := c.Spellings.ListAround(c.Spellings.Find(dir))
	records, err := c.loadRecords(nil, roots)
	return slices.DeleteFunc(records, func(r Record) bool { return !isLive(r) || c.IsSamePlace(dir, r.Path) }), err
}

// loadRecords returns the records of listKeys, sorted by their paths.
func (c *Catalog) loadRecords(above, roots []string) ([]Record, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (records []Record, _ error) {
		byPath := listKeys(tx, above, roots)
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

// KeysAround returns the keys of the results of RecordsAround, by their paths.
func (c *Catalog) KeysAround(path string) (map[string][]Key, error) {
	above, roots := c.Spellings.ListAround(c.Spellings.Find(path))
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (map[string][]Key, error) { return listKeys(tx, above, roots), nil })
}

// listKeys returns the keys of the records that are stored under one of the paths, or below one of the roots.
func listKeys(tx *bbolt.Tx, above, roots []string) map[string][]Key {
	found := map[string][]Key{}
	add := func(path string, encoded []byte) {
		if key := parseShareKeyPrefix(encoded); key != 0 && !slices.Contains(found[path], key) {
			found[path] = append(found[path], key)
		}
	}

	paths, owned := tx.Bucket(bucketPaths), tx.Bucket(bucketOwned)
	for _, path := range slices.Concat(above, roots) {
		add(path, paths.Get([]byte(path)))
		for k := range entriesWithPrefix(owned, ownedPrefix(path)) {
			add(splitOwnedKey(k))
		}
	}

	for _, root := range roots {
		inside := []byte(withSeparator(root))
		for path, key := range entriesWithPrefix(paths, inside) {
			add(string(path), key)
		}
		for k := range entriesWithPrefix(owned, inside) {
			add(splitOwnedKey(k))
		}
	}
	return found
}

// withSeparator returns the text with which the paths in a directory begin.
func withSeparator(dir string) string {
	return strings.TrimSuffix(dir, string(filepath.Separator)) + string(filepath.Separator)
}

// HasFilesAt reports whether a share has the file at path, or a file below it.
func (c *Catalog) HasFilesAt(key Key, path string) (bool, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (bool, error) {
		files := tx.Bucket(bucketFiles)
		return slices.ContainsFunc(c.ListSpellings(path), func(spelled string) bool {
			fileKey := append(key.Bytes(), spelled...)
			return files.Get(fileKey) != nil || hasKeyWithPrefix(files, append(fileKey, filepath.Separator))
		}), nil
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

	around, err := c.RecordsAround(s.Path)
	for _, r := range around {
		outer, inner := mine, r
		if c.Contains(r.Path, s.Path) {
			outer, inner = r, mine
		}

		hasFiles, err := c.HasFilesAt(outer.Key, inner.Path)
		if err != nil {
			return nil, err
		}
		if hasFiles && isLive(r) && r.Key != mine.Key {
			found = append(found, r)
		}
	}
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
