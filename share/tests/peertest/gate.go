package peertest

import (
	"context"
	"sync"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
)

// Gate is a peer that serves one content. It stops before answering a certain span request, and continues
// after pass.
type Gate struct {
	*node.Node
	Content content.ID
	Reached chan struct{} // closed when the gate has stopped
	open    chan struct{} // closed by pass
}

// OpenGate never stops.
const OpenGate = 1 << 30

// StartGate runs a gate that stops at the span request with the number after.
func StartGate(t *testing.T, data []byte, after int) *Gate {
	t.Helper()
	g := &Gate{Reached: make(chan struct{}), open: make(chan struct{})}
	var mu sync.Mutex
	spans := 0
	l := NewLiar(t, data, InSpans(func(l *Liar, tag uint32, q wire.DataRequest) []byte {
		if q.ID != l.ID {
			return Frame(wire.FrameError, tag, []byte{byte(wire.CodeNotHeld)})
		}
		mu.Lock()
		spans++
		n := spans
		mu.Unlock()
		if n == after {
			close(g.Reached)
		}
		if n >= after {
			<-g.open
		}
		return nil
	}))
	g.Content = l.ID
	g.Node = Start(t, nil, Handlers{wire.DataProtocol: l.Serve, wire.MetaProtocol: TellsPublic})
	t.Cleanup(g.Pass)
	return g
}

// TellsPublic answers as a peer that shares the content publicly and has no manifest.
func TellsPublic(_ context.Context, s network.Stream) error {
	in := wire.NewLineReader(s)
	for line, err := wire.ReadLine(in); err == nil; line, err = wire.ReadLine(in) {
		answer := wire.MetaAnswer{End: true, Error: "unknown op"}
		if q, err := wire.DecodeMetaRequest(line); err == nil && q.Op == wire.OpID {
			answer = wire.MetaAnswer{End: true, Scope: &wire.Scope{}}
		}
		if err := wire.WriteLine(s, answer); err != nil {
			return err
		}
	}
	return nil
}

// Pass lets the gate continue.
func (g *Gate) Pass() {
	select {
	case <-g.open:
	default:
		close(g.open)
	}
}

// AwaitGate waits until the gate has stopped, and with it the download whose result get receives.
func AwaitGate[Result any](t *testing.T, g *Gate, get <-chan Result) {
	t.Helper()
	select {
	case <-g.Reached:
	case r := <-get:
		t.Fatalf("Get has ended before the gate was reached: %v", r)
	}
}

// Film returns a request for the gate's content under the name film.mp4.
func (g *Gate) Film() names.What {
	return names.What{ID: g.Content, Name: "film.mp4", Kind: names.KindFile, Peers: []peer.AddrInfo{g.AddrInfo()}}
}
