package mainline

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

const (
	// A meeting may guess in vain failuresMax times, and then once in each failureEvery.
	failuresMax  = 3
	failureEvery = time.Hour
	// waitsMax is how often a guest waits for the proof of one card of the host. A running host renews its card before that.
	waitsMax = 6

	// guessesPerHour is the limit for all meetings of a peer together.
	guessesPerHour = 20
	// flowsMax limits the entries that guessing makes in the own router within flowsLast, for which routers keep them.
	// Small routers have room for 4,096.
	flowsMax  = 2 * triesMax
	flowsLast = 2 * time.Minute
	// triesMin is for how many flows there must be room before a guess begins. So many tries still hit in 92 % of the
	// attempts, and they are more than sparesMax.
	triesMin = triesMax / 2
	// queueMax is how long a guess waits for the end of another one.
	queueMax = 15 * time.Second
)

// meetingGuesses limits the guesses of one meeting. The zero value is ready. Only the goroutine of Meet uses it.
type meetingGuesses struct {
	failures *rate.Limiter
	host     Card
	waits    int // for that card
}

func (m *meetingGuesses) countFailures() *rate.Limiter {
	if m.failures == nil {
		m.failures = rate.NewLimiter(rate.Every(failureEvery), failuresMax)
	}
	return m.failures
}

// allowsWaitingFor counts a wait for the proof of a host, whose card may be old.
func (m *meetingGuesses) allowsWaitingFor(host Card) bool {
	if !m.host.isSame(host) {
		m.host = host
		m.waits = 0
	}
	m.waits++
	return m.waits <= waitsMax
}

// peerGuesses lets a peer make one guess at a time, within the limits for all its meetings. The zero value is ready.
type peerGuesses struct {
	receiver atomic.Pointer[func(probe)] // of the running guess; nil: probes are dropped

	mu        sync.Mutex // guards the fields below
	isRunning bool
	ended     []endedGuess // within the last hour
}

type endedGuess struct {
	at    time.Time
	flows int
}

// begin waits for the end of the running guess, and reports whether another one may begin. If so, the caller calls end.
func (p *peerGuesses) begin(ctx context.Context, failures *rate.Limiter) bool {
	look := time.Tick(pollSoon / 10)
	timeout := time.After(queueMax)
	for {
		if hasBegun, isBusy := p.beginIfAllowed(failures); !isBusy {
			return hasBegun
		}
		select {
		case <-look:
		case <-timeout:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

func (p *peerGuesses) beginIfAllowed(failures *rate.Limiter) (hasBegun, isBusy bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isRunning {
		return false, true
	}
	p.ended = slices.DeleteFunc(p.ended, func(e endedGuess) bool { return time.Since(e.at) >= time.Hour })
	p.isRunning = len(p.ended) < guessesPerHour && countFreeFlows(p.ended) >= triesMin && failures.Tokens() >= 1
	return p.isRunning, false
}

// countAllowedTries returns how many ports the running guess may try.
func (p *peerGuesses) countAllowedTries() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return min(triesMax, countFreeFlows(p.ended))
}

func countFreeFlows(ended []endedGuess) int {
	free := flowsMax
	for _, e := range ended {
		if time.Since(e.at) < flowsLast {
			free -= e.flows
		}
	}
	return free
}

func (p *peerGuesses) end(flows int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isRunning = false
	p.ended = append(p.ended, endedGuess{time.Now(), flows})
}
