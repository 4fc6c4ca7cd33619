package node

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/p2p/host/autorelay"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/pb"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/internal/ipfs"
	"github.com/p2pshare/p2pshare/node/internal/netaddr"
	"github.com/prometheus/client_golang/prometheus"
)

// relaySlot records whether relays have room for this peer. libp2p only reports this to its metrics, so
// relaySlot is a metrics tracer.
type relaySlot struct {
	autorelay.MetricsTracer
	refused atomic.Bool // the last relay that was asked had no room
}

// init returns the metrics tracer for AutoRelay. Its metrics are registered in r.
func (s *relaySlot) init(r prometheus.Registerer) autorelay.MetricsTracer {
	s.MetricsTracer = autorelay.NewMetricsTracer(autorelay.WithRegisterer(r))
	return s
}

// ReservationRequestFinished implements autorelay.MetricsTracer.
func (s *relaySlot) ReservationRequestFinished(isRefresh bool, err error) {
	var refusal client.ReservationError
	s.refused.Store(errors.As(err, &refusal) && refusal.Status == pb.Status_RESERVATION_REFUSED)
	s.MetricsTracer.ReservationRequestFinished(isRefresh, err)
}

// RelaysFull reports whether the last relay that this peer asked for a reservation was full.
func (n *Node) RelaysFull() bool { return n.slot.refused.Load() }

// RelayKey returns the key for finding relays that carry content. They announce it in the public IPFS DHT;
// see FindProvidersIPFS.
func RelayKey() mh.Multihash { return ipfs.RelayKey() }

// relaySearchMin and relaySearchMax limit the time between two searches for relays in the public IPFS DHT.
// Each search needs two lookups.
const (
	relaySearchMin = 5 * time.Second
	relaySearchMax = 10 * time.Minute
)

// relaySearches delays the searches for relays in the public IPFS DHT. AutoRelay would repeat them
// continuously if it finds fewer relays than it needs.
type relaySearches struct {
	mu  sync.Mutex    // guards the fields below; awaitNextSearch may hold it for minutes, but no other call has to wait, because AutoRelay never makes two calls at the same time
	gap time.Duration // time until the next search; 0: the search may begin immediately
	had bool          // this peer had a relay at the last check
}

// awaitNextSearch waits until the next search may begin. It returns false if ctx ends first. The wait doubles with each
// search, and is short again after this peer has lost its relay or has moved to another network.
func (s *relaySearches) awaitNextSearch(ctx context.Context, n *Node) (mayBegin bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	due := time.NewTimer(s.gap)
	defer due.Stop()
	for {
		changed := n.NextChange()
		has := slices.ContainsFunc(n.host.Addrs(), netaddr.Relayed)
		if s.had && !has {
			s.gap = 0
			due.Reset(0)
		}
		s.had = has
		select {
		case <-due.C:
			s.gap = min(max(2*s.gap, relaySearchMin), relaySearchMax)
			return true
		case <-n.Moved():
			s.gap = relaySearchMin
			return true
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}
