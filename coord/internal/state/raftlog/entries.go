package raftlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

// GetLog reads the entry at index into log. It returns raft.ErrLogNotFound if there is none. If the entry is
// damaged, it returns a *DamagedError and stops the log. After a restart, Open finds the damage, and the
// member can be repaired.
func (l *Log) GetLog(index uint64, log *raft.Log) error {
	e, err := l.readEntry(index)
	switch {
	case err == nil:
		*log = e
		return nil
	case errors.Is(err, raft.ErrLogNotFound), errors.Is(err, wal.ErrClosed):
		return err // not wrapped, because Raft compares it with ==
	}
	first, _ := l.rawLog.FirstIndex()
	last, _ := l.rawLog.LastIndex()
	err = classifyReadError(fmt.Sprintf("entry %d", index), err, DamagedError{First: first, Last: last, Watermark: l.committed.Load()})
	if _, damaged := errors.AsType[*DamagedError](err); damaged {
		l.fail(err)
	}
	return err
}

func (l *Log) readEntry(index uint64) (e raft.Log, err error) {
	defer recoverPanicAsError(&err)
	if err := l.rawLog.GetLog(index, &e); err != nil {
		return e, err
	}
	if e.Index != index {
		return e, fmt.Errorf("found entry %d in its place", e.Index)
	}
	_, err = verifyAndStripChecksum(&e)
	return e, err
}

func (l *Log) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends logs as one batch. When it returns nil, they are on the disk. If the process crashes
// during the call, the log has either all of them or none. StoreLogs does not retain or change the argument.
// It may fail with ErrDiskFull, and then leaves the log unchanged, or with ErrStopped.
func (l *Log) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 0 {
		return nil
	}
	err := l.appendEntries(logs)
	if err == nil {
		l.synced.Store(logs[len(logs)-1].Index)
	}
	return err
}

func (l *Log) appendEntries(logs []*raft.Log) error {
	return l.writeAfterSync("append to the log", func() error {
		l.appending <- struct{}{}
		defer func() { <-l.appending }()
		last, err := l.rawLog.LastIndex()
		if err != nil {
			return err
		}
		// An empty log can continue at any index, but may need a new segment for that.
		if err := l.files.ensureSpaceForBatch(logs, last == 0); err != nil {
			return err
		}
		l.codec.beginBatch()
		return l.rawLog.StoreLogs(logs)
	})
}

// DeleteRange deletes the entries from min to max. This range must include the first or last entry.
// DeleteRange may fail with ErrDiskFull, which leaves the log unchanged, or with ErrStopped.
func (l *Log) DeleteRange(min, max uint64) error {
	if err := l.awaitSyncedOrStopped(); err != nil {
		return err
	}
	if min <= l.synced.Load() && max >= l.synced.Load() {
		l.synced.Store(min - 1)
	}
	return l.writeUnderWatchdog("delete from the log", func() error {
		l.appending <- struct{}{}
		defer func() { <-l.appending }()
		last, err := l.rawLog.LastIndex()
		if err != nil {
			return err
		}
		if max >= last { // deleting the end of the log needs a new segment, deleting only its beginning does not
			if err := l.files.ensureSpareSegment(); err != nil {
				return err
			}
		}
		err = l.rawLog.DeleteRange(min, max)
		if err != nil { // raft-wal does not undo a partial deletion, so the log can't be used any more
			l.fail(fmt.Errorf("delete from the log: %w", err))
		}
		return err
	})
}

// Set stores a value for Raft, such as the vote. It needs no additional disk space.
func (l *Log) Set(key, val []byte) error {
	return l.writeAfterSync("store "+string(key), func() error { return l.rawLog.Set(key, val) })
}

func (l *Log) SetUint64(key []byte, val uint64) error {
	return l.writeAfterSync("store "+string(key), func() error { return l.rawLog.SetUint64(key, val) })
}

// writeAfterSync is like writeUnderWatchdog, but first waits until all batches are synced.
func (l *Log) writeAfterSync(what string, fn func() error) error {
	if err := l.awaitSyncedOrStopped(); err != nil {
		return err
	}
	return l.writeUnderWatchdog(what, fn)
}

// writeUnderWatchdog runs fn, which writes to the disk, while the watchdog monitors it. It does not call fn if an
// earlier write has failed.
func (l *Log) writeUnderWatchdog(what string, fn func() error) error {
	if err := l.Err(); err != nil {
		return err
	}
	pending := l.watchdog.beginWrite(what)
	err := fn()
	l.watchdog.endWrite(pending)
	switch {
	case errors.Is(err, wal.ErrClosed):
		return err
	case err == nil:
		return l.Err() // if another write has stopped the log in the meantime, the write does not count
	}
	if errors.Is(err, ErrDiskFull) && l.Err() == nil {
		return err
	}
	l.fail(fmt.Errorf("%s: %w", what, err))
	return l.Err()
}

// codec adds checksums to entries (see sealSize) and encodes them in the format of raft-wal's BinaryCodec.
// BinaryCodec itself allocates a new buffer for each entry and enlarges it three times, which was a quarter
// of all allocations on a busy member. This codec reuses one buffer for all batches.
type codec struct {
	wal.BinaryCodec
	// true after the first call of ID
	known bool

	// Guarded by Log.appending:
	position uint32 // position of the next entry in its batch
	written  []byte // buffer for the encoded entries of a batch; raft-wal copies them before the next batch
	seal     checksumPrefix
}

// writtenMax is the maximum size of codec.written that is reused for the next batch.
const writtenMax = 256 << 10

func (c *codec) beginBatch() {
	c.position = 0
	if cap(c.written) > writtenMax {
		c.written = nil
	}
	c.written = c.written[:0]
}

// ID returns the ID of raft-wal's own BinaryCodec, because raft-wal v0.4.1 writes that ID into each segment,
// whatever codec is used. Only the first call returns the ID of an external codec, because raft-wal uses the
// result to check that the codec does not claim a reserved ID.
func (c *codec) ID() uint64 {
	if !c.known {
		c.known = true
		return wal.FirstExternalCodecID
	}
	return wal.CodecBinaryV1
}

// Encode writes an entry to w, which must be an empty *bytes.Buffer.
func (c *codec) Encode(l *raft.Log, w io.Writer) error {
	b := c.written
	from := len(c.written)
	b = binary.AppendUvarint(b, l.Index)
	b = binary.AppendUvarint(b, l.Term)
	b = binary.AppendUvarint(b, uint64(l.Type))
	b = binary.AppendUvarint(b, uint64(len(l.Data)))
	b = append(b, l.Data...)
	b = binary.AppendUvarint(b, uint64(len(l.Extensions)+sealSize))
	b = append(b, l.Extensions...)
	b = binary.BigEndian.AppendUint32(b, c.position)
	b = binary.BigEndian.AppendUint32(b, c.seal.checksum(l, l.Extensions, c.position))
	b, err := l.AppendedAt.AppendBinary(b)
	if err != nil {
		return err
	}
	c.written = b
	c.position++
	*w.(*bytes.Buffer) = *bytes.NewBuffer(b[from:len(b):len(b)])
	return nil
}

// A leader may send entries to its followers while it writes them to its own disk. But until an entry is on
// that disk, the leader must not count itself as a member that stores the entry, and must not report the
// entry as committed (Ongaro, "Consensus: Bridging Theory and Practice", §10.2.1). hashicorp/raft sends
// entries only after StoreLogs has returned, and then counts the leader. Therefore StoreLogsAhead returns
// before the entries are on the disk. The caller uses AwaitSynced before it reports a result that depends on
// them.
//
// At most one batch is unsynced. Every other write to the log waits until that batch is synced. So new
// commands still gather in one larger batch while the disk is busy. When a leader steps down, its new term
// and vote are stored after its entries, so the entries are durable before it acknowledges anything to the
// next leader.
type aheadWrites struct {
	jobs  chan aheadSync // capacity 1
	ended chan struct{}  // closed when the goroutine of startBackgroundSync has ended

	mu      sync.Mutex
	pending chan struct{} // guarded by mu: closed when the batch is synced or has failed; nil before the first batch
}

// aheadSync is a batch that is written but not synced yet.
type aheadSync struct {
	file *segmentFile
	last uint64 // log index of the last entry
	done chan struct{}
}

func (l *Log) startBackgroundSync() {
	l.ahead.jobs = make(chan aheadSync, 1)
	l.ahead.ended = make(chan struct{})
	go func() {
		defer close(l.ahead.ended)
		for j := range l.ahead.jobs {
			if l.writeUnderWatchdog("append to the log", j.file.syncWithDir) == nil {
				l.synced.Store(j.last)
			}
			close(j.done)
		}
	}()
}

// awaitSyncedOrStopped waits until all batches are synced or the log has stopped.
func (l *Log) awaitSyncedOrStopped() error {
	if pending := l.ahead.lastSyncDone(); pending != nil {
		select {
		case <-pending:
		case <-l.Failed():
		}
	}
	return l.Err()
}

// awaitSynced waits until all batches are synced, even if a write hangs.
func (l *Log) awaitSynced() {
	if pending := l.ahead.lastSyncDone(); pending != nil {
		<-pending
	}
}

func (a *aheadWrites) lastSyncDone() chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.pending
}

// StoreLogsAhead is like StoreLogs, but may return before the entries are on the disk. AwaitSynced waits
// until they are. After a crash, only a part of the entries may be stored. Use it only for new commands on a
// leader. A follower acknowledges entries as soon as the call returns, so they must be on its disk by then.
func (l *Log) StoreLogsAhead(logs []*raft.Log) error {
	if len(logs) == 0 {
		return nil
	}
	l.files.ahead.Store(true)
	err := l.appendEntries(logs)
	l.files.ahead.Store(false)
	file := l.files.late.Swap(nil)
	if err != nil {
		return err
	}
	last := logs[len(logs)-1].Index
	if file == nil { // the segment is new, so segmentFile.Sync has already synced the batch
		l.synced.Store(last)
		return nil
	}
	j := aheadSync{file, last, make(chan struct{})}
	l.ahead.mu.Lock()
	l.ahead.pending = j.done
	l.ahead.mu.Unlock()
	l.ahead.jobs <- j // never blocks, because appendEntries has waited for the previous batch
	return nil
}

// AwaitSynced waits until the entries up to index are on the disk. It returns an error if the log has
// stopped.
func (l *Log) AwaitSynced(index uint64) error {
	for l.synced.Load() < index {
		if last, err := l.rawLog.LastIndex(); err != nil || last < index {
			return errors.Join(err, fmt.Errorf("entry %d is not in the log, which ends at %d", index, last))
		}
		if err := l.awaitSyncedOrStopped(); err != nil {
			return err
		}
	}
	return nil
}

// Synced returns the highest index up to which all entries are on the disk.
func (l *Log) Synced() uint64 { return l.synced.Load() }

// The seal of an entry is the last 8 bytes of its Extensions. It protects the entry against undetected
// changes:
//
//	place  uint32   position of the entry in its batch, starting with 0
//	crc    uint32   of index, term, type, time, length of the extensions, place
//	                (37 bytes), then the extensions before the seal, then the data
//
// The seal is in Extensions and not in Data, because Extensions is normally empty, so no large data is
// copied, and because Raft does not read it. The seal is added when entries are encoded (codec.Encode) and
// removed when they are decoded. Raft, other members and the state machine never see it.
//
// Open uses place to distinguish an interrupted batch from damage, see findEntryAfterTornBatch.
const sealSize = 8

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// verifyAndStripChecksum verifies and removes the seal of an entry. It returns the entry's position in its batch.
func verifyAndStripChecksum(l *raft.Log) (place uint32, err error) {
	n := len(l.Extensions) - sealSize
	if n < 0 {
		return 0, errors.New("not sealed")
	}
	place = binary.BigEndian.Uint32(l.Extensions[n:])
	if binary.BigEndian.Uint32(l.Extensions[n+4:]) != new(checksumPrefix).checksum(l, l.Extensions[:n], place) {
		return 0, errors.New("its checksum does not match")
	}
	l.Extensions = l.Extensions[:n:n]
	if n == 0 {
		l.Extensions = nil
	}
	return place, nil
}

// checksumPrefix is the first part of the checksum's input: the entry's fixed-size fields. codec reuses one array for
// all entries, because each new one would be allocated on the heap.
type checksumPrefix [37]byte

func (p *checksumPrefix) checksum(l *raft.Log, extensions []byte, place uint32) uint32 {
	binary.BigEndian.PutUint64(p[0:], l.Index)
	binary.BigEndian.PutUint64(p[8:], l.Term)
	p[16] = byte(l.Type)
	binary.BigEndian.PutUint64(p[17:], uint64(l.AppendedAt.Unix()))
	binary.BigEndian.PutUint32(p[25:], uint32(l.AppendedAt.Nanosecond()))
	binary.BigEndian.PutUint32(p[29:], uint32(len(extensions)))
	binary.BigEndian.PutUint32(p[33:], place)
	crc := crc32.Update(0, castagnoli, p[:])
	crc = crc32.Update(crc, castagnoli, extensions)
	return crc32.Update(crc, castagnoli, l.Data)
}
