package catalog

import (
	"bytes"
	"encoding/hex"
	"iter"
	"strings"

	"github.com/p2pshare/p2pshare/share/content"
	"go.etcd.io/bbolt"
)

// Holders lists all shares, owned records and synced folders that have a content. Files[i] is the first such file in Shares[i].
// A directory may have thousands of equal files, so the others are read only by a caller that needs them.
type Holders struct {
	Files  []File
	Shares []Record

	catalog *Catalog
	drops   func(Record, File) bool // see Without; nil: no file is dropped
}

func (h *Holders) add(r Record, f File) {
	h.Shares = append(h.Shares, r)
	h.Files = append(h.Files, f)
}

// FilesIn yields Files[i], and then the equal files of its share. It ends early if the catalog can't be read.
func (h Holders) FilesIn(i int) iter.Seq[File] {
	return func(yield func(File) bool) {
		first := h.Files[i]
		if !yield(first) {
			return
		}

		for f, err := range h.catalog.equalFilesAfter(first) {
			if err != nil {
				return
			}
			isDropped := h.drops != nil && h.drops(h.Shares[i], f)
			if !isDropped && !yield(f) {
				return
			}
		}
	}
}

// Without returns h without the files for which drops returns true, and without the shares that have no other file. h must come
// from the catalog, and not from Without.
func (h Holders) Without(drops func(Record, File) bool) Holders {
	rest := Holders{catalog: h.catalog, drops: drops}
	for i, r := range h.Shares {
		for f := range h.FilesIn(i) {
			if !drops(r, f) {
				rest.add(r, f)
				break
			}
		}
	}
	return rest
}

// FilesOf returns the holders of each of several contents. It reads each share only once, because reading the shares takes most
// of the time for the small files of a directory. IDs without a file are not in the result.
func (c *Catalog) FilesOf(ids []content.ID) (map[content.ID]Holders, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (map[content.ID]Holders, error) {
		found := map[content.ID]Holders{}
		shares := liveShares{tx, tx.Bucket(bucketContents).Cursor(), tx.Bucket(bucketFiles), map[Key]*Record{}}
		for _, id := range ids {
			if _, again := found[id]; again {
				continue
			}
			h, err := shares.locateContent(id)
			if err != nil {
				return nil, err
			}
			if len(h.Files) > 0 {
				h.catalog = c
				found[id] = h
			}
		}
		return found, nil
	})
}

// SharesWith returns the shares and the records of pins that have a content. It leaves out synced folders, offers and links,
// because they must not restrict who gets an equal file elsewhere.
func (c *Catalog) SharesWith(id content.ID) (Holders, error) {
	found, err := c.FilesOf([]content.ID{id})
	h := Holders{catalog: c}
	for i, r := range found[id].Shares {
		if isShareOrPin(r) {
			h.add(r, found[id].Files[i])
		}
	}
	return h, err
}

// HasShareWith reports whether a result of SharesWith matches, and reads no further shares. matches must not write to the catalog.
func (c *Catalog) HasShareWith(id content.ID, matches func(Record) bool) (bool, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (bool, error) {
		for key := range keysOfHolders(tx, id) {
			if isDormant(tx, key) {
				continue
			}
			r, _, err := shares.getInTx(tx, key)
			if err != nil || (isShareOrPin(r) && matches(r)) {
				return err == nil, err
			}
		}
		return false, nil
	})
}

// keysOfHolders yields the key of each record that has a content.
func keysOfHolders(tx *bbolt.Tx, id content.ID) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		cursor := tx.Bucket(bucketContents).Cursor()
		for k, _ := cursor.Seek(id[:]); bytes.HasPrefix(k, id[:]); {
			share := parseShareKeyPrefix(k[len(id):])
			if !yield(share.Bytes()) {
				return
			}
			k = skipToNextShare(cursor, id, share)
		}
	}
}

// skipToNextShare moves a cursor of the bucket "contents" past the files that a share has with this ID, and returns its new key.
func skipToNextShare(contents *bbolt.Cursor, id content.ID, share Key) []byte {
	k, _ := contents.Next() // usually enough, and cheaper than Seek
	if bytes.HasPrefix(k, id[:]) && parseShareKeyPrefix(k[len(id):]) == share {
		k, _ = contents.Seek(contentKey(id, share+1, ""))
	}
	return k
}

// Files returns the fields of the result of SharesWith.
func (c *Catalog) Files(id content.ID) (first []File, shares []Record, err error) {
	h, err := c.SharesWith(id)
	return h.Files, h.Shares, err
}

// FilesByShortID is Files for the first content ID that begins with these hex digits.
func (c *Catalog) FilesByShortID(prefix string) ([]File, []Record, error) {
	var id content.ID
	lowest, err := hex.DecodeString(prefix + strings.Repeat("0", len(prefix)%2))
	if err != nil {
		return nil, nil, err
	}
	err = c.db.View(func(tx *bbolt.Tx) error {
		key, _ := tx.Bucket(bucketContents).Cursor().Seek(lowest)
		copy(id[:], key)
		return nil
	})
	if err != nil || !strings.HasPrefix(id.Hex(), prefix) {
		return nil, nil, err
	}
	return c.Files(id)
}

// AllFiles returns every file with a content, also in records that are being added or removed. It reads no share.
func (c *Catalog) AllFiles(id content.ID) ([]File, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (found []File, _ error) {
		all := tx.Bucket(bucketFiles)
		for k := range entriesWithPrefix(tx.Bucket(bucketContents), id[:]) {
			f, ok, err := loadIndexedFile(all, k)
			if err != nil {
				return nil, err
			}
			if ok {
				found = append(found, f)
			}
		}
		return found, nil
	})
}

// equalFilesAfter yields the files of the share of f that have its content and a later path.
func (c *Catalog) equalFilesAfter(f File) iter.Seq2[File, error] {
	return func(yield func(File, error) bool) {
		share := contentKey(f.ID, f.Share, "")
		for last := f; ; {
			next, err := queryInReadTx(c.db, func(tx *bbolt.Tx) (File, error) {
				cursor := tx.Bucket(bucketContents).Cursor()
				k, _ := cursor.Seek(contentKey(f.ID, f.Share, last.Path+"\x00"))
				return loadFirstFile(cursor, tx.Bucket(bucketFiles), k, share)
			})

			isLast := err == nil && next.Share == 0
			if isLast || !yield(next, err) || err != nil {
				return
			}
			last = next
		}
	}
}

// loadFirstFile returns the first file whose key in the bucket "contents" begins with prefix, or the zero value. The cursor is at k.
func loadFirstFile(contents *bbolt.Cursor, all *bbolt.Bucket, k, prefix []byte) (File, error) {
	for ; bytes.HasPrefix(k, prefix); k, _ = contents.Next() {
		if f, ok, err := loadIndexedFile(all, k); ok || err != nil {
			return f, err
		}
	}
	return File{}, nil
}

// loadIndexedFile returns the file for a key of the bucket "contents".
func loadIndexedFile(all *bbolt.Bucket, k []byte) (_ File, ok bool, _ error) {
	fileKey := k[len(content.ID{}):]
	v := all.Get(fileKey)
	if v == nil {
		return File{}, false, nil
	}
	f, err := decodeFile(fileKey, v)
	return f, err == nil, err
}

type liveShares struct {
	tx       *bbolt.Tx
	contents *bbolt.Cursor
	files    *bbolt.Bucket
	read     map[Key]*Record // the shares read so far; nil for a share that is not completely added
}

func (s *liveShares) get(key Key) (*Record, error) {
	if r, ok := s.read[key]; ok {
		return r, nil
	}
	r, ok, err := shares.getInTx(s.tx, key.Bytes())
	if err != nil {
		return nil, err
	}
	s.read[key] = nil
	if ok && (r.isComplete() || r.Stage == StageSynced) {
		s.read[key] = &r
	}
	return s.read[key], nil
}

func (s *liveShares) locateContent(id content.ID) (h Holders, _ error) {
	for k, _ := s.contents.Seek(id[:]); bytes.HasPrefix(k, id[:]); {
		f, err := loadFirstFile(s.contents, s.files, k, id[:])
		if err != nil || f.Share == 0 {
			return h, err
		}

		r, err := s.get(f.Share)
		if err != nil {
			return h, err
		}
		if r != nil {
			h.add(*r, f)
		}
		k = skipToNextShare(s.contents, id, f.Share)
	}
	return h, nil
}
