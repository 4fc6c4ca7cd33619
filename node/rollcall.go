package node

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/protocol/ping"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/multiformats/go-multistream"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
	"github.com/p2pshare/p2pshare/node/kit/retry"
)

// Absent lists the parts of the network that this peer was configured to use, or knows, and that do not answer.
type Absent struct {
	Bootstrap []peer.AddrInfo // bootstrap peers; the ID is empty if Config.Bootstrap has none
	NotInDNS  bool            // the lookup of the name of Bootstrap[0] has failed
	IPFS      bool            // no server of the public IPFS DHT is connected
	NoDHT     bool            // IPFS is true because Config.NoDHT overrides Config.IPFS
	Mainline  bool            // no node of the Mainline DHT answers; only those who search there set it
	LAN       bool            // see LANBlocked
	Neighbors []Neighbor

	// Cause is why Bootstrap[0] can't be used, if that is more than silence: a KeyMismatch, a *ProxyError or ErrNotPeer.
	Cause error
	// Excluded names another peer that was just dialled, and hides its shares from this one. It matches a KeyMismatch.
	Excluded error
}

// Any reports whether something is absent.
func (a Absent) Any() bool {
	return len(a.Bootstrap) > 0 || a.IPFS || a.Mainline || a.LAN || len(a.Neighbors) > 0 || a.Excluded != nil
}

// callAgain has the pauses between two calls of the neighbors that have not answered, because datagrams get lost.
var callAgain = retry.Plan{Min: 20 * time.Millisecond, Max: 500 * time.Millisecond}

// RollCall finds out who can't be asked now. A search without a result needs this, because the DHTs and the local
// network are silent both when nobody has a key and when nobody listens. RollCall returns when everybody has answered or
// failed, or when ctx ends, so ctx needs a deadline. With RoleVisitor and a local network it always waits for the end of
// ctx, because a visitor does not know which neighbors there are.
func (n *Node) RollCall(ctx context.Context) (a Absent) {
	ctx, cancel := n.life.Within(ctx)
	defer cancel()
	a = n.cfg.listOverridden()
	var g sync.WaitGroup
	g.Go(func() { n.rollCall.callBootstrapPeers(ctx, &a) })
	g.Go(func() { a.LAN, a.Neighbors = n.lan.callNeighbors(ctx) })
	if client := n.ipfs.client(); client != nil {
		client.Wait(ctx)
		a.IPFS = client.PeerCount() == 0
	}
	g.Wait()
	a.Excluded = n.AwaitExclusion(ctx)
	return a
}

// CallBootstrapPeers is like RollCall, but only for the bootstrap peers.
func (n *Node) CallBootstrapPeers(ctx context.Context) (a Absent) {
	ctx, cancel := n.life.Within(ctx)
	defer cancel()
	n.rollCall.callBootstrapPeers(ctx, &a)
	return a
}

// LANBlocked reports whether this peer should use the local network, and can't: its sockets could not be opened, its
// main interface has no connection or only an fe80:: address,
// or it hears no multicast there, not even its own. Call Greet after the time since, and allow a moment for
// the echo. LANStatus has the details.
func (n *Node) LANBlocked(since time.Time) bool { return n.lan.isBlocked(since) }

// Disconnected is like RollCall, but sends nothing and does not wait. It leaves out the local network, and returns
// bootstrap peers only if none of them is connected, or merely full. dialling is true if a first attempt is still running.
func (n *Node) Disconnected() (a Absent, dialling bool) {
	if n.dht == nil {
		return n.cfg.listOverridden(), false
	}

	a, dialling = n.rollCall.findDisconnected()
	if client := n.ipfs.client(); client != nil && client.PeerCount() == 0 {
		dialling = dialling || !lifecycle.IsClosed(client.Tried())
		a.IPFS = true
	}
	return a, dialling
}

// listOverridden returns the networks that c asks for, and that another of its settings disables.
func (c *Config) listOverridden() Absent {
	off := c.IPFS && c.NoDHT && !c.Offline
	return Absent{IPFS: off, NoDHT: off}
}

// rollCaller finds out which bootstrap peers can't be asked, and why. It owns the record of the dialled peers that hide
// their shares from this one. Its methods are safe for concurrent use.
type rollCaller struct {
	host         host.Host
	keys         *keyChecker
	bootstrapper *bootstrapper
	excluded     exclusions
}

func (r *rollCaller) canUseBootstrapPeer(p peer.ID) bool {
	return isConnected(r.host, p) && r.keys.compareKeys(p) == nil
}

// callBootstrapPeers sets the fields of a that describe the bootstrap peers.
func (r *rollCaller) callBootstrapPeers(ctx context.Context, a *Absent) {
	r.setAbsentBootstrapPeers(a, r.findAbsentBootstrapPeers(ctx))
}

// findDisconnected is Node.Disconnected for the bootstrap peers.
func (r *rollCaller) findDisconnected() (a Absent, dialling bool) {
	peers := r.bootstrapper.otherPeers()
	isUsable := func(p peer.AddrInfo) bool { return r.canUseBootstrapPeer(p.ID) }
	if slices.ContainsFunc(peers, isUsable) || len(r.bootstrapper.resting.list()) > 0 {
		return Absent{}, false
	}

	r.setAbsentBootstrapPeers(&a, peers)
	return a, len(peers) > 0 && !lifecycle.IsClosed(r.bootstrapper.tried)
}

// findAbsentBootstrapPeers returns the bootstrap peers that are not connected, are in another network, or whose connection is dead.
func (r *rollCaller) findAbsentBootstrapPeers(ctx context.Context) []peer.AddrInfo {
	if r.bootstrapper.dht == nil {
		return nil
	}

	r.bootstrapper.endRests(ctx)
	chans.Await(ctx, r.bootstrapper.tried) // a dial that is still running when ctx ends counts as failed

	peers := r.bootstrapper.otherPeers()
	present := make([]bool, len(peers))
	var g sync.WaitGroup
	for i, p := range peers {
		g.Go(func() { present[i] = r.canUseBootstrapPeer(p.ID) && r.answersInTime(ctx, p.ID) })
	}
	g.Wait()

	var absent []peer.AddrInfo
	for i, p := range peers {
		if !present[i] {
			absent = append(absent, p)
		}
	}
	return absent
}

// pingMin is how long a connected peer may take to answer even if the roll call has ended.
const pingMin = 500 * time.Millisecond

// answersInTime reports whether the connected peer p answers a ping before ctx ends. A refusal is an answer.
func (r *rollCaller) answersInTime(ctx context.Context, p peer.ID) bool {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) { // the wait for another bootstrap peer has used up the time
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), pingMin)
		defer cancel()
	}

	s, err := r.host.Network().NewStream(network.WithNoDial(ctx, "roll call"), p)
	if err != nil {
		return false
	}
	defer s.Reset()
	defer context.AfterFunc(ctx, func() { s.Reset() })()

	err = multistream.SelectProtoOrFail(ping.ID, s)
	return err == nil || errors.Is(err, multistream.ErrNotSupported[string]{})
}

// setAbsentBootstrapPeers stores peers in a, with the reason why the first one is absent. It removes the IDs that the
// configuration does not have, so that the user recognizes the peers.
func (r *rollCaller) setAbsentBootstrapPeers(a *Absent, peers []peer.AddrInfo) {
	if len(peers) == 0 {
		return
	}

	failure := r.bootstrapper.lastFailure(peers[0])
	a.NotInDNS = errors.As(failure, new(lookupError))
	if proxy, ok := errors.AsType[*ProxyError](failure); ok {
		a.Cause = proxy
	} else if errors.Is(failure, ErrNotPeer) {
		a.Cause = ErrNotPeer
	} else if isConnected(r.host, peers[0].ID) {
		a.Cause = r.keys.compareKeys(peers[0].ID)
	}

	for _, set := range r.bootstrapper.Peers {
		for i, p := range peers {
			if set.ID == "" && haveSameFirstAddr(set, p) {
				peers[i] = set
			}
		}
	}
	a.Bootstrap = peers
}

// otherPeers returns the bootstrap peers except this peer itself, including those whose IDs are not known yet.
func (b *bootstrapper) otherPeers() []peer.AddrInfo {
	b.mu.Lock()
	defer b.mu.Unlock()
	peers := slices.DeleteFunc(slices.Clone(b.known), func(p peer.AddrInfo) bool { return p.ID == b.Host.ID() })
	for _, p := range b.Peers {
		if p.ID == "" && !b.resolved[p.String()] && !b.isOtherAddrOfKnownPeer(p) {
			peers = append(peers, p)
		}
	}
	return peers
}

// isOtherAddrOfKnownPeer reports whether a bootstrap peer that has answered elsewhere also has the address of p. A server
// is configured once for each IP family, and many networks have only one. The caller holds b.mu.
func (b *bootstrapper) isOtherAddrOfKnownPeer(p peer.AddrInfo) bool {
	return len(p.Addrs) > 0 && slices.ContainsFunc(b.known, func(known peer.AddrInfo) bool {
		return ma.Contains(b.Host.Peerstore().Addrs(known.ID), p.Addrs[0])
	})
}

// markResolved records that the IDs behind p, a bootstrap peer without an ID, are known.
func (b *bootstrapper) markResolved(p peer.AddrInfo) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.resolved == nil {
		b.resolved = map[string]bool{}
	}
	b.resolved[p.String()] = true
}

// recordAttempt records the result of the last attempt to reach the bootstrap peer at a.
func (b *bootstrapper) recordAttempt(a ma.Multiaddr, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.failures[a.String()] = err
}

func (b *bootstrapper) lastFailure(p peer.AddrInfo) error {
	if len(p.Addrs) == 0 {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.failures[p.Addrs[0].String()]
}
