package catalog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"iter"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"go.etcd.io/bbolt"
)

func hasFile(tx *bbolt.Tx, id content.ID) bool {
	return hasKeyWithPrefix(tx.Bucket(bucketContents), id[:])
}

// hasExactlyOneFile reports whether the catalog has exactly one file with this content ID.
func hasExactlyOneFile(tx *bbolt.Tx, id content.ID) bool {
	return countKeys(tx.Bucket(bucketContents).Cursor(), id[:], 2) == 1
}

// Has reports whether any share contains a file with this content ID, including shares that are still being
// added or removed. Dormant records do not count.
func (c *Catalog) Has(id content.ID) (bool, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (bool, error) {
		for key := range keysOfHolders(tx, id) {
			if !isDormant(tx, key) {
				return true, nil
			}
		}
		return false, nil
	})
}

// ErrOutboardGone is returned if the recorded outboard (hash tree) of a file was removed in the meantime,
// together with the share that had it. The caller must hash the file again.
var ErrOutboardGone = errors.New("removed while it was being added again")

// PutFiles records files of a share that is being added. If an outboard is neither given nor recorded, it
// returns ErrOutboardGone and records no file.
func (c *Catalog) PutFiles(key Key, files []HashedFile) error {
	return c.db.Update(func(tx *bbolt.Tx) error { return putFiles(tx, key, files) })
}

func putFiles(tx *bbolt.Tx, key Key, files []HashedFile) error {
	for _, f := range files {
		if err := putFile(tx, key, f); err != nil {
			return err
		}
	}
	return nil
}

func putFile(tx *bbolt.Tx, key Key, f HashedFile) error {
	files := tx.Bucket(bucketFiles)
	files.FillPercent = 0.95 // new files are mostly at the end of the bucket, where half empty pages would never be filled
	if err := files.Put(append(key.Bytes(), f.Path...), f.Record.encode()); err != nil {
		return err
	}
	if err := tx.Bucket(bucketContents).Put(contentKey(f.Record.ID, key, f.Path), nil); err != nil {
		return err
	}
	if f.Watched && f.Record.Identity.Ino != 0 {
		if err := tx.Bucket(bucketInodes).Put(inodeKey(f.Record.Identity, key, f.Path), nil); err != nil {
			return err
		}
	}
	return putOutboard(tx, f)
}

// putOutboard records the outboard of a file. If f has none, the file must have a single chunk group or a
// recorded outboard.
func putOutboard(tx *bbolt.Tx, f HashedFile) error {
	if f.Outboard == nil {
		known := tx.Bucket(bucketOutboards).Get(outboardKey(f.Record.ID, 0)) != nil
		if !known && content.GroupCount(f.Record.Identity.Size) > 1 {
			return ErrOutboardGone
		}
		return nil
	}
	b := f.Outboard.Bytes()
	for seg := 0; len(b) > 0; seg++ {
		n := min(len(b), 32*content.SegmentGroups)
		if err := tx.Bucket(bucketOutboards).Put(outboardKey(f.Record.ID, seg), b[:n]); err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}

func contentKey(id content.ID, key Key, path string) []byte {
	return append(append(id[:], key.Bytes()...), path...)
}

func outboardKey(id content.ID, seg int) []byte {
	return binary.BigEndian.AppendUint32(id[:], uint32(seg))
}

// dropOutboardIfUnused deletes the outboard of a file, unless a share or the replica store still needs it.
func dropOutboardIfUnused(tx *bbolt.Tx, id content.ID) error {
	if hasFile(tx, id) || tx.Bucket(bucketStored).Get(id[:]) != nil {
		return nil
	}
	outboards := tx.Bucket(bucketOutboards)
	for seg := 0; outboards.Get(outboardKey(id, seg)) != nil; seg++ {
		if err := outboards.Delete(outboardKey(id, seg)); err != nil {
			return err
		}
	}
	return nil
}

// File returns the record of a file in a share. No share has the key 0.
func (c *Catalog) File(key Key, path string) (FileRecord, bool, error) {
	if key == 0 { // saves a transaction for each file of a new share
		return FileRecord{}, false, nil
	}
	f, ok, err := files.get(c.db, append(key.Bytes(), path...))
	return f.FileRecord, ok, err
}

// UpdateFile changes the record of a file, unless the file was removed or hashed again since the caller has read it.
func (c *Catalog) UpdateFile(f File) error { return c.UpdateFileIf(f, f.ID) }

// UpdateFileIf changes the record of a file if it still has this content ID.
func (c *Catalog) UpdateFileIf(f File, id content.ID) error {
	rot := findRot(f)
	return c.db.Update(func(tx *bbolt.Tx) error {
		k := append(f.Share.Bytes(), f.Path...)
		v := tx.Bucket(bucketFiles).Get(k)
		if v == nil {
			return nil
		}
		was, err := decodeFileRecord(v)
		if err != nil || was.ID != id {
			return err
		}
		return errors.Join(tx.Bucket(bucketFiles).Put(k, f.FileRecord.encode()), updateInodeIndex(tx, was.Identity, f), putRot(tx, rot))
	})
}

// ContentsOfShare calls fn with the content IDs and sizes of a share's files, including its listing, in the
// order of their paths.
func (c *Catalog) ContentsOfShare(key Key, fn func(id content.ID, size int64)) error {
	return c.db.View(func(tx *bbolt.Tx) error {
		for _, v := range entriesWithPrefix(tx.Bucket(bucketFiles), key.Bytes()) {
			f, err := decodeFileRecord(v)
			if err != nil {
				return err
			}
			fn(f.ID, f.Identity.Size)
		}
		return nil
	})
}

// OutboardRange returns the hashes (BLAKE3 chaining values of 32 bytes) of consecutive chunk groups. The
// result is nil if the catalog has no outboard for this ID.
func (c *Catalog) OutboardRange(id content.ID, first, count int64) ([]byte, error) {
	out := make([]byte, 0, 32*count)
	err := c.db.View(func(tx *bbolt.Tx) error {
		for count > 0 {
			v := tx.Bucket(bucketOutboards).Get(outboardKey(id, int(first/content.SegmentGroups)))
			from := 32 * (first % content.SegmentGroups)
			if int64(len(v)) <= from {
				out = nil
				return nil
			}
			n := min(count, int64(len(v))/32-first%content.SegmentGroups)
			out = append(out, v[from:from+32*n]...)
			first += n
			count -= n
		}
		return nil
	})
	return out, err
}

// Outboard returns the outboard of a file with more than one chunk group, or nil if the catalog does not have
// it.
func (c *Catalog) Outboard(id content.ID, size int64) (*content.Outboard, error) {
	b, err := c.OutboardRange(id, 0, content.GroupCount(size))
	if err != nil || b == nil {
		return nil, err
	}
	return content.ParseOutboard(size, b)
}

// FilesOfShare yields all files of a share, including the listing of a directory.
func (c *Catalog) FilesOfShare(key Key) iter.Seq2[File, error] { return c.FilesFrom(key, "") }

// FilesFrom is like FilesOfShare, but begins at a path.
func (c *Catalog) FilesFrom(key Key, path string) iter.Seq2[File, error] {
	return files.iterateRecords(c.db, key.Bytes(), append(key.Bytes(), path...), false)
}

// InodeRecordsMax limits the result of ByInode. Each share and path of a file has its own record.
const InodeRecordsMax = 16

func inodeKey(f disk.Identity, key Key, path string) []byte {
	b := binary.BigEndian.AppendUint64(nil, f.Dev)
	b = binary.BigEndian.AppendUint64(b, f.Ino)
	return append(append(b, key.Bytes()...), path...)
}

// updateInodeIndex replaces the recorded inode of f by its current one, if the share is watched.
func updateInodeIndex(tx *bbolt.Tx, was disk.Identity, f File) error {
	inodes := tx.Bucket(bucketInodes)
	old := inodeKey(was, f.Share, f.Path)
	if c, _ := inodes.Cursor().Seek(old); !bytes.Equal(c, old) {
		return nil // the share is not watched
	}
	if err := inodes.Delete(old); err != nil || f.Identity.Ino == 0 {
		return err
	}
	return inodes.Put(inodeKey(f.Identity, f.Share, f.Path), nil)
}

// Inode is the record of a watched file, with the time when its share was last scanned.
type Inode struct {
	File
	Root    string // path of the share
	Scanned time.Time
}

// ByInode returns the records of files that have the inode of f, in all completely added shares. If it returns InodeRecordsMax
// records, there may be more.
func (c *Catalog) ByInode(f disk.Identity) ([]Inode, error) {
	prefix := inodeKey(f, 0, "")[:16]
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (found []Inode, _ error) {
		cursor := tx.Bucket(bucketInodes).Cursor()
		for k, _ := cursor.Seek(prefix); bytes.HasPrefix(k, prefix) && len(found) < InodeRecordsMax; k, _ = cursor.Next() {
			v := tx.Bucket(bucketFiles).Get(k[16:])
			r, ok, err := shares.getInTx(tx, k[16:24])
			if err != nil {
				return nil, err
			}
			if v == nil || !ok || r.Stage != StageLive || r.Watch == nil {
				continue
			}
			file, err := decodeFileRecord(v)
			if err != nil {
				return nil, err
			}
			found = append(found, Inode{File{file, string(k[24:]), r.Key}, r.Path, time.Unix(0, r.Watch.Scanned)})
		}
		return found, nil
	})
}
