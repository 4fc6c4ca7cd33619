package kademlia

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"

	"github.com/ipfs/go-cid"
	dht "github.com/libp2p/go-libp2p-kad-dht"
	pb "github.com/libp2p/go-libp2p-kad-dht/pb"
	"github.com/libp2p/go-libp2p-kad-dht/provider/keystore"
	kb "github.com/libp2p/go-libp2p-kbucket"
	"github.com/libp2p/go-libp2p/core/peer"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

// Reach selects the DHTs in which a key is announced.
type Reach int

const (
	// ReachAll announces in both DHTs.
	ReachAll Reach = iota
	// ReachLAN announces only among peers on private and loopback addresses.
	ReachLAN

	// reachSkipsNearLookup is the bit that WithoutNearLookup sets.
	reachSkipsNearLookup Reach = 1 << 8
)

// WithoutNearLookup returns a reach with which only the connected bootstrap peers get a record in the DHT for private addresses. A
// lookup there would wait for each server that has left.
func (r Reach) WithoutNearLookup() Reach { return r | reachSkipsNearLookup }

// ErrNoAddress is documented in package node.
var ErrNoAddress = errors.New("no address yet that others can dial")

// KeepProviding queues keys to be announced in both DHTs, soon and again before their records expire. A Server
// only answers requests for them itself, and a Visitor does nothing.
func (r *DHT) KeepProviding(keys []mh.Multihash) error {
	if r != nil && r.Role == Server {
		r.own.add(slices.Values(keys))
	}
	if r == nil || r.sweep == nil || len(keys) == 0 {
		return nil
	}
	return r.sweep.queue.StartProviding(false, keys...)
}

// StopProviding stops announcing keys. Records that were already sent expire within 48 hours.
func (r *DHT) StopProviding(keys []mh.Multihash) error {
	if r != nil {
		r.own.remove(keys)
	}
	if r == nil || r.sweep == nil || len(keys) == 0 {
		return nil
	}
	r.sweep.refills.withdrawKeys(keys)
	return r.sweep.queue.StopProviding(keys...)
}

// CountWaitingKeys returns how many keys wait for their first announcement, or for Refill. It ignores a DHT in which this
// peer knows no other peer.
func (r *DHT) CountWaitingKeys(ctx context.Context) (waiting int64, err error) {
	if r == nil || r.sweep == nil {
		return 0, nil
	}

	for _, sweep := range r.sweep.each {
		s, err := sweep.Stats(ctx)
		if err != nil {
			return 0, fmt.Errorf("look what is announced: %w", err)
		}
		if s.Connectivity.Status == "online" {
			waiting += s.Queues.PendingKeyProvides + int64(s.Operations.Ongoing.KeyProvides)
		}
	}
	return waiting + r.sweep.refills.countUnsentKeys(), nil
}

// ResetProviding replaces the set of keys that KeepProviding has collected, including the keys of earlier
// runs. If ctx ends early, the set is incomplete.
func (r *DHT) ResetProviding(ctx context.Context, keys iter.Seq[mh.Multihash]) error {
	if r != nil && r.Role == Server {
		r.own.keys.Clear()
		if keys != nil {
			r.own.add(keys)
		}
	}
	if r == nil || r.sweep == nil {
		return nil
	}

	if err := ResetKeys(ctx, r.sweep.keys, keys); err != nil {
		return err
	}
	r.sweep.resets.Add(1)
	r.sweep.reset.Ring()
	return r.sweep.queue.RefreshSchedule()
}

func ResetKeys(ctx context.Context, store *keystore.ResettableKeystore, keys iter.Seq[mh.Multihash]) error {
	feed := make(chan cid.Cid)
	var fed sync.WaitGroup
	fed.Go(func() {
		defer close(feed)
		if keys == nil { // the set becomes empty
			return
		}
		for k := range keys {
			select {
			case feed <- KeyCID(k):
			case <-ctx.Done():
				return
			}
		}
	})

	// If the start of a reset is cancelled, the keystore of kad-dht 0.42.2 waits for ever when it closes. So
	// ctx does not cancel the reset, which ends when feed closes.
	err := store.ResetCids(context.WithoutCancel(ctx), feed)
	for range feed { // after an error, read the remaining keys, so that the sending goroutine ends
	}
	fed.Wait()

	if err != nil {
		return fmt.Errorf("reset provided keys: %w", err)
	}
	return nil
}

// Provide announces a key in the DHTs given by reach; see node.Node.Provide for the details.
func (r *DHT) Provide(ctx context.Context, key mh.Multihash, reach Reach) (sent int, err error) {
	return r.sendToEachDHT(reach, func(d *dht.IpfsDHT) error {
		addrs := d.FilteredAddrs()
		if len(addrs) == 0 {
			return ErrNoAddress // servers silently drop a record without addresses
		}

		return r.sendRecord(ctx, d, reach, outgoingRecord{
			key:           string(key),
			content:       addrs,
			lookUpAndSend: func() error { return r.lookUpAndProvide(ctx, d, key) },
			sendTo: func(m *pb.ProtocolMessenger, p peer.ID) error {
				return m.PutProviderAddrs(ctx, p, key, peer.AddrInfo{ID: r.Host.ID(), Addrs: addrs})
			},
		})
	})
}

func (r *DHT) lookUpAndProvide(ctx context.Context, d *dht.IpfsDHT, key mh.Multihash) error {
	var early sync.WaitGroup
	defer early.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	early.Go(func() { r.sendToEntriesIfLate(ctx, d, key) })
	return d.Provide(ctx, KeyCID(key), true)
}

// sendToEntriesIfLate sends a record to the bootstrap peers among the closest servers, unless ctx ends within
// lookupWait. kad-dht sends a record only when its lookup has ended, and one dead server delays that by ten seconds.
func (r *DHT) sendToEntriesIfLate(ctx context.Context, d *dht.IpfsDHT, key mh.Multihash) {
	if lifecycle.Sleep(ctx, lookupWait) != nil {
		return
	}

	var sends sync.WaitGroup
	for _, p := range d.RoutingTable().NearestPeers(kb.ConvertKey(string(key)), correctorCopies) {
		if r.IsEntry(p) {
			sends.Go(func() { r.sendRecords(ctx, d, p, []mh.Multihash{key}) }) // after an error, kad-dht still sends the record
		}
	}
	sends.Wait()
}

// sendToEachDHT calls send for the DHTs selected by reach, except those whose routing tables are empty. It returns
// how many of the calls have succeeded, or the errors if all have failed. errNoRecipient counts as neither.
func (r *DHT) sendToEachDHT(reach Reach, send func(*dht.IpfsDHT) error) (sent int, err error) {
	targets := r.nonEmptyDHTs(reach)
	errs := make([]error, len(targets))
	var wg sync.WaitGroup
	for i, d := range targets {
		wg.Go(func() { errs[i] = send(d) })
	}
	wg.Wait()

	errs = slices.DeleteFunc(errs, func(err error) bool { return err == errNoRecipient })
	tried := len(errs)
	failed := slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if len(failed) == tried {
		return 0, errors.Join(failed...)
	}
	return tried - len(failed), nil
}

// Providers asks both DHTs for the providers of key, other than this peer. It may find a peer several times, and
// an AddrInfo may have no addresses.
func (r *DHT) Providers(key mh.Multihash) lifecycle.Search[peer.AddrInfo] {
	return func(ctx context.Context, found func(peer.AddrInfo)) {
		if r == nil {
			return
		}

		var searches []lifecycle.Search[peer.AddrInfo]
		for _, l := range r.newLookups(key) {
			l.Closest = lookupPeersMax
			l.Parallel = lookupRequests
			l.isThorough = true
			searches = append(searches, l.Run)
		}

		for p := range lifecycle.Gather(ctx, searches...) {
			if p.ID != r.Host.ID() {
				found(p)
			}
		}
	}
}

// KeyCID wraps a key for kad-dht, which only uses the multihash.
func KeyCID(key mh.Multihash) cid.Cid { return cid.NewCidV1(cid.Raw, key) }
