package publish

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"golang.org/x/sync/errgroup"
)

const (
	// laterMax is the maximum number of shares that are queued for announcement. Further shares are announced
	// later: their keys by package node, and their names by repeatRecords.
	laterMax = 10_000
	// laterAtOnce is how many queued shares are announced before Run handles other events.
	laterAtOnce = 64
)

// shareQueue has shares that Run must handle, in order. Its methods are safe for concurrent use.
type shareQueue struct {
	most int           // maximum length of the queue; add ignores further shares
	news chan struct{} // has a value while the queue is not empty; capacity 1

	mu   sync.Mutex
	keys []catalog.Key // guarded by mu
}

func newShareQueue(most int) shareQueue { return shareQueue{most: most, news: make(chan struct{}, 1)} }

func (q *shareQueue) add(keys ...catalog.Key) {
	if len(keys) == 0 {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.keys = append(q.keys, keys[:min(len(keys), q.most-len(q.keys))]...)
	chans.TrySend(q.news, struct{}{})
}

// takeBatch removes and returns at most n shares. If more shares are queued, it signals q.news again.
func (q *shareQueue) takeBatch(n int) []catalog.Key {
	q.mu.Lock()
	defer q.mu.Unlock()
	n = min(len(q.keys), n)
	next := q.keys[:n:n]
	q.keys = q.keys[n:]
	if len(q.keys) > 0 {
		chans.TrySend(q.news, struct{}{})
	}
	return next
}

// The keys of new shares are passed to package node for regular announcement when no share was added for
// keepAfter, but at the latest after keepWithin. Package node writes each key to the disk, which would slow
// down adding more shares.
const (
	keepAfter  = time.Second
	keepWithin = 10 * time.Second
)

// debouncer fires when no event has occurred for keepAfter, but at the latest keepWithin after the first event.
type debouncer struct {
	C  <-chan time.Time // nil if no event is waiting; after receiving from C, the caller must set it to nil
	by time.Time        // latest time at which C fires
}

func (d *debouncer) postponeTimer() {
	if d.C == nil {
		d.by = time.Now().Add(keepWithin)
	}
	d.C = time.After(min(keepAfter, time.Until(d.by)))
}

// scheduleReannouncingShares makes package node announce the keys of shares regularly. It skips shares that no
// longer exist.
func (pb *Publisher) scheduleReannouncingShares(ctx context.Context, shares []catalog.Key) error {
	slices.Sort(shares)
	shares = slices.Compact(shares) // a share may have been added again meanwhile
	for batch := range slices.Chunk(shares, catalog.BatchMax) {
		var all []Keys
		for _, key := range batch {
			r, ok, err := pb.Catalog.Share(key)
			if err != nil || ctx.Err() != nil {
				return err
			}
			if !ok {
				continue
			}
			k, err := pb.KeysOf(r)
			if err != nil {
				return err
			}
			all = append(all, k)
		}
		pb.scheduleReannouncing(all...)
	}
	return nil
}

func (pb *Publisher) announceSharesConcurrently(ctx context.Context, shares []catalog.Key) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(announceParallel)
	for _, key := range shares {
		g.Go(func() error { return pb.announceShare(ctx, key) })
	}
	return g.Wait()
}

// OutdatedKeys returns the keys that no share needs any more, because a share was removed or revised, or its scope was
// changed, after its keys were read.
func (pb *Publisher) OutdatedKeys(shares []Keys) (stop []multihash.Multihash, err error) {
	for _, k := range shares {
		if k.Reach != node.ReachAll || k.share == 0 {
			continue // the keys of LAN-only shares, and of shares for this peer only, are not announced regularly
		}
		now, ok, err := pb.Catalog.Share(k.share)
		if err != nil {
			return stop, err
		}
		if ok && now.ID == k.id && pb.asAnnounced(now).Scope == k.scope {
			continue
		}
		unneeded, err := pb.UnneededKeys(k)
		if err != nil {
			return stop, err
		}
		stop = append(stop, unneeded...)
	}
	return stop, nil
}
