package catalog

import (
	"errors"
	"iter"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"go.etcd.io/bbolt"
)

// Files that were found in the store without a record are recorded as replicas, because they may be the last copies. Each file
// becomes a separate replica, with ReplicaRecord.Files set to 0. MergeRecovered removes this replica again if a directory also
// contains the file, and no group or call of Library.Hold needs the separate replica.

// Recover records verified files of the store, each as a replica. It skips a file that has a record, or whose replica is a
// share, a directory, or being removed. It returns the IDs and the total size of the files that it has recorded.
func (rs Replicas) Recover(files []HashedFile, now time.Time) (recorded []content.ID, used Charge, err error) {
	err = rs.db.Update(func(tx *bbolt.Tx) error {
		for _, f := range files {
			r, free, err := checkRecoverable(tx, f.Record.ID)
			if err != nil {
				return err
			}
			if !free || r.Kind == names.KindDir {
				continue
			}
			r = ReplicaRecord{Stage: ReplicaComplete, Kind: names.KindFile, Size: f.Record.Identity.Size, Verified: now.UnixNano()}
			added, err := putRecoveredReplica(tx, f, &r)
			if err != nil {
				return err
			}
			recorded = append(recorded, f.Record.ID)
			used = used.Plus(added)
		}
		return addUsedSpace(tx, used)
	})
	return recorded, used, err
}

// RecoverDir records the verified listing of a directory, and the directory as a replica. It does nothing and
// returns false if one of the files is not in the store. It uses a single transaction, so that a crash never
// leaves an incomplete replica, which could be deleted.
func (rs Replicas) RecoverDir(list HashedFile, entries iter.Seq2[names.Entry, error], now time.Time) (done bool, used Charge, err error) {
	missing := errors.New("a file of the folder is missing")
	err = rs.db.Update(func(tx *bbolt.Tx) error {
		id := list.Record.ID
		r, free, err := checkRecoverable(tx, id)
		if err != nil || !free {
			return errors.Join(err, missing)
		}
		r = ReplicaRecord{Stage: ReplicaComplete, Kind: names.KindDir, Bytes: r.Bytes, Verified: now.UnixNano()}
		used, err = putRecoveredReplica(tx, list, &r)
		if err != nil {
			return err
		}
		for e, err := range entries {
			if err != nil {
				return err
			}
			if e.Kind != names.KindFile {
				continue
			}
			if there, err := addFileToReplica(tx, id, &r, Part{e.ID, PartRecord{Size: e.Size}}); err != nil || !there {
				return errors.Join(err, missing)
			}
			r.Size += e.Size
			r.Files++
		}
		return errors.Join(putReplicaRecord(tx, id, r), addUsedSpace(tx, used))
	})
	if errors.Is(err, missing) {
		return false, Charge{}, nil
	}
	return err == nil, used, err
}

// checkRecoverable reports whether a file without a record can become a replica. It also returns the record of an
// incomplete replica with this ID.
func checkRecoverable(tx *bbolt.Tx, id content.ID) (r ReplicaRecord, recoverable bool, err error) {
	if _, there, err := stored.getInTx(tx, id[:]); there || err != nil {
		return r, false, err
	}
	if getOptional(tx, bucketRemoved, id[:]) != nil {
		return r, false, nil
	}
	replica, _, err := replicas.getInTx(tx, id[:])
	return replica.ReplicaRecord, !replica.Adopted && replica.Stage != ReplicaDropping, err
}

// putRecoveredReplica records a file, and the replica with the same ID.
func putRecoveredReplica(tx *bbolt.Tx, f HashedFile, r *ReplicaRecord) (used Charge, err error) {
	used, err = putStoredFile(tx, f)
	if err != nil {
		return used, err
	}
	if _, err := addFileToReplica(tx, f.Record.ID, r, Part{f.Record.ID, PartRecord{Size: f.Record.Identity.Size}}); err != nil {
		return used, err
	}
	return used, putReplicaRecord(tx, f.Record.ID, *r)
}

// IsRecovered reports whether Recover has made the replica, and no call of Library.Hold has asked for it since.
func (r ReplicaRecord) IsRecovered() bool {
	return r.Stage == ReplicaComplete && r.Kind == names.KindFile && !r.Adopted && r.Files == 0
}

// MergeRecovered removes each of the given replicas that meets three conditions: Recover has made it, no group needs it, and
// another replica contains the same file. It returns the number of removed replicas.
func (rs Replicas) MergeRecovered(ids []content.ID) (merged int64, err error) {
	err = rs.db.Update(func(tx *bbolt.Tx) error {
		for _, id := range ids {
			r, ok, err := replicas.getInTx(tx, id[:])
			if err != nil {
				return err
			}
			s, _, err := stored.getInTx(tx, id[:])
			if err != nil {
				return err
			}
			if !ok || !r.IsRecovered() || s.Refs < 2 || hasKeyWithPrefix(tx.Bucket(bucketOwners), id[:]) {
				continue
			}
			s.Refs--
			merged++
			if err := errors.Join(tx.Bucket(bucketStored).Put(id[:], s.encode()),
				tx.Bucket(bucketParts).Delete(partKey(id, id)), tx.Bucket(bucketReplicas).Delete(id[:])); err != nil {
				return err
			}
		}
		return nil
	})
	return merged, err
}

// bucketRemoved has the IDs of files whose record was removed, and which may still be in the store after a
// crash. Without it, Recover would bring back what the user has deleted. It is created when it is first
// written.
var bucketRemoved = []byte("removed")

func markFilesRemoved(tx *bbolt.Tx, ids []content.ID) error {
	b, err := tx.CreateBucketIfNotExists(bucketRemoved)
	for _, id := range ids {
		err = errors.Join(err, b.Put(id[:], nil))
	}
	return err
}

// ListRemoved returns the files whose record was removed, and which may still be in the store.
func (rs Replicas) ListRemoved() ([]content.ID, error) {
	return queryInReadTx(rs.db, func(tx *bbolt.Tx) (ids []content.ID, _ error) {
		b := tx.Bucket(bucketRemoved)
		if b == nil {
			return nil, nil
		}
		return ids, b.ForEach(func(k, _ []byte) error {
			ids = append(ids, content.ID(k))
			return nil
		})
	})
}

// clearRemovalMarks records that files were deleted.
func clearRemovalMarks(tx *bbolt.Tx, ids []content.ID) error {
	b := tx.Bucket(bucketRemoved)
	if b == nil {
		return nil
	}
	for _, id := range ids {
		if err := b.Delete(id[:]); err != nil {
			return err
		}
	}
	return nil
}

// ForgetRemoved records that files were deleted.
func (rs Replicas) ForgetRemoved(ids []content.ID) error {
	return rs.db.Update(func(tx *bbolt.Tx) error { return clearRemovalMarks(tx, ids) })
}
