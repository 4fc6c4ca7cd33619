package mainline

import (
	"context"
	"fmt"
	"math"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

var (
	ordinaryRouter       = router{}
	trackingRouter       = router{tracksUnasked: true}
	strictRouter         = router{isStrict: true}
	strictTrackingRouter = router{isStrict: true, tracksUnasked: true}
)

// simulate runs a test in a natWorld, and then checks with that locked. It waits for the goroutines that sleep.
func simulate(t *testing.T, run func(*testing.T, *natWorld) (check func())) {
	synctest.Test(t, func(t *testing.T) {
		w := newNATWorld(t)
		t.Cleanup(func() { time.Sleep(time.Second) })
		check := run(t, w)
		w.mu.Lock()
		defer w.mu.Unlock()
		check()
	})
}

func TestOneGuessHitsInMoreThan99Percent(t *testing.T) {
	if odds := 1 - math.Pow(1-sparesMax/float64(1<<16-portMin), triesMax); odds < 0.99 {
		t.Errorf("the odds are %f", odds)
	}
}

func TestOneStrictSideConnects(t *testing.T) {
	testset.Slow(t)
	for name, c := range map[string]struct{ easy, strict []router }{
		"two homes":                 {[]router{ordinaryRouter}, []router{strictRouter}},
		"both track":                {[]router{trackingRouter}, []router{strictTrackingRouter}},
		"two routers in a row":      {[]router{ordinaryRouter, trackingRouter}, []router{strictTrackingRouter}},
		"a strict second router":    {[]router{trackingRouter}, []router{ordinaryRouter, strictTrackingRouter}},
		"a hotspot and its carrier": {[]router{trackingRouter}, []router{trackingRouter, strictRouter}},
	} {
		for _, isHostStrict := range []bool{true, false} {
			// One try in 170 misses. So more than four misses in eight tries happen once in two billion runs.
			tries := testset.Count(8, 8, 200)
			misses := 0
			slowest := time.Duration(0)
			for range tries {
				simulate(t, func(t *testing.T, w *natWorld) func() {
					easy := w.addSite(c.easy...)
					strict := w.addSite(c.strict...)
					began := time.Now()
					easy.meet(t.Context(), "code", !isHostStrict, "")
					strict.meet(t.Context(), "code", isHostStrict, "")
					for !easy.isConnected(strict.self) && time.Since(began) < 28*time.Second {
						time.Sleep(pollSoon / 4)
					}
					slowest = max(slowest, time.Since(began))
					time.Sleep(time.Second)
					return func() {
						if !easy.connected[strict.self] {
							misses++
						} else if failures := len(easy.failures) + len(strict.failures); len(strict.spares) != 1 || failures > 0 {
							t.Errorf("%s: %d sockets remain, and %d failures were reported", name, len(strict.spares), failures)
						}
					}
				})
			}
			t.Logf("%s, the host is strict: %t; %d of %d tries miss; the slowest takes %v", name, isHostStrict, misses, tries, slowest)
			if misses > 4+tries/40 {
				t.Fail()
			}
		}
	}
}

func TestKnownDevicesComeBackAfterALostConnection(t *testing.T) {
	simulate(t, func(t *testing.T, w *natWorld) func() {
		easy := w.addSite(trackingRouter)
		strict := w.addSite(strictRouter)
		meetings := 0
		for range 2 * failuresMax {
			ctx, cancel := context.WithCancel(t.Context())
			strict.meet(ctx, "pair", true, easy.self)
			time.Sleep(time.Minute) // the host reads its board seldom by now
			easy.meet(ctx, "pair", false, strict.self)
			for end := time.Now().Add(time.Hour); !easy.isConnected(strict.self) && time.Now().Before(end); {
				time.Sleep(time.Second)
			}
			if easy.isConnected(strict.self) {
				meetings++
			}
			cancel()
			time.Sleep(time.Minute)
			w.mu.Lock()
			clear(easy.connected)
			clear(strict.connected)
			w.mu.Unlock()
		}
		return func() {
			if meetings != 2*failuresMax {
				t.Errorf("%d meetings have succeeded, want %d", meetings, 2*failuresMax)
			}
		}
	})
}

func TestNoProbeLeavesUnlessGuessingCanHelp(t *testing.T) {
	for name, prepare := range map[string]func(w *natWorld) (a, b *site){
		"neither is strict": func(w *natWorld) (a, b *site) { return w.addSite(ordinaryRouter), w.addSite(ordinaryRouter) },
		"both are strict":   func(w *natWorld) (a, b *site) { return w.addSite(strictRouter), w.addSite(strictRouter) },
		"an earlier release": func(w *natWorld) (a, b *site) {
			a, b = w.addSite(ordinaryRouter), w.addSite(strictRouter)
			b.cfg.Guessing = Guessing{}
			return a, b
		},
		"the dial succeeds": func(w *natWorld) (a, b *site) {
			a, b = w.addSite(ordinaryRouter), w.addSite(strictRouter)
			a.connected[b.self] = true
			b.connected[a.self] = true
			return a, b
		},
	} {
		for _, isHost := range []bool{true, false} {
			simulate(t, func(t *testing.T, w *natWorld) func() {
				a, b := prepare(w)
				a.meet(t.Context(), "code", isHost, "")
				b.meet(t.Context(), "code", !isHost, "")
				time.Sleep(20 * time.Second)
				return func() {
					if asked := a.queries["get_peers"] + b.queries["get_peers"]; asked > 0 || len(w.probes) > 0 {
						t.Errorf("%s: %d queries for proofs, and probes to %d addresses", name, asked, len(w.probes))
					}
					if isKnown := len(a.failures) > 0 && len(b.failures) > 0; isKnown == a.connected[b.self] {
						t.Errorf("%s: both know of a failure: %t", name, isKnown)
					}
				}
			})
		}
	}
}

func TestACardCannotAimProbesAtAThirdAddress(t *testing.T) {
	third := netip.MustParseAddr("45.9.9.9")
	for _, routers := range [][2]router{{ordinaryRouter, strictRouter}, {strictRouter, ordinaryRouter}} {
		for _, isHost := range []bool{true, false} {
			for _, hasOwnNodes := range []bool{false, true} {
				simulate(t, func(t *testing.T, w *natWorld) func() {
					honest, liar := w.addSite(routers[0]), w.addSite(routers[1])
					liar.claims = third
					if hasOwnNodes {
						w.surround(newBoard([]byte("code")).target(), third)
					}
					honest.meet(t.Context(), "code", isHost, "")
					liar.meet(t.Context(), "code", !isHost, "")
					time.Sleep(2 * time.Minute)
					return func() {
						if !honest.mayHaveLeft {
							t.Error("the failure is blamed on a router")
						}
						if len(w.probes[third]) > 0 || honest.queries["get_peers"] == 0 {
							t.Errorf("%d probes went to the third address, after %d queries", len(w.probes[third]), honest.queries["get_peers"])
						}
					}
				})
			}
		}
	}
}

// surround moves nodes next to a target. They claim to have seen every peer at one address.
func (w *natWorld) surround(target string, claim netip.Addr) {
	for i := range byte(closest) {
		n := &w.nodes[1+i]
		n.id = target[:idLen-1] + string([]byte{i})
		w.lies[n.id] = []any{encodeAddr(netip.AddrPortFrom(claim, 6881))}
	}
}

func TestAnAbsentDeviceCausesNoGuessing(t *testing.T) {
	for _, isHost := range []bool{true, false} {
		simulate(t, func(t *testing.T, w *natWorld) func() {
			waiting, absent := w.addSite(ordinaryRouter), w.addSite(strictRouter)
			before, leave := context.WithTimeout(t.Context(), 5*time.Second)
			defer leave()
			waiting.meet(before, "pair", isHost, absent.self)
			absent.meet(before, "pair", !isHost, waiting.self)
			time.Sleep(time.Minute)
			waiting.meet(t.Context(), "pair", isHost, absent.self)
			time.Sleep(time.Hour)
			return func() {
				if announced := waiting.queries["announce_peer"]; announced > 0 || len(w.probes) > 0 {
					t.Errorf("%d announcements, and probes to %d addresses", announced, len(w.probes))
				}
				if asked := waiting.queries["get_peers"]; asked > waitsMax*closest*int(hostProvesWithin/pollSoon) {
					t.Errorf("%d queries for a proof", asked)
				}
			}
		})
	}
}

// countMost returns the most stamps in a period of that length.
func countMost(stamps []stamp, period time.Duration) (most int) {
	first := 0
	for last, s := range stamps {
		for s.at.Sub(stamps[first].at) >= period {
			first++
		}
		most = max(most, last-first+1)
	}
	return most
}

func TestAMeetingThatFailsKeepsItsLimits(t *testing.T) {
	simulate(t, func(t *testing.T, w *natWorld) func() {
		easy, strict := w.addSite(ordinaryRouter), w.addSite(strictRouter)
		strict.isDeaf = true
		easy.meet(t.Context(), "pair", true, strict.self)
		strict.meet(t.Context(), "pair", false, easy.self)
		time.Sleep(time.Hour - time.Minute)
		return func() {
			tries, opens := w.probes[strict.outside.Addr()], w.probes[easy.outside.Addr()]
			if len(tries) < 2*triesMax || len(tries) > failuresMax*(triesMax+answersMax) || len(opens) > failuresMax*2*sparesMax {
				t.Fatalf("%d tries and %d opens in an hour", len(tries), len(opens))
			}
			if countMost(tries, time.Second) > 200 || countMost(opens, time.Second) > 400 || tries[0].size != opens[0].size {
				t.Errorf("%d tries and %d opens a second, of %d and %d bytes", countMost(tries, time.Second), countMost(opens, time.Second), tries[0].size, opens[0].size)
			}
			if len(strict.spares) > 0 {
				t.Errorf("%d sockets remain", len(strict.spares))
			}
			for _, s := range []*site{easy, strict} {
				if after := s.failures[0].Sub(opens[2*sparesMax-1].at); after < 0 || after > 2*skewMax {
					t.Errorf("the failure is reported %v after the last probe", after)
				}
			}
		}
	})
}

func TestManyGuestsDoNotFillTheRouter(t *testing.T) {
	simulate(t, func(t *testing.T, w *natWorld) func() {
		easy := w.addSite(ordinaryRouter)
		for i := range 5 {
			strict := w.addSite(strictRouter)
			strict.isDeaf = true
			easy.meet(t.Context(), fmt.Sprint(i), true, "")
			strict.meet(t.Context(), fmt.Sprint(i), false, "")
			time.Sleep(10 * time.Second)
		}
		time.Sleep(2 * flowsLast)
		return func() {
			if most := countMost(w.listProbesExceptTo(easy), flowsLast); most < triesMax || most > flowsMax+2*answersMax {
				t.Errorf("%d tries within %v", most, flowsLast)
			}
		}
	})
}

func TestAGuessUsesTheRoomThatAMissAndAHitHaveLeft(t *testing.T) {
	simulate(t, func(t *testing.T, w *natWorld) func() {
		const hitAfter = 200
		easy, strict := w.addSite(ordinaryRouter), w.addSite(strictRouter)
		strict.isDeaf = true
		easy.guesses.end(triesMax)
		easy.guesses.end(hitAfter)
		easy.meet(t.Context(), "pair", true, strict.self)
		strict.meet(t.Context(), "pair", false, easy.self)
		time.Sleep(40 * time.Second)
		return func() {
			tries := len(w.probes[strict.outside.Addr()])
			room := flowsMax - triesMax - hitAfter
			if tries < room || tries > room+answersMax {
				t.Errorf("%d tries, want %d", tries, room)
			}
		}
	})
}

func TestAHostGivesNoVerdictWhileItsGuestBeginsAgain(t *testing.T) {
	simulate(t, func(t *testing.T, w *natWorld) func() {
		host, guest := w.addSite(ordinaryRouter), w.addSite(strictRouter)
		guest.isDeaf = true
		first, leave := context.WithCancel(t.Context())
		host.meet(t.Context(), "code", true, "")
		guest.meet(first, "code", false, "")
		for !guest.isProbed() {
			time.Sleep(batchEvery)
		}
		leave()
		guest.meet(t.Context(), "code", false, "")
		time.Sleep(40 * time.Second)
		return func() {
			if len(host.failures) != 1 || len(guest.failures) != 1 {
				t.Fatalf("the host has reported %d failures, and the guest %d; want one each", len(host.failures), len(guest.failures))
			}
			if early := guest.failures[0].Sub(host.failures[0]); early > skewMax {
				t.Errorf("the host has given up %v before the guest", early)
			}
		}
	})
}

func TestAHostKnocksAtItsTurn(t *testing.T) {
	simulate(t, func(t *testing.T, w *natWorld) func() {
		host, guest := w.addSite(trackingRouter), w.addSite(trackingRouter)
		host.meet(t.Context(), "code", true, "")
		guest.meet(t.Context(), "code", false, "")
		time.Sleep(20 * time.Second)
		return func() {
			if len(host.knocks) != 1 {
				t.Errorf("the host has knocked %d times, want once", len(host.knocks))
			}
		}
	})
}

func TestAPeerLimitsItsGuessesPerHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p peerGuesses
		for hour := range 2 {
			guesses := 0
			for range 60 {
				if p.begin(t.Context(), new(meetingGuesses).countFailures()) {
					guesses++
					p.end(1)
				}
				time.Sleep(time.Minute)
			}
			if guesses != guessesPerHour {
				t.Errorf("%d guesses in hour %d, want %d", guesses, hour, guessesPerHour)
			}
		}
	})
}

func TestOnlyProbesOfThisMeetingCount(t *testing.T) {
	host := Card{nonce: "1234"}
	guest := Card{nonce: "5678", echo: "1234"}
	there := netip.MustParseAddrPort("45.0.0.1:1")
	elsewhere := netip.MustParseAddrPort("45.0.0.2:1")
	host.Addrs = append(host.Addrs, toQUICAddr(there))
	guest.Addrs = append(guest.Addrs, toQUICAddr(elsewhere))
	later := guest
	later.nonce = "9999"
	makeTry := func(secret string, own Card, from netip.AddrPort) probe {
		sender := guess{key: deriveGuessKey([]byte(secret), own, host)}
		return parseProbe(decodeDict(sender.encodeProbe(probeTry)), from)
	}
	g := guess{key: deriveGuessKey([]byte("secret"), host, guest), there: there}
	if try := makeTry("secret", guest, there); !g.isGenuine(try, probeTry) || g.isGenuine(try, probeChosen) {
		t.Error("want a try to count as a try, and as nothing else")
	}
	for i, p := range []probe{makeTry("other", guest, there), makeTry("secret", later, there), makeTry("secret", guest, elsewhere), {from: there}} {
		if g.isGenuine(p, probeTry) {
			t.Errorf("forgery %d counts", i)
		}
	}
}
