package ipfs

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/namespace"
	"github.com/libp2p/go-libp2p-kad-dht/provider"
	"github.com/libp2p/go-libp2p-kad-dht/provider/keystore"
	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/internal/discovery/kademlia"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
	"golang.org/x/sync/errgroup"
)

const (
	// queueMax is how many of the newest keys are announced one by one, with a lookup for each key. kad-dht's
	// SweepingProvider announces the older keys, with one lookup for many of them.
	queueMax = 60
	// parallel is how many keys are announced at the same time.
	parallel = 6
	// provideMax limits the time to announce one key, which depends on the slowest of twenty servers.
	provideMax = time.Minute
	retryAfter = 10 * time.Second
	// againMin and againMax limit the time between two announcements of new addresses. This time grows,
	// because some NATs assign new ports continuously.
	againMin = time.Second
	againMax = time.Hour
	// relayWait is how long the first announcement waits for a relay's address. Until then a peer behind a
	// NAT would announce the NAT's address, where it can't be reached.
	relayWait = RelayPatience + 2*time.Second
	// addrSettle is how long this peer's addresses must be stable before they are announced, because they
	// change in bursts.
	addrSettle = 500 * time.Millisecond
)

// announcer announces to the public IPFS DHT that this peer provides some keys. It announces new keys at
// once. When this peer has a new address, for example through a relay, it announces the newest keys again,
// because records contain addresses. A sweep, which is kad-dht's SweepingProvider, repeats all announcements
// before the records expire. All keys here are results of the function Key.
type announcer struct {
	net   *Client
	store datastore.Batching
	keys  *keystore.ResettableKeystore // all provided keys

	mu     sync.Mutex
	sweep  kademlia.Sweep // guarded by mu; nil until this peer has an address, because a SweepingProvider without an address discards its keys
	queue  []mh.Multihash // guarded by mu: keys to announce now, the newest last
	newest []mh.Multihash // guarded by mu: the queueMax newest keys, the newest last
	bell   chan struct{}  // signals that queue has new keys; capacity 1

	announced   []ma.Multiaddr // guarded by mu: the addresses in the last announcement of the newest keys
	announcedAt time.Time      // guarded by mu
	gap         time.Duration  // guarded by mu: minimum time between announcements of new addresses
}

func newAnnouncer(net *Client) (*announcer, error) {
	store := namespace.Wrap(net.Store, datastore.NewKey("/ipfs-provide"))
	keys, err := keystore.NewResettableKeystore(namespace.Wrap(store, datastore.NewKey("/keys")))
	if err != nil {
		return nil, fmt.Errorf("open keys for the IPFS DHT: %w", err)
	}
	return &announcer{net: net, store: store, keys: keys, bell: make(chan struct{}, 1), gap: againMin}, nil
}

func (p *announcer) close() error {
	var err error
	if p.sweep != nil { // needs no lock, because Run has returned
		err = p.sweep.Close()
	}
	return errors.Join(err, p.keys.Close())
}

// KeepProviding announces keys soon, and again before their records expire.
func (p *Client) KeepProviding(keys []mh.Multihash) error {
	if p == nil || p.announcer == nil || len(keys) == 0 {
		return nil
	}
	return p.announcer.addKeys(toIPFSKeys(keys))
}

func (p *Client) StopProviding(keys []mh.Multihash) error {
	if p == nil || p.announcer == nil || len(keys) == 0 {
		return nil
	}
	return p.announcer.removeKeys(toIPFSKeys(keys))
}

// ResetProviding replaces all keys that were passed to KeepProviding. keys yields the newest last; nil: there are none.
func (p *Client) ResetProviding(ctx context.Context, keys iter.Seq[mh.Multihash]) error {
	if p == nil || p.announcer == nil {
		return nil
	}
	if keys == nil {
		keys = slices.Values([]mh.Multihash(nil))
	}
	return p.announcer.resetKeys(ctx, keys)
}

func toIPFSKeys(keys []mh.Multihash) []mh.Multihash {
	hashed := make([]mh.Multihash, len(keys))
	for i, k := range keys {
		hashed[i] = Key(k)
	}
	return hashed
}

func (p *announcer) addKeys(keys []mh.Multihash) error {
	_, err := p.keys.Put(context.Background(), keys...)
	if err != nil {
		return fmt.Errorf("keep keys for the IPFS DHT: %w", err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queueKeys(keys)
	if p.sweep != nil {
		return p.sweep.AddToSchedule(keys...)
	}
	return nil
}

// queueKeys adds keys to the queue and to p.newest. The goroutine that runs p.keepAnnouncingQueuedKeys
// announces the keys. The caller holds p.mu.
func (p *announcer) queueKeys(keys []mh.Multihash) {
	p.queue = append(withoutKeys(p.queue, keys), keys...)
	p.newest = append(withoutKeys(p.newest, keys), keys...)
	p.newest = slices.Clone(p.newest[max(0, len(p.newest)-queueMax):])
	lifecycle.Signal(p.bell)
}

func withoutKeys(list, keys []mh.Multihash) []mh.Multihash {
	gone := make(map[string]bool, len(keys))
	for _, k := range keys {
		gone[string(k)] = true
	}
	return slices.DeleteFunc(list, func(k mh.Multihash) bool { return gone[string(k)] })
}

// ownRelayKeys returns the DHT key under which relays are found, if this peer is a relay for content. Otherwise it
// returns nil.
func (p *announcer) ownRelayKeys() []mh.Multihash {
	if !p.net.Relay {
		return nil
	}
	return []mh.Multihash{Key(RelayKey())}
}

func (p *announcer) resetKeys(ctx context.Context, keys iter.Seq[mh.Multihash]) error {
	newest := p.ownRelayKeys()
	err := kademlia.ResetKeys(ctx, p.keys, func(yield func(mh.Multihash) bool) {
		for _, k := range p.ownRelayKeys() {
			if !yield(k) {
				return
			}
		}
		for k := range keys {
			k = Key(k)
			newest = append(newest, k)
			if len(newest) > 2*queueMax {
				newest = slices.Clone(newest[queueMax:])
			}
			if !yield(k) {
				return
			}
		}
	})
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queueKeys(newest[max(0, len(newest)-queueMax):])
	if p.sweep != nil {
		return p.sweep.RefreshSchedule()
	}
	return nil
}

func (p *announcer) removeKeys(keys []mh.Multihash) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue, p.newest = withoutKeys(p.queue, keys), withoutKeys(p.newest, keys)
	if p.sweep != nil {
		return p.sweep.StopProviding(keys...)
	}
	return p.keys.Delete(context.Background(), keys...)
}

func (p *announcer) run(ctx context.Context) error {
	if chans.Await(ctx, p.net.entered) != nil {
		return nil
	}
	if own := p.ownRelayKeys(); len(own) > 0 {
		if err := p.addKeys(own); err != nil {
			return err
		}
	}
	if err := p.awaitReachableOrTimeout(ctx); err != nil || ctx.Err() != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return p.reannounceOnAddrChanges(ctx) })
	g.Go(func() error { return p.keepAnnouncingQueuedKeys(ctx) })
	return g.Wait()
}

// awaitReachableOrTimeout waits until this peer can be dialled, directly or through a relay, but at most relayWait.
func (p *announcer) awaitReachableOrTimeout(ctx context.Context) error {
	if p.net.private || p.net.Public {
		return nil
	}
	sub, err := p.net.Host.EventBus().Subscribe([]any{new(event.EvtAutoRelayAddrsUpdated), new(event.EvtLocalReachabilityChanged)})
	if err != nil {
		return fmt.Errorf("watch own addresses: %w", err)
	}
	defer sub.Close()
	ctx, cancel := context.WithTimeout(ctx, relayWait)
	defer cancel()
	for ctx.Err() == nil && !p.net.Reachable() && !slices.ContainsFunc(p.net.Host.Addrs(), netaddr.Relayed) {
		chans.Await(ctx, sub.Out())
	}
	return nil
}

// reannounceOnAddrChanges announces the newest keys again when this peer has new addresses.
func (p *announcer) reannounceOnAddrChanges(ctx context.Context) error {
	sub, err := p.net.Host.EventBus().Subscribe([]any{new(event.EvtLocalAddressesUpdated), new(event.EvtAutoRelayAddrsUpdated)})
	if err != nil {
		return fmt.Errorf("watch own addresses: %w", err)
	}
	defer sub.Close()
	moved := p.net.Moved()
	look := time.NewTimer(0)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-moved: // the new network may have a better NAT, so reset the delay between announcements of new addresses
			moved = p.net.Moved()
			p.mu.Lock()
			p.gap = againMin
			p.mu.Unlock()
		case <-sub.Out():
		case <-look.C:
			p.reannounceIfNewAddr(p.net.dht.FilteredAddrs())
			continue
		}
		p.mu.Lock()
		look.Reset(max(addrSettle, p.gap-time.Since(p.announcedAt)))
		p.mu.Unlock()
	}
}

// reannounceIfNewAddr announces the newest keys if addrs contains a new address.
func (p *announcer) reannounceIfNewAddr(addrs []ma.Multiaddr) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.ContainsFunc(addrs, func(a ma.Multiaddr) bool { return !slices.ContainsFunc(p.announced, a.Equal) }) {
		return
	}
	p.gap = min(2*p.gap, againMax)
	if p.announced == nil || time.Since(p.announcedAt) > againMax {
		p.gap = againMin
	}
	p.announced = addrs
	p.announcedAt = time.Now()
	p.queueKeys(slices.Clone(p.newest)) // queueKeys changes p.newest
}

// keepAnnouncingQueuedKeys announces the queued keys, once this peer has an address.
func (p *announcer) keepAnnouncingQueuedKeys(ctx context.Context) error {
	var retry <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-retry:
		case <-p.bell:
		}
		retry = nil
		for ctx.Err() == nil && len(p.net.dht.FilteredAddrs()) > 0 {
			if err := p.ensureSweepingProvider(); err != nil {
				return err
			}
			keys := p.takeNewestAndHandOverRest(ctx)
			if len(keys) == 0 {
				break
			}
			if failed := p.provideKeys(ctx, keys); len(failed) > 0 {
				p.mu.Lock()
				p.queue = append(failed, withoutKeys(p.queue, failed)...)
				p.mu.Unlock()
				retry = time.After(retryAfter)
				break
			}
		}
	}
}

// ensureSweepingProvider starts kad-dht's SweepingProvider if it is not running yet. The provider first announces keys
// whose announcements became due since the last run.
func (p *announcer) ensureSweepingProvider() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sweep != nil {
		return nil
	}
	d := p.net.dht
	h := p.net.Host
	sweep, err := provider.New(
		provider.WithHost(h), provider.WithRouter(d), provider.WithSelfAddrs(d.FilteredAddrs),
		provider.WithMessageSender(kademlia.NewSweepCorrector(d, Protocol)),
		provider.WithKeystore(p.keys), provider.WithDatastore(p.store),
		// Use few connections at a time, because these announcements are not urgent.
		provider.WithMaxWorkers(2), provider.WithDedicatedPeriodicWorkers(1), provider.WithDedicatedBurstWorkers(1),
		provider.WithMaxProvideConnsPerWorker(10))
	if err != nil {
		return fmt.Errorf("start to provide in the IPFS DHT: %w", err)
	}
	p.sweep = sweep
	return nil
}

// takeNewestAndHandOverRest removes the newest keys from the queue, at most queueMax, and returns them. It
// hands the older keys over to p.sweep. While p.sweep is offline, they stay in the queue.
func (p *announcer) takeNewestAndHandOverRest(ctx context.Context) []mh.Multihash {
	p.mu.Lock()
	defer p.mu.Unlock()
	older := max(0, len(p.queue)-queueMax)
	keys := slices.Clone(p.queue[older:])
	p.queue = p.queue[:older]
	if older == 0 {
		return keys
	}
	if s, err := p.sweep.Stats(ctx); err == nil && s.Connectivity.Status == "online" && p.sweep.ProvideOnce(p.queue...) == nil {
		p.queue = nil
	}
	return keys
}

func (p *announcer) provideKeys(ctx context.Context, keys []mh.Multihash) (failed []mh.Multihash) {
	var mu sync.Mutex
	var g errgroup.Group
	g.SetLimit(parallel)
	for _, k := range slices.Backward(keys) {
		g.Go(func() error {
			one, cancel := context.WithTimeout(ctx, provideMax)
			defer cancel()
			l := p.net.newLookup(k)
			l.Record = p.net.dht.FilteredAddrs
			l.Run(one, func(peer.AddrInfo) {})
			if l.Stored() == 0 {
				p.net.Log.Debug("no server of the IPFS DHT has taken a record")
				mu.Lock()
				defer mu.Unlock()
				failed = append(failed, k)
			}
			return nil
		})
	}
	g.Wait()
	return failed
}
