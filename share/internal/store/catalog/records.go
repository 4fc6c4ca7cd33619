package catalog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// Key identifies a share in the catalog. Later shares have higher keys. No key is 0.
type Key uint64

// Bytes returns k in the format of the buckets, which sorts shares by age.
func (k Key) Bytes() []byte { return binary.BigEndian.AppendUint64(nil, uint64(k)) }

// Stage is the progress of adding or removing a share; see Catalog.
type Stage string

const (
	stageAdding   Stage = "adding"
	StageLive     Stage = "live"
	stageRemoving Stage = "removing"
	StageSynced   Stage = "synced"  // no share, but the files of a synced folder; see synced.go
	StageOwned    Stage = "owned"   // no share, but the files of an offer, a link or a pin; see owned.go
	StageDormant  Stage = "dormant" // no share, but the hashes of the last pin of a path; see dormant.go
)

type Record struct {
	report.Share
	Stage    Stage          `json:"stage"`
	Envelope *node.Envelope `json:"envelope,omitempty"` // the signed manifest; nil: there is none
	Own      bool           `json:"own,omitempty"`      // true unless it is a download; this peer then signs the manifest
	Seq      int64          `json:"seq,omitempty"`      // sequence number of the manifest
	Expires  time.Time      `json:"expires,omitzero"`   // expiry of the manifest
	Since    int64          `json:"since,omitempty"`    // see report.Manifest
	After    int64          `json:"after,omitempty"`    // see report.Manifest
	Watch    *WatchRecord   `json:"watch,omitempty"`    // nil if the share is not watched
	Kept     bool           `json:"kept,omitempty"`     // true if the share is only for this peer, and never announced
	How      *HowAdded      `json:"how,omitempty"`      // options for a directory that is not watched; nil if they were not recorded
	// PassedOn is true for a download that is shared only while the command that made it runs. Open removes it.
	PassedOn bool `json:"passed_on,omitempty"`
	// Served is true for a download that the user has asked to pass on, so that it is listed like a share.
	Served bool `json:"served,omitempty"`
	// WasOpen is true if this version was shared before this peer entered a closed network, so that it belongs to none.
	WasOpen bool `json:"was_open,omitempty"`
	// Patched is set for the record of a pin that does not consist of exactly the user's files.
	Patched *Patched `json:"patched,omitempty"`

	Key Key `json:"-"`
	// Instead is the key of the only share that this one may replace; 0: it may replace any share.
	Instead Key `json:"-"`
	// InsteadSeq is the sequence number that the replaced share must have; 0: any number.
	InsteadSeq int64 `json:"-"`
}

// Patched describes a record with private copies, or with files that are carried over; see package backup.
type Patched struct {
	Copies   string       `json:"copies,omitempty"`   // name of the private copies, which end with the record
	HasGaps  bool         `json:"has_gaps,omitempty"` // then the record may lack files of its listing
	Original string       `json:"original,omitempty"` // of a single file; see names.ParseOriginal
	Busy     []names.Path `json:"busy,omitempty"`     // the files that the caller has named as busy
}

// IsDownload reports whether the record is a download that the user has not asked to share.
func (r Record) IsDownload() bool { return !r.Own && !r.Served }

// HasOpenManifest reports whether the share has a manifest that its publisher does not hide.
func (r Record) HasOpenManifest() bool {
	return r.Envelope != nil && !r.Scope.Unlisted && !r.IsOnHold()
}

// Listable reports whether other peers may see the share in lists.
func (r Record) Listable() bool { return r.HasOpenManifest() && !r.IsDownload() }

// IsAnnounced reports whether any DHT learns of the share.
func (r Record) IsAnnounced() bool { return !r.Kept && !r.IsOnHold() }

// IsOnHold reports whether no peer may get the share, whatever its scope says.
func (r Record) IsOnHold() bool { return r.HeldBack != "" || r.SuspendedBy != "" }

// IsForPin reports whether the record exists so that the members of a group can copy its files.
func (r Record) IsForPin() bool { return r.Owner.Kind == report.OwnerPin }

// isComplete reports whether r is a share or an owned record, and is neither being added nor being removed.
func (r Record) isComplete() bool { return r.Stage == StageLive || r.Stage == StageOwned }

// finalStage returns the stage that r has when it is complete.
func (r Record) finalStage() Stage {
	if r.Owner.IsZero() {
		return StageLive
	}
	return StageOwned
}

// Swept reports whether the sweep, the regular announcement in the DHT, includes a share.
func (r Record) Swept() bool { return !r.Scope.LANOnly && r.IsAnnounced() }

// Reach returns the networks where a share is announced.
func (r Record) Reach() node.Reach {
	if r.Scope.LANOnly {
		return node.ReachLAN
	}
	return node.ReachAll
}

// HowAdded has the options with which a directory was added, so that a refresh includes the same files.
type HowAdded struct {
	Hidden  bool     `json:"hidden,omitempty"`
	Exclude []string `json:"exclude,omitempty"`
	// ByPlace is false in the records of release 0.3.0 and earlier, which also left out files because of their bytes.
	ByPlace bool `json:"by_place,omitempty"`
	// Places recognize the entries that Exclude names by their paths.
	Places []Place `json:"places,omitempty"`
	// Inherited has the exclusions of other shares that applied to this version. Catalog.MoreInherited may have further ones.
	Inherited []Exclusion `json:"inherited,omitempty"`
	// Links has the paths of the symbolic links in this version. It is nil if they are unknown, or too many.
	Links []string `json:"links,omitzero"`
	// ExcludedByShare is only for MigrateExclusions. Release 0.4.0 has stored in it the patterns of the share of the same directory.
	ExcludedByShare []string `json:"excluded_by_share,omitempty"`
	// LeftOut has the problems that the directory of an offer had when it was sent. These entries stay out of later versions.
	LeftOut LeftOut `json:"left_out,omitzero"`
}

// LeftOut has the first problems of a directory, and the number of all.
type LeftOut struct {
	First []report.Problem `json:"first"`
	Count int64            `json:"count"`
}

// WatchRecord is the part of the record that only a watched share has.
type WatchRecord struct {
	HowAdded
	Scanned int64    `json:"scanned"`          // start of the last scan that changed the record, Unix nanoseconds
	Disk    DiskMark `json:"disk,omitzero"`    // disk that the share is on
	Mounts  []string `json:"mounts,omitempty"` // mount points of other disks inside the directory, as paths with '/'
	// MountIDs maps the paths in Mounts to the IDs of the disks, if they have one.
	MountIDs map[string]string `json:"mount_ids,omitempty"`
	// Ignores maps the paths of the ignore files to their sizes.
	Ignores map[string]int64 `json:"ignores,omitempty"`
}

type FileRecord struct {
	ID       content.ID
	Identity disk.Identity
	Modified bool // true if the file was edited, so that its data no longer matches ID
}

const fileRecordLen = 32 + disk.IdentityLen + 1

func (f FileRecord) encode() []byte {
	b := append(make([]byte, 0, fileRecordLen), f.ID[:]...)
	b = f.Identity.Append(b)
	return append(b, encodeBool(f.Modified))
}

func encodeBool(yes bool) byte {
	if yes {
		return 1
	}
	return 0
}

func decodeFileRecord(b []byte) (FileRecord, error) {
	if len(b) != fileRecordLen {
		return FileRecord{}, fmt.Errorf("catalog: file record of %d bytes", len(b))
	}
	return FileRecord{
		ID:       content.ID(b[:32]),
		Identity: disk.DecodeIdentity(b[32:]),
		Modified: b[fileRecordLen-1] != 0,
	}, nil
}

func decodeFile(k, v []byte) (File, error) {
	f, err := decodeFileRecord(v)
	if err != nil || len(k) < 8 {
		return File{}, errors.Join(err, fmt.Errorf("catalog: file %x", k))
	}
	return File{f, string(k[8:]), Key(binary.BigEndian.Uint64(k))}, nil
}

type File struct {
	FileRecord
	Path  string
	Share Key
}

type HashedFile struct {
	Path     string // absolute
	Record   FileRecord
	Outboard *content.Outboard // hash tree; nil if the file has only one chunk group, or if the catalog already has the hash tree
	Watched  bool              // true if the inode must be recorded as well, because the share is watched
}

// A withdrawal is a signed document in the DHT which states that this peer no longer shares a name.
// bucketWithdrawals has the withdrawals by the digest of the name, until they expire.
// Package publish defines their format.
var bucketWithdrawals = []byte("withdrawals")

// Withdraw is called after a share was added, changed or removed. It returns the withdrawal to record for the share's name;
// nil: none. changed is the new share, or the previous record of the share. live yields the present shares of the name, newest
// first. recorded is the withdrawal so far, or nil.
type Withdraw func(changed Record, live iter.Seq2[Record, error], recorded []byte) ([]byte, error)

// updateWithdrawal calls c.Withdraw. It runs in the transaction that changes the share, so that a crash can't leave
// a name that is neither shared nor withdrawn.
func (c *Catalog) updateWithdrawal(tx *bbolt.Tx, changed Record) error {
	if c.Withdraw == nil || !changed.Owner.IsZero() {
		return nil
	}
	name := changed.Name.Digest()
	b := tx.Bucket(bucketWithdrawals)
	var recorded []byte
	if b != nil {
		recorded = b.Get(name[:])
	}
	data, err := c.Withdraw(changed, iterateSharesInIndex(tx, bucketNames, name[:]), recorded)
	switch {
	case err != nil || bytes.Equal(data, recorded):
		return err
	case data == nil:
		return b.Delete(name[:])
	case b == nil:
		b, err = tx.CreateBucket(bucketWithdrawals)
		if err != nil {
			return err
		}
	}
	return b.Put(name[:], data)
}

// PruneWithdrawals deletes the withdrawals for which the given function returns false.
func (c *Catalog) PruneWithdrawals(stands func(data []byte) bool) error {
	return c.db.Update(func(tx *bbolt.Tx) error {
		b := tx.Bucket(bucketWithdrawals)
		if b == nil {
			return nil
		}
		var over [][]byte
		err := b.ForEach(func(name, data []byte) error {
			if !stands(data) {
				over = append(over, name)
			}
			return nil
		})
		for _, name := range over {
			if err == nil {
				err = b.Delete(name)
			}
		}
		return err
	})
}

func (c *Catalog) Withdrawal(name [32]byte) ([]byte, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) ([]byte, error) {
		return bytes.Clone(getOptional(tx, bucketWithdrawals, name[:])), nil
	})
}

// Shares are also announced by pairs of words. Many peers have a share with one of two common words in its
// name, but few have a share with both. A search can ask only a few dozen peers, so it looks for pairs first.
// The catalog has no index of pairs: it finds the shares that have both words.

// PairsMax is the maximum number of word pairs that are announced. If there are more, those of the oldest
// shares are announced, so that a new share does not change the selection.
const PairsMax = 10_000

// SweptPairs returns the word pairs by which the sweep, the regular announcement in the DHT, announces a
// share.
func (r Record) SweptPairs() []names.WordPair {
	if !r.Listable() || !r.Swept() {
		return nil
	}
	return names.NamePairs(r.Name)
}

// SweptPairs returns the word pairs that are announced regularly in the DHT (the sweep), but not more than
// max.
func (c *Catalog) SweptPairs(max int) (pairs []names.WordPair, err error) {
	seen := map[names.WordPair]bool{}
	for r, err := range c.Shares() {
		if err != nil {
			return nil, err
		}
		for _, p := range c.AsAnnounced(r).SweptPairs() {
			if len(pairs) == max {
				return pairs, nil
			}
			if !seen[p] {
				seen[p] = true
				pairs = append(pairs, p)
			}
		}
	}
	return pairs, nil
}

// NeedsPair reports whether the sweep, the regular announcement in the DHT, must include a word pair.
func (c *Catalog) NeedsPair(p names.WordPair) (bool, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (needed bool, err error) {
		j := wordJoin{tx: tx, steps: searchStepsMax, looks: SearchLooksMax, seen: map[Key]bool{}}
		err = j.forEachMatch(p[:], nil, func(r Record) bool {
			needed = slices.Contains(c.AsAnnounced(r).SweptPairs(), p)
			return !needed
		})
		return needed || j.steps <= 0 || j.looks <= 0, err
	})
}
