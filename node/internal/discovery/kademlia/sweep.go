package kademlia

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/namespace"
	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p-kad-dht/provider"
	"github.com/libp2p/go-libp2p-kad-dht/provider/buffered"
	"github.com/libp2p/go-libp2p-kad-dht/provider/keystore"
	"github.com/libp2p/go-libp2p-kad-dht/provider/stats"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"golang.org/x/sync/errgroup"
)

// sweeper keeps provider records fresh. It announces keys by region of the keyspace, so that 100,000 keys
// need a hundred lookups instead of 100,000. It remembers its position in the 22-hour cycle across restarts.
// Source: go-libp2p-kad-dht provider/, "SweepingProvider".
type sweeper struct {
	queue sweepQueue // stores new keys on the disk until they are added to the sweeps
	sweeps

	resets  atomic.Int64 // how often the keys were replaced in this run
	reset   chans.Bell   // rings when resets has grown
	refills refills
	guard   *closingGuard // nil on a real machine
}

// sweepKept is how long kad-dht's SweepingProvider keeps its queue while it can't announce anything:
// practically for ever. With kad-dht's default of two hours, keys that were added while a laptop was offline
// overnight would wait for the next cycle.
const sweepKept = 10 * 365 * 24 * time.Hour

func newSweeper(r *DHT) (*sweeper, error) {
	store := namespace.Wrap(r.records, datastore.NewKey("/provide"))
	keys, err := keystore.NewResettableKeystore(namespace.Wrap(store, datastore.NewKey("/keys")))
	if err != nil {
		return nil, fmt.Errorf("open provider keys: %w", err)
	}
	s := &sweeper{sweeps: sweeps{keys: keys}}
	if r.IsSimulated {
		s.guard = new(closingGuard)
	}
	for _, of := range []struct {
		dht      *dht.IpfsDHT
		protocol protocol.ID
		store    string
	}{{r.Dual.LAN, protocolLAN, "lan"}, {r.Dual.WAN, protocolWAN, "wan"}} {
		view := &sweepView{IpfsDHT: of.dht, guard: s.guard}
		one, err := provider.New(
			provider.WithHost(r.Host), provider.WithRouter(view), provider.WithSelfAddrs(view.currentOrLastAddrs),
			provider.WithAddLocalRecord(func(ctx context.Context, k mh.Multihash) error { return of.dht.Provide(ctx, KeyCID(k), false) }),
			provider.WithMessageSender(NewSweepCorrector(of.dht, of.protocol)),
			provider.WithKeystore(keys), provider.WithDatastore(namespace.Wrap(store, datastore.NewKey(of.store))),
			provider.WithOfflineDelay(sweepKept))
		if err != nil {
			return nil, errors.Join(fmt.Errorf("start provider: %w", err), s.sweeps.Close(), keys.Close())
		}
		s.each = append(s.each, one)
	}
	s.queue = buffered.New(&s.sweeps, namespace.Wrap(store, datastore.NewKey("/queue")))
	return s, nil
}

// announceAll announces all keys now.
func (s *sweeper) announceAll(ctx context.Context) error {
	keys, err := s.keys.Get(ctx, "")
	if err != nil {
		return err
	}
	return s.ProvideOnce(keys...)
}

func (s *sweeper) close() error {
	s.guard.awaitLastSleep()
	return errors.Join(s.queue.Close(), s.keys.Close())
}

// sweepView is the DHT as the sweep sees it. The sweep announces this peer's keys regularly. It discards
// queued keys while this peer has no address that other peers can dial, for example behind a NAT until it has
// a relay. So sweepView makes the sweep consider itself offline until this peer has an address. If this peer
// loses its address later, the sweep continues to announce the old address until there is a new one.
type sweepView struct {
	*dht.IpfsDHT
	last  atomic.Pointer[[]ma.Multiaddr]
	guard *closingGuard
}

func (v *sweepView) currentOrLastAddrs() []ma.Multiaddr {
	if now := v.FilteredAddrs(); len(now) > 0 {
		v.last.Store(&now)
	}
	if last := v.last.Load(); last != nil {
		return *last
	}
	return nil
}

// failedLookupPause delays the sweep's next attempt after a failed lookup. kad-dht repeats it at once, until its next check
// finds that it is offline. That may take a minute, and would keep a processor busy.
const failedLookupPause = time.Second

// GetClosestPeers implements provider.KadClosestPeersRouter. While it returns an error, kad-dht's provider
// considers itself offline.
func (v *sweepView) GetClosestPeers(ctx context.Context, key string) ([]peer.ID, error) {
	if len(v.currentOrLastAddrs()) == 0 {
		return nil, v.guard.filterError(ctx, ErrNoAddress)
	}
	peers, err := v.IpfsDHT.GetClosestPeers(ctx, key)
	if isOnlineCheck := key == string(v.PeerID()); err != nil && !isOnlineCheck {
		chans.Await(ctx, time.After(failedLookupPause))
	}
	return peers, v.guard.filterError(ctx, err)
}

// sweeps announces the same keys in several DHTs. kad-dht has such a type, but without the options that
// sweepView needs.
type sweeps struct {
	each []Sweep
	keys *keystore.ResettableKeystore
}

func (s *sweeps) forEachProvider(do func(Sweep) error) error {
	var g errgroup.Group
	for _, one := range s.each {
		g.Go(func() error { return do(one) })
	}
	return g.Wait()
}

// StartProviding announces keys now and in each cycle. If force is false, it skips keys that are already
// provided.
func (s *sweeps) StartProviding(force bool, keys ...mh.Multihash) error {
	added, err := s.keys.Put(context.Background(), keys...)
	if err != nil {
		return fmt.Errorf("keep provided keys: %w", err)
	}
	if !force {
		keys = added
	}
	return s.forEachProvider(func(one Sweep) error {
		return errors.Join(one.AddToSchedule(added...), one.ProvideOnce(keys...))
	})
}

func (s *sweeps) StopProviding(keys ...mh.Multihash) error {
	return s.forEachProvider(func(one Sweep) error { return one.StopProviding(keys...) })
}

func (s *sweeps) ProvideOnce(keys ...mh.Multihash) error {
	return s.forEachProvider(func(one Sweep) error { return one.ProvideOnce(keys...) })
}

// Clear empties the queues, and returns how many keys they had.
func (s *sweeps) Clear() (cleared int) {
	for _, one := range s.each {
		cleared += one.Clear()
	}
	return cleared
}

// RefreshSchedule schedules the keys that were added directly to the keystore.
func (s *sweeps) RefreshSchedule() error {
	return s.forEachProvider(Sweep.RefreshSchedule)
}

func (s *sweeps) Close() error { return s.forEachProvider(Sweep.Close) }

// Sweep is kad-dht's SweepingProvider. As a field of a struct, that type would make each package that uses a node.Node compile
// its generic queues again.
type Sweep interface {
	AddToSchedule(keys ...mh.Multihash) error
	ProvideOnce(keys ...mh.Multihash) error
	StopProviding(keys ...mh.Multihash) error
	RefreshSchedule() error
	Stats(context.Context) (stats.Stats, error)
	Clear() int
	Close() error
}

// sweepQueue is kad-dht's buffered.SweepingProvider; see Sweep.
type sweepQueue interface {
	StartProviding(force bool, keys ...mh.Multihash) error
	StopProviding(keys ...mh.Multihash) error
	RefreshSchedule() error
	Close() error
}
