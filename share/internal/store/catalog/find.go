package catalog

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// Shares yields the live shares, which are those that were added completely, in the order they were added.
func (c *Catalog) Shares() iter.Seq2[Record, error] { return c.iterateMatches(nil, false, isLive) }

// SharesAndPins is like Shares, but also yields the records of pins. These are all that may be announced.
func (c *Catalog) SharesAndPins() iter.Seq2[Record, error] {
	return c.iterateMatches(nil, false, isShareOrPin)
}

func isShareOrPin(r Record) bool { return isLive(r) || (r.isComplete() && r.IsForPin()) }

func isLive(r Record) bool { return r.Stage == StageLive }

// Newest yields the shares that are completely added (live), newest first.
func (c *Catalog) Newest() iter.Seq2[Record, error] {
	return c.iterateMatches(NewestShare.Bytes(), true, isLive)
}

// iterateMatches yields the matching records, beginning at the given key.
func (c *Catalog) iterateMatches(at []byte, backwards bool, matches func(Record) bool) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		for r, err := range shares.iterateRecords(c.db, nil, at, backwards) {
			if (err != nil || matches(r)) && !yield(r, err) {
				return
			}
		}
	}
}

// iterateSharesInIndex yields the completely added (live) shares whose key in an index bucket begins with prefix, newest first.
func iterateSharesInIndex(tx *bbolt.Tx, bucket, prefix []byte) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		for key := range shareKeysNewestFirst(tx.Bucket(bucket), prefix) {
			r, ok, err := shares.getInTx(tx, key)
			if (err != nil || (ok && r.Stage == StageLive)) && !yield(r, err) {
				return
			}
		}
	}
}

// shareKeysNewestFirst yields the keys of the shares that an index bucket has for prefix, newest first.
func shareKeysNewestFirst(b *bbolt.Bucket, prefix []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		cursor := b.Cursor()
		k, _ := seekBefore(cursor, append(bytes.Clone(prefix), NewestShare.Bytes()...))
		for bytes.HasPrefix(k, prefix) && yield(k[len(prefix):]) {
			k, _ = cursor.Prev()
		}
	}
}

// HasDigestPrefix reports whether a completely added share has a name or word whose digest begins with prefix, or a
// file whose content ID begins with it. It considers only shares for which allow returns true.
func (c *Catalog) HasDigestPrefix(prefix []byte, allow func(Record) bool) (bool, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (bool, error) {
		for _, bucket := range [][]byte{bucketNames, bucketContents, bucketWords} {
			cursor := tx.Bucket(bucket).Cursor()
			k, _ := cursor.Seek(prefix)
			for bytes.HasPrefix(k, prefix) {
				share := Key(binary.BigEndian.Uint64(k[32:]))
				r, ok, err := shares.getInTx(tx, share.Bytes())
				if err != nil {
					return false, err
				}
				hasSuchKey := !r.Scope.HidesName() || bytes.Equal(bucket, bucketContents)
				if ok && r.isComplete() && hasSuchKey && allow(r) {
					return true, nil
				}
				k, _ = cursor.Seek(append(bytes.Clone(k[:32]), (share + 1).Bytes()...))
			}
		}
		return false, nil
	})
}

// ByName returns the shares whose name has this digest, newest first. It ignores shares that are still being added or removed.
func (c *Catalog) ByName(digest [32]byte) ([]Record, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (found []Record, _ error) {
		for r, err := range iterateSharesInIndex(tx, bucketNames, digest[:]) {
			if err != nil {
				return nil, err
			}
			found = append(found, r)
		}
		return found, nil
	})
}

// FindByName returns the first result of ByName that matches, and reads no older shares. matches must not write to the catalog.
func (c *Catalog) FindByName(digest [32]byte, matches func(Record) bool) (found Record, ok bool, _ error) {
	err := c.db.View(func(tx *bbolt.Tx) error {
		for r, err := range iterateSharesInIndex(tx, bucketNames, digest[:]) {
			if err != nil || matches(r) {
				found, ok = r, err == nil
				return err
			}
		}
		return nil
	})
	return found, ok, err
}

// NewestOf returns the key of the newest share whose name has this digest, or 0 if there is none.
func (c *Catalog) NewestOf(digest [32]byte) (Key, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (Key, error) { return newestShareNamed(tx, digest), nil })
}

func newestShareNamed(tx *bbolt.Tx, digest [32]byte) Key {
	for key := range shareKeysNewestFirst(tx.Bucket(bucketNames), digest[:]) {
		return Key(binary.BigEndian.Uint64(key))
	}
	return 0
}

// ListRootIDs returns up to max content IDs of records and replicas that begin with prefix. It leaves out the files inside them.
func (c *Catalog) ListRootIDs(prefix []byte, max int) ([]content.ID, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (ids []content.ID, _ error) {
		for _, bucket := range [][]byte{bucketIDs, replicas.bucket} {
			cursor := tx.Bucket(bucket).Cursor()
			k, _ := cursor.Seek(prefix)
			for len(ids) < max && len(k) >= len(content.ID{}) && bytes.HasPrefix(k, prefix) {
				id := content.ID(k)
				if !slices.Contains(ids, id) {
					ids = append(ids, id)
				}
				k, _ = cursor.Seek(slices.Concat(id[:], NewestShare.Bytes(), []byte{0})) // the next ID
			}
		}
		return ids, nil
	})
}

// ByID returns the records with this content ID: the shares, then those of pins, then those of offers and links. The
// newest of each come first. For files in shared directories see Files.
func (c *Catalog) ByID(id content.ID) ([]Record, error) {
	var live, ofPins, others []Record
	err := c.db.View(func(tx *bbolt.Tx) error {
		for key := range shareKeysNewestFirst(tx.Bucket(bucketIDs), id[:]) {
			r, _, err := shares.getInTx(tx, key)
			switch {
			case err != nil:
				return err
			case !r.isComplete():
			case r.Owner.IsZero():
				live = append(live, r)
			case r.IsForPin():
				ofPins = append(ofPins, r)
			default:
				others = append(others, r)
			}
		}
		return nil
	})
	return slices.Concat(live, ofPins, others), err
}

// FirstByID returns the first result of ByID, and reads no older shares.
func (c *Catalog) FirstByID(id content.ID) (_ Record, ok bool, _ error) {
	newest, err := queryInReadTx(c.db, func(tx *bbolt.Tx) (Record, error) {
		for r, err := range iterateSharesInIndex(tx, bucketIDs, id[:]) {
			return r, err
		}
		return Record{}, nil
	})
	if err != nil || newest.Key != 0 {
		return newest, err == nil, err
	}

	owned, err := c.ByID(id)
	if err != nil || len(owned) == 0 {
		return Record{}, false, err
	}
	return owned[0], true, nil
}

// ByPath returns the share that is stored under exactly this path. It ignores shares that are still being added or
// removed.
func (c *Catalog) ByPath(path string) (r Record, ok bool, err error) {
	return c.ByOwner(report.Owner{}, path)
}

func (c *Catalog) Share(key Key) (r Record, ok bool, err error) {
	r, ok, err = shares.get(c.db, key.Bytes())
	return r, ok && r.isComplete(), err
}

func (c *Catalog) Count() (int64, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (int64, error) {
		return int64(countKeys(tx.Bucket(bucketPaths).Cursor(), nil, math.MaxInt)), nil
	})
}

// NameOf returns the name of the share with this content ID, or of a file with this ID in a shared directory.
// It returns "" if there is none.
func (c *Catalog) NameOf(id content.ID) (names.Name, error) {
	if r, ok, err := c.FirstByID(id); ok || err != nil {
		return r.Name, err
	}
	found, err := c.FilesOf([]content.ID{id})
	if err != nil {
		return "", err
	}
	files := found[id].Files
	for i, r := range found[id].Shares {
		if r.Stage == StageSynced {
			continue
		}
		if !strings.HasPrefix(files[i].Path, r.Path+string(filepath.Separator)) {
			return r.Name, nil // the file is outside the shared directory, so it is the listing or the attributes of that directory
		}
		if n, err := names.ParseName(filepath.Base(files[i].Path)); err == nil {
			return n, nil
		}
	}
	return "", nil
}
