package node

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/sec"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/patience"
)

// HOST:PORT is parsed as a TCP address, but a firewall may let only UDP through.

// quicAfter is the head start of TCP. It is also how long QUIC may take after TCP was refused.
const quicAfter = 500 * time.Millisecond

// identifyOverTCPOrQUIC returns the peer at the TCP address a, which is also its first address. The error is that of TCP.
func (b *bootstrapper) identifyOverTCPOrQUIC(ctx context.Context, a ma.Multiaddr) (peer.AddrInfo, error) {
	network, address, err := parseDialTarget(a)
	if err != nil {
		return peer.AddrInfo{}, err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	overQUIC := peer.AddrInfo{Addrs: []ma.Multiaddr{a, netaddr.WithTransport(a, ma.P_UDP)}}
	headStart, endHeadStart := patience.WithTimeout(ctx, quicAfter)
	var trying sync.WaitGroup
	if !manet.IsIPLoopback(a) && !b.Proxy.CoversAddr(a) {
		trying.Go(func() {
			<-headStart.Done()
			overQUIC.ID = b.askForID(ctx, overQUIC.Addrs[1])
			if overQUIC.ID != "" {
				stop()
			}
		})
	}
	id, err := dialAndIdentifyPeer(ctx, b.Key, b.DialPlain, network, address)
	if err == nil {
		stop()
	} else {
		err = learnFailureCause(ctx, err)
		defer time.AfterFunc(quicAfter, stop).Stop()
	}
	endHeadStart()
	trying.Wait()
	if err != nil && overQUIC.ID != "" {
		return overQUIC, nil
	}
	return peer.AddrInfo{ID: id, Addrs: []ma.Multiaddr{a}}, err
}

// askForID returns the ID of the peer at a, or "". libp2p dials only known IDs, but names the right one if it is given a wrong one.
func (b *bootstrapper) askForID(ctx context.Context, a ma.Multiaddr) peer.ID {
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil || ctx.Err() != nil {
		return ""
	}
	nobody, _ := peer.IDFromPrivateKey(key) // the key is valid
	defer b.Host.Peerstore().ClearAddrs(nobody)
	mismatch, _ := errors.AsType[sec.ErrPeerIDMismatch](b.dialPeer(ctx, peer.AddrInfo{ID: nobody, Addrs: []ma.Multiaddr{a}}))
	return mismatch.Actual
}

func haveSameFirstAddr(a, b peer.AddrInfo) bool {
	return len(a.Addrs) > 0 && len(b.Addrs) > 0 && a.Addrs[0].Equal(b.Addrs[0])
}
