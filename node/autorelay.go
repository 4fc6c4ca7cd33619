package node

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/host/autorelay"
	"github.com/p2pshare/p2pshare/node/internal/discovery/ipfs"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// libp2p's AutoRelay reserves slots at relays of the public IPFS network, while this peer is behind a NAT. The slots at
// bootstrap peers are in relayslot.go.

// startAutoRelay starts AutoRelay, unless it is running or this peer needs no relays.
func (m *ipfsMember) startAutoRelay() (err error) {
	if !m.UsesRelays || m.autoRelay != nil {
		return nil
	}

	m.autoRelay, err = autorelay.NewAutoRelay(m.Host, m.relayOptions()...)
	if err != nil {
		return fmt.Errorf("look for relays: %w", err)
	}
	m.autoRelay.Start()
	return nil
}

func (m *ipfsMember) relayOptions() []autorelay.Option {
	relays := 2
	if m.HasBootstrap { // a bootstrap peer is the other one
		relays = 1
	}

	backoff := time.Minute
	if !m.HasOwnPeers { // the real public network has thousands of relays, so there is no need to retry one that has failed
		backoff = time.Hour
	}

	metrics := autorelay.NewMetricsTracer(autorelay.WithRegisterer(m.Metrics))
	return []autorelay.Option{
		autorelay.WithPeerSource(m.findRelayCandidates),
		autorelay.WithNumRelays(relays),
		autorelay.WithMinCandidates(4), // the network has many, so wait until there is a choice
		autorelay.WithBootDelay(ipfs.RelayPatience),
		autorelay.WithMinInterval(5 * time.Second),
		autorelay.WithBackoff(backoff),
		autorelay.WithMetricsTracer(slotTracer{metrics, m.Slots}),
	}
}

// findRelayCandidates offers servers of the public IPFS DHT to AutoRelay, once this peer listens.
func (m *ipfsMember) findRelayCandidates(ctx context.Context, count int) <-chan peer.AddrInfo {
	offer := make(chan peer.AddrInfo, count)
	go func() { // ends with ctx, which AutoRelay cancels
		defer close(offer)
		if chans.Await(ctx, m.Listening) == nil && m.searches.awaitNextSearch(ctx, m.Addrs) {
			m.client().OfferRelays(ctx, offer, count)
		}
	}()
	return offer
}

// slotTracer records whether relays have room for this peer, which AutoRelay only reports to its metrics.
type slotTracer struct {
	autorelay.MetricsTracer
	slots *relaySlots
}

// ReservationRequestFinished implements autorelay.MetricsTracer.
func (t slotTracer) ReservationRequestFinished(isRefresh bool, err error) {
	t.slots.recordAnswer(err)
	t.MetricsTracer.ReservationRequestFinished(isRefresh, err)
}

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
func (s *relaySearches) awaitNextSearch(ctx context.Context, addrs *ownAddrs) (mayBegin bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	due := time.NewTimer(s.gap)
	defer due.Stop()
	for {
		changed := addrs.change.Next()
		has := slices.ContainsFunc(addrs.host.Addrs(), netaddr.Relayed)
		if s.had && !has {
			s.gap = 0
			due.Reset(0)
		}
		s.had = has

		select {
		case <-due.C:
			s.gap = min(max(2*s.gap, relaySearchMin), relaySearchMax)
			return true
		case <-addrs.moves.nextMove():
			s.gap = relaySearchMin
			return true
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}
