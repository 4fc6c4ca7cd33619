package add

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/local"
	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/semaphore"
)

// hasher returns the records of the files of one run, and reads a file only if no earlier record is valid for it. It owns the
// counts of that work, and the list of unfinished files. It records nothing, and is safe for concurrent use.
type hasher struct {
	catalog  *catalog.Catalog
	files    *local.Files
	watcher  *watch.Watcher
	progress *report.Meter

	previousFiles *previousFiles
	gate          *gate
	warner        *warner
	home          dataDirGuard

	path         string
	reading      *semaphore.Weighted // see task
	writers      *writersDeadline    // see task
	finishing    finishingFiles
	isUpdate     bool
	isComparison bool
	isBackup     bool // true for a pin, which sets busy files aside
	isWatched    bool // true if the new version is watched
	wasWatched   bool // true if the previous version is
	isNotified   bool // true if the watcher gets the system's notifications about the files

	others      otherRecords
	unfinished  pathList     // the files that were still being written after the wait for their writers
	hashed      atomic.Int64 // number of hashed bytes
	hashedFiles atomic.Int64 // number of hashed files
	movedFiles  atomic.Int64 // number of files recognised as moved
	grows       atomic.Bool  // true if the share keeps the previous version of a file that is still growing; another scan is then needed after growthRest
}

// hashSingleFile hashes the single file at hs.path. If the catalog has a record of the unchanged file, it does not open
// the file.
func (hs *hasher) hashSingleFile(ctx context.Context, info fs.FileInfo) (catalog.HashedFile, error) {
	// For a settable identity, hashWithRetries also compares a part of the data. The file of a dormant record must pass the gate.
	if now := disk.IdentityOf(info); !now.Settable() && !hs.home.isInDataDir(now) && !hs.previousFiles.isDormant {
		h, ok, err := hs.previousFiles.findUnchangedRecord(hs.path, now)
		if err != nil {
			return catalog.HashedFile{}, err
		}
		if ok {
			hs.progress.Add(now.Size)
			return h, nil
		}
	}

	end, err := acquireReadSlot(ctx, hs.reading, info.Size())
	if err != nil {
		return catalog.HashedFile{}, err
	}
	defer end()

	if hs.isUpdate && !hs.isComparison { // a scan may keep the previous version without reading the file
		now, err := disk.Identify(hs.path)
		if err != nil {
			return catalog.HashedFile{}, err
		}
		if h, ok := hs.keepVersionBeforeGrowth(ctx, hs.path, now); ok {
			return h, nil
		}
		if err := hs.gate.checkRestriction(hs.path, now, nil); err != nil {
			return catalog.HashedFile{}, err
		}
	}

	open := func(flag int) (*os.File, error) { return osfile.OpenFile(hs.path, flag, 0) }
	h, err := hs.hashWithRetries(ctx, hs.path, true, open)
	if err == nil && !hs.gate.isTyped {
		err = hs.gate.checkRestriction(hs.path, h.Record.Identity, &h)
	}
	if err != nil {
		return catalog.HashedFile{}, err
	}

	return h, nil
}

// hashEntry returns the record of one file of the directory. If the catalog has a record of the unchanged
// file, hashEntry does not open the file.
func (hs *hasher) hashEntry(ctx context.Context, files *treeOpener, e disk.WalkEntry) (catalog.HashedFile, error) {
	path := filepath.Join(hs.path, filepath.FromSlash(e.Local))
	now := disk.IdentityOf(e.Info)

	h, known, err := hs.findAndVerifyRecord(ctx, path, now)
	if !known && err == nil {
		h, known, err = hs.keepVersionUnlessFinishing(path)
	}
	if !known && err == nil {
		h, known = hs.keepVersionBeforeGrowth(ctx, path, now)
	}
	if known && err == nil {
		err = hs.gate.checkUnchangedFile(path, now, &h)
	} else if err == nil {
		err = hs.gate.checkRestriction(path, now, nil)
	}
	if known || err != nil {
		hs.progress.Add(now.Size)
		return h, err
	}

	open := func(flag int) (*os.File, error) { return files.open(e, flag) }
	h, found, err := hs.findMovedFile(ctx, path, e.Info, open)
	if found || err != nil {
		hs.progress.Add(now.Size)
	} else {
		parallel := e.Info.Size() >= parallelFrom
		h, err = hs.hashWithRetries(ctx, path, parallel, open)
	}
	if err != nil {
		return h, err
	}

	if err := hs.gate.checkRestriction(path, now, &h); err != nil {
		if found {
			hs.movedFiles.Add(-1)
		} else {
			hs.hashedFiles.Add(-1)
		}
		return catalog.HashedFile{}, err
	}
	hs.recordEditIfTimeStayed(h, e.Info)
	return h, nil
}

// setFileVersion sets the content ID, the size and the time of a share that is a single file.
func setFileVersion(s *report.Share, f catalog.FileRecord, info fs.FileInfo) {
	s.ID = f.ID
	s.Size = f.Identity.Size
	s.Mtime = disk.AttrsOf(disk.AttrsRoot, info, f.Identity).Mtime
}

// findAndVerifyRecord is like findUnchangedRecord, but also looks for changes that the identity of a file does not show. The
// identity can hide a change on a disk where programs can restore all times of a file. There, a scan relies on the system's
// notifications, and other jobs usually read a part of the file.
func (hs *hasher) findAndVerifyRecord(ctx context.Context, path string, now disk.Identity) (catalog.HashedFile, bool, error) {
	h, ok, err := hs.previousFiles.findUnchangedRecord(path, now)
	if !ok || err != nil {
		return h, ok, err
	}
	return hs.verifyRecord(ctx, hs.previousFiles.key, h)
}

// verifyRecord does that for the file h of the record with this key.
func (hs *hasher) verifyRecord(ctx context.Context, key catalog.Key, h catalog.HashedFile) (catalog.HashedFile, bool, error) {
	path := h.Path
	now := h.Record.Identity
	if !now.Settable() {
		return h, true, nil
	}

	groups := local.SampleGroups(now.Size)
	switch {
	case hs.isNotified:
		return h, !hs.watcher.Edited(hs.path, path), nil
	case path != hs.path && now.Ctime == 0:
		return h, true, nil // trust the identity: this system has no ctime, and reading a part of each file would take too long
	case path != hs.path:
		groups = local.FirstAndLastGroup(now.Size)
	}

	file, _, err := disk.OpenSharedPath(path)
	if err != nil {
		return h, false, nil // the caller then tries to hash the file and returns the error
	}
	defer file.Close()

	f := catalog.File{FileRecord: h.Record, Path: path, Share: key}
	err = hs.files.Compare(ctx, &f, file, now, groups)
	return h, err == nil, ctx.Err()
}

// reuseRecordIfSameData returns the record of a file if only its ctime has changed, but not its data. Otherwise it
// returns catalog.ErrChanged.
func (hs *hasher) reuseRecordIfSameData(ctx context.Context, path string, file *os.File, now disk.Identity) (catalog.HashedFile, error) {
	f, ok, err := hs.previousFiles.find(path)
	if err != nil {
		return catalog.HashedFile{}, err
	}
	if !ok || f.Modified || f.Identity.Size != now.Size || f.Identity.Mtime != now.Mtime {
		return catalog.HashedFile{}, catalog.ErrChanged
	}

	h := catalog.File{FileRecord: f, Path: path, Share: hs.previousFiles.key}
	switch {
	case f.Identity == now: // findAndVerifyRecord has doubted the identity, because programs can restore it on this disk
		err = hs.files.Compare(ctx, &h, file, now, local.AllGroups(now.Size))
	case f.Identity.Ctime == disk.CtimeUnknown:
		err = hs.files.VerifyWholeFile(ctx, &h, file, now)
	default:
		err = hs.files.CheckOpenFile(ctx, &h, file, now, true)
	}
	if errors.Is(err, report.ErrModified) || errors.Is(err, catalog.ErrNoOutboard) {
		return catalog.HashedFile{}, catalog.ErrChanged
	}

	hs.progress.Add(now.Size)
	return catalog.HashedFile{Path: path, Record: h.FileRecord, Watched: hs.isWatched}, err
}

// hashTries is the maximum number of times that hashWithRetries reads a file that changes while it is being read.
const hashTries = 3

func (hs *hasher) hashWithRetries(ctx context.Context, path string, parallel bool, open func(flag int) (*os.File, error)) (catalog.HashedFile, error) {
	for try := 1; ; try++ {
		h, err := hs.openAndHashFile(ctx, path, parallel, open)
		for errors.Is(err, errChangedDuringWait) { // ends with writersWaitMax
			h, err = hs.openAndHashFile(ctx, path, parallel, open)
		}
		if err == nil && hs.isWatched && hs.hashedFiles.Load() <= restlessPerScan {
			hs.files.KeepIfRestless(ctx, h)
		}

		mayRetry := try < hashTries && !hs.isUpdate // a scan does not hash the file again, because the next scan will
		if !mayRetry || !errors.Is(err, report.ErrModified) {
			return h, err
		}
	}
}

// openAndHashFile returns the record of a file. It hashes the file only if no existing record is valid for it.
func (hs *hasher) openAndHashFile(ctx context.Context, path string, parallel bool, open func(flag int) (*os.File, error)) (catalog.HashedFile, error) {
	f, info, err := disk.OpenShared(open)
	if err != nil {
		return catalog.HashedFile{}, err
	}
	defer f.Close()

	before := disk.IdentityOf(info)
	if hs.home.isInDataDir(disk.AddNumber(before, f)) {
		return catalog.HashedFile{}, fmt.Errorf("it is in a p2pshare data directory: %w", report.ErrNotShareable)
	}

	if h, ok, err := hs.findAndVerifyRecord(ctx, path, before); ok || err != nil {
		hs.progress.Add(before.Size)
		return h, err
	}
	if hs.isComparison && !hs.isUpdate {
		return catalog.HashedFile{}, catalog.ErrChanged // the next run hashes the file
	}
	if hs.isComparison {
		return hs.reuseRecordIfSameData(ctx, path, f, before)
	}
	if h, ok, err := hs.findHashInOtherRecords(ctx, path, before); ok || err != nil {
		hs.progress.Add(before.Size)
		return h, err
	}

	return hs.hashOpenFile(ctx, path, f, before, parallel)
}

// hashOpenFile reads and hashes f, which had the identity before when it was opened. It returns report.ErrModified if
// the file changes meanwhile, unless it has only grown and may be shared without the appended data.
func (hs *hasher) hashOpenFile(ctx context.Context, path string, f *os.File, before disk.Identity, parallel bool) (catalog.HashedFile, error) {
	start := time.Now()
	written := disk.HasWriter(f)
	if written && hs.isStillBeingWritten(ctx, path, before) {
		hs.grows.Store(true)
		return catalog.HashedFile{}, errBeingWritten
	}
	if hs.waitsForWriters() {
		if err := hs.awaitWriter(ctx, path, f, before, written); err != nil {
			return catalog.HashedFile{}, err
		}
		written = written && disk.HasWriter(f)
	}

	id, outboard, err := disk.Hash(ctx, f, before.Size, parallel, func(n int) {
		hs.hashed.Add(int64(n))
		hs.files.Hashed.Add(int64(n))
		hs.progress.Add(int64(n))
	})
	if err != nil && !errors.Is(err, report.ErrModified) {
		return catalog.HashedFile{}, err
	}
	shorter := err != nil
	longer := err == nil && disk.HasMore(f, before.Size)

	after, err := disk.StatOpen(f)
	if err != nil {
		return catalog.HashedFile{}, err
	}
	now := disk.IdentityOf(after)
	changed := now != before
	mayHaveGrown := changed && !shorter && before.MayHaveGrown(now)
	growing := mayHaveGrown && hs.mayShareWithoutAppended(ctx, path, before) && samplesStillMatch(f, id, before.Size, outboard)
	switch {
	case growing:
	case changed:
		return catalog.HashedFile{}, fmt.Errorf("it changed while it was being read: %w", report.ErrModified)
	case shorter:
		return catalog.HashedFile{}, newWrongSizeError(before.Size, "fewer")
	case longer:
		return catalog.HashedFile{}, newWrongSizeError(before.Size, "more")
	}

	// Without a recent change, a program only has the file open, such as a database.
	switch {
	case hs.waitsForWriters():
		if growing || (written && changedWithin(before, newFileRest)) {
			hs.unfinished.add(path)
		}
	case !hs.isUpdate && !hs.isBackup && (growing || (written && changedWithin(before, growthRest))):
		hs.warner.warnf("add.being_written", "%s is being written to; the version shared has %d bytes", names.Escape(path), before.Size)
	}

	hs.hashedFiles.Add(1)
	record := catalog.FileRecord{ID: id, Identity: before.SettledInPlace(written, start)}
	return catalog.HashedFile{Path: path, Record: record, Outboard: outboard, Watched: hs.isWatched}, nil
}

func newWrongSizeError(reported int64, moreOrFewer string) error {
	return fmt.Errorf("its disk reports %d bytes, but it has %s: copy it to another disk and share the copy: %w", reported, moreOrFewer, report.ErrNotShareable)
}

// errBeingWritten is the reason why a scan leaves a file out, or keeps its previous version.
var errBeingWritten = errors.New("a program is still writing it")

// newFileRest is how long a new file must be unchanged before a scan shares it while a program has it open for
// writing. A slow download may stop for some seconds.
const newFileRest = time.Minute

// isStillBeingWritten is called for a file that a program has open for writing. It reports whether a scan must not share the
// present version, because the file has changed recently. It returns false for a file that has only grown, because the previous
// version was incomplete as well; see keepVersionBeforeGrowth.
func (hs *hasher) isStillBeingWritten(ctx context.Context, path string, now disk.Identity) bool {
	if !hs.isUpdate || !hs.isWatched {
		return false
	}

	rest := newFileRest
	if _, known, err := hs.previousFiles.find(path); err == nil && known {
		rest = growthRest
	}
	if !changedWithin(now, rest) {
		return false
	}

	_, grew := hs.previousIfOnlyGrown(ctx, path, now)
	return !grew
}

func changedWithin(f disk.Identity, last time.Duration) bool { return timeSinceChange(f) <= last }

func timeSinceChange(f disk.Identity) time.Duration {
	return time.Since(time.Unix(0, cmp.Or(f.Ctime, f.Mtime)))
}

// samplesStillMatch reports whether r still begins with the data that was just hashed. It checks only samples.
func samplesStillMatch(r io.ReaderAt, id content.ID, size int64, o *content.Outboard) bool {
	buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
	defer disk.GroupBuffers.Put(buf)

	for i := range local.SampleGroups(size) {
		if err := disk.ReadGroup(r, size, i, buf); err != nil {
			return false
		}
		if disk.VerifyGroup(id, o, i, buf[:content.GroupLen(size, i)]) != nil {
			return false
		}
	}
	return true
}

// restlessPerScan limits the files that a scan reads twice. If more have changed, somebody has copied a folder.
const restlessPerScan = 100
