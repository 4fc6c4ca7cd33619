package catalog

import (
	"encoding/binary"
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
//	heldfor  content ID(32) owner(32) → version(1) since(8), Unix seconds, stamp(32) name
var bucketOwners = []byte("heldfor")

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
		b := tx.Bucket(bucketOwners)
		for _, one := range put {
			if err := b.Put(ownerKey(one), encodeOwner(one)); err != nil {
				return err
			}
		}
		for _, one := range drop {
			if err := b.Delete(ownerKey(one)); err != nil {
				return err
			}
		}
		return nil
	})
}

// Owners yields a record for each replica and each owner that needs it, in the order of content IDs.
func (rs Replicas) Owners() iter.Seq2[report.HeldFor, error] {
	return replicaOwners.iterateRecords(rs.db, nil, nil, false)
}

// ForgetOwners deletes the records of all owners of a replica.
func (rs Replicas) ForgetOwners(id content.ID) error {
	return rs.db.Update(func(tx *bbolt.Tx) error { return deletePrefix(tx.Bucket(bucketOwners), id[:]) })
}
