package placing

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path"
	"sync"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/saving"
	"github.com/p2pshare/p2pshare/share/names"
)

// stagingDir is the directory in disk.OldDir where new files are saved until they are complete and can
// replace others. It contains no user data. A later update resumes from the files in it.
const stagingDir = ".new"

// DownloadMissing gets the files that the update still needs. It saves them in the staging directory, in batches,
// and moves each file to its path when it is on the disk.
func (b *Batch) DownloadMissing(ctx context.Context, tree *saving.Tree) error {
	if len(b.Targets) == 0 {
		return nil
	}
	dir := path.Join(disk.OldDir, stagingDir)
	if err := b.Root.MkdirAll(dir, 0o700); err != nil {
		return disk.NoSpace(err)
	}
	root, err := b.Root.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	s := &staging{batch: b, ctx: ctx, root: root, targets: map[string]*Target{}}
	firsts, copies := map[content.ID]*Target{}, map[*Target]*Target{}
	for _, t := range b.Targets {
		if firsts[t.Entry.ID] == nil || b.Leaving[t.Local] != nil { // prefer a target that replaces a file, because the old file may have most of the data
			firsts[t.Entry.ID] = t
		}
	}
	for _, t := range b.Targets {
		if first := firsts[t.Entry.ID]; first != t {
			copies[t] = first
		} else {
			s.wanted = append(s.wanted, t)
		}
	}
	synced, err := disk.OpenTreeSync(root, int64(len(b.Targets)))
	if err != nil {
		return err
	}
	defer synced.Close()
	s.synced = synced
	if err := tree.FillStore(ctx, s, root, synced, len(disk.NamesIn(root, ".")) == 0); err != nil {
		return errors.Join(err, s.placeAndRecordFiles())
	}
	if err := s.placeAndRecordFiles(); err != nil {
		return err
	}
	for _, t := range b.Targets {
		if from := copies[t]; from != nil {
			if err := cmp.Or(ctx.Err(), b.CollectProblem(t.Local, s.stageCopy(ctx, from, t))); err != nil {
				return err
			}
		}
	}
	if err := s.placeAndRecordFiles(); err != nil {
		return err
	}
	if tree.Problems.Count+b.Problems.Count+tree.Missing.Load() > 0 {
		return nil // the next update resumes the missing files
	}
	err = b.Root.RemoveAll(dir)
	disk.RemoveDir(b.Root, disk.OldDir) // ignore the error: the directory must stay if it has old versions
	return err
}

// staging is the saving.Store of an update.
type staging struct {
	batch  *Batch
	ctx    context.Context // context of the download, because the methods of saving.Store have no parameter for it
	root   *os.Root        // the staging directory
	synced *disk.TreeSync
	wanted []*Target // the files to download, each content once

	mu      sync.Mutex
	targets map[string]*Target // guarded by mu: the files that are downloaded, by their names in the staging directory
	whole   []stagedFile       // guarded by mu: complete files that have not been moved to their targets
	bytes   int64              // guarded by mu: total size of the files in the field whole
}

type stagedFile struct {
	name string
	catalog.HashedFile
}

// Wanted implements saving.Store. The temporary name of a downloaded file depends only on its path, so that
// the next update finds the file.
func (s *staging) Wanted(fn func(e names.Entry, local string) error) error {
	for _, t := range s.wanted {
		name := stagedName(t)
		s.mu.Lock()
		s.targets[name] = t
		s.mu.Unlock()
		if err := fn(t.Entry, name); err != nil {
			return err
		}
	}
	return nil
}

func stagedName(t *Target) string {
	sum := sha256.Sum256([]byte(t.Local))
	return hex.EncodeToString(sum[:16])
}

// stageCopy saves a file whose content was just saved as another file of the directory.
func (s *staging) stageCopy(ctx context.Context, from, to *Target) error {
	saved := from.Identity != disk.Identity{} // otherwise the other file is complete, but could not be moved to its target
	original, info, err := disk.OpenShared(func(flag int) (*os.File, error) {
		if saved {
			return s.batch.Root.OpenFile(from.Local, flag, 0)
		}
		return s.root.OpenFile(stagedName(from), flag, 0)
	})
	if err != nil {
		return err
	}
	defer original.Close()
	name := stagedName(to)
	s.root.Remove(name) // left by an earlier update
	f, err := s.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, to.Attrs.FileMode(to.Entry.Executable))
	if err != nil {
		return disk.NoSpace(err)
	}
	defer f.Close()
	if !disk.CloneFile(f, original) {
		for err = nil; err == nil; {
			if _, err = io.CopyN(f, original, copyStep); ctx.Err() != nil {
				return ctx.Err()
			}
		}
		if err != io.EOF {
			return disk.NoSpace(err)
		}
	}
	now, err := disk.StatOpen(original)
	if err != nil {
		return err
	}
	if disk.IdentityOf(now) != disk.IdentityOf(info) || saved && disk.IdentityOf(info) != from.Identity {
		return ErrBusy
	}
	if s.batch.Foreign {
		disk.MarkForeign(f)
	}
	if err := s.synced.Written(f); err != nil {
		return err
	}
	s.mu.Lock()
	s.targets[name] = to
	s.mu.Unlock()
	return s.Saved(name, catalog.HashedFile{Record: catalog.FileRecord{ID: to.Entry.ID, Identity: disk.Identity{Size: to.Entry.Size}}})
}

// copyStep is how many bytes are copied before the next check whether ctx has ended.
const copyStep = 64 << 20

// When the complete files in the staging directory have this total size, they are moved to their targets.
const placeBytes = 256 << 20

// Saved implements saving.Store.
func (s *staging) Saved(name string, f catalog.HashedFile) error {
	s.mu.Lock()
	s.whole = append(s.whole, stagedFile{name, f})
	s.bytes += f.Record.Identity.Size
	full := len(s.whole) >= catalog.BatchMax || s.bytes >= placeBytes
	s.mu.Unlock()
	if !full {
		return nil
	}
	return s.placeAndRecordFiles()
}

// placeAndRecordFiles moves the complete files to their targets.
func (s *staging) placeAndRecordFiles() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.whole) == 0 {
		return nil
	}
	if err := s.synced.Sync(); err != nil {
		return err
	}
	for _, f := range s.whole {
		t := s.targets[f.name]
		err := s.batch.placeFile(s.ctx, path.Join(disk.OldDir, stagingDir, f.name), t, f.Outboard, catalog.Written)
		if err := s.batch.CollectProblem(t.Local, err); err != nil {
			return err
		}
	}
	s.whole, s.bytes = nil, 0
	return s.batch.Flush(s.ctx)
}
