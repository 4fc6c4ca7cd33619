package raftlog

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/raft"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// Snapshots implements raft.SnapshotStore with one file for each snapshot. It keeps the newest two.
// raft.FileSnapshotStore is not used, because its meta file has no checksum: a flipped bit in an index or a
// configuration would not be detected.
//
// A file consists of a header, the configuration, and the contents:
//
//	magic     "p2rn"
//	version   uint8    1
//	zero      3 bytes
//	index, term, configuration index, size of the contents   uint64 each
//	length    uint32   of the configuration, in raft.EncodeConfiguration's form
//	contents  uint32   CRC of the contents
//	crc       uint32   of the 48 bytes above and the configuration
//
// The contents are verified completely when a snapshot is opened, not while it is read, because a state
// machine must not load half of a damaged snapshot. At startup, all snapshots are verified.
//
// The methods of Snapshots are safe for concurrent use.
type Snapshots struct {
	dir string
	log *slog.Logger

	mu      sync.Mutex       // guards the fields below
	damaged map[string]error // errors of damaged snapshots by ID; List leaves these snapshots out
}

var _ raft.SnapshotStore = (*Snapshots)(nil)

const (
	snapshotMagic   = "p2rn"
	snapshotVersion = 1
	snapshotHeader  = 52
	snapshotSuffix  = ".snapshot"
	tempSuffix      = ".tmp"

	// snapshotsKept is 2, so that the previous snapshot can be used if the newest one is damaged. The log
	// still has all entries since the previous snapshot if Raft's TrailingLogs exceeds the number of entries
	// between two snapshots.
	snapshotsKept = 2

	// syncEvery is the number of bytes after which a snapshot in progress is synced. A single sync of 100 MB
	// at the end would delay the log's writes and thereby all commits.
	syncEvery = 4 << 20

	// configurationMax is far more than a group's configuration needs.
	configurationMax = 1 << 20
)

// openSnapshots deletes unfinished snapshots and verifies all others. Damaged snapshots are kept but not
// listed.
func openSnapshots(dir string, log *slog.Logger) (*Snapshots, error) {
	s := &Snapshots{dir: dir, log: log, damaged: map[string]error{}}
	temps, err := filepath.Glob(filepath.Join(dir, "*"+tempSuffix))
	if err != nil {
		return nil, err
	}
	for _, t := range temps {
		if err := os.Remove(t); err != nil {
			return nil, err
		}
	}
	ids, err := s.listIDs()
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		_, r, err := s.Open(id)
		if err == nil {
			err = r.Close()
		}
		if err != nil && s.Damaged()[id] == nil {
			return nil, err
		}
	}
	return s, nil
}

// listIDs returns the IDs of all snapshots, which are their file names, newest first.
func (s *Snapshots) listIDs() ([]string, error) {
	entries, err := os.ReadDir(s.dir)
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), snapshotSuffix) {
			ids = append(ids, e.Name())
		}
	}
	slices.SortFunc(ids, func(a, b string) int { return cmp.Compare(b, a) }) // sorting as text is correct, because the numbers have a fixed width
	return ids, nil
}

// n distinguishes snapshots with the same index and term, which Raft may create.
func snapshotID(index, term uint64, n int) string {
	return fmt.Sprintf("%020d-%020d-%06d%s", index, term, n, snapshotSuffix)
}

// List returns the snapshots that are not known to be damaged, newest first.
func (s *Snapshots) List() ([]*raft.SnapshotMeta, error) {
	ids, err := s.listIDs()
	if err != nil {
		return nil, err
	}
	var metas []*raft.SnapshotMeta
	for _, id := range ids {
		if s.Damaged()[id] != nil {
			continue
		}
		h, err := s.readHeader(id)
		switch {
		case err == nil:
			h.ID = id
			metas = append(metas, &h.SnapshotMeta)
		case errors.Is(err, fs.ErrNotExist): // the snapshot was just deleted because there are newer ones
		case s.recordIfDamaged(id, err) != nil:
			return nil, err
		}
	}
	return metas, nil
}

// Newest returns the newest good snapshot, or an empty description if there is none.
func (s *Snapshots) Newest() (newest raft.SnapshotMeta, err error) {
	metas, err := s.List()
	if len(metas) > 0 {
		newest = *metas[0]
	}
	return newest, err
}

// Damaged returns the errors of damaged snapshots by ID. Damaged snapshots are deleted once there are two
// newer ones. The member should create a new snapshot soon (raft.Raft.Snapshot), because a leader without a
// valid snapshot can't update a learner.
func (s *Snapshots) Damaged() map[string]error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.damaged)
}

// If err means that the snapshot is damaged, recordIfDamaged records the damage and returns nil. Otherwise, for
// example if too many files are open, it returns err.
func (s *Snapshots) recordIfDamaged(id string, err error) (otherErr error) {
	_, isDamage := errors.AsType[*DamagedError](classifyReadError("snapshot "+id, err, DamagedError{}))
	if !isDamage || errors.Is(err, fs.ErrNotExist) {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.damaged[id] == nil {
		s.damaged[id] = err
		s.log.Warn("a damaged snapshot is skipped", "file", id, "err", err)
	}
	return nil
}

func (s *Snapshots) readHeader(id string) (header, error) {
	f, err := osfile.Open(filepath.Join(s.dir, id))
	if err != nil {
		return header{}, err
	}
	defer f.Close()
	return readHeader(f)
}

// Open verifies a snapshot and returns a reader of its contents, which the caller closes.
func (s *Snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if filepath.Base(id) != id || !strings.HasSuffix(id, snapshotSuffix) {
		return nil, nil, fmt.Errorf("%q is not a snapshot's ID", id)
	}
	f, err := osfile.Open(filepath.Join(s.dir, id))
	if err != nil {
		return nil, nil, err
	}
	h, err := verifySnapshot(f)
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("snapshot %s: %w", id, err), s.recordIfDamaged(id, err), f.Close())
	}
	h.ID = id
	return &h.SnapshotMeta, snapshotContents{bufio.NewReaderSize(io.LimitReader(f, h.Size), 1<<20), f}, nil
}

type snapshotContents struct {
	io.Reader
	io.Closer
}

// verifySnapshot verifies the file and then seeks to the first byte of the contents.
func verifySnapshot(f *os.File) (header, error) {
	h, err := readHeader(f)
	if err != nil {
		return h, err
	}
	crc := crc32.New(castagnoli)
	n, err := io.CopyBuffer(crc, struct{ io.Reader }{f}, make([]byte, 1<<20))
	switch {
	case err != nil:
		return h, err
	case n != h.Size:
		return h, fmt.Errorf("%d bytes of contents, want %d", n, h.Size)
	case crc.Sum32() != h.contents:
		return h, errors.New("the checksum of its contents does not match")
	}
	_, err = f.Seek(int64(snapshotHeader+len(h.configuration)), io.SeekStart)
	return h, err
}

type header struct {
	raft.SnapshotMeta        // the ID is not part of the file
	configuration     []byte // Configuration in raft.EncodeConfiguration's form
	contents          uint32 // CRC of the contents
}

func (h header) encode() []byte {
	b := make([]byte, 0, snapshotHeader+len(h.configuration))
	b = append(b, snapshotMagic...)
	b = append(b, snapshotVersion, 0, 0, 0)
	b = binary.BigEndian.AppendUint64(b, h.Index)
	b = binary.BigEndian.AppendUint64(b, h.Term)
	b = binary.BigEndian.AppendUint64(b, h.ConfigurationIndex)
	b = binary.BigEndian.AppendUint64(b, uint64(h.Size))
	b = binary.BigEndian.AppendUint32(b, uint32(len(h.configuration)))
	b = binary.BigEndian.AppendUint32(b, h.contents)
	b = binary.BigEndian.AppendUint32(b, crc32.Update(crc32.Checksum(b, castagnoli), castagnoli, h.configuration))
	return append(b, h.configuration...)
}

func readHeader(r io.Reader) (h header, err error) {
	defer recoverPanicAsError(&err) // raft.DecodeConfiguration panics if its input is invalid
	var b [snapshotHeader]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return h, err
	}
	length := binary.BigEndian.Uint32(b[40:])
	if string(b[:4]) != snapshotMagic || length > configurationMax {
		return h, errors.New("not a snapshot")
	}
	h.configuration = make([]byte, length)
	if _, err := io.ReadFull(r, h.configuration); err != nil {
		return h, err
	}
	if binary.BigEndian.Uint32(b[48:]) != crc32.Update(crc32.Checksum(b[:48], castagnoli), castagnoli, h.configuration) {
		return h, errors.New("the checksum of its header does not match")
	}
	if b[4] != snapshotVersion || b[5]|b[6]|b[7] != 0 {
		return h, fmt.Errorf("a snapshot of version %d, this program knows %d", b[4], snapshotVersion)
	}
	size := binary.BigEndian.Uint64(b[32:])
	if size > math.MaxInt64 {
		return h, fmt.Errorf("a snapshot of %d bytes", size)
	}
	h.contents = binary.BigEndian.Uint32(b[44:])
	h.SnapshotMeta = raft.SnapshotMeta{
		Version:            raft.SnapshotVersionMax,
		Index:              binary.BigEndian.Uint64(b[8:]),
		Term:               binary.BigEndian.Uint64(b[16:]),
		Configuration:      raft.DecodeConfiguration(h.configuration),
		ConfigurationIndex: binary.BigEndian.Uint64(b[24:]),
		Size:               int64(size),
	}
	return h, nil
}

// Create starts writing a snapshot to a temporary file.
func (s *Snapshots) Create(version raft.SnapshotVersion, index, term uint64,
	configuration raft.Configuration, configurationIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	if version != raft.SnapshotVersionMax {
		return nil, fmt.Errorf("snapshots of version %d, this program knows %d", version, raft.SnapshotVersionMax)
	}
	h := header{SnapshotMeta: raft.SnapshotMeta{Index: index, Term: term, ConfigurationIndex: configurationIndex},
		configuration: raft.EncodeConfiguration(configuration)}
	if len(h.configuration) > configurationMax {
		return nil, fmt.Errorf("a configuration of %d bytes, at most %d", len(h.configuration), configurationMax)
	}
	f, id, err := s.createFile(index, term)
	if err != nil {
		return nil, err
	}
	k := &sink{store: s, id: id, header: h, file: f, buffer: bufio.NewWriterSize(f, 1<<20)}
	if _, err := k.buffer.Write(make([]byte, snapshotHeader+len(h.configuration))); err != nil { // reserve space for the header
		return nil, errors.Join(err, k.Cancel())
	}
	return k, nil
}

func (s *Snapshots) createFile(index, term uint64) (*os.File, string, error) {
	for n := 0; ; n++ {
		id := snapshotID(index, term, n)
		path := filepath.Join(s.dir, id)
		if _, err := os.Lstat(path); err == nil {
			continue
		}
		f, err := osfile.OpenFile(path+tempSuffix, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if errors.Is(err, fs.ErrExist) {
			continue
		}
		return f, id, err
	}
}

// sink is a snapshot being written. It is used by one goroutine.
type sink struct {
	store  *Snapshots
	id     string
	header header
	file   *os.File
	buffer *bufio.Writer
	synced int64 // number of bytes of the contents that were synced
	err    error // error of a write; Close then cancels the snapshot
	done   bool
}

func (k *sink) ID() string { return k.id }

func (k *sink) Write(b []byte) (int, error) {
	n, err := k.buffer.Write(b)
	k.header.Size += int64(n)
	k.header.contents = crc32.Update(k.header.contents, castagnoli, b[:n])
	if err == nil && k.header.Size-k.synced >= syncEvery {
		k.synced = k.header.Size
		if err = k.buffer.Flush(); err == nil {
			err = k.file.Sync()
		}
	}
	if err != nil {
		k.err = wrapDiskFullError(err)
	}
	return n, k.err
}

// Cancel deletes the unfinished snapshot.
func (k *sink) Cancel() error {
	if k.done {
		return nil
	}
	k.done = true
	return errors.Join(k.file.Close(), os.Remove(k.file.Name()))
}

// Close completes the snapshot. When it returns nil, the snapshot survives a crash. A crash before that can
// leave a temporary file, which is deleted at the next start. Raft deletes log entries, and this store
// deletes older snapshots, only after the new one is complete.
func (k *sink) Close() error {
	if k.done {
		return nil
	}
	if err := k.finishFile(); err != nil {
		return errors.Join(err, k.Cancel())
	}
	k.done = true
	if err := osfile.Rename(k.file.Name(), filepath.Join(k.store.dir, k.id)); err != nil {
		return errors.Join(err, os.Remove(k.file.Name()))
	}
	if err := osfile.SyncDir(k.store.dir); err != nil {
		return err
	}
	k.store.deleteOldSnapshots(k.id)
	return nil
}

func (k *sink) finishFile() error {
	if k.err != nil {
		return k.err
	}
	if err := k.buffer.Flush(); err != nil {
		return wrapDiskFullError(err)
	}
	if _, err := k.file.WriteAt(k.header.encode(), 0); err != nil {
		return err
	}
	if err := k.file.Sync(); err != nil {
		return err
	}
	return k.file.Close() // Cancel may close the file again, which does no harm
}

// deleteOldSnapshots deletes all snapshots that are older than the newest two valid ones. Errors are only logged,
// because the new snapshot is valid anyway. That one always stays, because Raft may open it next. It can sort after two others
// with the same index.
func (s *Snapshots) deleteOldSnapshots(created string) {
	ids, err := s.listIDs()
	if err != nil {
		s.log.Warn("deleting old snapshots failed", "err", err)
	}
	good := 0
	for _, id := range ids {
		damaged := s.Damaged()[id] != nil
		if good < snapshotsKept {
			if !damaged {
				good++
			}
			continue
		}
		if id == created {
			continue
		}
		if err := os.Remove(filepath.Join(s.dir, id)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			s.log.Warn("deleting an old snapshot failed", "file", id, "err", err)
			continue
		}
		if damaged {
			s.mu.Lock()
			delete(s.damaged, id)
			s.mu.Unlock()
		}
	}
}
