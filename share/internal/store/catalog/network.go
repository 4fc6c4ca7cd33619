package catalog

import (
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
// its fields HeldBack and WasOpen. Contents without a share are passed as public shares.
func (c *Catalog) ChangeNetwork(now report.Network, decide func(Record) Record) error {
	return c.db.Update(func(tx *bbolt.Tx) error {
		err := forEachLiveShare(tx, func(was Record) error {
			r := decide(was)
			if r.HeldBack == was.HeldBack && r.WasOpen == was.WasOpen {
				return nil
			}
			return rewriteShare(tx, was, r)
		})
		if err != nil {
			return err
		}
		if err := judgeContents(tx, decide); err != nil {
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

// Contents without a share also belong to a network: the files of replicas, and what was downloaded or shared in a closed one.
//
//	closed_contents   content ID(32) → 1                     the contents of the second kind
//	content_networks  content ID(32) → was open(1) network   Record.WasOpen and Share.HeldBack, unless both are zero
var (
	bucketClosedContents  = []byte("closed_contents")
	bucketContentNetworks = []byte("content_networks")
)

// KeepInNetwork records that contents belong to the present closed network, although no share has them.
func (c *Catalog) KeepInNetwork(ids []content.ID) error {
	keys := make([][]byte, len(ids))
	for i := range ids {
		keys[i] = ids[i][:]
	}
	return c.putMany(bucketClosedContents, keys, func(_, _ []byte) ([]byte, error) { return []byte{1}, nil })
}

func judgeContents(tx *bbolt.Tx, decide func(Record) Record) error {
	b, err := tx.CreateBucketIfNotExists(bucketContentNetworks)
	if err != nil {
		return err
	}
	judge := func(id, _ []byte) error {
		var r Record
		if v := b.Get(id); len(v) > 0 {
			r.WasOpen, r.HeldBack = v[0] == 1, report.Network(v[1:])
		}
		r = decide(r)
		if !r.WasOpen && r.HeldBack == "" {
			return b.Delete(id)
		}
		return b.Put(id, append([]byte{encodeBool(r.WasOpen)}, r.HeldBack...))
	}
	stored, closed := tx.Bucket(bucketStored), tx.Bucket(bucketClosedContents)
	if err := stored.ForEach(judge); err != nil || closed == nil {
		return err
	}
	return closed.ForEach(func(id, _ []byte) error {
		if stored.Get(id) != nil {
			return nil
		}
		return judge(id, nil)
	})
}

// IsHeldBack reports whether a content without a share belongs to a closed network that this peer is not in. It is also true if
// the catalog can't be read.
func (c *Catalog) IsHeldBack(id content.ID) bool {
	if !c.db.mayHaveEntries(&c.db.facts.hasContentNetworks, bucketContentNetworks) {
		return false
	}
	isHeldBack, err := queryInReadTx(c.db, func(tx *bbolt.Tx) (bool, error) {
		return len(getOptional(tx, bucketContentNetworks, id[:])) > 1, nil
	})
	return isHeldBack || err != nil
}
