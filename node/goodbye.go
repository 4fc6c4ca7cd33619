package node

import (
	"context"
	"io"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/limit"
	"github.com/p2pshare/p2pshare/node/kit/patience"
)

// A goodbye is a stream of its own, and no error code of the connection. The streams of a peer that stops end before its
// connections do, and WebRTC has no such codes.

const (
	// goodbyeProtocol has no data. The peer that stops opens a stream, and the other peer closes it.
	goodbyeProtocol = "/p2pshare/goodbye/1"
	// goodbyeWait limits the time for all goodbyes, because a receiver may be offline.
	goodbyeWait = 2 * time.Second
	// goodbyeMemory is how long a goodbye explains the absence of a peer. It is longer than a command waits.
	goodbyeMemory = 10 * time.Minute
	goodbyesMax   = 1024
)

// SayGoodbye tells the peers that exchange content with this one that its user has stopped it on purpose. Their errors then match
// ErrGoodbye. Afterwards the node accepts no connections, so the caller must close it.
func (n *Node) SayGoodbye(ctx context.Context) {
	n.gater.hasLeft.Store(true)
	ctx, cancel := patience.WithTimeout(network.WithNoDial(ctx, "goodbye"), goodbyeWait)
	defer cancel()

	var telling sync.WaitGroup
	for _, p := range n.bulk.ListContentPeers() {
		known, _ := n.host.Peerstore().GetProtocols(p) // without any, the peer has not been identified yet
		if n.Speaks(p, goodbyeProtocol) || len(known) == 0 {
			telling.Go(func() { n.sayGoodbyeTo(ctx, p) })
		}
	}
	telling.Wait()
}

// sayGoodbyeTo ignores errors, because a peer without the goodbye only waits longer.
func (n *Node) sayGoodbyeTo(ctx context.Context, p peer.ID) {
	s, err := n.Open(ctx, p, goodbyeProtocol, OpenOptions{Relay: true})
	if err != nil {
		return
	}
	defer s.Reset()
	defer context.AfterFunc(ctx, func() { s.Reset() })()

	if s.CloseWrite() == nil {
		io.CopyN(io.Discard, s, 1)
	}
}

func (n *Node) listenForGoodbyes() {
	n.AdmitOutsiders(goodbyeProtocol)
	n.Handle(goodbyeProtocol, HandlerConfig{PerPeer: 1}, func(_ context.Context, s network.Stream) error {
		n.losses.goodbyes.record(s.Conn().RemotePeer())
		return nil
	})
}

// goodbyes remembers the peers that have said goodbye. Its methods are safe for concurrent use.
type goodbyes struct {
	mu sync.Mutex
	at map[peer.ID]time.Time // guarded by mu
}

func (g *goodbyes) record(p peer.ID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.at == nil {
		g.at = map[peer.ID]time.Time{}
	}
	limit.MakeRoom(g.at, goodbyesMax)
	g.at[p] = time.Now()
}

func (g *goodbyes) has(p peer.ID) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	at, ok := g.at[p]
	return ok && time.Since(at) < goodbyeMemory
}

// forgetIfBack is called when c has got a stream.
func (g *goodbyes) forgetIfBack(c network.Conn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if at, ok := g.at[c.RemotePeer()]; ok && c.Stat().Opened.After(at) {
		delete(g.at, c.RemotePeer())
	}
}
