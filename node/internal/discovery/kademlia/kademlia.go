// Package kademlia is this peer's membership in p2pshare's two Kademlia DHTs, a wide one among bootstrap peers and
// publicly reachable peers, and one among peers on private addresses. It announces and finds provider records and values.
// It does not connect to bootstrap peers, and it does not know what the keys mean.
//
// Start with DHT in kademlia.go. The peers and addresses that each DHT accepts are in admit.go. Announcements are in provide.go and sweep.go, their repetitions in again.go,
// refill.go and repeats.go, lookups with a limited number of requests in lookup.go, value records in value.go, and keys for
// only some callers in answers.go.
package kademlia

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/namespace"
	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p-kad-dht/dual"
	pb "github.com/libp2p/go-libp2p-kad-dht/pb"
	"github.com/libp2p/go-libp2p-kad-dht/records"
	record "github.com/libp2p/go-libp2p-record"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
	"github.com/p2pshare/p2pshare/node/kit/patience"
)

// ProtocolPrefix is the beginning of both protocol IDs. It is set on each DHT separately, because
// dual.DHTOption(ProtocolPrefix) would drop "/lan" from the ID for the LAN DHT.
const ProtocolPrefix protocol.ID = "/p2pshare"

const (
	protocolWAN = ProtocolPrefix + "/kad/1.0.0"
	protocolLAN = ProtocolPrefix + dual.LanExtension + "/kad/1.0.0"
)

var Protocols = []protocol.ID{protocolWAN, protocolLAN}

// Lifetimes of provider records, as in kad-dht; see valueAge for value records.
const (
	recordAge       = 48 * time.Hour
	providerAddrAge = 24 * time.Hour
)

// lookupRequests is how many requests a lookup sends at the same time. A dial to a peer that has left takes five
// seconds, so with kad-dht's default of ten requests, ten such peers would block the lookup. In return, a lookup
// that ends quickly asks up to 17 peers twice instead of seven.
//
// If lookupRequests is at least k, which is 20, kad-dht also removes members that have left within two refreshes
// of the routing table. With ten requests, it takes five.
const lookupRequests = 20

// ValueValidator checks the DHT value records of one namespace; see go-libp2p-record. Both methods must be
// pure and fast.
type ValueValidator interface {
	// Validate returns an error if value is not valid for key.
	Validate(key string, value []byte) error
	// Select returns the index of the best of several valid values.
	Select(key string, values [][]byte) (int, error)
}

// Role selects the services that a peer runs in the DHTs.
type Role int

const (
	Peer    Role = iota // a server if it is reachable; it keeps its provider records fresh
	Visitor             // a client that announces nothing
	Server              // always a server
)

type Config struct {
	Host host.Host
	Role Role
	Dir  string // the data directory; empty: records are kept in memory
	// ClosedNetwork identifies the closed network whose records are stored; empty: an open one.
	ClosedNetwork string
	// Values validates value records by the first component of their keys. Values with other keys are
	// refused.
	Values map[string]ValueValidator
	// Entries returns the bootstrap peers, which are dialled when a routing table is empty.
	Entries func() []peer.AddrInfo
	// IsEntry reports whether a peer is a bootstrap peer.
	IsEntry func(peer.ID) bool
	// Entered is called when provider records should be announced again, because this peer has joined a DHT,
	// or its routing table has grown.
	Entered func()
	// AddrsThroughSelf returns the addresses at which the peer of a connection can reach another one through this peer's relay. It
	// may be nil.
	AddrsThroughSelf func(from network.Conn, to peer.ID) []ma.Multiaddr
	// IsSimulated is true on a simulated machine, which may run in virtual time.
	IsSimulated bool
	Log         *slog.Logger
}

// DHT is this peer's membership in the two DHTs. The methods for keys and values also work on a nil DHT,
// which finds and announces nothing.
type DHT struct {
	Config
	Dual    *dual.DHT
	records datastore.Batching
	addrs   *addrBook
	sweep   *sweeper      // nil unless Config.Role is Peer
	own     ownKeys       // empty unless Config.Role is Server
	sent    recentDigests // see sendUnlessRepeated
	lookups recentDigests // the servers that its last lookup has found

	provides atomic.Pointer[func(network.Stream, mh.Multihash) bool] // see AnswerLookups

	hasMember atomic.Bool // a peer has entered a routing table
	joinOnce  sync.Once
	joined    chan struct{} // see markJoined
}

// New does not dial. This peer enters a DHT when a member of the DHT connects. ctx is only used until New
// returns.
func New(ctx context.Context, c Config) (_ *DHT, err error) {
	r := &DHT{Config: c, joined: make(chan struct{})}
	r.records, err = r.openOrReplaceStore()
	if err != nil {
		return nil, err
	}

	r.addrs = newAddrBook(namespace.Wrap(r.records, datastore.NewKey("/addrs")))
	if err := r.addrs.loadAndPrune(ctx, r.Host.Peerstore(), time.Now()); err != nil {
		return nil, errors.Join(err, r.records.Close())
	}

	r.Dual, err = r.newDualDHT()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start DHT: %w", err), r.records.Close())
	}
	r.watchRoutingTable(r.Dual.WAN)
	r.watchRoutingTable(r.Dual.LAN)

	if c.Role == Peer {
		r.sweep, err = newSweeper(r)
		if err != nil {
			return nil, errors.Join(err, r.Close(), r.CloseStore())
		}
	}
	return r, nil
}

// newDualDHT configures kad-dht for the public DHT and the LAN DHT.
func (r *DHT) newDualDHT() (*dual.DHT, error) {
	mode := dht.ModeAuto
	switch r.Role {
	case Server:
		mode = dht.ModeServer
	case Visitor:
		mode = dht.ModeClient
	}

	validators := record.NamespacedValidator{}
	for ns, v := range r.Config.Values {
		validators[ns] = &thriftyValidator{ValueValidator: v}
	}

	common := []dht.Option{
		dht.Concurrency(lookupRequests),
		dht.Resiliency(3),
		dht.Validator(validators),
		dht.MaxRecordAge(valueAge),
		dht.ProviderManagerOpts(records.ProvideValidity(recordAge), records.ProviderAddrTTL(providerAddrAge)),
		dht.OnRequestHook(func(ctx context.Context, s network.Stream, request *pb.Message) {
			r.filterAndStoreProviderAddrs(ctx, s, request)
			r.storeOwnRecord(ctx, request)
			r.prepareOwnAnswer(s, request)
			r.addAddrsThroughSelf(s, request)
		}),
		dht.BootstrapPeersFunc(r.Entries),
		// kad-dht would dial the members of an earlier run, although the user may have removed the bootstrap peer since.
		dht.RoutingTablePersistence(0),
	}

	return dual.New(answerHost{directHost{r.Host}},
		dual.DHTOption(common...),
		dual.WanDHTOption(
			dht.ProtocolPrefix(ProtocolPrefix),
			dht.Mode(mode),
			dht.RoutingTableFilter(r.mayEnterWANTable),
			dht.AddressFilter(r.filterWideAddrs),
			dht.RoutingTablePeerDiversityFilter(newDiversityFilter(r.Host)),
			dht.Datastore(namespace.Wrap(r.records, datastore.NewKey("/wan"))),
		),
		dual.LanDHTOption(
			dht.ProtocolPrefix(ProtocolPrefix),
			dht.ProtocolExtension(dual.LanExtension),
			dht.AddressFilter(netaddr.PreferNonLoopback),
			dht.RoutingTableFilter(mayEnterLANTable),
			dht.Datastore(namespace.Wrap(r.records, datastore.NewKey("/lan"))),
		),
	)
}

// watchRoutingTable closes r.joined and calls Config.Entered as peers enter the routing table of d.
func (r *DHT) watchRoutingTable(d *dht.IpfsDHT) {
	table := d.RoutingTable()
	added := table.PeerAdded
	removed := table.PeerRemoved
	var size tableGrowth // needs no lock, because the table calls PeerAdded and PeerRemoved under its own lock

	table.PeerAdded = func(p peer.ID) {
		added(p)
		r.markJoined(p)
		hasGrown := size.countAddedPeer()
		if hasGrown || r.IsEntry(p) {
			r.Entered()
		}
	}
	table.PeerRemoved = func(p peer.ID) {
		removed(p)
		size.countRemovedPeer()
	}
}

// otherTableWait is how long a peer that is in one routing table may take to enter the other one. It needs one more answer.
const otherTableWait = 2 * time.Second

// markJoined closes r.joined when the first peer has entered its routing tables. A bootstrap peer on the local network enters
// both, one after the other. In between, a search or an announcement would miss a DHT.
func (r *DHT) markJoined(p peer.ID) {
	join := func() { r.joinOnce.Do(func() { close(r.joined) }) }
	isFirst := !r.hasMember.Swap(true)
	if isFirst && r.IsEntry(p) && mayEnterLANTable(r.Dual.LAN, p) &&
		netaddr.Supports(r.Host, p, protocolLAN) && netaddr.Supports(r.Host, p, protocolWAN) {
		patience.AfterFunc(otherTableWait, join)
		return
	}
	join()
}

// directHost gives up at once on a server that only a relay reaches, as on an intranet. libp2p would wait for a hole punch, and
// so would the whole lookup.
type directHost struct{ host.Host }

func (h directHost) NewStream(ctx context.Context, p peer.ID, protocols ...protocol.ID) (network.Stream, error) {
	if noDial, _ := network.GetNoDial(ctx); !noDial {
		if err := h.Connect(ctx, peer.AddrInfo{ID: p}); err != nil {
			return nil, err
		}
	}

	if h.Network().Connectedness(p) == network.Limited {
		return nil, network.ErrLimitedConn
	}
	return h.Host.NewStream(ctx, p, protocols...)
}

// filterAndStoreProviderAddrs stores the addresses of a peer that announces itself to this server. It removes very long
// ones from the request, which kad-dht would otherwise keep in memory.
func (r *DHT) filterAndStoreProviderAddrs(ctx context.Context, s network.Stream, request *pb.Message) {
	if request.GetType() != pb.Message_ADD_PROVIDER {
		return
	}

	for _, p := range request.GetProviderPeers() {
		p.Addrs = slices.DeleteFunc(p.Addrs, func(a []byte) bool { return len(a) > addrLenMax })
	}

	for _, p := range pb.PBPeersToPeerInfos(request.GetProviderPeers()) {
		if p.ID != s.Conn().RemotePeer() || len(p.Addrs) == 0 {
			continue // a peer can only announce itself
		}
		if err := r.addrs.putUnlessRecent(ctx, *p, time.Now()); err != nil {
			r.Log.Warn("keep a provider's addresses", "peer", p.ID, "err", err)
		}
		return
	}
}

// throughSelfAge is how long the result of Config.AddrsThroughSelf is kept. Only the answer to one request needs it.
const throughSelfAge = 10 * time.Second

// addAddrsThroughSelf runs before a search for a peer is answered. The peer itself also sends these addresses, but libp2p drops all
// but ten such messages from one network, and never repeats them.
func (r *DHT) addAddrsThroughSelf(s network.Stream, request *pb.Message) {
	if request.GetType() != pb.Message_FIND_NODE || r.AddrsThroughSelf == nil {
		return
	}

	wanted := peer.ID(request.GetKey())
	if addrs := r.AddrsThroughSelf(s.Conn(), wanted); len(addrs) > 0 {
		r.Host.Peerstore().AddAddrs(wanted, addrs, throughSelfAge)
	}
}

// Run refreshes the routing tables, and repeats announcements when many members have changed, until ctx ends.
func (r *DHT) Run(ctx context.Context) error {
	if err := r.Dual.Bootstrap(ctx); err != nil {
		return fmt.Errorf("refresh DHT tables: %w", err)
	}
	return r.reannounceAfterChurn(ctx)
}

func (r *DHT) Close() error {
	var errs []error
	if r.sweep != nil {
		errs = append(errs, r.sweep.close())
	}
	return errors.Join(append(errs, r.Dual.Close())...)
}

// CloseStore must be called after closing the host, because until then kad-dht may still read from the store.
func (r *DHT) CloseStore() error { return r.records.Close() }

// Knows reports whether p is in the routing table of one of the two DHTs.
func (r *DHT) Knows(p peer.ID) bool {
	return r != nil && (r.Dual.WAN.RoutingTable().Find(p) != "" || r.Dual.LAN.RoutingTable().Find(p) != "")
}

// CountConnected returns how many members of the DHTs this peer is connected to.
func (r *DHT) CountConnected() int {
	if r == nil {
		return 0
	}

	members := r.tablePeers()
	maps.DeleteFunc(members, func(p peer.ID, _ bool) bool {
		return r.Host.Network().Connectedness(p) != network.Connected
	})
	return len(members)
}

// tablePeers returns the peers in the two routing tables.
func (r *DHT) tablePeers() map[peer.ID]bool {
	members := map[peer.ID]bool{}
	for _, d := range []*dht.IpfsDHT{r.Dual.WAN, r.Dual.LAN} {
		for _, p := range d.RoutingTable().ListPeers() {
			members[p] = true
		}
	}
	return members
}

// Joined returns a channel that is closed when the first peer enters a routing table.
func (r *DHT) Joined() <-chan struct{} { return r.joined }

// Store returns this peer's DHT records, which the client of the public IPFS DHT also uses.
func (r *DHT) Store() datastore.Batching { return r.records }

// FindPeer asks both DHTs for the addresses of a peer.
func (r *DHT) FindPeer(id peer.ID) lifecycle.Search[peer.AddrInfo] {
	return func(ctx context.Context, found func(peer.AddrInfo)) {
		p, _ := r.Dual.FindPeer(ctx, id) // has no addresses after an error
		found(p)
	}
}

// tableGrowth decides when provider records are announced again because a routing table has grown. For example, a
// peer that was alone must announce its records to the first peers that connect.
type tableGrowth struct{ now, most int }

// countAddedPeer counts another peer, and reports whether to announce the provider records again. It returns true
// for the first, the fourth and the sixteenth peer. Further announcements are not necessary, because only
// twenty peers store a record.
func (g *tableGrowth) countAddedPeer() (reannounce bool) {
	g.now++
	if g.now <= g.most {
		return false
	}
	g.most = g.now
	return g.now == 1 || g.now == 4 || g.now == 16
}

func (g *tableGrowth) countRemovedPeer() {
	g.now = max(g.now-1, 0)
	if g.now == 0 {
		g.most = 0
	}
}
