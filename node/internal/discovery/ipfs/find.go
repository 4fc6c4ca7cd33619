package ipfs

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/proto"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/internal/discovery/kademlia"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

// Providers asks the DHT for the providers of key, and finds each peer once.
func (p *Client) Providers(key mh.Multihash) lifecycle.Search[peer.AddrInfo] {
	return func(ctx context.Context, found func(peer.AddrInfo)) {
		if p == nil || !p.Wait(ctx) {
			return
		}
		search := kademlia.SearchProviders(p.dht, Key(key))
		search(ctx, func(q peer.AddrInfo) { found(peer.AddrInfo{ID: q.ID, Addrs: p.allowedAddrs(q.Addrs)}) })
	}
}

const (
	// lookupClosest is how many servers store a record, and lookupParallel how many are asked at the same time.
	lookupClosest  = 20
	lookupParallel = 10
	// watchMin is the shortest time between two requests of WatchProviders to the same servers. In a long
	// search, the time is the duration of the search so far, divided by watchPart.
	watchMin  = time.Second
	watchPart = 8
)

func (p *Client) newLookup(key mh.Multihash) *kademlia.Lookup {
	return &kademlia.Lookup{DHT: p.dht, Protocol: Protocol, Accept: p.allowedAddrs, Key: key, Closest: lookupClosest, Parallel: lookupParallel}
}

// WatchProviders is like Providers, but asks the closest servers again until ctx ends, because a provider may announce
// the key later. It may find a peer several times.
func (p *Client) WatchProviders(key mh.Multihash) lifecycle.Search[peer.AddrInfo] {
	return func(ctx context.Context, found func(peer.AddrInfo)) {
		if p == nil || chans.Await(ctx, p.entered) != nil {
			return
		}
		l := p.newLookup(Key(key))
		for begun := time.Now(); ; {
			l.Run(ctx, func(q peer.AddrInfo) {
				if q.ID != p.Host.ID() {
					found(peer.AddrInfo{ID: q.ID, Addrs: p.allowedAddrs(q.Addrs)})
				}
			})
			if lifecycle.Sleep(ctx, max(watchMin, time.Since(begun)/watchPart)) != nil {
				return
			}
		}
	}
}

// FindPeer asks the DHT for the addresses of a peer.
func (p *Client) FindPeer(id peer.ID) lifecycle.Search[peer.AddrInfo] {
	return func(ctx context.Context, found func(peer.AddrInfo)) {
		if p != nil && p.Wait(ctx) {
			q, _ := p.dht.FindPeer(ctx, id) // q has no addresses after an error
			found(peer.AddrInfo{ID: id, Addrs: p.allowedAddrs(q.Addrs)})
		}
	}
}

const (
	// The search for relays that carry content ends after carriersMax results, or after carriersWait.
	carriersMax  = 8
	carriersWait = 3 * time.Second
	// carriersFirst is how long only relays that carry content are offered, if any were found. libp2p's
	// AutoRelay chooses at random, and would otherwise mostly choose other relays.
	carriersFirst = RelayPatience + time.Second
)

// OfferRelays sends relays to a channel, at most the given number: first relays of p2pshare that carry
// content, and then servers of the DHT. Half of the DHT servers are the closest ones to this peer's ID. Other peers ask
// these servers for this peer's addresses, and a server that is also its relay always knows them. The other
// half are already connected, in case the closest ones have no free slots.
func (p *Client) OfferRelays(ctx context.Context, offer chan<- peer.AddrInfo, count int) {
	if chans.Await(ctx, p.entered) != nil {
		return
	}
	var near []peer.ID
	var looking sync.WaitGroup
	looking.Go(func() {
		var err error
		near, err = p.dht.GetClosestPeers(ctx, string(p.Host.ID()))
		if err != nil {
			p.Log.Debug("look for relays in the IPFS DHT", "err", err)
		}
	})
	defer looking.Wait()
	carriers := p.findContentRelays(ctx)
	for _, c := range carriers[:min(len(carriers), max(count, 0))] {
		offer <- c // does not block, because the channel has room for all requested relays
		count--
	}
	if len(carriers) > 0 && lifecycle.Sleep(ctx, carriersFirst) != nil {
		return
	}
	looking.Wait()
	others := slices.DeleteFunc(p.connectedDHTServers(), func(q peer.ID) bool {
		return !netaddr.Supports(p.Host, q, proto.ProtoIDv2Hop) || slices.Contains(near, q)
	})
	for i := 0; count > 0 && i < max(len(near), len(others)); i++ {
		for _, from := range [][]peer.ID{near, others} {
			if i < len(from) && count > 0 {
				offer <- peer.AddrInfo{ID: from[i], Addrs: p.allowedAddrs(p.Host.Peerstore().Addrs(from[i]))}
				count--
			}
		}
	}
}

// findContentRelays returns relays that announce that they carry content.
func (p *Client) findContentRelays(ctx context.Context) (found []peer.AddrInfo) {
	ctx, cancel := context.WithTimeout(ctx, carriersWait)
	defer cancel()
	for c := range lifecycle.Gather(ctx, p.Providers(RelayKey())) {
		found = append(found, c)
		if len(found) == carriersMax {
			break
		}
	}
	return found
}
