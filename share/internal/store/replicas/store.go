package replicas

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

type Config struct {
	Dir     string // directory of the store; only its parent directory must exist
	Mounts  *disk.Mounts
	Catalog *catalog.Catalog
	Node    *node.Node
	Engine  *fetch.Engine
	Here    saving.Copies // contents that are already on this machine
	Shares  Shares
	// Withdraw stops announcing the given DHT keys, except those that a share or another replica needs.
	Withdraw func([]multihash.Multihash) error
	Log      *slog.Logger
}

// Shares finds shares of this peer that can serve as replicas.
type Shares interface {
	// FindUnchanged returns a share with this content whose files are all unchanged; nil: there is none.
	FindUnchanged(ctx context.Context, id content.ID, kind names.Kind) (*report.Share, error)
	// Exists reports whether a share with this content still exists, without reading its files.
	Exists(id content.ID, kind names.Kind) bool
}

// Options has the same fields as share.HoldOptions, which documents them.
type Options struct {
	Kind         names.Kind
	Size         int64
	Sources      []peer.AddrInfo
	Adopt        bool
	Previous     content.ID
	IsOlder      bool
	InBackground bool
	Overdraft    int64
	Progress     func(report.Progress)
}

// ScrubOptions has the same fields as share.ScrubOptions, which documents them.
type ScrubOptions struct {
	Sources  []peer.AddrInfo
	Rate     int64
	Progress func(report.Progress)
	Except   content.ID
}

// Store is the store of replicas. Its files are named after their content IDs, and are not shares.
//
//	store/ab/ab12…        one content: a file, or the listing of a directory
//	store/ab/ab12….cd34…  the content ab12…, as a patch of the content cd34…; see chain.go
//	store/new/ID/         the downloaded files of the incomplete replica ID
//
// The catalog has a record for each file; see recover.go for files without one. A file is written below new,
// synced, moved to its final place, and recorded in one transaction with its outboard and its replica.
//
//	Replicate  record the replica as incomplete → download → sync → move → record it as complete
//	Release    mark the replica as being removed → remove the records of its files, then the files →
//	           remove its record
//
// After a crash, Open finds the state of each replica in its record. It completes interrupted removals.
// Incomplete replicas remain, until Replicate resumes or Release removes them.
type Store struct {
	Config
	rate  fetch.Limiter // limits the downloads of Replicate and Scrub
	slots chan struct{} // one token for each replica that is being downloaded; capacity parallelMax

	// changing is held while files are moved or removed together with their records, so that each recorded
	// file exists.
	changing   sync.RWMutex
	strayBases map[content.ID]bool // guarded by changing; see protectBases

	shortening chan struct{} // capacity 1; has a token while shortenChains runs

	away     atomic.Bool // the disk of the store was not mounted at the last check
	returned atomic.Bool // the disk was mounted again, and FindMissing has not run since

	mounted    chan struct{} // capacity 1; signals Run that the disk was mounted again
	recovering sync.Mutex    // held by Recover
	recovered  atomic.Int64  // see Recovered

	mu           sync.Mutex                    // guards the fields below
	quota        int64                         // 0: no limit
	used         catalog.Charge                // disk space of the files that the catalog lists
	reserved     catalog.Charge                // disk space that running downloads still need
	unfinished   map[content.ID]catalog.Charge // disk space of the incomplete replicas that are not being downloaded
	busy         map[content.ID]chan struct{}  // closed when the running Replicate or Release of this content ends
	strays       []report.Held                 // files that had no record at the last call of Recover; not modified
	strayPatches []catalog.StoredName          // patches that the last call of Recover could not use
}

// parallelMax is how many replicas are downloaded at the same time. Each download opens its own data streams,
// and a source accepts only a few streams from one peer.
const parallelMax = 8

// Open returns the store. It first completes removals that were interrupted.
func Open(cfg Config) (*Store, error) {
	s := &Store{Config: cfg, slots: make(chan struct{}, parallelMax), mounted: make(chan struct{}, 1), shortening: make(chan struct{}, 1),
		unfinished: map[content.ID]catalog.Charge{}, busy: map[content.ID]chan struct{}{}}
	var err error
	s.used, err = s.Catalog.Replicas.UsedSpace()
	if err != nil {
		return nil, err
	}
	if s.checkMounted() != nil {
		return s, nil // the disk is not mounted, so leave the cleanup after a crash to the next Open
	}
	if err := s.cleanUpAfterCrash(); err != nil {
		return nil, fmt.Errorf("store %s: %w", s.Dir, err)
	}
	return s, nil
}

// lockReplica waits until no other call uses this replica, and blocks other calls until the returned function is
// called.
func (s *Store) lockReplica(ctx context.Context, id content.ID) (leave func(), err error) {
	for {
		leave, busy := s.tryLockReplica(id)
		if busy == nil {
			return leave, nil
		}
		if err := chans.Await(ctx, busy); err != nil {
			return nil, err
		}
	}
}

// tryLockReplica is like lockReplica, but does not wait. If another call uses the replica, it returns a channel that
// is closed when that call ends.
func (s *Store) tryLockReplica(id content.ID) (leave func(), busy <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at := s.busy[id]; at != nil {
		return nil, at
	}
	done := make(chan struct{})
	s.busy[id] = done
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.busy, id)
		close(done)
	}, nil
}

func (s *Store) storedFilePath(id content.ID) string {
	name := id.Hex()
	return filepath.Join(s.Dir, name[:2], name)
}

// incompleteDir returns the directory for the files of an incomplete replica.
func (s *Store) incompleteDir(id content.ID) string { return filepath.Join(s.Dir, "new", id.Hex()) }

// ErrDamaged is returned for a damaged chunk group. The damage is recorded, and the group is not sent to
// other peers.
var ErrDamaged = errors.New("the copy is damaged")

// File is an open file of the store. Only this program writes to the store, so File does not check whether
// the file was modified. But it verifies each chunk group, because the disk may have damaged it. Only one
// goroutine at a time may use a File.
type File struct {
	catalog.GroupCheck
	Content *Content
	store   *Store
	sound   bool // the outboard was verified
}

// Open opens a file in the store by its content ID. It returns ErrNotShared if the store has no such file, or
// if the file is missing on the disk.
func (s *Store) Open(id content.ID) (*File, error) {
	r, ok, err := s.Catalog.Replicas.GetStored(id)
	if err == nil && (!ok || r.Refs == 0) {
		err = report.ErrNotShared
	}
	if err != nil {
		return nil, err
	}
	c, err := s.openContent(id)
	if errors.Is(err, report.ErrNotShared) {
		return nil, err
	}
	if err != nil {
		s.recordDamage(id, 0, err)
		return nil, report.ErrNotShared
	}
	return &File{GroupCheck: s.Catalog.NewGroupCheck(id, r.Size), Content: c, store: s}, nil
}

// IsStored reports whether the store still has the content.
func (f *File) IsStored() bool {
	r, _, err := f.store.Catalog.Replicas.GetStored(f.ID)
	return err == nil && r.Refs > 0
}

// ReadGroup reads a chunk group into buf, and verifies it. If the group is damaged, ReadGroup records the
// damage and returns ErrDamaged.
func (f *File) ReadGroup(index int64, buf *[content.GroupSize]byte) error {
	data := buf[:content.GroupLen(f.Size, index)]
	if err := disk.ReadGroup(f.Content, f.Size, index, buf); err != nil {
		data = nil // data that can't be read counts as damaged, whatever the reason
	}
	right, err := f.Matches(index, data)
	if errors.Is(err, catalog.ErrNoOutboard) {
		right, err = false, nil
	}
	if err != nil || right {
		return err
	}
	f.store.recordDamage(f.ID, index, ErrDamaged)
	return fmt.Errorf("chunk group %d of %s: %w", index, f.ID, ErrDamaged)
}

// CheckOutboard verifies the outboard (the hashes of all chunk groups) before it is sent. A peer that gets a
// wrong outboard does not trust this peer any more. The outboard of a content above 64 GiB is too large to be
// read for each request, so only Scrub verifies it.
func (f *File) CheckOutboard() error {
	if f.sound || content.GroupCount(f.Size) == 1 || content.TwoLevel(f.Size) {
		return nil
	}
	o, err := f.store.Catalog.Outboard(f.ID, f.Size)
	if err != nil {
		return err
	}
	if o == nil || o.Verify(f.ID) != nil {
		f.store.recordDamage(f.ID, 0, ErrDamaged)
		return fmt.Errorf("outboard of %s: %w", f.ID, ErrDamaged)
	}
	f.sound = true
	return nil
}

func (s *Store) recordDamage(id content.ID, group int64, why error) {
	if s.checkMounted() != nil {
		return // the disk is not mounted, so the chunk group may be intact
	}
	s.Log.Warn("damaged replica found", "id", id, "group", group, "err", why)
	if err := s.Catalog.Replicas.AddDamage(id, group); err != nil {
		s.Log.Warn("recording a damaged replica failed", "id", id, "err", err)
	}
}
