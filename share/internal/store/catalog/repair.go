package catalog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"go.etcd.io/bbolt"
)

// Repair makes a new catalog of the readable parts of the damaged one at path, and keeps the damaged file under
// another name. No process may have the catalog open.
//
// A share is lost if any of its records is unreadable. The indexes are rebuilt.
func Repair(path string) (r report.CatalogRepaired, err error) {
	// Open would delete the listings of all shares if it created an empty catalog beside them.
	dir, err := os.MkdirTemp(filepath.Dir(path), ".repair-")
	if err != nil {
		return r, err
	}
	defer os.RemoveAll(dir)
	c, err := Open(filepath.Join(dir, "catalog.db"))
	if err != nil {
		return r, err
	}
	defer c.Close()
	c.DisableSync()
	if err := c.SetFinishedSteps(0); err != nil { // any release may have written the damaged catalog
		return r, err
	}
	r, err = c.salvageFrom(path)
	if err != nil {
		return r, fmt.Errorf("repair %s: %w", path, err)
	}
	if err := errors.Join(c.db.Sync(), c.Close()); err != nil {
		return r, err
	}
	r.Kept = osfile.DamagedName(path)
	if r.Intact {
		r.Kept = osfile.MarkedName(path, ".old")
	}
	if os.Link(path, r.Kept) != nil { // some file systems have no links, and a crash between the two renames leaves no catalog
		if err := osfile.Rename(path, r.Kept); err != nil {
			return r, err
		}
	}
	return r, errors.Join(osfile.Rename(filepath.Join(dir, "catalog.db"), path), osfile.SyncDir(filepath.Dir(path)))
}

// salvageFrom copies the readable records of the damaged catalog at path to the new catalog c.
func (c *Catalog) salvageFrom(path string) (r report.CatalogRepaired, err error) {
	if info, err := os.Stat(path); err != nil || info.Size() == 0 { // bbolt would write to an empty file
		return r, err
	}
	var old *bbolt.DB
	readUntilDamage(func() {
		old, err = bbolt.Open(path, 0o600, &bbolt.Options{Timeout: lockWait, ReadOnly: true})
	})
	if err != nil && !isDamagedFileError(err) {
		return r, err
	}
	if old == nil || err != nil {
		return r, nil // nothing is readable
	}
	defer readUntilDamage(func() { old.Close() })
	s := &salvage{c: c, old: old, gaps: map[string]gap{}}
	for _, name := range [][]byte{bucketOutboards, bucketOwners, bucketOwnerNotes, bucketFollowed, bucketFollowedFiles, bucketRestricted, bucketVersions, bucketSightings,
		bucketWithdrawals, bucketNetwork, bucketContentNetworks, bucketClosedContents, bucketFarCommands, bucketKeptCommands, bucketLinked, bucketLinkHolders,
		bucketSaved, bucketFetched, bucketLeftOut, bucketExcluded, bucketInherited, bucketSpellings,
		bucketTargets, bucketReplicas, bucketParts, bucketStored, bucketDamaged, bucketStore, bucketRemoved, bucketDoubtful,
		bucketRevoked, bucketUnseeded} {
		if err := s.copyBucket(name); err != nil {
			return r, err
		}
	}
	_, r.LostFollowed = s.gaps[string(bucketFollowed)]
	r.Replicas, err = s.dropReplicasIfIncomplete()
	if err != nil {
		return r, err
	}
	err = s.copyShares(&r)
	r.Intact = len(s.gaps) == 0 && len(r.Lost) == 0 && s.hasBucketsOfShares()
	return r, err
}

// hasBucketsOfShares reports whether the old catalog has the buckets that every catalog has. Damage can hide a bucket,
// which then looks like an empty one.
func (s *salvage) hasBucketsOfShares() (has bool) {
	readUntilDamage(func() {
		s.old.View(func(tx *bbolt.Tx) error {
			has = tx.Bucket(bucketShares) != nil && tx.Bucket(bucketPaths) != nil && tx.Bucket(bucketFiles) != nil
			return nil
		})
	})
	return has
}

type salvage struct {
	c    *Catalog
	old  *bbolt.DB
	gaps map[string]gap // by the name of the bucket
}

// gap is a range of keys whose records can't be read. Its fields are the readable keys on both sides of the range; nil: the
// range is open on that side.
type gap struct{ after, before []byte }

// overlapsPrefix reports whether a record whose key begins with prefix may be missing.
func (g gap) overlapsPrefix(prefix []byte) bool {
	return (bytes.HasPrefix(g.after, prefix) || bytes.Compare(prefix, g.after) > 0) && (g.before == nil || bytes.Compare(prefix, g.before) < 0)
}

// readUntilDamage calls fn, and reports whether fn has ended at a damaged page.
func readUntilDamage(fn func()) (damaged bool) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			if !isDamagedPagePanic(r) {
				panic(r)
			}
			damaged = true
		}
	}()
	fn()
	return false
}

// readBucketAroundDamage calls fn for each readable record of a bucket: first forward up to the first damaged page,
// then backward from the end. So a single damaged page costs only its own records. It returns the sequence number of
// the bucket, or 0 if it can't be read.
func (s *salvage) readBucketAroundDamage(bucket []byte, fn func(k, v []byte) error) (sequence uint64, err error) {
	var last, first []byte // the keys beside the gap
	exists := false
	failed := error(nil)
	visit := func(k, v []byte) bool {
		failed = fn(bytes.Clone(k), bytes.Clone(v))
		return failed == nil
	}
	in := func(fn func(*bbolt.Bucket)) (damaged bool) {
		return readUntilDamage(func() {
			s.old.View(func(tx *bbolt.Tx) error {
				if b := tx.Bucket(bucket); b != nil {
					exists = true
					fn(b)
				}
				return nil
			})
		})
	}
	damaged := in(func(b *bbolt.Bucket) {
		sequence = b.Sequence()
		cursor := b.Cursor()
		for k, v := cursor.First(); k != nil && visit(k, v); k, v = cursor.Next() {
			last = bytes.Clone(k)
		}
	})
	if !damaged || failed != nil {
		return sequence, failed
	}
	if exists {
		in(func(b *bbolt.Bucket) {
			cursor := b.Cursor()
			for k, v := cursor.Last(); k != nil && bytes.Compare(k, last) > 0 && visit(k, v); k, v = cursor.Prev() {
				first = bytes.Clone(k)
			}
		})
	}
	s.gaps[string(bucket)] = gap{last, first}
	return sequence, failed
}

// newBatchWriter returns two functions. add queues a change, and writes the queue in one transaction when it has BatchMax
// changes. flush writes the changes that are still queued.
func (s *salvage) newBatchWriter() (add func(change func(*bbolt.Tx) error) error, flush func() error) {
	var batch []func(*bbolt.Tx) error
	flush = func() error {
		err := s.c.db.Update(func(tx *bbolt.Tx) error {
			for _, change := range batch {
				if err := change(tx); err != nil {
					return err
				}
			}
			return nil
		})
		batch = nil
		return err
	}
	return func(change func(*bbolt.Tx) error) error {
		batch = append(batch, change)
		if len(batch) < BatchMax {
			return nil
		}
		return flush()
	}, flush
}

// recordChecks has the buckets whose records copyBucket can check, by their names.
var recordChecks = map[string]func(k, v []byte) error{
	string(bucketReplicas):      replicas.checkRecord,
	string(bucketParts):         parts.checkRecord,
	string(bucketStored):        stored.checkRecord,
	string(bucketOwners):        replicaOwners.checkRecord,
	string(bucketFollowed):      followed.checkRecord,
	string(bucketFollowedFiles): followedFiles.checkRecord,
}

func (t table[V]) checkRecord(k, v []byte) error {
	_, err := t.decode(k, v)
	return err
}

// copyBucket copies the readable and valid records of a bucket to the new catalog.
func (s *salvage) copyBucket(name []byte) error {
	add, flush := s.newBatchWriter()
	some := false
	sequence, err := s.readBucketAroundDamage(name, func(k, v []byte) error {
		if check, ok := recordChecks[string(name)]; ok && check(k, v) != nil {
			s.gaps[string(name)] = gap{}
			return nil
		}
		some = true
		return add(func(tx *bbolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists(name)
			if err != nil {
				return err
			}
			return b.Put(k, v)
		})
	})
	if err != nil || !some {
		return err
	}
	if err := add(func(tx *bbolt.Tx) error { return tx.Bucket(name).SetSequence(sequence) }); err != nil {
		return err
	}
	return flush()
}

// dropReplicasIfIncomplete deletes the records of all replicas if a record of a replica or an outboard was unreadable, because
// these records depend on each other.
func (s *salvage) dropReplicasIfIncomplete() (kept bool, err error) {
	buckets := [][]byte{bucketReplicas, bucketParts, bucketStored, bucketDamaged, bucketStore, bucketRemoved, bucketDoubtful}
	if !slices.ContainsFunc(append(buckets, bucketOutboards), func(name []byte) bool {
		_, damaged := s.gaps[string(name)]
		return damaged
	}) {
		return true, nil
	}
	return false, s.c.db.Update(func(tx *bbolt.Tx) error {
		for _, name := range buckets {
			if tx.Bucket(name) == nil {
				continue
			}
			if err := tx.DeleteBucket(name); err != nil {
				return err
			}
			if _, err := tx.CreateBucket(name); err != nil {
				return err
			}
		}
		return nil
	})
}

// copyShares adds the shares whose records are complete to the new catalog.
func (s *salvage) copyShares(r *report.CatalogRepaired) error {
	found := map[Key]Record{}
	sequence, err := s.readBucketAroundDamage(bucketShares, func(k, v []byte) error {
		if x, err := decodeShare(k, v); err == nil && x.isComplete() {
			found[x.Key] = x
		}
		return nil
	})
	if err != nil {
		return err
	}
	lost := map[Key]string{}
	if _, err := s.readBucketAroundDamage(bucketPaths, func(path, k []byte) error {
		if _, ok := found[parseShareKeyPrefix(k)]; !ok {
			lost[parseShareKeyPrefix(k)] = string(path)
		}
		return nil
	}); err != nil {
		return err
	}
	single := map[Key]bool{} // shares of one file whose record was read
	if _, err := s.readBucketAroundDamage(bucketFiles, func(k, v []byte) error {
		key := parseShareKeyPrefix(k)
		f, err := decodeFile(k, v)
		if x, ok := found[key]; ok && (err != nil || !s.hasOutboardIfNeeded(f)) {
			lost[key] = x.Path
		} else if x.Kind == names.KindFile {
			single[key] = true
		}
		return nil
	}); err != nil {
		return err
	}
	if g, damaged := s.gaps[string(bucketFiles)]; damaged {
		for key, x := range found {
			if !single[key] && g.overlapsPrefix(key.Bytes()) {
				lost[key] = x.Path
			}
		}
	}
	if g, damaged := s.gaps[string(bucketInherited)]; damaged {
		for key, x := range found {
			if how := x.HowAdded(); how != nil && len(how.Inherited) >= InheritedInRecord && g.overlapsPrefix(key.Bytes()) {
				lost[key] = x.Path // its next version would have excluded files
			}
		}
	}
	add, flush := s.newBatchWriter()
	for key, x := range found {
		if _, gone := lost[key]; gone {
			continue
		}
		r.Shares++
		sequence = max(sequence, uint64(key))
		if err := add(func(tx *bbolt.Tx) error { return errors.Join(putShare(tx, x), indexShare(tx, x)) }); err != nil {
			return err
		}
	}
	if _, err := s.readBucketAroundDamage(bucketFiles, func(k, v []byte) error {
		f, err := decodeFile(k, v)
		x, ok := found[f.Share]
		if _, gone := lost[f.Share]; gone || !ok || err != nil {
			return nil
		}
		return add(func(tx *bbolt.Tx) error {
			return putFile(tx, f.Share, HashedFile{Path: f.Path, Record: f.FileRecord, Watched: x.Watch != nil})
		})
	}); err != nil {
		return err
	}
	if err := add(func(tx *bbolt.Tx) error { return tx.Bucket(bucketShares).SetSequence(sequence) }); err != nil {
		return err
	}
	if err := flush(); err != nil {
		return err
	}
	for key, path := range lost {
		r.Lost = append(r.Lost, path)
		if scope := found[key].Scope; scope != (report.Scope{}) { // the next Add of the path must not widen it
			if err := s.c.Restrict(path, scope); err != nil {
				return err
			}
		}
	}
	slices.Sort(r.Lost)
	return nil
}

// parseShareKeyPrefix returns the key of a share at the beginning of k; 0: k is too short.
func parseShareKeyPrefix(k []byte) Key {
	if len(k) < 8 {
		return 0
	}
	return Key(binary.BigEndian.Uint64(k))
}

// hasOutboardIfNeeded reports whether the new catalog has the outboard of a file, or the file needs none.
func (s *salvage) hasOutboardIfNeeded(f File) bool {
	groups := content.GroupCount(f.Identity.Size)
	if _, damaged := s.gaps[string(bucketOutboards)]; !damaged || groups == 1 {
		return true
	}
	o, err := s.c.Outboard(f.ID, f.Identity.Size)
	return err == nil && o != nil
}
