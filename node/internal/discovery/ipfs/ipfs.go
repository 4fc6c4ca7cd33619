// Package ipfs is a client of the public IPFS DHT, in which peers find each other even if they use different
// bootstrap peers. It announces and finds providers under hashed keys, and finds relays. It is never a
// server: it stores no records and answers no requests.
//
// Start with Client in ipfs.go. Announcements are in provide.go, lookups and relays are in find.go, and the
// peers that are remembered for the next start are in met.go.
package ipfs

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/namespace"
	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/internal/discovery/kademlia"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"golang.org/x/sync/errgroup"
)

// The public IPFS DHT has about ten thousand servers, and most of them are also relays.
//
// Keys are hashed again with a prefix of p2pshare. Otherwise IPFS programs that search for the same content
// would find this peer, although they can't download from it.

// Protocol is the protocol of the public IPFS DHT's servers.
const Protocol protocol.ID = "/ipfs/kad/1.0.0"

const (
	// tableEnough is how many known peers are enough to start lookups. A single one may be slow.
	tableEnough = 3
	// gatherMax is how long lookups wait for more peers after the first one is known. They begin earlier if
	// tableEnough peers are known.
	gatherMax = 300 * time.Millisecond
	// metFirst is how long this peer dials only the DHT servers saved in the previous run. If too few of them
	// answer in this time, it also dials the DHT's bootstrap peers. This reduces the load of the bootstrap
	// peers, which all programs of the IPFS network use.
	metFirst = time.Second
	// dialWait is the maximum time until a peer that has answered is in the routing table. An attempt to
	// enter the DHT takes at most twice as long.
	dialWait = 5 * time.Second
	// backoffMin and backoffMax limit the time between two attempts to enter the DHT.
	backoffMin = 250 * time.Millisecond
	backoffMax = 30 * time.Second
	// refreshEvery is how often the routing table is refreshed. Servers do it every ten minutes, but a client
	// only uses its table to start lookups.
	refreshEvery = time.Hour
)

type Config struct {
	Host  host.Host
	Store datastore.Batching // stores the announced keys; the caller closes this store
	Dir   string             // the data directory; empty: no peers are remembered for the next start
	// Entries are the peers through which the DHT is entered. Nil: those in entries.go.
	Entries []peer.AddrInfo
	Visitor bool // this peer only runs lookups, and announces nothing
	Public  bool // this peer can always be dialled
	Relay   bool // this peer carries content for other peers, and announces itself under RelayKey
	// Dial connects to a bootstrap peer of the DHT, regardless of earlier failures.
	Dial func(context.Context, peer.AddrInfo) error
	// Moved returns a channel that is closed when this machine has moved to another network.
	Moved func() <-chan struct{}
	// Reachable reports whether a test has shown that other peers can dial this one without a relay.
	Reachable func() bool
	Log       *slog.Logger
}

// Client is this peer's client of the public IPFS DHT. The methods for keys also work on a nil Client, which
// finds and announces nothing.
type Client struct {
	Config
	dht       *dht.IpfsDHT
	private   bool // this is not the public DHT: its bootstrap peers have private addresses
	builtIn   bool // the user has named no bootstrap peers
	announcer *announcer

	added   chan struct{} // signals that the routing table has a new peer; capacity 1
	entered chan struct{} // closed when lookups can begin
	tried   chan struct{} // closed when the DHT's bootstrap peers were dialled once, and those that answered are in the routing table
}

// New creates a client. It dials no peer before Run.
func New(c Config) (_ *Client, err error) {
	p := &Client{Config: c, added: make(chan struct{}, 1), entered: make(chan struct{}), tried: make(chan struct{})}
	private := func(e peer.AddrInfo) bool { return slices.ContainsFunc(e.Addrs, netaddr.IsPrivate) }
	p.private = slices.ContainsFunc(c.Entries, private)
	// Do not set EnableOptimisticProvide. With it, an announcement that reaches no peer never ends in kad-dht
	// 0.42.2, for example when the machine is offline.
	opts := []dht.Option{
		dht.ProtocolPrefix("/ipfs"),
		dht.Mode(dht.ModeClient),
		dht.Datastore(namespace.Wrap(c.Store, datastore.NewKey("/ipfs"))),
		dht.AddressFilter(p.allowedAddrs),
		dht.RoutingTableRefreshPeriod(refreshEvery),
		dht.RoutingTablePersistence(0), // unlike met.go, it would dial before Run, and mix up public and private networks
	}
	if c.Visitor {
		opts = append(opts, dht.DisableAutoRefresh())
	}
	if !p.private {
		opts = append(opts, dht.QueryFilter(dht.PublicQueryFilter), dht.RoutingTableFilter(dht.PublicRoutingTableFilter))
	}
	p.builtIn = len(c.Entries) == 0
	if p.builtIn {
		p.Entries = builtInEntries()
		// Prevent the owner of one network from filling the routing table. A DHT that the user has configured
		// needs no such filter, and all its peers may be on one network.
		opts = append(opts, dht.RoutingTablePeerDiversityFilter(dht.NewRTPeerDiversityFilter(c.Host, 2, 3)))
	}
	p.dht, err = dht.New(c.Host, opts...)
	if err != nil {
		return nil, fmt.Errorf("start client of the IPFS DHT: %w", err)
	}
	table := p.dht.RoutingTable()
	added := table.PeerAdded
	table.PeerAdded = func(q peer.ID) {
		added(q)
		lifecycle.Signal(p.added)
	}
	if !c.Visitor {
		p.announcer, err = newAnnouncer(p)
		if err != nil {
			return nil, errors.Join(err, p.dht.Close())
		}
	}
	return p, nil
}

func (p *Client) Close() error {
	var err error
	if p.announcer != nil {
		err = p.announcer.close()
	}
	return errors.Join(err, p.dht.Close())
}

// allowedAddrs returns the addresses that are valid in this DHT. In the public IPFS DHT, only public IP addresses
// are valid, so that strangers can't make this peer dial machines on its own network.
func (p *Client) allowedAddrs(addrs []ma.Multiaddr) []ma.Multiaddr {
	return ma.FilterAddrs(addrs, func(a ma.Multiaddr) bool {
		ip, ok := netaddr.IPOf(a)
		return ok && (p.private || netaddr.IsPublic(ip))
	})
}

// Key returns the multihash under which a key of p2pshare is announced in the public DHT.
func Key(key mh.Multihash) mh.Multihash {
	return sha256Multihash(append([]byte("p2pshare/public/1\x00"), key...))
}

func sha256Multihash(data []byte) mh.Multihash {
	sum := sha256.Sum256(data)
	hashed, err := mh.Encode(sum[:], mh.SHA2_256)
	if err != nil { // impossible: the code and the length are valid
		panic(err)
	}
	return hashed
}

// Run enters the DHT, and stays in it until ctx ends.
func (p *Client) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, task := range []func(context.Context){p.keepRejoiningDHT, p.signalWhenJoined, p.keepTrimmingConns, p.keepSavingPeers} {
		g.Go(func() error {
			task(ctx)
			return nil
		})
	}
	if p.announcer != nil {
		g.Go(func() error { return p.announcer.run(ctx) })
	}
	return g.Wait()
}

// signalWhenJoined waits until lookups can begin, and then closes p.entered.
func (p *Client) signalWhenJoined(ctx context.Context) {
	var late <-chan time.Time
	for p.dht.RoutingTable().Size() < tableEnough {
		select {
		case <-p.added:
			if late == nil {
				late = time.After(gatherMax)
			}
			continue
		case <-late:
		case <-ctx.Done():
			return
		}
		break
	}
	p.Log.Info("entered the IPFS DHT", "peers", p.dht.RoutingTable().Size())
	close(p.entered)
}

// keepRejoiningDHT dials the saved peers of the program's previous run and the DHT's bootstrap peers whenever the
// routing table has too few peers.
func (p *Client) keepRejoiningDHT(ctx context.Context) {
	tried := sync.OnceFunc(func() { close(p.tried) })
	for attempt := range retry.Attempts(ctx, retry.Plan{Min: backoffMin, Max: backoffMax, Jitter: true}, p.Moved) {
		if p.dht.RoutingTable().Size() < tableEnough {
			p.joinDHT(ctx)
		} else {
			attempt.Pause = backoffMax
			attempt.Next = backoffMax
		}
		tried()
	}
}

// joinDHT dials the peers that were remembered from the last run, and then the built-in bootstrap peers if
// necessary. It always dials bootstrap peers that the user has named, because the remembered peers may not know
// them. It returns when the peers that answer are in the routing table.
func (p *Client) joinDHT(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*dialWait)
	defer cancel()
	entered := p.entered
	if lifecycle.IsClosed(entered) {
		entered = nil // the DHT was entered earlier, and a closed channel would end the selects below at once
	}
	var dials sync.WaitGroup
	var answered atomic.Bool
	dial := func(peers []peer.AddrInfo) {
		for _, q := range peers {
			dials.Go(func() {
				if err := p.Dial(ctx, q); err != nil {
					p.Log.Debug("peer of the IPFS DHT did not answer", "peer", q.ID, "err", err)
					return
				}
				answered.Store(true)
			})
		}
	}
	met := p.loadSavedPeers()
	dial(met)
	if p.builtIn && len(met) > 0 {
		select {
		case <-time.After(metFirst):
		case <-entered:
		case <-ctx.Done():
		}
	}
	if !p.builtIn || p.dht.RoutingTable().Size() < tableEnough {
		dial(p.Entries)
	}
	ended := make(chan struct{})
	go func() { // this goroutine ends with the dials, and the dials end with ctx
		dials.Wait()
		close(ended)
	}()
	select {
	case <-entered:
		if p.builtIn { // slower peers are not needed
			cancel()
		}
		<-ended
		return
	case <-ended:
	}
	if !answered.Load() {
		return
	}
	select { // wait until the peers that answered are in the routing table
	case <-entered:
	case <-time.After(dialWait):
	case <-ctx.Done():
	}
}

// Wait returns true when lookups can begin. It returns false if the DHT's bootstrap peers were dialled
// without success, or if ctx has ended. Lookups may still be possible later.
func (p *Client) Wait(ctx context.Context) bool {
	select {
	case <-p.entered:
	case <-p.tried:
	case <-ctx.Done():
	}
	return lifecycle.IsClosed(p.entered)
}

// Tried returns a channel that is closed when the DHT's bootstrap peers have been dialled once.
func (p *Client) Tried() <-chan struct{} { return p.tried }

// Entered returns a channel that is closed once lookups can begin.
func (p *Client) Entered() <-chan struct{} { return p.entered }

// PeerCount returns how many servers of the DHT this peer is connected to.
func (p *Client) PeerCount() int {
	if p == nil {
		return 0
	}
	return len(p.connectedDHTServers())
}

func (p *Client) connectedDHTServers() []peer.ID {
	return slices.DeleteFunc(p.Host.Network().Peers(), func(q peer.ID) bool {
		return p.Host.Network().Connectedness(q) != network.Connected || !netaddr.Supports(p.Host, q, Protocol)
	})
}

const (
	// connsMax is how many connections to other programs of the IPFS network stay open. Each lookup opens
	// some dozens. Home routers and the NATs of mobile networks fail with thousands of connections, and then
	// the whole home network is offline.
	connsMax = 96
	// connsEvery is how often connections are counted. connYoung is the age at which a connection may be
	// closed, because a lookup may still use a younger one.
	connsEvery = 5 * time.Second
	connYoung  = 5 * time.Second
)

// keepTrimmingConns closes the oldest connections to other programs of the IPFS network when there are too many.
func (p *Client) keepTrimmingConns(ctx context.Context) {
	for lifecycle.Sleep(ctx, connsEvery) == nil {
		for _, c := range p.surplusConns(time.Now(), connsMax) {
			c.Close()
		}
	}
}

// surplusConns selects connections to close, the oldest first, so that no more than the given number of
// connections to other programs of the IPFS network remain. It never returns protected connections, which
// lead to relays and to members of the first buckets of the routing table.
func (p *Client) surplusConns(now time.Time, atMost int) []network.Conn {
	var strange []network.Conn
	for _, c := range p.Host.Network().Conns() {
		protocols, err := p.Host.Peerstore().GetProtocols(c.RemotePeer())
		ours := slices.ContainsFunc(protocols, func(id protocol.ID) bool { return strings.HasPrefix(string(id), string(kademlia.ProtocolPrefix)) })
		if err == nil && len(protocols) > 0 && !ours {
			strange = append(strange, c)
		}
	}
	many := len(strange) - atMost
	if many <= 0 {
		return nil
	}
	strange = slices.DeleteFunc(strange, func(c network.Conn) bool {
		return now.Sub(c.Stat().Opened) < connYoung || p.Host.ConnManager().IsProtected(c.RemotePeer(), "")
	})
	slices.SortFunc(strange, func(a, b network.Conn) int { return a.Stat().Opened.Compare(b.Stat().Opened) })
	return strange[:min(many, len(strange))]
}

// RelayPatience is how long a peer without bootstrap peers waits for several relays to choose from.
const RelayPatience = 3 * time.Second

// RelayKey identifies relays that carry content. They announce themselves in the public IPFS DHT under a
// second key, which the function Key derives from this one.
func RelayKey() mh.Multihash { return sha256Multihash([]byte("p2pshare/relay/1")) }
