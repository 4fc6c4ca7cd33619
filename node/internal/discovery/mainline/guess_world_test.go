package mainline

import (
	"context"
	"encoding/binary"
	"hash/crc32"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

// natWorld is a world whose homes are behind model routers, and whose nodes also know get_peers and announce_peer. One
// further hop lies between two homes. world.mu guards the fields of this type, and of its sites and routers.
type natWorld struct {
	*world
	sites     map[netip.Addr]*site
	announced map[string][]any       // by node and info hash
	lies      map[string][]any       // by node: the peers that it names for every info hash
	probes    map[netip.Addr][]stamp // by destination
}

type stamp struct {
	at   time.Time
	size int
}

func newNATWorld(t *testing.T) *natWorld {
	w := &natWorld{world: newWorld(t), sites: map[netip.Addr]*site{}, announced: map[string][]any{},
		lies: map[string][]any{}, probes: map[netip.Addr][]stamp{}}
	for i, n := range w.nodes {
		id := []byte(n.id)
		masked := binary.BigEndian.Uint32(n.addr.Addr().AsSlice())&0x030f3fff | uint32(id[idLen-1])<<29
		binary.BigEndian.PutUint32(id, crc32.Checksum(binary.BigEndian.AppendUint32(nil, masked), crc32.MakeTable(crc32.Castagnoli)))
		w.nodes[i].id = string(id)
	}
	return w
}

func (w *natWorld) listProbesExceptTo(s *site) (all []stamp) {
	for to, probes := range w.probes {
		if to != s.outside.Addr() {
			all = append(all, probes...)
		}
	}
	slices.SortFunc(all, func(a, b stamp) int { return a.at.Compare(b.at) })
	return all
}

// router translates ports as Linux does.
type router struct {
	isStrict      bool
	tracksUnasked bool

	flows   map[flow]*entry // by the outside port
	leaving map[flow]*entry // by the inside port
}

type flow struct {
	port   uint16
	remote netip.AddrPort
}

type entry struct {
	inside, outside uint16 // inside is 0 for a packet that nobody has asked for
	used            time.Time
}

const routerKeeps = 30 * time.Second

func (e *entry) isAlive() bool { return e != nil && time.Since(e.used) < routerKeeps }

func (r *router) leave(port uint16, to netip.AddrPort) uint16 {
	e := r.leaving[flow{port, to}]
	if !e.isAlive() {
		e = &entry{inside: port, outside: port}
		for isFirst := r.isStrict; isFirst || r.flows[flow{e.outside, to}].isAlive(); isFirst = false {
			e.outside = uint16(portMin + rand.N(1<<16-portMin))
		}
		r.leaving[flow{port, to}] = e
		r.flows[flow{e.outside, to}] = e
	}
	e.used = time.Now()
	return e.outside
}

// enter returns 0 if the packet is dropped.
func (r *router) enter(port uint16, from netip.AddrPort) uint16 {
	if e := r.flows[flow{port, from}]; e.isAlive() {
		e.used = time.Now()
		return e.inside
	}
	if r.tracksUnasked {
		r.flows[flow{port, from}] = &entry{outside: port, used: time.Now()}
	}
	return 0
}

// site is a peer behind routers. No ordinary dial succeeds there.
type site struct {
	*home
	net     *natWorld
	routers []*router  // the innermost first
	isDeaf  bool       // no packet reaches its spare sockets
	claims  netip.Addr // if valid, the address that this peer writes on its card

	spares      map[uint16]*spare
	lastPort    uint16
	adopted     map[netip.AddrPort]*spare
	connected   map[peer.ID]bool
	queries     map[string]int
	failures    []time.Time
	mayHaveLeft bool // by the last failure
}

const (
	quicPort = 4001
	usualTTL = 64
	oneWay   = 40 * time.Millisecond
)

func (w *natWorld) addSite(routers ...router) *site {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &site{home: w.addHome(1+len(w.sites), ""), net: w, lastPort: 10000, spares: map[uint16]*spare{},
		adopted: map[netip.AddrPort]*spare{}, connected: map[peer.ID]bool{}, queries: map[string]int{}}
	for _, r := range routers {
		r.flows = map[flow]*entry{}
		r.leaving = map[flow]*entry{}
		s.routers = append(s.routers, &r)
	}
	s.cfg.Sockets = s
	s.cfg.Guessing = Guessing{Spares: s, Adopt: s.adopt}
	w.sites[s.outside.Addr()] = s
	return s
}

func (s *site) meet(ctx context.Context, secret string, isHost bool, only peer.ID) {
	go s.Meet(ctx, Meeting{Secret: []byte(secret), Self: s.self, IsHost: isHost, Only: only, EagerFor: 30 * time.Second,
		Addrs: func() []ma.Multiaddr { return nil }, IsConnected: s.isConnected, Reach: s.dial,
		Failed: func(f Failure) {
			s.net.mu.Lock()
			defer s.net.mu.Unlock()
			s.failures = append(s.failures, time.Now())
			s.mayHaveLeft = f.MayHaveLeft
		}})
}

func (s *site) isConnected(p peer.ID) bool {
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	return s.connected[p]
}

func (s *site) isProbed() bool {
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	return len(s.net.probes[s.outside.Addr()]) > 0
}

func (s *site) send(b []byte, to netip.AddrPort) { s.transmit(quicPort, b, to, usualTTL) }

func (s *site) reaches(_ netip.AddrPort, ttl int) bool {
	return ttl >= len(s.routers) && s.routers[len(s.routers)-1].tracksUnasked
}

func (s *site) knockFrom(conn net.PacketConn, b []byte, to netip.AddrPort, ttl int) {
	s.transmit(conn.(*spare).port, b, to, ttl)
}

func (s *site) transmit(port uint16, b []byte, to netip.AddrPort, ttl int) {
	message := decodeDict(b)
	w := s.net
	w.mu.Lock()
	defer w.mu.Unlock()
	s.bytes.Add(int64(headersLen + len(b)))
	if message["g"] != nil {
		w.probes[to.Addr()] = append(w.probes[to.Addr()], stamp{time.Now(), len(b)})
	}
	for _, r := range s.routers[:min(len(s.routers), ttl-1)] {
		port = r.leave(port, to)
	}
	from := netip.AddrPortFrom(s.outside.Addr(), port)
	switch other := w.sites[to.Addr()]; {
	case ttl <= len(s.routers)+1:
	case other != nil:
		other.receiveLater(b, from, to.Port())
	case message["q"] != nil && !w.silent[to]:
		s.queries[field[string](message, "q")]++
		answer := encode(nil, s.answerQuery(message, from, to))
		s.bytes.Add(int64(headersLen + len(answer)))
		time.AfterFunc(2*oneWay, func() { s.deliver(decodeDict(answer), to) })
	}
}

func (s *site) answerQuery(query dict, from, to netip.AddrPort) dict {
	w := s.net
	args := field[dict](query, "a")
	n := w.nodes[to.Addr().As4()[1]]
	r := dict{"id": n.id, "token": "token"}
	at := n.id + field[string](args, "info_hash")
	switch query["q"] {
	case "announce_peer":
		w.announced[at] = append(w.announced[at], encodeAddr(netip.AddrPortFrom(from.Addr(), uint16(field[int64](args, "port")))))
	case "get_peers":
		r["values"], r["nodes"] = slices.Concat(w.announced[at], w.lies[n.id]), encodeNodes(w.nodes[:closest])
	default:
		r = w.respond(n, args)
	}
	if s.claims.IsValid() {
		from = netip.AddrPortFrom(s.claims, from.Port())
	}
	return dict{"t": query["t"], "y": "r", "ip": encodeAddr(from), "r": r}
}

// handshake stands for QUIC.
const handshake = "handshake"

func (s *site) receiveLater(b []byte, from netip.AddrPort, port uint16) {
	time.AfterFunc(oneWay, func() {
		s.net.mu.Lock()
		defer s.net.mu.Unlock()
		for _, r := range slices.Backward(s.routers) {
			port = r.enter(port, from)
			if port == 0 {
				return
			}
		}
		switch spare := s.spares[port]; {
		case port == quicPort:
			s.deliver(decodeDict(b), from)
		case spare == nil || s.isDeaf:
		case spare != s.adopted[from]:
			spare.arrived <- datagram{b, from}
		case string(b) == handshake:
			other := s.net.sites[from.Addr()]
			s.connected[other.self] = true
			other.connected[s.self] = true
		}
	})
}

func (s *site) dial(_ context.Context, c Card) {
	addr, _ := c.outsideAddr()
	s.send([]byte(handshake), addr)
	time.Sleep(2 * oneWay)
}

func (s *site) adopt(conn net.PacketConn, remote netip.AddrPort) error {
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	s.adopted[remote] = conn.(*spare)
	return nil
}

func (s *site) openSpares(most int) (spares []net.PacketConn) {
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	for range most {
		s.lastPort++
		s.spares[s.lastPort] = &spare{site: s, port: s.lastPort, arrived: make(chan datagram, 2*answersMax)}
		spares = append(spares, s.spares[s.lastPort])
	}
	return spares
}

type spare struct {
	net.PacketConn // nil; for the methods that are never called
	site           *site
	port           uint16
	arrived        chan datagram
}

type datagram struct {
	b    []byte
	from netip.AddrPort
}

func (s *spare) WriteTo(b []byte, to net.Addr) (int, error) {
	s.site.transmit(s.port, b, toAddrPort(to), usualTTL)
	return len(b), nil
}

func (s *spare) ReadFrom(b []byte) (int, net.Addr, error) {
	d, ok := <-s.arrived
	if !ok {
		return 0, nil, net.ErrClosed
	}
	return copy(b, d.b), net.UDPAddrFromAddrPort(d.from), nil
}

func (s *spare) Close() error {
	s.site.net.mu.Lock()
	defer s.site.net.mu.Unlock()
	delete(s.site.spares, s.port)
	close(s.arrived)
	return nil
}
