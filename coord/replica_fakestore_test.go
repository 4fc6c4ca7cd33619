package coord

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// fakeNet connects fake stores, which download from each other. It replaces the network and disks of package
// share.
type fakeNet struct {
	mu      sync.Mutex
	stores  map[peer.ID]*fakeStore      // guarded by mu
	origins map[content.ID]bool         // guarded by mu: content that the peer that pinned it still has
	cut     func(from, to peer.ID) bool // guarded by mu; nil: no link is cut
}

func newFakeNet() *fakeNet {
	return &fakeNet{stores: map[peer.ID]*fakeStore{}, origins: map[content.ID]bool{}}
}

// store returns a peer's store, which remains when its Coord is closed.
func (n *fakeNet) store(p peer.ID) *fakeStore {
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.stores[p]
	if s == nil {
		s = &fakeStore{net: n, self: p, have: map[content.ID]share.Held{}, partial: map[content.ID]bool{}, rate: 100 << 20}
		n.stores[p] = s
	}
	return s
}

// offer sets whether the peer that pinned some content still has it.
func (n *fakeNet) offer(id content.ID, there bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.origins[id] = there
}

// fakeStore is a Store in memory. Downloads take time, and the content remains after a crash.
type fakeStore struct {
	net  *fakeNet
	self peer.ID

	mu        sync.Mutex
	have      map[content.ID]share.Held // guarded by mu
	partial   map[content.ID]bool       // guarded by mu
	quota     int64                     // guarded by mu
	rate      int64                     // guarded by mu
	full      bool                      // guarded by mu: the disk is full
	readOnly  bool                      // guarded by mu: the disk is read-only
	off       bool                      // guarded by mu: the process is stopped
	away      bool                      // guarded by mu: the disk is not mounted
	lies      bool                      // guarded by mu: it reports replicas that it does not have
	rotten    map[content.ID]bool       // guarded by mu: replicas that are lost on disk, which is only noticed when they are read
	peakBytes int64                     // guarded by mu: largest total size so far
	usages    int                       // guarded by mu: number of calls of Usage
	attempts  int                       // guarded by mu: number of downloads that were started
	previous  content.ID                // guarded by mu: HoldOptions.Previous of the last download

	addsNothing content.ID // guarded by mu: a directory that needs no space
}

func (s *fakeStore) used() (n int64) {
	for _, x := range s.have {
		n += x.Size
	}
	return n
}

func (s *fakeStore) has(id content.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	x, here := s.have[id]
	return here && !x.Damaged && !s.off && !s.lies && !s.rotten[id]
}

// isReachable reports whether any peer with the content can be reached.
func (s *fakeStore) isReachable(id content.ID, sources []peer.AddrInfo) bool {
	s.net.mu.Lock()
	origin := s.net.origins[id]
	cut := s.net.cut
	stores := maps.Clone(s.net.stores)
	s.net.mu.Unlock()
	if origin {
		return true
	}
	for _, p := range sources {
		if x := stores[p.ID]; x != nil && x != s && (cut == nil || (!cut(s.self, p.ID) && !cut(p.ID, s.self))) && x.has(id) {
			return true
		}
	}
	return false
}

func (s *fakeStore) Hold(ctx context.Context, id content.ID, o share.HoldOptions) (share.Held, error) {
	s.mu.Lock()
	if x, here := s.have[id]; here {
		s.mu.Unlock()
		return x, nil
	}
	if id == s.addsNothing {
		o.Size = 0
	}
	if s.quota > 0 && s.used()+o.Size > s.quota+o.Overdraft {
		s.mu.Unlock()
		return share.Held{}, share.ErrOverQuota
	}
	s.attempts++
	s.previous = o.Previous
	lies := s.lies
	rate := s.rate
	s.mu.Unlock()
	wait := time.Millisecond + time.Duration(float64(o.Size)/float64(rate)*float64(time.Second))
	select {
	case <-time.After(wait):
	case <-ctx.Done():
		s.mu.Lock()
		defer s.mu.Unlock()
		s.partial[id] = true
		return share.Held{}, ctx.Err()
	}
	if !lies && !s.isReachable(id, o.Sources) {
		return share.Held{}, fmt.Errorf("%s: %w", id, share.ErrUnreachable)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.off:
		return share.Held{}, context.Canceled
	case s.full:
		s.partial[id] = true
		return share.Held{}, share.ErrNoSpace
	case s.readOnly:
		return share.Held{}, &fs.PathError{Op: "mkdir", Path: "store", Err: errors.ErrUnsupported}
	case s.quota > 0 && s.used()+o.Size > s.quota+o.Overdraft:
		return share.Held{}, share.ErrOverQuota
	}
	x := share.Held{ID: id, Kind: o.Kind, Size: o.Size, Files: 1, Bytes: o.Size, Verified: time.Now()}
	s.have[id] = x
	delete(s.partial, id)
	s.peakBytes = max(s.peakBytes, s.used())
	return x, nil
}

func (s *fakeStore) Release(_ context.Context, id content.ID) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.have, id)
	delete(s.partial, id)
	return nil
}

func (s *fakeStore) Held(id content.ID) (share.Held, bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x, here := s.have[id]
	return x, here, nil
}

func (s *fakeStore) Holding(context.Context) iter.Seq2[share.Held, error] {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := slices.Collect(maps.Values(s.have))
	return func(yield func(share.Held, error) bool) {
		for _, x := range list {
			if !yield(x, nil) {
				return
			}
		}
	}
}

func (s *fakeStore) Unfinished(context.Context) iter.Seq2[share.Held, error] {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := slices.Collect(maps.Keys(s.partial))
	return func(yield func(share.Held, error) bool) {
		for _, id := range list {
			if !yield(share.Held{ID: id}, nil) {
				return
			}
		}
	}
}

func (s *fakeStore) SetQuota(bytes int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.quota = bytes
}

func (s *fakeStore) SetHoldRate(int64) {}

func (s *fakeStore) Usage() share.Usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.usages++
	u := share.Usage{Used: s.used(), Quota: s.quota, Free: 1 << 40}
	if s.away {
		u.NotMounted = share.ErrNotMounted
	}
	return u
}

func (s *fakeStore) Scrub(_ context.Context, id content.ID, o share.ScrubOptions) (share.Scrubbed, error) {
	s.mu.Lock()
	x, here := s.have[id]
	rotten := s.rotten[id]
	s.mu.Unlock()
	if !here {
		return share.Scrubbed{}, share.ErrNotFound
	}
	var done share.Scrubbed
	if x.Damaged || rotten {
		done.Damaged = 1
		if !s.isReachable(id, o.Sources) {
			return done, share.ErrUnreachable
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, here := s.have[id]; here {
		x.Damaged = false
		x.Verified = time.Now()
		s.have[id] = x
		delete(s.rotten, id)
	}
	return done, nil
}

func (s *fakeStore) Challenge(_ context.Context, id content.ID, _ share.Kind, p peer.AddrInfo) error {
	s.net.mu.Lock()
	x := s.net.stores[p.ID]
	cut := s.net.cut
	s.net.mu.Unlock()
	if x == nil || (cut != nil && (cut(s.self, p.ID) || cut(p.ID, s.self))) {
		return share.ErrUnreachable
	}
	x.mu.Lock()
	off := x.off
	x.mu.Unlock()
	switch {
	case off:
		return share.ErrUnreachable
	case !x.has(id):
		return share.ErrUnproven
	}
	return nil
}

func (s *fakeStore) ProveHeld(_ context.Context, id content.ID) error {
	if !s.has(id) {
		return share.ErrUnproven
	}
	return nil
}
