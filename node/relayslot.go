package node

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/pb"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/node/kit/retry"
)

// A peer holds a slot at the relay of each connected bootstrap peer, so that all who have joined that peer can reach it. It
// does so even if it has a public address, because the others may have another IP version, or only a VPN.

const (
	// slotTag protects the connection to a bootstrap peer at which this peer has a slot.
	slotTag = "slot"
	// slotAddrsMax limits the addresses through one bootstrap peer.
	slotAddrsMax = 16
)

// reserveAgain has the pauses after a bootstrap peer has given no slot, because it is full or is no relay.
var reserveAgain = retry.Plan{Min: time.Second, Max: time.Minute, Jitter: true}

// RelaysFull reports whether the last relay that this peer asked for a reservation was full.
func (n *Node) RelaysFull() bool { return n.relays.slots.refused.Load() }

// HasNearBootstrapPeer reports whether this peer uses a bootstrap peer at a private address, or is one itself. It can't know from
// where others reach that peer.
func (n *Node) HasNearBootstrapPeer() bool {
	if n.cfg.Role == RoleHelper {
		return slices.ContainsFunc(n.Addrs(), func(a ma.Multiaddr) bool { return netaddr.IsPrivate(a) && !manet.IsIPLoopback(a) })
	}
	return slices.ContainsFunc(n.bootstrapper.knownPeers(), func(p peer.AddrInfo) bool {
		return isConnectedPrivately(n.host, p.ID) && n.rollCall.canUseBootstrapPeer(p.ID) && len(n.relays.listRelayAddrs(p.ID)) > 0
	})
}

// relayClientConfig has what a relayClient needs of its peer.
type relayClientConfig struct {
	Host       host.Host
	KeepsSlots bool // see Config.usesRelays
	// SlotsChanged is called when this peer has gained or lost a slot, and so some addresses.
	SlotsChanged func()
	Log          *slog.Logger
}

// relayClient is this peer as a user of relays. It owns the slots at bootstrap peers, and the record of the peers that were met
// through a relay. Its methods are safe for concurrent use.
//
// The zero value has no slots. So libp2p can call addSlotAddrs while it creates the host, which is before attach.
type relayClient struct {
	relayClientConfig

	slots   relaySlots
	visitor visitorSlots
	relayed relayedPeers
}

// attach begins to record the connections of the host. Call it once.
func (r *relayClient) attach(c relayClientConfig) {
	r.relayClientConfig = c
	r.relayed.watch(c.Host.Network())
}

// relaySlots has the slots of this peer. The zero value is ready, and its methods are safe for concurrent use.
type relaySlots struct {
	refused atomic.Bool // the last relay that was asked had no room

	mu   sync.Mutex
	held map[peer.ID]int // guarded by mu: for each bootstrap peer, the calls of keepSlot that have a slot there
}

// keepSlot holds a slot at the connected bootstrap peer p until ctx ends. It calls markTried after the first attempt, and
// reports whether p was too full to give one.
func (r *relayClient) keepSlot(ctx context.Context, p peer.ID, markTried func()) (wasFull bool) {
	defer markTried()
	if !r.KeepsSlots {
		return false
	}

	var release func()
	for attempt := range retry.Attempts(ctx, reserveAgain) {
		slot, err := r.reserveSlot(ctx, p)
		if err == nil || isFullRelay(err) { // other errors, such as the end of the connection, say nothing about its room
			wasFull = err != nil
			r.slots.refused.Store(wasFull)
		}

		if err != nil {
			r.Log.Debug("no slot at a bootstrap peer", "peer", p, "err", err)
		} else {
			attempt.Pause = max(time.Until(slot.Expiration)/2, reserveAgain.Max)
		}

		if err == nil && release == nil {
			release = r.announceSlot(p)
			defer release()
		}
		markTried()
	}
	return wasFull
}

func (r *relayClient) reserveSlot(ctx context.Context, p peer.ID) (*client.Reservation, error) {
	ctx, cancel := patience.WithTimeout(network.WithNoDial(ctx, "slot"), dialWait)
	defer cancel()

	return client.Reserve(ctx, resettingHost{r.Host}, peer.AddrInfo{ID: p})
}

// resettingHost resets a stream when the context of NewStream ends. client.Reserve would wait a minute for a dead relay.
type resettingHost struct{ host.Host }

func (h resettingHost) NewStream(ctx context.Context, p peer.ID, protocols ...protocol.ID) (network.Stream, error) {
	s, err := h.Host.NewStream(ctx, p, protocols...)
	if err == nil {
		context.AfterFunc(ctx, func() { s.Reset() })
	}
	return s, err
}

// announceSlot adds the addresses through p to those of this peer, until release is called.
func (r *relayClient) announceSlot(p peer.ID) (release func()) {
	r.slots.add(p, 1)
	r.Host.ConnManager().Protect(p, slotTag)
	r.SlotsChanged()

	return func() {
		if r.slots.add(p, -1) == 0 {
			r.Host.ConnManager().Unprotect(p, slotTag)
		}
		r.SlotsChanged()
	}
}

// addSlotAddrs adds the addresses through the bootstrap peers at which this peer has a slot. They follow the present addresses
// of those peers, because a server behind a router learns its public address late, and that address may change.
func (r *relayClient) addSlotAddrs(addrs []ma.Multiaddr) []ma.Multiaddr {
	for _, relay := range r.slots.list() {
		for _, a := range r.listRelayAddrs(relay) {
			addrs = append(addrs, a.Encapsulate(netaddr.CircuitVia(relay)))
		}
	}
	return addrs
}

func (r *relayClient) listRelayAddrs(relay peer.ID) []ma.Multiaddr {
	return chooseRelayAddrs(remoteAddrOf(r.Host, relay), r.Host.Peerstore().Addrs(relay))
}

// chooseRelayAddrs returns the addresses of a relay that this peer tells others. It prefers public ones, and then the one at
// which it is connected. A relay that has only loopback addresses is of no use to others.
func chooseRelayAddrs(connected ma.Multiaddr, announced []ma.Multiaddr) []ma.Multiaddr {
	if connected == nil || netaddr.Relayed(connected) {
		return nil
	}

	usable := ma.Unique(ma.FilterAddrs(append(announced, connected), func(a ma.Multiaddr) bool {
		return !manet.IsIPLoopback(a) && !netaddr.Relayed(a) && !netaddr.Has(a, ma.P_WEBRTC_DIRECT)
	}))
	if public := ma.FilterAddrs(usable, manet.IsPublicAddr); len(public) > 0 {
		usable = public
	} else if ma.Contains(usable, connected) {
		usable = []ma.Multiaddr{connected}
	}
	return usable[:min(len(usable), slotAddrsMax)]
}

// recordAnswer records the result of a request for a slot.
func (s *relaySlots) recordAnswer(err error) { s.refused.Store(isFullRelay(err)) }

func isFullRelay(err error) bool {
	refusal, isRefused := errors.AsType[client.ReservationError](err)
	return isRefused && refusal.Status == pb.Status_RESERVATION_REFUSED
}

// add changes the number of holders of the slot at p, and returns it. A server that is configured with two addresses has two.
func (s *relaySlots) add(p peer.ID, change int) (holders int) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.held == nil {
		s.held = map[peer.ID]int{}
	}
	s.held[p] += change
	if s.held[p] == 0 {
		delete(s.held, p)
	}
	return s.held[p]
}

func (s *relaySlots) list() []peer.ID {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.held))
}

// usesRelays reports whether this peer reserves slots.
func (c *Config) usesRelays() bool { return c.Role == RolePeer && !c.Offline && c.Host == nil }
