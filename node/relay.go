package node

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/host/autorelay"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/pb"
	libp2prelay "github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/relay"
	"github.com/libp2p/go-libp2p/p2p/protocol/identify"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/internal/ipfs"
	"github.com/p2pshare/p2pshare/node/internal/lifecycle"
	"github.com/p2pshare/p2pshare/node/internal/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/relay"
	"github.com/p2pshare/p2pshare/node/patience"
	"github.com/prometheus/client_golang/prometheus"
)

// RelayConfig limits what a node with RoleHelper forwards for peers that can't reach each other. With the
// zero value, such peers can only exchange requests and arrange hole punches.
type RelayConfig struct {
	// Rate is how many bytes of content are forwarded per second in total, shared fairly among networks. 0:
	// no content is forwarded.
	Rate int64
	// Unlisted prevents announcing this relay in the public IPFS network. Then only peers that know its
	// address use it.
	Unlisted bool
	// Daily is how many bytes one network may send and receive per day. 0: no limit.
	Daily int64
	// Circuit is how many bytes one connection forwards in each direction before its peers must open another
	// one. It must be at least CarriedMin. 0: 64 GiB.
	Circuit int64
	// BlockedPeers and BlockedNetworks can't use this relay.
	BlockedPeers    []peer.ID
	BlockedNetworks []netip.Prefix
}

func (n *Node) startRelay() {
	c := n.cfg.Relay
	n.relay = relay.New(n.host, relay.Config{Rate: c.Rate, Daily: c.Daily, Circuit: c.Circuit, Blocked: c.isBlocked,
		Ours:   func(ctx context.Context, p peer.ID) bool { return awaitP2pshareProtocol(ctx, n.host, p) },
		Tracer: libp2prelay.NewMetricsTracer(libp2prelay.WithRegisterer(n.cfg.metricsRegisterer()))})
	n.Handle(relay.Protocol, HandlerConfig{PerPeer: relay.StreamsPerPeer, Total: relay.Streams}, n.relay.Serve)
}

func (c RelayConfig) isBlocked(p peer.ID, at netip.Addr) bool {
	return slices.Contains(c.BlockedPeers, p) ||
		slices.ContainsFunc(c.BlockedNetworks, func(n netip.Prefix) bool { return n.Contains(at) })
}

const (
	// identifyWait is how long a peer may take to send its protocols.
	identifyWait = 5 * time.Second
	// updateWait is how long to wait until a newly connected peer has announced all its protocols. A peer
	// that has just started may connect before it has registered all its protocols.
	updateWait = time.Second
)

// awaitP2pshareProtocol reports whether a connected peer supports a protocol of p2pshare. It waits for the
// peer's list of protocols, at most for identifyWait.
func awaitP2pshareProtocol(ctx context.Context, on host.Host, p peer.ID) (supported bool) {
	ctx, cancel := patience.WithTimeout(ctx, identifyWait)
	defer cancel()
	var opened time.Time
	for _, c := range on.Network().ConnsToPeer(p) {
		if h, ok := on.(interface{ IDService() identify.IDService }); ok {
			if lifecycle.Await(ctx, h.IDService().IdentifyWait(c)) != nil {
				return false
			}
		}
		if at := c.Stat().Opened; at.After(opened) {
			opened = at
		}
	}
	updates, err := on.EventBus().Subscribe(new(event.EvtPeerProtocolsUpdated)) // subscribe only now, because a subscription that is not read blocks the event bus
	if err != nil {
		return false
	}
	defer updates.Close()
	ctx, stop := context.WithDeadline(ctx, opened.Add(updateWait))
	defer stop()
	for {
		spoken, err := on.Peerstore().GetProtocols(p)
		if err == nil && slices.ContainsFunc(spoken, func(id protocol.ID) bool { return strings.HasPrefix(string(id), "/p2pshare/") }) {
			return true
		}
		if lifecycle.Await(ctx, updates.Out()) != nil {
			return false
		}
	}
}

// Speaks reports whether p, which is connected, supports a protocol.
func (n *Node) Speaks(p peer.ID, proto protocol.ID) bool {
	if p == "" || proto == "" { // libp2p panics if one of them is empty
		return false
	}
	return netaddr.Supports(n.host, p, proto)
}

// RelayKey returns the key for finding relays that carry content. They announce it in the public IPFS DHT;
// see FindProvidersIPFS.
func RelayKey() mh.Multihash { return ipfs.RelayKey() }

// CarriesContent reports whether this peer is a relay that carries content.
func (n *Node) CarriesContent() bool { return n.relay != nil && n.cfg.Relay.Rate > 0 }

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

// metricsRegisterer returns Metrics or, if that is nil, a registry that is never read.
func (c *Config) metricsRegisterer() prometheus.Registerer {
	if c.Metrics != nil {
		return c.Metrics
	}
	return prometheus.NewRegistry()
}

// ReservationRequestFinished implements autorelay.MetricsTracer.
func (s *relaySlot) ReservationRequestFinished(isRefresh bool, err error) {
	var refusal client.ReservationError
	s.refused.Store(errors.As(err, &refusal) && refusal.Status == pb.Status_RESERVATION_REFUSED)
	s.MetricsTracer.ReservationRequestFinished(isRefresh, err)
}

// RelaysFull reports whether the last relay that this peer asked for a reservation was full.
func (n *Node) RelaysFull() bool { return n.slot.refused.Load() }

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
