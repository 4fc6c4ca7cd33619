package catalog

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"go.etcd.io/bbolt"
)

// The catalog records which versions of names this peer has seen, in two buckets that are created when they
// are first written:
//
//	versions   SHA-256(publisher) name digest(32)  → version, JSON   the last version that was downloaded
//	sightings  name digest(32) content ID(32)      → Unix seconds(8) when a content was first seen under a name
//
// The versions prevent other peers from passing off an old manifest as the current one. The sightings are
// shown when the user has to choose between files. A version with an empty publisher says that a group has named a download.
var (
	bucketVersions  = []byte("versions")
	bucketSightings = []byte("sightings")
)

// sightingsMax limits the sightings, because any peer can cause them. Only the user's own downloads create versions.
const sightingsMax = 10_000

// Version is a downloaded version of a name.
type Version struct {
	ID   content.ID `json:"id"`
	Kind names.Kind `json:"kind"`
	Size int64      `json:"size"`
	Seq  int64      `json:"seq"`
	At   time.Time  `json:"at"` // time of the download
	// Withdrawn is true if the publisher has told this peer to stop seeding the version.
	Withdrawn bool `json:"withdrawn,omitempty"`
}

func versionKey(publisher peer.ID, name names.Name) []byte {
	who := sha256.Sum256([]byte(publisher))
	digest := name.Digest()
	return append(who[:], digest[:]...)
}

func (c *Catalog) LastVersion(publisher peer.ID, name names.Name) (v Version, ok bool, err error) {
	err = c.db.View(func(tx *bbolt.Tx) error {
		data := getOptional(tx, bucketVersions, versionKey(publisher, name))
		ok = data != nil
		if !ok {
			return nil
		}
		return json.Unmarshal(data, &v)
	})
	return v, ok, err
}

// PutVersion records a downloaded version of a publisher's name, unless a newer version is recorded.
func (c *Catalog) PutVersion(publisher peer.ID, name names.Name, v Version) error {
	return c.db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists(bucketVersions)
		if err != nil {
			return err
		}
		key := versionKey(publisher, name)
		var known Version
		if json.Unmarshal(b.Get(key), &known) == nil && known.Seq >= v.Seq {
			return nil
		}
		data, err := json.Marshal(v)
		if err != nil {
			return err
		}
		return b.Put(key, data)
	})
}

// MarkVersionWithdrawn sets Version.Withdrawn, unless the last downloaded version is newer than the manifest seq.
func (c *Catalog) MarkVersionWithdrawn(publisher peer.ID, name names.Name, seq int64) error {
	return c.updateBatched(func(tx *bbolt.Tx) error {
		key := versionKey(publisher, name)
		var last Version
		if json.Unmarshal(getOptional(tx, bucketVersions, key), &last) != nil || last.Seq > seq {
			return nil
		}

		last.Withdrawn = true
		data, err := json.Marshal(last)
		if err != nil {
			return err
		}
		return tx.Bucket(bucketVersions).Put(key, data)
	})
}

// FirstSeen returns the time at which each content ID was first seen under a name. For a new ID, it records
// and returns the given time.
func (c *Catalog) FirstSeen(name names.Name, ids []content.ID, now time.Time) (map[content.ID]time.Time, error) {
	seen := map[content.ID]time.Time{}
	digest := name.Digest()
	err := c.db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists(bucketSightings)
		if err != nil {
			return err
		}
		for _, id := range ids {
			key := append(digest[:], id[:]...)
			if v := b.Get(key); len(v) == 8 {
				seen[id] = time.Unix(int64(binary.BigEndian.Uint64(v)), 0).UTC()
				continue
			}
			seen[id] = now.UTC().Truncate(time.Second)
			if err := putEvictingRandom(b, key, binary.BigEndian.AppendUint64(nil, uint64(now.Unix())), sightingsMax); err != nil {
				return err
			}
		}
		return nil
	})
	return seen, err
}
