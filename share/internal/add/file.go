package add

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/local"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// hashSingleFile hashes the single file at a.path. If the catalog has a record of the unchanged file, it does not open
// the file.
func (a *addJob) hashSingleFile(ctx context.Context, s *report.Share, info fs.FileInfo) error {
	// For a settable identity, hashWithRetries also compares a part of the data.
	if now := disk.IdentityOf(info); !now.Settable() && !a.home.isInDataDir(now) {
		h, ok, err := a.previousFiles.findUnchangedRecord(a.path, now)
		if err != nil {
			return err
		}
		if ok {
			a.progress.Add(now.Size)
			setFileVersion(s, h.Record, info)
			return a.recorder.addToBatch(h)
		}
	}

	end, err := a.acquireReadSlot(ctx, info.Size())
	if err != nil {
		return err
	}
	defer end()

	if a.updatedKey != 0 && a.run != runCompare { // a scan may keep the previous version without reading the file
		now, err := disk.Identify(a.path)
		if err != nil {
			return err
		}
		if h, ok := a.keepVersionBeforeGrowth(ctx, a.path, now); ok {
			setFileVersion(s, h.Record, info)
			return a.recorder.addToBatch(h)
		}
		if err := a.gate.checkRestriction(a.path, now, nil); err != nil {
			return err
		}
	}

	open := func(flag int) (*os.File, error) { return osfile.OpenFile(a.path, flag, 0) }
	h, err := a.hashWithRetries(ctx, a.path, true, open)
	if err == nil && !a.isTypedByUser() {
		err = a.gate.checkRestriction(a.path, h.Record.Identity, &h)
	}
	if err != nil {
		return err
	}

	setFileVersion(s, h.Record, info)
	return a.recorder.addToBatch(h)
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
func (a *addJob) findAndVerifyRecord(ctx context.Context, path string, now disk.Identity) (catalog.HashedFile, bool, error) {
	h, ok, err := a.previousFiles.findUnchangedRecord(path, now)
	if !ok || err != nil {
		return h, ok, err
	}
	return a.verifyRecord(ctx, a.previous.Key, h)
}

// verifyRecord does that for the file h of the record with this key.
func (a *addJob) verifyRecord(ctx context.Context, key catalog.Key, h catalog.HashedFile) (catalog.HashedFile, bool, error) {
	path := h.Path
	now := h.Record.Identity
	if !now.Settable() {
		return h, true, nil
	}

	groups := local.SampleGroups(now.Size)
	switch {
	case a.enter != nil:
		return h, !a.adder.Watcher.Edited(a.path, path), nil
	case path != a.path && now.Ctime == 0:
		return h, true, nil // trust the identity: this system has no ctime, and reading a part of each file would take too long
	case path != a.path:
		groups = local.FirstAndLastGroup(now.Size)
	}

	file, _, err := disk.OpenSharedPath(path)
	if err != nil {
		return h, false, nil // the caller then tries to hash the file and returns the error
	}
	defer file.Close()

	f := catalog.File{FileRecord: h.Record, Path: path, Share: key}
	err = a.adder.Files.Compare(ctx, &f, file, now, groups)
	return h, err == nil, ctx.Err()
}

// reuseRecordIfSameData returns the record of a file if only its ctime has changed, but not its data. Otherwise it
// returns catalog.ErrChanged.
func (a *addJob) reuseRecordIfSameData(ctx context.Context, path string, file *os.File, now disk.Identity) (catalog.HashedFile, error) {
	f, ok, err := a.previousFiles.find(path)
	if err != nil {
		return catalog.HashedFile{}, err
	}
	if !ok || f.Modified || f.Identity.Size != now.Size || f.Identity.Mtime != now.Mtime {
		return catalog.HashedFile{}, catalog.ErrChanged
	}

	h := catalog.File{FileRecord: f, Path: path, Share: a.previous.Key}
	switch {
	case f.Identity == now: // findAndVerifyRecord has doubted the identity, because programs can restore it on this disk
		err = a.adder.Files.Compare(ctx, &h, file, now, local.AllGroups(now.Size))
	case f.Identity.Ctime == disk.CtimeUnknown:
		err = a.adder.Files.VerifyWholeFile(ctx, &h, file, now)
	default:
		err = a.adder.Files.CheckOpenFile(ctx, &h, file, now, true)
	}
	if errors.Is(err, report.ErrModified) || errors.Is(err, catalog.ErrNoOutboard) {
		return catalog.HashedFile{}, catalog.ErrChanged
	}

	a.progress.Add(now.Size)
	return catalog.HashedFile{Path: path, Record: h.FileRecord, Watched: a.watch != nil}, err
}

// hashTries is the maximum number of times that hashWithRetries reads a file that changes while it is being read.
const hashTries = 3

func (a *addJob) hashWithRetries(ctx context.Context, path string, parallel bool, open func(flag int) (*os.File, error)) (catalog.HashedFile, error) {
	for try := 1; ; try++ {
		h, err := a.openAndHashFile(ctx, path, parallel, open)
		for errors.Is(err, errChangedDuringWait) { // ends with writersWaitMax
			h, err = a.openAndHashFile(ctx, path, parallel, open)
		}
		if err == nil && a.watch != nil && a.hashedFiles.Load() <= restlessPerScan {
			a.adder.Files.KeepIfRestless(ctx, h)
		}

		mayRetry := try < hashTries && a.updatedKey == 0 // a scan does not hash the file again, because the next scan will
		if !mayRetry || !errors.Is(err, report.ErrModified) {
			return h, err
		}
	}
}

// openAndHashFile returns the record of a file. It hashes the file only if no existing record is valid for it.
func (a *addJob) openAndHashFile(ctx context.Context, path string, parallel bool, open func(flag int) (*os.File, error)) (catalog.HashedFile, error) {
	f, info, err := disk.OpenShared(open)
	if err != nil {
		return catalog.HashedFile{}, err
	}
	defer f.Close()

	before := disk.IdentityOf(info)
	if a.home.isInDataDir(disk.AddNumber(before, f)) {
		return catalog.HashedFile{}, fmt.Errorf("it is in a p2pshare data directory: %w", report.ErrNotShareable)
	}

	if h, ok, err := a.findAndVerifyRecord(ctx, path, before); ok || err != nil {
		a.progress.Add(before.Size)
		return h, err
	}
	if a.run == runCompare && a.updatedKey == 0 {
		return catalog.HashedFile{}, catalog.ErrChanged // the next run hashes the file
	}
	if a.run == runCompare {
		return a.reuseRecordIfSameData(ctx, path, f, before)
	}
	if h, ok, err := a.findHashInOtherRecords(ctx, path, before); ok || err != nil {
		a.progress.Add(before.Size)
		return h, err
	}

	return a.hashOpenFile(ctx, path, f, before, parallel)
}

// hashOpenFile reads and hashes f, which had the identity before when it was opened. It returns report.ErrModified if
// the file changes meanwhile, unless it has only grown and may be shared without the appended data.
func (a *addJob) hashOpenFile(ctx context.Context, path string, f *os.File, before disk.Identity, parallel bool) (catalog.HashedFile, error) {
	start := time.Now()
	written := disk.HasWriter(f)
	if written && a.isStillBeingWritten(ctx, path, before) {
		a.grows.Store(true)
		return catalog.HashedFile{}, errBeingWritten
	}
	if a.waitsForWriters() {
		if err := a.awaitWriter(ctx, path, f, before, written); err != nil {
			return catalog.HashedFile{}, err
		}
		written = written && disk.HasWriter(f)
	}

	id, outboard, err := disk.Hash(ctx, f, before.Size, parallel, func(n int) {
		a.hashed.Add(int64(n))
		a.adder.Files.Hashed.Add(int64(n))
		a.progress.Add(int64(n))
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
	growing := mayHaveGrown && a.mayShareWithoutAppended(ctx, path, before) && samplesStillMatch(f, id, before.Size, outboard)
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
	case a.waitsForWriters():
		if growing || (written && changedWithin(before, newFileRest)) {
			a.unfinished.add(path)
		}
	case a.updatedKey == 0 && a.backup == nil && (growing || (written && changedWithin(before, growthRest))):
		a.warner.warnf("add.being_written", "%s is being written to; the version shared has %d bytes", names.Escape(path), before.Size)
	}

	a.hashedFiles.Add(1)
	record := catalog.FileRecord{ID: id, Identity: before.SettledInPlace(written, start)}
	return catalog.HashedFile{Path: path, Record: record, Outboard: outboard, Watched: a.watch != nil}, nil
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
func (a *addJob) isStillBeingWritten(ctx context.Context, path string, now disk.Identity) bool {
	if a.updatedKey == 0 || a.watch == nil {
		return false
	}

	rest := newFileRest
	if _, known, err := a.previousFiles.find(path); err == nil && known {
		rest = growthRest
	}
	if !changedWithin(now, rest) {
		return false
	}

	_, grew := a.previousIfOnlyGrown(ctx, path, now)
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
