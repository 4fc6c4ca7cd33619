package catalog

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// The user sees one row for each path, and names it in commands such as rm. The row is the record that reaches furthest: the
// share, or else the newest record of a pin, or else that of an offer or a link.

// RowAt returns the row of path, which may be stored under any result of ListNamesakes.
func (c *Catalog) RowAt(path string) (_ Record, ok bool, _ error) {
	return c.findRow(c.ListNamesakes(path))
}

// RowOfPlace is like RowAt. If path has no row, it returns that of another name of the same place.
func (c *Catalog) RowOfPlace(path string) (_ Record, ok bool, _ error) {
	if r, ok, err := c.RowAt(path); ok || err != nil {
		return r, ok, err
	}
	return c.findRow(c.ListSpellings(path))
}

func (c *Catalog) findRow(paths []string) (_ Record, ok bool, _ error) {
	r, err := queryInReadTx(c.db, func(tx *bbolt.Tx) (row Record, _ error) {
		for _, path := range paths {
			shared, err := loadByOwner(tx, report.Owner{}, path)
			if err != nil || shared.Key != 0 {
				return shared, err
			}

			owned, err := loadOwned(tx, ownedPrefix(path))
			if err != nil {
				return row, err
			}
			for _, r := range owned {
				if reachesFurther(r, row) {
					row = r
				}
			}
		}
		return row, nil
	})
	return r, r.Key != 0, err
}

// reachesFurther compares two owned records.
func reachesFurther(a, b Record) bool {
	if a.IsForPin() != b.IsForPin() {
		return a.IsForPin()
	}
	return a.Key > b.Key
}

// IsRow reports whether r is the row of its path.
func (c *Catalog) IsRow(r Record) bool {
	if r.Stage != StageOwned {
		return r.Stage == StageLive
	}
	row, _, err := c.RowAt(r.Path)
	return row.Key == r.Key || err != nil // nothing may vanish from a list because of an error
}

// Rows yields the rows in the order they were added.
func (c *Catalog) Rows() iter.Seq2[Record, error] { return c.iterateMatches(nil, false, c.IsRow) }

// NewestRows yields the rows, newest first.
func (c *Catalog) NewestRows() iter.Seq2[Record, error] {
	return c.iterateMatches(NewestShare.Bytes(), true, c.IsRow)
}

// Lookup returns the rows with an ID, or else with a name. It ignores w.Petname. The catalog has no names of groups.
func (c *Catalog) Lookup(w names.What) (found []Record, err error) {
	switch {
	case !w.ID.IsZero():
		found, err = c.ByID(w.ID)
	case w.Group == "":
		found, err = c.findByTypedName(w)
	}
	return slices.DeleteFunc(found, func(r Record) bool { return !c.IsRow(r) }), err
}

func (c *Catalog) findByTypedName(w names.What) ([]Record, error) {
	found, err := c.ByName(w.Name.Digest())
	if err != nil {
		return nil, err
	}
	owned, err := c.AllOwned()
	owned = slices.DeleteFunc(owned, func(r Record) bool { return r.Name.Lookup() != w.Name.Lookup() })
	return slices.DeleteFunc(append(found, owned...), func(r Record) bool {
		hasOtherPublisher := w.Publisher != "" && (r.Envelope == nil || r.Envelope.Sender != w.Publisher)
		return hasOtherPublisher || !strings.HasPrefix(r.ID.Hex(), w.Prefix)
	}), err
}

// ByShortID returns the rows whose ID begins with these hex digits, as lists print them. It returns an error if they
// have different IDs.
func (c *Catalog) ByShortID(prefix string) (found []Record, _ error) {
	for r, err := range c.Rows() {
		switch {
		case err != nil:
			return nil, err
		case !strings.HasPrefix(r.ID.Hex(), prefix):
		case len(found) > 0 && found[0].ID != r.ID:
			return nil, fmt.Errorf("%w: %s is the beginning of both %s and %s", names.ErrBadWhat, prefix, found[0].ID, r.ID)
		default:
			found = append(found, r)
		}
	}
	return found, nil
}
