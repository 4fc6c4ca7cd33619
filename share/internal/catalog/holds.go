package catalog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// Holds is the part of the catalog for the replicas that this peer keeps for groups (holds). It records the
// requested replicas, and the files in the store. See bucketHolds for the buckets.
type Holds struct{ db database }

func getUsedSpace(tx *bbolt.Tx) (Charge, error) {
	v := tx.Bucket(bucketStore).Get(keyUsed)
	if v == nil {
		return Charge{}, nil
	}
	if len(v) != 16 {
		return Charge{}, fmt.Errorf("catalog: %d bytes say what the store takes", len(v))
	}
	return Charge{int64(binary.BigEndian.Uint64(v)), int64(binary.BigEndian.Uint64(v[8:]))}, nil
}

func addUsedSpace(tx *bbolt.Tx, c Charge) error {
	used, err := getUsedSpace(tx)
	if err != nil {
		return err
	}
	used = used.Plus(c)
	v := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(used.Bytes)), uint64(used.Cost))
	return tx.Bucket(bucketStore).Put(keyUsed, v)
}

func putReplicaRecord(tx *bbolt.Tx, id content.ID, r HoldRecord) error {
	return tx.Bucket(bucketHolds).Put(id[:], r.encode())
}

func partKey(hold, id content.ID) []byte { return append(bytes.Clone(hold[:]), id[:]...) }

func (h Holds) Get(id content.ID) (HoldRecord, bool, error) {
	r, ok, err := holds.get(h.db, id[:])
	return r.HoldRecord, ok, err
}

func (h Holds) Put(id content.ID, r HoldRecord) error {
	return h.db.Update(func(tx *bbolt.Tx) error { return putReplicaRecord(tx, id, r) })
}

// Hold is the record of a replica, with its content ID.
type Hold struct {
	ID content.ID
	HoldRecord
}

func decodeReplicaEntry(k, v []byte) (Hold, error) {
	r, err := decodeHoldRecord(v)
	if err != nil || len(k) != 32 {
		return Hold{}, errors.Join(err, fmt.Errorf("catalog: hold %x", k))
	}
	return Hold{content.ID(k), r}, nil
}

// All yields the replicas in the order of their IDs.
func (h Holds) All() iter.Seq2[Hold, error] { return holds.iterateRecords(h.db, nil, nil, false) }

// Stored is the record of a file in the replica store, with its content ID.
type Stored struct {
	ID content.ID
	StoredRecord
}

func decodeStoredEntry(k, v []byte) (Stored, error) {
	s, err := decodeStoredRecord(v)
	if err != nil || len(k) != 32 {
		return Stored{}, errors.Join(err, fmt.Errorf("catalog: stored content %x", k))
	}
	return Stored{content.ID(k), s}, nil
}

func (h Holds) Stored(id content.ID) (StoredRecord, bool, error) {
	s, ok, err := stored.get(h.db, id[:])
	return s.StoredRecord, ok, err
}

// AllStored yields the files in the replica store in the order of their IDs.
func (h Holds) AllStored() iter.Seq2[Stored, error] {
	return stored.iterateRecords(h.db, nil, nil, false)
}

// Part is the record of one file of a replica, with its content ID.
type Part struct {
	ID content.ID
	PartRecord
}

func decodePart(k, v []byte) (Part, error) {
	p, err := decodePartRecord(v)
	if err != nil || len(k) != 64 {
		return Part{}, errors.Join(err, fmt.Errorf("catalog: part %x", k))
	}
	return Part{content.ID(k[32:]), p}, nil
}

// PartsFrom yields the files of a replica in the order of their IDs, and skips IDs below the given one.
func (h Holds) PartsFrom(hold, from content.ID) iter.Seq2[Part, error] {
	return parts.iterateRecords(h.db, hold[:], partKey(hold, from), false)
}

// AddParts adds files to a replica.
func (h Holds) AddParts(hold content.ID, parts []Part) error {
	return h.db.Update(func(tx *bbolt.Tx) error {
		r, ok, err := holds.getInTx(tx, hold[:])
		if err != nil || !ok {
			return errors.Join(err, errors.New("catalog: no such hold"))
		}
		for _, p := range parts {
			if _, err := addFileToReplica(tx, hold, &r.HoldRecord, p); err != nil {
				return err
			}
		}
		return putReplicaRecord(tx, hold, r.HoldRecord)
	})
}

// addFileToReplica adds a file to the replica r, and reports whether the file is already in the store.
func addFileToReplica(tx *bbolt.Tx, hold content.ID, r *HoldRecord, p Part) (inStore bool, err error) {
	key := partKey(hold, p.ID)
	known, ok, err := parts.getInTx(tx, key)
	if ok && known.Size != p.Size {
		err = report.ErrSizeInListing
	}
	if err != nil || known.There {
		return true, err
	}
	s, inStore, err := stored.getInTx(tx, p.ID[:])
	if err != nil {
		return false, err
	}
	if inStore {
		if s.Size != p.Size {
			return false, report.ErrSizeInListing
		}
		s.Refs++
		r.Bytes += p.Size
		err = tx.Bucket(bucketStored).Put(p.ID[:], s.encode())
	}
	return inStore, errors.Join(err, tx.Bucket(bucketParts).Put(key, PartRecord{inStore, p.Size}.encode()))
}

// PutStored records files that were moved to the store, and adds them to a replica. It calls the function
// change to update the record of the replica. PutStored returns the total size of the files that were not in
// the store before.
func (h Holds) PutStored(hold content.ID, files []HashedFile, change func(*HoldRecord)) (used Charge, err error) {
	err = h.db.Update(func(tx *bbolt.Tx) error {
		r, ok, err := holds.getInTx(tx, hold[:])
		if err != nil || !ok {
			return errors.Join(err, errors.New("catalog: no such hold"))
		}
		for _, f := range files {
			added, err := putStoredFile(tx, f)
			if err != nil {
				return err
			}
			used = used.Plus(added)
			if _, err := addFileToReplica(tx, hold, &r.HoldRecord, Part{f.Record.ID, PartRecord{Size: f.Record.Identity.Size}}); err != nil {
				return err
			}
		}
		change(&r.HoldRecord)
		return errors.Join(putReplicaRecord(tx, hold, r.HoldRecord), addUsedSpace(tx, used))
	})
	return used, err
}

// putStoredFile records a file in the store, if it is new. The caller must then add it to a replica.
func putStoredFile(tx *bbolt.Tx, f HashedFile) (Charge, error) {
	id, size := f.Record.ID, f.Record.Identity.Size
	if _, known, err := stored.getInTx(tx, id[:]); known || err != nil {
		return Charge{}, err
	}
	if err := putOutboard(tx, f); err != nil {
		return Charge{}, err
	}
	return ChargeOf(size), tx.Bucket(bucketStored).Put(id[:], StoredRecord{Size: size}.encode())
}

// RemoveParts removes up to BatchMax files from a replica. It returns the files that no replica needs any
// more, their total size, and whether the replica still has files. Call Forget or ForgetRemoved when the files
// are deleted.
func (h Holds) RemoveParts(hold content.ID) (gone []content.ID, freed Charge, more bool, err error) {
	err = h.db.Update(func(tx *bbolt.Tx) error {
		parts := tx.Bucket(bucketParts)
		var keys [][]byte
		for k, v := range entriesWithPrefix(parts, hold[:]) {
			if len(keys) == BatchMax {
				more = true
				break
			}
			p, err := decodePartRecord(v)
			if err != nil {
				return err
			}
			keys = append(keys, bytes.Clone(k))
			if !p.There {
				continue
			}
			id := content.ID(k[32:])
			last, err := unrefStoredFile(tx, id)
			if err != nil {
				return err
			}
			if last {
				gone, freed = append(gone, id), freed.Plus(ChargeOf(p.Size))
			}
		}
		if err := deleteKeys(parts, keys); err != nil {
			return err
		}
		return errors.Join(markFilesRemoved(tx, gone), addUsedSpace(tx, Charge{}.Minus(freed)))
	})
	return gone, freed, more, err
}

// unrefStoredFile records that a replica no longer needs a file in the store. If it was the last replica with
// this file, unrefStoredFile removes the record of the file.
func unrefStoredFile(tx *bbolt.Tx, id content.ID) (wasLastRef bool, err error) {
	s, ok, err := stored.getInTx(tx, id[:])
	if err != nil || !ok {
		return false, err
	}
	if s.Refs--; s.Refs > 0 {
		return false, tx.Bucket(bucketStored).Put(id[:], s.encode())
	}
	if err := errors.Join(tx.Bucket(bucketStored).Delete(id[:]), clearDamage(tx, id)); err != nil {
		return true, err
	}
	return true, dropOutboardIfUnused(tx, id)
}

// Forget deletes the record of a replica that has no files any more, and records that the removed files were
// deleted.
func (h Holds) Forget(id content.ID, removed []content.ID) error {
	return h.db.Update(func(tx *bbolt.Tx) error {
		return errors.Join(clearRemovalMarks(tx, removed), tx.Bucket(bucketHolds).Delete(id[:]))
	})
}

func (h Holds) Used() (Charge, error) { return queryInReadTx(h.db, getUsedSpace) }

func (h Holds) Parts(hold content.ID) iter.Seq2[Part, error] { return h.PartsFrom(hold, content.ID{}) }

// StoresPrefix reports whether the store has a file whose content ID begins with prefix.
func (h Holds) StoresPrefix(prefix []byte) (bool, error) {
	return queryInReadTx(h.db, func(tx *bbolt.Tx) (bool, error) {
		return hasKeyWithPrefix(tx.Bucket(bucketStored), prefix), nil
	})
}

// SetVerified records the time at which a replica was verified, if the replica is still complete.
func (h Holds) SetVerified(id content.ID, at time.Time) error {
	return h.db.Update(func(tx *bbolt.Tx) error {
		r, ok, err := holds.getInTx(tx, id[:])
		if err != nil || !ok || r.Stage != HoldWhole {
			return err
		}
		r.Verified = at.UnixNano()
		return putReplicaRecord(tx, id, r.HoldRecord)
	})
}

// ReplaceOutboard replaces the damaged outboard (hash tree) of a file, if the file is still in the store.
func (h Holds) ReplaceOutboard(id content.ID, o *content.Outboard) error {
	return h.db.Update(func(tx *bbolt.Tx) error {
		if _, ok, err := stored.getInTx(tx, id[:]); err != nil || !ok {
			return err
		}
		return putOutboard(tx, HashedFile{Record: FileRecord{ID: id, Identity: disk.Identity{Size: o.Size()}}, Outboard: o})
	})
}

// heldNameMax is the limit for HeldFor.Name, in bytes.
const heldNameMax = 512

// bucketHeldFor has the owners for which this peer keeps each replica. An owner is the ID of a group. For the
// other fields see report.HeldFor:
//
//	heldfor  content ID(32) owner(32) → version(1) since(8), Unix seconds, stamp(32) name
var bucketHeldFor = []byte("heldfor")

const heldForVersion = 1

func heldForKey(h report.HeldFor) []byte { return partKey(h.ID, h.Owner) }

func encodeHeldFor(h report.HeldFor) []byte {
	b := binary.BigEndian.AppendUint64([]byte{heldForVersion}, uint64(h.Since.Unix()))
	b = append(b, h.Stamp[:]...)
	return append(b, h.Name[:min(len(h.Name), heldNameMax)]...)
}

func decodeHeldFor(k, v []byte) (report.HeldFor, error) {
	if len(k) != 64 || len(v) < 41 || v[0] != heldForVersion {
		return report.HeldFor{}, fmt.Errorf("catalog: %x says for whom %x is held", v, k)
	}
	return report.HeldFor{ID: content.ID(k[:32]), Owner: [32]byte(k[32:]), Stamp: [32]byte(v[9:41]), Name: string(v[41:]),
		Since: time.Unix(int64(binary.BigEndian.Uint64(v[1:])), 0).UTC()}, nil
}

func (h Holds) SetHeldFor(put, drop []report.HeldFor) error {
	return h.db.Update(func(tx *bbolt.Tx) error {
		b := tx.Bucket(bucketHeldFor)
		for _, one := range put {
			if err := b.Put(heldForKey(one), encodeHeldFor(one)); err != nil {
				return err
			}
		}
		for _, one := range drop {
			if err := b.Delete(heldForKey(one)); err != nil {
				return err
			}
		}
		return nil
	})
}

// HeldFor yields a record for each replica and each owner that needs it, in the order of content IDs.
func (h Holds) HeldFor() iter.Seq2[report.HeldFor, error] {
	return heldFor.iterateRecords(h.db, nil, nil, false)
}

// ForgetHeldFor deletes the records of all owners of a replica.
func (h Holds) ForgetHeldFor(id content.ID) error {
	return h.db.Update(func(tx *bbolt.Tx) error { return deletePrefix(tx.Bucket(bucketHeldFor), id[:]) })
}

// GroupCheck verifies chunk groups (256 KiB) of one file against their hashes in the catalog. It is not safe
// for concurrent use.
//
// Each chunk group is verified before it is sent. This takes 64 µs, while encrypting, sending and verifying
// the group at the other peer takes 1 ms.
type GroupCheck struct {
	ID   content.ID
	Size int64

	catalog *Catalog
	values  []byte // hashes (chaining values) of the chunk groups in one segment of the hash tree
	segment int64  // number of the segment whose hashes are in the field values; -1: none was read yet
}

// NewGroupCheck returns a GroupCheck for a file in a share or in the replica store.
func (c *Catalog) NewGroupCheck(id content.ID, size int64) GroupCheck {
	return GroupCheck{ID: id, Size: size, catalog: c, segment: -1}
}

var ErrNoOutboard = errors.New("its outboard is missing")

// Matches reports whether data is the chunk group with this index. nil data, which could not be read, matches
// nothing.
func (g *GroupCheck) Matches(index int64, data []byte) (bool, error) {
	if content.GroupCount(g.Size) == 1 {
		return content.VerifyData(g.ID, data) == nil, nil
	}
	if data == nil {
		return false, nil
	}
	if seg := index / content.SegmentGroups; seg != g.segment {
		span := content.SegmentSpan(g.Size, seg)
		values, err := g.catalog.OutboardRange(g.ID, span.First, span.Count)
		if err == nil && values == nil {
			err = fmt.Errorf("%s: %w", g.ID, ErrNoOutboard)
		}
		if err != nil {
			return false, err
		}
		g.values, g.segment = values, seg
	}
	want := g.values[32*(index%content.SegmentGroups):][:32]
	cv := content.GroupCV(data, index)
	return bytes.Equal(cv[:], want), nil
}
