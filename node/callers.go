package node

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// A port proxy opens a connection of its own for each caller, so callers from the internet seem to have a private address.
// Rootless containers, load balancers and tunnels work this way. Two signs reveal such a caller:
//
//   - The connection comes from the router, which is how the proxies of containers appear. The caller can't hide this.
//   - The caller reports, by libp2p's identify, that it has dialed a public address. A modified program can hide this.

// callerWait is how long after the start of a connection IsLocal waits for the caller to report what it has dialed.
const callerWait = 5 * time.Second

// IsLocal reports whether a connected peer is on a private network or on this machine. Unlike ViaLAN, it is false for a
// peer that has called through a port proxy. It may wait some seconds for a peer that has just connected.
func (n *Node) IsLocal(p peer.ID) bool { return n.lan.isLocal(p) }

func (h *neighborhood) isLocal(p peer.ID) bool {
	if h.isNeighbor(p) || h.callers.askers.has(p) {
		return true
	}

	return slices.ContainsFunc(h.conns.ConnsToPeer(p), func(c network.Conn) bool {
		switch {
		case netaddr.ViaConn(c) != ViaLAN:
			return false
		case c.Stat().Direction == network.DirOutbound:
			return true
		}
		return !h.isRouter(c.RemoteMultiaddr()) && !h.callers.hasDialedPublicAddr(c)
	})
}

// isRouter reports whether a has the address of a router that leads to the internet.
func (h *neighborhood) isRouter(a ma.Multiaddr) bool {
	ip, ok := netaddr.IPOf(a)
	return ok && !ip.IsLoopback() && slices.Contains(netaddr.GatewaysOf(h.config.Machine), ip.WithZone(""))
}

// privateCallers knows what the peers that call from private addresses have dialed. Its methods are safe for concurrent use.
type privateCallers struct {
	mu      sync.Mutex
	public  map[network.Conn]bool // guarded by mu: for each identified connection, whether its caller has dialed a public address
	changed Bell

	// A peer that runs for one command does not announce itself on the local network, so it is no neighbor.
	askers recentPeers // they have asked on the local network for something that this peer has
}

// recentPeersMax is how many peers a recentPeers remembers.
const recentPeersMax = 256

// recentPeers is a set that forgets its oldest entries. Its methods are safe for concurrent use.
type recentPeers struct {
	mu  sync.Mutex
	ids []peer.ID // guarded by mu: the latest last
}

func (r *recentPeers) add(p peer.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Contains(r.ids, p) {
		r.ids = append(r.ids[max(0, len(r.ids)+1-recentPeersMax):], p)
	}
}

func (r *recentPeers) has(p peer.ID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Contains(r.ids, p)
}

// watchIdentify subscribes to the results of identify. The returned function records them until its context ends.
func (cs *privateCallers) watchIdentify(h host.Host) (run func(context.Context) error, err error) {
	sub, err := h.EventBus().Subscribe([]any{new(event.EvtPeerIdentificationCompleted), new(event.EvtPeerIdentificationFailed)})
	if err != nil {
		return nil, fmt.Errorf("watch what callers have dialed: %w", err)
	}
	return func(ctx context.Context) error {
		defer sub.Close()
		for {
			select {
			case <-ctx.Done():
				return nil
			case e := <-sub.Out():
				switch e := e.(type) {
				case event.EvtPeerIdentificationCompleted:
					cs.recordDialedAddr(e.Conn, e.ObservedAddr)
				case event.EvtPeerIdentificationFailed:
					for _, c := range h.Network().ConnsToPeer(e.Peer) {
						cs.recordDialedAddr(c, nil)
					}
				}
			}
		}
	}, nil
}

// recordDialedAddr records the address that the caller of c has dialed; nil: it is unknown.
func (cs *privateCallers) recordDialedAddr(c network.Conn, dialed ma.Multiaddr) {
	if c.Stat().Direction != network.DirInbound || netaddr.ViaConn(c) != ViaLAN {
		return
	}
	var ip netip.Addr
	if dialed != nil {
		ip, _ = netaddr.IPOf(dialed)
	}
	own, _ := netaddr.IPOf(c.LocalMultiaddr())
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.public == nil {
		cs.public = map[network.Conn]bool{}
	}
	maps.DeleteFunc(cs.public, func(c network.Conn, _ bool) bool { return c.IsClosed() })
	cs.public[c] = cs.public[c] || (ip.IsValid() && netaddr.IsPublic(ip) && ip != own)
	cs.changed.Ring()
}

// hasDialedPublicAddr reports whether the caller of c has dialed a public address other than the one at which c has arrived.
func (cs *privateCallers) hasDialedPublicAddr(c network.Conn) bool {
	ctx, cancel := context.WithDeadline(context.Background(), c.Stat().Opened.Add(callerWait))
	defer cancel()
	for {
		cs.mu.Lock()
		public, known := cs.public[c]
		changed := cs.changed.Next()
		cs.mu.Unlock()
		if known || chans.Await(ctx, changed) != nil {
			return public || c.IsClosed()
		}
	}
}
