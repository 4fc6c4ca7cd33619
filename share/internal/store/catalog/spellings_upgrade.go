package catalog

import (
	"go.etcd.io/bbolt"
)

// Releases up to 0.5.0 do not compare spellings. The sequence number of bucketSpellings is the ID of the last transaction, unless
// one of them has written since.

// HasComparedSpellings is false if a release that does not compare spellings has used the catalog since SetComparedSpellings.
func (c *Catalog) HasComparedSpellings() bool { return c.db.facts.hasComparedSpellings.Load() }

// SetComparedSpellings records that no share ignores a restriction under another spelling.
func (c *Catalog) SetComparedSpellings() error {
	c.db.facts.hasComparedSpellings.Store(true)
	return c.db.Update(func(*bbolt.Tx) error { return nil })
}

// hasOnlyOwnWrites reports whether the transaction before tx has ended with markOwnWrite, or the catalog has never had a share.
func hasOnlyOwnWrites(tx *bbolt.Tx) bool {
	return tx.Bucket(bucketSpellings).Sequence() == uint64(tx.ID()-1) || tx.Bucket(bucketShares).Sequence() == 0
}

func (d database) markOwnWrite(tx *bbolt.Tx) error {
	if !d.facts.hasComparedSpellings.Load() {
		return nil
	}
	return tx.Bucket(bucketSpellings).SetSequence(uint64(tx.ID()))
}

// RecoverSpellings looks for the links through which such a release may have stored a restriction, because it has kept only the
// hash of that path. The data directory is usually in the user's home, which has most of these links.
func (c *Catalog) RecoverSpellings() error {
	isNeeded, err := queryInReadTx(c.db, func(tx *bbolt.Tx) (bool, error) {
		b := tx.Bucket(bucketRestricted)
		if b == nil {
			return false, nil
		}

		for _, data := range entriesWithPrefix(b, prefixOfPaths) {
			if r, _ := decodeRestriction(data); r.Cause == CauseUser || r.Cause == CauseUnknown {
				return true, nil
			}
		}
		return false, nil
	})
	if err != nil || !isNeeded {
		return err
	}

	c.Spellings.Add(c.db.Path())
	return c.rememberSpellings(c.Spellings.LoadNearbyLinks()...)
}
