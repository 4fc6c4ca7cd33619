package node

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/sec"
	ma "github.com/multiformats/go-multiaddr"
	madns "github.com/multiformats/go-multiaddr-dns"
	"github.com/p2pshare/p2pshare/node/internal/discovery/kademlia"
	"github.com/p2pshare/p2pshare/node/internal/reach/liveness"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/transports"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"golang.org/x/sync/errgroup"
)

// Limits of the time between two dials of one bootstrap peer. This time starts at backoffFirst, because a
// restarted bootstrap peer answers again after a second. It grows up to backoffMax also while other peers are
// connected, because they may be on the local network, or may be the next to fail.
const (
	backoffFirst = 250 * time.Millisecond
	backoffMax   = 30 * time.Second
	// connSettled is how long a connection must last before the time between two dials is reset to
	// backoffFirst. Shorter connections do not count, because a bootstrap peer with too many connections
	// accepts each new one, but soon closes it.
	connSettled = 30 * time.Second
	// dialWait limits one DNS lookup, and the wait for a bootstrap peer's first answer in a DHT. A dial may
	// take twice as long, because the peer may have several addresses.
	dialWait = 5 * time.Second
	// checkEvery is how often the connection to a bootstrap peer is tested, because a peer that has lost its power or
	// its address does not close it. A test takes about 1 ms of processor time, and an idle daemon has 1 ms a second.
	checkEvery = 25 * time.Second
	// enterAgain replaces checkEvery while this peer is alone in the DHTs. It then also asks again whether the
	// bootstrap peer is a DHT server. kad-dht itself would wait two minutes.
	enterAgain = 15 * time.Second
)

type bootstrapperConfig struct {
	Host    host.Host
	Key     crypto.PrivKey
	Peers   []peer.AddrInfo // see Config.Bootstrap
	Checker *liveness.Checker
	Dir     string // the data directory, or ""
	Proxy   *Proxy
	// DialPlain is Config.dialPlain.
	DialPlain dialFunc
	// IDChanged is Config.BootstrapChanged.
	IDChanged func(BootstrapChange)
	// CompareKeys returns a KeyMismatch if a connected peer is in another network.
	CompareKeys func(context.Context, peer.ID) error
	// UntilMove returns a context that ends when this machine moves to another network.
	UntilMove func() context.Context
	// Entered is called when a bootstrap peer that is a known member of a DHT is connected again.
	Entered func()
	// KeepSlot is relayClient.keepSlot.
	KeepSlot func(ctx context.Context, p peer.ID, markTried func()) (wasFull bool)
	// Changed is Node.NextChange.
	Changed func() <-chan struct{}
	Log     *slog.Logger
}

// bootstrapper keeps this peer connected to the bootstrap peers.
type bootstrapper struct {
	bootstrapperConfig
	dht *kademlia.DHT // nil: this peer is in no DHT; set before run

	mu      sync.Mutex
	known   []peer.AddrInfo // guarded by mu: the peers with an ID; the elements are never modified
	untried int             // guarded by mu
	tried   chan struct{}   // closed when each bootstrap peer has been tried once

	resolved map[string]bool   // guarded by mu: see markResolved
	failures map[string]error  // guarded by mu: see recordAttempt
	changes  []BootstrapChange // guarded by mu: see checkID

	resting restingDials

	remembering sync.Mutex // held while BootstrapIDsFile is read and written
}

func newBootstrapper(c bootstrapperConfig) *bootstrapper {
	e := &bootstrapper{bootstrapperConfig: c, untried: len(c.Peers), tried: make(chan struct{}), failures: map[string]error{}}
	if e.untried == 0 {
		close(e.tried)
	}
	// Peers without an ID are added by identifyPeers.
	e.known = slices.DeleteFunc(slices.Clone(c.Peers), func(p peer.AddrInfo) bool { return p.ID == "" })
	return e
}

// knownPeers returns the bootstrap peers whose IDs are known.
func (b *bootstrapper) knownPeers() []peer.AddrInfo {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.known
}

// addrsOf returns the configured addresses of p, or nil if it is no bootstrap peer.
func (b *bootstrapper) addrsOf(p peer.ID) []ma.Multiaddr {
	for _, known := range b.knownPeers() {
		if known.ID == p {
			return known.Addrs
		}
	}
	return nil
}

func (b *bootstrapper) addOrReplacePeer(old peer.ID, p peer.AddrInfo) {
	b.mu.Lock()
	defer b.mu.Unlock()
	is := func(q peer.AddrInfo) bool { return q.ID == old || q.ID == p.ID }
	b.known = append(slices.DeleteFunc(slices.Clone(b.known), is), p)
}

func (b *bootstrapper) markPeerTried() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.untried--
	if b.untried == 0 {
		close(b.tried)
	}
}

// keepBootstrapPeersConnected keeps a connection to each bootstrap peer, in goroutines of g.
func (b *bootstrapper) keepBootstrapPeersConnected(ctx context.Context, g *errgroup.Group) {
	for _, p := range b.Peers {
		g.Go(func() error {
			tried := sync.OnceFunc(b.markPeerTried)
			defer tried()
			if p.ID == "" {
				peers := b.identifyPeers(ctx, p.Addrs, tried)
				if len(peers) == 0 {
					return nil
				}
				b.markResolved(p)
				for _, p := range peers[1:] {
					g.Go(func() error {
						b.keepBootstrapPeerConnected(ctx, p, func() {})
						return nil
					})
				}
				p = peers[0]
			}
			b.keepBootstrapPeerConnected(ctx, p, tried)
			return nil
		})
	}
}

// identifyPeers finds the IDs of the bootstrap peers at addrs, and adds them to the known peers. It tries again until
// it has one, because this program may start before the network is up.
func (b *bootstrapper) identifyPeers(ctx context.Context, addrs []ma.Multiaddr, markTried func()) (peers []peer.AddrInfo) {
	moved := func() <-chan struct{} { return b.UntilMove().Done() }
	for attempt := range retry.Attempts(ctx, retry.Plan{Min: backoffFirst, Max: backoffMax, Jitter: true}, moved) {
		var found []ma.Multiaddr
		for _, a := range addrs {
			answers, err := b.completeAddr(ctx, a)
			if len(answers) == 0 && netaddr.Has(a, ma.P_DNSADDR) {
				b.recordAttempt(a, lookupError("no address"))
			} else {
				b.recordAttempt(a, err)
			}
			if err != nil {
				b.logFailedDial(ctx, attempt.Number == 1, "addr", a, "err", err)
			}
			found = append(found, answers...)
		}
		found = slices.DeleteFunc(found, func(a ma.Multiaddr) bool { return !netaddr.Has(a, ma.P_P2P) })
		if peers, err := peer.AddrInfosFromP2pAddrs(found...); err == nil && len(peers) > 0 {
			for _, p := range peers {
				b.addOrReplacePeer(p.ID, p)
			}
			return peers
		}
		markTried()
	}
	return nil
}

// completeAddr returns the addresses with peer IDs that a stands for. It asks the DNS for a dnsaddr address, and
// otherwise the peer that listens at a.
func (b *bootstrapper) completeAddr(ctx context.Context, a ma.Multiaddr) ([]ma.Multiaddr, error) {
	ctx, cancel := patience.WithTimeout(ctx, dialWait)
	defer cancel()
	if netaddr.Has(a, ma.P_DNSADDR) {
		return madns.DefaultResolver.Resolve(ctx, a)
	}
	p, err := b.identifyOverTCPOrQUIC(ctx, a)
	if err != nil {
		return nil, err
	}
	return peer.AddrInfoToP2pAddrs(&p)
}

// logFailedDial logs the first failure of a series for operators, and the others for debugging.
func (b *bootstrapper) logFailedDial(ctx context.Context, first bool, args ...any) {
	level := slog.LevelDebug
	if first && ctx.Err() == nil {
		level = slog.LevelInfo
	}
	b.Log.Log(ctx, level, "bootstrap peer did not answer", args...)
}

// keepBootstrapPeerConnected keeps a connection to a bootstrap peer until ctx ends. The peer may have got a new key,
// and then has another ID at the same address. In that case, keepBootstrapPeerConnected continues with the new ID. This
// is safe because anyone can join a DHT, and no member is trusted.
func (b *bootstrapper) keepBootstrapPeerConnected(ctx context.Context, p peer.AddrInfo, markTried func()) {
	for range retry.Attempts(ctx, retry.Plan{Min: backoffFirst, Max: backoffMax, Jitter: true}) {
		if p.ID == b.Host.ID() {
			return
		}
		now := b.redialUntilKeyChanges(ctx, p, markTried)
		if now == "" {
			return
		}
		if slices.ContainsFunc(b.Peers, func(set peer.AddrInfo) bool { return set.ID == p.ID }) {
			b.Log.Warn("a bootstrap peer has a new key, which is used from now on: correct the setting", "peer", p.ID, "now", now)
		} else {
			b.Log.Warn("a bootstrap peer has a new key, which is used from now on", "peer", p.ID, "now", now)
		}
		old := p.ID
		p = peer.AddrInfo{ID: now, Addrs: p.Addrs}
		b.addOrReplacePeer(old, p)
	}
}

// redialUntilKeyChanges dials p, and dials again whenever the connection is lost, until ctx ends. If a peer with
// another ID answers at p's address, it returns that ID.
func (b *bootstrapper) redialUntilKeyChanges(ctx context.Context, p peer.AddrInfo, markTried func()) (newID peer.ID) {
	var rest time.Duration // see nextRest
	var place context.Context
	moved := func() <-chan struct{} { // on another network, a dial may succeed
		place = b.UntilMove()
		return place.Done()
	}
	for attempt := range retry.Attempts(ctx, retry.Plan{Min: backoffFirst, Max: backoffMax, Jitter: true}, moved) {
		err := b.dialPeer(ctx, p)
		if other, ok := errors.AsType[sec.ErrPeerIDMismatch](err); ok {
			return other.Actual
		}
		if len(p.Addrs) > 0 {
			b.recordAttempt(p.Addrs[0], err)
		}
		if err == nil {
			b.checkID(p)
			if mismatch := b.CompareKeys(ctx, p.ID); mismatch != nil { // stay connected, because a new key needs a restart
				b.Log.Warn("a bootstrap peer can't be used", "peer", p.ID, "err", mismatch)
			}
		}
		if err != nil {
			if place.Err() == nil { // otherwise a move has cancelled the dial, and the next one follows at once
				markTried()
			}
			b.logFailedDial(ctx, attempt.Number == 1, "peer", p.ID, "err", err)
			continue
		}
		b.Log.Info("connected to bootstrap peer", "peer", p.ID)
		opened := time.Now()
		wasFull := b.useConnUntilLost(ctx, p.ID, markTried)
		if ctx.Err() == nil && b.Host.Network().Connectedness(p.ID) != network.Connected {
			b.Log.Info("lost bootstrap peer", "peer", p.ID)
		}
		if time.Since(opened) > connSettled {
			attempt.Pause = backoffFirst
			attempt.Next = 2 * backoffFirst
		}

		if !wasFull {
			rest = 0
			continue
		}
		rest = nextRest(rest)
		b.rest(ctx, p, rest)
		attempt.Pause = 0
	}
	return ""
}

// useConnUntilLost holds a slot at the connected bootstrap peer p, and sends it this peer's records. It returns when the present
// direct connections to p are closed or dead. Later connections do not count, because p may have restarted in between.
// It reports whether p had no slot for this peer.
func (b *bootstrapper) useConnUntilLost(ctx context.Context, p peer.ID, markTried func()) bool {
	lost := make(chan struct{}, 1)
	watch := &network.NotifyBundle{DisconnectedF: func(_ network.Network, c network.Conn) {
		if c.RemotePeer() == p {
			lifecycle.Signal(lost)
		}
	}}
	b.Host.Network().Notify(watch)
	defer b.Host.Network().StopNotify(watch)
	conns := b.Host.Network().ConnsToPeer(p)
	isInUse := func(c network.Conn) bool { return slices.Contains(conns, c) && !netaddr.Relayed(c.RemoteMultiaddr()) }

	if b.dht.Knows(p) {
		b.Entered() // the DHT itself calls Entered only for new members
	}
	var uses sync.WaitGroup
	var wasFull bool
	ctx, cancel := context.WithCancel(ctx)
	uses.Go(func() { wasFull = b.KeepSlot(ctx, p, markTried) })
	uses.Go(func() { b.dht.Refill(ctx, p, b.Changed) })

	for ctx.Err() == nil && slices.ContainsFunc(b.Host.Network().ConnsToPeer(p), isInUse) {
		wait := checkEvery
		if b.dht != nil && b.dht.CountConnected() == 0 {
			wait = enterAgain
		}
		select {
		case <-ctx.Done():
		case <-lost:
		case <-time.After(wait):
			b.Checker.CloseSilent(ctx, p)
			b.recheckDHTServerIfAlone(p)
		}
	}

	cancel()
	uses.Wait()
	return wasFull
}

// recheckDHTServerIfAlone makes the DHTs ask p again whether it is a DHT server, because the first question or its
// answer may have been lost.
func (b *bootstrapper) recheckDHTServerIfAlone(p peer.ID) {
	if b.dht == nil || b.dht.CountConnected() > 0 {
		return
	}
	known, err := b.Host.EventBus().Emitter(new(event.EvtPeerProtocolsUpdated))
	if err != nil {
		b.Log.Warn("enter the DHT again", "err", err)
		return
	}
	defer known.Close()
	known.Emit(event.EvtPeerProtocolsUpdated{Peer: p})
}

// dialPeer connects to a bootstrap peer. It ignores libp2p's back-off, because the callers have their own. It
// fails when this machine moves to another network.
func (b *bootstrapper) dialPeer(ctx context.Context, p peer.AddrInfo) error {
	ctx, cancel := patience.WithTimeout(network.WithForceDirectDial(ctx, "bootstrap"), 2*dialWait)
	defer cancel()
	defer context.AfterFunc(b.UntilMove(), cancel)()
	transports.ForgetInterfaces(b.Host) // libp2p's list may lack the interface that this dial needs
	return b.Host.Connect(ctx, p)
}

// waitDHT returns true once a member of a DHT is connected, and false if this peer is in no DHT or no
// bootstrap peer answers. ctx bounds the wait.
func (b *bootstrapper) waitDHT(ctx context.Context) (joined bool) {
	if b.dht == nil {
		return false
	}
	b.endRests(ctx)
	if lifecycle.IsClosed(b.dht.Joined()) {
		return true
	}
	select {
	case <-b.dht.Joined():
		return true
	case <-ctx.Done():
		return false
	case <-b.tried:
	}
	connected := slices.DeleteFunc(slices.Clone(b.knownPeers()), func(p peer.AddrInfo) bool {
		return b.Host.Network().Connectedness(p.ID) != network.Connected
	})
	if len(connected) == 0 {
		return b.dht.CountConnected() > 0
	}
	// Wait for a connected bootstrap peer to join the routing table. A DHT server joins it by answering a
	// first question.
	limit := time.Second
	serves := func(p peer.AddrInfo) bool { return netaddr.Supports(b.Host, p.ID, kademlia.Protocols...) }
	if slices.ContainsFunc(connected, serves) {
		limit = dialWait
	}
	ctx, cancel := patience.WithTimeout(ctx, limit)
	defer cancel()
	return chans.Await(ctx, b.dht.Joined()) == nil
}

func (b *bootstrapper) isBootstrapPeer(p peer.ID) bool {
	return slices.ContainsFunc(b.knownPeers(), func(a peer.AddrInfo) bool { return a.ID == p })
}
