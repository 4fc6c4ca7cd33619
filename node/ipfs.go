package node

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/internal/discovery/ipfs"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

func (c *Config) usesIPFS() bool { return c.IPFS && !c.NoDHT && !c.Offline }

// createIPFSClient creates the client of the public IPFS DHT, which enters the DHT when Run starts.
func (n *Node) createIPFSClient(ctx context.Context) error {
	if n.cfg.Machine != nil && len(n.cfg.IPFSPeers) == 0 {
		return errors.New("a simulated machine can't enter the public IPFS network")
	}
	client, err := ipfs.New(ipfs.Config{Host: n.host, Store: n.dht.Store(), Dir: n.home.Dir(), Entries: n.cfg.IPFSPeers,
		Visitor: n.cfg.Role == RoleVisitor, Public: n.cfg.Role == RoleHelper, Relay: n.CarriesContent() && !n.cfg.Relay.Unlisted,
		Dial: n.bootstrapper.dialPeer, Moved: n.Moved, Reachable: func() bool { return n.Reachability() == network.ReachabilityPublic }, Log: n.log})
	if err != nil {
		return err
	}
	if !n.cfg.usesIPFS() { // forget the keys of an earlier run, because the caller of UseIPFS only wants to announce new ones
		if err := client.ResetProviding(ctx, nil); err != nil {
			return errors.Join(err, client.Close())
		}
	}
	n.ipfs.Store(client)
	close(n.joinedIPFS)
	return nil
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
	n.joining.Lock()
	defer n.joining.Unlock()
	if n.HasIPFS() {
		return nil
	}
	if err := n.createIPFSClient(ctx); err != nil {
		return err
	}
	defer n.addrs.signalChanged()
	return errors.Join(n.startAutoRelay(), n.addrs.setInitialReachability())
}

func (n *Node) HasIPFS() bool { return n.ipfs.Load() != nil }

// IPFSPeers returns how many servers of the public IPFS DHT this peer is connected to.
func (n *Node) IPFSPeers() int { return n.ipfs.Load().PeerCount() }

// KeepProvidingIPFS announces keys in the public IPFS DHT soon, and again before their records expire, also
// after a restart. The servers of that DHT, which belong to strangers, see hashes of the keys. StopProviding
// ends the announcements.
func (n *Node) KeepProvidingIPFS(keys ...mh.Multihash) error {
	if err := n.life.Err(); err != nil {
		return err
	}
	return n.ipfs.Load().KeepProviding(keys)
}

// ResetProvidingIPFS replaces the set of keys that KeepProvidingIPFS has collected. keys must be sorted from
// the oldest to the newest. See ResetProviding.
func (n *Node) ResetProvidingIPFS(ctx context.Context, keys iter.Seq[mh.Multihash]) (err error) {
	ctx, end, err := n.life.Use(ctx)
	if err != nil {
		return err
	}
	defer end(&err)
	return n.ipfs.Load().ResetProviding(ctx, keys)
}

// FindProvidersIPFS asks only the public IPFS DHT for the providers of key, and yields each peer once. It
// yields nothing if this peer is not a client of this DHT. FindProviders also includes these answers.
func (n *Node) FindProvidersIPFS(ctx context.Context, key mh.Multihash) iter.Seq[peer.AddrInfo] {
	return runSearches(n, ctx, n.ipfs.Load().Providers(key))
}

// WatchProvidersIPFS is like FindProvidersIPFS, but searches until ctx ends, and may yield a peer several times. It
// waits until this peer has entered the public IPFS DHT, but yields nothing if this peer is not a client of this DHT.
func (n *Node) WatchProvidersIPFS(ctx context.Context, key mh.Multihash) iter.Seq[peer.AddrInfo] {
	return runSearches(n, ctx, n.ipfs.Load().WatchProviders(key))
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
	for found := range lifecycle.Gather(ctx, n.dht.FindPeer(id), n.ipfs.Load().FindPeer(id), n.meetings.awaitKnownDevice(id)) {
		if len(found.Addrs) > 0 {
			return found
		}
	}
	return peer.AddrInfo{}
}
