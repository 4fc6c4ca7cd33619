// Package punch opens direct connections between two peers behind NATs, which have met through a relay. It
// finds out at which addresses other peers see this one. It does not choose relays, and it does not forward
// data.
//
// Start with Puncher in punch.go. In arrange.go, the two peers agree when to dial. In seen.go and ask.go,
// this peer finds its own public addresses. near.go has the ways past a relay at a private address.
package punch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/host/eventbus"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/serving"
	"github.com/p2pshare/p2pshare/node/internal/streams/transports"
	"github.com/p2pshare/p2pshare/node/internal/streams/webrtc"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
	"github.com/p2pshare/p2pshare/node/kit/retry"
)

// # Hole punching
//
// Two peers behind NATs meet through a relay. They exchange the addresses at which other peers see them, and
// then both dial at the same moment. The packets of each side open its own NAT for the packets of the other
// side. The protocol is libp2p's DCUtR (specs, relay/DCUtR.md), and peers with libp2p's own service can take
// part.
//
// libp2p's service is not used here because it can't be controlled. It only starts some time after another
// peer has reported a public address, and only knows addresses for the transport that leads to the relay. It
// spends up to ten seconds on each of three attempts, and does not try again during the same relayed
// connection.
//
// The peer that was dialled through the relay starts the hole punch at once. If it does not, the other peer
// starts one when it needs a direct connection. The dials are in package transports.
//
// A web page can't be dialled. It dials itself, over WebRTC, and this peer only sends some datagrams to it, so
// that its own NAT accepts the packets of the page.

const punchProtocol protocol.ID = "/libp2p/dcutr"

const (
	// punchTries is the number of attempts. Of the hole punches that succeed, 97.6 % do so at the first
	// attempt (arXiv 2510.27500).
	punchTries = 3
	// punchTry limits one attempt. This is enough for TCP to repeat packets that came too early, and for a
	// handshake with the other side of the Earth.
	punchTry = 2500 * time.Millisecond
	// pageTry limits an attempt with a web page, whose connection needs about eight round trips. The datagrams
	// for the NAT are sent every pageStep.
	pageTry  = 5 * time.Second
	pageStep = 250 * time.Millisecond
	// punchPause is the time between attempts that fail at once, for example because a router rejects
	// unexpected packets.
	punchPause = 200 * time.Millisecond
	// punchQuiet is how long this side waits for the other side to start a hole punch.
	punchQuiet = time.Second
	// punchWait limits the wait for a direct connection. Peers of older versions may need three attempts of
	// five seconds.
	punchWait = 16 * time.Second
	// punchAgain is the time between two series of attempts while a relay carries the content. It grows up to
	// punchAgainMax.
	punchAgain    = 10 * time.Second
	punchAgainMax = 2 * time.Minute
	// punchMessageMax is the size of the largest message that the specification allows.
	punchMessageMax = 4 << 10
	// punchAddrsMax is how many addresses are sent and dialled. libp2p dials eight at a time.
	punchAddrsMax = 8
	// punchedMax is the maximum number of peers with a current or recent hole punch.
	punchedMax = 256
)

type Puncher struct {
	host         host.Host
	log          *slog.Logger
	handlers     *serving.Handlers
	movesContent func(network.Conn) bool
	observed     observedAddrs
	pages        *webrtc.Transport // nil: this peer accepts no web pages

	mu    sync.Mutex
	peers map[peer.ID]*attempt // guarded by mu
}

// attempt is the state of hole punching with one peer. Its fields are guarded by Puncher.mu.
type attempt struct {
	cancel context.CancelFunc // ends the attempt in progress; nil: there is none
	own    bool               // this side has started the attempt in progress
	tries  int                // number of completed attempts
	last   time.Time          // when the last attempt ended, or the relayed connection was opened
	change chans.Bell
}

// New returns the Puncher of a host. pages is nil if the host accepts no web pages.
func New(h host.Host, t *transports.Set, pages *webrtc.Transport, s *serving.Handlers, movesContent func(network.Conn) bool, log *slog.Logger) *Puncher {
	x := &Puncher{host: h, log: log, handlers: s, movesContent: movesContent, pages: pages, peers: map[peer.ID]*attempt{}}
	x.observed.init(h, t, s, log)
	return x
}

// IP4 returns the public IPv4 address at which most peers see this peer, or the zero Addr.
func (x *Puncher) IP4() netip.Addr { return x.observed.mostReportedIPv4() }

// KnowsOwnAddr reports whether this peer knows a public address of its own. Otherwise it can only guess one.
func (x *Puncher) KnowsOwnAddr() bool { return len(x.observed.knownAddrs()) > 0 }

// ForgetAddrs forgets the addresses at which relays have seen this peer. Call it when the machine has moved
// to another network.
func (x *Puncher) ForgetAddrs() { x.observed.forgetRelayAnswers() }

// Serve makes this peer answer and start hole punches, until x.handlers.Drain is called.
func (x *Puncher) Serve() error {
	told, err := x.host.EventBus().Subscribe(new(event.EvtPeerIdentificationCompleted), eventbus.BufSize(64), eventbus.Name("addresses as others see them"))
	if err != nil {
		return fmt.Errorf("learn own addresses: %w", err)
	}
	x.handlers.Spawn(func(ctx context.Context) { x.observed.run(ctx, told) })
	x.handlers.Handle(x.host, punchProtocol, serving.HandlerConfig{PerPeer: 2, Total: punchedMax}, x.answerPunch)
	x.host.Network().Notify(&network.NotifyBundle{ConnectedF: func(_ network.Network, c network.Conn) {
		p := c.RemotePeer()
		if !netaddr.Relayed(c.RemoteMultiaddr()) {
			x.updateAttemptAndNotify(p, func(*attempt) {})
			return
		}
		x.withPeerPunchState(p, func(d *attempt) { d.last = time.Now() }) // no effect if there are already punchedMax peers
		if c.Stat().Direction == network.DirInbound {
			x.handlers.Spawn(func(ctx context.Context) {
				if err := x.punchUntilDirect(ctx, p); err != nil {
					x.log.Debug("no hole punched", "peer", p, "err", err)
				}
			})
		}
	}})
	return nil
}

// withPeerPunchState calls fn with the state of the hole punch to p. It creates this state if necessary. It returns
// false if there are already punchedMax peers.
func (x *Puncher) withPeerPunchState(p peer.ID, fn func(*attempt)) (called bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	d := x.peers[p]
	if d == nil {
		if len(x.peers) >= punchedMax {
			x.forgetIdlePeers()
		}
		if len(x.peers) >= punchedMax {
			return false
		}
		d = &attempt{}
		x.peers[p] = d
	}
	fn(d)
	return true
}

func (x *Puncher) updateAttemptAndNotify(p peer.ID, fn func(*attempt)) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if d := x.peers[p]; d != nil {
		fn(d)
		d.change.Ring()
	}
}

// forgetIdlePeers removes peers without recent attempts. The caller holds x.mu.
func (x *Puncher) forgetIdlePeers() {
	maps.DeleteFunc(x.peers, func(_ peer.ID, d *attempt) bool { return d.cancel == nil && time.Since(d.last) > 2*punchWait })
}

var (
	errPunchBusy = errors.New("another hole punch is under way")
	errNoAddress = errors.New("no public address is known at which others see this device")
)

// errPunchRefused is returned when the other side does not take part. It may not know its own address yet, or
// be busy with another attempt. A peer of an older version never takes part: it only starts hole punches
// itself, when it was dialled through a relay.
var errPunchRefused = errors.New("the other side takes no part in a hole punch now")

// punchUntilDirect repeats the hole punch until p is connected directly, or until punchTries attempts have failed.
func (x *Puncher) punchUntilDirect(ctx context.Context, p peer.ID) error {
	for failed, refused := 0, 0; ; {
		if netaddr.ConnectedDirectly(x.host.Network(), p) {
			return nil
		}
		err := x.attemptHolePunch(ctx, p)
		wait := punchPause
		if errors.Is(err, errPunchRefused) {
			refused++
			wait = time.Duration(refused) * punchQuiet / 2
		} else {
			failed++
		}
		if err == nil || ctx.Err() != nil || max(failed, refused) == punchTries {
			return err
		}
		if err := lifecycle.Sleep(ctx, wait); err != nil {
			return err
		}
	}
}

func (x *Puncher) attemptHolePunch(ctx context.Context, p peer.ID) error {
	ctx, done, err := x.claimPunch(ctx, p, true)
	if err != nil {
		return err
	}
	defer done()
	to, half, err := x.exchangeAddrs(ctx, p)
	if err != nil {
		return err
	}
	if err := lifecycle.Sleep(ctx, half); err != nil { // the other side receives SYNC during this time
		return err
	}
	return x.dialAndAwaitConn(ctx, p, to, false)
}

// claimPunch registers a hole punch with p, until the caller calls the returned function done. own is true if this
// peer has started the hole punch. There is only one hole punch with each peer at a time. A new hole punch by p
// replaces the previous one by p, because p has given that one up. If both peers start at the same time, the
// hole punch of the peer with the greater ID counts.
func (x *Puncher) claimPunch(ctx context.Context, p peer.ID, own bool) (punchCtx context.Context, done func(), err error) {
	for {
		var changed <-chan struct{}
		ok := x.withPeerPunchState(p, func(d *attempt) {
			if d.cancel == nil {
				punchCtx, d.cancel = context.WithCancel(ctx)
				d.own = own
				d.change.Ring()
			} else if !own && (!d.own || x.host.ID() < p) {
				d.cancel()
				changed = d.change.Next()
			}
		})
		switch {
		case punchCtx != nil:
			return punchCtx, func() {
				x.updateAttemptAndNotify(p, func(d *attempt) {
					d.cancel()
					d.cancel = nil
					d.last = time.Now()
				})
			}, nil
		case !ok || changed == nil:
			return nil, nil, errPunchBusy
		}
		if err := chans.Await(ctx, changed); err != nil {
			return nil, nil, err
		}
	}
}

// dialAndAwaitConn dials p, and waits for a connection from either side. The parameter client selects the role of this
// side if two simultaneous dials result in one TCP connection.
func (x *Puncher) dialAndAwaitConn(ctx context.Context, p peer.ID, to target, client bool) error {
	defer x.updateAttemptAndNotify(p, func(d *attempt) { d.tries++ })
	limit := punchTry
	if len(to.page) > 0 {
		limit = pageTry
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var err error
	if len(to.page) > 0 {
		var sending sync.WaitGroup
		defer sending.Wait()
		defer cancel()
		sending.Go(func() { x.openNATForPage(ctx, to.page) })
	} else {
		direct := network.WithSimultaneousConnect(network.WithForceDirectDial(ctx, "hole punch"), client, "hole punch")
		err = x.host.Connect(direct, peer.AddrInfo{ID: p, Addrs: to.addrs})
	}
	for {
		var changed <-chan struct{}
		x.withPeerPunchState(p, func(d *attempt) { changed = d.change.Next() })
		if netaddr.ConnectedDirectly(x.host.Network(), p) {
			return nil
		}
		if chans.Await(ctx, changed) != nil {
			return fmt.Errorf("punch a hole to %s: %w", p, cmp.Or(err, ctx.Err()))
		}
	}
}

// openNATForPage makes this peer's NAT accept the packets of a web page, until ctx ends.
func (x *Puncher) openNATForPage(ctx context.Context, page []netip.AddrPort) {
	if x.pages == nil {
		return
	}
	for range retry.Attempts(ctx, retry.Plan{Min: pageStep}) {
		for _, at := range page {
			x.pages.Punch(at)
		}
	}
}

// AwaitDirect waits for a direct connection to p, which is connected through a relay, and starts hole punches
// if necessary. It returns ErrRelayOnly if they fail, or the error of ctx.
func (x *Puncher) AwaitDirect(ctx context.Context, p peer.ID) error {
	late := time.After(punchWait)
	before := -1
	refused := false
	for {
		var (
			busy    bool
			tries   int
			quiet   time.Duration
			changed <-chan struct{}
		)
		if !x.withPeerPunchState(p, func(now *attempt) {
			busy, tries, quiet, changed = now.cancel != nil, now.tries, time.Since(now.last), now.change.Next()
		}) {
			return ErrRelayOnly
		}
		if before < 0 {
			before = tries
		}
		switch {
		case netaddr.ConnectedDirectly(x.host.Network(), p):
			return nil
		case !busy && tries-before >= punchTries:
			return ErrRelayOnly
		case !busy && quiet >= punchQuiet && !refused:
			err := x.attemptHolePunch(ctx, p)
			cannotPunch := errors.Is(err, errNoAddress) || errors.Is(err, errPunchRefused)
			if cannotPunch && x.dialPastNearRelay(ctx, p) {
				return nil
			}
			if errors.Is(err, errNoAddress) {
				return ErrRelayOnly
			}
			if errors.Is(err, errPunchRefused) {
				refused = true
				x.reconnectViaRelayIfIdle(ctx, p)
			}
			continue
		}
		wait := punchWait
		if !busy && !refused {
			wait = punchQuiet - quiet
		}
		select {
		case <-changed:
		case <-time.After(wait):
		case <-late:
			if netaddr.ConnectedDirectly(x.host.Network(), p) {
				return nil
			}
			return ErrRelayOnly
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// KeepTrying repeats hole punches, with growing pauses, until one succeeds or ctx ends. A later attempt may
// succeed because one side has moved to another network, or its router has recovered.
func (x *Puncher) KeepTrying(ctx context.Context, p peer.ID) {
	for range retry.Attempts(ctx, retry.Plan{Min: punchAgain, Max: punchAgainMax}) {
		if x.AwaitDirect(ctx, p) == nil {
			return
		}
	}
}

// reconnectViaRelayIfIdle opens a new relayed connection, because peers of older versions only start a hole punch when
// a relayed connection opens. It keeps a connection that moves content.
func (x *Puncher) reconnectViaRelayIfIdle(ctx context.Context, p peer.ID) {
	for _, c := range x.host.Network().ConnsToPeer(p) {
		if c.Stat().Direction != network.DirOutbound || time.Since(c.Stat().Opened) < punchWait || x.movesContent(c) {
			return // keep the connection, for example because the other side may still start a hole punch over it
		}
		c.Close()
	}
	if err := x.host.Connect(ctx, peer.AddrInfo{ID: p}); err != nil {
		x.log.Debug("relayed connection not opened again", "peer", p, "err", err)
	}
}

// ErrRelayOnly is returned by node.Node.Open when the peer can only be reached through a relay, and the
// protocol must not run over one.
var ErrRelayOnly = errors.New("device is reachable only through a relay")
