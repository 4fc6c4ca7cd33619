package fetch

import (
	"context"
	"net"
	"testing"

	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

// While renewMainConn dials the lost peer, upgradeConn replaces the connection. Then the dial fails.
func TestRenewalUsesABetterConnectionAfterAFailedDial(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	at, err := manet.FromNetAddr(l.Addr())
	if err != nil {
		t.Fatal(err)
	}
	self, _ := startEngine(t)
	id := peertest.Start(t, nil, nil).ID()
	ours, theirs := peertest.NewPipe()
	r := NewRemote(id, node.StreamOf(ours), nil)
	defer r.Close()
	r.opener = &streamOpener{node: self, to: id, reopening: make(chan struct{}, 1)}
	r.renewals.atLimit = true // so that the connection may be renewed
	lost := r.lanes.main
	lost.addrs = []ma.Multiaddr{at}
	theirs.Reset()
	<-lost.done
	renewed := make(chan bool, 1)
	go func() { renewed <- r.renewMainConn(t.Context(), lost) }()
	dial, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	better, _ := peertest.NewPipe()
	r.mu.Lock()
	r.lanes.main = newLane(node.StreamOf(better), nil, nil)
	r.mu.Unlock()
	dial.Close()
	l.Close()
	if !<-renewed {
		t.Error("renew reports no usable connection, although there is a better one")
	}
}

// A request that has ended must not wait until another goroutine has replaced the connection.
func TestEndedRequestDoesNotWaitForARenewal(t *testing.T) {
	r := &Remote{opener: &streamOpener{reopening: make(chan struct{}, 1)}}
	r.opener.lockReopening(t.Context())
	ctx, end := context.WithCancel(t.Context())
	end()
	if r.renewMainConn(ctx, nil) {
		t.Error("renew reports a connection, although the lost one was not replaced")
	}
}
