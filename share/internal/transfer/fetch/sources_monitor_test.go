package fetch

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// cutConn is a connection that discards all data once the network has failed.
type cutConn struct {
	net.Conn
	cut *atomic.Bool
}

func (c cutConn) Write(p []byte) (int, error) {
	if c.cut.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// behindCable returns an address that leads to n, and a function that cuts the connections there. Neither side
// notices that, as after a power failure.
func behindCable(t *testing.T, n *node.Node) (at peer.AddrInfo, cut func()) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	near, err := manet.FromNetAddr(l.Addr())
	if err != nil {
		t.Fatal(err)
	}
	_, target, err := manet.DialArgs(n.Addrs()[0])
	if err != nil {
		t.Fatal(err)
	}
	isCut := new(atomic.Bool)
	var group sync.WaitGroup
	t.Cleanup(func() {
		l.Close()
		group.Wait()
	})
	group.Go(func() {
		for {
			from, err := l.Accept()
			if err != nil {
				return
			}
			to, err := net.Dial("tcp", target)
			if err != nil {
				from.Close()
				continue
			}
			for _, way := range [][2]net.Conn{{from, to}, {to, from}} {
				group.Go(func() {
					io.Copy(cutConn{way[0], isCut}, way[1])
					way[0].Close()
				})
			}
		}
	})
	return peer.AddrInfo{ID: n.ID(), Addrs: []ma.Multiaddr{near}}, func() { isCut.Store(true) }
}

// The requests are pending on bulk connections, which would time out much later than the test of the main one.
func TestSourceWithoutPowerIsDroppedSoon(t *testing.T) {
	testset.Long(t, "waits for seconds")
	t.Parallel() // it mostly waits
	data := sharetest.Bytes(content.GroupSize, "power")
	b := &peertest.BulkServer{Liar: peertest.NewLiar(t, data, peertest.NoLie)}
	at, cut := behindCable(t, peertest.StartBulk(t, b))
	self, getter := startEngine(t)
	if err := self.Connect(t.Context(), at); err != nil {
		t.Fatal(err)
	}
	r, err := getter.OpenRemote(t.Context(), at.ID, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.monitor.removed = make(chan struct{})
	r.OpenBulkConns(t.Context(), b.ID)
	r.opening.Wait()
	c := getter.NewSourceSet(report.NewMeter(nil, report.PhaseFetching), SourceOptions{})
	defer c.Close()
	c.live = append(c.live, r)
	c.group.Go(func() { c.monitorUntilDropped(t.Context(), r) })
	cut()
	err = r.Span(t.Context(), b.ID, int64(len(data)), content.Span{Count: 1}, func(int64, []byte) error { return nil })
	select {
	case <-r.monitor.removed:
	default:
		t.Errorf("the source was not dropped before its connections timed out: %v", err)
	}
}

// The data comes over the bulk connections, so the peer closes the idle libp2p connection. A later pause does not mean
// that the peer is offline.
func TestPauseAfterAnIdleConnectionWasClosed(t *testing.T) {
	l := peertest.NewLiar(t, []byte("data"), peertest.NoLie)
	synctest.Test(t, func(t *testing.T) {
		self, other := nodetest.NewPair(t, time.Millisecond)
		defer nodetest.Run(t, []*node.Node{self}, other.Run)()
		if err := self.Connect(t.Context(), other.AddrInfo()); err != nil {
			t.Fatal(err)
		}
		ours, theirs := peertest.NewPipe()
		defer theirs.Reset()
		r := NewRemote(other.ID(), node.StreamOf(ours), nil)
		r.monitor.removed = make(chan struct{})
		c := NewEngine(self, func(peer.ID) bool { return false }, func(bool) Source { return &madeSource{id: self.ID()} }).NewSourceSet(report.NewMeter(nil, report.PhaseFetching), SourceOptions{})
		defer c.Close()
		c.live = append(c.live, r)
		c.group.Go(func() { c.monitorUntilDropped(t.Context(), r) })
		time.Sleep(10 * time.Minute) // fake
		if self.Connected(other.ID()) {
			t.Fatal("the idle connection is still open")
		}
		go func() {
			tag, q := peertest.ReadRequest(t, theirs)
			time.Sleep(2 * deadAfter)
			theirs.Write(l.Honest(tag, q))
		}()
		if _, err := r.Size(t.Context(), l.ID); err != nil {
			t.Errorf("the source was dropped during a pause: %v", err)
		}
	})
}
