package node

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// cable is a way to a peer that can be cut: then nothing comes through it any more, and nobody is told.
type cable struct {
	addr ma.Multiaddr
	cut  func()
	slow *atomic.Bool // 1 KiB in 20 ms
}

func layCable(t *testing.T, to ma.Multiaddr) cable {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr, err := manet.FromNetAddr(l.Addr())
	if err != nil {
		t.Fatal(err)
	}
	_, target, err := manet.DialArgs(to)
	if err != nil {
		t.Fatal(err)
	}
	var whole sync.RWMutex // held for writing once it is cut
	var ends sync.WaitGroup
	var mu sync.Mutex
	var conns []net.Conn
	slow := new(atomic.Bool)
	carry := func(to, from net.Conn) {
		buf := make([]byte, 32<<10)
		for {
			n, err := from.Read(buf)
			whole.RLock()
			rest := buf[:n]
			for slow.Load() && len(rest) > 1<<10 && err == nil {
				time.Sleep(20 * time.Millisecond)
				_, err = to.Write(rest[:1<<10])
				rest = rest[1<<10:]
			}
			if err == nil || err == io.EOF {
				_, err = to.Write(rest)
			}
			whole.RUnlock()
			if err != nil {
				return
			}
		}
	}
	ends.Go(func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			far, err := net.Dial("tcp", target)
			if err != nil {
				near.Close()
				continue
			}
			mu.Lock()
			conns = append(conns, near, far)
			mu.Unlock()
			ends.Go(func() { carry(near, far) })
			ends.Go(func() { carry(far, near) })
		}
	})
	once := sync.OnceFunc(whole.Lock)
	t.Cleanup(func() {
		once()
		whole.Unlock()
		l.Close()
		mu.Lock()
		for _, c := range conns {
			c.Close()
		}
		mu.Unlock()
		ends.Wait()
	})
	return cable{addr, once, slow}
}

func TestAConnectionThatLeadsNowhereIsEnded(t *testing.T) {
	t.Parallel()
	far, _ := start(t, Config{NoDHT: true})
	n, _ := start(t, Config{NoDHT: true})
	way := layCable(t, far.Addrs()[0])
	if err := n.Connect(t.Context(), peer.AddrInfo{ID: far.ID(), Addrs: []ma.Multiaddr{way.addr}}); err != nil {
		t.Fatal(err)
	}
	conns := n.host.Network().Conns()
	test := func() {
		n.checker.CheckConns(t.Context(), conns, func(network.Conn) time.Duration { return time.Second })
	}
	test()
	if n.host.Network().Connectedness(far.ID()) != network.Connected {
		t.Fatal("a connection that works was ended")
	}
	way.cut()
	for range 5 { // an answer from before the cut may still arrive
		test()
		if n.host.Network().Connectedness(far.ID()) != network.Connected {
			return
		}
	}
	t.Error("a connection without any answers is still open")
}

// TestASlowLineIsNotDead has an answer wait behind what was asked for before.
func TestASlowLineIsNotDead(t *testing.T) {
	testset.Long(t, "waits for seconds")
	t.Parallel()
	const size = 100 << 10 // two seconds
	far, _ := start(t, Config{NoDHT: true})
	far.Handle("/much/1", HandlerConfig{}, func(_ context.Context, s network.Stream) error {
		_, err := s.Write(make([]byte, size))
		return err
	})
	n, _ := start(t, Config{NoDHT: true})
	way := layCable(t, far.Addrs()[0])
	if err := n.Connect(t.Context(), peer.AddrInfo{ID: far.ID(), Addrs: []ma.Multiaddr{way.addr}}); err != nil {
		t.Fatal(err)
	}
	way.slow.Store(true)
	s, err := n.Open(t.Context(), far.ID(), "/much/1", OpenOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Reset()
	if _, err := io.ReadFull(s, make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	n.checker.CheckConns(t.Context(), n.host.Network().Conns(), func(network.Conn) time.Duration { return time.Second })
	if n, err := io.Copy(io.Discard, s); err != nil || n != size-1 {
		t.Errorf("%d bytes came, %v, want %d", n, err, size-1)
	}
}
