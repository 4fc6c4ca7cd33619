package node

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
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

// meetingsConfig has what meetings needs of its peer.
type meetingsConfig struct {
	Host      host.Host
	Key       crypto.PrivKey
	Sockets   *mainline.Sockets // the UDP sockets that the host's QUIC transport shares
	Life      *Lifetime         // ends the searches that outlive their callers
	Listening <-chan struct{}   // closed when the listeners are open

	// Addrs returns the addresses for this peer's card.
	Addrs func() []ma.Multiaddr
	// Dial connects to a peer whose card was read.
	Dial func(context.Context, peer.AddrInfo) error
	// EndDead closes the dead connections to a peer.
	EndDead func(context.Context, peer.ID)
	// IsNeighbor reports whether a peer is on the local network, so that it needs no meeting.
	IsNeighbor func(peer.ID) bool

	Log *slog.Logger
}

// meetings meets known devices and the users of codes in BitTorrent's Mainline DHT. It owns the client of that DHT, the
// searches, and the reasons why meetings have failed. Its methods are safe for concurrent use.
type meetings struct {
	meetingsConfig

	isWanted atomic.Bool
	joining  sync.Mutex                      // held by join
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
	n.meetings.isWanted.Store(true)
	if !n.cfg.hasRealSockets() || n.SettingAgainstMainline() != "" {
		return
	}

	n.meetings.join(mainline.Config{
		Entries:  n.cfg.MainlineNodes,
		Dir:      n.home.Dir(),
		Moved:    n.Moved,
		Guessing: mainline.Guessing{Adopt: n.transports.AddPath},
	})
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

// join creates the client, unless it exists. It adds the sockets and the log to c.
func (m *meetings) join(c mainline.Config) {
	m.joining.Lock()
	defer m.joining.Unlock()
	if m.client.Load() != nil {
		return
	}

	c.Sockets = m.Sockets
	c.Guessing.Spares = m.Sockets
	c.Log = m.Log
	m.client.Store(mainline.New(c))

	m.Host.Network().Notify(&network.NotifyBundle{DisconnectedF: m.rememberHole})
	m.joined.Ring()
}

// awaitClient waits until this peer listens and uses the Mainline DHT. It returns nil if ctx ends first.
func (m *meetings) awaitClient(ctx context.Context) *mainline.Client {
	if joined := m.joined.Next(); m.client.Load() == nil {
		chans.Await(ctx, joined)
	}
	if chans.Await(ctx, m.Listening) != nil || ctx.Err() != nil {
		return nil
	}
	return m.client.Load()
}

func (m *meetings) newMeeting(secret []byte) mainline.Meeting {
	return mainline.Meeting{
		Secret:      secret,
		Self:        m.Host.ID(),
		EagerFor:    codeEagerFor,
		Addrs:       m.Addrs,
		IsConnected: func(p peer.ID) bool { return isConnected(m.Host, p) },
		Reach: func(ctx context.Context, other mainline.Card) {
			m.recordCard(other)
			err := m.Dial(ctx, other.AddrInfo)
			m.Log.Debug("a peer of the Mainline DHT was dialled", "peer", other.ID, "err", err)
		},
	}
}

// recordCard prepares a dial of a peer whose NAT has just opened.
func (m *meetings) recordCard(c mainline.Card) {
	m.Host.Peerstore().AddAddrs(c.ID, c.Addrs, peerstore.TempAddrTTL)
	if s, ok := m.Host.Network().(*swarm.Swarm); ok {
		s.Backoff().Clear(c.ID)
	}

	mustGuess := c.CanGuess && c.IsStrict != m.client.Load().Status().IsStrict
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mustGuess == nil {
		m.mustGuess = map[peer.ID]bool{}
	}
	limit.MakeRoom(m.mustGuess, routesMax)
	m.mustGuess[c.ID] = mustGuess
}

// holeLasts is how long routers keep a hole after its connection has been lost. It differs from the times of libp2p,
// which deletes the addresses that have one of these.
const holeLasts = 90 * time.Second

// rememberHole lets a lost connection with a peer of the Mainline DHT come back. libp2p keeps only the addresses that the
// peer has named, and a peer behind a NAT may not know its outside one.
func (m *meetings) rememberHole(_ network.Network, c network.Conn) {
	m.mu.Lock()
	_, wasMet := m.mustGuess[c.RemotePeer()]
	m.mu.Unlock()

	if addr := c.RemoteMultiaddr(); wasMet && netaddr.Has(addr, ma.P_QUIC_V1) && !netaddr.Relayed(addr) {
		m.Host.Peerstore().AddAddr(c.RemotePeer(), addr, holeLasts)
	}
}
