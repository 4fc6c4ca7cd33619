// Package raftlog stores the persistent data of a hashicorp/raft member: its log, term, vote, snapshots and
// the last known commit index. It is based on raft-wal, which trusts the disk. In addition, this package
// detects changed data and stops after the first failed write.
//
// Typical use:
//
//	if r, err := raftlog.ReadRejoin(dir); r != nil || err != nil { … do not vote until the leader permits it }
//	log, snapshots, err := raftlog.Open(dir, raftlog.Config{OnSlow: …})
//	if d, damaged := errors.AsType[*raftlog.DamagedError](err); damaged { … raftlog.Wipe(dir, …), rejoin as learner }
//	group.Go(func() error { return log.Run(ctx) })   // returns the error that stopped the log
//	raft.NewRaft(config, fsm, log, log, snapshots, transport)
//	log.SetCommitted(index)                          // from the state machine
//	log.CheckSpace()                                 // before each proposal
//	log.Close()
//
// The caller must ensure that only one process opens the directory, that Raft does not run on a damaged log,
// and that a wiped member does not vote. The package does not interpret entries and snapshots. Begin reading
// with Open.
//
// # On disk
//
//	log/*.wal      raft-wal's segments; every entry has a checksum (entries.go)
//	log/state      raft-wal's table of segments; term and vote (copies.go, JSON)
//	log/spare      preallocated space for the next segment (files.go)
//	watermark      the last known commit index (copies.go, 8 bytes)
//	snapshots/*    one file for each snapshot, with checksums (snapshot.go)
//	rejoin         "wiped: do not vote" (copies.go, JSON)
//
// Integers are big-endian; a CRC is CRC-32C (Castagnoli).
//
// By default, raft-wal stores its table, the term and the vote in bbolt. If a bit flips in bbolt's newest
// meta page, bbolt silently uses the previous page, which may have an older vote. bbolt does not detect a
// flipped bit in a data page. Therefore this package stores the three in its own file log/state. Writing it
// also needs no new disk space.
package raftlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// Config configures a Log. The zero value uses the defaults.
type Config struct {
	// SegmentSize is the size in bytes at which a segment of the log is closed. 0 means 16 MiB, about 50,000
	// entries of 256 bytes. The log always takes the space of two segments: the current one and its spare.
	// Smaller segments free space sooner after a snapshot, but writes pause for a few milliseconds more
	// often.
	SegmentSize int

	// SlowAfter is how long a write may take before OnSlow is called; 0 means 5 s. Healthy disks took at most
	// 50 ms in tests.
	SlowAfter time.Duration

	// OnSlow is called for a write that takes longer than SlowAfter, and every SlowAgain until it ends; may be nil. It must not block.
	// The write blocks Raft's main loop, so a leader can't transfer its leadership. To get another leader,
	// close Raft's transport, which stops the heartbeats.
	OnSlow func()

	// Log receives messages about damage that was repaired or skipped; nil disables them.
	Log *slog.Logger

	// Faults simulates disk errors in tests. The zero value has no effect.
	Faults Faults
}

// Faults are hooks between a log and its disk. A nil field does nothing.
type Faults struct {
	// File is called when the file "watermark" or a file below log/ is opened for writing. It gets the opened
	// file f and its base name. The log then writes to the returned file.
	File func(name string, f types.WritableFile) types.WritableFile
	// Reserve is called before space is allocated. If it returns an error, no space is allocated and the
	// caller gets that error.
	Reserve func() error
}

const (
	segmentSizeDefault = 16 << 20
	slowAfterDefault   = 5 * time.Second

	// SlowAgain is the time between two calls of Config.OnSlow.
	SlowAgain = time.Second

	// watermarkEvery is the minimum time between two writes of the watermark. It limits how much damage in
	// the last batch can stay undetected (see Open).
	watermarkEvery = time.Second
)

const (
	logDir        = "log"
	stateName     = "state"
	spareName     = "spare"
	watermarkName = "watermark"
	snapshotsDir  = "snapshots"
	rejoinName    = "rejoin"
)

func (c Config) withDefaults() (Config, error) {
	c.SegmentSize = cmp.Or(c.SegmentSize, segmentSizeDefault)
	if c.SegmentSize < 4<<10 || c.SegmentSize > 1<<30 {
		return c, fmt.Errorf("raftlog: Config.SegmentSize is %d: from 4 KiB to 1 GiB", c.SegmentSize)
	}
	c.SlowAfter = cmp.Or(c.SlowAfter, slowAfterDefault)
	if c.SlowAfter < 0 {
		return c, fmt.Errorf("raftlog: Config.SlowAfter is %s: it must not be negative", c.SlowAfter)
	}
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	if c.Faults.File == nil {
		c.Faults.File = func(_ string, f types.WritableFile) types.WritableFile { return f }
	}
	if c.Faults.Reserve == nil {
		c.Faults.Reserve = func() error { return nil }
	}
	return c, nil
}

// Log implements raft.LogStore, raft.MonotonicLogStore and raft.StableStore. Its methods are safe for
// concurrent use.
//
// The first failed write stops the log. All later writes fail with ErrStopped, Failed is closed, and Err
// returns the reason. After a failed fsync, the kernel may have dropped the data and report success the next
// time. So only Open, which reads the disk, can know what is stored. Reads of acknowledged entries
// still work, because they are correct, and Raft panics if a read fails.
//
// A slow write only waits: see Hangs. A full disk does not stop the log either: see ErrDiskFull.
type Log struct {
	stopState
	*rawLog // provides FirstIndex, LastIndex, IsMonotonic, Get and GetUint64
	c       Config
	state   *state
	files   *walFiles

	watchdog watchdog

	// appending is a lock with capacity 1 for storing and deleting entries. It keeps goroutines from waiting
	// for raft-wal's own mutex, which would stop the fake clock in tests with testing/synctest.
	appending chan struct{}
	codec     codec

	committed       atomic.Uint64 // highest index passed to SetCommitted
	committedRaised chan struct{} // capacity 1: signals that committed has increased
	synced          atomic.Uint64 // all entries up to this index are on the disk
	ahead           aheadWrites

	mu        sync.Mutex // guards the watermark file
	watermark *recordFile
	written   uint64 // log index that the watermark file has now
	closed    bool
}

type rawLog = wal.WAL // an alias with a lower-case name, so that the field embedded in Log is not exported

var (
	_ raft.LogStore          = (*Log)(nil)
	_ raft.MonotonicLogStore = (*Log)(nil)
	_ raft.StableStore       = (*Log)(nil)
)

// Open opens the member's stores below dir and verifies all data. It creates them if they are missing. A
// *DamagedError means that acknowledged data is missing or changed. Do not start Raft with the remaining
// data. Open leaves damaged data unchanged for examination. After other errors, such as missing permission,
// too many open files or a full disk, the caller can retry.
//
// If a crash interrupted the last batch, Open drops that batch, because Raft never got a confirmation for it.
// Only one batch is written at a time. So if there is an entry of a later batch after an invalid one, this is
// damage and not an interrupted write. The same is true if the invalid batch is below the watermark. One case
// can't be detected: a flipped bit in the very last batch, if that was acknowledged less than a second before
// a crash.
//
// After a crash during Open, the next Open works, because each step below is repeated or already done.
func Open(dir string, c Config) (*Log, *Snapshots, error) {
	c, err := c.withDefaults()
	if err != nil {
		return nil, nil, err
	}
	for _, d := range []string{dir, filepath.Join(dir, logDir), filepath.Join(dir, snapshotsDir)} {
		if err := os.Mkdir(d, 0o700); err != nil && !errors.Is(err, fs.ErrExist) { // the parent of dir may be on a missing disk
			return nil, nil, err
		}
	}
	snapshots, err := openSnapshots(filepath.Join(dir, snapshotsDir), c.Log)
	if err != nil {
		return nil, nil, err
	}
	l := &Log{c: c, stopState: stopState{failed: make(chan struct{})}, appending: make(chan struct{}, 1), committedRaised: make(chan struct{}, 1)}
	l.watchdog = watchdog{c: c}
	if err := l.verifyAndOpenFiles(dir, snapshots); err != nil {
		return nil, nil, errors.Join(err, l.closeFiles())
	}
	return l, snapshots, nil
}

func (l *Log) verifyAndOpenFiles(dir string, snapshots *Snapshots) error {
	if err := dropPageCaches(dir); err != nil {
		return err
	}
	if err := createFilesIfNew(dir, l.c, snapshots); err != nil {
		return err
	}
	var err error
	l.watermark, l.written, err = openWatermark(dir, l.c)
	if err != nil {
		return classifyReadError("watermark", err, DamagedError{})
	}
	l.committed.Store(l.written)
	l.state, err = openState(filepath.Join(dir, logDir, stateName), l.c, l.fail)
	if err != nil {
		return classifyReadError("state", err, DamagedError{Watermark: l.written})
	}

	table, _ := l.state.Load("")
	found, err := inspectSegments(filepath.Join(dir, logDir), table.Segments)
	known := DamagedError{First: found.first, Last: found.last, Watermark: l.written}
	if err != nil {
		return classifyReadError("log", err, known)
	}
	newest, err := snapshots.Newest()
	if err != nil {
		return err
	}
	if end := max(found.last, newest.Index); end < l.written {
		known.Reason = fmt.Sprintf("the log ends at %d", end)
		return &known
	}
	if found.first > newest.Index+1 {
		known.Reason = fmt.Sprintf("the newest good snapshot is of %d", newest.Index)
		return &known
	}

	// The data is valid. From here on, it may be changed.
	if err := found.repairTail(l.state); err != nil {
		return err
	}
	l.files = &walFiles{dir: filepath.Join(dir, logDir), size: int64(l.c.SegmentSize), c: l.c, fail: l.fail, flush: l.awaitSyncedOrStopped, settle: l.awaitSynced}
	l.files.tail.Store(found.tail.end)
	l.files.limit.Store(int64(found.info.SizeLimit))
	if err := l.files.discardSpareSegment(); err != nil {
		return err
	}
	l.rawLog, err = wal.Open(l.files.dir, wal.WithSegmentSize(l.c.SegmentSize), wal.WithLogger(hclog.NewNullLogger()),
		wal.WithCodec(&l.codec), wal.WithMetaStore(l.state), wal.WithSegmentFiler(segment.NewFiler(l.files.dir, l.files)))
	if err != nil {
		return fmt.Errorf("open the log in %s: %w", l.files.dir, err)
	}
	first, _ := l.rawLog.FirstIndex()
	last, _ := l.rawLog.LastIndex()
	if first != found.first || last != found.last { // raft-wal must find the same entries as the function inspectSegments
		known.Reason = fmt.Sprintf("raft-wal reads it as %d to %d", first, last)
		return &known
	}
	l.synced.Store(last)
	if err := l.dropReplacedLog(newest, first, last); err != nil {
		return err
	}
	l.startBackgroundSync()
	return nil
}

// dropPageCaches drops the cached pages of files that are written in place, so that they are read from the disk.
// After a failed fsync, the system may still have data in memory that the disk has refused, and
// Open would read it. Data that is not written yet stays in memory.
func dropPageCaches(dir string) error {
	segments, err := filepath.Glob(filepath.Join(dir, logDir, "*.wal"))
	for _, path := range append(segments, filepath.Join(dir, logDir, stateName), filepath.Join(dir, watermarkName)) {
		if err := dropPageCache(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return err
}

// createFilesIfNew creates a new member's files: first the watermark, then the state. So a member with a state also
// has a watermark, and a member with entries has both.
//
// A crash during this function leaves at most empty directories and a watermark of 0. The next call then
// continues as for a new member.
func createFilesIfNew(dir string, c Config, snapshots *Snapshots) error {
	statePath := filepath.Join(dir, logDir, stateName)
	markPath := filepath.Join(dir, watermarkName)
	if _, err := os.Stat(statePath); !errors.Is(err, fs.ErrNotExist) {
		return err // nil if the file exists, because the member is not new; otherwise a disk error
	}
	segments, err := filepath.Glob(filepath.Join(dir, logDir, "*.wal"))
	if err != nil {
		return err
	}
	var mark uint64
	switch f, n, err := openWatermark(dir, c); {
	case err == nil:
		mark = n
		if err := f.Close(); err != nil {
			return err
		}
	case !errors.Is(err, fs.ErrNotExist):
		return classifyReadError("watermark", err, DamagedError{})
	default:
		disableCopyOnWrite(dir)
		disableCopyOnWrite(filepath.Join(dir, logDir))
		if err := osfile.SyncDir(filepath.Dir(dir)); err != nil { // sync the entry of dir in its parent; createRecordFile syncs the entries in dir
			return err
		}
		if err := createRecordFile(markPath, kindWatermark, watermarkRoom, encodeWatermark(0)); err != nil {
			return err
		}
	}
	newest, err := snapshots.Newest()
	if err != nil {
		return err
	}
	if len(segments) > 0 || mark > 0 || newest.ID != "" {
		return &DamagedError{Reason: "state is missing", Last: newest.Index, Watermark: mark}
	}
	return createRecordFile(statePath, kindState, stateRoom, encodeState(stateRecord{}))
}

// dropReplacedLog deletes a log that a snapshot has replaced. Such a log remains if the process crashed before deleting
// it. Raft would then use both the log and the snapshot, and fail to append, because the log must have no gaps.
// The deleted entries are either in the snapshot or contradict it, so no committed entry is lost.
func (l *Log) dropReplacedLog(snapshot raft.SnapshotMeta, first, last uint64) error {
	if last == 0 || snapshot.Index < first {
		return nil // the snapshot is older than this log
	}
	if snapshot.Index <= last {
		var e raft.Log
		if err := l.GetLog(snapshot.Index, &e); err != nil {
			return err
		}
		if e.Term == snapshot.Term {
			return nil
		}
	}
	return l.DeleteRange(first, last)
}

// CheckSpace returns nil if there is space for more commands, and ErrDiskFull if there is no space for the next
// segment. Even then, one whole allocated segment is still free. So a leader can refuse client requests but
// remain leader, because Raft's own entries still fit. CheckSpace can be called for every proposal, because it
// checks a full disk at most five times a second.
func (l *Log) CheckSpace() error {
	if err := l.Err(); err != nil {
		return err
	}
	return l.files.ensureSpareSegment()
}

// SetCommitted records that all entries up to index are committed and stored here, or are in a snapshot
// stored here. Lower values than before have no effect. The index is written to the disk later, by Run and
// Close.
func (l *Log) SetCommitted(index uint64) {
	for {
		old := l.committed.Load()
		if index <= old {
			return
		}
		if l.committed.CompareAndSwap(old, index) {
			break
		}
	}
	chans.TrySend(l.committedRaised, struct{}{})
}

// Committed returns the highest index known to be committed.
func (l *Log) Committed() uint64 { return l.committed.Load() }

// Run stores the watermark, which is the last known commit index, whenever it has increased, until ctx ends
// or the log stops. If the log stops, Run returns the ErrStopped error. It writes at most once a second. The
// first change after a pause is written immediately, so that the watermark covers what the member has just
// confirmed to a client.
func (l *Log) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-l.Failed():
			return l.Err()
		case <-l.committedRaised:
		}
		if err := l.writeUnderWatchdog("store the watermark", l.writeWatermark); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-l.Failed():
			return l.Err()
		case <-time.After(watermarkEvery):
		}
	}
}

// Close writes the watermark and closes the log. It may be called twice.
func (l *Log) Close() error {
	l.mu.Lock()
	closed := l.closed
	l.closed = true
	l.mu.Unlock()
	if closed {
		return nil
	}
	var err error
	if l.awaitSyncedOrStopped() == nil { // if the sync fails, the disk has failed, so write nothing more to it
		err = l.writeUnderWatchdog("store the watermark", l.writeWatermark)
	}
	return errors.Join(err, l.closeFiles())
}

func (l *Log) closeFiles() error {
	l.appending <- struct{}{}
	defer func() { <-l.appending }()
	l.awaitSynced() // wait for the running sync here; otherwise wal.Close waits for it with raft-wal's write lock held

	var errs []error
	switch {
	case l.rawLog != nil:
		errs = append(errs, l.rawLog.Close()) // also closes the state
	case l.state != nil:
		errs = append(errs, l.state.Close())
	}
	if l.watermark != nil {
		errs = append(errs, l.watermark.Close())
	}
	if l.ahead.jobs != nil {
		close(l.ahead.jobs)
		<-l.ahead.ended
	}
	l.watchdog.stop()
	return errors.Join(errs...)
}
