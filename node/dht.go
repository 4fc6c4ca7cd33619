package node

import (
	"context"
	"errors"
	"iter"
	"sync"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/internal/discovery/kademlia"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

// ErrNoDHT is returned by UseIPFS if this peer is in no DHT.
var ErrNoDHT = errors.New("this device is not in a DHT")

// ErrNoAddress is returned by Provide while this peer has no address that the other members of a DHT could
// dial, for example behind a NAT until it has a relay. Changed gets a signal when it has such an address.
var ErrNoAddress = kademlia.ErrNoAddress

type (
	// Reach selects the DHTs in which a key is announced.
	Reach = kademlia.Reach
	// ValueValidator checks the DHT value records of one namespace; see go-libp2p-record. Its methods must be
	// pure and fast.
	ValueValidator = kademlia.ValueValidator
)

const (
	ReachAll = kademlia.ReachAll // both DHTs
	ReachLAN = kademlia.ReachLAN // only the DHT of peers on private and loopback addresses
)

// createDHTs creates this peer's membership in the two DHTs. The peer enters them when Run starts.
func (n *Node) createDHTs(ctx context.Context) (err error) {
	role := map[Role]kademlia.Role{
		RolePeer:    kademlia.Peer,
		RoleVisitor: kademlia.Visitor,
		RoleHelper:  kademlia.Server,
	}[n.cfg.Role]

	// Return no bootstrap peers before the listeners are open. A dial before that would not use the listening
	// port, and other peers would learn a wrong address of this peer.
	entries := func() []peer.AddrInfo {
		if !lifecycle.IsClosed(n.listeners.ready) {
			return nil
		}
		return n.bootstrapper.knownPeers()
	}

	n.dht, err = kademlia.New(ctx, kademlia.Config{
		Host:          n.host,
		Role:          role,
		Dir:           n.home.Dir(),
		ClosedNetwork: n.Network(),
		Values:        n.cfg.Values,
		Entries:       entries,
		IsEntry:       n.bootstrapper.isBootstrapPeer,
		Entered:       n.addrs.signalJoined,
		IsSimulated:   n.cfg.Machine != nil,
		Log:           n.log,

		AddrsThroughSelf: n.listAddrsThroughSelf,
	})
	n.bootstrapper.dht = n.dht
	return err
}

// NextJoin returns a channel that is closed when this peer next meets DHT servers that may lack its records: it has
// entered a DHT, or a bootstrap peer is connected again. The node then repeats the keys of KeepProviding itself.
// The caller must repeat its own calls of Provide and PutValue.
func (n *Node) NextJoin() <-chan struct{} { return n.addrs.join.Next() }

// EndDeadBootstrapConns is like EndDead for all bootstrap peers. Without it, a dead connection to one of them counts
// as open for up to 35 seconds.
func (n *Node) EndDeadBootstrapConns(ctx context.Context) {
	var tests sync.WaitGroup
	for _, p := range n.bootstrapper.knownPeers() {
		tests.Go(func() { n.EndDead(ctx, p.ID) })
	}
	tests.Wait()
}

func (n *Node) BootstrapPeers() int { return len(n.cfg.Bootstrap) }

// WaitDHT returns true once this peer is connected to a member of a DHT, including the public IPFS DHT. It
// returns false if this peer is in no DHT or no bootstrap peer answers.
func (n *Node) WaitDHT(ctx context.Context) bool {
	ctx, cancel := n.life.Within(ctx)
	defer cancel()

	client := n.ipfs.client()
	if client == nil {
		return n.bootstrapper.waitDHT(ctx)
	}

	own := make(chan bool, 1)
	var waiting sync.WaitGroup
	defer waiting.Wait()
	defer cancel()
	waiting.Go(func() { own <- n.bootstrapper.waitDHT(ctx) })

	select {
	case <-client.Entered():
		return true
	case entered := <-own:
		return entered || client.Wait(ctx)
	}
}

func (n *Node) HasDHT() bool { return n.dht != nil }

// DHTPeers returns how many members of the DHTs this peer is connected to.
func (n *Node) DHTPeers() int { return n.dht.CountConnected() }

// KeepProviding adds keys to a queue. A node with the role RolePeer announces them in both DHTs soon, and
// again before their records expire, also after a restart. One with RoleHelper answers requests for them itself.
// Use Provide to wait for a first announcement.
func (n *Node) KeepProviding(keys ...mh.Multihash) error {
	if err := n.life.Err(); err != nil {
		return err
	}
	return n.dht.KeepProviding(keys)
}

// StopProviding ends the announcements of keys by KeepProviding and KeepProvidingIPFS. Records that were sent
// expire within 48 hours.
func (n *Node) StopProviding(keys ...mh.Multihash) error {
	if err := n.life.Err(); err != nil {
		return err
	}
	return errors.Join(n.dht.StopProviding(keys), n.ipfs.client().StopProviding(keys))
}

// ProvidesWaiting returns how many keys that were passed to KeepProviding have not been announced yet. It
// ignores a DHT in which this peer knows no other peer.
func (n *Node) ProvidesWaiting(ctx context.Context) (waiting int64, err error) {
	ctx, end, err := n.life.Use(ctx)
	if err != nil {
		return 0, err
	}
	defer end(&err)
	return n.dht.CountWaitingKeys(ctx)
}

// ResetProviding replaces the set of keys that KeepProviding has collected, also in earlier runs. If ctx ends
// early, the set is incomplete until the next call. Call it at each start. From then on, a bootstrap peer gets the
// whole set whenever it connects, because it may have lost its records.
func (n *Node) ResetProviding(ctx context.Context, keys iter.Seq[mh.Multihash]) (err error) {
	ctx, end, err := n.life.Use(ctx)
	if err != nil {
		return err
	}
	defer end(&err)
	return n.dht.ResetProviding(ctx, keys)
}

// Provide announces key now in the DHTs given by reach (ReachAll or ReachLAN). It skips a DHT in which this
// peer knows no other peer. sent is the number of DHTs to which the record was sent; 0 with a nil error means
// that all DHTs were skipped. A nil error does not prove that a server stored the record, because servers do
// not confirm it. Provide returns ErrNoAddress if this peer has no address that other peers could dial.
func (n *Node) Provide(ctx context.Context, key mh.Multihash, reach Reach) (sent int, err error) {
	ctx, end, err := n.life.Use(ctx)
	if err != nil {
		return 0, err
	}
	defer end(&err)
	return n.dht.Provide(ctx, key, reach)
}

// WithoutServers returns a context in which Provide and PutValue leave out some servers of the DHT for private addresses. They
// leave out all of them, unless a bootstrap peer remains in it.
func WithoutServers(ctx context.Context, isRefused func(peer.ID) bool) context.Context {
	return kademlia.WithoutServers(ctx, isRefused)
}

// AnswerLookups makes this peer name itself as a provider of a key to each DHT caller for which provides is true. No record is
// stored. nil ends that.
func (n *Node) AnswerLookups(provides func(caller network.Stream, key mh.Multihash) bool) {
	n.dht.AnswerLookups(provides)
}

// FindProviders asks both DHTs, and with Config.IPFS also the public IPFS DHT, for the providers of key. It
// yields each peer once, as it is found, until the lookups are complete or ctx ends. An AddrInfo may have no
// addresses; Connect then looks for them. It yields nothing if this peer is in no DHT, or alone in them.
//
// The results are hints, because any peer can announce itself for any key, and many may have left since. Of each answer
// in the two DHTs, the providers that the server is connected to come first.
func (n *Node) FindProviders(ctx context.Context, key mh.Multihash) iter.Seq[peer.AddrInfo] {
	return func(yield func(peer.AddrInfo) bool) {
		located := map[peer.ID]bool{} // for each peer that was found, whether it has an address
		for p := range runSearches(n, ctx, n.dht.Providers(key), n.ipfs.client().Providers(key)) {
			wasLocated, seen := located[p.ID]
			isNews := !seen || (!wasLocated && len(p.Addrs) > 0)
			if !isNews {
				continue
			}

			located[p.ID] = len(p.Addrs) > 0
			if !yield(p) {
				return
			}
		}
	}
}

// DHTQuery is one request of a lookup.
type DHTQuery struct {
	Server   peer.ID
	Distance []byte // SHA-256 of the key, XOR SHA-256 of the server's ID
	Answered bool
	Referred int // the number of other servers that the answer names
	// Connected has the providers that the server says it is connected to. It is empty in the public IPFS DHT.
	Connected []peer.AddrInfo
}

// WithQueryWatcher returns a context with which FindProviders and FindProvidersWithin call watch when they ask a server, and
// again before they yield the providers in its answer. The calls come from several goroutines.
func WithQueryWatcher(ctx context.Context, watch func(DHTQuery)) context.Context {
	if ctx == nil || watch == nil {
		return ctx
	}
	return kademlia.WithQueryWatcher(ctx, func(q kademlia.Query) { watch(DHTQuery(q)) })
}

// FindProvidersWithin asks both DHTs for the providers of key with a limited number of requests, and yields
// each peer once. closest is how many of the peers nearest to the key must answer before the lookup ends.
// The callback sent is called before each request, from several goroutines. If it returns false, the lookup ends.
// FindProviders finds more providers, but needs at least twenty requests in each DHT. The limits don't apply on a local network
// that this peer has entered through an ordinary peer, because the shares for that network have no records.
func (n *Node) FindProvidersWithin(ctx context.Context, key mh.Multihash, closest int, sent func() bool) iter.Seq[peer.AddrInfo] {
	return untilNodeCloses(n, ctx, func(ctx context.Context) iter.Seq[peer.AddrInfo] {
		return n.dht.FindProvidersWithin(ctx, key, closest, sent)
	})
}

// PutValue sends a value to the servers of the DHTs selected by reach. It skips a DHT in which this peer
// knows no other peer. sent is the number of DHTs to which the value was sent; 0 with a nil error means that
// all DHTs were skipped. A DHT counts even if none of its servers stored the value. key is /NAMESPACE/…, with
// a namespace of Config.Values whose validator accepts the value. A server that has a better value keeps it,
// which is no error. If this peer itself has a better value, PutValue returns an error.
func (n *Node) PutValue(ctx context.Context, key string, value []byte, reach Reach) (sent int, err error) {
	ctx, end, err := n.life.Use(ctx)
	if err != nil {
		return 0, err
	}
	defer end(&err)
	return n.dht.PutValue(ctx, key, value, reach)
}

// Values asks both DHTs for the value of key. From each DHT it yields only valid values, and each is better
// than the previous one. It ends when the lookups are complete or ctx ends. It yields nothing if this peer is
// in no DHT, or knows no other peer there.
func (n *Node) Values(ctx context.Context, key string) iter.Seq[[]byte] {
	return untilNodeCloses(n, ctx, func(ctx context.Context) iter.Seq[[]byte] { return n.dht.Values(ctx, key) })
}

// IsInWideDHT reports whether this peer knows a member of the DHT of bootstrap peers and publicly reachable peers.
func (n *Node) IsInWideDHT() bool { return n.dht != nil && n.dht.Dual.WAN.RoutingTable().Size() > 0 }

// WideValues is like Values, but only asks the DHT of bootstrap peers and publicly reachable peers.
func (n *Node) WideValues(ctx context.Context, key string) iter.Seq[[]byte] {
	return untilNodeCloses(n, ctx, func(ctx context.Context) iter.Seq[[]byte] { return n.dht.WideValues(ctx, key) })
}
