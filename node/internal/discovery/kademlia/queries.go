package kademlia

import (
	"context"
	"sync"

	dht "github.com/libp2p/go-libp2p-kad-dht"
	kb "github.com/libp2p/go-libp2p-kbucket"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/routing"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

// Query is documented as node.DHTQuery.
type Query struct {
	Server    peer.ID
	Distance  []byte
	Answered  bool
	Referred  int
	Connected []peer.AddrInfo
}

type watcherKey struct{}

// WithQueryWatcher implements node.WithQueryWatcher.
func WithQueryWatcher(ctx context.Context, watch func(Query)) context.Context {
	return context.WithValue(ctx, watcherKey{}, watch)
}

func findQueryWatcher(ctx context.Context) func(Query) {
	watch, _ := ctx.Value(watcherKey{}).(func(Query))
	return watch
}

// reportQuery completes q, and passes it to the watcher of ctx, if there is one.
func reportQuery(ctx context.Context, key mh.Multihash, q Query) {
	if watch := findQueryWatcher(ctx); watch != nil {
		q.Distance = kb.Xor(kb.ConvertKey(string(key)), kb.ConvertPeerID(q.Server))
		watch(q)
	}
}

// SearchProviders returns kad-dht's search for the providers of key in one DHT, other than this peer. It reports its requests to the
// watcher of its context, if there is one.
func SearchProviders(d *dht.IpfsDHT, key mh.Multihash) lifecycle.Search[peer.AddrInfo] {
	return func(ctx context.Context, found func(peer.AddrInfo)) {
		var watching sync.WaitGroup
		defer watching.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel() // closes events
		if findQueryWatcher(ctx) != nil {
			var events <-chan *routing.QueryEvent
			ctx, events = routing.RegisterForQueryEvents(ctx)
			watching.Go(func() { reportEvents(ctx, key, events) })
		}
		for p := range d.FindProvidersAsync(ctx, KeyCID(key), 0) {
			if p.ID != d.PeerID() {
				found(p)
			}
		}
	}
}

func reportEvents(ctx context.Context, key mh.Multihash, events <-chan *routing.QueryEvent) {
	for e := range events {
		if e.Type == routing.SendingQuery || e.Type == routing.PeerResponse {
			reportQuery(ctx, key, Query{Server: e.ID, Answered: e.Type == routing.PeerResponse, Referred: len(e.Responses)})
		}
	}
}
