package publish

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

// Announced names the networks to which the records of a share were sent.
type Announced string

const (
	AnnouncedLAN     Announced = "lan"
	AnnouncedDHT     Announced = "dht"
	AnnouncedBoth    Announced = "both"
	AnnouncedNone    Announced = "none"    // this peer knows no other peer in any network
	AnnouncedPending Announced = "pending" // the announcement takes longer than a command should wait
)

const (
	// announceWait is how long Announce tries to announce a share. After that, it leaves the share to Run.
	announceWait = time.Second
	// announceMax is the timeout for the announcement of one share.
	announceMax = 30 * time.Second
	// announceFirst is how many of the newest shares are announced immediately when the peer has entered a network
	// or has new addresses. The others follow at a limited rate, by package node and by repeatRecords.
	announceFirst = 256
	// refreshEvery is how often manifests near their expiry are signed again. LAN-only shares are also
	// announced again at this interval, because package node does not announce them regularly. Records are
	// valid for 48 hours, so each one is renewed twice within its lifetime.
	refreshEvery = 20 * time.Hour
)

// chooseWordsAfter is the delay before the words to announce are chosen again, if a new share has brought
// more words than can be announced. If many shares are added one after another, this happens only once.
const chooseWordsAfter = 10 * time.Minute

// Announce implements Library.Announce of package share. It adds the keys of the share (keys.go) to the sweep
// (sweep.go), and sends those of its name and its ID to the DHTs at once.
func (pb *Publisher) Announce(ctx context.Context, s report.Share) Announced {
	r, ok, err := pb.Catalog.ByPath(s.Path)
	if err != nil || !ok || pb.IsPaused() {
		return AnnouncedNone
	}
	k, err := pb.KeysOf(r)
	if err != nil {
		return AnnouncedNone
	}

	pb.scheduleReannouncing(k)
	return pb.announceNowOrQueue(ctx, r.Key, k)
}

type announceWaitKey struct{}

// WithAnnounceWait returns a context in which Announce tries for the given time instead of announceWait. It is for
// tests. They can't repeat Announce until it succeeds, because on a busy machine each attempt is interrupted, and
// queues more work that delays the next one.
func WithAnnounceWait(ctx context.Context, wait time.Duration) context.Context {
	return context.WithValue(ctx, announceWaitKey{}, wait)
}

// announceNowOrQueue announces a share for at most announceWait. If that time is too short, or too many announcements are
// running, it queues the share for Run. Unlike Announce, it does not schedule the regular announcement of the keys.
func (pb *Publisher) announceNowOrQueue(ctx context.Context, key catalog.Key, k Keys) Announced {
	select {
	case pb.announcing <- struct{}{}:
		defer func() { <-pb.announcing }()
	default: // many shares are announced at the same time: do not wait
		if pb.Node.HasDHT() || pb.Node.HasIPFS() {
			pb.later.add(key)
			return AnnouncedPending
		}
	}

	wait, _ := ctx.Value(announceWaitKey{}).(time.Duration)
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(wait, announceWait))
	defer cancel()

	lan := len(pb.Node.Neighbors()) > 0
	var sent int
	var err error
	if pb.Node.WaitDHT(ctx) {
		sent, err = pb.provideBeyondNeighbors(ctx, key, k, lan)
	}
	if sent > 0 && ctx.Err() != nil { // some of the records may be missing
		pb.later.add(key)
	}

	switch {
	case sent > 0 && lan:
		return AnnouncedBoth
	case sent > 0:
		return AnnouncedDHT
	case errors.Is(ctx.Err(), context.DeadlineExceeded) || errors.Is(err, context.DeadlineExceeded):
		pb.later.add(key)
		return AnnouncedPending
	case lan, !k.area.IsZero() && pb.Node.BootstrapPeers() == 0 && pb.Node.DHTPeers() > 0: // this peer answers their lookups
		return AnnouncedLAN
	case pb.inIPFS.Load() && k.Reach == node.ReachAll: // package node announces the share in the IPFS DHT later
		return AnnouncedPending
	}
	return AnnouncedNone
}

// provideBeyondNeighbors is like provideAndPutRecord, but leaves the neighbors to Run. They find a share by multicast, and a lookup
// among them would wait for each one that has left.
func (pb *Publisher) provideBeyondNeighbors(ctx context.Context, key catalog.Key, k Keys, hasNeighbors bool) (sent int, err error) {
	if !pb.Node.HasLAN() {
		return pb.provideAndPutRecord(ctx, k)
	}

	beyond := k
	beyond.Reach = k.Reach.WithoutNearLookup()
	sent, err = pb.provideAndPutRecord(ctx, beyond)

	lacksMulticast := !hasNeighbors && pb.Node.BootstrapPeers() == 0 && pb.Node.DHTPeers() > 0
	if sent == 0 && lacksMulticast { // a connected server is neither a neighbor nor a bootstrap peer
		return pb.provideAndPutRecord(ctx, k)
	}
	pb.later.add(key)
	return sent, err
}

// AnnounceMany is like Announce, but for many shares. If a catalog key is 0, there is no share, and the
// result is AnnouncedNone.
func (pb *Publisher) AnnounceMany(ctx context.Context, shares []catalog.Key) []Announced {
	results := slices.Repeat([]Announced{AnnouncedNone}, len(shares))
	if pb.IsPaused() {
		return results
	}

	var at []int // positions of the keys that are not 0
	var found []catalog.Key
	for i, key := range shares {
		if key != 0 {
			at = append(at, i)
			found = append(found, key)
		}
	}
	if pb.Node.HasDHT() || pb.Node.HasIPFS() {
		pb.toProvide.add(found...)
	}

	first := min(len(at), announceParallel)
	var g sync.WaitGroup
	for _, i := range at[:first] {
		g.Go(func() {
			r, ok, err := pb.Catalog.Share(shares[i])
			if err != nil || !ok {
				return
			}
			if k, err := pb.KeysOf(r); err == nil {
				results[i] = pb.announceNowOrQueue(ctx, r.Key, k)
			}
		})
	}
	g.Wait()

	for _, i := range at[first:] {
		// If there is no network for the first share, there is none for the others.
		results[i] = results[at[0]]
		if results[i] != AnnouncedNone && results[i] != AnnouncedLAN {
			pb.later.add(shares[i])
			results[i] = AnnouncedPending
		}
	}
	return results
}

// AnnounceLater makes Run announce the share at path.
func (pb *Publisher) AnnounceLater(path string) error {
	r, ok, err := pb.Catalog.ByPath(path)
	if err != nil || !ok {
		return err
	}
	k, err := pb.KeysOf(r)
	if err != nil {
		return err
	}

	pb.scheduleReannouncing(k)
	pb.later.add(r.Key)
	return nil
}

// provideAndPutRecord announces a share's name and ID, and publishes the record of its name.
func (pb *Publisher) provideAndPutRecord(ctx context.Context, k Keys) (sent int, err error) {
	if len(k.First) == 0 {
		return 0, nil
	}

	counts := make([]int, len(k.First))
	g, ctx := errgroup.WithContext(ctx)
	for i, key := range k.First {
		g.Go(func() error {
			n, err := pb.Node.Provide(access.LimitAnnouncements(ctx, pb.Node, k.area), key, k.Reach)
			counts[i] = n
			return err
		})
	}
	g.Go(func() error {
		pb.putNameRecord(ctx, k)
		return nil
	})

	err = g.Wait()
	return slices.Min(counts), err
}

// keepAnnouncing renews manifests, and announces the shares whenever the peer enters a network, until ctx ends.
func (pb *Publisher) keepAnnouncing(ctx context.Context) error {
	begun := time.Now()
	if err := pb.Renew(ctx); err != nil {
		return err
	}

	var repeating sync.WaitGroup
	defer repeating.Wait()
	repeating.Go(func() { pb.keepPuttingWithdrawals(ctx) })
	repeating.Go(func() { pb.keepRepeatingRecords(ctx) })

	pb.runAnnounceLoop(ctx, repeatSchedule{last: begun})
	return nil
}

// runAnnounceLoop is the event loop of Run.
func (pb *Publisher) runAnnounceLoop(ctx context.Context, refresh repeatSchedule) {
	clock := time.Tick(clockLook)
	var choose <-chan time.Time // fires when the words to announce must be chosen again; nil: not planned
	var keep debouncer          // fires when package node must get the keys of new shares

	for {
		var err error
		select {
		case <-ctx.Done():
			return
		case <-pb.later.news:
			err = pb.announceSharesConcurrently(ctx, pb.later.takeBatch(laterAtOnce))
		case <-pb.toProvide.news:
			keep.postponeTimer()
		case <-keep.C:
			keep.C = nil
			err = pb.scheduleReannouncingShares(ctx, pb.toProvide.takeBatch(math.MaxInt))
		case <-pb.Node.Changed():
			chans.TrySend(pb.withdrawn, struct{}{})
			err = pb.announceNewestShares(ctx)
		case <-pb.wordLimitReached:
			if choose == nil {
				choose = time.After(chooseWordsAfter)
			}
		case <-choose:
			choose = nil
			err = pb.resetAnnouncedKeys(ctx)
		case now := <-clock:
			due, clockChanged := refresh.startRoundIfDue(now)
			if due || clockChanged {
				err = pb.Renew(ctx)
			}
			if due {
				chans.TrySend(pb.withdrawn, struct{}{})
				chans.TrySend(pb.roundDue, struct{}{})
			}
		}

		if err != nil && ctx.Err() == nil {
			pb.Log.Warn("announce", "err", err)
		}
	}
}

func (pb *Publisher) announceNewestShares(ctx context.Context) error {
	var keys []catalog.Key
	for r, err := range pb.Catalog.SharesAndPins() {
		if err != nil {
			return err
		}
		if pb.asAnnounced(r).IsAnnounced() {
			keys = append(keys, r.Key)
		}
	}

	newest := keys[max(len(keys)-announceFirst, 0):]
	return pb.announceSharesConcurrently(ctx, newest)
}

const announceParallel = 4

// announceShare announces a share, unless it was removed. It takes at most announceMax. It is not an error if
// no peer was reached.
func (pb *Publisher) announceShare(ctx context.Context, key catalog.Key) error {
	ctx, cancel := context.WithTimeout(ctx, announceMax)
	defer cancel()

	r, ok, err := pb.Catalog.Share(key)
	if err != nil || !ok {
		return err
	}
	k, err := pb.keysWithoutDirFiles(r)
	if err != nil {
		return err
	}

	if _, err := pb.provideAndPutRecord(ctx, k); err != nil {
		pb.Log.Debug("announce", "name", r.Name, "err", err)
	}
	return nil
}
