package local

import (
	"context"
	"errors"
	"iter"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/limit"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// What happens when a shared file is edited?
//
// If its share is watched, package watch starts a scan of the share, and a new version is published. loans.go
// keeps the previous one for those who are downloading it.
//
// Otherwise nothing happens until another peer needs the content, or the user runs p2pshare list, verify or
// send. Then openIfUnchanged compares the identity of the file (size, times, inode) with the recorded one:
//
//   - The same identity: the content is read from the file. ReadGroup verifies each chunk group, so
//     that an edit that left the identity unchanged is also noticed.
//   - The same size, or a larger one, and other times: the file may have been copied back, touched,
//     renamed, or only appended to. CheckOpenFile reads it, or samples of it, to find out.
//   - Otherwise, or if its bytes differ, the file was modified. The catalog remembers this, and the
//     content is no longer served (ErrModified). A share of a single file is withdrawn from the DHTs.
//     "p2pshare list" shows the share as modified, until the user adds it again.
//
// How much CheckOpenFile reads depends on the size of the file and on the caller. A file of up to
// disk.ReadWholeMax bytes is read completely. For a larger file that was only renamed, or whose mode has
// changed, samples are enough. A larger file that was written to must be read completely. If another peer has
// requested it, this happens in the background, and the peer gets ErrRereading.

// ErrRereading is returned while a file is read again in the background. The peer should try again later.
var ErrRereading = errors.New("it was changed and is being read again")

// recheckQueue has the queue of files that may have been modified, and the results of earlier checks.
type recheckQueue struct {
	running atomic.Bool
	wanted  chan catalog.File // files that Run must read; if the channel is full, a file is only queued when it is requested again

	reading sync.Map // diskAndSize -> chan struct{}, full while a file of this disk and size is read, so that only one is read at a time

	mu    sync.Mutex
	asked map[string]bool                 // guarded by mu: paths of the files that are queued or being read
	fine  map[sharedVersion]disk.Identity // guarded by mu: unmodified files, with the identity that they had when they were checked
	wrong map[sharedVersion]int64         // guarded by mu: modified files, each with the index of a chunk group that differs
}

// Two shares may include different versions of the same file, so the path alone does not identify its
// content.
type sharedVersion struct {
	path string
	id   content.ID
}

// diskAndSize selects the large or the small files on a disk. They are read independently, so that large
// files do not delay small ones.
type diskAndSize struct {
	dev   uint64
	large bool
}

func fileVersionKey(f catalog.File) sharedVersion { return sharedVersion{f.Path, f.ID} }

const (
	rechecksQueuedMax = 64
	// rechecksMax limits the number of stored results, for unmodified and for modified files separately.
	// Files without a stored result are read again.
	rechecksMax = 4096
)

func newRecheckQueue() recheckQueue {
	return recheckQueue{wanted: make(chan catalog.File, rechecksQueuedMax),
		asked: map[string]bool{}, fine: map[sharedVersion]disk.Identity{}, wrong: map[sharedVersion]int64{}}
}

func putBounded[V any](m map[sharedVersion]V, of sharedVersion, v V) {
	limit.MakeRoom(m, rechecksMax)
	m[of] = v
}

func (q *recheckQueue) requestRecheck(f catalog.File) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.asked[f.Path] && chans.TrySend(q.wanted, f) {
		q.asked[f.Path] = true
	}
}

// Run reads the queued files, one after the other, until ctx ends. It also ends unused loans.
func (fl *Files) Run(ctx context.Context) error {
	fl.rechecks.running.Store(true)
	defer fl.rechecks.running.Store(false)
	tidy := time.Tick(restlessFor)
	for {
		select {
		case <-tidy:
			fl.loans.dropOutdated()
		case f := <-fl.rechecks.wanted:
			fl.CheckUnchanged(ctx, f) // the error is ignored, because CheckUnchanged records the result
			fl.rechecks.mu.Lock()
			delete(fl.rechecks.asked, f.Path)
			fl.rechecks.mu.Unlock()
		case <-ctx.Done():
			return nil
		}
	}
}

// CheckOpenFile checks whether an open file still has the content of f, given the current identity of the file.
// It returns ErrModified if the content has changed. If patient is false, it may also return ErrRereading. It
// records the result, so that other peers can't make this one read the same file repeatedly.
func (fl *Files) CheckOpenFile(ctx context.Context, f *catalog.File, file *os.File, now disk.Identity, patient bool) error {
	grown := f.Identity.MayHaveGrown(now)
	recorded := now
	recorded.Size = f.Identity.Size
	if (now.Size != f.Identity.Size && !grown) || (f.Modified && f.Identity.SameVersion(recorded)) {
		return report.ErrModified
	}
	if f.Identity.SameVersion(now) {
		return nil
	}
	fl.rechecks.mu.Lock()
	fine := fl.rechecks.fine[fileVersionKey(*f)] == now && !f.Modified
	wrong, known := fl.rechecks.wrong[fileVersionKey(*f)]
	fl.rechecks.mu.Unlock()
	if fine {
		return nil
	}
	check := fl.Catalog.NewGroupCheck(f.ID, f.Identity.Size)
	if known { // begin with the group that differed last time, because it probably still differs, for example in a disk image that is in use
		if err := fl.CheckGroups(ctx, check, file, func(yield func(int64) bool) { yield(wrong) }); errors.Is(err, report.ErrModified) {
			return err
		}
	}
	touched := f.Modified || now.Mtime != f.Identity.Mtime || f.Identity.Ctime == disk.CtimeDoubted
	groups := AllGroups(now.Size)
	settles := true
	switch {
	case grown && patient:
		groups = SampleGroups(f.Identity.Size)
		settles = false
	case grown:
		groups = FirstAndLastGroup(f.Identity.Size)
		settles = false
	case !touched:
		groups = SampleGroups(now.Size)
		settles = now.Size <= disk.ReadWholeMax
	case now.Size > disk.ReadWholeMax && !patient && fl.rechecks.running.Load():
		fl.rechecks.requestRecheck(*f)
		return ErrRereading
	}
	return fl.recheckFile(ctx, f, file, now, groups, settles, patient)
}

// awaitRecheckTurn waits until no other file of this disk and size is read. The caller must call end. If patient is
// false, awaitRecheckTurn returns ErrRereading after disk.PeerPatience.
func (q *recheckQueue) awaitRecheckTurn(ctx context.Context, now disk.Identity, patient bool) (end func(), err error) {
	reading, _ := q.reading.LoadOrStore(diskAndSize{now.Dev, now.Size > disk.ReadWholeMax}, make(chan struct{}, 1))
	turn := reading.(chan struct{})
	var late <-chan time.Time
	if !patient {
		late = time.After(disk.PeerPatience)
	}
	select {
	case turn <- struct{}{}:
		return func() { <-turn }, nil
	case <-late:
		return nil, ErrRereading
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// VerifyWholeFile reads a whole file, and returns ErrModified if it differs from the shared content. Otherwise it records
// the file's new identity in the catalog, so that the file is not read again.
func (fl *Files) VerifyWholeFile(ctx context.Context, f *catalog.File, file *os.File, now disk.Identity) error {
	return fl.recheckFile(ctx, f, file, now, AllGroups(now.Size), true, true)
}

// recheckFile is like VerifyWholeFile, but reads only the given chunk groups, and records the new identity only if
// recordIdentity is true. For patient see awaitRecheckTurn.
func (fl *Files) recheckFile(ctx context.Context, f *catalog.File, file *os.File, now disk.Identity, groups iter.Seq[int64], recordIdentity, patient bool) error {
	end, err := fl.rechecks.awaitRecheckTurn(ctx, now, patient)
	if err != nil {
		return err
	}
	defer end()
	// Another caller may have checked the file meanwhile.
	if known, ok, err := fl.Catalog.File(f.Share, f.Path); err == nil && ok && known.Identity == now {
		f.FileRecord = known
		if known.Modified {
			return report.ErrModified
		}
		return nil
	}
	if f.Identity.Ctime == disk.CtimeDoubted {
		disk.DropFromCache(file)
	}
	start := time.Now()
	written := disk.HasWriter(file)
	if err := fl.Compare(ctx, f, file, now, groups); err != nil {
		return err
	}
	fl.rechecks.mu.Lock()
	putBounded(fl.rechecks.fine, fileVersionKey(*f), now)
	delete(fl.rechecks.wrong, fileVersionKey(*f))
	fl.rechecks.mu.Unlock()
	if !recordIdentity {
		return nil
	}
	f.Modified = false
	f.Identity = now.SettledInPlace(written, start)
	return fl.Catalog.UpdateFile(*f)
}

// Compare reads chunk groups of a file, and compares them with the hashes recorded in f. If a group differs,
// Compare records its index together with the file's current identity, and returns ErrModified.
func (fl *Files) Compare(ctx context.Context, f *catalog.File, file *os.File, now disk.Identity, groups iter.Seq[int64]) error {
	last := int64(0)
	err := fl.CheckGroups(ctx, fl.Catalog.NewGroupCheck(f.ID, f.Identity.Size), file, func(yield func(int64) bool) {
		for last = range groups {
			if !yield(last) {
				return
			}
		}
	})
	if errors.Is(err, report.ErrModified) {
		err = errors.Join(err, fl.recordModified(f, now, last))
	}
	return err
}

// recordModified records that a file was modified, and the index of a chunk group that has changed.
func (fl *Files) recordModified(f *catalog.File, now disk.Identity, index int64) error {
	fl.rechecks.mu.Lock()
	putBounded(fl.rechecks.wrong, fileVersionKey(*f), index)
	delete(fl.rechecks.fine, fileVersionKey(*f))
	fl.rechecks.mu.Unlock()
	now.Size = f.Identity.Size // record the size of the content, because the file may have grown
	f.Modified = true
	f.Identity = now
	fl.Watcher.RecordChange(f.Path, 0)
	return fl.Catalog.UpdateFile(*f)
}

// SameBytes reports whether a file on the disk still has the content that is recorded in f. It only reads
// samples of a large file.
func (fl *Files) SameBytes(ctx context.Context, f catalog.File, now disk.Identity, open func(flag int) (*os.File, error)) (bool, error) {
	file, info, err := disk.OpenShared(open)
	if err != nil {
		return false, nil // the caller then hashes the file, which reports the error
	}
	defer file.Close()
	if disk.IdentityOf(info) != now {
		return false, nil
	}
	check := fl.Catalog.NewGroupCheck(f.ID, now.Size)
	err = fl.CheckGroups(ctx, check, file, SampleGroups(now.Size))
	if err != nil && ctx.Err() != nil {
		return false, ctx.Err()
	}
	return err == nil, nil
}
