package node

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/discovery/mainline"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/limit"
)

// meetings is the state of a Node for BitTorrent's Mainline DHT.
type meetings struct {
	sockets  mainline.Sockets
	isWanted atomic.Bool
	client   atomic.Pointer[mainline.Client] // nil while this peer does not use that DHT
	joined   chans.Bell                      // rings when client is set
	met      chans.Bell                      // see NextMeeting
	missed   chans.Bell                      // see NextFailedMeeting

	mu        sync.Mutex // guards the fields below
	lists     []func(context.Context) []peer.ID
	known     map[peer.ID]time.Time    // since when each known device is listed
	routes    map[peer.ID]NoRouteError // why the last attempt to meet a peer has failed
	mustGuess map[peer.ID]bool         // for the peers whose cards were read last: whether a port may have to be guessed
	searches  map[string]*hostSearch   // by their secrets
}

// MainlineStatus is what the last lookup in the Mainline DHT has shown.
type MainlineStatus struct {
	Tried    bool // a lookup has ended
	Nodes    int  // how many nodes have answered
	IsStrict bool // the NAT of this peer allows no hole punching
}

// UseMainline does for a running peer what Config.Mainline does, until the peer closes.
func (n *Node) UseMainline() {
	n.joining.Lock()
	defer n.joining.Unlock()
	n.meetings.isWanted.Store(true)
	if n.HasMainline() || !n.mayUseMainline() {
		return
	}
	n.meetings.client.Store(mainline.New(mainline.Config{
		Sockets: &n.meetings.sockets, Entries: n.cfg.MainlineNodes, Dir: n.home.Dir(), Moved: n.Moved, Log: n.log,
		Guessing: mainline.Guessing{Spares: &n.meetings.sockets, Adopt: n.transports.AddPath}}))
	n.host.Network().Notify(&network.NotifyBundle{DisconnectedF: n.rememberHole})
	n.meetings.joined.Ring()
}

// SettingAgainstMainline returns the setting that keeps this peer out of the Mainline DHT, or "".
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
	mustGuess := c.CanGuess && c.IsStrict != n.Mainline().IsStrict
	n.meetings.mu.Lock()
	defer n.meetings.mu.Unlock()
	if n.meetings.mustGuess == nil {
		n.meetings.mustGuess = map[peer.ID]bool{}
	}
	limit.MakeRoom(n.meetings.mustGuess, routesMax)
	n.meetings.mustGuess[c.ID] = mustGuess
}

// holeLasts is how long routers keep a hole after its connection has been lost. It differs from the times of libp2p,
// which deletes the addresses that have one of these.
const holeLasts = 90 * time.Second

// rememberHole lets a lost connection with a peer of the Mainline DHT come back. libp2p keeps only the addresses that the
// peer has named, and a peer behind a NAT may not know its outside one.
func (n *Node) rememberHole(_ network.Network, c network.Conn) {
	n.meetings.mu.Lock()
	_, wasMet := n.meetings.mustGuess[c.RemotePeer()]
	n.meetings.mu.Unlock()
	if addr := c.RemoteMultiaddr(); wasMet && netaddr.Has(addr, ma.P_QUIC_V1) && !netaddr.Relayed(addr) {
		n.host.Peerstore().AddAddr(c.RemotePeer(), addr, holeLasts)
	}
}
