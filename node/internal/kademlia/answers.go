package kademlia

import (
	"context"
	"sync"

	pb "github.com/libp2p/go-libp2p-kad-dht/pb"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
)

// guardedKeys are the keys that this peer provides under WithoutServers. Its neighbors do not store them. A caller without multicast
// may still use this peer as its bootstrap peer, so this peer answers for them itself, except to the refused peers.
type guardedKeys struct{ refusals sync.Map } // key -> func(peer.ID) bool

// record stores the refusal of ctx for a key, or forgets the key if ctx has none.
func (g *guardedKeys) record(ctx context.Context, key string) {
	if isRefused := ctx.Value(refusalKey{}); isRefused != nil {
		g.refusals.Store(key, isRefused)
	} else {
		g.refusals.Delete(key)
	}
}

// prepareGuardedAnswer runs before a request is answered.
func (r *DHT) prepareGuardedAnswer(ctx context.Context, s network.Stream, request *pb.Message) {
	if request.GetType() != pb.Message_GET_PROVIDERS || s.Protocol() != protocolLAN {
		return
	}
	isRefused, isGuarded := r.guarded.refusals.Load(string(request.GetKey()))
	if !isGuarded {
		return
	}

	if isRefused.(func(peer.ID) bool)(s.Conn().RemotePeer()) {
		request.Type = pb.Message_FIND_NODE // the answer has closer peers, and no records
		return
	}
	if err := r.Dual.LAN.Provide(ctx, KeyCID(request.GetKey()), false); err != nil {
		r.Log.Warn("storing this peer's own record failed", "err", err)
	}
}
