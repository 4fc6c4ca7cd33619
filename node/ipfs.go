package node

import (
	"context"
	"iter"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/internal/discovery/ipfs"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

func (c *Config) usesIPFS() bool { return c.IPFS && !c.NoDHT && !c.Offline }

// ipfsClientConfig describes this peer to the client of the public IPFS DHT. It needs the peer's own DHTs, for their store.
func (n *Node) ipfsClientConfig() ipfs.Config {
	return ipfs.Config{
		Host:      n.host,
		Store:     n.dht.Store(),
		Dir:       n.home.Dir(),
		Entries:   n.cfg.IPFSPeers,
		Visitor:   n.cfg.Role == RoleVisitor,
		Public:    n.cfg.Role == RoleHelper,
		Relay:     n.CarriesContent() && !n.cfg.Relay.Unlisted,
		Dial:      n.bootstrapper.dialPeer,
		Moved:     n.Moved,
		Reachable: func() bool { return n.Reachability() == network.ReachabilityPublic },
		Log:       n.log,
	}
}

// UseIPFS makes a running peer a client of the public IPFS DHT until it closes. Unlike with Config.IPFS, the peer
// announces nothing there that it announced before this call. It returns ErrNoDHT if Config.NoDHT or Config.Offline is
// set, and ErrClosedNetwork if Config.NetworkKey is.
func (n *Node) UseIPFS(ctx context.Context) (err error) {
	ctx, end, err := n.life.Use(ctx)
	if err != nil {
		return err
	}
	defer end(&err)

	if n.dht == nil {
		return ErrNoDHT
	}
	if n.InClosedNetwork() {
		return ErrClosedNetwork
	}
	return n.ipfs.joinLater(ctx, n.ipfsClientConfig())
}

func (n *Node) HasIPFS() bool { return n.ipfs.client() != nil }

// IPFSPeers returns how many servers of the public IPFS DHT this peer is connected to.
func (n *Node) IPFSPeers() int { return n.ipfs.client().PeerCount() }

// KeepProvidingIPFS announces keys in the public IPFS DHT soon, and again before their records expire, also
// after a restart. The servers of that DHT, which belong to strangers, see hashes of the keys. StopProviding
// ends the announcements.
func (n *Node) KeepProvidingIPFS(keys ...mh.Multihash) error {
	if err := n.life.Err(); err != nil {
		return err
	}
	return n.ipfs.client().KeepProviding(keys)
}

// ResetProvidingIPFS replaces the set of keys that KeepProvidingIPFS has collected. keys must be sorted from
// the oldest to the newest. See ResetProviding.
func (n *Node) ResetProvidingIPFS(ctx context.Context, keys iter.Seq[mh.Multihash]) (err error) {
	ctx, end, err := n.life.Use(ctx)
	if err != nil {
		return err
	}
	defer end(&err)
	return n.ipfs.client().ResetProviding(ctx, keys)
}

// FindProvidersIPFS asks only the public IPFS DHT for the providers of key, and yields each peer once. It
// yields nothing if this peer is not a client of this DHT. FindProviders also includes these answers.
func (n *Node) FindProvidersIPFS(ctx context.Context, key mh.Multihash) iter.Seq[peer.AddrInfo] {
	return runSearches(n, ctx, n.ipfs.client().Providers(key))
}

// WatchProvidersIPFS is like FindProvidersIPFS, but searches until ctx ends, and may yield a peer several times. It
// waits until this peer has entered the public IPFS DHT, but yields nothing if this peer is not a client of this DHT.
func (n *Node) WatchProvidersIPFS(ctx context.Context, key mh.Multihash) iter.Seq[peer.AddrInfo] {
	return runSearches(n, ctx, n.ipfs.client().WatchProviders(key))
}

// runSearches runs the given searches, and yields their results. The searches also end when the node closes.
func runSearches[T any](n *Node, ctx context.Context, searches ...lifecycle.Search[T]) iter.Seq[T] {
	return untilNodeCloses(n, ctx, func(ctx context.Context) iter.Seq[T] { return lifecycle.Gather(ctx, searches...) })
}

// findPeer asks all DHTs at the same time, and returns the first answer with an address.
func (n *Node) findPeer(ctx context.Context, id peer.ID) peer.AddrInfo {
	if !lifecycle.IsClosed(n.dht.Joined()) && len(n.cfg.Bootstrap) > 0 { // this peer may just have started
		entering, cancel := context.WithTimeout(ctx, time.Second)
		n.bootstrapper.waitDHT(entering)
		cancel()
	}
	for found := range lifecycle.Gather(ctx, n.dht.FindPeer(id), n.ipfs.client().FindPeer(id), n.meetings.awaitKnownDevice(id)) {
		if len(found.Addrs) > 0 {
			return found
		}
	}
	return peer.AddrInfo{}
}
