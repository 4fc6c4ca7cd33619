package catalog

import (
	"errors"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// bucketNetwork has one entry: the network in which this peer ran last. Catalogs of version 0.1.0 lack the bucket.
var (
	bucketNetwork = []byte("network")
	keyNetwork    = []byte("last")
)

// Network returns the argument of the last ChangeNetwork, or false if there was none.
func (c *Catalog) Network() (last report.Network, known bool, err error) {
	err = c.db.View(func(tx *bbolt.Tx) error {
		last = report.Network(getOptional(tx, bucketNetwork, keyNetwork))
		known = tx.Bucket(bucketNetwork) != nil
		return nil
	})
	return last, known, err
}

// ChangeNetwork records the network of this peer. In the same transaction, it passes each share to decide, which may change
// its fields HeldBack and WasOpen. The files of replicas are passed as public shares.
func (c *Catalog) ChangeNetwork(now report.Network, decide func(Record) Record) error {
	return c.db.Update(func(tx *bbolt.Tx) error {
		// The loop reads one bucket and changes others, because a change invalidates a cursor.
		err := tx.Bucket(bucketPaths).ForEach(func(_, key []byte) error {
			was, _, err := shares.getInTx(tx, key)
			if err != nil || was.Stage != StageLive {
				return err
			}
			r := decide(was)
			if r.HeldBack == was.HeldBack && r.WasOpen == was.WasOpen {
				return nil
			}
			return errors.Join(unindexAudiencesAndWords(tx, was), putShare(tx, r), indexAudiencesAndWords(tx, r))
		})
		if err != nil {
			return err
		}
		if err := judgeStoredFiles(tx, decide); err != nil {
			return err
		}
		b, err := tx.CreateBucketIfNotExists(bucketNetwork)
		if err != nil {
			return err
		}
		if now == "" {
			return b.Delete(keyNetwork)
		}
		return b.Put(keyNetwork, []byte(now))
	})
}

// bucketStoredNetworks has Record.WasOpen and Share.HeldBack for the files of replicas, unless both are zero:
//
//	content ID(32) → was open(1) network
var bucketStoredNetworks = []byte("stored_networks")

func judgeStoredFiles(tx *bbolt.Tx, decide func(Record) Record) error {
	b, err := tx.CreateBucketIfNotExists(bucketStoredNetworks)
	if err != nil {
		return err
	}
	return tx.Bucket(bucketStored).ForEach(func(id, _ []byte) error {
		var r Record
		if v := b.Get(id); len(v) > 0 {
			r.WasOpen, r.HeldBack = v[0] == 1, report.Network(v[1:])
		}
		r = decide(r)
		if !r.WasOpen && r.HeldBack == "" {
			return b.Delete(id)
		}
		return b.Put(id, append([]byte{encodeBool(r.WasOpen)}, r.HeldBack...))
	})
}

// IsHeldBack reports whether a stored file belongs to a closed network that this peer is not in. It is also true if the catalog
// can't be read.
func (rs Replicas) IsHeldBack(id content.ID) bool {
	isHeldBack, err := queryInReadTx(rs.db, func(tx *bbolt.Tx) (bool, error) {
		return len(getOptional(tx, bucketStoredNetworks, id[:])) > 1, nil
	})
	return isHeldBack || err != nil
}
