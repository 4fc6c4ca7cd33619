package catalog

import (
	"encoding/binary"
	"encoding/json"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// Files from the user's own sealed pin are private, but their originals have the same content IDs, and must stay as they are.
// So these files are restricted by their paths, and by their identities in case they are moved. Another file with the same
// content counts as a copy only if it is newer than the restore.

// SealedPin is the user's own pin from which files were restored.
type SealedPin struct {
	Name    names.Name   `json:"name"`
	Readers report.Scope `json:"readers"`
}

// Restored is the restriction of a restored file or directory.
type Restored struct {
	Scope report.Scope
	From  SealedPin
	since int64
}

// restrictionKeyOfFile has the parts of an identity that stay when a file is renamed, or its disk is mounted again.
func restrictionKeyOfFile(f disk.Identity) []byte {
	key := []byte("file")
	for _, part := range []uint64{f.Ino, uint64(f.Size), uint64(f.Mtime)} {
		key = binary.BigEndian.AppendUint64(key, part)
	}
	return key
}

// RestrictRestored records r for paths and files. A path that is restricted to some people for another reason keeps that record.
func (c *Catalog) RestrictRestored(r Restored, paths []string, files []disk.Identity) error {
	data, err := json.Marshal(storedScope{Scope: r.Scope, RestoredFrom: &r.From})
	if err != nil {
		return err
	}
	var keys [][]byte
	for _, path := range paths {
		keys = append(keys, restrictionKeyOfPath(path))
	}
	for _, f := range files {
		if f.Ino != 0 {
			keys = append(keys, restrictionKeyOfFile(f))
		}
	}
	return c.db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists(bucketRestricted)
		if err != nil {
			return err
		}
		for _, key := range keys {
			if namesPeople(b.Get(key)) {
				continue
			}
			if err := putEvictingRandom(b, key, data, restrictedMax); err != nil {
				return err
			}
		}
		return nil
	})
}

// namesPeople reports whether data is a record of Restrict that is not for everybody.
func namesPeople(data []byte) bool {
	var stored storedScope
	return json.Unmarshal(data, &stored) == nil && stored.To != "" && stored.RestoredFrom == nil
}

// RestoredAt returns nil unless the recorded scope of path is that of restored files.
func (c *Catalog) RestoredAt(path string) (*Restored, error) {
	return c.readRestored(restrictionKeyOfPath(path))
}

// RestoredFile returns nil unless this very file was restored.
func (c *Catalog) RestoredFile(f disk.Identity) (*Restored, error) {
	return c.readRestored(restrictionKeyOfFile(f))
}

func (c *Catalog) readRestored(key []byte) (*Restored, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (*Restored, error) {
		b := tx.Bucket(bucketRestricted)
		if b == nil || b.Get(key) == nil {
			return nil, nil
		}
		var stored storedScope
		if err := json.Unmarshal(b.Get(key), &stored); err != nil || stored.RestoredFrom == nil {
			return nil, err
		}
		return &Restored{stored.Scope, *stored.RestoredFrom, stored.Since}, nil
	})
}

// UnrestrictRestored deletes the record that RestoredFile has found.
func (c *Catalog) UnrestrictRestored(f disk.Identity) error {
	return c.db.Update(func(tx *bbolt.Tx) error {
		return deleteFromBoundedBucket(tx.Bucket(bucketRestricted), restrictionKeyOfFile(f))
	})
}

func restrictionKeyOfCopies(id content.ID) []byte { return append([]byte("copy"), id[:]...) }

// RestrictLaterCopies records r for the files with these contents whose ctime is since or later. An earlier record stays.
func (c *Catalog) RestrictLaterCopies(r Restored, ids []content.ID, since int64) error {
	data, err := json.Marshal(storedScope{Scope: r.Scope, RestoredFrom: &r.From, Since: since})
	if err != nil {
		return err
	}
	return c.db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists(bucketRestricted)
		if err != nil {
			return err
		}
		for _, id := range ids {
			key := restrictionKeyOfCopies(id)
			if b.Get(key) != nil {
				continue
			}
			if err := putEvictingRandom(b, key, data, restrictedMax); err != nil {
				return err
			}
		}
		return nil
	})
}

// RestoredCopy returns nil unless a file with this content was restored before f was written.
func (c *Catalog) RestoredCopy(f disk.Identity, id content.ID) (*Restored, error) {
	r, err := c.readRestored(restrictionKeyOfCopies(id))
	if r == nil || max(f.Ctime, f.Mtime) < r.since {
		return nil, err
	}
	return r, nil
}
