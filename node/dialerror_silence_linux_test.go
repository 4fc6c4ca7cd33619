package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// silentAddr is an address at which nothing comes back: the queue of connections that wait to be accepted is
// full, so that the kernel drops what comes.
func silentAddr(t *testing.T) ma.Multiaddr {
	t.Helper()
	a, _ := silentUntil(t)
	return a
}

// silentUntil is silentAddr, until it is ended: then the machine says that nobody listens.
func silentUntil(t *testing.T) (addr ma.Multiaddr, end func()) {
	t.Helper()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	end = sync.OnceFunc(func() { syscall.Close(fd) }) // by a second call, the number may belong to another test
	t.Cleanup(end)
	if err := errors.Join(syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}), syscall.Listen(fd, 0)); err != nil {
		t.Fatal(err)
	}
	at, err := syscall.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	port := at.(*syscall.SockaddrInet4).Port
	failed := 0 // in a row, because a busy machine may answer one dial late
	for range 64 {
		c, err := net.DialTimeout("tcp4", fmt.Sprintf("127.0.0.1:%d", port), 200*time.Millisecond)
		if err == nil {
			t.Cleanup(func() { c.Close() })
			failed = 0
		} else {
			failed++
			if failed == 2 {
				return ma.StringCast(fmt.Sprintf("/ip4/127.0.0.1/tcp/%d", port)), end
			}
		}
	}
	t.Fatal("a queue of length 0 takes 64 connections")
	return nil, nil
}

// The first dial fails at once. libp2p would then refuse to dial for five seconds.
func TestConnectToAPeerThatHasJustStarted(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.2:0")
	if err != nil {
		t.Skipf("needs a second loopback address: %v", err)
	}
	l.Close()
	n, _ := start(t, Config{NoDHT: true})
	c := Config{NoDHT: true, Dir: t.TempDir(), Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.2/tcp/0")}} // no other test takes its port
	gone, stop := start(t, c)
	p := gone.AddrInfo()
	stop()
	if err := gone.Close(); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := n.Connect(t.Context(), p); err == nil {
			t.Fatal("connected to a stopped peer")
		}
	}
	c.Listen = p.Addrs[:1]
	start(t, c)
	if err := n.Connect(t.Context(), p); err != nil {
		t.Error(err)
	}
}

func TestConnectTellsSilenceFromRefusal(t *testing.T) {
	testset.Long(t, "waits for seconds")
	t.Parallel()
	n, _ := start(t, Config{NoDHT: true})
	gone, stop := start(t, Config{NoDHT: true})
	dead := gone.AddrInfo()
	stop()
	if err := gone.Close(); err != nil {
		t.Fatal(err)
	}
	if err := n.Connect(t.Context(), dead); err == nil || errors.Is(err, ErrNoAnswer) {
		t.Errorf("Connect to a closed port = %v, want an error that is not ErrNoAnswer", err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	silent := peer.AddrInfo{ID: dead.ID, Addrs: []ma.Multiaddr{silentAddr(t)}}
	n.host.Peerstore().ClearAddrs(dead.ID)
	n.host.Network().(*swarm.Swarm).Backoff().Clear(dead.ID)
	if err := n.Connect(ctx, silent); !errors.Is(err, ErrNoAnswer) {
		t.Errorf("Connect to where nothing answers = %v, want ErrNoAnswer", err)
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if err := n.Connect(canceled, silent); errors.Is(err, ErrNoAnswer) {
		t.Errorf("Connect after Ctrl-C = %v, want no word about the peer", err)
	}
}
