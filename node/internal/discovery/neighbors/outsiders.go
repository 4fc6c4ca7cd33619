package neighbors

import (
	"context"
	"crypto/rand"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node/internal/discovery/lan"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/limit"
)

// A member of a closed network still syncs with devices that lack the key, and takes their codes. It finds them without telling
// the local network who it is or what it shares.

// outsider is a device without a network key whose announcement this peer has overheard. It is no neighbor: nothing is sent to
// it, so its addresses are only hints for a dial.
type outsider struct {
	boot  int64
	addrs []ma.Multiaddr
	seen  time.Time
}

func (l *Network) overhear(d lan.Datagram, now time.Time) {
	sender, p, err := verifyAndDecodePresence(d.Data)
	if err != nil || p.Type == presenceBye {
		return
	}
	heard := addrsOnArrivalLink(p, d)
	if len(heard) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	o := l.outsiders[sender]
	if o.boot != p.Boot || now.Sub(o.seen) >= neighborAge {
		o = outsider{boot: p.Boot}
	}
	if news := slices.DeleteFunc(heard, func(a ma.Multiaddr) bool { return ma.Contains(o.addrs, a) }); len(news) > 0 {
		o.addrs = slices.Concat(news, o.addrs)
		o.addrs = o.addrs[:min(len(o.addrs), neighborAddrsMax)]
		chans.TrySend(l.overheard, sender) // if nobody reads it, the next dial still finds the addresses
	}
	o.seen = now
	limit.MakeRoom(l.outsiders, neighborsMax)
	l.outsiders[sender] = o
}

// OutsiderAddrs returns where a device without the network key was recently heard.
func (l *Network) OutsiderAddrs(p peer.ID) []ma.Multiaddr {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if o := l.outsiders[p]; time.Since(o.seen) < neighborAge {
		return o.addrs
	}
	return nil
}

// Overheard receives the devices for which OutsiderAddrs has new addresses.
func (l *Network) Overheard() <-chan peer.ID {
	if l == nil {
		return nil
	}
	return l.overheard
}

// WantFromOutsiders is like Want, but asks the devices without a network key, under an identity that is used only once. In an
// open network it yields nothing.
func (l *Network) WantFromOutsiders(ctx context.Context, key mh.Multihash) iter.Seq[peer.AddrInfo] {
	return func(yield func(peer.AddrInfo) bool) {
		if l == nil || l.config.NetworkKey.IsZero() {
			return
		}
		anonymous, _, _ := crypto.GenerateEd25519Key(rand.Reader) // the reader never fails
		visitor, err := Open(Config{Port: l.config.Port, Key: anonymous, Visitor: true, Listens: l.config.Listens, Machine: l.config.Machine, Log: l.config.Log})
		if err != nil {
			l.config.Log.Warn("devices without the network key can't be asked", "err", err)
			return
		}
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		running.Go(func() { visitor.Run(ctx) }) // its only error is that of closing the sockets
		visitor.Want(ctx, key)(yield)
	}
}
