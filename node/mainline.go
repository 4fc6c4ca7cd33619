package node

import (
	"context"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/node/internal/mainline"
	"github.com/p2pshare/p2pshare/node/limit"
)

// meetings is the state of a Node for BitTorrent's Mainline DHT.
type meetings struct {
	sockets  mainline.Sockets
	isWanted atomic.Bool
	client   atomic.Pointer[mainline.Client] // nil while this peer does not use that DHT
	joined   chans.Bell                      // rings when client is set
	met      chans.Bell                      // see NextMeeting

	mu     sync.Mutex // guards the fields below
	lists  []func(context.Context) []peer.ID
	known  map[peer.ID]time.Time    // since when each known device is listed
	routes map[peer.ID]NoRouteError // why a dial may fail, for the peers whose cards were read last
}

const routesMax = 256

// MainlineStatus is what the last lookup in the Mainline DHT has shown.
type MainlineStatus struct {
	Tried    bool // a lookup has ended
	Nodes    int  // how many nodes have answered
	IsStrict bool // the NAT of this peer allows no hole punching
}

// NoRouteError reports that a peer was found in the Mainline DHT, and that a strict NAT prevents a connection.
type NoRouteError struct {
	IsStrictHere, IsStrictThere bool
	Err                         error // of the dial
}

func (e *NoRouteError) Error() string {
	return "the other device was found, but " + e.describeObstacle()
}

// DescribeAbsence returns a text and its key for a known device. That may also be off, because its card stays in the DHT for hours.
func (e *NoRouteError) DescribeAbsence() (text, key string) {
	text = "it is off, or " + e.describeObstacle()
	if e.IsStrictHere {
		return text, "network.off_or_strict_here"
	}
	return text, "network.off_or_strict_there"
}

func (e *NoRouteError) describeObstacle() string {
	whose := "both networks are"
	if !e.IsStrictHere {
		whose = "its network is"
	} else if !e.IsStrictThere {
		whose = "your network is"
	}
	return whose + " too strict for a direct connection: a relay is needed"
}

func (e *NoRouteError) Unwrap() error { return e.Err }

// UseMainline does for a running peer what Config.Mainline does, until the peer closes.
func (n *Node) UseMainline() {
	n.joining.Lock()
	defer n.joining.Unlock()
	n.meetings.isWanted.Store(true)
	if n.HasMainline() || !n.mayUseMainline() {
		return
	}
	n.meetings.client.Store(mainline.New(mainline.Config{
		Sockets: &n.meetings.sockets, Entries: n.cfg.MainlineNodes, Dir: n.home.Dir(), Moved: n.Moved, Log: n.log}))
	n.meetings.joined.Ring()
}

// SettingAgainstMainline returns the setting that keeps this peer out of the Mainline DHT, or "".
//
// It is for p2pshare itself, and may change.
func (n *Node) SettingAgainstMainline() string {
	isPrivate := func(p peer.AddrInfo) bool { return !slices.ContainsFunc(p.Addrs, manet.IsPublicAddr) }
	switch {
	case n.InClosedNetwork():
		return "network_key"
	case n.cfg.Proxy != nil:
		return "proxy"
	case n.dht == nil:
		return "no_dht"
	case slices.ContainsFunc(n.cfg.IPFSPeers, isPrivate) && len(n.cfg.MainlineNodes) == 0:
		return "ipfs_peer"
	}
	return ""
}

func (n *Node) mayUseMainline() bool {
	return n.cfg.hasRealSockets() && n.SettingAgainstMainline() == ""
}

// WantsMainline reports whether this peer was told to use the Mainline DHT. Its other settings may prevent that.
//
// It is for p2pshare itself, and may change.
func (n *Node) WantsMainline() bool { return n.meetings.isWanted.Load() }

// HasMainline reports whether this peer uses the Mainline DHT.
func (n *Node) HasMainline() bool { return n.meetings.client.Load() != nil }

// Mainline returns the zero value if this peer does not use the Mainline DHT.
func (n *Node) Mainline() MainlineStatus { return MainlineStatus(n.meetings.client.Load().Status()) }

// AwaitMainline is like Mainline, but first waits for the end of the first lookup, or of ctx.
func (n *Node) AwaitMainline(ctx context.Context) MainlineStatus {
	return MainlineStatus(n.meetings.client.Load().AwaitStatus(ctx))
}

// TestMainline finds out whether the nodes of the last lookup still answer, and corrects the result of Mainline.
//
// It is for p2pshare itself, and may change.
func (n *Node) TestMainline(ctx context.Context) { n.meetings.client.Load().Test(ctx) }

// awaitMainlineClient waits until this peer listens and uses the Mainline DHT. It returns nil if ctx ends first.
func (n *Node) awaitMainlineClient(ctx context.Context) *mainline.Client {
	if joined := n.meetings.joined.Next(); !n.HasMainline() {
		chans.Await(ctx, joined)
	}
	if chans.Await(ctx, n.Listening()) != nil || ctx.Err() != nil {
		return nil
	}
	return n.meetings.client.Load()
}

// codeEagerFor is the usual lifetime of a code. The board of an older one is read less often.
const codeEagerFor = time.Hour

// HostInMainline dials each peer that calls FindInMainline with one of the secrets, until ctx ends. It calls secrets once
// this peer uses the Mainline DHT, which may be never.
//
// It is for p2pshare itself, and may change.
func (n *Node) HostInMainline(ctx context.Context, secrets func() [][]byte) {
	ctx, cancel := n.life.Within(ctx)
	defer cancel()
	client := n.awaitMainlineClient(ctx)
	if client == nil {
		return
	}
	var hosting sync.WaitGroup
	defer hosting.Wait()
	for _, secret := range secrets() {
		m := n.newMeeting(secret)
		m.IsHost = true
		hosting.Go(func() { client.Meet(ctx, m) })
	}
}

// FindInMainline yields the peer that calls HostInMainline, when that has connected or should be dialled. It searches
// until ctx ends, and may yield a peer several times. It calls secret once this peer uses the Mainline DHT.
//
// It is for p2pshare itself, and may change.
func (n *Node) FindInMainline(ctx context.Context, secret func() []byte) iter.Seq[peer.AddrInfo] {
	return runSearches(n, ctx, func(ctx context.Context, found func(peer.AddrInfo)) {
		if client := n.awaitMainlineClient(ctx); client != nil {
			m := n.newMeeting(secret())
			m.Reach = func(_ context.Context, host mainline.Card) {
				n.recordCard(host)
				found(host.AddrInfo)
			}
			client.Meet(ctx, m)
		}
	})
}

func (n *Node) newMeeting(secret []byte) mainline.Meeting {
	return mainline.Meeting{Secret: secret, Self: n.ID(), EagerFor: codeEagerFor, Addrs: n.cardAddrs, IsConnected: n.Connected,
		Reach: func(ctx context.Context, other mainline.Card) {
			n.recordCard(other)
			err := n.Dial(ctx, other.AddrInfo)
			n.log.Debug("a peer of the Mainline DHT was dialled", "peer", other.ID, "err", err)
		}}
}

// recordCard prepares a dial of a peer whose NAT has just opened.
func (n *Node) recordCard(c mainline.Card) {
	n.host.Peerstore().AddAddrs(c.ID, c.Addrs, peerstore.TempAddrTTL)
	if s, ok := n.host.Network().(*swarm.Swarm); ok {
		s.Backoff().Clear(c.ID)
	}
	n.meetings.mu.Lock()
	defer n.meetings.mu.Unlock()
	if n.meetings.routes == nil {
		n.meetings.routes = map[peer.ID]NoRouteError{}
	}
	limit.MakeRoom(n.meetings.routes, routesMax)
	n.meetings.routes[c.ID] = NoRouteError{IsStrictHere: n.Mainline().IsStrict, IsStrictThere: c.IsStrict}
}

// explainDial returns the result of a dial, as a *NoRouteError if a strict NAT is the likely cause.
func (m *meetings) explainDial(p peer.ID, err error) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil {
		delete(m.routes, p) // there is a way, so a later failure has another cause
	}
	if route := m.routes[p]; route.IsStrictHere || route.IsStrictThere {
		route.Err = err
		return &route
	}
	return err
}
