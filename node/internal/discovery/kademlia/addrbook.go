package kademlia

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/libp2p/go-libp2p-kbucket/peerdiversity"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/limit"
)

// addrBook stores the addresses of providers whose records this peer holds. kad-dht stores records on disk
// but addresses in memory, so after a restart a record would be useless until its provider announces itself
// again.
//
// A stored value begins with the time at which it was written (8 bytes, Unix seconds, big-endian). The
// addresses follow, each preceded by its length (2 bytes).
type addrBook struct {
	store datastore.Batching

	mu      sync.Mutex
	written map[peer.ID]time.Time // guarded by mu: when the addresses of each peer were last written
}

const (
	// addrsMax is how many addresses of one provider are stored.
	addrsMax = 16
	// addrLenMax is the maximum length of an address in bytes. The longest real ones, with a relay, have about 150.
	addrLenMax = 512
	// addrsRefresh is the minimum time between two writes of a provider's addresses. The provider sends them
	// with each of its records.
	addrsRefresh = time.Minute
	writtenMax   = 4096
)

func newAddrBook(store datastore.Batching) *addrBook {
	return &addrBook{store: store, written: map[peer.ID]time.Time{}}
}

func (b *addrBook) putUnlessRecent(ctx context.Context, p peer.AddrInfo, now time.Time) error {
	b.mu.Lock()
	if now.Sub(b.written[p.ID]) < addrsRefresh {
		b.mu.Unlock()
		return nil
	}
	full := len(b.written) >= writtenMax
	if full {
		clear(b.written)
	}
	b.written[p.ID] = now
	b.mu.Unlock()

	value := binary.BigEndian.AppendUint64(nil, uint64(now.Unix()))
	for _, a := range p.Addrs[:min(len(p.Addrs), addrsMax)] {
		value = binary.BigEndian.AppendUint16(value, uint16(len(a.Bytes())))
		value = append(value, a.Bytes()...)
	}
	err := b.store.Put(ctx, datastore.NewKey(p.ID.String()), value)
	if full {
		err = errors.Join(err, b.loadAndPrune(ctx, nil, now))
	}
	return err
}

// loadAndPrune adds each entry that has not expired to a peerstore, for the rest of its lifetime. It deletes expired
// entries. The peerstore may be nil.
func (b *addrBook) loadAndPrune(ctx context.Context, into peerstore.AddrBook, now time.Time) error {
	results, err := b.store.Query(ctx, query.Query{})
	if err != nil {
		return fmt.Errorf("read provider addresses: %w", err)
	}
	defer results.Close()
	expired, err := b.store.Batch(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for r := range results.Next() {
		if r.Error != nil {
			return fmt.Errorf("read provider addresses: %w", r.Error)
		}
		key := datastore.RawKey(r.Key)
		p, err1 := peer.Decode(key.BaseNamespace())
		addrs, written, err2 := decodeAddrs(r.Value)
		age := now.Sub(written)
		if errors.Join(err1, err2) != nil || age >= providerAddrAge || age < 0 {
			errs = append(errs, expired.Delete(ctx, key))
			continue
		}
		if into != nil {
			into.AddAddrs(p, addrs, providerAddrAge-age)
		}
	}
	return errors.Join(append(errs, expired.Commit(ctx))...)
}

func decodeAddrs(value []byte) (addrs []ma.Multiaddr, written time.Time, err error) {
	in := bytes.NewBuffer(value)
	if in.Len() < 8 {
		return nil, written, errors.New("address entry is cut short")
	}
	written = time.Unix(int64(binary.BigEndian.Uint64(in.Next(8))), 0)
	for in.Len() >= 2 {
		n := int(binary.BigEndian.Uint16(in.Next(2)))
		if in.Len() < n {
			return nil, written, errors.New("address entry is cut short")
		}
		a, err := ma.NewMultiaddrBytes(bytes.Clone(in.Next(n)))
		if err != nil {
			return nil, written, err
		}
		addrs = append(addrs, a)
	}
	return addrs, written, nil
}

// sameNetworkMax is how many of the 20 peers in a bucket of the public DHT's table may be on one network, a
// /24 of IPv4 or a /48 of IPv6, so that the owner of one network can't fill the table.
//
// kad-dht's own limits suit ten thousand servers all over the internet. From one /16, they allow only 2 peers
// in a bucket, 3 in the table, and 3 in an answer. But all peers of a p2pshare network may be at one
// university or hosting provider. There, kad-dht's limits hid most peers from each other, and names
// disappeared when a few peers left.
const sameNetworkMax = 10

// diversityFilter limits how many peers of one network a routing table has. It implements
// peerdiversity.PeerIPGroupFilter, but groups addresses by its own rules, not by those of that package.
type diversityFilter struct {
	connected func(peer.ID) []ma.Multiaddr // returns the addresses of a peer's connections

	mu     sync.Mutex
	byPeer map[peer.ID][]networkBucket  // guarded by mu: for each peer in the table, its bucket and networks
	taken  limit.Counter[networkBucket] // guarded by mu: the number of peers in each bucket and network
}

type networkBucket struct {
	bucket  int // the number of leading bits that all IDs in this bucket share with this peer's ID
	network netip.Prefix
}

func newDiversityFilter(h host.Host) *diversityFilter {
	// Only the proxy knows the IP address behind a host name, and kad-dht refuses a peer without one.
	unknownNetwork := ma.StringCast("/ip4/0.0.0.0")
	connected := func(p peer.ID) (addrs []ma.Multiaddr) {
		for _, c := range h.Network().ConnsToPeer(p) {
			if netaddr.HasHostName(c.RemoteMultiaddr()) {
				addrs = append(addrs, unknownNetwork)
			} else {
				addrs = append(addrs, c.RemoteMultiaddr())
			}
		}
		return addrs
	}
	return &diversityFilter{connected: connected, byPeer: map[peer.ID][]networkBucket{}}
}

// Allow reports whether a peer may enter the routing table. kad-dht calls it for each of the peer's
// addresses.
func (d *diversityFilter) Allow(g peerdiversity.PeerGroupInfo) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !slices.ContainsFunc(d.networksAndBuckets(g), func(p networkBucket) bool { return d.taken[p] >= sameNetworkMax })
}

// Increment counts a peer that enters the table.
func (d *diversityFilter) Increment(g peerdiversity.PeerGroupInfo) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, counted := d.byPeer[g.Id]; counted { // the table calls Increment for each address of the peer
		return
	}
	d.byPeer[g.Id] = d.networksAndBuckets(g)
	for _, p := range d.byPeer[g.Id] {
		d.taken.Add(p)
	}
}

// Decrement is called when a peer leaves the table, and removes it from the counts.
func (d *diversityFilter) Decrement(g peerdiversity.PeerGroupInfo) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range d.byPeer[g.Id] {
		d.taken.Leave(p)
	}
	delete(d.byPeer, g.Id)
}

func (d *diversityFilter) PeerAddresses(p peer.ID) []ma.Multiaddr { return d.connected(p) }

// networksAndBuckets returns the network and bucket of each address from which a peer is connected.
func (d *diversityFilter) networksAndBuckets(g peerdiversity.PeerGroupInfo) (buckets []networkBucket) {
	for _, a := range d.connected(g.Id) {
		if p := (networkBucket{g.Cpl, netaddr.NetworkOf(a)}); !slices.Contains(buckets, p) {
			buckets = append(buckets, p)
		}
	}
	return buckets
}
