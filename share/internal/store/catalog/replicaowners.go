package catalog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// ownerNameMax is the limit for report.HeldFor.Name, in bytes.
const ownerNameMax = 512

// bucketOwners has the owners for which this peer keeps each replica. An owner is the ID of a group. For the
// other fields see report.HeldFor:
//
//	heldfor    content ID(32) owner(32) → version(1) since(8), Unix seconds, stamp(32) name
//	heldnotes  content ID(32) owner(32) → note
//
// The notes are apart, because earlier versions read all of a record's rest as the name.
var (
	bucketOwners     = []byte("heldfor")
	bucketOwnerNotes = []byte("heldnotes")
)

const ownerVersion = 1

func ownerKey(h report.HeldFor) []byte { return partKey(h.ID, h.Owner) }

func encodeOwner(h report.HeldFor) []byte {
	b := binary.BigEndian.AppendUint64([]byte{ownerVersion}, uint64(h.Since.Unix()))
	b = append(b, h.Stamp[:]...)
	return append(b, h.Name[:min(len(h.Name), ownerNameMax)]...)
}

func decodeOwner(k, v []byte) (report.HeldFor, error) {
	if len(k) != 64 || len(v) < 41 || v[0] != ownerVersion {
		return report.HeldFor{}, fmt.Errorf("catalog: invalid record %x of the replica and owner %x", v, k)
	}
	return report.HeldFor{ID: content.ID(k[:32]), Owner: [32]byte(k[32:]), Stamp: [32]byte(v[9:41]), Name: string(v[41:]),
		Since: time.Unix(int64(binary.BigEndian.Uint64(v[1:])), 0).UTC()}, nil
}

func (rs Replicas) SetOwners(put, drop []report.HeldFor) error {
	return rs.db.Update(func(tx *bbolt.Tx) error {
		owners, notes := tx.Bucket(bucketOwners), tx.Bucket(bucketOwnerNotes)
		for _, one := range put {
			key := ownerKey(one)
			if err := errors.Join(owners.Put(key, encodeOwner(one)), notes.Put(key, []byte(one.Note))); err != nil {
				return err
			}
		}
		for _, one := range drop {
			key := ownerKey(one)
			if err := errors.Join(owners.Delete(key), notes.Delete(key)); err != nil {
				return err
			}
		}
		return nil
	})
}

// Owners yields a record for each replica and each owner that needs it, in the order of content IDs.
func (rs Replicas) Owners() iter.Seq2[report.HeldFor, error] {
	return func(yield func(report.HeldFor, error) bool) {
		for h, err := range replicaOwners.iterateRecords(rs.db, nil, nil, false) {
			if err == nil {
				h.Note, err = rs.readOwnerNote(h)
			}
			if !yield(h, err) {
				return
			}
		}
	}
}

func (rs Replicas) readOwnerNote(h report.HeldFor) (note string, err error) {
	err = rs.db.View(func(tx *bbolt.Tx) error {
		note = string(tx.Bucket(bucketOwnerNotes).Get(ownerKey(h)))
		return nil
	})
	return note, err
}

// ForgetOwners deletes the records of all owners of a replica.
func (rs Replicas) ForgetOwners(id content.ID) error {
	return rs.db.Update(func(tx *bbolt.Tx) error {
		return errors.Join(deletePrefix(tx.Bucket(bucketOwners), id[:]), deletePrefix(tx.Bucket(bucketOwnerNotes), id[:]))
	})
}
