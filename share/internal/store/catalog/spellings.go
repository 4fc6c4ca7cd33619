package catalog

import (
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// Everything is stored under the path that the user has typed. ByPath, ByOwner and OwnedAt find a record by exactly that path.
// All other lookups try each spelling that Catalog.Spellings knows, so a command calls ReadSpellings for its paths first.
//
// Open gives the stored paths to Catalog.Spellings. A bucket has those that are in no other key, because only their hash is:
//
//	spellings  path → the path of the share that add has updated when it was given this path, or ""
var bucketSpellings = []byte("spellings")

// loadSpellings fills c.Spellings. paths are those of the records.
func (c *Catalog) loadSpellings(paths []string) error {
	err := c.db.View(func(tx *bbolt.Tx) error {
		for path := range entriesWithPrefix(tx.Bucket(bucketSpellings), nil) {
			paths = append(paths, string(path))
		}
		for k, v := range entriesWithPrefix(tx.Bucket(bucketFollowed), nil) {
			f, _ := decodeFollowed(k, v) // package follow reports a damaged record
			paths = append(paths, f.Dir)
		}
		if b := tx.Bucket(bucketExcluded); b != nil {
			for k := range entriesWithPrefix(b, prefixOfPaths) {
				paths = append(paths, string(k[len(prefixOfPaths):]))
			}
		}
		return nil
	})

	c.Spellings.Load(paths)
	return err
}

// ReadSpellings finds out where the absolute paths of a command lead now, and which stored paths lead to the same places.
func (c *Catalog) ReadSpellings(paths ...string) {
	c.Spellings.Refresh()
	c.Spellings.RefreshFiles(c.isStored)
	c.Spellings.Add(paths...)
}

// ReadRealPath calls ReadSpellings, and returns the real form of path. Followed and synced directories are stored under that form.
func (c *Catalog) ReadRealPath(path string) string {
	path = spelling.Disambiguate(path)
	c.ReadSpellings(path)
	return c.Spellings.Find(filepath.Clean(path)).Real()
}

// isStored reports whether the next Open would read a spelling of path, for a record or a restriction.
func (c *Catalog) isStored(path string) bool {
	spellings := c.listEntrySpellings(path)
	found, _ := queryInReadTx(c.db, func(tx *bbolt.Tx) (bool, error) { // after an error, the caller's next request fails too
		return slices.ContainsFunc(spellings, func(spelled string) bool {
			hasRecord := tx.Bucket(bucketPaths).Get([]byte(spelled)) != nil || hasKeyWithPrefix(tx.Bucket(bucketOwned), ownedPrefix(spelled))
			return hasRecord || isRemembered(tx, spelled)
		}), nil
	})
	return found
}

// isRemembered reports whether bucketSpellings has a path. Its value may be empty.
func isRemembered(tx *bbolt.Tx, path string) bool {
	k, _ := tx.Bucket(bucketSpellings).Cursor().Seek([]byte(path))
	return string(k) == path
}

// ListSpellings returns the known paths of the same place, beginning with path itself.
func (c *Catalog) ListSpellings(path string) []string {
	return c.Spellings.ListSpellings(c.Spellings.Find(path))
}

// listEntrySpellings is like ListSpellings, but does not follow a link at the end of path, as a download does not.
func (c *Catalog) listEntrySpellings(path string) []string {
	return c.Spellings.ListSpellings(c.Spellings.FindEntry(path))
}

// ListNamesakes returns the results of ListSpellings that end in the same name. They have one row together.
func (c *Catalog) ListNamesakes(path string) []string {
	return slices.DeleteFunc(c.ListSpellings(path), func(other string) bool { return !spelling.HaveSameName(path, other) })
}

// Locate is spelling.Locate for paths that were stored or read.
func (c *Catalog) Locate(outer, inner string) []string {
	return spelling.Locate(c.Spellings.Find(outer), c.Spellings.Find(inner))
}

// Contains reports whether inner is the place outer, or lies inside it.
func (c *Catalog) Contains(outer, inner string) bool { return len(c.Locate(outer, inner)) > 0 }

// Overlaps reports whether one of two places contains the other.
func (c *Catalog) Overlaps(a, b string) bool {
	return c.Spellings.Find(a).Overlaps(c.Spellings.Find(b))
}

// IsSamePlace reports whether two paths lead to one file or directory.
func (c *Catalog) IsSamePlace(a, b string) bool {
	return a == b || c.Spellings.Find(a).IsSame(c.Spellings.Find(b))
}

// SharesAt returns the shares of a place, beginning with that of exactly this path. There are several if links give the place
// several names, or if a release up to 0.5.0 has added them.
func (c *Catalog) SharesAt(path string) ([]Record, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (found []Record, _ error) {
		for _, spelled := range c.ListSpellings(path) {
			r, err := loadByOwner(tx, report.Owner{}, spelled)
			if err != nil {
				return nil, err
			}
			if r.Key != 0 {
				found = append(found, r)
			}
		}
		return found, nil
	})
}

// StrictestShareAt returns the result of SharesAt whose limits apply to the place. If that share is suspended, it also gets the
// recorded restriction, so the result must not be stored.
func (c *Catalog) StrictestShareAt(path string) (strictest Record, ok bool, _ error) {
	all, err := c.SharesAt(path)
	if len(all) == 0 {
		return Record{}, false, err
	}

	strictest = all[0]
	for _, r := range all[1:] {
		if isStricter(r, strictest) {
			strictest = r
		}
	}
	if strictest.SuspendedBy == "" {
		return strictest, true, nil
	}

	recorded, err := c.RestrictedAt(path)
	strictest.Scope = report.Both(&strictest.Scope, recorded).WithoutBounds()
	return strictest, true, err
}

func isStricter(a, b Record) bool {
	switch {
	case a.Own != b.Own: // what the user has said counts before the limits of a download
		return a.Own
	case a.Scope.Wider(b.Scope):
		return false
	}
	endsFirst := !a.Term.Until.IsZero() && b.Term.Until.IsZero()
	return b.Scope.Wider(a.Scope) || endsFirst
}

// PathOfShare returns the result of ListNamesakes that has a share, or else path itself.
func (c *Catalog) PathOfShare(path string) string {
	namesakes := c.ListNamesakes(path)
	if len(namesakes) == 1 {
		return path
	}

	for _, spelled := range namesakes {
		if _, ok, _ := c.ByPath(spelled); ok { // after an error, the caller's next request fails too
			return spelled
		}
	}
	return path
}

// PutTypedAs records that add was given the path typed for the share at the path shared. That matters if a link in typed is pointed
// elsewhere later.
func (c *Catalog) PutTypedAs(typed, shared string) error {
	if typed == shared || c.Spellings.FindAlias(typed) == "" {
		shared = ""
	}
	if c.TypedAs(typed) == shared {
		return nil
	}
	return c.updateBatched(func(tx *bbolt.Tx) error { return tx.Bucket(bucketSpellings).Put([]byte(typed), []byte(shared)) })
}

// TypedAs returns what PutTypedAs has recorded, or "".
func (c *Catalog) TypedAs(typed string) (shared string) {
	c.db.View(func(tx *bbolt.Tx) error { // after an error, the caller's next request fails too
		shared = string(tx.Bucket(bucketSpellings).Get([]byte(typed)))
		return nil
	})
	return shared
}

// rememberSpellings makes the next Open read these paths. It skips empty ones, and does not write if all are known.
func (c *Catalog) rememberSpellings(paths ...string) error {
	var unknown [][]byte
	err := c.db.View(func(tx *bbolt.Tx) error {
		for _, path := range paths {
			if path != "" && !isRemembered(tx, path) {
				unknown = append(unknown, []byte(path))
			}
		}
		return nil
	})
	if err != nil || len(unknown) == 0 {
		return err
	}

	return c.updateBatched(func(tx *bbolt.Tx) error {
		for _, path := range unknown {
			if err := tx.Bucket(bucketSpellings).Put(path, nil); err != nil {
				return err
			}
		}
		return nil
	})
}
