package catalog

import (
	"errors"

	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// ChangeAreas gives each share the area that decide returns for it, in one transaction.
func (c *Catalog) ChangeAreas(decide func(Record) report.Area) error {
	return c.db.Update(func(tx *bbolt.Tx) error {
		return forEachLiveShare(tx, func(was Record) error {
			r := was
			r.Area = decide(was)
			if r.Area == was.Area {
				return nil
			}
			return rewriteShare(tx, was, r)
		})
	})
}

// forEachLiveShare calls visit, which may change the records and the lists of shares, but not their paths. It includes the
// owned records.
func forEachLiveShare(tx *bbolt.Tx, visit func(Record) error) error {
	owned, err := loadOwned(tx, nil)
	if err != nil {
		return err
	}
	for _, r := range owned {
		if err := visit(r); err != nil {
			return err
		}
	}
	// The loop reads one bucket and visit changes others, because a change invalidates a cursor.
	return tx.Bucket(bucketPaths).ForEach(func(_, key []byte) error {
		r, _, err := shares.getInTx(tx, key)
		if err != nil || r.Stage != StageLive {
			return err
		}
		return visit(r)
	})
}

// rewriteShare replaces a record by one with the same key, name, content and path.
func rewriteShare(tx *bbolt.Tx, was, now Record) error {
	return errors.Join(unindexAudiencesAndWords(tx, was), putShare(tx, now), indexAudiencesAndWords(tx, now))
}

// BoundsOfUser returns the bounds of r that count as a restriction of its path. Most shares have an area that no person has asked
// for, so only that of the user's LAN-only share does.
func (r Record) BoundsOfUser() report.Bounds {
	bounds := report.Bounds{Until: r.Term.Until}
	if r.Own && r.Scope.LANOnly {
		bounds.Area.Networks = r.Area.Networks
	}
	return bounds
}
