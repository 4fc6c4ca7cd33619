package catalog

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"time"

	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// Package withdraw makes the end of a share reach the peers that seed it. It needs two buckets, which are created when they are
// first written:
//
//	revoked   name digest(32)   → seq(8)  the last manifest of a share that this peer has removed, renamed or restricted
//	unseeded  SHA-256(path)(32) → seq(8)  the manifest of a followed directory that is not seeded because of its publisher
//
// A revocation never expires, because a peer seeds a download by its ID even after its manifest has expired.
var (
	bucketRevoked  = []byte("revoked")
	bucketUnseeded = []byte("unseeded")
)

// IsNarrowerThan reports whether r is for fewer peers than a share with this scope and end, or ends earlier.
func (r Record) IsNarrowerThan(scope report.Scope, until time.Time) bool {
	endsEarlier := !r.Term.Until.IsZero() && (until.IsZero() || r.Term.Until.Before(until))
	return scope.Wider(r.Scope) || endsEarlier
}

// IsSeeded reports whether r is a download with its publisher's manifest, which other peers may get from this one.
func (r Record) IsSeeded() bool {
	return r.Stage == StageLive && !r.Own && !r.Kept && r.Envelope != nil
}

// recordSuccession is called in the transaction that replaces the share was by now. Either may be the zero value.
func (c *Catalog) recordSuccession(tx *bbolt.Tx, was, now Record) error {
	if now.IsSeeded() && (now.Seq != was.Seq || !was.IsSeeded()) && c.Seeded != nil {
		tx.OnCommit(func() { c.Seeded(now) })
	}

	isPublished := was.Own && was.Owner.IsZero()
	continues := now.Name.Lookup() == was.Name.Lookup() && !now.IsNarrowerThan(was.Scope, was.Term.Until)
	if !isPublished || continues {
		return nil
	}

	tx.OnCommit(c.Revocations.Ring)
	name := was.Name.Digest()
	return raiseSeq(tx, bucketRevoked, name[:], was.Seq)
}

// recordRemoval is called in the transaction that removes a share. A share lives on in a newer one if it was moved, or added
// again under another spelling of its path.
func (c *Catalog) recordRemoval(tx *bbolt.Tx, was Record) error {
	if !was.Own || !was.Owner.IsZero() {
		return nil
	}

	name := was.Name.Digest()
	newest, _, err := shares.getInTx(tx, newestShareNamed(tx, name).Bytes())
	if err != nil {
		return err
	}
	isNewer := newest.Own && newest.Seq > was.Seq
	if isNewer && (newest.ID == was.ID || c.IsSamePlace(newest.Path, was.Path)) {
		return c.recordSuccession(tx, was, newest)
	}
	return c.recordSuccession(tx, was, Record{})
}

// RevokeVersions withdraws r and the earlier versions of its name, because the user has taken some of their files out of the share.
func (c *Catalog) RevokeVersions(r Record) error {
	if !r.Own || !r.Owner.IsZero() {
		return nil
	}

	name := r.Name.Digest()
	return c.updateBatched(func(tx *bbolt.Tx) error {
		tx.OnCommit(c.Revocations.Ring)
		return raiseSeq(tx, bucketRevoked, name[:], r.Seq)
	})
}

// LastRevoked returns the sequence number up to which this peer has revoked its manifests of a name, or 0.
func (c *Catalog) LastRevoked(name names.Name) (int64, error) {
	digest := name.Digest()
	return c.loadSeq(bucketRevoked, digest[:])
}

// MarkUnseeded records that the download at path is about to leave the catalog, because its publisher has withdrawn the manifest
// seq. The mark lasts until the path has a new record.
func (c *Catalog) MarkUnseeded(path string, seq int64) error {
	return c.updateBatched(func(tx *bbolt.Tx) error { return raiseSeq(tx, bucketUnseeded, unseededKey(path), seq) })
}

// Unseeded returns the number that MarkUnseeded has recorded for a path, or 0.
func (c *Catalog) Unseeded(path string) (int64, error) {
	return c.loadSeq(bucketUnseeded, unseededKey(path))
}

func unmarkUnseeded(tx *bbolt.Tx, path string) error {
	if b := tx.Bucket(bucketUnseeded); b != nil {
		return b.Delete(unseededKey(path))
	}
	return nil
}

func unseededKey(path string) []byte {
	digest := sha256.Sum256([]byte(path))
	return digest[:]
}

func raiseSeq(tx *bbolt.Tx, bucket, key []byte, seq int64) error {
	b, err := tx.CreateBucketIfNotExists(bucket)
	if err != nil {
		return err
	}
	old, _ := decodeSeq(b.Get(key)) // a damaged value is replaced
	return b.Put(key, binary.BigEndian.AppendUint64(nil, uint64(max(old, seq))))
}

func (c *Catalog) loadSeq(bucket, key []byte) (int64, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (int64, error) { return decodeSeq(getOptional(tx, bucket, key)) })
}

func decodeSeq(value []byte) (int64, error) {
	switch len(value) {
	case 0:
		return 0, nil
	case 8:
		return int64(binary.BigEndian.Uint64(value)), nil
	}
	return 0, errors.New("catalog: damaged sequence number")
}
