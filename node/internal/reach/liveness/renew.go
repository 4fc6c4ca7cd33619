package liveness

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/errno"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
	"github.com/p2pshare/p2pshare/node/kit/patience"
)

const (
	renewEvery = 150 * time.Millisecond // time between two attempts to reach the peer's machine
	RenewWait  = 500 * time.Millisecond // how long each attempt waits for an answer; several attempts run at the same time
)

// Renew waits until the machine of a silent peer answers again, and then closes the old connections to it;
// see node.Node.Renew.
func (n *Checker) Renew(ctx context.Context, to peer.AddrInfo) {
	since := time.Now()
	if old, addrs := n.oldConnsAndProbeAddrs(since, to); len(old) == 0 || len(addrs) == 0 || probeHosts(ctx, addrs) {
		return
	}
	answers := make(chan struct{}, 1)
	var tries sync.WaitGroup
	defer tries.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	next := time.Tick(renewEvery)
	for {
		old, addrs := n.oldConnsAndProbeAddrs(since, to)
		if len(old) == 0 || len(addrs) == 0 {
			return
		}
		tries.Go(func() {
			if probeHosts(ctx, addrs) {
				lifecycle.Signal(answers)
			}
		})
		select {
		case <-answers:
			n.closeOldConns(since, to)
			return
		case <-next:
		case <-ctx.Done():
			return
		}
	}
}

// EndSilent closes the connections to a peer that has stopped responding, if the peer's machine still
// responds; see node.Node.EndSilent.
func (n *Checker) EndSilent(ctx context.Context, to peer.AddrInfo) {
	since := time.Now()
	if old, addrs := n.oldConnsAndProbeAddrs(since, to); len(old) > 0 && len(addrs) > 0 && probeHosts(ctx, addrs) {
		n.closeOldConns(since, to)
	}
}

// oldConnsAndProbeAddrs returns the direct connections to a peer that are older than the parameter since. It also
// returns the addresses to dial for testing whether the peer's machine still responds.
func (n *Checker) oldConnsAndProbeAddrs(since time.Time, to peer.AddrInfo) (old []network.Conn, addrs []ma.Multiaddr) {
	if n.mock { // the addresses of a mock network can't be dialled
		return nil, nil
	}
	old = slices.DeleteFunc(n.host.Network().ConnsToPeer(to.ID), func(c network.Conn) bool {
		return !c.Stat().Opened.Before(since) || netaddr.Relayed(c.RemoteMultiaddr())
	})
	addrs = slices.Clone(to.Addrs)
	for _, c := range old {
		if c.Stat().Direction == network.DirOutbound && !slices.ContainsFunc(addrs, c.RemoteMultiaddr().Equal) {
			addrs = append(addrs, c.RemoteMultiaddr())
		}
	}
	return old, slices.DeleteFunc(addrs, func(a ma.Multiaddr) bool { return !netaddr.IsPlainTCP(a) || n.proxy.CoversAddr(a) })
}

func (n *Checker) closeOldConns(since time.Time, to peer.AddrInfo) {
	old, _ := n.oldConnsAndProbeAddrs(since, to)
	for _, c := range old {
		n.log.Debug("a connection from before an outage is ended", "peer", to.ID, "addr", c.RemoteMultiaddr())
		c.Close()
	}
}

// probeHosts dials the addresses, and reports whether one of them answers. A refusal also counts as an answer.
func probeHosts(ctx context.Context, addrs []ma.Multiaddr) (anyResponded bool) {
	ctx, cancel := patience.WithTimeout(ctx, RenewWait)
	defer cancel()
	answers := make(chan struct{}, silenceAddrsMax)
	var tries sync.WaitGroup
	for _, a := range addrs[:min(len(addrs), silenceAddrsMax)] {
		tries.Go(func() {
			c, err := new(manet.Dialer).DialContext(ctx, a)
			if err == nil {
				c.Close()
			}
			if err == nil || errors.Is(err, errno.ConnRefused) || errors.Is(err, errno.ConnReset) {
				answers <- struct{}{}
				cancel() // one answer is enough
			}
		})
	}
	tries.Wait()
	return len(answers) > 0
}
