package node

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/discovery/lan"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/transports"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

// # A machine that moves
//
// A laptop changes from Wi-Fi to a cable, moves to another network, or sleeps. Then its connections look open
// for minutes but are dead, on both sides. So this peer regularly checks whether the machine has moved
// (netaddr.TakeSnapshot). After a move it closes the connections from addresses that the machine no longer has,
// and tests all others (package liveness). It forgets failed dials, because they belong to the previous
// network. It tells waiting callers to try again (Moved), dials the bootstrap peers, and announces its new
// addresses.

// interfacesKept is how long libp2p may use an outdated list of interfaces. libp2p reads the list once a
// minute.
const interfacesKept = time.Minute + 10*time.Second

type moveTracker struct {
	mu   sync.Mutex
	at   time.Time           // guarded by mu: when the machine's addresses last changed
	gone map[netip.Addr]bool // guarded by mu: addresses that the machine has recently lost
	here context.Context     // guarded by mu: ends when the machine moves to another network or wakes up
	move context.CancelFunc  // guarded by mu: cancels the context above
	// unlisted is true if libp2p can't list the interfaces. It is guarded by mu, and set when the host exists.
	unlisted bool
}

func (t *moveTracker) init() { t.here, t.move = context.WithCancel(context.Background()) }

// contextUntilNextMove returns a context that ends when the machine moves to another network.
func (t *moveTracker) contextUntilNextMove() context.Context {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.here
}

// signalMove cancels the current context (see contextUntilNextMove), and replaces it with a new one.
func (t *moveTracker) signalMove() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.move()
	t.init()
}

// nextMove returns a channel that is closed when the machine moves to another network.
func (t *moveTracker) nextMove() <-chan struct{} { return t.contextUntilNextMove().Done() }

// Moved returns a channel that is closed when this machine next moves to another network or wakes up.
// Operations that have failed may then succeed.
func (n *Node) Moved() <-chan struct{} { return n.addrs.moves.nextMove() }

// detectUnlistedInterfaces records whether libp2p can list the interfaces. Call it only when the host exists;
// see replaceStaleAddrs.
func (t *moveTracker) detectUnlistedInterfaces() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unlisted = !netaddr.LibraryListsInterfaces()
}

func (t *moveTracker) recordNetworkChange(m netaddr.Move, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(m.Gone)+len(m.Come) == 0 {
		return
	}
	if t.gone == nil || now.Sub(t.at) > interfacesKept {
		t.gone = map[netip.Addr]bool{}
	}
	t.at = now
	for _, a := range m.Gone {
		t.gone[a] = true
	}
	for _, a := range m.Come {
		delete(t.gone, a)
	}
}

func (n *Node) recoverFromNetworkChanges(ctx context.Context) error {
	if n.cfg.Host != nil { // the host may be on a simulated network, which never changes
		return nil
	}
	var tests sync.WaitGroup
	defer tests.Wait()
	changes := lan.WatchChanges(n.cfg.Machine)
	defer changes.Close()
	changes.Any()
	for before := netaddr.TakeSnapshot(n.cfg.Machine); lifecycle.Sleep(ctx, netaddr.LookEvery) == nil; {
		now := netaddr.Snapshot{At: time.Now(), Addrs: before.Addrs}
		if changes.Any() || before.Addrs == nil {
			now = netaddr.TakeSnapshot(n.cfg.Machine)
		}
		if m := now.Since(before); m.Any() {
			n.log.Info("this machine has moved", "gone", m.Gone, "come", m.Come, "slept", m.Slept)
			n.resetAfterNetworkChange(m)
			tests.Go(func() { n.checker.CheckAllConns(ctx) })
		}
		before = now
	}
	return nil
}

// resetAfterNetworkChange handles a move: it closes connections and forgets failed dials from the previous network, and
// announces the new addresses.
func (n *Node) resetAfterNetworkChange(m netaddr.Move) {
	n.addrs.moves.recordNetworkChange(m, time.Now())
	transports.ForgetInterfaces(n.host)
	if s, ok := n.host.Network().(*swarm.Swarm); ok {
		for _, p := range n.host.Peerstore().PeersWithAddrs() {
			s.Backoff().Clear(p)
		}
	}
	closeConnsFrom(n.host.Network(), m.Gone, n.log)
	n.bulk.CloseOnLostAddrs(m.Gone)
	n.opener.punch.ForgetAddrs()
	n.addrs.updateReachabilityAndAddrs()
	n.Greet()
	n.addrs.moves.signalMove()
}

func closeConnsFrom(on network.Network, gone []netip.Addr, log *slog.Logger) {
	for _, c := range on.Conns() {
		if from, ok := netaddr.IPOf(c.LocalMultiaddr()); ok && slices.Contains(gone, from) && !netaddr.Relayed(c.RemoteMultiaddr()) {
			log.Debug("closing a connection from an address that this machine no longer has", "peer", c.RemotePeer(), "from", from)
			c.Close()
		}
	}
}

// replaceStaleAddrs corrects the addresses that libp2p announces, because libp2p's list of interfaces is up to a
// minute old, or empty on Android. The function interfaces returns the current addresses. That function needs
// the host, which does not exist yet when libp2p first calls replaceStaleAddrs. So it is only called after a
// recent change of the machine's addresses, or if libp2p can't list them.
func (t *moveTracker) replaceStaleAddrs(addrs []ma.Multiaddr, interfaces func() ([]ma.Multiaddr, error)) []ma.Multiaddr {
	t.mu.Lock()
	outdated := t.unlisted || time.Since(t.at) < interfacesKept
	gone := maps.Clone(t.gone)
	t.mu.Unlock()
	if !outdated {
		return addrs
	}
	addrs = slices.DeleteFunc(slices.Clone(addrs), func(a ma.Multiaddr) bool {
		ip, ok := netaddr.IPOf(a)
		return ok && gone[ip] && !netaddr.Relayed(a)
	})
	here, err := interfaces()
	if err != nil {
		return addrs
	}
	for _, a := range here {
		if _, ok := netaddr.IPOf(a); ok && !manet.IsIP6LinkLocal(a) && !ma.Contains(addrs, a) {
			addrs = append(addrs, a)
		}
	}
	return addrs
}
