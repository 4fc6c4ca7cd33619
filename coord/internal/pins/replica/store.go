package replica

import (
	"cmp"
	"context"
	"iter"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Store stores the replicas that groups plan for this peer. *share.Library implements it.
type Store interface {
	Hold(context.Context, content.ID, share.HoldOptions) (share.Held, error)
	Release(context.Context, content.ID) error
	Held(content.ID) (share.Held, bool, error)
	Holding(context.Context) iter.Seq2[share.Held, error]
	Unfinished(context.Context) iter.Seq2[share.Held, error]
	SetQuota(bytes int64)
	SetHoldRate(bytesPerSecond int64)
	Usage() share.Usage
	Scrub(context.Context, content.ID, share.ScrubOptions) (share.Scrubbed, error)
	Challenge(context.Context, content.ID, share.Kind, peer.AddrInfo) error
}

const (
	// FetchesMax is how many downloads of replicas a peer runs at the same time, for all its groups. With
	// fewer, small files would take longer because of the latency. More would not help, because two downloads
	// of large files already saturate a disk.
	FetchesMax = 8
	// fetchStall is how long a download may make no progress before it is cancelled.
	fetchStall = 30 * time.Second
	// FetchMaxDefault is the default limit for downloads in bytes per second. It is nearly the speed of
	// gigabit Ethernet.
	FetchMaxDefault = 100 << 20
)

// Inventory knows which replicas are in this peer's store. All groups share it.
type Inventory struct {
	Store Store
	self  peer.ID
	log   *slog.Logger
	slots chan struct{} // semaphore that limits the downloads to FetchesMax

	filesChecked atomic.Bool
	recovered    atomic.Int64 // see RefreshRecovered

	mu               sync.Mutex
	loaded           bool                           // guarded by mu: the store was read
	have             map[content.ID]share.Held      // guarded by mu
	fetches          map[content.ID]*share.Progress // guarded by mu: running downloads
	partial          map[content.ID]bool            // guarded by mu: downloads that ended early and left data
	pendingAdoptions map[content.ID]bool            // guarded by mu: see Coord.WillAdopt
	quota            int64                          // guarded by mu: last quota that was set for the store; -1: none yet
	// purposes are the reasons for keeping replicas. The lists are replaced, not modified.
	purposes map[content.ID][]Purpose // guarded by mu
	labeled  map[string][]content.ID  // guarded by mu: the keys of purposes, by the lookup forms in their labels
	// entrusted are versions that a member without a capacity keeps until others have them.
	entrusted map[content.ID]bool      // guarded by mu
	lent      map[record.GroupID]int64 // guarded by mu: the sum of each group's loans; see loans.go
	// expendable has the unpinned replicas that each group deletes when a pin needs their space; see room.go.
	expendable map[record.GroupID]map[content.ID]bool // guarded by mu
	room       roomRequest                            // guarded by mu
}

func NewInventory(store Store, self peer.ID, bytesPerSecond int64, log *slog.Logger) *Inventory {
	if store == nil {
		return nil
	}
	store.SetHoldRate(max(0, cmp.Or(bytesPerSecond, FetchMaxDefault))) // for the store, 0 is no limit
	return &Inventory{
		Store: store,
		self:  self,
		log:   log,
		slots: make(chan struct{}, FetchesMax),
		quota: -1,

		have:             map[content.ID]share.Held{},
		partial:          map[content.ID]bool{},
		pendingAdoptions: map[content.ID]bool{},
		fetches:          map[content.ID]*share.Progress{},
		purposes:         map[content.ID][]Purpose{},
		labeled:          map[string][]content.ID{},
		entrusted:        map[content.ID]bool{},
		lent:             map[record.GroupID]int64{},
		expendable:       map[record.GroupID]map[content.ID]bool{},
	}
}

// Load reads the list of replicas from the store. Once it has succeeded, it does nothing.
func (cs *Inventory) Load(ctx context.Context) error {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.loaded {
		return nil
	}
	have := map[content.ID]share.Held{}
	for x, err := range cs.Store.Holding(ctx) {
		if err != nil {
			return err
		}
		have[x.ID] = x
	}
	partial := map[content.ID]bool{}
	for x, err := range cs.Store.Unfinished(ctx) {
		if err != nil {
			return err
		}
		partial[x.ID] = true
	}
	purposes, err := cs.loadAndPrunePurposes(ctx, have)
	if err != nil {
		return err
	}
	cs.have = have
	cs.partial = partial
	for id, list := range purposes {
		cs.setPurposes(id, list)
	}
	cs.loaded = true
	return nil
}

func (cs *Inventory) Snapshot() map[content.ID]share.Held {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return maps.Clone(cs.have)
}

// leastRecentlyVerified returns the replica whose last verification was longest ago, and the zero ID if there is none.
// It skips replicas whose time in retryAt is in the future.
func (cs *Inventory) leastRecentlyVerified(retryAt map[content.ID]time.Time, now time.Time) (id content.ID, at time.Time) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for i, x := range cs.have {
		if (id.IsZero() || x.Verified.Before(at)) && now.After(retryAt[i]) {
			id = i
			at = x.Verified
		}
	}
	return id, at
}

func (cs *Inventory) storedBytes() (n int64) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for id, x := range cs.have {
		if !cs.isExpendable(id) {
			n += x.Bytes
		}
	}
	return n
}

// Replica returns a replica, or false if it is not complete.
func (cs *Inventory) Replica(id content.ID) (x share.Held, here bool) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	x, here = cs.have[id]
	return x, here
}

func (cs *Inventory) Has(id content.ID) bool {
	_, here := cs.Replica(id)
	return here
}

// Refresh reads the state of one replica from the store.
func (cs *Inventory) Refresh(id content.ID) {
	x, there, err := cs.Store.Held(id)
	if err != nil {
		return // keep the old information; the next scrub corrects it
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if there {
		cs.have[id] = x
	} else {
		delete(cs.have, id)
		cs.setPurposes(id, nil)
		delete(cs.entrusted, id)
	}
}

// adoptedChecksMax limits the work of one call of forgetChangedAdoptions. Each call takes other replicas, at random.
const adoptedChecksMax = 200

// forgetChangedAdoptions stops counting the user's own files as replicas if they were edited or deleted.
func (cs *Inventory) forgetChangedAdoptions() (anyChanged bool) {
	var adopted []content.ID
	cs.mu.Lock()
	for id, x := range cs.have {
		if x.Adopted && len(adopted) < adoptedChecksMax {
			adopted = append(adopted, id)
		}
	}
	cs.mu.Unlock()
	for _, id := range adopted {
		if _, there, err := cs.Store.Held(id); !there && err == nil {
			cs.Refresh(id)
			anyChanged = true
		}
	}
	return anyChanged
}

// refreshDamaged compares the list of all damaged replicas with the damage that is recorded, and updates the
// replicas that differ. It returns false if there are none.
func (cs *Inventory) refreshDamaged(damaged []content.ID) (anyChanged bool) {
	now := make(map[content.ID]bool, len(damaged))
	for _, id := range damaged {
		now[id] = true
	}
	var changed []content.ID
	cs.mu.Lock()
	for id, x := range cs.have {
		if x.Damaged != now[id] {
			changed = append(changed, id)
		}
	}
	cs.mu.Unlock()
	for _, id := range changed {
		cs.Refresh(id)
	}
	return len(changed) > 0
}

// recoverer is a Store that makes files without a record replicas again.
type recoverer interface {
	Recovered() int64
	Strays() ([]share.Held, error)
	RemoveStray(content.ID) error
}

// RefreshRecovered looks for replicas that the store has recovered since the last call. It returns false if
// there are none.
func (cs *Inventory) RefreshRecovered(ctx context.Context) bool {
	s, can := cs.Store.(recoverer)
	if !can {
		return false
	}
	now := s.Recovered()
	if cs.recovered.Swap(now) == now {
		return false
	}
	gone := cs.Snapshot()
	for x, err := range cs.Store.Holding(ctx) {
		if err != nil {
			cs.recovered.Store(-1) // try again at the next call
			return false
		}
		if _, known := gone[x.ID]; !known {
			cs.Refresh(x.ID)
		}
		delete(gone, x.ID)
	}
	for id := range gone {
		cs.Refresh(id)
	}
	return true
}

// Strays returns the files of the store that can't be replicas; see share.Library.Strays.
func (cs *Inventory) Strays() ([]share.Held, error) {
	if s, can := cs.Store.(recoverer); can {
		return s.Strays()
	}
	return nil, nil
}

// DropLeftover deletes a replica, or a file that Strays has returned.
func (cs *Inventory) DropLeftover(ctx context.Context, id content.ID) error {
	if s, can := cs.Store.(recoverer); can && !cs.Has(id) {
		return s.RemoveStray(id)
	}
	defer cs.Refresh(id)
	return cs.Store.Release(ctx, id)
}

// IsUnmounted reports whether the disk of the store is not mounted.
func (cs *Inventory) IsUnmounted() bool { return cs.Store.Usage().NotMounted != nil }

func (cs *Inventory) setEntrusted(id content.ID, waits bool) { cs.setFlag(&cs.entrusted, id, waits) }

func (cs *Inventory) setFlag(ids *map[content.ID]bool, id content.ID, v bool) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if v {
		(*ids)[id] = true
	} else {
		delete(*ids, id)
	}
}

func (cs *Inventory) SetQuota(bytes int64) {
	cs.mu.Lock()
	changed := cs.quota != bytes
	cs.quota = bytes
	cs.mu.Unlock()
	if changed {
		cs.Store.SetQuota(bytes)
	}
}

// beginFetch reserves a download slot. ok is false if none is free, or if the content is already being
// downloaded. endFetch releases the slot.
func (cs *Inventory) beginFetch(id content.ID) (m *share.Progress, ok bool) {
	if !chans.TrySend(cs.slots, struct{}{}) {
		return nil, false
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.fetches[id] != nil {
		<-cs.slots
		return nil, false
	}
	m = new(share.Progress)
	cs.fetches[id] = m
	return m, true
}

func (cs *Inventory) endFetch(id content.ID) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	delete(cs.fetches, id)
	<-cs.slots
}

// setPartlyDownloaded records whether the store has data of a download that ended early.
func (cs *Inventory) setPartlyDownloaded(id content.ID, partial bool) {
	cs.setFlag(&cs.partial, id, partial)
}

// Partials returns the partial downloads that are not running.
func (cs *Inventory) Partials() (ids []content.ID) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for id := range cs.partial {
		if cs.fetches[id] == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// Adopt records whether the user's own file, which is shared without copying it, will soon be used as the
// replica.
func (cs *Inventory) Adopt(id content.ID, will bool) { cs.setFlag(&cs.pendingAdoptions, id, will) }

func (cs *Inventory) isAdoptionPending(id content.ID) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return cs.pendingAdoptions[id]
}

func (cs *Inventory) setProgress(m *share.Progress, p share.Progress) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	*m = p
}

func (cs *Inventory) isFetching() bool { return len(cs.slots) > 0 }

func (cs *Inventory) areSlotsFull() bool { return len(cs.slots) == cap(cs.slots) }

func (cs *Inventory) HoldingOf(id content.ID) (x report.Holding) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if held, here := cs.have[id]; here {
		x.Done = held.Size
		if !held.Damaged {
			x.Verified = held.Verified.UnixMilli()
		}
	}
	if m := cs.fetches[id]; m != nil {
		x.Fetching = true
		x.Done = m.Done
		x.Rate = m.Rate
	}
	return x
}

func (cs *Inventory) Drop(ctx context.Context, id content.ID) {
	if err := cs.Store.Release(ctx, id); err != nil {
		cs.log.Warn("deleting a replica failed", "id", id, "err", err)
		return
	}
	cs.Refresh(id)
	cs.setPartlyDownloaded(id, false)
	cs.log.Debug("a replica was deleted", "id", id)
}
