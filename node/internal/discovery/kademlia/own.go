package kademlia

import (
	"context"
	"errors"
	"iter"
	"sync"

	pb "github.com/libp2p/go-libp2p-kad-dht/pb"
	mh "github.com/multiformats/go-multihash"
)

// ownKeys are the keys that a peer with the role Server provides. Behind routers, no other peer is a server, so there is
// nobody to announce them to. The server therefore stores its own record when a request asks for one.
type ownKeys struct{ keys sync.Map }

func (o *ownKeys) add(keys iter.Seq[mh.Multihash]) {
	for k := range keys {
		o.keys.Store(string(k), true)
	}
}

func (o *ownKeys) remove(keys []mh.Multihash) {
	for _, k := range keys {
		o.keys.Delete(string(k))
	}
}

// storeOwnRecord runs before a request is answered.
func (r *DHT) storeOwnRecord(ctx context.Context, request *pb.Message) {
	if request.GetType() != pb.Message_GET_PROVIDERS {
		return
	}
	if _, provided := r.own.keys.Load(string(request.GetKey())); !provided {
		return
	}
	key := KeyCID(request.GetKey())
	if err := errors.Join(r.Dual.WAN.Provide(ctx, key, false), r.Dual.LAN.Provide(ctx, key, false)); err != nil {
		r.Log.Warn("storing this peer's own record failed", "err", err)
	}
}
