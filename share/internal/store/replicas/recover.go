package replicas

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// The store can have files without a record: the catalog was lost or damaged, the disk comes from another
// machine, or a crash came between the move of a downloaded file and its record. They may be the last copies.
// So Recover verifies them, and records each intact one as a replica. It leaves damaged files, and the listings
// of incomplete directories, as they are: see Strays.

const (
	// recoverRate limits how fast Recover reads, in bytes per second, because the disk has other work.
	recoverRate = 100 << 20
	// mergeAfter is how long each file of a recovered directory also remains a separate replica. During this time,
	// a group can find the files that it has pinned separately.
	mergeAfter = time.Minute
)

// Run recovers files without a record, now and each time that the disk of the store is mounted again. It
// returns nil when ctx ends.
func (s *Store) Run(ctx context.Context) error {
	for {
		err := s.Recover(ctx)
		if err == nil && chans.Await(ctx, time.After(mergeAfter)) == nil {
			err = s.MergeRecovered(ctx)
		}
		if err != nil && ctx.Err() == nil && !errors.Is(err, report.ErrNotMounted) {
			s.Log.Warn("recovering replicas without a record failed", "err", err)
		}
		if chans.Await(ctx, s.mounted) != nil {
			return nil
		}
	}
}

// Recover verifies the files of the store that have no record, and records the intact ones.
func (s *Store) Recover(ctx context.Context) error {
	s.recovering.Lock()
	defer s.recovering.Unlock()
	s.deleteReplacedFiles() // otherwise they would be recovered; shortenChains reports a failure
	strays, patches, err := s.findUnrecordedFiles(ctx)
	s.setUnrecordedFiles(strays)
	s.protectBases(patches)
	defer s.protectBases(nil)
	s.shortenChains(ctx)
	if err != nil || len(strays)+len(patches) == 0 {
		return err
	}
	s.Log.Info("files in the store of replicas have no record, and are verified", "files", len(strays)+len(patches))
	pace := disk.NewPacer(recoverRate)
	hashed := func(n int) { pace.Wait(ctx, n) }
	var batch []catalog.HashedFile
	var bytes int64
	var listings []catalog.HashedFile
	for i := range strays {
		f, err := s.verifyUnrecordedFile(ctx, strays[i].ID, hashed)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			strays[i].Damaged = true
		} else if isListing(f) {
			strays[i].Kind = names.KindDir
			listings = append(listings, f)
		} else {
			batch = append(batch, f)
			bytes += strays[i].Size
		}
		if len(batch) == catalog.BatchMax || bytes >= flushBytes || i == len(strays)-1 {
			if err := s.recordFilesAsReplicas(batch); err != nil {
				return err
			}
			batch = nil
			bytes = 0
		}
	}
	if err := s.recoverPatches(ctx, patches, hashed); err != nil {
		return err
	}
	for _, f := range listings {
		if err := s.recordDirAsReplica(f); err != nil {
			return err
		}
	}
	s.setUnrecordedFiles(strays)
	left, err := s.Strays()
	for _, h := range left {
		s.Log.Warn("a file in the store of replicas is not a complete replica, and stays as it is", "path", s.storedFilePath(h.ID), "damaged", h.Damaged)
	}
	s.setStrayPatches(patches)
	return err
}

// findUnrecordedFiles returns the plain files that have no record, and the files for recoverPatches.
func (s *Store) findUnrecordedFiles(ctx context.Context) (strays []report.Held, patches []catalog.StoredName, err error) {
	if err := s.checkMounted(); err != nil {
		return nil, nil, err
	}
	dirs, err := disk.ReadDir(s.Dir)
	if err != nil {
		return nil, nil, err
	}
	for _, d := range dirs {
		if len(d.Name()) != 2 || !d.IsDir() {
			continue
		}
		files, err := disk.ReadDir(filepath.Join(s.Dir, d.Name()))
		if err = errors.Join(err, ctx.Err()); err != nil {
			return nil, nil, err
		}
		for _, f := range files {
			name, err := parseStoredName(f.Name())
			id := name.ID
			if err != nil || !f.Type().IsRegular() || id.Hex()[:2] != d.Name() {
				continue
			}
			if s.isUnrecordedForm(name) {
				patches = append(patches, name)
			}
			if !name.Base.IsZero() {
				continue
			}
			if stray, err := s.isUnrecordedFile(id); err != nil {
				return nil, nil, err
			} else if info, err := f.Info(); stray && err == nil {
				strays = append(strays, report.Held{ID: id, Kind: names.KindFile, Size: info.Size(), Bytes: info.Size(), Files: 1})
			}
		}
	}
	return strays, patches, nil
}

// isUnrecordedFile reports whether the store has a file for id, but the catalog has no record of it.
func (s *Store) isUnrecordedFile(id content.ID) (bool, error) {
	s.changing.RLock() // otherwise, the file may be one that is just being recorded or removed
	defer s.changing.RUnlock()
	if _, ok, err := s.Catalog.Replicas.GetStored(id); ok || err != nil {
		return false, err
	}
	info, err := os.Lstat(s.storedFilePath(id))
	return err == nil && info.Mode().IsRegular(), nil
}

// recordFilesAsReplicas records verified files without a record as replicas. It skips a file whose replica is locked by
// Replicate or Release, because Replicate looks for unrecorded files itself.
func (s *Store) recordFilesAsReplicas(files []catalog.HashedFile) error {
	s.changing.RLock()
	defer s.changing.RUnlock()
	var free []catalog.HashedFile
	for _, f := range files {
		if _, err := os.Lstat(f.Path); err != nil {
			continue // it was removed meanwhile
		}
		if leave, busy := s.tryLockReplica(f.Record.ID); busy == nil {
			defer leave()
			free = append(free, f)
		}
	}
	if len(free) == 0 {
		return nil
	}
	recorded, used, err := s.Catalog.Replicas.Recover(free, time.Now())
	return s.countAndAnnounceRecovered(recorded, used, err)
}

// recordDirAsReplica records a directory as a replica, if all its files are in the store.
func (s *Store) recordDirAsReplica(list catalog.HashedFile) error {
	id := list.Record.ID
	leave, busy := s.tryLockReplica(id)
	if busy != nil {
		return nil
	}
	defer leave()
	s.changing.RLock()
	defer s.changing.RUnlock()
	f, err := osfile.Open(list.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	whole, used, err := s.Catalog.Replicas.RecoverDir(list, listing.NewFile(f, list.Record.Identity.Size).Entries(), time.Now())
	if err != nil || !whole {
		return disk.NoSpace(err)
	}
	return s.countAndAnnounceRecovered([]content.ID{id}, used, nil)
}

func (s *Store) countAndAnnounceRecovered(ids []content.ID, used catalog.Charge, err error) error {
	if err != nil {
		return disk.NoSpace(err)
	}
	s.settleReservation(catalog.Charge{}, used)
	s.recovered.Add(int64(len(ids)))
	for _, id := range ids {
		s.announceReplica(id)
	}
	return nil
}

// MergeRecovered removes the replicas of single files that Recover has made, if a directory contains the file
// as well and no group needs it separately.
func (s *Store) MergeRecovered(ctx context.Context) error {
	single := map[content.ID]bool{}
	var dirs []content.ID
	for at, err := range s.Catalog.Replicas.All() {
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		if at.IsRecovered() {
			single[at.ID] = true
		} else if at.Kind == names.KindDir && at.Stage == catalog.ReplicaComplete && !at.Adopted {
			dirs = append(dirs, at.ID)
		}
	}
	if len(single) == 0 {
		return nil
	}
	var both []content.ID
	for _, dir := range dirs {
		for p, err := range s.Catalog.Replicas.Parts(dir) {
			if err = errors.Join(err, ctx.Err()); err != nil {
				return err
			}
			if single[p.ID] {
				delete(single, p.ID)
				both = append(both, p.ID)
			}
		}
	}
	for ids := range slices.Chunk(both, catalog.BatchMax) {
		merged, err := s.Catalog.Replicas.MergeRecovered(ids)
		if err != nil {
			return err
		}
		s.recovered.Add(merged)
	}
	return nil
}

// verifyUnrecordedFile reads the file of the store with this name. It returns an error if the file has other content.
func (s *Store) verifyUnrecordedFile(ctx context.Context, id content.ID, hashed func(n int)) (catalog.HashedFile, error) {
	path := s.storedFilePath(id)
	f, err := osfile.Open(path)
	if err != nil {
		return catalog.HashedFile{}, err
	}
	defer f.Close()
	disk.DropFromCache(f)
	info, err := disk.StatOpen(f)
	if err != nil {
		return catalog.HashedFile{}, err
	}
	found, outboard, err := disk.Hash(ctx, f, info.Size(), false, hashed)
	if err == nil && found != id {
		err = fmt.Errorf("%s: %w", path, ErrDamaged)
	}
	return catalog.HashedFile{Path: path, Record: catalog.FileRecord{ID: id, Identity: disk.IdentityOf(info)}, Outboard: outboard}, err
}

// isListing reports whether a file is the listing of a directory.
func isListing(file catalog.HashedFile) bool {
	return isListingAt(file.Path, file.Record.Identity.Size)
}

func isListingAt(path string, size int64) bool {
	if size == 0 || size > listing.SizeMax {
		return false
	}
	f, err := osfile.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	for _, err := range listing.NewFile(f, size).Entries() {
		if err != nil {
			return false
		}
	}
	return true
}

func (s *Store) setUnrecordedFiles(all []report.Held) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.strays = slices.Clone(all)
}

// Strays returns the files in the store that are no replicas: damaged ones, and listings of directories that
// are not complete.
func (s *Store) Strays() (all []report.Held, err error) {
	s.mu.Lock()
	known := s.strays
	s.mu.Unlock()
	for _, h := range known {
		stray, err := s.isUnrecordedFile(h.ID)
		if err != nil {
			return nil, err
		}
		if stray {
			all = append(all, h)
		}
	}
	return append(all, s.describeStrayPatches()...), nil
}

// RemoveStray deletes a file that Strays has returned.
func (s *Store) RemoveStray(id content.ID) error {
	if err := s.checkMounted(); err != nil {
		return err
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	for _, name := range s.findStrayPatches() {
		if name.ID != id {
			continue
		}
		if err := deleteIfExists(s.pathOf(name)); err != nil {
			return err
		}
	}
	if _, ok, err := s.Catalog.Replicas.GetStored(id); ok || err != nil {
		return err
	}
	return deleteIfExists(s.storedFilePath(id))
}

// Recovered returns a number that changes when replicas were recorded or merged without a call of Replicate or
// Release.
func (s *Store) Recovered() int64 { return s.recovered.Load() }
