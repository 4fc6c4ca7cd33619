package replicas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

// Replicate downloads a file or directory into the store; see Library.Hold of package share.
func (s *Store) Replicate(ctx context.Context, id content.ID, o Options) (report.Held, error) {
	o.Kind = cmp.Or(o.Kind, names.KindFile)
	leave, err := s.lockReplica(ctx, id)
	if err != nil {
		return report.Held{}, err
	}
	defer leave()
	r, known, err := s.Catalog.Replicas.Get(id)
	if err != nil {
		return report.Held{}, err
	}
	if known && r.Stage == catalog.ReplicaDropping {
		if err := s.removeReplica(ctx, id); err != nil {
			return report.Held{}, err
		}
		known = false
	}
	if known && r.Stage == catalog.ReplicaComplete && (r.Kind == o.Kind || o.Kind == names.KindFile) &&
		(!r.Adopted || (o.Adopt && s.Shares.Exists(id, r.Kind))) {
		if r.IsRecovered() {
			r.Files = 1
			if err := s.Catalog.Replicas.Put(id, r); err != nil {
				return report.Held{}, disk.NoSpace(err)
			}
		}
		return s.describeReplica(id, r)
	}
	if o.Adopt {
		if r, ok, err := s.reuseShareAsReplica(ctx, id, o.Kind); ok || err != nil {
			return recordToReport(id, r), err
		}
	}
	if !known || r.Adopted || r.Kind != o.Kind {
		r = catalog.ReplicaRecord{Stage: catalog.ReplicaFetching, Kind: o.Kind, Bytes: r.Bytes}
		if err := s.Catalog.Replicas.Put(id, r); err != nil {
			return report.Held{}, disk.NoSpace(err)
		}
	}
	return s.fetchReplica(ctx, id, content.ID{}, o)
}

// reuseShareAsReplica makes a share of this content serve as the replica, if all files of the share are unchanged. It
// then removes the store's own files of the content.
func (s *Store) reuseShareAsReplica(ctx context.Context, id content.ID, kind names.Kind) (r catalog.ReplicaRecord, ok bool, err error) {
	share, err := s.Shares.FindUnchanged(ctx, id, kind)
	if err != nil || share == nil {
		return r, false, err
	}
	if err := s.removeReplica(ctx, id); err != nil {
		return r, false, err
	}
	r = catalog.ReplicaRecord{Stage: catalog.ReplicaComplete, Kind: kind, Adopted: true, Size: share.Size, Files: share.Files, Verified: time.Now().UnixNano()}
	return r, true, disk.NoSpace(s.Catalog.Replicas.Put(id, r))
}

type replicaDownload struct {
	store   *Store
	id      content.ID
	attrs   content.ID // see fetchReplica
	options Options
	job     *saving.Job
	dir     string // directory for files that are being downloaded, or are not recorded yet
	root    *os.Root
	written *disk.TreeSync // syncs the downloaded files of a directory; nil for a single file

	flushing sync.Mutex // held while a batch is moved to its final place

	mu       sync.Mutex           // guards the fields below
	reserved catalog.Charge       // space that was reserved and is not used yet
	batch    []catalog.HashedFile // downloaded files that are not in the catalog yet
	bytes    int64                // total size of the files in batch
}

// fetchReplica downloads a replica or, if attrs is not zero, only this list for it.
func (s *Store) fetchReplica(ctx context.Context, id, attrs content.ID, o Options) (_ report.Held, err error) {
	select {
	case s.slots <- struct{}{}:
		defer func() { <-s.slots }()
	case <-ctx.Done():
		return report.Held{}, ctx.Err()
	}
	whole := ctx
	ctx, cancel := context.WithCancel(ctx)
	m := report.NewMeter(o.Progress, report.PhaseLocal)
	sources := s.Engine.NewSourceSet(m, fetch.SourceOptions{
		Audience:     fetch.Audience{IncludesOthers: true}, // exclude restricted files, because every peer that knows the ID can download the replica
		InBackground: o.InBackground,
		Pace:         &s.rate,
	})
	h := &replicaDownload{store: s, id: id, attrs: attrs, options: o, dir: s.incompleteDir(id), job: &saving.Job{
		Sources: sources, Meter: m, Note: func(string, ...any) {}, Here: s.Here, System: disk.SystemOf(runtime.GOOS),
		Seeding: s.Engine.Transfers.BeginSeeding(fetch.ForReplica, &report.Scope{Unlisted: true}, ""),
	}}
	if !o.Previous.IsZero() {
		h.job.Previous = map[content.ID]content.ID{id: o.Previous}
	}
	var ticking sync.WaitGroup
	ticking.Go(func() { m.TickUntil(ctx) })
	s.forgetIncompleteSize(id)
	err = h.run(ctx)
	h.job.Seeding.End()
	cancel()
	sources.Close()
	ticking.Wait()
	m.Flush()
	s.settleReservation(h.reserved, catalog.Charge{})
	if err != nil {
		if whole.Err() != nil {
			err = whole.Err() // the end of the caller's context has caused err
		}
		return report.Held{}, errors.Join(err, s.recordIncompleteSize(id))
	}
	if err := osfile.RemoveAll(h.dir); err != nil {
		return report.Held{}, err
	}
	r, _, err := s.Catalog.Replicas.Get(id)
	if err != nil {
		return report.Held{}, err
	}
	s.announceReplica(id)
	return recordToReport(id, r), nil
}

func (h *replicaDownload) run(ctx context.Context) (err error) {
	if err := h.store.checkMounted(); err != nil {
		return err
	}
	if err := os.MkdirAll(h.dir, 0o700); err != nil {
		return disk.NoSpace(err)
	}
	h.root, err = os.OpenRoot(h.dir)
	if err != nil {
		return err
	}
	defer h.root.Close()
	h.findSources(ctx)
	if !h.attrs.IsZero() {
		return h.downloadAttrs(ctx)
	}
	h.job.Sources.JoinSwarm(ctx, wire.NewPinRef(h.store.Node.ID(), h.id))
	if h.options.Kind == names.KindDir {
		return h.downloadDir(ctx)
	}
	return h.downloadFile(ctx)
}

// findSources adds the given sources, or searches the networks if there are none. The download also searches
// the networks if the given sources don't have the content.
func (h *replicaDownload) findSources(ctx context.Context) {
	for _, p := range h.options.Sources {
		h.job.Sources.TryPeer(ctx, p)
	}
	if len(h.options.Sources) == 0 {
		h.job.Sources.SearchLAN(ctx, h.id)
		h.job.Sources.SearchDHT(ctx, h.id)
	}
}

func (h *replicaDownload) downloadFile(ctx context.Context) error {
	whole := func(r *catalog.ReplicaRecord) {
		r.Stage, r.Kind, r.Files, r.Size = catalog.ReplicaComplete, names.KindFile, 1, r.Bytes
		r.Verified = time.Now().UnixNano()
	}
	stored, there, err := h.store.Catalog.Replicas.GetStored(h.id)
	if err != nil {
		return err
	}
	if there {
		if err := h.store.Catalog.Replicas.AddParts(h.id, []catalog.Part{{ID: h.id, PartRecord: catalog.PartRecord{Size: stored.Size}}}); err != nil {
			return err
		}
		return h.completeReplica(ctx, nil, whole)
	}
	if f, ok, err := h.verifyUnrecordedFile(ctx); err != nil {
		return err
	} else if ok {
		return h.completeReplica(ctx, []catalog.HashedFile{f}, whole)
	}
	room := &spaceReservation{replicaDownload: h, max: h.options.Size}
	if room.max == 0 {
		room.max = content.SizeMax
	} else if err := room.reserveSpaceForSize(room.max); err != nil {
		return err
	}
	f, err := h.downloadToIncompleteDir(ctx, h.id, room)
	if err != nil {
		return err
	}
	return h.completeReplica(ctx, []catalog.HashedFile{f}, whole)
}

// verifyUnrecordedFile verifies the file that the store has for the content without a record. It returns false if there
// is none, or a damaged one.
func (h *replicaDownload) verifyUnrecordedFile(ctx context.Context) (f catalog.HashedFile, ok bool, err error) {
	if stray, err := h.store.isUnrecordedFile(h.id); !stray || err != nil {
		return f, false, err
	}
	h.job.Meter.Phase(report.PhaseVerifying)
	f, err = h.store.verifyUnrecordedFile(ctx, h.id, func(n int) { h.job.Meter.Add(int64(n)) })
	return f, err == nil, ctx.Err()
}

// downloadToIncompleteDir downloads a file, or the listing of a directory, into the directory h.dir.
func (h *replicaDownload) downloadToIncompleteDir(ctx context.Context, id content.ID, room *spaceReservation) (catalog.HashedFile, error) {
	s := &saving.File{
		Job: h.job, Root: h.root, Name: id.Hex(), ID: id, Size: -1, Hint: -1,
		Meter: h.job.Meter, Replace: true, Room: room,
	}
	if err := s.Run(ctx); err != nil {
		return catalog.HashedFile{}, err
	}
	if err := room.Prepare(s.Size); err != nil { // saving.File does not call Prepare if the file exists already
		return catalog.HashedFile{}, err
	}
	return s.Hashed(filepath.Join(h.dir, id.Hex())), nil
}

// spaceReservation limits and reserves the disk space for one file of a replica.
type spaceReservation struct {
	replicaDownload *replicaDownload
	max             int64 // maximum size of the content in bytes

	mu    sync.Mutex
	taken catalog.Charge // guarded by mu: space that is reserved for the content
}

func (r *spaceReservation) Admit(size int64) error {
	if size > r.max {
		return fmt.Errorf("%s: it has %d bytes, but the given size is %d: %w", r.replicaDownload.id, size, r.max, report.ErrOversize)
	}
	return nil
}

// Prepare reserves space for the content when its size is verified.
func (r *spaceReservation) Prepare(size int64) error {
	if err := r.Admit(size); err != nil {
		return err
	}
	return r.reserveSpaceForSize(size)
}

func (r *spaceReservation) reserveSpaceForSize(size int64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	need := catalog.ChargeOf(size)
	if err := r.replicaDownload.reserveSpace(need.Minus(r.taken)); err != nil {
		return err
	}
	r.taken = need
	return nil
}

// reserveSpace reserves space for c, or releases some if c is negative.
func (h *replicaDownload) reserveSpace(c catalog.Charge) error {
	if err := h.store.reserveSpace(c, h.options.Overdraft); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.reserved = h.reserved.Plus(c)
	return nil
}

// commitFiles moves synced files to their final places, and records them.
func (h *replicaDownload) commitFiles(files []catalog.HashedFile, change func(*catalog.ReplicaRecord)) error {
	h.flushing.Lock()
	defer h.flushing.Unlock()
	h.job.Meter.Phase(report.PhaseWriting)
	h.store.changing.Lock()
	defer h.store.changing.Unlock()
	if err := h.store.moveIntoStore(files, h.job.Seeding); err != nil {
		return disk.NoSpace(err)
	}
	return h.recordFiles(files, change)
}

// recordFiles records files that are in their final places.
func (h *replicaDownload) recordFiles(files []catalog.HashedFile, change func(*catalog.ReplicaRecord)) error {
	used, err := h.store.Catalog.Replicas.PutStored(h.id, files, change)
	if err != nil {
		return disk.NoSpace(err)
	}
	var came catalog.Charge
	for _, f := range files {
		h.job.Seeding.Forget(f.Record.ID)
		came = came.Plus(catalog.ChargeOf(f.Record.Identity.Size))
	}
	h.mu.Lock()
	came = came.AtMost(h.reserved)
	h.reserved = h.reserved.Minus(came)
	h.mu.Unlock()
	h.store.settleReservation(came, used)
	return nil
}

// moveIntoStore moves files to their final places in the store. It deletes a file instead if the store already has
// its content. The caller holds s.changing.
func (s *Store) moveIntoStore(files []catalog.HashedFile, seeding *fetch.Seeding) error {
	if err := s.checkMounted(); err != nil {
		return err
	}
	dirs := map[string]bool{}
	for _, f := range files {
		to := s.storedFilePath(f.Record.ID)
		_, there, err := s.Catalog.Replicas.GetStored(f.Record.ID)
		if err != nil {
			return err
		}
		if f.Path == to { // verifyUnrecordedFile has found it
			if _, err := os.Lstat(to); err != nil && !there {
				return err // it was a released file, and has been deleted meanwhile
			}
			continue
		}
		if there {
			if err := os.Remove(f.Path); err != nil {
				return err
			}
			continue
		}
		dir := filepath.Dir(to)
		if !dirs[dir] {
			dirs[dir] = true
			if err := os.MkdirAll(dir, 0o700); err != nil {
				return err
			}
		}
		rename := func() error { return osfile.Rename(f.Path, to) }
		if err := seeding.MoveFile(f.Record.ID, f.Path, "", to, rename); err != nil {
			return err
		}
	}
	return syncDirs(s.Dir, dirs)
}

// syncDirs syncs the directories in dirs and their parent, so that the names in them survive a crash.
func syncDirs(parent string, dirs map[string]bool) error {
	if len(dirs) == 0 {
		return nil
	}
	var g errgroup.Group
	g.SetLimit(16) // sync many directories at the same time, because the file system writes them together
	for dir := range dirs {
		g.Go(func() error { return osfile.SyncDir(dir) })
	}
	return errors.Join(g.Wait(), osfile.SyncDir(parent))
}

// checkMounted returns report.ErrNotMounted while the disk of the store is not mounted. Until it is mounted
// again, nothing is written to the store, and the replicas on it count as damaged.
func (s *Store) checkMounted() error {
	err := s.Mounts.Check(s.Dir)
	away := err != nil
	if s.away.Swap(away) == away {
		return err
	}
	if away {
		s.Log.Warn("the disk of the replica store is not mounted: its replicas do not count until it is mounted", "err", err)
	} else {
		s.returned.Store(true)
		chans.TrySend(s.mounted, struct{}{})
		s.Log.Info("the disk of the replica store is mounted again", "dir", s.Dir)
	}
	return err
}

// isDamaged reports whether a replica is known to need a scrub. damage is the list of damaged contents in the
// catalog.
func (s *Store) isDamaged(id content.ID, r catalog.ReplicaRecord, damage []content.ID) (bool, error) {
	if s.away.Load() && !r.Adopted {
		return true, nil
	}
	return s.Catalog.Replicas.IsDamaged(id, r.Kind, damage)
}

// Release removes a replica; see Library.Release of package share.
func (s *Store) Release(ctx context.Context, id content.ID) error {
	leave, err := s.lockReplica(ctx, id)
	if err != nil {
		return err
	}
	defer leave()
	_, known, err := s.Catalog.Replicas.Get(id)
	if err != nil || !known {
		return err
	}
	keys, err := s.Keys(id)
	if err != nil {
		return err
	}
	if err := s.removeReplica(ctx, id); err != nil {
		return fmt.Errorf("release %s: %w", id, err)
	}
	if err := s.Catalog.Replicas.ForgetOwners(id); err != nil {
		return fmt.Errorf("release %s: %w", id, err)
	}
	return s.Withdraw(keys)
}

// removeReplica removes a replica, even if it is incomplete.
func (s *Store) removeReplica(ctx context.Context, id content.ID) error {
	defer s.shortenChains(ctx)
	return s.removeParts(ctx, id)
}

// removeParts removes the record of a replica, and those of its files that are in no chain.
func (s *Store) removeParts(ctx context.Context, id content.ID) error {
	r, ok, err := s.Catalog.Replicas.Get(id)
	if err != nil || !ok {
		return err
	}
	if !r.Adopted {
		if err := s.checkMounted(); err != nil {
			return err // the disk is not mounted, so the files can't be removed
		}
	}
	r.Stage = catalog.ReplicaDropping
	if err := s.Catalog.Replicas.Put(id, r); err != nil {
		return err
	}
	if err := osfile.RemoveAll(s.incompleteDir(id)); err != nil {
		return err
	}
	s.forgetIncompleteSize(id) // stop counting the deleted files as an incomplete download
	var removed []content.ID
	for more := true; more; {
		if err := ctx.Err(); err != nil {
			return err // a later Replicate or Release, or the next Open, continues the removal
		}
		removed, more, err = s.removeFileBatch(id, content.ID{}, removed)
		if err != nil {
			return err
		}
	}
	return s.Catalog.Replicas.Forget(id, removed)
}

// removeFileBatch deletes a batch of a replica's files, and reports whether the replica has more. It deletes their
// catalog records first. So a crash can leave files without a record, which the next Open deletes, but no
// record without its file. The replica stays marked as being removed. removeFileBatch appends the IDs of the deleted
// files to removed. If only is not zero, it deletes no other file.
func (s *Store) removeFileBatch(id, only content.ID, removed []content.ID) (_ []content.ID, more bool, err error) {
	s.changing.Lock()
	defer s.changing.Unlock()
	gone, freed, more, err := s.Catalog.Replicas.RemoveParts(id, only)
	if err != nil {
		return removed, false, err
	}
	for _, id := range gone {
		err = errors.Join(err, s.deleteReleasedFile(catalog.StoredName{ID: id}))
	}
	s.settleReservation(catalog.Charge{}, catalog.Charge{}.Minus(freed))
	return append(removed, gone...), more, err
}
