package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft-wal/types"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// recordFile is a small record on disk that is always replaced as a whole, in the same preallocated space.
// The file has two copies of it, one in each half:
//
//	magic    "p2rc"
//	version  uint8    1
//	kind     uint8    's' state, 'w' watermark, 'r' rejoin
//	zero     uint16
//	seq      uint64   increases by one with each write
//	length   uint32   of the payload
//	crc      uint32   of the 20 bytes above and the payload
//	payload
//
// A write updates and fsyncs the first copy, then the second. After a crash at any point, at least one copy
// is valid: the older record while the first copy is being written, the newer one after that. Writing only
// the older copy each time would also survive a crash and need one fsync less. But then a flipped bit in the
// newer copy would look like an interrupted write, and an older vote would be used. Here both copies of an
// acknowledged record are valid, so if one is damaged, the other is not older.
type recordFile struct {
	types.WritableFile
	kind byte
	room int64 // size of one copy in bytes, half of the file
	seq  uint64
}

const (
	copyMagic   = "p2rc"
	copyVersion = 1
	copyHeader  = 24

	kindState     = 's'
	kindWatermark = 'w'
	kindRejoin    = 'r'

	// stateRoom is enough for about 250 segments, 4 GiB of log. Raft compacts the log long before that.
	stateRoom = 64 << 10
	// watermarkRoom and rejoinRoom are large enough to keep the two copies of a record in different pages and
	// sectors.
	watermarkRoom = 4 << 10
	rejoinRoom    = 4 << 10
)

// createRecordFile creates a record file with its first record. After a crash, a temporary file may remain, which
// the next call overwrites.
func createRecordFile(path string, kind byte, room int64, payload []byte) (err error) {
	one, err := encodeCopy(kind, room, 1, payload)
	if err != nil {
		return err
	}
	whole := make([]byte, 2*room) // fill the rest of each half with zeros, so that its disk space is allocated
	copy(whole, one)
	copy(whole[room:], one)
	return osfile.WriteFile(path, whole)
}

// openRecordFile opens a record file, which has two copies of a record, and returns the newest valid copy. If one
// copy is invalid or older, it is first overwritten with the other one. Otherwise a crash during the next
// write could leave no valid copy.
func openRecordFile(path string, kind byte, room int64, c Config) (*recordFile, []byte, error) {
	f, err := osfile.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, nil, err
	}
	cs := &recordFile{WritableFile: c.Faults.File(filepath.Base(path), f), kind: kind, room: room}
	payload, err := cs.loadAndRepair(c)
	if err != nil {
		return nil, nil, errors.Join(err, cs.Close())
	}
	return cs, payload, nil
}

func (cs *recordFile) loadAndRepair(c Config) ([]byte, error) {
	whole := make([]byte, 2*cs.room)
	if _, err := cs.ReadAt(whole, 0); err != nil && err != io.EOF {
		return nil, err
	}
	best, payload, err := newestCopy(cs.kind, whole)
	if err != nil {
		return nil, err
	}
	cs.seq = best
	for _, at := range []int64{0, cs.room} {
		if seq, _, err := decodeCopy(cs.kind, whole[at:at+cs.room]); err != nil || seq != best {
			c.Log.Warn("a record of the Raft log is repaired from its copy", "record", string(cs.kind), "err", err)
			if err := cs.writeCopy(payload, at); err != nil {
				return nil, err
			}
		}
	}
	return payload, nil
}

// newestCopy returns the newer valid copy of a record, given the content of its file.
func newestCopy(kind byte, whole []byte) (seq uint64, payload []byte, err error) {
	half := len(whole) / 2
	a, first, errA := decodeCopy(kind, whole[:half])
	b, second, errB := decodeCopy(kind, whole[half:])
	switch {
	case errA != nil && errB != nil:
		return 0, nil, fmt.Errorf("neither copy is whole: %w", errA)
	case errA != nil || (errB == nil && b > a):
		return b, second, nil
	}
	return a, first, nil
}

// writeRecord replaces the record. Do not write again after an error, because the next write could destroy the only
// valid copy.
func (cs *recordFile) writeRecord(payload []byte) error {
	cs.seq++
	if err := cs.writeCopy(payload, 0); err != nil { // after a crash here, the second copy has the older record
		return err
	}
	return cs.writeCopy(payload, cs.room) // after a crash here, the first copy has the newer record
}

func (cs *recordFile) writeCopy(payload []byte, at int64) error {
	b, err := encodeCopy(cs.kind, cs.room, cs.seq, payload)
	if err != nil {
		return err
	}
	if _, err := cs.WriteAt(b, at); err != nil {
		return err
	}
	return cs.Sync()
}

func encodeCopy(kind byte, room int64, seq uint64, payload []byte) ([]byte, error) {
	if int64(copyHeader+len(payload)) > room {
		return nil, fmt.Errorf("a record of %d bytes does not fit into %d", len(payload), room-copyHeader)
	}
	b := make([]byte, 0, copyHeader+len(payload))
	b = append(b, copyMagic...)
	b = append(b, copyVersion, kind, 0, 0)
	b = binary.BigEndian.AppendUint64(b, seq)
	b = binary.BigEndian.AppendUint32(b, uint32(len(payload)))
	b = binary.BigEndian.AppendUint32(b, crc32.Update(crc32.Checksum(b, castagnoli), castagnoli, payload))
	return append(b, payload...), nil
}

// decodeCopy reads one copy of a record from the beginning of b. The returned payload shares its memory with
// b.
func decodeCopy(kind byte, b []byte) (seq uint64, payload []byte, err error) {
	if len(b) < copyHeader || string(b[:4]) != copyMagic {
		return 0, nil, errors.New("not a record")
	}
	length := uint64(binary.BigEndian.Uint32(b[16:]))
	if length > math.MaxInt32 || length > uint64(len(b)-copyHeader) {
		return 0, nil, fmt.Errorf("a record of %d bytes in %d", length, len(b)-copyHeader)
	}
	payload = b[copyHeader : copyHeader+length]
	if binary.BigEndian.Uint32(b[20:]) != crc32.Update(crc32.Checksum(b[:20], castagnoli), castagnoli, payload) {
		return 0, nil, errors.New("its checksum does not match")
	}
	switch {
	case b[4] != copyVersion:
		return 0, nil, fmt.Errorf("a record of version %d, this program knows %d", b[4], copyVersion)
	case b[5] != kind || b[6] != 0 || b[7] != 0:
		return 0, nil, fmt.Errorf("a record of kind %q, want %q", b[5], kind)
	}
	return binary.BigEndian.Uint64(b[8:]), payload, nil
}
