package punch

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/proto"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/serving"
	"github.com/p2pshare/p2pshare/node/internal/streams/transports"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
)

// observedAddrs finds the addresses at which other peers see this peer's listening ports, behind its NATs.
// Each connected peer reports such an address (libp2p's identify), but only for the transport of its
// connection, TCP or UDP. The NAT uses another port for the other transport. observedAddrs asks a relay for
// that port, over a separate connection (ask.go).
type observedAddrs struct {
	host       host.Host
	log        *slog.Logger
	handlers   *serving.Handlers
	transports *transports.Set

	mu         sync.Mutex
	reported   map[network.Conn]ma.Multiaddr // guarded by mu: the reported address for each open connection
	relayIPs   map[network.Conn]netip.Addr   // guarded by mu: see recordRelayIP
	turnedBack map[network.Conn]bool         // guarded by mu: see recordViewFromInside
	answers    map[int]relayAnswer           // guarded by mu: the relays' answers for ma.P_TCP and ma.P_UDP
	questions  map[int]chan struct{}         // guarded by mu: for each transport about which relays are being asked, a channel that is closed when this has ended
	change     chans.Bell                    // guarded by mu: wakes goroutines that wait for a newly reported address
}

// relayAnswer is the address at which a relay sees this peer's listening port.
type relayAnswer struct {
	addr ma.Multiaddr // nil: no relay has answered
	at   time.Time
}

const (
	// answerAge is how long an answer is used. Some NATs forget a UDP port after 30 s without packets.
	answerAge = 20 * time.Second
	// failureAge is the time before relays are asked again if none has answered. The network then probably
	// blocks the transport.
	failureAge = time.Minute
	// askMax is how long relays are asked about one transport. An answer needs three round trips.
	askMax = time.Second
	// A peer that supports relayProtocol is a relay.
	relayProtocol protocol.ID = proto.ProtoIDv2Hop
)

func (s *observedAddrs) init(h host.Host, t *transports.Set, handlers *serving.Handlers, log *slog.Logger) {
	s.host = h
	s.transports = t
	s.handlers = handlers
	s.log = log
	s.reported = map[network.Conn]ma.Multiaddr{}
	s.relayIPs = map[network.Conn]netip.Addr{}
	s.turnedBack = map[network.Conn]bool{}
	s.answers = map[int]relayAnswer{}
	s.questions = map[int]chan struct{}{}
}

// forgetRelayAnswers drops the relays' answers after this machine has moved to another network, where they are
// not valid.
func (s *observedAddrs) forgetRelayAnswers() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.answers)
}

func (s *observedAddrs) run(ctx context.Context, told event.Subscription) {
	defer told.Close()
	for {
		select {
		case <-ctx.Done():
			return
		case e := <-told.Out():
			if e, ok := e.(event.EvtPeerIdentificationCompleted); ok {
				s.recordObservedAddr(e.Conn, e.ObservedAddr)
				s.recordViewFromInside(e.Conn, e.ObservedAddr)
				s.recordRelayIP(e.Conn, e.ObservedAddr)
				if slices.Contains(e.Protocols, relayProtocol) && netaddr.Punchable(e.Conn.RemoteMultiaddr()) {
					s.handlers.Spawn(s.askForMissingAddrs)
				}
			}
		}
	}
}

// recordObservedAddr stores the address at which the other end of c sees this peer, if it is public and c uses a
// listening port.
func (s *observedAddrs) recordObservedAddr(c network.Conn, at ma.Multiaddr) {
	if at == nil || !netaddr.Punchable(at) || netaddr.Relayed(c.RemoteMultiaddr()) || !s.usesListenPort(c.LocalMultiaddr()) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.reported, func(c network.Conn, _ ma.Multiaddr) bool { return c.IsClosed() })
	if !c.IsClosed() {
		s.reported[c] = at
		s.change.Ring()
	}
}

func (s *observedAddrs) usesListenPort(a ma.Multiaddr) bool {
	return slices.ContainsFunc(s.host.Network().ListenAddresses(), func(l ma.Multiaddr) bool {
		return netaddr.SamePort(a, l)
	})
}

// findPublicAddrs returns at most punchAddrsMax public addresses at which p may reach this peer, possibly only
// after a hole punch. If the address for a transport is unknown, it first asks relays. If no address is known
// at all, it waits up to a second, because a new connection may report one.
func (s *observedAddrs) findPublicAddrs(ctx context.Context, p peer.ID) []ma.Multiaddr {
	waiting, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	for {
		s.mu.Lock()
		heard := s.change.Next()
		s.mu.Unlock()
		s.askForMissingAddrs(ctx)

		addrs := s.knownAddrs()
		if !slices.ContainsFunc(addrs, isIPv4) {
			addrs = append(s.guessAddrs(p), addrs...)
		}
		if len(addrs) > 0 {
			return addrs[:min(len(addrs), punchAddrsMax)]
		}

		if chans.Await(waiting, heard) != nil {
			return nil
		}
	}
}

func (s *observedAddrs) knownAddrs() []ma.Multiaddr {
	addrs := s.publicHostAddrs()
	s.mu.Lock()
	defer s.mu.Unlock()
	votes := map[string]int{}
	var told []ma.Multiaddr
	for c, a := range s.reported {
		if c.IsClosed() {
			continue
		}
		votes[string(a.Bytes())]++
		if votes[string(a.Bytes())] == 1 {
			told = append(told, a)
		}
	}
	for _, a := range s.answers {
		if a.addr != nil && votes[string(a.addr.Bytes())] == 0 {
			told = append(told, a.addr)
		}
	}
	slices.SortFunc(told, func(a, b ma.Multiaddr) int {
		return cmp.Or(votes[string(b.Bytes())]-votes[string(a.Bytes())], a.Compare(b))
	})
	return ma.Unique(append(addrs, told...))
}

// mostReportedIPv4 returns the public IPv4 address that most peers have reported, or the zero Addr if there is none.
func (s *observedAddrs) mostReportedIPv4() (most netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	votes := map[netip.Addr]int{}
	for c, a := range s.reported {
		if ip, ok := netaddr.IPOf(a); ok && ip.Is4() && !c.IsClosed() {
			votes[ip]++
			if votes[ip] > votes[most] {
				most = ip
			}
		}
	}
	return most
}

// publicHostAddrs returns the public addresses of this machine's interfaces, and the router's public addresses if
// the router forwards ports to this machine.
func (s *observedAddrs) publicHostAddrs() []ma.Multiaddr {
	h, ok := s.host.(interface{ AllAddrs() []ma.Multiaddr })
	if !ok {
		return nil
	}
	return slices.DeleteFunc(h.AllAddrs(), func(a ma.Multiaddr) bool { return !netaddr.Punchable(a) })
}

func (s *observedAddrs) askForMissingAddrs(ctx context.Context) {
	var questions sync.WaitGroup
	for _, transport := range []int{ma.P_TCP, ma.P_UDP} {
		if !s.canSkipAskingRelays(transport) {
			questions.Go(func() { s.askRelaysForOwnAddr(ctx, transport) })
		}
	}
	questions.Wait()
}

func (s *observedAddrs) canSkipAskingRelays(transport int) bool {
	of := func(a ma.Multiaddr) bool {
		kind, _ := netaddr.PortOf(a)
		return kind == transport && a[0].Protocol().Code == ma.P_IP4
	}
	if !slices.ContainsFunc(s.host.Network().ListenAddresses(), of) || slices.ContainsFunc(s.publicHostAddrs(), of) {
		return true // this peer does not listen on the transport, or has a direct address for it
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for c, a := range s.reported {
		if of(a) && !c.IsClosed() {
			return true
		}
	}
	a, asked := s.answers[transport]
	if a.addr == nil {
		return asked && time.Since(a.at) < failureAge
	}
	return time.Since(a.at) < answerAge
}

// askRelaysForOwnAddr asks the relays at which address they see this peer, for one transport protocol. If another
// goroutine is already asking, it waits for that goroutine.
func (s *observedAddrs) askRelaysForOwnAddr(ctx context.Context, transport int) {
	ctx, cancel := patience.WithTimeout(ctx, askMax)
	defer cancel()
	s.mu.Lock()
	over, busy := s.questions[transport]
	if !busy {
		over = make(chan struct{})
		s.questions[transport] = over
	}
	s.mu.Unlock()
	if busy {
		chans.Await(ctx, over)
		return
	}
	var answer ma.Multiaddr
	err := errors.New("no relay is connected")
	relays := s.connectedRelays(transport)
	for _, r := range relays {
		answer, err = s.askRelayForOwnAddr(ctx, r, transport)
		if err == nil {
			break
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.questions, transport)
	close(over)
	if err != nil {
		s.log.Debug("no relay tells this peer's address", "transport", ma.ProtocolWithCode(transport).Name, "err", err)
	}
	if len(relays) > 0 {
		s.answers[transport] = relayAnswer{answer, time.Now()}
	}
}

// connectedRelays returns the connected relays. Each address consists of the IP address of the connection and the port
// that the relay announces for the given transport. A relay announces no public address if its router forwards another port to it,
// such as 443. For such a relay, the address has the port that this peer has dialled. These guesses come last.
func (s *observedAddrs) connectedRelays(transport int) []peer.AddrInfo {
	fits := func(a ma.Multiaddr) bool {
		kind, _ := netaddr.PortOf(a)
		return kind == transport && !netaddr.Relayed(a) && netaddr.DialClass(a) != netaddr.ClassOther
	}

	var relays, guessed []peer.AddrInfo
	for _, c := range s.host.Network().Conns() {
		p := c.RemotePeer()
		at := c.RemoteMultiaddr()
		ip, _ := netaddr.IPOf(at)
		mayBeOutside := ip.Is4() && !ip.IsLoopback() && !netaddr.Relayed(at) // also at a private address, which a proxy may have made up
		if !mayBeOutside || !netaddr.Supports(s.host, p, relayProtocol) {
			continue
		}

		announced := s.host.Peerstore().Addrs(p)
		if i := slices.IndexFunc(announced, fits); i >= 0 {
			relays = append(relays, peer.AddrInfo{ID: p, Addrs: []ma.Multiaddr{netaddr.WithIP(announced[i], ip)}})
		} else if c.Stat().Direction == network.DirOutbound {
			guessed = append(guessed, peer.AddrInfo{ID: p, Addrs: []ma.Multiaddr{netaddr.WithTransport(at, transport)}})
		}
	}
	return append(relays, guessed...)
}
