package node

import (
	"context"
	"errors"
	"iter"
	"net/netip"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/internal/discovery/lan"
	"github.com/p2pshare/p2pshare/node/internal/discovery/neighbors"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// LANPortDefault is the default UDP port of the local network's multicast groups.
const LANPortDefault = lan.DefaultPort

// ErrNoLAN is LANStatus.Err when Config disables the local network.
var ErrNoLAN = errors.New("multicast is switched off")

// ErrProbeRange is returned by CheckProbe and Probe for a range that must not be probed.
var ErrProbeRange = neighbors.ErrProbeRange

// Neighbor is a peer on the local network whose presence is verified.
type Neighbor struct {
	ID    peer.ID
	Alias string // the name that the peer has chosen, at most 64 bytes; untrusted text
	// Addrs are the peer's addresses on the networks on which it was heard.
	Addrs []ma.Multiaddr
	Links []string // the interfaces of this machine on which the peer was heard
	// Rev changes when the peer starts or stops providing content or names. Requests that it could not answer
	// before may then succeed.
	Rev         int64
	First, Seen time.Time
	// Clock is how far the peer's clock is ahead of this machine's, rounded to seconds.
	Clock time.Duration
}

// LANStatus is the state of the local network, for troubleshooting.
type LANStatus struct {
	// Err is the reason why the local network is not available, or nil. ErrNoLAN means that it is disabled.
	Err   error
	Port  int // UDP port of the multicast groups
	Links []LANLink
}

// MainLinks returns the IP families of the interface that leads to the local network, or nothing if the machine has
// only loopback. Other interfaces usually lead to containers or into tunnels.
func (s LANStatus) MainLinks() []LANLink {
	links := convertAll(s.Links, func(l LANLink) neighbors.LANLink { return neighbors.LANLink(l) })
	return exportLinks(neighbors.LANStatus{Links: links}.MainLinks())
}

// LANLink is the state of one IP family on one network interface.
type LANLink struct {
	Name     string
	V6       bool
	Loopback bool
	Addr     netip.Prefix // the interface's first address of this family
	Joined   error        // why this peer could not join the multicast group; nil: it has joined
	Sent     error        // why the last datagram could not be sent; nil: it was sent
	Echo     time.Time    // when this peer last received its own multicast

	NoCarrier bool // the cable is out, or the Wi-Fi is not connected
}

// LinkLocal reports whether the link has only an address in fe80::/10, which libp2p does not use.
func (l LANLink) LinkLocal() bool { return neighbors.LANLink(l).LinkLocal() }

// Twin is another machine that runs with the same identity, because a data directory was copied. Other peers
// connect to one of the two machines at random, and can't find the shares of the other machine.
type Twin struct {
	From  netip.Addr // its last known address
	Alias string     // untrusted text
	Seen  time.Time
}

func (n *Node) HasLAN() bool { return n.lan.network() != nil }

func (n *Node) LANStatus() LANStatus { return n.lan.status() }

// LANChanged must be called when this peer starts or stops providing content or names. It notifies the
// neighbors after a short delay, so that they repeat their questions to this peer.
func (n *Node) LANChanged() { n.lan.network().OffersChanged() }

// Neighbors returns the peers on the local networks, ordered by ID. A node with RoleVisitor knows only the
// peers that have answered it.
func (n *Node) Neighbors() []Neighbor { return exportNeighbors(n.lan.network().Neighbors()) }

// WatchNeighbors yields Neighbors now and after each change, until ctx ends. It merges changes that happen
// while the caller is busy. It first waits until Run listens. Without a local network it yields nothing.
func (n *Node) WatchNeighbors(ctx context.Context) iter.Seq[[]Neighbor] {
	return untilNodeCloses(n, ctx, func(ctx context.Context) iter.Seq[[]Neighbor] {
		chans.Await(ctx, n.Listening())
		return func(yield func([]Neighbor) bool) {
			for all := range n.lan.network().Watch(ctx) {
				if !yield(exportNeighbors(all)) {
					return
				}
			}
		}
	})
}

// Greet sends a hello to the local networks. Peers there usually answer within milliseconds, and Neighbors
// then includes them. All roles except RoleVisitor do this at start.
func (n *Node) Greet() { n.lan.network().Greet() }

// HandleWant sets the function that answers questions from the local network. Its arguments are the peer that
// asks, and the first 8 bytes of a key's digest. It reports whether this peer provides such a key to the
// asking peer. It must be fast and safe for concurrent use. Call HandleWant before Run.
func (n *Node) HandleWant(fn func(asker peer.ID, prefix []byte) bool) {
	n.HandleWantFrom(func(asker peer.ID, _ netip.Addr, prefix []byte) bool { return fn(asker, prefix) })
}

// HandleWantFrom is like HandleWant, but fn also gets the address from which the question has come.
func (n *Node) HandleWantFrom(fn func(asker peer.ID, from netip.Addr, prefix []byte) bool) {
	n.lan.handleWant(fn)
}

// Want asks the local networks for providers of keys, and yields each answering peer once, until ctx ends. It
// only uses the first 16 keys. It also asks neighbors that appear later or announce new keys. Without a local
// network it yields nothing.
//
// The answers are hints, because any peer can claim to have anything.
func (n *Node) Want(ctx context.Context, keys ...mh.Multihash) iter.Seq[peer.AddrInfo] {
	return untilNodeCloses(n, ctx, func(ctx context.Context) iter.Seq[peer.AddrInfo] {
		return n.lan.network().Want(ctx, keys...)
	})
}

// Twin returns another machine on the local network with this peer's identity, if any.
func (n *Node) Twin() (t Twin, ok bool) {
	twin, ok := n.lan.network().Twin()
	return Twin(twin), ok
}

// CheckProbe returns ErrProbeRange if Probe would refuse a range.
func CheckProbe(r netip.Prefix) error { return neighbors.CheckProbe(r) }

// Probe sends a hello by unicast to each address of a private range of at most 65,536 addresses, to find
// neighbors on a network that blocks multicast. It takes one second, plus up to two seconds for each thousand
// addresses. Call it only at the user's request. It returns ErrProbeRange, the error in LANStatus, or the
// error of ctx.
func (n *Node) Probe(ctx context.Context, r netip.Prefix) (err error) {
	ctx, end, err := n.life.Use(ctx)
	if err != nil {
		return err
	}
	defer end(&err)

	if err := CheckProbe(r); err != nil {
		return err
	}

	l := n.lan.network()
	if l == nil {
		return n.LANStatus().Err
	}
	return l.Probe(ctx, r)
}

// untilNodeCloses returns a sequence that also ends when the node closes.
func untilNodeCloses[T any](n *Node, ctx context.Context, seq func(context.Context) iter.Seq[T]) iter.Seq[T] {
	return func(yield func(T) bool) {
		ctx, cancel := n.life.Within(ctx)
		defer cancel()
		seq(ctx)(yield)
	}
}

func exportNeighbors(all []neighbors.Neighbor) []Neighbor {
	return convertAll(all, func(n neighbors.Neighbor) Neighbor { return Neighbor(n) })
}

func exportLinks(all []neighbors.LANLink) []LANLink {
	return convertAll(all, func(l neighbors.LANLink) LANLink { return LANLink(l) })
}

func convertAll[From, To any](all []From, convert func(From) To) []To {
	if all == nil {
		return nil
	}
	converted := make([]To, len(all))
	for i, x := range all {
		converted[i] = convert(x)
	}
	return converted
}
