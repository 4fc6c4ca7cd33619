package catalog

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// ErrChanged is returned if a path no longer has the content that was shared. Nothing was recorded, so the
// caller must add the path again from the start.
var ErrChanged = errors.New("changed since it was added")

// ErrReplaced is returned if the share was removed or added again in the meantime.
var ErrReplaced = errors.New("replaced in the meantime")

func decodeShare(k, v []byte) (Record, error) {
	r, ok := decodeSimpleRecord(v)
	if !ok {
		if err := json.Unmarshal(v, &r); err != nil {
			return r, fmt.Errorf("catalog: share record %x: %w", k, err)
		}
	}
	if len(k) != 8 {
		return r, fmt.Errorf("catalog: share record with the key %x", k)
	}
	r.Key = Key(binary.BigEndian.Uint64(k))
	return r, nil
}

func putShare(tx *bbolt.Tx, r Record) error {
	v, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return tx.Bucket(bucketShares).Put(r.Key.Bytes(), v)
}

// Begin records that the file or directory at path is being added, and returns the key for its share.
func (c *Catalog) Begin(path string) (Key, error) {
	return c.insertRecord(Record{Share: report.Share{Path: path}, Stage: stageAdding})
}

// insertRecord stores r under a new key, without index entries, and returns the key.
func (c *Catalog) insertRecord(r Record) (Key, error) {
	err := c.db.Update(func(tx *bbolt.Tx) (err error) {
		r.Key, err = allocateKey(tx.Bucket(bucketShares))
		if err != nil {
			return err
		}
		return putShare(tx, r)
	})
	if err != nil {
		return 0, err
	}
	return r.Key, nil
}

// Finish makes a share live, and removes the previous record that its owner has of the path. The argument rest has the files that
// are not recorded yet. If r has no key, these must be all files of the share. Finish then assigns a key, and
// records everything in one transaction.
func (c *Catalog) Finish(r *Record, rest ...HashedFile) error {
	old, err := c.MakeLive(r, rest...)
	if err == nil && old != 0 {
		c.Remove(old) // if this fails, r is still live, and the next Open removes the old share
	}
	return err
}

// MakeLive is like Finish, but does not remove the previous share, because that may take long. It returns the
// key of the previous share, or 0.
func (c *Catalog) MakeLive(r *Record, rest ...HashedFile) (old Key, err error) {
	c.Spellings.Add(r.Path)
	r.Stage = r.finalStage()
	given := r.Key
	err = c.updateBatched(func(tx *bbolt.Tx) (err error) {
		if given == 0 {
			r.Key, err = allocateKey(tx.Bucket(bucketShares))
			if err != nil {
				return err
			}
		}
		if err := putFiles(tx, r.Key, rest); err != nil {
			return err
		}
		previous, err := markPreviousShareRemoving(tx, *r)
		if err != nil {
			return err
		}
		old = previous.Key
		return errors.Join(putShare(tx, *r), indexShare(tx, *r), c.updateWithdrawal(tx, *r), c.updateWithdrawal(tx, previous),
			c.recordSuccession(tx, previous, *r), unmarkUnseeded(tx, r.Path))
	})
	if err != nil {
		r.Key = given
	}
	return old, err
}

// markPreviousShareRemoving sets the stage of the share that r replaces to "removing", and returns its record. The key
// of the result is 0 if r replaces no share.
func markPreviousShareRemoving(tx *bbolt.Tx, r Record) (previous Record, err error) {
	previous, err = loadByOwner(tx, r.Owner, r.Path)
	switch {
	case err != nil:
		return previous, err
	case r.Instead != 0 && previous.Key != r.Instead:
		return previous, ErrReplaced
	case previous.Key == 0:
		return previous, nil
	case r.InsteadSeq != 0 && previous.Seq != r.InsteadSeq:
		return previous, ErrReplaced
	}
	previous.Stage = stageRemoving
	return previous, errors.Join(putShare(tx, previous), unindexShare(tx, previous))
}

func indexShare(tx *bbolt.Tx, r Record) error {
	if !r.Owner.IsZero() {
		return errors.Join(tx.Bucket(bucketOwned).Put(ownedKey(r), nil), tx.Bucket(bucketIDs).Put(append(r.ID[:], r.Key.Bytes()...), nil))
	}
	name := r.Name.Digest()
	return errors.Join(
		tx.Bucket(bucketPaths).Put([]byte(r.Path), r.Key.Bytes()),
		tx.Bucket(bucketNames).Put(append(name[:], r.Key.Bytes()...), nil),
		tx.Bucket(bucketIDs).Put(append(r.ID[:], r.Key.Bytes()...), nil),
		indexAudiencesAndWords(tx, r))
}

// Update replaces the record of a share that is not being added or removed. Its name, content ID and path
// must not change. If the share was removed or revised since r was read, Update does nothing.
func (c *Catalog) Update(r Record) error { return c.replaceShare(r, nil) }

// Renew is like Update, but for a share that is added again with the same content. It returns ErrChanged if
// the share was removed or revised.
func (c *Catalog) Renew(r Record) error { return c.replaceShare(r, ErrChanged) }

func (c *Catalog) replaceShare(r Record, errIfRemoved error) error {
	return c.updateShareUnlessRemoved(r.Key, errIfRemoved, func(tx *bbolt.Tx, now Record) error {
		if now.ID != r.ID || now.Attrs != r.Attrs {
			return errIfRemoved
		}
		return errors.Join(rewriteShare(tx, now, r), c.updateWithdrawal(tx, now), c.recordSuccession(tx, now, r))
	})
}

// Amend changes fields of a share's record that have no index, such as the list of problems. It may call the
// function change more than once. Amend returns ErrReplaced if the share was removed.
func (c *Catalog) Amend(key Key, change func(*Record)) error {
	return c.updateShareUnlessRemoved(key, ErrReplaced, func(tx *bbolt.Tx, now Record) error {
		change(&now)
		return putShare(tx, now)
	})
}

// updateShareUnlessRemoved calls change with the record of a share. If the share was removed, it returns errIfRemoved.
func (c *Catalog) updateShareUnlessRemoved(key Key, errIfRemoved error, change func(tx *bbolt.Tx, now Record) error) error {
	return c.updateBatched(func(tx *bbolt.Tx) error {
		now, ok, err := shares.getInTx(tx, key.Bytes())
		if err != nil {
			return err
		}
		if !ok || !now.isComplete() {
			return errIfRemoved
		}
		return change(tx, now)
	})
}

func unindexShare(tx *bbolt.Tx, r Record) error {
	if !r.Owner.IsZero() {
		return errors.Join(tx.Bucket(bucketOwned).Delete(ownedKey(r)), tx.Bucket(bucketIDs).Delete(append(r.ID[:], r.Key.Bytes()...)))
	}
	name := r.Name.Digest()
	err := errors.Join(
		tx.Bucket(bucketNames).Delete(append(name[:], r.Key.Bytes()...)),
		tx.Bucket(bucketIDs).Delete(append(r.ID[:], r.Key.Bytes()...)),
		unindexAudiencesAndWords(tx, r))
	if paths := tx.Bucket(bucketPaths); bytes.Equal(paths.Get([]byte(r.Path)), r.Key.Bytes()) {
		err = errors.Join(err, paths.Delete([]byte(r.Path)))
	}
	return err
}

// Remove removes a share from the catalog, even if the share was only partly added or removed. The user's
// files stay. Remove first deletes the share's index entries, then the records of its files in batches, and
// the share's own record with the last batch.
func (c *Catalog) Remove(key Key) error { return c.RemoveUntil(context.Background(), key) }

// RemoveUntil is like Remove, but stops after a batch if ctx has ended, because removing a million files
// takes many seconds. The next Open removes the remaining files.
func (c *Catalog) RemoveUntil(ctx context.Context, key Key) error {
	batch := BatchMax
	tried := false // tried: deleteContentIndexEntries was called
	for more := true; more; more = more && ctx.Err() == nil {
		err := c.updateBatched(func(tx *bbolt.Tx) error {
			more = false
			r, ok, err := shares.getInTx(tx, key.Bytes())
			if err != nil || !ok {
				return err
			}
			if r.isComplete() {
				if err := errors.Join(unindexShare(tx, r), c.updateWithdrawal(tx, r), c.recordRemoval(tx, r)); err != nil {
					return err
				}
			}
			more, err = deleteFileRecordBatch(tx, key, batch)
			if err != nil {
				return err
			}
			if !more {
				return errors.Join(deleteInherited(tx, key), tx.Bucket(bucketShares).Delete(key.Bytes()))
			}
			if r.Stage == stageRemoving {
				return nil
			}
			r.Stage = stageRemoving
			return putShare(tx, r)
		})
		if err == nil && more && !tried {
			tried = true
			var complete bool
			complete, err = c.deleteContentIndexEntries(ctx, key)
			if complete {
				batch = removeMax
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

const (
	// removeMax is the number of files, or of entries in the bucket "contents", that one transaction of a long
	// removal reads. It is larger than BatchMax, because these entries are next to each other and fill few
	// pages, and because each transaction also writes the list of all free pages.
	removeMax = 10 * BatchMax
	// If at least one in sweepShare entries of the bucket "contents" belongs to a share, reading the whole bucket
	// is faster than searching for each entry of the share.
	sweepShare = 50
)

// deleteContentIndexEntries deletes the entries of a large share in the bucket "contents", in the order of their
// content IDs. In the order of the files, each entry would be on another page, and each transaction would write a
// large part of the bucket.
//
// complete is false if deleteContentIndexEntries stops early, because few entries belong to the share or ctx has ended.
// deleteFileRecordBatch then deletes the other entries.
func (c *Catalog) deleteContentIndexEntries(ctx context.Context, key Key) (complete bool, err error) {
	for from := []byte{}; from != nil; {
		if ctx.Err() != nil {
			return false, nil
		}
		var next []byte
		err := c.updateBatched(func(tx *bbolt.Tx) error {
			next = nil
			complete = true
			contents := tx.Bucket(bucketContents)
			var own [][]byte
			read := 0
			cursor := contents.Cursor()
			for k, _ := cursor.Seek(from); k != nil; k, _ = cursor.Next() {
				if read == removeMax {
					next = bytes.Clone(k)
					break
				}
				read++
				if bytes.HasPrefix(k[32:], key.Bytes()) {
					own = append(own, bytes.Clone(k))
				}
			}
			if next != nil && len(own)*sweepShare < read { // IDs are hashes, so the rest of the bucket is alike
				next = nil
				complete = false
			}
			return deleteKeys(contents, own)
		})
		if err != nil {
			return false, err
		}
		from = next
	}
	return complete, nil
}

// deleteFileRecordBatch removes up to max files of a share, and the outboards that no file needs any more. It removes
// at most BatchMax files with an outboard, because outboards are large and sorted by hashes.
func deleteFileRecordBatch(tx *bbolt.Tx, key Key, max int) (more bool, err error) {
	files := tx.Bucket(bucketFiles)
	var gone [][]byte
	ids := map[content.ID]bool{}
	outboards := 0
	for k, v := range entriesWithPrefix(files, key.Bytes()) {
		if len(gone) == max || outboards == BatchMax {
			more = true
			break
		}
		f, err := decodeFileRecord(v)
		if err != nil {
			return false, err
		}
		gone = append(gone, bytes.Clone(k))
		ids[f.ID] = true
		if content.GroupCount(f.Identity.Size) > 1 {
			outboards++
		}
		err = errors.Join(tx.Bucket(bucketContents).Delete(contentKey(f.ID, key, string(k[8:]))),
			tx.Bucket(bucketInodes).Delete(inodeKey(f.Identity, key, string(k[8:]))))
		if err != nil {
			return false, err
		}
	}
	if err := deleteKeys(files, gone); err != nil {
		return false, err
	}
	for id := range ids {
		if err := dropOutboardIfUnused(tx, id); err != nil {
			return false, err
		}
	}
	return more, nil
}

// NewFile is the share of a single file whose path and name are new to the catalog.
type NewFile struct {
	Record Record
	File   HashedFile
	// Added is set by AddNew if it has recorded the share. Otherwise the path or name is already shared, or
	// the name was withdrawn.
	Added bool
	// Alone is set by AddNew if no other share has the same file, and the catalog has no restricted files.
	Alone bool

	encoded []byte // Record in its stored format
}

// Encode encodes the record for AddNew. It may be called concurrently for several files. The field Record
// must not be changed afterwards.
func (f *NewFile) Encode() (err error) {
	f.Record.Stage = StageLive
	f.encoded, err = json.Marshal(f.Record)
	return err
}

func isNewPathAndName(tx *bbolt.Tx, path string, name names.Name) bool {
	digest := name.Digest()
	return tx.Bucket(bucketPaths).Get([]byte(path)) == nil &&
		!hasKeyWithPrefix(tx.Bucket(bucketNames), digest[:]) &&
		!isWithdrawn(tx, digest)
}

func isWithdrawn(tx *bbolt.Tx, name [32]byte) bool {
	return getOptional(tx, bucketWithdrawals, name[:]) != nil
}

// AddNew adds the shares whose path and name are new to the catalog, in one transaction, and sets the field
// Added of their files. The caller must have called Encode for each file.
func (c *Catalog) AddNew(files []*NewFile) error {
	paths := make([]string, len(files))
	for i, f := range files {
		paths[i] = f.Record.Path
	}
	c.Spellings.Add(paths...)

	return c.updateBatched(func(tx *bbolt.Tx) (err error) {
		for _, f := range files {
			f.Added = isNewPathAndName(tx, f.Record.Path, f.Record.Name)
			f.Alone = tx.Bucket(bucketRestricted) == nil && !hasFile(tx, f.File.Record.ID)
		}
		for _, f := range files {
			if !f.Added {
				continue
			}
			f.Record.Key, err = allocateKey(tx.Bucket(bucketShares))
			if err != nil {
				return err
			}
			err = errors.Join(putFile(tx, f.Record.Key, f.File), tx.Bucket(bucketShares).Put(f.Record.Key.Bytes(), f.encoded), indexShare(tx, f.Record))
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// PathRecords has the records of a path.
type PathRecords struct {
	Share Record     // the share of the path; its Key is 0 if there is none
	File  FileRecord // the file of this share; its ID is zero if the share is a directory
	// Alone is true if this share is the newest of its name, the name is not withdrawn, no other share has the
	// same file, and the catalog has no restricted files.
	Alone bool
	// New is true if AddNew can record the path: the path is not shared, and the name is neither shared nor
	// withdrawn.
	New bool
}

// ReadPath reads in one transaction what is needed to add a path, which may be shared already.
func (c *Catalog) ReadPath(path string) (PathRecords, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) (PathRecords, error) { return loadPathRecords(tx, path) })
}

// ReadPaths is like ReadPath for several paths with their names.
func (c *Catalog) ReadPaths(paths []string, of []names.Name) ([]PathRecords, error) {
	return queryInReadTx(c.db, func(tx *bbolt.Tx) ([]PathRecords, error) {
		all := make([]PathRecords, len(paths))
		for i, path := range paths {
			var err error
			all[i], err = loadPathRecords(tx, path)
			if err != nil {
				return nil, err
			}
			all[i].New = all[i].Share.Key == 0 && isNewPathAndName(tx, path, of[i])

			isShared := func(other string) bool { return tx.Bucket(bucketPaths).Get([]byte(other)) != nil }
			if slices.ContainsFunc(c.ListSpellings(path)[1:], isShared) {
				all[i].New = false
			}
		}
		return all, nil
	})
}

func loadPathRecords(tx *bbolt.Tx, path string) (PathRecords, error) {
	key := tx.Bucket(bucketPaths).Get([]byte(path))
	if key == nil {
		return PathRecords{}, nil
	}
	r, ok, err := shares.getInTx(tx, key)
	if err != nil || !ok || r.Kind != names.KindFile {
		return PathRecords{Share: r}, err
	}
	file, _, err := files.getInTx(tx, append(r.Key.Bytes(), path...))
	name := r.Name.Digest()
	alone := tx.Bucket(bucketRestricted) == nil && !isWithdrawn(tx, name) && newestShareNamed(tx, name) == r.Key && hasExactlyOneFile(tx, r.ID)
	return PathRecords{Share: r, File: file.FileRecord, Alone: alone}, err
}
