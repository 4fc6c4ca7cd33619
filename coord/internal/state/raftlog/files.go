package raftlog

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// walFiles is the types.VFS for raft-wal. It ensures that writes never need new disk space and that all errors
// stop the log. raft-wal itself only logs an error if it can't start a new segment.
//
// Space for the next segment is allocated in advance in the file "spare", which is renamed when the segment
// is needed. So starting a new segment never fails for lack of space, and a full disk is detected one whole
// segment in advance.
type walFiles struct {
	// directory of the segments
	dir  string
	size int64 // size in bytes at which raft-wal closes a segment
	c    Config
	fail func(error) // stops the log

	// ahead is true during StoreLogsAhead. Then segmentFile.Sync does not sync the last segment itself. It
	// stores the segment in the field late, and another goroutine syncs it.
	ahead  atomic.Bool
	late   atomic.Pointer[segmentFile]
	flush  func() error // waits until no segment is being synced, or the log has stopped
	settle func()       // waits until no segment is being synced

	// tail is the length of the data in the last segment. limit is the size at which raft-wal closes it.
	tail, limit atomic.Int64

	mu      sync.Mutex // guards the file "spare" and the fields below
	spare   bool       // the file "spare" exists
	triedAt time.Time  // time of the last attempt to create the file "spare"
	reason  error      // error of that attempt
}

const (
	// overshoot is allocated in addition to the segment size. raft-wal closes a segment only after the batch
	// that exceeds its size, so there must be room for that batch. For larger batches, space is allocated
	// when needed.
	overshoot = 1 << 20
	// retryAfter is the minimum time between two attempts to allocate space on a full disk.
	retryAfter = 200 * time.Millisecond
	// entryOverhead is the maximum that raft-wal adds to an entry's data and extensions: frame, varints,
	// seal, time, padding and the index.
	entryOverhead = 128
)

// ensureSpaceForBatch returns nil if a batch can be appended, either because the next segment is already allocated (the
// file "spare") or because the current segment has enough space.
func (w *walFiles) ensureSpaceForBatch(logs []*raft.Log, newSegment bool) error {
	err := w.ensureSpareSegment()
	if newSegment || !errors.Is(err, ErrDiskFull) {
		return err
	}
	need := w.tail.Load()
	need += need / 8 // for the segment's index, which has 4 bytes per entry; an entry has at least 32 bytes
	for _, l := range logs {
		need += int64(len(l.Data)+len(l.Extensions)) + entryOverhead
	}
	if need < w.limit.Load() {
		return nil // the batch fits into the current segment
	}
	return err
}

// ensureSpareSegment allocates the next segment, the file "spare", unless it exists. It returns ErrDiskFull if there
// is no space.
func (w *walFiles) ensureSpareSegment() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.spare:
		return nil
	case w.reason != nil && time.Since(w.triedAt) < retryAfter:
		return w.reason
	}
	w.reason = wrapDiskFullError(w.allocateSpareSegment())
	w.spare = w.reason == nil
	w.triedAt = time.Now()
	return w.reason
}

// allocateSpareSegment allocates the next segment, the file "spare". The caller holds mu. After a crash, Open deletes
// an incomplete file.
func (w *walFiles) allocateSpareSegment() error {
	name := filepath.Join(w.dir, spareName)
	f, err := osfile.OpenFile(name, os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	err = w.allocateSpace(f, 0, w.size+overshoot)
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(name)) // an incomplete file would only waste the remaining space
	}
	return nil
}

// HasRoom returns nil if the disk of dir has enough space for a new log, otherwise ErrDiskFull. It creates
// dir, and tests the space by allocating a temporary file.
func HasRoom(dir string, c Config) error {
	c, err := c.withDefaults()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return wrapDiskFullError(err)
	}
	f, err := osfile.CreateTemp(dir, "room-*.tmp")
	if err != nil {
		return wrapDiskFullError(err)
	}
	d := &walFiles{c: c}
	// A new log consists of a segment, a spare segment, and the small files.
	err = d.allocateSpace(f, 0, 2*(int64(c.SegmentSize)+overshoot)+2*(stateRoom+watermarkRoom+rejoinRoom)+1<<20)
	return wrapDiskFullError(errors.Join(err, f.Close(), os.Remove(f.Name())))
}

func (w *walFiles) allocateSpace(f *os.File, from, to int64) error {
	if err := w.c.Faults.Reserve(); err != nil {
		return err
	}
	return allocateSpace(f, from, to)
}

// discardSpareSegment deletes the file "spare" of an earlier process, which may be incomplete.
func (w *walFiles) discardSpareSegment() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.spare = false
	w.reason = nil
	err := os.Remove(filepath.Join(w.dir, spareName))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

func (w *walFiles) ListDir(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	var names []string
	for _, e := range entries {
		if !e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// Create makes a new segment by renaming the preallocated file "spare". It then allocates the next one if
// there is space. After a crash, either the file "spare" or the empty segment exists. raft-wal has the
// segment in its table already and creates it again if it is missing.
func (w *walFiles) Create(dir, name string, limit uint64) (types.WritableFile, error) {
	if err := w.flush(); err != nil { // raft-wal's table must not list the previous segment as closed before its data is on the disk
		return nil, err
	}
	f, err := w.createSegment(filepath.Join(dir, name), int64(limit))
	if err != nil {
		w.fail(err) // raft-wal has this segment in its table already, and can't continue without the file
		return nil, err
	}
	if err := w.ensureSpareSegment(); err != nil && !errors.Is(err, ErrDiskFull) {
		w.fail(err)
	}
	return f, nil
}

func (w *walFiles) createSegment(path string, limit int64) (*segmentFile, error) {
	if err := w.ensureSpareSegment(); err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, err := os.Lstat(path); !errors.Is(err, os.ErrNotExist) {
		return nil, errors.Join(fmt.Errorf("%s exists", path), err)
	}
	if err := osfile.Rename(filepath.Join(w.dir, spareName), path); err != nil {
		return nil, err
	}
	w.spare = false
	w.tail.Store(0)
	w.limit.Store(limit)
	return w.openSegment(path, true)
}

// OpenWriter opens the last segment after a restart. It syncs the file first, because a killed process may
// have left data only in memory.
func (w *walFiles) OpenWriter(dir, name string) (types.WritableFile, error) {
	f, err := w.openSegment(filepath.Join(dir, name), false)
	if err != nil {
		return nil, err
	}
	if err := f.syncWithDir(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (w *walFiles) openSegment(path string, unsynced bool) (*segmentFile, error) {
	f, err := osfile.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &segmentFile{WritableFile: w.c.Faults.File(filepath.Base(path), dataFile{f}), file: f, in: w,
		reserved: info.Size(), unsynced: unsynced}, nil
}

// OpenReader opens a segment that is no longer written to.
func (w *walFiles) OpenReader(dir, name string) (types.ReadableFile, error) {
	return osfile.Open(filepath.Join(dir, name))
}

// Delete deletes a segment. After a crash, the file may still exist. It is no longer in raft-wal's table, so
// raft-wal deletes it at the next start.
func (w *walFiles) Delete(dir, name string) error {
	err := os.Remove(filepath.Join(dir, name))
	if err == nil {
		err = osfile.SyncDir(dir)
	}
	if err != nil {
		w.c.Log.Warn("deleting a segment of the Raft log failed", "file", name, "err", err)
	}
	return err
}

// segmentFile is the segment that raft-wal currently writes. Only one goroutine at a time writes to it.
type segmentFile struct {
	types.WritableFile
	file     *os.File
	in       *walFiles
	reserved int64 // number of allocated bytes
	unsynced bool  // the file's directory entry may not be on the disk yet
}

// dataFile is a preallocated file. Its length is fixed, so Sync only syncs the data.
type dataFile struct{ *os.File }

func (f dataFile) Sync() error { return syncData(f.File) }

// WriteAt allocates space first if necessary. If the disk is full, nothing was written, and raft-wal undoes
// the batch. After any other error, a part of the batch may be on the disk. A shorter next batch would leave
// the end of the failed one in the file, so the log stops.
func (f *segmentFile) WriteAt(b []byte, off int64) (int, error) {
	if end := off + int64(len(b)); end > f.reserved {
		to := max(end, f.in.size+overshoot)
		if err := f.in.allocateSpace(f.file, f.reserved, to); err != nil {
			if !IsFull(err) {
				f.in.fail(err)
			}
			return 0, wrapDiskFullError(err)
		}
		f.reserved = to
	}
	n, err := f.WritableFile.WriteAt(b, off)
	if err != nil {
		f.in.fail(err)
	}
	f.in.tail.Store(off + int64(n))
	return n, err
}

// Sync syncs the data and, the first time, the directory entry. But during StoreLogsAhead, another goroutine
// syncs the data later: see walFiles.ahead. The last batch of a segment is always synced here, because raft-wal's table
// then lists the segment as closed.
func (f *segmentFile) Sync() error {
	if f.in.ahead.Load() && !f.unsynced && f.in.tail.Load() <= f.in.limit.Load() {
		f.in.late.Store(f)
		return nil
	}
	return f.syncWithDir()
}

// Close waits until the segment is no longer being synced, and closes it.
func (f *segmentFile) Close() error {
	f.in.settle()
	return f.WritableFile.Close()
}

func (f *segmentFile) syncWithDir() error {
	err := f.WritableFile.Sync()
	if err == nil && f.unsynced {
		err = osfile.SyncDir(f.in.dir)
		f.unsynced = err != nil
	}
	if err != nil {
		f.in.fail(err)
	}
	return err
}

func wrapDiskFullError(err error) error {
	if err != nil && IsFull(err) {
		return fmt.Errorf("%w (%w)", ErrDiskFull, err)
	}
	return err
}

// zeroFill allocates space by writing zeros. It is for systems without fallocate.
func zeroFill(f *os.File, from, to int64) error {
	zeros := make([]byte, 1<<20)
	for from < to {
		n, err := f.WriteAt(zeros[:min(to-from, int64(len(zeros)))], from)
		if err != nil {
			return err
		}
		from += int64(n)
	}
	return nil
}
