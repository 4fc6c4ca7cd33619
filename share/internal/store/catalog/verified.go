package catalog

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"path/filepath"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"go.etcd.io/bbolt"
)

// A download does not read a file again that is unchanged since it was verified. Each bucket is created when it is first written.
//
//	verified  SHA-256(path)(32)  → FileRecord of a single file
//	rotten    inode(8) ctime(8)  → nothing
var (
	bucketVerified = []byte("verified")
	bucketRotten   = []byte("rotten")
)

// NotesOf returns the directory for what package saving notes about the saved directory at path. It is deleted with the record.
func (c *Catalog) NotesOf(path string) string {
	return filepath.Join(filepath.Dir(c.db.Path()), "saved", hex.EncodeToString(hashPath(path)[:16]))
}

// PutVerifiedFile records that the single file at path is on the disk with a content. If isWritten is true, it also does what
// PutSavedFile does.
func (c *Catalog) PutVerifiedFile(path string, f FileRecord, isWritten bool) error {
	records := []hashedRecord{{bucketVerified, f.encode()}}
	if isWritten {
		records = append(records, hashedRecord{bucketFetched, f.ID[:]})
	}
	return c.putByHash(path, nil, records...)
}

// ForgetVerifiedFile deletes the record of PutVerifiedFile.
func (c *Catalog) ForgetVerifiedFile(path string) error {
	if _, ok := c.readVerifiedFile(path); !ok {
		return nil
	}
	return c.putByHash(path, nil, hashedRecord{bucketVerified, FileRecord{}.encode()})
}

func (c *Catalog) readVerifiedFile(path string) (FileRecord, bool) {
	f, err := queryInReadTx(c.db, func(tx *bbolt.Tx) (FileRecord, error) {
		if value := c.getByHash(tx, bucketVerified, path); value != nil {
			return decodeFileRecord(value)
		}
		return FileRecord{}, nil
	})
	return f, err == nil && !f.ID.IsZero()
}

// IsVerifiedFile reports whether the single file at path, which now has this identity, is unchanged since it had the content id.
func (c *Catalog) IsVerifiedFile(path string, id content.ID, now disk.Identity) bool {
	f, ok := c.readVerifiedFile(path)
	if !ok || f.ID != id {
		return false
	}
	rotten, err := c.ListRotten()
	return err == nil && rotten.Trusts(f.Identity, now)
}

// CanRecordUnread reports whether a share can get a file without its outboard, because the catalog has that, or it needs none.
func (c *Catalog) CanRecordUnread(id content.ID, size int64) bool {
	if size <= content.GroupSize {
		return true
	}
	first, err := c.OutboardRange(id, 0, 1)
	return err == nil && first != nil
}

// Rotten has the files that were found damaged although their times have not changed.
type Rotten map[rottenKey]bool

type rottenKey [16]byte

func newRottenKey(f disk.Identity) (k rottenKey) {
	binary.BigEndian.PutUint64(k[:], f.Ino)
	binary.BigEndian.PutUint64(k[8:], uint64(f.Ctime))
	return k
}

// Trusts reports whether a file still has the content that it had with the identity was.
func (r Rotten) Trusts(was, now disk.Identity) bool {
	return now.IsProof() && was.SameVersion(now) && !r[newRottenKey(now)]
}

func (c *Catalog) ListRotten() (Rotten, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (Rotten, error) {
		b := tx.Bucket(bucketRotten)
		if b == nil {
			return nil, nil
		}

		all := Rotten{}
		return all, b.ForEach(func(k, _ []byte) error {
			if len(k) != len(rottenKey{}) {
				return asBadRecord(errors.New("a key of a damaged file has a wrong length"))
			}
			all[rottenKey(k)] = true
			return nil
		})
	})
}

// findRot returns the key of a modified file whose size and time do not show that, or nil.
func findRot(f File) []byte {
	if !f.Modified {
		return nil
	}
	now, err := disk.Identify(f.Path)
	if err != nil || now.Size != f.Identity.Size || now.Mtime != f.Identity.Mtime {
		return nil
	}
	key := newRottenKey(now)
	return key[:]
}

func putRot(tx *bbolt.Tx, key []byte) error {
	if key == nil {
		return nil
	}
	b, err := tx.CreateBucketIfNotExists(bucketRotten)
	if err != nil {
		return err
	}
	return b.Put(key, []byte{})
}
