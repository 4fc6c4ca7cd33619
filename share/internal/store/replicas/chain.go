package replicas

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/replicas/patch"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// The versions of a large file form a chain. The newest is a plain file, and each older one is a patch of the next:
//
//	Wednesday (plain) ← Tuesday (patch) ← Monday (patch)
//
// A new version is downloaded whole, and then the former plain file is replaced by a patch. When Tuesday is released, Monday is
// rewritten as a patch of Wednesday. Both changes take these steps:
//
//	write and sync a file in new → mark the new name as doubtful → rename → record it, and mark the old name →
//	delete the marked files that no record names
//
// The two names differ, so the record names a complete file after a crash at any step. No lock is held while a file is written,
// because a patch is right for its base however that is stored. The catalog refuses it if the base has gone meanwhile.

const (
	// patchedMin is the size of the smallest file that becomes a patch, because each patch costs several syncs.
	patchedMin = 1 << 20
	// sharedMin is the fraction of a file that a patch must save, as its denominator.
	sharedMin = 8
	// chainSpansMax limits the tables of a chain to 32 MiB in the memory of a reader.
	chainSpansMax = 1 << 20
)

// linkVersions appends the chain of an older version to that of a newer one, if that saves enough space. It calls onRead with the
// number of bytes that it has read.
func (s *Store) linkVersions(ctx context.Context, older, newer content.ID, onRead func(int64)) error {
	if r, _, err := s.Catalog.Replicas.GetStored(older); err != nil || r.Size < patchedMin {
		return err
	}

	ours, err := s.Catalog.Replicas.Chain(older)
	if err != nil {
		return err
	}
	theirs, err := s.Catalog.Replicas.Chain(newer)
	if err != nil || len(ours) == 0 || len(theirs) == 0 || ours[0].ID == theirs[0].ID {
		return err
	}

	spansLeft := int64(chainSpansMax)
	for _, f := range append(ours, theirs...) {
		spansLeft -= f.Patch.Spans
	}
	isFull := len(ours)+len(theirs) > catalog.ChainMax || spansLeft < patch.SpansMax
	if isFull || isListingAt(s.storedFilePath(ours[0].ID), ours[0].Size) { // the readers of listings need plain files
		return nil
	}

	f, base := ours[0], theirs[len(theirs)-1]
	err = s.replaceByPatch(ctx, f, base, onRead)
	if err != nil && !errors.Is(err, catalog.ErrChainChanged) && !errors.Is(err, report.ErrNoSpace) {
		s.checkContent(ctx, f) // the error does not say whether it was this file, the base or the new patch
		s.checkContent(ctx, base)
	}
	return err
}

func (s *Store) replaceByPatch(ctx context.Context, f, base catalog.StoredFile, onRead func(int64)) error {
	c, err := s.openContent(f.ID)
	if err != nil {
		return err
	}
	defer c.Close()
	baseContent, err := s.openContent(base.ID)
	if err != nil {
		return err
	}
	defer baseContent.Close()
	data := io.NewSectionReader(watchedReader{ctx, c, onRead}, 0, f.Size)
	baseData := io.NewSectionReader(watchedReader{ctx, baseContent, onRead}, 0, base.Size)

	spans, err := patch.FindSpans(ctx, data, baseData)
	table := patch.Table{ID: f.ID, Base: base.ID, Size: f.Size, Spans: spans}
	if err != nil || f.Size-table.FileSize() < f.Size/sharedMin {
		return err
	}

	// If a span matched only because of damage, the repair of one version would damage the other.
	baseContent.dropFromCache()
	if err := verifyContent(ctx, base.ID, baseData); err != nil {
		return err
	}
	return s.rewrite(table, func(to *os.File) error {
		written, err := writeForReadBack(ctx, to, table, data, baseData)
		if err != nil {
			return err
		}
		return verifyContent(ctx, f.ID, io.NewSectionReader(written, 0, f.Size))
	})
}

// writeForReadBack writes the file of a table, and returns its content as the disk has it. base is not used for a plain file.
func writeForReadBack(ctx context.Context, to *os.File, table patch.Table, data, base io.ReaderAt) (io.ReaderAt, error) {
	if err := patch.Write(ctx, to, table, data); err != nil {
		return nil, err
	}
	if err := to.Sync(); err != nil {
		return nil, err
	}
	disk.DropFromCache(to)
	if table.Base.IsZero() {
		return to, nil
	}

	written, err := patch.ReadTable(to, table.ID, table.Base)
	if err != nil {
		return nil, err
	}
	return patch.Open(written, to, readOnly{base}), nil
}

// watchedReader reports its progress, and fails when the context has ended.
type watchedReader struct {
	ctx    context.Context // ReadAt has no parameter for it
	from   io.ReaderAt
	onRead func(int64)
}

func (r watchedReader) ReadAt(b []byte, at int64) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	r.onRead(int64(len(b)))
	return r.from.ReadAt(b, at)
}

type readOnly struct{ io.ReaderAt }

func (readOnly) WriteAt([]byte, int64) (int, error) { return 0, errors.ErrUnsupported }

// rewrite replaces the file of a content by the one that fill writes: a patch, or a plain file if the table has no base.
func (s *Store) rewrite(table patch.Table, fill func(*os.File) error) error {
	path, err := s.writeTemporary(table.FileSize(), fill)
	defer os.Remove(path)
	if err != nil {
		return disk.NoSpace(err)
	}

	name := catalog.StoredName{ID: table.ID, Base: table.Base}
	err = s.moveAndRecord(path, name, describePatch(table))
	return errors.Join(disk.NoSpace(err), s.deleteReplacedFiles())
}

func describePatch(t patch.Table) catalog.PatchRecord {
	if t.Base.IsZero() {
		return catalog.PatchRecord{}
	}
	return catalog.PatchRecord{Base: t.Base, Bytes: t.FileSize(), Spans: int64(len(t.Spans))}
}

// writeTemporary writes and syncs a file of about this size. The caller removes it, also after an error.
func (s *Store) writeTemporary(size int64, fill func(*os.File) error) (path string, _ error) {
	if err := s.checkMounted(); err != nil {
		return "", err
	}
	dir := filepath.Join(s.Dir, "new")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	if err := checkFreeSpaceInDir(dir, size); err != nil {
		return "", err
	}

	path = filepath.Join(dir, "rewritten-"+rand.Text())
	f, err := osfile.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return path, err
	}
	if err := fill(f); err != nil {
		return path, errors.Join(err, f.Close())
	}
	return path, errors.Join(f.Sync(), f.Close())
}

func (s *Store) moveAndRecord(from string, name catalog.StoredName, record catalog.PatchRecord) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	r, _, err := s.Catalog.Replicas.GetStored(name.ID)
	if err != nil {
		return err
	}
	if r.IsPatch() && r.Patch.Base == name.Base { // another call was faster, and its patch may have another size
		return catalog.ErrChainChanged
	}

	if err := s.Catalog.Replicas.MarkDoubtful(name); err != nil {
		return err
	}
	if err := s.moveAndSync(from, s.pathOf(name)); err != nil {
		return err
	}
	return s.recordPatch(name.ID, record)
}

func (s *Store) moveAndSync(from, to string) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	if err := osfile.Rename(from, to); err != nil {
		return err
	}
	return syncDirs(s.Dir, map[string]bool{filepath.Dir(to): true})
}

// recordPatch is called with s.changing held.
func (s *Store) recordPatch(id content.ID, record catalog.PatchRecord) error {
	used, err := s.Catalog.Replicas.SetPatch(id, record)
	if err == nil {
		s.settleReservation(catalog.Charge{}, used)
	}
	return err
}

// deleteReplacedFiles deletes the doubtful files that no record names.
func (s *Store) deleteReplacedFiles() error {
	s.changing.Lock()
	defer s.changing.Unlock()
	doubtful, err := s.Catalog.Replicas.ListDoubtful()
	if err != nil || len(doubtful) == 0 {
		return err
	}
	if err := s.checkMounted(); err != nil {
		return err
	}

	var settled []catalog.StoredName
	var errs []error
	for _, name := range doubtful {
		r, ok, err := s.Catalog.Replicas.GetStored(name.ID)
		switch {
		case err != nil:
		case !ok:
			err = s.deleteReleasedFile(name)
		case r.Patch.Base != name.Base:
			err = deleteIfExists(s.pathOf(name))
		}
		if err == nil {
			settled = append(settled, name)
		}
		errs = append(errs, err)
	}
	return errors.Join(errors.Join(errs...), s.Catalog.Replicas.ClearDoubts(settled))
}

// deleteReleasedFile spares the base of a patch that Recover has yet to record. The caller holds s.changing.
func (s *Store) deleteReleasedFile(name catalog.StoredName) error {
	if s.strayBases[name.ID] {
		return nil
	}
	return deleteIfExists(s.pathOf(name))
}

func deleteIfExists(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// shortenChains takes the contents that no replica has out of their chains. If that fails, as on a full disk, such a content
// keeps its space until the next call.
func (s *Store) shortenChains(ctx context.Context) {
	if doubtful, err := s.Catalog.Replicas.ListDoubtful(); err == nil && len(doubtful) == 0 {
		return
	}
	select {
	case s.shortening <- struct{}{}:
		defer func() { <-s.shortening }()
	case <-ctx.Done():
		return
	}

	doubtful, err := s.Catalog.Replicas.ListDoubtful()
	errs := []error{err}
	for _, name := range doubtful {
		errs = append(errs, s.shortenChain(ctx, name.ID))
	}
	err = errors.Join(errors.Join(errs...), s.deleteReplacedFiles())
	if err != nil && ctx.Err() == nil && !errors.Is(err, report.ErrNotMounted) {
		s.Log.Warn("freeing the space of a released version is left for later", "err", err)
	}
}

// shortenChain removes the released contents from the chain of id, if that one is released.
func (s *Store) shortenChain(ctx context.Context, id content.ID) error {
	if r, ok, err := s.Catalog.Replicas.GetStored(id); err != nil || !ok || r.Refs > 0 {
		return err
	}
	chain, err := s.Catalog.Replicas.Chain(id)

	var errs []error
	for i := len(chain) - 1; i >= 0; i-- { // from the end, so that no released content is rewritten
		if chain[i].Refs == 0 {
			errs = append(errs, s.removeFromChain(ctx, chain[i].ID))
		}
	}
	return errors.Join(err, errors.Join(errs...))
}

// removeFromChain removes a released content, after it has moved the data that its patch needs into that patch.
func (s *Store) removeFromChain(ctx context.Context, id content.ID) error {
	r, ok, err := s.Catalog.Replicas.GetStored(id)
	if err != nil || !ok || r.Refs > 0 {
		return err
	}
	if r.Dependent.IsZero() {
		return errors.Join(s.removeUnused(id), s.deleteReplacedFiles())
	}

	c, err := s.openContent(r.Dependent)
	if err != nil {
		return err
	}
	defer c.Close()
	dependent, isPatch := c.Data.(*patch.File)
	if !isPatch || dependent.Base != id {
		return catalog.ErrChainChanged
	}

	return s.rewriteDespiteDamage(ctx, dependent.SkipBase(), c)
}

// rewriteDespiteDamage also copies damaged data, so that damage never keeps space in use. It records the damage after the
// rewrite, because a scrub may have repaired the former files meanwhile.
func (s *Store) rewriteDespiteDamage(ctx context.Context, table patch.Table, data io.ReaderAt) error {
	var base io.ReaderAt
	if !table.Base.IsZero() {
		c, err := s.openContent(table.Base)
		if err != nil {
			return err
		}
		defer c.Close()
		base = c
	}

	var good *bitfield.Bitfield
	err := s.rewrite(table, func(to *os.File) error {
		written, err := writeForReadBack(ctx, to, table, data, base)
		if err == nil {
			good, err = s.verifyGroups(ctx, table.ID, table.Size, written)
		}
		return err
	})
	if good != nil {
		s.recordDamageInChain(table.ID, good)
	}
	return err
}

func (s *Store) removeUnused(id content.ID) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	freed, err := s.Catalog.Replicas.RemoveUnused(id)
	if err == nil {
		s.settleReservation(catalog.Charge{}, catalog.Charge{}.Minus(freed))
	}
	return err
}
