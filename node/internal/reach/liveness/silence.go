package liveness

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/errno"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
	"github.com/p2pshare/p2pshare/node/kit/limit"
)

// These errors are documented in package node.
var (
	ErrNoAnswer  = errors.New("none of the device's addresses answers: a firewall may block them")
	ErrElsewhere = errors.New("the device can only be reached from another local network")
	ErrSlow      = errors.New("the device answers, but its p2pshare is too slow")
)

// areAllOnOtherLANs reports whether all of addrs are private addresses on networks that this machine is not on.
func areAllOnOtherLANs(m netaddr.Machine, addrs []ma.Multiaddr) bool {
	return len(addrs) > 0 && !slices.ContainsFunc(addrs, func(a ma.Multiaddr) bool {
		s, at, plain := netaddr.ScopeOf(a)
		return !plain || s != netaddr.ScopePrivate || netaddr.OnNetworkOf(m, at)
	})
}

const (
	// If a dial takes longer than silenceAfter, the peer's addresses are tested. This time is much longer
	// than a round trip to any place on Earth.
	silenceAfter    = time.Second
	silenceAddrsMax = 8
	// silentFor is how long a peer's silence is remembered. If libp2p refuses another dial during this time,
	// the error of that dial also matches ErrNoAnswer.
	silentFor = time.Minute
	silentMax = 1024
)

// silenceProbe tests whether anything answers at a peer's addresses during a dial. libp2p's own error
// does not show this. A QUIC dial does not notice a closed port, so the whole dial ends with a timeout.
type silenceProbe struct {
	stop     context.CancelFunc
	ended    sync.WaitGroup
	tried    atomic.Bool // at least one address was dialled
	answered atomic.Bool // an address has sent something back
	accepted atomic.Bool // an address has accepted a connection
}

// After the delay silenceAfter, startReachabilityProbe begins to test whether anything answers at the given addresses.
// The caller must call stopProbes on the result.
func startReachabilityProbe(ctx context.Context, addrs []ma.Multiaddr) *silenceProbe {
	ctx, stop := context.WithCancel(ctx)
	s := &silenceProbe{stop: stop}
	s.ended.Go(func() {
		if lifecycle.Sleep(ctx, silenceAfter) != nil {
			return
		}
		for _, a := range addrs[:min(len(addrs), silenceAddrsMax)] {
			s.ended.Go(func() { s.probeAddr(ctx, a) })
		}
	})
	return s
}

func (s *silenceProbe) probeAddr(ctx context.Context, a ma.Multiaddr) {
	if !netaddr.IsPlainTCP(a) {
		return
	}
	s.tried.Store(true)
	c, err := new(manet.Dialer).DialContext(ctx, a)
	if err == nil {
		c.Close()
		s.accepted.Store(true)
	}
	// Each of these results shows that a machine has answered.
	answers := []error{nil, errno.ConnRefused, errno.ConnReset, errno.HostUnreach, errno.NetUnreach}
	if slices.ContainsFunc(answers, func(answer error) bool { return errors.Is(err, answer) }) {
		s.answered.Store(true)
	}
}

func (s *silenceProbe) stopProbes() (silent bool) {
	silent = s.tried.Load() && !s.answered.Load()
	s.stop()
	s.ended.Wait()
	return silent
}

type silenceProbes struct {
	mu   sync.Mutex
	last map[peer.ID]time.Time // guarded by mu: when the last dial without any answer ended, for at most silentMax peers
}

func (s *silenceProbes) recordResult(p peer.ID, silent bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !silent {
		delete(s.last, p)
		return
	}
	if s.last == nil {
		s.last = map[peer.ID]time.Time{}
	}
	limit.MakeRoom(s.last, silentMax) // a missing entry only makes the error of a later dial less precise
	s.last[p] = time.Now()
}

func (s *silenceProbes) wasSilentRecently(p peer.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	at, ok := s.last[p]
	return ok && time.Since(at) < silentFor
}

// SlowRecently reports whether a call of DialAndExplain has failed to dial p in the last minute, and that dial took
// longer than silenceAfter. Another dial would probably be as slow.
func (n *Checker) SlowRecently(p peer.ID) bool { return n.slow.wasSilentRecently(p) }

// DialAndExplain calls dial(), which connects to p at some of addrs. If dial() fails, DialAndExplain adds the reason to the
// error: ErrNoAnswer, ErrElsewhere or ErrSlow.
func (n *Checker) DialAndExplain(ctx context.Context, p peer.ID, addrs []ma.Multiaddr, dial func() error) error {
	if n.mock { // the addresses of a simulated network must not be dialled on the real one
		addrs = nil
	}
	s := startReachabilityProbe(ctx, slices.DeleteFunc(slices.Clone(addrs), n.proxy.CoversAddr))
	begun := time.Now()
	err := dial()
	silent := s.stopProbes()
	switch {
	case err == nil:
		n.silences.recordResult(p, false)
		n.slow.recordResult(p, false)
		return nil
	case errors.Is(ctx.Err(), context.Canceled): // the caller has cancelled the dial, so its failure says nothing about p
		return err
	}
	if time.Since(begun) > silenceAfter {
		n.slow.recordResult(p, true)
	}
	if silent {
		n.silences.recordResult(p, true)
	}
	if silent || (errors.Is(err, swarm.ErrDialBackoff) && n.silences.wasSilentRecently(p)) {
		err = fmt.Errorf("%w: %w", ErrNoAnswer, err)
	}
	if areAllOnOtherLANs(n.machine, n.host.Peerstore().Addrs(p)) {
		err = fmt.Errorf("%w: %w", ErrElsewhere, err)
	}
	if errors.Is(err, context.DeadlineExceeded) && s.accepted.Load() {
		err = fmt.Errorf("%w: %w", ErrSlow, err)
	}
	return err
}
