package catalog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"go.etcd.io/bbolt"
)

func clearDamage(tx *bbolt.Tx, id content.ID) error {
	return deletePrefix(tx.Bucket(bucketDamaged), id[:])
}

// damageMax limits the number of damaged chunk groups that are recorded for one file. A repair reads the whole file.
const damageMax = 256

// AddDamage records that a chunk group (256 KiB) of a file in the replica store is damaged.
func (rs Replicas) AddDamage(id content.ID, group int64) error {
	key := binary.BigEndian.AppendUint64(bytes.Clone(id[:]), uint64(group))
	known, err := queryInReadTx(rs.db, func(tx *bbolt.Tx) (bool, error) { return hasKeyWithPrefix(tx.Bucket(bucketDamaged), key), nil })
	if known || err != nil {
		return err // the damage is already recorded, so repeated requests of other peers cause no write
	}
	return rs.db.Update(func(tx *bbolt.Tx) error {
		if _, ok, err := stored.getInTx(tx, id[:]); !ok || err != nil {
			return err
		}
		damaged := tx.Bucket(bucketDamaged)
		if countKeys(damaged.Cursor(), id[:], damageMax) == damageMax {
			return nil
		}
		return damaged.Put(key, nil)
	})
}

// SetDamage records which chunk groups of a file in the replica store are damaged: all except those in the
// bitfield good. It replaces the earlier damage records of the file.
func (rs Replicas) SetDamage(id content.ID, good *bitfield.Bitfield) error {
	return rs.db.Update(func(tx *bbolt.Tx) error {
		if _, ok, err := stored.getInTx(tx, id[:]); !ok || err != nil {
			return err
		}
		if err := clearDamage(tx, id); err != nil {
			return err
		}
		n := 0
		for i := good.NextClear(0); i < good.Len() && n < damageMax; i = good.NextClear(i + 1) {
			key := binary.BigEndian.AppendUint64(bytes.Clone(id[:]), uint64(i))
			if err := tx.Bucket(bucketDamaged).Put(key, nil); err != nil {
				return err
			}
			n++
		}
		return nil
	})
}

func (rs Replicas) ClearDamage(id content.ID) error {
	return rs.db.Update(func(tx *bbolt.Tx) error { return clearDamage(tx, id) })
}

// DamageOf returns the numbers of the damaged chunk groups of a file in the replica store, in ascending
// order.
func (rs Replicas) DamageOf(id content.ID) ([]int64, error) {
	return queryInReadTx(rs.db, func(tx *bbolt.Tx) (groups []int64, _ error) {
		for k := range entriesWithPrefix(tx.Bucket(bucketDamaged), id[:]) {
			groups = append(groups, int64(binary.BigEndian.Uint64(k[32:])))
		}
		return groups, nil
	})
}

// Damaged returns the IDs of the damaged files in the replica store, in ascending order.
func (rs Replicas) Damaged() ([]content.ID, error) {
	return queryInReadTx(rs.db, func(tx *bbolt.Tx) (ids []content.ID, _ error) {
		cursor := tx.Bucket(bucketDamaged).Cursor()
		for k, _ := cursor.First(); len(k) == 40; {
			id := content.ID(k[:32])
			ids = append(ids, id)
			last := binary.BigEndian.AppendUint64(bytes.Clone(id[:]), 1<<64-1)
			k, _ = cursor.Seek(last)
			if bytes.Equal(k, last) {
				k, _ = cursor.Next()
			}
		}
		return ids, nil
	})
}

// IsDamaged reports whether a replica, given by its ID, contains one of the damaged files that the method
// Damaged has returned.
func (rs Replicas) IsDamaged(replica content.ID, kind names.Kind, damaged []content.ID) (bool, error) {
	if len(damaged) == 0 {
		return false, nil
	}
	if kind != names.KindDir {
		_, yes := slices.BinarySearchFunc(damaged, replica, compareIDs)
		return yes, nil
	}
	return queryInReadTx(rs.db, func(tx *bbolt.Tx) (bool, error) {
		// Both lists are sorted, so the shorter one decides the number of steps.
		cursor := tx.Bucket(bucketParts).Cursor()
		for rest := damaged; len(rest) > 0; {
			k, v := cursor.Seek(partKey(replica, rest[0]))
			if !bytes.HasPrefix(k, replica[:]) {
				break
			}
			p, err := decodePart(k, v)
			if err != nil {
				return false, asBadRecord(err)
			}

			next, isDamaged := slices.BinarySearchFunc(rest, p.ID, compareIDs)
			if isDamaged && p.There {
				return true, nil
			}
			if isDamaged {
				next++
			}
			rest = rest[next:]
		}
		return false, nil
	})
}

func compareIDs(a, b content.ID) int { return bytes.Compare(a[:], b[:]) }

// UpdateSavedFiles updates the file records of a share that was downloaded again to the same path. The new records are in
// files. If key is not 0, it identifies a temporary share with further new records, which UpdateSavedFiles removes at the
// end.
func (c *Catalog) UpdateSavedFiles(share, key Key, files []HashedFile) error {
	for f, err := range c.FilesOfShare(key) {
		if err != nil {
			return err
		}
		files = append(files, HashedFile{Path: f.Path, Record: f.FileRecord})
	}
	err := c.updateBatched(func(tx *bbolt.Tx) error {
		for _, f := range files {
			at := append(share.Bytes(), f.Path...)
			v := tx.Bucket(bucketFiles).Get(at)
			if v == nil {
				continue
			}
			was, err := decodeFileRecord(v)
			if err != nil || was.ID != f.Record.ID {
				continue
			}
			err = errors.Join(tx.Bucket(bucketFiles).Put(at, f.Record.encode()), updateInodeIndex(tx, was.Identity, File{f.Record, f.Path, share}))
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil || key == 0 {
		return err
	}
	return c.Remove(key)
}

// markFilesForReread marks the files of a share to be read again.
func (c *Catalog) markFilesForReread(key Key) error {
	var files []File
	flush := func() error {
		err := c.db.Update(func(tx *bbolt.Tx) error {
			for _, f := range files {
				f.Identity.Ctime = disk.CtimeDoubted
				if err := tx.Bucket(bucketFiles).Put(append(key.Bytes(), f.Path...), f.FileRecord.encode()); err != nil {
					return err
				}
			}
			return nil
		})
		files = files[:0]
		return err
	}
	for f, err := range c.FilesOfShare(key) {
		if err != nil {
			return err
		}
		files = append(files, f)
		if len(files) >= BatchMax {
			if err := flush(); err != nil {
				return err
			}
		}
	}
	return flush()
}
