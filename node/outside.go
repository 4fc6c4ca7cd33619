package node

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"golang.org/x/sync/errgroup"
)

// externalAddrs has the addresses of this peer that do not belong to an interface of its machine. These are the addresses in
// Config.Announce. A public bootstrap peer (RoleHelper) adds the addresses at which other peers reach it. For example,
// a machine in a cloud only has a private address, to which the provider forwards a public one. libp2p only
// announces such an address after four peers have reported it, but a new bootstrap peer may only have two users.
type externalAddrs struct {
	announced []ma.Multiaddr

	mu   sync.Mutex
	seen []addressVote // guarded by mu: the latest vote of each network, the oldest first
}

// addressVote says that a peer in the network from has reached this peer at a public address.
type addressVote struct {
	at   netip.Addr
	from netip.Prefix
}

// seenMax limits the votes that are kept, and those that wait for the proof of a network key.
const seenMax = 64

// recordObservedAddr records an address at which another peer has reached this peer, and the network of the other peer.
func (ea *externalAddrs) recordObservedAddr(at netip.Addr, from netip.Prefix) {
	ea.mu.Lock()
	defer ea.mu.Unlock()
	ea.seen = slices.DeleteFunc(ea.seen, func(v addressVote) bool { return v.from == from })
	ea.seen = append(ea.seen, addressVote{at, from})
	ea.seen = ea.seen[max(0, len(ea.seen)-seenMax):]
}

// dropOutdatedVotes drops the votes that contradict the address now, unless a connection from their network backs them.
func (ea *externalAddrs) dropOutdatedVotes(now netip.Addr, isConnected func(netip.Prefix) bool) {
	ea.mu.Lock()
	defer ea.mu.Unlock()
	ea.seen = slices.DeleteFunc(ea.seen, func(v addressVote) bool {
		return v.at != now && v.at.Is6() == now.Is6() && !isConnected(v.from)
	})
}

// mostObservedPublicIP returns this peer's public IPv4 or IPv6 address: the one at which peers from the most networks
// have reached it. So two honest peers on different networks outvote one that lies. In a tie, the latest vote counts.
func (ea *externalAddrs) mostObservedPublicIP(v6 bool) (best netip.Addr) {
	ea.mu.Lock()
	defer ea.mu.Unlock()
	votes := map[netip.Addr]int{}
	for _, v := range ea.seen {
		votes[v.at]++
		if v.at.Is6() == v6 && votes[v.at] >= votes[best] {
			best = v.at
		}
	}
	return best
}

// addExternalAddrs adds the configured addresses, and the public addresses at which other peers have reached this one,
// to the addresses that libp2p knows. It is a basichost.AddrsFactory.
func (ea *externalAddrs) addExternalAddrs(known []ma.Multiaddr) []ma.Multiaddr {
	all := slices.Concat(ea.announced, known)
	for _, v6 := range []bool{false, true} {
		public := ea.mostObservedPublicIP(v6)
		if !public.IsValid() || slices.ContainsFunc(known, func(a ma.Multiaddr) bool { return hasScope(a, netaddr.ScopePublic, v6) }) {
			continue
		}
		for _, a := range known {
			if hasScope(a, netaddr.ScopePrivate, v6) {
				all = append(all, netaddr.WithIP(a, public))
			}
		}
	}
	return all
}

func hasScope(a ma.Multiaddr, want netaddr.ReachScope, v6 bool) bool {
	s, at, ok := netaddr.ScopeOf(a)
	return ok && s == want && at.Is6() == v6 && !at.IsLinkLocalUnicast()
}

// collectObservedAddrs records the addresses at which other peers reach this peer, until ctx ends.
func (ea *externalAddrs) collectObservedAddrs(ctx context.Context, h host.Host, isOutsider func(peer.ID) bool, changed func()) error {
	sub, err := h.EventBus().Subscribe(new(event.EvtPeerIdentificationCompleted))
	if err != nil {
		return fmt.Errorf("watch who calls: %w", err)
	}
	var voting errgroup.Group // isOutsider may wait, which must not block the events
	voting.SetLimit(seenMax)
	defer voting.Wait()
	defer sub.Close()
	for {
		select {
		case <-ctx.Done():
			return nil
		case e := <-sub.Out():
			met := e.(event.EvtPeerIdentificationCompleted)
			if met.ObservedAddr == nil || met.Conn.Stat().Direction != network.DirInbound {
				continue
			}
			told, at, direct := netaddr.ScopeOf(met.ObservedAddr)
			from, _, plain := netaddr.ScopeOf(met.Conn.RemoteMultiaddr())
			public := direct && plain && told == netaddr.ScopePublic && from == netaddr.ScopePublic
			if public && netaddr.SamePort(met.ObservedAddr, met.Conn.LocalMultiaddr()) {
				voting.TryGo(func() error {
					if !isOutsider(met.Peer) {
						before := ea.mostObservedPublicIP(at.Is6())
						ea.recordObservedAddr(at, netaddr.NetworkOf(met.Conn.RemoteMultiaddr()))
						ea.dropOutdatedVotes(at, hasConnFrom(h.Network().Conns()))
						if ea.mostObservedPublicIP(at.Is6()) != before {
							changed()
						}
					}
					return nil
				})
			}
		}
	}
}

func hasConnFrom(conns []network.Conn) func(netip.Prefix) bool {
	return func(from netip.Prefix) bool {
		return slices.ContainsFunc(conns, func(c network.Conn) bool { return netaddr.NetworkOf(c.RemoteMultiaddr()) == from })
	}
}
