package catalog

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/losses"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// Followed directories are in two buckets:
//
//	followed       key(8)             → Followed, JSON
//	followedfiles  key(8) local path  → FollowedFile, JSON
var (
	bucketFollowed      = []byte("followed")
	bucketFollowedFiles = []byte("followedfiles")
)

// Followed is a directory on this machine that is updated automatically when its publisher changes it.
type Followed struct {
	Dir       string     `json:"dir"`  // absolute path
	Name      names.Name `json:"name"` // name of the publisher's directory
	Publisher peer.ID    `json:"publisher,omitempty"`
	Group     string     `json:"group,omitempty"` // local name of the group, if the name is in a group
	// Link is the content ID in the link by which the directory is followed; zero: it is followed by its name.
	Link content.ID `json:"link,omitzero"`
	// Peers are asked first for new versions.
	Peers []peer.AddrInfo `json:"peers,omitempty"`
	// Version is the last version that was saved completely. Seq is that of the newest manifest that was found, and Since that
	// of the last version with which an update has begun to change the directory.
	Version content.ID `json:"version,omitzero"`
	Seq     int64      `json:"seq,omitempty"`
	Since   int64      `json:"since,omitempty"`
	Changed time.Time  `json:"changed,omitzero"` // when Version was saved
	Files   int64      `json:"files,omitempty"`  // number of files in Version
	Size    int64      `json:"size,omitempty"`   // total size of these files in bytes
	// LinkCopies is the number of the publisher's symbolic links that are copies here.
	LinkCopies int64 `json:"link_copies,omitempty"`
	// Tried is the last version that was found, even if it could not be saved completely.
	Tried content.ID `json:"tried,omitzero"`
	// Unfinished is true while some files in the directory may be of a different version than the one in the
	// field Version.
	Unfinished bool `json:"unfinished,omitempty"`
	// Refetch is true if the user has asked for the files that were deleted here, until an update has planned their download.
	Refetch bool `json:"refetch,omitempty"`
	// Attrs are the publisher's attributes whose modes were applied last, and Mode is that of the directory itself in them.
	Attrs content.ID  `json:"attrs,omitzero"`
	Mode  fs.FileMode `json:"mode,omitempty"`
	// LimitedTo replaces Attrs until the first update of a directory that an earlier release has followed.
	LimitedTo content.ID `json:"limited_to,omitzero"`
	// Scope says to whom the publisher has restricted the last version.
	Scope report.Scope `json:"scope,omitzero"`
	// Heard is when the publisher itself last confirmed which version is the current one. For a name in a group,
	// it is when the group did so.
	Heard time.Time `json:"heard,omitzero"`
	// Withdrawn is true if the publisher has answered that it does not share the directory.
	Withdrawn bool `json:"withdrawn,omitempty"`
	// Unseeded is true if only the setting no_serve has kept the directory from being shared.
	Unseeded bool `json:"unseeded,omitempty"`
	// Plain is true if an update may visit only the files that the publisher has changed: no file was saved beside an
	// edited one, and each has the publisher's name.
	Plain bool `json:"plain,omitempty"`
	// Nested is true if the last update has found a copy of this peer's own share; see follow.FindCopy.
	Nested bool `json:"nested,omitempty"`
	// Returned is a file of this peer's own share that the publisher has too. It is set while the user is asked about it.
	Returned names.Path `json:"returned,omitempty"`
	// Most is the largest number of files that the directory has had since MostAt, which is at most a day
	// ago.
	Most   int       `json:"most,omitempty"`
	MostAt time.Time `json:"most_at,omitzero"`
	// Losses is the state of the question about removed and emptied files.
	Losses Losses `json:"losses,omitzero"`
	// Accepted has the questions about the present version that the user has accepted; see package follow.
	Accepted []string `json:"accepted,omitempty"`
	OldVersions
	// Journal is the state in which the last update left the journal in the directory; see package follow.
	Journal JournalMark `json:"journal,omitzero"`

	Key Key `json:"-"`
}

// Losses is what a followed directory remembers about files that its publisher has removed or emptied; see package follow. The
// records of these files say which question holds them.
type Losses struct {
	Known    bool         `json:"known,omitempty"` // false if the last update was made by a release that stored no questions
	Open     LossQuestion `json:"open,omitzero"`
	Accepted string       `json:"accepted,omitempty"` // the ID of the last question that the user has accepted
	AskedAt  time.Time    `json:"asked_at,omitzero"`  // when files were last held back
	Emptied  int64        `json:"emptied,omitempty"`  // number of files that were emptied here since Followed.MostAt
	Settled  losses.Tally `json:"settled,omitzero"`
}

// LossQuestion is a question about removed or emptied files. The zero value means that there is none.
type LossQuestion struct {
	ID      string `json:"id"`
	Of      int64  `json:"of"`                // number of files before the loss
	Earlier int64  `json:"earlier,omitempty"` // those of them that were lost before the question
}

// OldVersions records since when the replaced files of a followed or synced directory are kept.
type OldVersions struct {
	// Old maps each subdirectory of disk.OldDir, which has the old files of one day, to the time when the
	// last file was moved there. This time is from the field Clock, which advances steadily; see package
	// placing.
	Old   map[string]time.Time `json:"old,omitempty"`
	Clock time.Time            `json:"clock,omitzero"`
}

const (
	// clockUnstoredMax is how far OldVersions.Clock may advance without being stored.
	clockUnstoredMax = 12 * time.Hour
	// clockLagMin is how far that clock must be behind to count as catching up.
	clockLagMin = time.Hour
)

// IsClockDue reports whether the clock alone is a reason to replace the stored record. A crash sets the clock back, which only
// delays expiry. It is always stored while it catches up, so that it advances even if each run is short and ends in a crash.
func (o OldVersions) IsClockDue(stored OldVersions, now time.Time) bool {
	unstored := o.Clock.Sub(stored.Clock)
	isCatchingUp := unstored > 0 && now.Sub(o.Clock) > clockLagMin
	return isCatchingUp || unstored >= clockUnstoredMax
}

// JournalMark identifies a state of the journal in a followed directory. The zero value means that there is no
// journal.
type JournalMark struct {
	ID    string `json:"id"`
	Size  int64  `json:"size"` // in bytes
	Lines int    `json:"lines"`
}

// FollowedFile records which version of a file was last written to a followed directory. Together with the
// file on the disk and the publisher's version, it shows who has changed the file since.
type FollowedFile struct {
	ID       content.ID    `json:"id,omitzero"`   // the content that was written
	Next     content.ID    `json:"next,omitzero"` // the content that is about to replace the one in ID; zero: none
	Identity disk.Identity `json:"identity,omitzero"`
	Dir      bool          `json:"dir,omitempty"` // true for an empty directory and for a symbolic link, which have no content
	Origin   Origin        `json:"origin,omitempty"`
	// Link and NextLink are like ID and Next, for the target of a symbolic link.
	Link     string `json:"link,omitempty"`
	NextLink string `json:"next_link,omitempty"`
	// Executable and Time are the publisher's attributes with which the file was written; see disk.Attrs.
	Executable bool  `json:"executable,omitempty"`
	Time       int64 `json:"time,omitempty"`
	// Beside is the path of the file that the user edited, if the publisher's version was saved beside it;
	// otherwise it is empty.
	Beside string `json:"beside,omitempty"`
	// Asked is the ID of the LossQuestion that holds the file back; empty: there is none.
	Asked string `json:"asked,omitempty"`
	// Damaged is the content that a verification has found in place of ID, although the file has kept its size and time.
	Damaged content.ID `json:"damaged,omitzero"`
	// Orphaned is true if the publisher has removed the file, and the record stays only because the file may be damaged here.
	Orphaned bool `json:"orphaned,omitempty"`
	// Arrived is when the file came into the directory.
	Arrived losses.Arrival `json:"arrived,omitempty"`

	Path string `json:"-"` // local path in the followed directory, with '/'
}

func (f *FollowedFile) IsLink() bool { return f.Link != "" || f.NextLink != "" }

// HasTarget reports whether an update has made, or was about to make, a link with this target.
func (f *FollowedFile) HasTarget(target string) bool {
	return target != "" && (target == f.Link || target == f.NextLink)
}

// Origin says who has written a file in a followed directory. Only files that this program has certainly
// written are ever deleted.
type Origin uint8

const (
	Written      Origin = iota // by this program
	PerhapsUsers               // by this program or by the user
	Users                      // by the user, with the same content as the publisher's file
)

func decodeFollowed(k, v []byte) (f Followed, err error) {
	f, err = unmarshalFollowed(v)
	if err != nil || len(k) != 8 {
		return f, fmt.Errorf("catalog: followed folder %x: %w", k, err)
	}
	f.Key = Key(binary.BigEndian.Uint64(k))
	return f, nil
}

func decodeFollowedFile(k, v []byte) (f FollowedFile, err error) {
	if err = json.Unmarshal(v, &f); err != nil || len(k) < 8 {
		return f, fmt.Errorf("catalog: followed file %x: %w", k, err)
	}
	f.Path = string(k[8:])
	return f, nil
}

// Followed yields the followed directories in the order in which they were added.
func (c *Catalog) Followed() iter.Seq2[Followed, error] {
	return followed.iterateRecords(c.db, nil, nil, false)
}

// PutFollowed records a followed directory. If it has no key, PutFollowed assigns one.
func (c *Catalog) PutFollowed(f *Followed) error {
	return c.db.Update(func(tx *bbolt.Tx) (err error) {
		b := tx.Bucket(bucketFollowed)
		if f.Key == 0 {
			f.Key, err = allocateKey(b)
			if err != nil {
				return err
			}
		} else if b.Get(f.Key.Bytes()) == nil {
			return ErrReplaced // the directory's record was removed in the meantime
		}
		v, err := marshalFollowed(f)
		if err != nil {
			return err
		}
		return b.Put(f.Key.Bytes(), v)
	})
}

// PutFollowedIfChanged is like PutFollowed, but does not wake the disk if only time has passed. isHeard says that the publisher
// still answers, so that f.Heard advances like a clock.
func (c *Catalog) PutFollowedIfChanged(f *Followed, isHeard bool) error {
	stored, ok, err := followed.get(c.db, f.Key.Bytes())
	if err != nil || !ok || f.IsClockDue(stored.OldVersions, time.Now()) {
		return c.PutFollowed(f)
	}
	stored.Clock = f.Clock
	if isHeard && !stored.Heard.IsZero() {
		stored.Heard = f.Heard
	}
	was, _ := marshalFollowed(&stored) // after an error, it differs
	now, err := marshalFollowed(f)
	if err != nil || bytes.Equal(was, now) {
		return err
	}
	return c.PutFollowed(f)
}

// RemoveFollowed removes a followed directory and the records of its files.
func (c *Catalog) RemoveFollowed(key Key) error {
	for {
		var paths []string
		for f, err := range c.FollowedFiles(key) {
			if err != nil {
				return err
			}
			paths = append(paths, f.Path)
			if len(paths) == BatchMax {
				break
			}
		}
		if len(paths) == 0 {
			return c.db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(bucketFollowed).Delete(key.Bytes()) })
		}
		if err := c.ChangeFollowedFiles(key, nil, paths); err != nil {
			return err
		}
	}
}

// FollowedFiles yields the records of the files in a followed directory, sorted by path.
func (c *Catalog) FollowedFiles(key Key) iter.Seq2[FollowedFile, error] {
	return followedFiles.iterateRecords(c.db, key.Bytes(), key.Bytes(), false)
}

// FollowedFile returns the record of the file at a local path in a followed directory.
func (c *Catalog) FollowedFile(key Key, path string) (FollowedFile, bool, error) {
	return followedFiles.get(c.db, append(key.Bytes(), path...))
}

// MarkFollowedFileDamaged sets the field Damaged in the record f, unless the record has changed since the caller has read it.
func (c *Catalog) MarkFollowedFileDamaged(key Key, f FollowedFile, found content.ID) (marked bool, err error) {
	err = c.db.Update(func(tx *bbolt.Tx) error {
		k := append(key.Bytes(), f.Path...)
		if now, _, err := followedFiles.getInTx(tx, k); err != nil || now != f {
			return err
		}
		f.Damaged = found
		marked = true
		v, err := json.Marshal(f)
		return errors.Join(err, tx.Bucket(bucketFollowedFiles).Put(k, v))
	})
	return marked, err
}

// ChangeFollowedFiles stores the records in the list put, and deletes the records of the paths in the list
// gone, in one transaction.
func (c *Catalog) ChangeFollowedFiles(key Key, put []FollowedFile, gone []string) error {
	if len(put)+len(gone) == 0 {
		return nil
	}
	return c.db.Update(func(tx *bbolt.Tx) error {
		b := tx.Bucket(bucketFollowedFiles)
		for _, path := range gone {
			if err := b.Delete(append(key.Bytes(), path...)); err != nil {
				return err
			}
		}
		for _, f := range put {
			v, err := json.Marshal(f)
			if err = errors.Join(err, b.Put(append(key.Bytes(), f.Path...), v)); err != nil {
				return err
			}
		}
		return nil
	})
}
