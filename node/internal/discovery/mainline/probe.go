package mainline

import (
	"context"
	"crypto/hmac"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// The strict peer opens many ports in its NAT, and the other one tries random ports until it hits one of them.
//
//	after   the strict peer, from each spare socket       the other peer, from its QUIC socket
//	0 s     "open", as a knock that does not arrive
//	2 s                                                   "try" to each of 1,024 ports, for five seconds
//	9 s     "open" again, as an ordinary packet
//	        answers the first "try" with "chosen"         answers "open" with "try", and "chosen" with a dial
//
// The order matters for routers that track unasked packets: such a router gives no port to a flow whose first packet came
// from outside. The first round works if the knock has passed the strict NAT. If that is further away, as in a mobile
// network, the second round finds the holes that the tries have left.
//
// Source: Tailscale, "How NAT traversal works", and hyperdht's lib/holepuncher.js.

const (
	// sparesMax sockets and triesMax tries among 64,512 ports meet in 99.4 % of the attempts.
	sparesMax = 320
	triesMax  = 1024
	portMin   = 1024

	// Packets leave in batches, which make 400 a second at the strict peer, and 200 at the other.
	batchEvery  = 50 * time.Millisecond
	sparesBatch = 20
	triesBatch  = 10

	// skewMax is the margin between the steps of the two peers, which see the last proof at different times.
	skewMax          = 2 * time.Second
	secondRoundAfter = skewMax + triesMax/triesBatch*batchEvery + skewMax
	probingMax       = secondRoundAfter + sparesMax/sparesBatch*batchEvery + skewMax

	// answersMax limits the answers of each peer in one attempt.
	answersMax  = 8
	chosenEvery = 250 * time.Millisecond
	// connectMax is how long the strict peer waits for the other's dial.
	connectMax = silenceAfter + skewMax

	tagLen = 16
)

type probeKind string

const (
	probeOpen   probeKind = "open"
	probeTry    probeKind = "try"
	probeChosen probeKind = "chosen"
)

// probe is a received packet that may be a probe.
type probe struct {
	tag  string
	from netip.AddrPort
}

func parseProbe(message dict, from netip.AddrPort) probe {
	return probe{field[string](message, "g"), from}
}

// encodeProbe returns 24 bytes for each kind. They are bencoded, so that the QUIC socket passes them to the Client.
func (g *guess) encodeProbe(kind probeKind) []byte { return encode(nil, dict{"g": g.deriveTag(kind)}) }

func (g *guess) deriveTag(kind probeKind) string { return string(sign(g.key, []byte(kind))[:tagLen]) }

// isGenuine reports whether p is of that kind, and comes from the IP address that was proved.
func (g *guess) isGenuine(p probe, kind probeKind) bool {
	return p.from.Addr() == g.there.Addr() && hmac.Equal([]byte(p.tag), []byte(g.deriveTag(kind)))
}

// spareWire opens further sockets. It is Sockets, or a simulated network.
type spareWire interface {
	// openSpares may return fewer sockets, or none.
	openSpares(most int) []net.PacketConn
	knockFrom(spare net.PacketConn, b []byte, to netip.AddrPort, ttl int)
}

// offerPorts is the part of the strict peer.
func (g *guess) offerPorts(ctx context.Context) {
	spare := g.findSpare(ctx)
	if spare == nil {
		return
	}
	if g.client.cfg.Guessing.Adopt(spare, g.there) != nil {
		spare.Close()
		return
	}
	ctx, cancel := context.WithTimeout(ctx, connectMax)
	defer cancel()
	for range answersMax { // the other peer will not try this port again, so a lost answer would end the attempt
		spare.WriteTo(g.encodeProbe(probeChosen), net.UDPAddrFromAddrPort(g.there)) // an error is like a lost packet
		if chans.Await(ctx, time.After(chosenEvery)) != nil {
			return
		}
	}
	<-ctx.Done()
}

// findSpare returns the first socket that a try has reached, or nil. It closes all others.
func (g *guess) findSpare(ctx context.Context) (chosen net.PacketConn) {
	ctx, cancel := context.WithTimeout(ctx, probingMax)
	spares := g.client.cfg.Guessing.Spares.openSpares(sparesMax)
	g.flows = len(spares)
	hits := make(chan net.PacketConn, len(spares))
	var running sync.WaitGroup
	for _, spare := range spares {
		running.Go(func() {
			if g.awaitTry(spare) {
				hits <- spare
			}
		})
	}
	running.Go(func() { g.sendOpens(ctx, spares) })
	select {
	case chosen = <-hits:
	case <-ctx.Done():
	}
	cancel()
	for _, spare := range spares {
		if spare != chosen {
			spare.Close()
		}
	}
	running.Wait()
	return chosen
}

// awaitTry reads until a try arrives, or until the socket is closed.
func (g *guess) awaitTry(spare net.PacketConn) (hasArrived bool) {
	b := make([]byte, 4*tagLen)
	for {
		n, from, err := spare.ReadFrom(b)
		if err != nil {
			return false
		}
		if p := parseProbe(decodeDict(b[:n]), toAddrPort(from)); p.from == g.there && g.isGenuine(p, probeTry) {
			return true
		}
	}
}

func (g *guess) sendOpens(ctx context.Context, spares []net.PacketConn) {
	open := g.encodeProbe(probeOpen)
	secondRound := time.After(secondRoundAfter)
	sendInBatches(ctx, spares, sparesBatch, func(spare net.PacketConn) {
		g.client.cfg.Guessing.Spares.knockFrom(spare, open, g.there, g.knockTTL)
	})
	chans.Await(ctx, secondRound)
	sendInBatches(ctx, spares, sparesBatch, func(spare net.PacketConn) {
		spare.WriteTo(open, net.UDPAddrFromAddrPort(g.there)) // an error is like a lost packet
	})
}

func sendInBatches[T any](ctx context.Context, all []T, size int, send func(T)) {
	next := time.Tick(batchEvery)
	for batch := range slices.Chunk(all, size) {
		if ctx.Err() != nil {
			return
		}
		for _, one := range batch {
			send(one)
		}
		chans.Await(ctx, next)
	}
}

// tryPorts is the part of the peer that is not strict.
func (g *guess) tryPorts(ctx context.Context) {
	if addr, ok := g.findPort(ctx); ok {
		card := g.other
		card.Addrs = []ma.Multiaddr{toQUICAddr(addr)}
		g.reach(ctx, card)
	}
}

// findPort returns the address of the socket that the strict peer has chosen.
func (g *guess) findPort(ctx context.Context) (_ netip.AddrPort, ok bool) {
	opened := make(chan netip.AddrPort, answersMax)
	chosen := make(chan netip.AddrPort, 1)
	receive := func(p probe) {
		switch {
		case g.isGenuine(p, probeOpen):
			sendUnlessFull(opened, p.from)
		case g.isGenuine(p, probeChosen):
			sendUnlessFull(chosen, p.from)
		}
	}
	g.client.guesses.receiver.Store(&receive)
	defer g.client.guesses.receiver.Store(nil)
	ctx, cancel := context.WithTimeout(ctx, probingMax)
	var sending sync.WaitGroup
	defer sending.Wait()
	defer cancel()
	sending.Go(func() { g.sendTries(ctx) })
	for answers := 0; ; {
		select {
		case from := <-opened:
			if answers < answersMax {
				answers++
				g.client.cfg.Sockets.send(g.encodeProbe(probeTry), from)
			}
		case from := <-chosen:
			return from, true
		case <-ctx.Done():
			return netip.AddrPort{}, false
		}
	}
}

func sendUnlessFull(queue chan<- netip.AddrPort, addr netip.AddrPort) {
	select {
	case queue <- addr:
	default:
	}
}

func (g *guess) sendTries(ctx context.Context) {
	try := g.encodeProbe(probeTry)
	chans.Await(ctx, time.After(skewMax))
	sendInBatches(ctx, choosePorts(g.client.guesses.countAllowedTries()), triesBatch, func(port uint16) {
		g.flows++
		g.client.cfg.Sockets.send(try, netip.AddrPortFrom(g.there.Addr(), port))
	})
}

// choosePorts returns different ports.
func choosePorts(count int) (ports []uint16) {
	for len(ports) < count {
		if port := uint16(portMin + rand.N(1<<16-portMin)); !slices.Contains(ports, port) {
			ports = append(ports, port)
		}
	}
	return ports
}

// receiveProbe never waits, because QUIC's reader calls it.
func (c *Client) receiveProbe(message dict, from netip.AddrPort) {
	if receive := c.guesses.receiver.Load(); receive != nil {
		(*receive)(parseProbe(message, from))
	}
}
