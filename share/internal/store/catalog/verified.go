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

// ForgetVerifiedFile deletes the proof that PutSavedFile has stored.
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

// FindVerifiedContent returns the content of the single file at path, which now has this identity. It is zero unless the file is
// unchanged since it was verified.
func (c *Catalog) FindVerifiedContent(path string, now disk.Identity) content.ID {
	f, ok := c.readVerifiedFile(path)
	if !ok {
		return content.ID{}
	}

	rotten, err := c.ListRotten()
	if err != nil || !rotten.Trusts(f.Identity, now) {
		return content.ID{}
	}
	return f.ID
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
	return now.IsProof() && was.SameVersion(now) && !r.Has(now)
}

// Has reports whether the file with this identity was found damaged.
func (r Rotten) Has(now disk.Identity) bool { return r[newRottenKey(now)] }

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
