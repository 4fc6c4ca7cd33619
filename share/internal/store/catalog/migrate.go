package catalog

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"slices"

	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// This file has the catalog's part of the migration to home format 2. share/migrate.go lists all steps.

// bucketMigrated is empty. Its sequence number has a bit for each finished step. A catalog of format 1 lacks the bucket.
var bucketMigrated = []byte("migrated")

// Step is a step of the migration. The values are stored, so the list is append-only.
type Step uint64

const (
	StepPins Step = 1 << iota
	StepUnsynced
	StepExclusions
	StepCauses
	StepLinkedPaths
	StepSpellings
	StepOffers
	StepLinks

	allSteps Step = 1<<iota - 1
)

// FinishedSteps returns the steps that this catalog does not need any more.
func (c *Catalog) FinishedSteps() (Step, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (Step, error) { return Step(tx.Bucket(bucketMigrated).Sequence()), nil })
}

// SetFinishedSteps stores the result of FinishedSteps.
func (c *Catalog) SetFinishedSteps(steps Step) error {
	return c.db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(bucketMigrated).SetSequence(uint64(steps)) })
}

// beginMigration belongs to the first transaction of Open. isNew is true if that one has created the catalog.
func beginMigration(tx *bbolt.Tx, isNew bool) error {
	if tx.Bucket(bucketMigrated) != nil {
		return nil
	}
	b, err := tx.CreateBucket(bucketMigrated)
	if err := errors.Join(err, buildIndexIfMissing(tx, bucketKeptCommands, keepCommands)); err != nil {
		return err
	}
	if isNew {
		return b.SetSequence(uint64(allSteps))
	}

	// Releases 0.6.0 and 0.7.0 compare spellings, and have noted there the ID of each transaction of theirs.
	if tx.Bucket(bucketSpellings).Sequence() == uint64(tx.ID()-1) {
		err = b.SetSequence(uint64(StepLinkedPaths | StepSpellings))
	}
	return errors.Join(err, buildIndexIfMissing(tx, bucketUnlisted, unlistDownload))
}

// keepCommands is for a catalog of format 1, whose users were told that a daemon serves their shares again. It is no Step, because
// a step may be repeated after later commands have ended.
func keepCommands(tx *bbolt.Tx, r Record) (err error) {
	for _, id := range r.Term.Commands {
		err = errors.Join(err, tx.Bucket(bucketKeptCommands).Put([]byte(id), []byte{1}))
	}
	return err
}

// bucketUnlisted is empty. A catalog of format 1 that lacks it has its downloads in the lists of shares.
var bucketUnlisted = []byte("downloads_unlisted")

func unlistDownload(tx *bbolt.Tx, r Record) error {
	if !r.IsDownload() {
		return nil
	}
	return unindexAudiencesAndWords(tx, r)
}

// MigratePins turns the shares that releases up to 0.3.0 have made for pins into owned records. No other share has their scope.
func (c *Catalog) MigratePins() error {
	for old, err := range c.Shares() {
		if err == nil && old.Own && old.Scope.ByID {
			r := Record{Share: old.Share, Stage: StageOwned, Own: true, How: old.How, WasOpen: old.WasOpen, Key: old.Key}
			r.Owner = report.Owner{Kind: report.OwnerPin}
			err = c.db.Update(func(tx *bbolt.Tx) error {
				return errors.Join(unindexShare(tx, old), putShare(tx, r), indexShare(tx, r))
			})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// bucketUnsynced has the keys of downloads that the first releases have shared before they were on the disk.
var bucketUnsynced = []byte("unsynced")

// MigrateUnsynced has the files of those downloads read again before they are served.
func (c *Catalog) MigrateUnsynced() error {
	var keys []Key
	err := c.db.View(func(tx *bbolt.Tx) error {
		if b := tx.Bucket(bucketUnsynced); b != nil {
			for k := range entriesWithPrefix(b, nil) {
				keys = append(keys, Key(binary.BigEndian.Uint64(k)))
			}
		}
		return nil
	})

	for _, key := range keys {
		err = errors.Join(err, c.markFilesForReread(key))
	}
	if err != nil || len(keys) == 0 {
		return err
	}
	return c.db.Update(func(tx *bbolt.Tx) error { return tx.DeleteBucket(bucketUnsynced) })
}

// MigrateExclusions moves HowAdded.ExcludedByShare to HowAdded.Inherited.
func (c *Catalog) MigrateExclusions() error {
	for r, err := range shares.iterateRecords(c.db, nil, nil, false) {
		if how := r.HowAdded(); err == nil && how != nil && len(how.ExcludedByShare) > 0 {
			how.Inherited = []Exclusion{{Dir: r.Path, Patterns: how.ExcludedByShare}}
			how.ExcludedByShare = nil
			err = c.db.Update(func(tx *bbolt.Tx) error { return putShare(tx, r) })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// MigrateCauses marks the restrictions of downloads, because releases up to 0.3.0 have stored no cause.
func (c *Catalog) MigrateCauses(isDownload func(report.Scope) bool) error {
	var downloads [][]byte
	err := c.viewRestrictedPaths(func(key []byte, stored storedScope) {
		if stored.Cause == "" && isDownload(stored.restriction().Scope) {
			downloads = append(downloads, bytes.Clone(key))
		}
	})
	if err != nil {
		return err
	}

	for batch := range slices.Chunk(downloads, PageMax) { // small transactions use each other's pages, and so need little space
		err := c.putMany(bucketRestricted, batch, func(_, old []byte) ([]byte, error) {
			var stored storedScope
			if err := json.Unmarshal(old, &stored); err != nil {
				return nil, err
			}
			stored.Cause = CauseDownload
			return json.Marshal(stored)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// MigrateLinkedPaths looks for the links through which a release up to 0.5.0 may have stored a restriction, because it has kept
// only the hash of that path. The data directory is usually in the user's home, which has most of these links.
func (c *Catalog) MigrateLinkedPaths() error {
	isNeeded := false
	err := c.viewRestrictedPaths(func(_ []byte, stored storedScope) {
		isNeeded = isNeeded || stored.restriction().Cause == CauseUser
	})
	if err != nil || !isNeeded {
		return err
	}

	c.Spellings.Add(c.db.Path())
	return c.rememberSpellings(c.Spellings.LoadNearbyLinks()...)
}

// viewRestrictedPaths leaves out damaged records, which their readers report.
func (c *Catalog) viewRestrictedPaths(visit func(key []byte, stored storedScope)) error {
	return c.db.View(func(tx *bbolt.Tx) error {
		b := tx.Bucket(bucketRestricted)
		if b == nil {
			return nil
		}

		for key, data := range entriesWithPrefix(b, prefixOfPaths) {
			var stored storedScope
			if json.Unmarshal(data, &stored) == nil {
				visit(key, stored)
			}
		}
		return nil
	})
}
