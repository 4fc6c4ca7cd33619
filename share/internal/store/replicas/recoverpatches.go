package replicas

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/replicas/patch"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// patchRecovery records the patches that no record names. Their contents may have records of other files, if the catalog is older
// than the store or they were downloaded again. It also records the plain file of a content that such a catalog has as a patch.
type patchRecovery struct {
	store  *Store
	found  map[content.ID][]catalog.StoredName
	begun  map[content.ID]bool
	hashed func(n int)
}

// recoverPatches is called after the plain files have been recorded. It leaves damaged patches as they are.
func (s *Store) recoverPatches(ctx context.Context, patches []catalog.StoredName, hashed func(n int)) error {
	r := &patchRecovery{store: s, found: map[content.ID][]catalog.StoredName{}, begun: map[content.ID]bool{}, hashed: hashed}
	for _, name := range patches {
		r.found[name.ID] = append(r.found[name.ID], name)
	}

	for _, name := range patches {
		r.recoverContent(ctx, name.ID)
	}
	return ctx.Err()
}

// recoverContent recovers the bases first.
func (r *patchRecovery) recoverContent(ctx context.Context, id content.ID) {
	if r.begun[id] {
		return
	}
	r.begun[id] = true

	for _, name := range r.found[id] {
		r.recoverContent(ctx, name.Base)
		if err := r.recoverPatch(ctx, name); err != nil && ctx.Err() == nil {
			r.store.Log.Warn("a patch in the store of replicas can't be used, and stays as it is", "path", r.store.pathOf(name), "err", err)
		}
	}
}

func (r *patchRecovery) recoverPatch(ctx context.Context, name catalog.StoredName) error {
	s := r.store
	leave, err := s.lockReplica(ctx, name.ID)
	if err != nil {
		return err
	}
	defer leave()
	if !s.isUnrecordedForm(name) {
		return nil
	}

	c, err := r.openPatch(name)
	if err != nil {
		return err
	}
	defer c.Close()
	table, err := c.getTable(name.ID)
	if err != nil {
		return err
	}
	id, outboard, err := disk.Hash(ctx, c, table.Size, false, r.hashed)
	if err != nil || id != name.ID {
		return errors.Join(err, ErrDamaged)
	}

	record := catalog.FileRecord{ID: id, Identity: disk.Identity{Size: table.Size}}
	file := catalog.HashedFile{Path: s.pathOf(name), Record: record, Outboard: outboard}
	err = s.recordRecoveredPatch(file, describePatch(table))
	if errors.Is(err, catalog.ErrChainChanged) && !name.Base.IsZero() { // the base is damaged in other parts, or has another patch
		plain := patch.Table{ID: id, Size: table.Size}
		err = s.rewrite(plain, func(to *os.File) error { return patch.Write(ctx, to, plain, c) })
		if err == nil {
			err = s.Catalog.Replicas.MarkDoubtful(name)
		}
	}
	if err != nil {
		if !s.isOnDisk(id) { // it may be recorded as a plain file that was never written
			s.recordDamage(id, 0, err)
		}
		return err
	}
	return errors.Join(s.Catalog.Replicas.ClearDamage(id), s.deleteReplacedFiles())
}

// openPatch uses the recorded file of each base, or else an unrecorded one.
func (r *patchRecovery) openPatch(name catalog.StoredName) (*Content, error) {
	needed := []catalog.StoredName{name}
	for base := name.Base; !base.IsZero(); base = needed[0].Base {
		if len(needed) == catalog.ChainMax {
			return nil, patch.ErrMalformed
		}
		record, isRecorded, err := r.store.Catalog.Replicas.GetStored(base)
		if err != nil {
			return nil, err
		}

		next := catalog.StoredName{ID: base, Base: record.Patch.Base}
		if (!isRecorded || disk.IsGone(r.store.pathOf(next))) && len(r.found[base]) > 0 {
			next = r.found[base][0]
		}
		needed = slices.Insert(needed, 0, next)
	}
	return r.store.openFiles(needed, openForReading)
}

// recordRecoveredPatch first records a new content as a plain file. If a crash follows, the next Recover finds the patch again.
func (s *Store) recordRecoveredPatch(file catalog.HashedFile, record catalog.PatchRecord) error {
	var recorded []content.ID
	var used catalog.Charge
	defer func() { s.countAndAnnounceRecovered(recorded, used, nil) }()
	s.changing.Lock()
	defer s.changing.Unlock()
	if _, err := os.Lstat(file.Path); err != nil {
		return err // it was replaced meanwhile
	}

	ids, added, err := s.Catalog.Replicas.Recover([]catalog.HashedFile{file}, time.Now())
	if err != nil {
		return disk.NoSpace(err)
	}
	recorded, used = ids, added
	return s.recordPatch(file.Record.ID, record)
}

// isUnrecordedForm reports whether a file is a patch that no record names, or the plain file of a content that is recorded as a patch.
func (s *Store) isUnrecordedForm(name catalog.StoredName) bool {
	r, _, err := s.Catalog.Replicas.GetStored(name.ID)
	return err == nil && r.Patch.Base != name.Base && !disk.IsGone(s.pathOf(name))
}

// protectBases keeps the files of the bases of these patches, even if their replicas are released.
func (s *Store) protectBases(patches []catalog.StoredName) {
	s.changing.Lock()
	defer s.changing.Unlock()
	s.strayBases = map[content.ID]bool{}
	for _, name := range patches {
		s.strayBases[name.Base] = true
	}
}

func (s *Store) setStrayPatches(patches []catalog.StoredName) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.strayPatches = patches
}

// findStrayPatches returns the patches that the last Recover could not use. The caller holds s.changing.
func (s *Store) findStrayPatches() []catalog.StoredName {
	s.mu.Lock()
	known := slices.Clone(s.strayPatches)
	s.mu.Unlock()
	return slices.DeleteFunc(known, func(name catalog.StoredName) bool { return !s.isUnrecordedForm(name) })
}

func (s *Store) describeStrayPatches() (all []report.Held) {
	s.changing.RLock()
	defer s.changing.RUnlock()
	for _, name := range s.findStrayPatches() {
		if info, err := os.Lstat(s.pathOf(name)); err == nil {
			all = append(all, report.Held{ID: name.ID, Kind: names.KindFile, Size: info.Size(), Bytes: info.Size(), Files: 1, Damaged: true})
		}
	}
	return all
}
