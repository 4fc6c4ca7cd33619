package catalog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// Replicas is the part of the catalog for the replicas that this peer keeps for groups. It records the
// requested replicas, and the files in the store. See bucketReplicas for the buckets.
type Replicas struct{ db database }

func getUsedSpace(tx *bbolt.Tx) (Charge, error) {
	v := tx.Bucket(bucketStore).Get(keyUsed)
	if v == nil {
		return Charge{}, nil
	}
	if len(v) != 16 {
		return Charge{}, fmt.Errorf("catalog: the record of the used space has %d bytes", len(v))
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

func putReplicaRecord(tx *bbolt.Tx, id content.ID, r ReplicaRecord) error {
	return tx.Bucket(bucketReplicas).Put(id[:], r.encode())
}

func partKey(replica, id content.ID) []byte { return append(bytes.Clone(replica[:]), id[:]...) }

func (rs Replicas) Get(id content.ID) (ReplicaRecord, bool, error) {
	r, ok, err := replicas.get(rs.db, id[:])
	return r.ReplicaRecord, ok, err
}

func (rs Replicas) Put(id content.ID, r ReplicaRecord) error {
	return rs.db.Update(func(tx *bbolt.Tx) error { return putReplicaRecord(tx, id, r) })
}

// Replica is the record of a replica, with its content ID.
type Replica struct {
	ID content.ID
	ReplicaRecord
}

func decodeReplicaEntry(k, v []byte) (Replica, error) {
	r, err := decodeReplicaRecord(v)
	if err != nil || len(k) != 32 {
		return Replica{}, errors.Join(err, fmt.Errorf("catalog: replica %x", k))
	}
	return Replica{content.ID(k), r}, nil
}

// All yields the replicas in the order of their IDs.
func (rs Replicas) All() iter.Seq2[Replica, error] {
	return replicas.iterateRecords(rs.db, nil, nil, false)
}

// StoredFile is the record of a file in the replica store, with its content ID.
type StoredFile struct {
	ID content.ID
	StoredRecord
}

func decodeStoredEntry(k, v []byte) (StoredFile, error) {
	s, err := decodeStoredRecord(v)
	if err != nil || len(k) != 32 {
		return StoredFile{}, errors.Join(err, fmt.Errorf("catalog: stored content %x", k))
	}
	return StoredFile{content.ID(k), s}, nil
}

func (rs Replicas) GetStored(id content.ID) (StoredRecord, bool, error) {
	s, ok, err := stored.get(rs.db, id[:])
	return s.StoredRecord, ok, err
}

// HasContent reports whether a replica has the content. A released one may still be stored as the base of a patch.
func (rs Replicas) HasContent(id content.ID) (bool, error) {
	r, _, err := rs.GetStored(id)
	return r.Refs > 0, err
}

// AllStored yields the files in the replica store in the order of their IDs.
func (rs Replicas) AllStored() iter.Seq2[StoredFile, error] {
	return stored.iterateRecords(rs.db, nil, nil, false)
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
func (rs Replicas) PartsFrom(replica, from content.ID) iter.Seq2[Part, error] {
	return parts.iterateRecords(rs.db, replica[:], partKey(replica, from), false)
}

// AddParts adds files to a replica.
func (rs Replicas) AddParts(replica content.ID, parts []Part) error {
	return rs.db.Update(func(tx *bbolt.Tx) error {
		r, ok, err := replicas.getInTx(tx, replica[:])
		if err != nil || !ok {
			return errors.Join(err, errors.New("catalog: no such replica"))
		}
		for _, p := range parts {
			if _, err := addFileToReplica(tx, replica, &r.ReplicaRecord, p); err != nil {
				return err
			}
		}
		return putReplicaRecord(tx, replica, r.ReplicaRecord)
	})
}

// addFileToReplica adds a file to the replica r, and reports whether the file is already in the store.
func addFileToReplica(tx *bbolt.Tx, replica content.ID, r *ReplicaRecord, p Part) (inStore bool, err error) {
	key := partKey(replica, p.ID)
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
func (rs Replicas) PutStored(replica content.ID, files []HashedFile, change func(*ReplicaRecord)) (used Charge, err error) {
	err = rs.db.Update(func(tx *bbolt.Tx) error {
		r, ok, err := replicas.getInTx(tx, replica[:])
		if err != nil || !ok {
			return errors.Join(err, errors.New("catalog: no such replica"))
		}
		for _, f := range files {
			added, err := putStoredFile(tx, f)
			if err != nil {
				return err
			}
			used = used.Plus(added)
			if _, err := addFileToReplica(tx, replica, &r.ReplicaRecord, Part{f.Record.ID, PartRecord{Size: f.Record.Identity.Size}}); err != nil {
				return err
			}
		}
		change(&r.ReplicaRecord)
		return errors.Join(putReplicaRecord(tx, replica, r.ReplicaRecord), addUsedSpace(tx, used))
	})
	return used, err
}

// putStoredFile records a file in the store, if it is new. The caller must then add it to a replica.
func putStoredFile(tx *bbolt.Tx, f HashedFile) (Charge, error) {
	id := f.Record.ID
	size := f.Record.Identity.Size
	if _, known, err := stored.getInTx(tx, id[:]); known || err != nil {
		return Charge{}, err
	}
	if err := putOutboard(tx, f); err != nil {
		return Charge{}, err
	}
	return ChargeOf(size), tx.Bucket(bucketStored).Put(id[:], StoredRecord{Size: size}.encode())
}

// StoresAny reports whether the replica store has a file.
func (rs Replicas) StoresAny() (bool, error) {
	return queryInReadTx(rs.db, func(tx *bbolt.Tx) (bool, error) { return countKeys(tx.Bucket(bucketStored).Cursor(), nil, 1) > 0, nil })
}

// RemoveParts removes up to BatchMax files from a replica. It returns the files that no replica needs any
// more, their total size, and whether the replica still has files. Call Forget or ForgetRemoved when the files
// are deleted. If only is not zero, RemoveParts removes no other file.
func (rs Replicas) RemoveParts(replica, only content.ID) (gone []content.ID, freed Charge, more bool, err error) {
	prefix := replica[:]
	if !only.IsZero() {
		prefix = partKey(replica, only)
	}
	err = rs.db.Update(func(tx *bbolt.Tx) error {
		parts := tx.Bucket(bucketParts)
		var keys [][]byte
		for k, v := range entriesWithPrefix(parts, prefix) {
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
				gone = append(gone, id)
				freed = freed.Plus(ChargeOf(p.Size))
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
// this file, unrefStoredFile removes the record of the file, or marks a file in a chain as doubtful.
func unrefStoredFile(tx *bbolt.Tx, id content.ID) (isRemoved bool, err error) {
	s, ok, err := stored.getInTx(tx, id[:])
	if err != nil || !ok {
		return false, err
	}
	s.Refs--
	if s.Refs > 0 {
		return false, putStoredRecord(tx, s)
	}
	if s.IsInChain() {
		return false, errors.Join(putStoredRecord(tx, s), markDoubtful(tx, s.Name()))
	}
	return true, deleteStoredRecord(tx, id)
}

func deleteStoredRecord(tx *bbolt.Tx, id content.ID) error {
	if err := errors.Join(tx.Bucket(bucketStored).Delete(id[:]), clearDamage(tx, id)); err != nil {
		return err
	}
	return dropOutboardIfUnused(tx, id)
}

// Forget deletes the record of a replica that has no files any more, and records that the removed files were
// deleted.
func (rs Replicas) Forget(id content.ID, removed []content.ID) error {
	return rs.db.Update(func(tx *bbolt.Tx) error {
		return errors.Join(clearRemovalMarks(tx, removed), tx.Bucket(bucketReplicas).Delete(id[:]))
	})
}

func (rs Replicas) UsedSpace() (Charge, error) { return queryInReadTx(rs.db, getUsedSpace) }

func (rs Replicas) Parts(replica content.ID) iter.Seq2[Part, error] {
	return rs.PartsFrom(replica, content.ID{})
}

// StoresPrefix reports whether the store has a file whose content ID begins with prefix.
func (rs Replicas) StoresPrefix(prefix []byte) (bool, error) {
	return queryInReadTx(rs.db, func(tx *bbolt.Tx) (bool, error) {
		return hasKeyWithPrefix(tx.Bucket(bucketStored), prefix), nil
	})
}

// SetVerified records the time at which a replica was verified, if the replica is still complete.
func (rs Replicas) SetVerified(id content.ID, at time.Time) error {
	return rs.db.Update(func(tx *bbolt.Tx) error {
		r, ok, err := replicas.getInTx(tx, id[:])
		if err != nil || !ok || r.Stage != ReplicaComplete {
			return err
		}
		r.Verified = at.UnixNano()
		return putReplicaRecord(tx, id, r.ReplicaRecord)
	})
}

// ReplaceOutboard replaces the damaged outboard (hash tree) of a file, if the file is still in the store.
func (rs Replicas) ReplaceOutboard(id content.ID, o *content.Outboard) error {
	return rs.db.Update(func(tx *bbolt.Tx) error {
		if _, ok, err := stored.getInTx(tx, id[:]); err != nil || !ok {
			return err
		}
		return putOutboard(tx, HashedFile{Record: FileRecord{ID: id, Identity: disk.Identity{Size: o.Size()}}, Outboard: o})
	})
}
