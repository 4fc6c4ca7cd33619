package catalog

import (
	"crypto/sha256"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"go.etcd.io/bbolt"
)

// bucketLinkHolders has the peers that have shown the link of a share. The key is the SHA-256 of the share's path and the peer's
// ID, and the value is that ID. The bucket is created when it is first written.
var bucketLinkHolders = []byte("link_holders")

func linkHolderKey(path string, p peer.ID) []byte {
	digest := sha256.Sum256([]byte(path))
	return slices.Concat(digest[:], []byte(p))
}

// PutLinkHolder records that p has the link of the share at a path.
func (c *Catalog) PutLinkHolder(path string, p peer.ID) error {
	if isKnown, err := c.IsLinkHolder(path, p); err != nil || isKnown {
		return err
	}

	return c.db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists(bucketLinkHolders)
		if err != nil {
			return err
		}
		return b.Put(linkHolderKey(path, p), []byte(p))
	})
}

// IsLinkHolder reports whether p has shown the link of any version of the share at a path.
func (c *Catalog) IsLinkHolder(path string, p peer.ID) (bool, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (bool, error) {
		return getOptional(tx, bucketLinkHolders, linkHolderKey(path, p)) != nil, nil
	})
}

// ForgetLinkHolders is for a share that ends, because a later share at its path is for other people.
func (c *Catalog) ForgetLinkHolders(path string) error {
	holders, err := queryInReadTx(c.db, func(tx *bbolt.Tx) (holders []peer.ID, _ error) {
		if b := tx.Bucket(bucketLinkHolders); b != nil {
			for _, p := range entriesWithPrefix(b, linkHolderKey(path, "")) {
				holders = append(holders, peer.ID(p))
			}
		}
		return holders, nil
	})
	if err != nil || len(holders) == 0 {
		return err
	}

	return c.db.Update(func(tx *bbolt.Tx) error {
		for _, p := range holders {
			if err := tx.Bucket(bucketLinkHolders).Delete(linkHolderKey(path, p)); err != nil {
				return err
			}
		}
		return nil
	})
}
