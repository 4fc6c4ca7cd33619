// Package neighbors finds peers on the local network, and asks them which keys they provide. Peers announce
// themselves in signed datagrams, and each must echo a nonce before it counts as a neighbor. The protocol is
// described in cli/manual/protocols-discovery.md. Package lan has the sockets and multicast groups. The
// caller opens connections to neighbors.
//
// Start with Network in neighbors.go. The table of neighbors is in table.go, the datagrams are in
// presence.go, and questions for keys are in want.go.
package neighbors

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/discovery/lan"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/membership"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

const (
	// tickEvery is how often the Network checks whether neighbors have left, and whether a flood of datagrams
	// is over.
	tickEvery = time.Second
	// answerGrowth limits answers to unverified senders: they may be three times as long as the question.
	// Longer answers are shortened by leaving out addresses.
	answerGrowth = 3
	// answerAgain is the least time between two answers to one sender. The same hello may arrive several
	// times, over several interfaces and over IPv4 and IPv6.
	answerAgain = 100 * time.Millisecond
	// loopbackEchoMax is how long a multicast may take to return over loopback. It ends before Want repeats its question.
	loopbackEchoMax = 50 * time.Millisecond
)

type Config struct {
	Port    int // UDP; 0: lan.DefaultPort
	Key     crypto.PrivKey
	Alias   string // at most 64 bytes; see CutAlias
	Visitor bool   // this peer asks questions, but never becomes a neighbor itself
	// NetworkKey encrypts all datagrams, unless it is zero.
	NetworkKey membership.Key
	// Listens returns the addresses on which this peer accepts connections.
	Listens func() []ma.Multiaddr
	// Match reports whether this peer provides a key to the asking peer. prefix has the first 8 bytes of the
	// key's digest. Match may be nil. It must be fast and safe for concurrent use.
	Match func(asker peer.ID, from netip.Addr, prefix []byte) bool
	// Machine is nil on the real computer.
	Machine netaddr.Machine
	Log     *slog.Logger
}

// Network is this peer's membership in its local networks. The methods that only read or ask also work on a
// nil Network, which has no neighbors.
type Network struct {
	config   Config
	self     peer.ID
	beacon   *lan.Beacon
	start    time.Time
	boot     int64        // value of start in Unix milliseconds
	count    atomic.Int64 // datagrams sent
	rev      atomic.Int64
	alias    atomic.Pointer[string]
	secret   [sha256.Size]byte
	requests chan presenceType // hellos and announcements to send earlier than planned; dropped if the channel is full
	limits   datagramLimits
	echoes   echoTracker
	twins    twinDetector

	mu       sync.Mutex
	table    *table                 // guarded by mu
	answered map[peerRun]time.Time  // guarded by mu: when unverified senders were last answered
	wants    map[*wantCall]struct{} // guarded by mu
	change   chans.Bell             // guarded by mu: wakes goroutines that wait for a change of the neighbors

	outsiders map[peer.ID]outsider // guarded by mu
	overheard chan peer.ID
}

// peerRun identifies one run of a peer's program and the address from which its datagrams came. It includes the
// address, because an attacker can record the peer's datagrams and send them from another address.
type peerRun struct {
	peer peer.ID
	boot int64
	from netip.Addr
}

// Open opens the sockets. Call it when the peer accepts connections.
func Open(c Config) (*Network, error) {
	self, err := peer.IDFromPrivateKey(c.Key)
	if err != nil {
		return nil, err
	}

	now := time.Now()
	l := &Network{
		config:    c,
		self:      self,
		start:     now,
		boot:      now.UnixMilli(),
		requests:  make(chan presenceType, 8),
		table:     newTable(),
		answered:  map[peerRun]time.Time{},
		wants:     map[*wantCall]struct{}{},
		outsiders: map[peer.ID]outsider{},
		overheard: make(chan peer.ID, foundMax),
	}
	l.alias.Store(&c.Alias)
	l.limits.init()
	rand.Read(l.secret[:]) // it never fails

	l.beacon, err = lan.Open(c.Machine, c.Port, l.listensOn)
	return l, err
}

// Run finds neighbors and announces this peer until ctx ends. Then it sends a goodbye.
func (l *Network) Run(ctx context.Context) error {
	var announcing sync.WaitGroup
	announcing.Go(func() { l.keepAnnouncing(ctx) })
	l.beacon.Run(ctx, l.processReceivedDatagram)
	announcing.Wait()

	if l.isAnnouncing() {
		l.sendPresenceToAll(presence{Type: presenceBye})
	}
	return l.beacon.Close()
}

// SetAlias replaces Config.Alias, and announces it soon. It also works on a nil Network.
func (l *Network) SetAlias(alias string) {
	if l != nil {
		l.alias.Store(&alias)
		l.OffersChanged()
	}
}

func (l *Network) isAnnouncing() bool { return !l.config.Visitor }

// keepAnnouncing sends regular announcements until ctx ends. It begins with hellos, which are answered by peers
// that don't know this peer yet.
func (l *Network) keepAnnouncing(ctx context.Context) {
	plan := newSchedule(l.isAnnouncing(), time.Now())
	next := time.NewTimer(0)
	defer next.Stop()
	tick := time.NewTicker(tickEvery)
	defer tick.Stop()

	for {
		if plan.due.IsZero() {
			next.Stop()
		} else {
			next.Reset(time.Until(plan.due))
		}

		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			l.expireNeighbors(time.Now())
			hasFloodEnded := l.limits.detectFloodEnd(time.Now())
			if hasFloodEnded && l.isAnnouncing() {
				plan.startHellos(time.Now()) // find neighbors that started during a flood of datagrams, when messages of unknown peers were refused
			}
		case <-l.beacon.Changed():
			plan.startHellos(time.Now())
		case p := <-l.requests:
			if p == presenceHello {
				plan.startHellos(time.Now())
			} else {
				plan.announceSoon(time.Now())
			}
		case <-next.C:
			now := time.Now()
			p := presence{Type: plan.takeDuePresence(now)}
			if p.Type == presenceHello {
				p.Ask = l.currentNonce("", now)
			}
			l.sendPresenceToAll(p)
		}
	}
}

// sendPresenceToAll sends p to the groups on every link, with the addresses that are valid on that link. It also
// sends p by unicast to neighbors from which no multicast arrives, because multicasts of this peer may not
// reach them either. If multicast fails even on loopback, the other peers of this machine get a broadcast.
func (l *Network) sendPresenceToAll(p presence) {
	build := func(link lan.Link) []byte { return l.fillAndSignPresence(p, link, lan.DatagramMax) }
	awaitedSince := l.echoes.expectOnLoopback()
	isLoopbackBlocked := time.Since(awaitedSince) > loopbackEchoMax

	err := l.beacon.Multicast(build)
	if isLoopbackBlocked {
		err = errors.Join(err, l.beacon.BroadcastOnLoopback(build))
	}
	if err != nil {
		l.config.Log.Debug("multicast", "type", p.Type, "err", err)
	}

	l.mu.Lock()
	deaf := l.table.addrsNeedingUnicast(time.Now())
	l.mu.Unlock()
	for _, to := range deaf {
		l.sendPresence(p, to, l.beacon.LinkTo(to.Addr()))
	}
}

func (l *Network) sendPresence(p presence, to netip.AddrPort, link lan.Link) {
	data := l.fillAndSignPresence(p, link, lan.DatagramMax)
	if data == nil {
		return
	}
	if err := l.beacon.Send(data, to); err != nil {
		l.config.Log.Debug("send on the local network", "type", p.Type, "to", to, "err", err)
	}
}

// fillAndSignPresence fills in the fields that all datagrams have, with the addresses that are valid on the given
// network interface. It returns the signed datagram, or nil if that fails.
func (l *Network) fillAndSignPresence(p presence, link lan.Link, max int) []byte {
	p.Boot = l.boot
	p.N = l.count.Add(1)
	p.Time = time.Now()
	p.Rev = l.rev.Load()
	if l.isAnnouncing() {
		p.Alias = *l.alias.Load()
		p.Addrs = l.dialableAddrsOnLink(link)
	}

	data, err := p.signDroppingExcessAddrs(l.config.Key, max-l.config.NetworkKey.Overhead())
	if err != nil {
		l.config.Log.Warn("sign a datagram", "err", err)
		return nil
	}
	return l.config.NetworkKey.Seal(data)
}

// processReceivedDatagram verifies a datagram, applies it to the table of neighbors, and answers it if necessary.
func (l *Network) processReceivedDatagram(d lan.Datagram) {
	now := time.Now()
	if d.Own {
		l.echoes.recordOwnMulticast(d)
		return
	}

	l.mu.Lock()
	known := l.table.byIP[d.From.Addr()] > 0
	l.mu.Unlock()
	if !l.limits.admitDatagram(d.From.Addr(), known, now) {
		return
	}

	data, ok := l.config.NetworkKey.Open(d.Data)
	if !ok {
		l.overhear(d, now)
		return
	}
	sender, p, err := verifyAndDecodePresence(data)
	if err != nil {
		return
	}
	if sender == l.self {
		l.warnIfDuplicateIdentity(p, d.From.Addr(), now)
		return
	}

	h := message{
		sender:   sender,
		presence: p,
		from:     d.From,
		link:     d.Link.Name,
		group:    d.Group,
		addrs:    addrsOnArrivalLink(p, d),
		proven:   l.isFreshEcho(p.Echo, sender, now),
		answers:  l.isFreshEcho(p.Echo, "", now),
	}

	l.mu.Lock()
	what := l.table.applyMessage(h, now)
	if what >= effectChanged {
		l.change.Ring()
	}
	l.mu.Unlock()

	if d.Group && len(h.addrs) > 0 {
		l.echoes.recordOtherMulticast(d.Link.Name, now)
	}
	l.logNeighborChange(what, h)
	if what == effectNone || what == effectLeft {
		return
	}

	if p.Type == presenceHave && (h.proven || h.answers) {
		l.deliverAnswer(h, now)
	}
	l.answerDatagram(what, h, d, now)
}

func (l *Network) logNeighborChange(what effect, h message) {
	switch what {
	case effectJoined:
		l.config.Log.Info("neighbor joined", "peer", h.sender, "link", h.link)
	case effectLeft:
		l.config.Log.Info("neighbor left", "peer", h.sender)
	}
}

// answerDatagram replies to a datagram if necessary. The reply to a question has the keys that this peer provides.
// A peer that is not a neighbor yet gets an announcement, and so does a unicast that asks for an echo.
// The reply to an unverified sender also asks for an echo.
func (l *Network) answerDatagram(what effect, h message, d lan.Datagram, now time.Time) {
	unknown := what == effectUnverified
	if !needsAnswer(h, unknown) {
		return
	}

	reply := presence{Type: presenceHere, Echo: computeNonceEcho(h.Ask, h.sender)}
	if h.Type == presenceWant {
		reply.Type = presenceHave
	}

	if !l.isAnnouncing() && reply.Type != presenceHave && len(h.Addrs) == 0 {
		return // neither this peer nor the sender can become a neighbor
	}
	if unknown && !l.allowUnverifiedAnswer(h, now) {
		return
	}

	if h.Type == presenceWant {
		reply.Want = l.providedKeyPrefixes(h)
		if len(reply.Want) == 0 {
			return
		}
	}

	max := lan.DatagramMax
	if unknown {
		max = min(max, answerGrowth*len(d.Data))
		if len(h.Addrs) > 0 {
			reply.Ask = l.currentNonce(h.sender, now)
		}
	}

	data := l.fillAndSignPresence(reply, d.Link, max)
	if data == nil {
		return
	}
	if err := l.beacon.Answer(d, data); err != nil {
		l.config.Log.Debug("answer on the local network", "type", reply.Type, "to", d.From, "err", err)
	}
}

// needsAnswer reports whether a message calls for a reply. unknown is true if its sender is not verified yet.
func needsAnswer(h message, unknown bool) bool {
	asksForEcho := h.Ask != ""
	isUnverifiedAnswer := unknown && h.answers

	switch {
	case h.Type == presenceWant:
		return true
	case h.Type == presenceHave || h.Type == presenceBye:
		isNewProvider := h.Type == presenceHave && isUnverifiedAnswer // verifying it gives the download its name
		return !h.group && (asksForEcho || isNewProvider)
	case h.group:
		areNeighborsAlready := !unknown && len(h.Addrs) > 0
		return !areNeighborsAlready
	default:
		return asksForEcho || isUnverifiedAnswer // such a sender must be verified
	}
}

// allowUnverifiedAnswer limits the answers to unverified senders, because an attacker may forge the source address, and
// another machine would receive the answers.
func (l *Network) allowUnverifiedAnswer(h message, now time.Time) bool {
	if !l.limits.allowUnicastTo(h.from.Addr(), now) {
		return false
	}
	if h.Type == presenceWant || !h.group {
		return true // answerAgain only limits answers to multicast announcements
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	who := peerRun{h.sender, h.Boot, h.from.Addr()}
	if now.Sub(l.answered[who]) < answerAgain {
		return false
	}

	if len(l.answered) >= neighborsMax {
		clear(l.answered)
	}
	l.answered[who] = now
	return true
}

func (l *Network) expireNeighbors(now time.Time) {
	l.mu.Lock()
	gone := l.table.removeExpired(now)
	if len(gone) > 0 {
		l.change.Ring()
	}
	l.mu.Unlock()

	for _, p := range gone {
		l.config.Log.Info("neighbor left", "peer", p)
	}
}

// OffersChanged announces, after a short delay, that this peer provides other keys than before.
func (l *Network) OffersChanged() {
	if l != nil {
		l.rev.Add(1)
		l.scheduleAnnouncement(presenceHere)
	}
}

func (l *Network) scheduleAnnouncement(p presenceType) {
	chans.TrySend(l.requests, p) // if the channel is full, enough requests are waiting
}

// echoTracker remembers on which links this peer has received its own multicasts. If it receives none, it
// probably receives no multicasts of other peers either.
type echoTracker struct {
	mu     sync.Mutex
	heard  map[echoKey]time.Time // guarded by mu
	others map[string]time.Time  // guarded by mu: when a multicast of another peer last arrived on each link

	awaitedSince time.Time // guarded by mu: see expectOnLoopback; zero: the last multicast has returned
}

type echoKey struct {
	link string
	v6   bool
}

// expectOnLoopback must be called before each multicast. It returns since when multicasts have not returned over loopback.
func (e *echoTracker) expectOnLoopback() time.Time {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.awaitedSince.IsZero() {
		e.awaitedSince = time.Now()
	}
	return e.awaitedSince
}

func (e *echoTracker) recordOwnMulticast(d lan.Datagram) {
	if !d.Group {
		return
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	if e.heard == nil {
		e.heard = map[echoKey]time.Time{}
	}
	e.heard[echoKey{d.Link.Name, d.From.Addr().Is6()}] = time.Now()
	if d.Link.Loopback {
		e.awaitedSince = time.Time{}
	}
}

func (e *echoTracker) recordOtherMulticast(link string, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.others == nil {
		e.others = map[string]time.Time{}
	}
	e.others[link] = now
}

func (e *echoTracker) lastOwnMulticast(link string, v6 bool) time.Time {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.heard[echoKey{link, v6}]
}

// LANStatus has the same fields as node.LANStatus, which documents them.
type LANStatus struct {
	Err   error
	Port  int
	Links []LANLink
}

// LANLink has the same fields as node.LANLink, which documents them.
type LANLink struct {
	Name     string
	V6       bool
	Loopback bool
	Addr     netip.Prefix
	Joined   error
	Sent     error
	Echo     time.Time

	NoCarrier bool
}

func (l *Network) Status() LANStatus {
	s := LANStatus{Port: l.beacon.Port()}
	for _, link := range l.beacon.Links() {
		for _, v6 := range []bool{false, true} {
			i := slices.IndexFunc(link.Prefixes, func(p netip.Prefix) bool { return p.Addr().Is6() == v6 })
			if i < 0 {
				continue
			}

			s.Links = append(s.Links, LANLink{
				Name:      link.Name,
				V6:        v6,
				Loopback:  link.Loopback,
				NoCarrier: link.NoCarrier,
				Addr:      link.Prefixes[i],
				Joined:    link.Joined(v6),
				Sent:      l.beacon.SendError(link, v6),
				Echo:      l.echoes.lastOwnMulticast(link.Name, v6),
			})
		}
	}
	return s
}
