package mainline

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"net"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// A strict NAT chooses a port that nobody knows. If the other NAT is not strict, the two peers guess that port, after
// their ordinary dials have failed. This file has the steps of a guess. witness.go has the proof of the addresses,
// probe.go the packets, and guess_limits.go says how often a peer may guess.

const (
	// hostProvesWithin is how long a guest waits for the host's proof. The host may read its board seldom.
	hostProvesWithin = pollLater + 5*time.Second
	// guestProvesWithin is how long a host then waits for the guest's proof.
	guestProvesWithin = 10 * time.Second
)

// Guessing has what a peer needs to guess ports. With the zero value, it takes no part in that.
type Guessing struct {
	Spares spareWire
	// Adopt is called at the strict peer. From then on, QUIC uses the socket for the remote address, and closes it.
	Adopt func(socket net.PacketConn, remote netip.AddrPort) error
}

func (c *Client) canGuess() bool { return c.cfg.Guessing.Spares != nil }

// guess is one side of one attempt.
type guess struct {
	client      *Client
	own, other  Card
	here        netip.Addr
	there       netip.AddrPort // the outside address on the other card
	key         []byte         // belongs to this board and these two cards
	target      string         // of the board
	witnesses   []node
	failures    *rate.Limiter // of the meeting
	isConnected func() bool
	reach       func(context.Context, Card)

	running      sync.WaitGroup // the goroutines that end with run
	knockTTL     int            // at the strict peer
	flows        int            // how many entries this attempt has made in the own router
	isUnanswered bool           // the other peer has not proved its address in time, now or too often before
}

// prepareGuess returns nil if guessing can't help with the other card. Only the goroutine of Meet calls it.
func (a *attendee) prepareGuess(other Card) *guess {
	here, hasHere := a.own.outsideAddr()
	there, hasThere := other.outsideAddr()
	canHelp := a.own.CanGuess && other.CanGuess && a.own.IsStrict != other.IsStrict
	areApart := hasHere && hasThere && here.Addr() != there.Addr()
	if !canHelp || !areApart || len(a.place.witnesses) < witnessesMin {
		return nil
	}
	g := &guess{client: a.client, own: a.own, other: other, here: here.Addr(), there: there, key: deriveGuessKey(a.Secret, a.own, other),
		target: a.board.target(), witnesses: a.place.witnesses, failures: a.guesses.countFailures(),
		isConnected: func() bool { return a.IsConnected(other.ID) }, reach: a.Reach}
	g.isUnanswered = !a.IsHost && !a.guesses.allowsWaitingFor(other)
	return g
}

func deriveGuessKey(secret []byte, host, guest Card) []byte {
	if !host.isHost() {
		host, guest = guest, host
	}
	parts := []any{"p2pshare/mainline/guess/1"}
	for _, c := range []Card{host, guest} {
		addr, _ := c.outsideAddr() // prepareGuess has checked it
		parts = append(parts, string(c.ID), c.nonce, encodeAddr(addr))
	}
	return sign(secret, encode(nil, parts))
}

func sign(key, message []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write(message)
	return mac.Sum(nil)
}

// run reports whether the peers have connected, in whatever way, before the attempt was over.
func (g *guess) run(ctx context.Context) (hasConnected bool) {
	if g.isUnanswered || g.failures.Tokens() < 1 || ctx.Err() != nil {
		return false
	}
	ctx, cancel := context.WithCancel(ctx)
	g.running.Go(func() {
		hasConnected = awaitConnection(ctx, g.isConnected)
		cancel()
	})
	hasBegun := g.awaitTurn(ctx)
	if hasBegun {
		defer func() { g.client.guesses.end(g.flows) }()
		g.proveAndProbe(ctx)
	}
	cancel()
	g.running.Wait()
	if hasBegun && !hasConnected {
		g.failures.Allow()
	}
	return hasConnected
}

// awaitTurn reports whether this peer may go on. The host proves its address first, because only the host knows that the
// other card is fresh: that repeats its nonce. So the guest of an absent host only reads.
func (g *guess) awaitTurn(ctx context.Context) bool {
	if !g.own.isHost() && !g.awaitProof(ctx, hostProvesWithin) {
		g.isUnanswered = true
		return false
	}
	return g.client.guesses.begin(ctx, g.failures)
}

func (g *guess) proveAndProbe(ctx context.Context) {
	if g.own.IsStrict {
		// If the routers are silent, a TTL that is too low does least harm: a silent router seldom tracks unasked
		// packets, so the second round of probes works.
		g.knockTTL = max(1, g.client.countRouters(g.here)) + 1
	}
	if !g.proveAddr(ctx) {
		return
	}
	if g.own.isHost() && !g.awaitProof(ctx, guestProvesWithin) {
		g.isUnanswered = true
		return
	}
	if g.own.IsStrict {
		g.offerPorts(ctx)
	} else {
		g.tryPorts(ctx)
	}
}
