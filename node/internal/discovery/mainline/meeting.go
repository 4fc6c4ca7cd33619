package mainline

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/kit/retry"
	"golang.org/x/sync/errgroup"
)

const (
	// A board is read each pollSoon while a person may be waiting, and later each pollLater. That also keeps the mapping
	// in the NAT alive.
	pollSoon  = time.Second
	pollLater = 20 * time.Second
	// hostTurn is how long a guest waits for the host's dial before it dials itself. Behind a strict NAT, waiting helps less.
	hostTurn         = 6 * time.Second
	hostTurnIfStrict = 2 * time.Second
	// silentPollsMax is after how many polls in a row without an answer the lookup is repeated.
	silentPollsMax = 3
	dialsMax       = 2 * cardsMax // at a time
)

// Meeting describes one side of a meeting.
type Meeting struct {
	Secret []byte
	Self   peer.ID
	IsHost bool
	// Only is the known device that is to be met, and that may read the board seldom. Empty: anybody with the secret.
	Only peer.ID
	// EagerFor is how long the board is read each second.
	EagerFor time.Duration

	Addrs       func() []ma.Multiaddr // further addresses of this peer
	IsConnected func(peer.ID) bool
	// Reach is called when it is this peer's turn to dial, or when the other one has connected. Calls may overlap.
	Reach func(context.Context, Card)
	// Posted is called once, when a node has first confirmed that it stores this peer's card. It may be nil, and must not wait.
	Posted func()
	// Failed is called when an attempt has finally failed, after Reach has returned. A later attempt may still succeed. Calls
	// may overlap. It may be nil.
	Failed func(Failure)
}

// attendee is a running Meeting. Only the goroutine of Meet changes its fields.
type attendee struct {
	Meeting
	client *Client
	board  board
	began  time.Time
	dials  errgroup.Group

	place found
	item  item   // the newest one
	cards []Card // of that item
	own   Card

	writesLeft int       // how often the item may still be written to all holders; 0 once they have confirmed it
	renewAt    time.Time // before this, other addresses do not cause a new card
	renewPause time.Duration
	blindPolls int // in a row, whose answers have not named the outside address

	welcomes     []welcome // at a host: the last ones
	retryAt      time.Time // at a guest: when it approaches the same card of the host again
	retries      int
	retryPause   time.Duration
	stopApproach context.CancelFunc
	guesses      meetingGuesses
}

// Meet attends a meeting until ctx ends.
func (c *Client) Meet(ctx context.Context, m Meeting) {
	a := &attendee{Meeting: m, client: c, board: newBoard(m.Secret), began: time.Now(), stopApproach: func() {}}
	a.dials.SetLimit(dialsMax)
	defer a.dials.Wait()
	defer a.withdraw()
	for attempt := range retry.Attempts(ctx, retry.Plan{Min: retryMin, Max: retryMax}, c.cfg.Moved) {
		moved := c.cfg.Moved()
		began := time.Now()
		a.place = c.lookUp(ctx, a.board.target())
		if len(a.place.holders) == 0 {
			continue
		}
		a.read(a.place.items...)
		a.renewCard()
		a.renewAt = time.Time{}
		a.renewPause = pollSoon
		a.watchBoard(ctx, moved)
		if time.Since(began) >= retryMax {
			attempt.Pause = 0
			attempt.Next = retryMin
		}
	}
}

func (a *attendee) renewCard() {
	a.own = Card{AddrInfo: peer.AddrInfo{ID: a.Self, Addrs: a.listAddrs()}, IsStrict: a.place.isStrict, nonce: randomBytes(nonceLen)}
	a.own.CanGuess = a.client.canGuess()
}

// listAddrs returns the addresses that belong on the own card now.
func (a *attendee) listAddrs() []ma.Multiaddr {
	var outside []ma.Multiaddr
	if at := a.place.outside; at.IsValid() {
		outside = append(outside, toQUICAddr(at))
	}
	return selectAddrs(append(outside, a.Addrs()...))
}

func toQUICAddr(at netip.AddrPort) ma.Multiaddr {
	return ma.StringCast(fmt.Sprintf("/ip4/%s/udp/%d/quic-v1", at.Addr(), at.Port()))
}

// followAddrs renews the card if an address has come or gone. The pauses grow, because one may do so all day.
func (a *attendee) followAddrs() {
	if time.Now().Before(a.renewAt) || slices.EqualFunc(a.listAddrs(), a.own.Addrs, ma.Multiaddr.Equal) {
		return
	}
	a.renewCard()
	a.renewAt = time.Now().Add(a.renewPause)
	a.renewPause = 4 * a.renewPause
}

// watchBoard asks one holder after the other, and acts on the cards, until a new lookup is due.
func (a *attendee) watchBoard(ctx context.Context, moved <-chan struct{}) {
	refresh := time.After(refreshEvery)
	for turn, silent := 0, 0; silent < silentPollsMax; turn++ {
		a.followAddrs()
		if a.IsHost {
			a.welcomeGuests(ctx)
		} else {
			a.visitHost(ctx)
		}
		pause := pollLater
		if time.Since(a.began) < a.EagerFor || silent > 0 || a.writesLeft > 0 {
			pause = pollSoon
		}
		select {
		case <-time.After(pause):
		case <-refresh:
			return
		case <-moved:
			return
		case <-ctx.Done():
			return
		}
		holder := &a.place.holders[turn%len(a.place.holders)]
		seenAs, ok := a.poll(ctx, holder)
		if !ok {
			silent++
			continue
		}
		silent = 0
		if a.hasNewOutsideAddr(ctx, holder, seenAs) {
			return
		}
	}
}

// withdraw empties the board of a code that has ended, so that a late guest does not wait for its host.
func (a *attendee) withdraw() {
	if !a.IsHost || a.Only != "" {
		return
	}
	a.replaceItem(nil)
	for _, holder := range a.place.holders {
		a.sendItem(holder)
	}
}

func (c Card) isSame(other Card) bool { return c.ID == other.ID && c.nonce == other.nonce }

func (a *attendee) isExpected(c Card) bool { return c.ID != a.Self && (a.Only == "" || c.ID == a.Only) }

// welcome is a host's attempt with one card of a guest.
type welcome struct {
	guest Card
	stop  context.CancelFunc
}

// welcomeGuests dials the guests that have read the present card, and so have opened their NATs for its address.
func (a *attendee) welcomeGuests(ctx context.Context) {
	a.stopWelcomes(func(guest Card) bool { return guest.echo != a.own.nonce })
	for _, guest := range a.cards {
		isWelcomed := slices.ContainsFunc(a.welcomes, func(w welcome) bool { return w.guest.isSame(guest) })
		if guest.echo == a.own.nonce && a.isExpected(guest) && !isWelcomed {
			a.welcomeGuest(ctx, guest)
		}
	}
	a.keepCardOnBoard(ctx)
}

// stopWelcomes ends the attempts of which a card has been renewed. Their guests begin again, so an old attempt would guess
// alone, delay the new one, and report a failure that is none.
func (a *attendee) stopWelcomes(isOutdated func(guest Card) bool) {
	for _, w := range a.welcomes {
		if isOutdated(w.guest) {
			w.stop()
		}
	}
}

func (a *attendee) welcomeGuest(ctx context.Context, guest Card) {
	a.stopWelcomes(func(earlier Card) bool { return earlier.ID == guest.ID })
	failure := a.expectFailure(guest)
	end := time.Now().Add(a.chooseHostTurn(guest) + silenceAfter)
	guess := a.prepareGuess(guest)
	ctx, stop := context.WithCancel(ctx)
	attempt := func() {
		defer stop()
		// libp2p may merge the dial with one that has just failed, and send nothing. The guest's dial must still get in.
		a.knock(guest, routersMax+1)
		a.takeTurn(ctx, guest)
		a.judgeAttempt(ctx, failure, end, guess)
	}
	if !a.startDial(attempt) {
		stop()
		return
	}
	a.welcomes = append(a.welcomes[max(0, len(a.welcomes)-dialsMax):], welcome{guest, stop})
}

func (a *attendee) startDial(dial func()) (started bool) {
	return a.dials.TryGo(func() error {
		dial()
		return nil
	})
}

// visitHost answers each new card of the host. It answers the same one again after growing pauses.
func (a *attendee) visitHost(ctx context.Context) {
	if len(a.cards) == 0 || !a.cards[0].isHost() || !a.isExpected(a.cards[0]) {
		a.writesLeft = 0 // the own card has gone with the host's
		return
	}
	host := a.cards[0]
	if isNew := host.nonce != a.own.echo; isNew || time.Now().After(a.retryAt) {
		turn := a.chooseHostTurn(host)
		a.retries++
		a.retryPause = 4 * a.retryPause
		if isNew {
			a.retries = 0
			a.retryPause = turn + routerForgetsAfter
		}
		a.retryAt = time.Now().Add(a.retryPause)
		a.own.nonce = randomBytes(nonceLen)
		a.own.echo = host.nonce
		a.stopApproach()
		ctx, stop := context.WithCancel(ctx)
		a.stopApproach = stop
		ttl := chooseKnockTTL(a.client.countRouters(a.place.outside.Addr()), a.retries)
		a.knock(host, ttl)
		failure := a.expectFailure(host)
		end := time.Now().Add(turn + silenceAfter)
		guess := a.prepareGuess(host)
		a.startDial(func() {
			a.approach(ctx, host, turn, ttl)
			a.judgeAttempt(ctx, failure, end, guess)
		})
	}
	a.keepCardOnBoard(ctx)
}

func (a *attendee) chooseHostTurn(other Card) time.Duration {
	switch {
	case other.IsStrict || a.place.isStrict:
		return hostTurnIfStrict
	case a.Only != "":
		return pollLater + hostTurn
	}
	return hostTurn
}

// approach keeps the own NAT open while it is the host's turn to dial.
func (a *attendee) approach(ctx context.Context, host Card, turn time.Duration, ttl int) {
	knock := time.Tick(2 * pollSoon)
	look := time.Tick(pollSoon / 20)
	for end := time.Now().Add(turn); time.Now().Before(end) && !a.IsConnected(host.ID); {
		select {
		case <-knock:
			a.knock(host, ttl)
		case <-look:
		case <-ctx.Done():
			return
		}
	}
	a.takeTurn(ctx, host)
}

func (a *attendee) takeTurn(ctx context.Context, other Card) {
	if addr, ok := other.outsideAddr(); ok && !a.IsConnected(other.ID) {
		a.client.cfg.Sockets.beginTurn(addr)
	}
	a.Reach(ctx, other)
}

func (a *attendee) knock(host Card, ttl int) {
	if addr, ok := host.outsideAddr(); ok {
		a.client.cfg.Sockets.knock(addr, ttl)
	}
}

// outsideAddr returns the first address of a card, which is the one that the nodes have seen.
func (c Card) outsideAddr() (_ netip.AddrPort, ok bool) {
	if len(c.Addrs) == 0 {
		return netip.AddrPort{}, false
	}
	kind, hostPort, _ := manet.DialArgs(c.Addrs[0]) // both are empty after an error
	addr, err := netip.ParseAddrPort(hostPort)
	return addr, err == nil && kind == "udp4"
}
