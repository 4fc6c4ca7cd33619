package neighbors

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/internal/discovery/lan"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/limit"
	"golang.org/x/time/rate"
)

// Rates at which datagrams are processed. Verifying a signature takes about 100 µs, so a flood uses only a
// few percent of one core.
const (
	perSourceRate, perSourceBurst = 100, 512 // enough for fifty peers at one address
	strangersRate, strangersBurst = 300, 2048
	knownRate, knownBurst         = 1500, 8192 // all neighbors together
	newcomersRate, newcomersBurst = 100, 256
	newcomerFirst                 = 4       // how many of a new source's datagrams count towards newcomersRate
	answerRate, answerBurst       = 32, 128 // per source
	sourcesTracked                = 1024
)

// datagramLimits restricts how many datagrams are processed from each source, and from all sources together. The
// sources of known neighbors share a separate budget, so that a flood does not remove these neighbors. The
// first datagrams of each new source also have their own budget, so that only a flood from many sources keeps
// new neighbors out.
type datagramLimits struct {
	mu        sync.Mutex // guards the fields below
	sources   map[netip.Addr]*source
	answers   map[netip.Addr]*source
	known     *rate.Limiter
	strangers *rate.Limiter
	newcomers *rate.Limiter
	refused   bool // a datagram of an unknown source was refused; detectFloodEnd resets this
}

type source struct {
	*rate.Limiter
	admitted int // how many datagrams of this source have counted towards the limit for unknown senders
}

func (l *datagramLimits) init() {
	l.sources = map[netip.Addr]*source{}
	l.answers = map[netip.Addr]*source{}
	l.known = rate.NewLimiter(knownRate, knownBurst)
	l.strangers = rate.NewLimiter(strangersRate, strangersBurst)
	l.newcomers = rate.NewLimiter(newcomersRate, newcomersBurst)
}

func (l *datagramLimits) admitDatagram(from netip.Addr, known bool, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := getOrAddSource(l.sources, from, perSourceRate, perSourceBurst)
	if !s.AllowN(now, 1) {
		return false
	}
	if known {
		return l.known.AllowN(now, 1)
	}
	if s.admitted < newcomerFirst && l.newcomers.AllowN(now, 1) {
		s.admitted++
		return true
	}
	if l.strangers.AllowN(now, 1) {
		return true
	}
	l.refused = true
	return false
}

// detectFloodEnd returns true once after each flood of datagrams from unknown sources. The caller then sends a
// hello, because some of the refused datagrams may have come from new neighbors.
func (l *datagramLimits) detectFloodEnd(now time.Time) (justEnded bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.refused || !l.strangers.AllowN(now, 1) || l.strangers.TokensAt(now) < strangersRate/4 {
		return false
	}
	l.refused = false
	return true
}

// allowUnicastTo reports whether the rate limit allows another answer or question to an address that may be forged.
func (l *datagramLimits) allowUnicastTo(to netip.Addr, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return getOrAddSource(l.answers, to, answerRate, answerBurst).AllowN(now, 1)
}

// getOrAddSource returns the state of a source, and creates it if necessary. If too many sources are tracked, it
// forgets one of them. The forgotten source may then send a full burst again, but the shared budgets still
// limit it.
func getOrAddSource(sources map[netip.Addr]*source, a netip.Addr, perSecond rate.Limit, burst int) *source {
	if s := sources[a]; s != nil {
		return s
	}
	limit.MakeRoom(sources, sourcesTracked)
	s := &source{Limiter: rate.NewLimiter(perSecond, burst)}
	sources[a] = s
	return s
}

// probeBitsMax limits a probed range to 2^16 addresses. Probing them takes two minutes.
const probeBitsMax = 16

// ErrProbeRange is returned by CheckProbe and Probe for a range that must not be probed.
var ErrProbeRange = errors.New("only private ranges of at most 65,536 addresses are probed")

// probable lists the networks in which ranges may be probed. None of them is public. Source: RFC 1918, RFC
// 3927, RFC 4193, RFC 6598.
var probable = []netip.Prefix{
	netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("172.16.0.0/12"),
	netip.MustParsePrefix("192.168.0.0/16"), netip.MustParsePrefix("169.254.0.0/16"),
	netip.MustParsePrefix("100.64.0.0/10"), netip.MustParsePrefix("fc00::/7"), netaddr.Loopback4,
}

// CheckProbe returns ErrProbeRange if Probe would refuse a range.
func CheckProbe(r netip.Prefix) error {
	within := func(p netip.Prefix) bool { return p.Bits() <= r.Bits() && p.Contains(r.Addr()) }
	if r.Addr().BitLen()-r.Bits() <= probeBitsMax && slices.ContainsFunc(probable, within) {
		return nil
	}
	return fmt.Errorf("%s: %w", r, ErrProbeRange)
}

// probeLinger is how long Probe waits for answers after the last hello.
const probeLinger = time.Second

// Probe sends a hello by unicast to each address of a range; see node.Node.Probe. Peers that answer become
// Neighbors. If several peers run on one machine, only one of them answers.
func (l *Network) Probe(ctx context.Context, r netip.Prefix) error {
	if err := CheckProbe(r); err != nil {
		return err
	}
	hello := func(link lan.Link) []byte {
		return l.fillAndSignPresence(presence{Type: presenceHello, Ask: l.currentNonce("", time.Now())}, link, lan.DatagramMax)
	}
	return l.beacon.Probe(ctx, r, probeLinger, hello, l.processReceivedDatagram)
}
