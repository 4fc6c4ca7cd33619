package kademlia

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	dht "github.com/libp2p/go-libp2p-kad-dht"
	pb "github.com/libp2p/go-libp2p-kad-dht/pb"
	record "github.com/libp2p/go-libp2p-record"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

// valueAge is how long a DHT server stores a value after it was last sent. valueAge must be longer than the
// lifetime that a value itself contains, so that the value remains available while its publisher is offline.
// Validators check that lifetime.
const valueAge = 31 * 24 * time.Hour

// PutValue sends a value to the DHTs given by reach; see node.Node.PutValue for the details.
func (r *DHT) PutValue(ctx context.Context, key string, value []byte, reach Reach) (sent int, err error) {
	sent, err = r.sendToEachDHT(reach, func(d *dht.IpfsDHT) error {
		return r.sendRecord(ctx, d, reach, outgoingRecord{key: key, content: value,
			lookUpAndSend: func() error { return d.PutValue(ctx, key, value) },
			sendTo: func(m *pb.ProtocolMessenger, p peer.ID) error {
				return m.PutValue(ctx, p, record.MakePutRecord(key, value))
			},
		})
	})
	if err != nil {
		return 0, fmt.Errorf("put value: %w", err)
	}
	return sent, nil
}

// Values yields values of key from both DHTs, each better than the previous one; see node.Node.Values.
func (r *DHT) Values(ctx context.Context, key string) iter.Seq[[]byte] {
	return r.searchValues(ctx, key, r.nonEmptyDHTs(ReachAll))
}

// WideValues is like Values, but only asks the DHT of publicly reachable peers.
func (r *DHT) WideValues(ctx context.Context, key string) iter.Seq[[]byte] {
	wide := slices.DeleteFunc(r.nonEmptyDHTs(ReachAll), func(d *dht.IpfsDHT) bool { return d == r.Dual.LAN })
	return r.searchValues(ctx, key, wide)
}

func (r *DHT) searchValues(ctx context.Context, key string, of []*dht.IpfsDHT) iter.Seq[[]byte] {
	var searches []lifecycle.Search[[]byte]
	for _, d := range of {
		searches = append(searches, func(ctx context.Context, found func([]byte)) {
			values, err := d.SearchValue(ctx, key, dht.Quorum(0))
			if err != nil {
				r.Log.Debug("search value", "err", err)
				return
			}
			for v := range values {
				found(v)
			}
		})
	}
	return lifecycle.Gather(ctx, searches...)
}

// nonEmptyDHTs returns the DHTs selected by reach, except those whose routing tables are empty.
func (r *DHT) nonEmptyDHTs(reach Reach) []*dht.IpfsDHT {
	if r == nil {
		return nil
	}
	all := []*dht.IpfsDHT{r.Dual.LAN}
	if reach&^reachSkipsNearLookup == ReachAll {
		all = append(all, r.Dual.WAN)
	}
	return slices.DeleteFunc(all, func(d *dht.IpfsDHT) bool { return d.RoutingTable().Size() == 0 })
}
