package node

import (
	"context"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/discovery/neighbors"
	"github.com/p2pshare/p2pshare/node/internal/self/localnet"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/retry"
)

// neighborhood is this peer's presence on the local networks. It owns their sockets, this peer's alias there, and the facts
// that show whether a caller is local. Its methods are safe for concurrent use, except handleWant.
type neighborhood struct {
	conns  network.Network
	config neighbors.Config // open replaces its Alias, and handleWant sets its Match

	alias   atomic.Pointer[string]
	joined  atomic.Pointer[neighbors.Network] // see network
	openErr atomic.Pointer[error]             // why the local network could not be opened
	callers privateCallers
	subnets localnet.Finder
}

// newNeighborhood opens no socket. conns has the connections and the listeners of this peer.
func newNeighborhood(conns network.Network, c neighbors.Config) *neighborhood {
	c.Listens = conns.ListenAddresses
	h := &neighborhood{conns: conns, config: c}
	h.subnets.Machine = c.Machine
	h.setAlias(c.Alias)
	return h
}

// usesLAN reports whether this peer looks for neighbors.
func (c *Config) usesLAN() bool { return !c.NoMulticast && !c.Offline && c.Host == nil }

// open starts to look for neighbors. After a failure, the peer runs without the local network, and status returns the error.
func (h *neighborhood) open() {
	c := h.config
	c.Alias = *h.alias.Load()

	l, err := neighbors.Open(c)
	if err != nil {
		c.Log.Warn("no local network", "err", err)
		h.openErr.Store(&err)
		return
	}
	h.joined.Store(l)
}

// network returns nil until open has succeeded. That value has no neighbors.
func (h *neighborhood) network() *neighbors.Network { return h.joined.Load() }

func (h *neighborhood) isNeighbor(p peer.ID) bool { return h.network().Has(p) }

func (h *neighborhood) setAlias(alias string) {
	alias = neighbors.CutAlias(alias)
	h.alias.Store(&alias)
	h.network().SetAlias(alias)
}

// handleWant sets the function that answers questions. A peer that gets a yes counts as local. Call it before open.
func (h *neighborhood) handleWant(fn func(asker peer.ID, from netip.Addr, prefix []byte) bool) {
	h.config.Match = func(asker peer.ID, from netip.Addr, prefix []byte) bool {
		has := fn(asker, from, prefix)
		if has {
			h.callers.askers.add(asker)
		}
		return has
	}
}

func (h *neighborhood) status() LANStatus {
	if l := h.network(); l != nil {
		s := l.Status()
		return LANStatus{Err: s.Err, Port: s.Port, Links: exportLinks(s.Links)}
	}
	if err := h.openErr.Load(); err != nil {
		return LANStatus{Err: *err}
	}
	return LANStatus{Err: ErrNoLAN}
}

// isBlocked implements Node.LANBlocked.
func (h *neighborhood) isBlocked(since time.Time) bool {
	if l := h.network(); l != nil {
		return l.Blocked(since)
	}
	return h.openErr.Load() != nil
}

// callNeighbors calls the neighbors until all have answered or ctx ends, and returns the silent ones.
func (h *neighborhood) callNeighbors(ctx context.Context) (blocked bool, silent []Neighbor) {
	l := h.network()
	since := time.Now()
	if l == nil {
		return h.isBlocked(since), nil
	}

	l.Greet()
	for range retry.Attempts(ctx, callAgain) {
		if !h.config.Visitor && !l.Blocked(since) && len(l.Silent(since)) == 0 {
			break
		}
		l.CallSilent(since)
	}
	return l.Blocked(since), exportNeighbors(l.Silent(since))
}

// findDialAddr returns an address at which p can be dialled on the local network. It is nil if p is already
// connected over the local network, or if p has sent nothing there since the last dial to it failed.
func (h *neighborhood) findDialAddr(p peer.ID) ma.Multiaddr {
	addrs := h.network().NearAddrs(p)
	if len(addrs) == 0 {
		return nil
	}

	for _, c := range h.conns.ConnsToPeer(p) {
		to, ok := netaddr.IPOf(c.RemoteMultiaddr())
		ok = ok && !netaddr.Relayed(c.RemoteMultiaddr())
		isInUse := func(a ma.Multiaddr) bool {
			ip, _ := netaddr.IPOf(a)
			return ok && ip == to
		}
		if netaddr.ViaConn(c) == ViaLAN || slices.ContainsFunc(addrs, isInUse) {
			return nil
		}
	}

	if i := slices.IndexFunc(addrs, netaddr.IsPlainTCP); i >= 0 {
		return addrs[i]
	}
	return nil
}
