package raftlog

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/hashicorp/raft-wal/types"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// stateRecord is the payload of the state file, as JSON.
type stateRecord struct {
	WAL    types.PersistentState // raft-wal's table of segments
	Stable map[string][]byte     // Raft's term and vote
}

func encodeState(r stateRecord) []byte {
	b, err := json.Marshal(r)
	if err != nil {
		panic(err) // can't happen: all fields can be encoded
	}
	return b
}

// state implements types.MetaStore for raft-wal's table. Open loads the table before raft-wal uses it.
type state struct {
	fail func(error) // stops the log; state calls it itself, because raft-wal only logs errors

	mu     sync.Mutex // guards the fields below; also held while writing to the disk
	file   *recordFile
	record stateRecord
}

var _ types.MetaStore = (*state)(nil)

func openState(path string, c Config, fail func(error)) (*state, error) {
	f, payload, err := openRecordFile(path, kindState, stateRoom, c)
	if err != nil {
		return nil, err
	}
	s := &state{file: f, fail: fail}
	if err := json.Unmarshal(payload, &s.record); err != nil {
		return nil, fmt.Errorf("its checksum matches but it is not JSON: %w", err)
	}
	return s, nil
}

func (s *state) Load(string) (types.PersistentState, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.record.WAL, nil
}

// CommitState replaces the table of segments.
func (s *state) CommitState(table types.PersistentState) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.writeRecord(stateRecord{WAL: table, Stable: s.record.Stable})
}

// SetStable stores the value of a key, or deletes the key if value is nil.
func (s *state) SetStable(key, value []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	stable := maps.Clone(s.record.Stable)
	if stable == nil {
		stable = map[string][]byte{}
	}
	if value == nil {
		delete(stable, string(key))
	} else {
		stable[string(key)] = slices.Clone(value)
	}
	return s.writeRecord(stateRecord{WAL: s.record.WAL, Stable: stable})
}

// The caller holds mu.
func (s *state) writeRecord(r stateRecord) error {
	if err := s.file.writeRecord(encodeState(r)); err != nil {
		s.fail(fmt.Errorf("write the state: %w", err))
		return err
	}
	s.record = r
	return nil
}

// GetStable returns a value, or nil if there is none.
func (s *state) GetStable(key []byte) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.record.Stable[string(key)]), nil
}

func (s *state) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.file.Close()
}

// The watermark file is a recordFile with the last known commit index, which never decreases.

func encodeWatermark(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

func decodeWatermark(payload []byte) (uint64, error) {
	if len(payload) != 8 {
		return 0, fmt.Errorf("a watermark of %d bytes, want 8", len(payload))
	}
	return binary.BigEndian.Uint64(payload), nil
}

func openWatermark(dir string, c Config) (*recordFile, uint64, error) {
	f, payload, err := openRecordFile(filepath.Join(dir, watermarkName), kindWatermark, watermarkRoom, c)
	if err != nil {
		return nil, 0, err
	}
	index, err := decodeWatermark(payload)
	return f, index, err
}

// writeWatermark updates the watermark file. After a crash, the file has the old or the new commit index.
func (l *Log) writeWatermark() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	index := l.committed.Load()
	if index == l.written {
		return nil
	}
	if err := l.watermark.writeRecord(encodeWatermark(index)); err != nil {
		return err
	}
	l.written = index
	return nil
}

// Rejoin is the record of a member whose log was deleted. While it exists, the member must not vote. With an
// empty log, it would vote for any candidate, and could help to elect a leader that lacks entries which this
// member had acknowledged. It may vote again after the leader has committed a configuration in which it has
// no vote. The log index of this configuration must be above Committed.
type Rejoin struct {
	Reason    string `json:"reason"`    // why the log was deleted, as text for users; cut to 512 bytes
	Committed uint64 `json:"committed"` // last known commit index of the deleted log; 0 if unknown
}

// reasonMax is the maximum length of Reason in bytes. The record then fits into rejoinRoom even if JSON
// escapes every character.
const reasonMax = 512

// Wipe deletes a member's log, term, vote, snapshots and watermark from dir, and stores r as the rejoin
// record. The Log must be closed. If Wipe is called again, it keeps the highest Committed value of all calls.
//
// After a crash before this record is stored, nothing has changed. After a later crash, the member must not
// vote, and some of its files may remain: call Wipe again.
func Wipe(dir string, r Rejoin) error {
	if old, err := ReadRejoin(dir); err == nil && old != nil {
		r.Committed = max(r.Committed, old.Committed)
	}
	r.Reason = r.Reason[:min(len(r.Reason), reasonMax)]
	payload, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := createRecordFile(filepath.Join(dir, rejoinName), kindRejoin, rejoinRoom, payload); err != nil {
		return err
	}
	for _, name := range []string{logDir, snapshotsDir, watermarkName} {
		if err := osfile.RemoveAll(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return osfile.SyncDir(dir)
}

// ReadRejoin returns the record that Wipe has stored, or nil if there is none. If there is a record, or if it
// can't be read, the member must not vote.
func ReadRejoin(dir string) (*Rejoin, error) {
	whole, err := os.ReadFile(filepath.Join(dir, rejoinName))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	}
	r, err := decodeRejoin(whole)
	if err != nil {
		return nil, classifyReadError("rejoin", err, DamagedError{})
	}
	return r, nil
}

func decodeRejoin(whole []byte) (*Rejoin, error) {
	_, payload, err := newestCopy(kindRejoin, whole)
	if err != nil {
		return nil, err
	}
	var r Rejoin
	if err := json.Unmarshal(payload, &r); err != nil {
		return nil, fmt.Errorf("its checksum matches but it is not JSON: %w", err)
	}
	return &r, nil
}

// ClearRejoin deletes the record that Wipe has stored, so that the member may vote again.
func ClearRejoin(dir string) error {
	err := os.Remove(filepath.Join(dir, rejoinName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return osfile.SyncDir(dir)
}
