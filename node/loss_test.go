package node

import (
	"context"
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/kit/errno"
)

// farEnd is what the other peer of a stream can do.
type farEnd struct{ sayGoodbye, stop func() }

// lossWays open a stream that has carried one byte, over each kind of connection.
var lossWays = map[string]func(*testing.T) (Stream, farEnd){
	"TCP":            func(t *testing.T) (Stream, farEnd) { return openToServer(t, loopback(0), false) },
	"QUIC":           func(t *testing.T) (Stream, farEnd) { return openToServer(t, loopbackQUIC, false) },
	"bulk over TCP":  func(t *testing.T) (Stream, farEnd) { return openToServer(t, loopback(0), true) },
	"bulk over QUIC": func(t *testing.T) (Stream, farEnd) { return openToServer(t, loopbackQUIC, true) },
	"relay":          openThroughRelay,
	"WebRTC":         acceptFromPage,
}

func openToServer(t *testing.T, listen []ma.Multiaddr, isBulk bool) (Stream, farEnd) {
	server, caller, stop := startBulkAt(t, listen, HandlerConfig{}, echoStream)
	far := farEnd{func() { server.SayGoodbye(t.Context()) }, stop}
	if isBulk {
		return expectEcho(t, openBulk(t, caller, server.ID())), far
	}
	return openContentWithEcho(t, caller, server.ID()), far
}

func openContentWithEcho(t *testing.T, from *Node, to peer.ID) Stream {
	s, err := from.OpenContent(t.Context(), to, echo, OpenOptions{Relay: true})
	if err != nil {
		t.Fatal(err)
	}
	return expectEcho(t, StreamOf(s))
}

func expectEcho(t *testing.T, s Stream) Stream {
	if !answers(s) {
		t.Fatal("the stream does not work")
	}
	return s
}

func openThroughRelay(t *testing.T) (Stream, farEnd) {
	relay, _ := start(t, Config{Role: RoleHelper, Relay: RelayConfig{Rate: 1 << 20}})
	startUnreachable := func() (*Node, func()) {
		n, err := New(t.Context(), Config{Listen: []ma.Multiaddr{}, NoDHT: true, NoMulticast: true})
		if err != nil {
			t.Fatal(err)
		}
		n.HandleBulk(echo, HandlerConfig{}, HandlerConfig{}, echoStream)
		return n, run(t, n)
	}
	server, stop := startUnreachable()
	caller, _ := startUnreachable()

	if err := server.Connect(t.Context(), relay.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	if _, err := client.Reserve(t.Context(), server.host, relay.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	through := relay.Addrs()[0].Encapsulate(ma.StringCast("/p2p/" + relay.ID().String() + "/p2p-circuit"))
	if err := caller.Connect(t.Context(), peer.AddrInfo{ID: server.ID(), Addrs: []ma.Multiaddr{through}}); err != nil {
		t.Fatal(err)
	}

	s := openContentWithEcho(t, caller, server.ID())
	if s.Via() != ViaRelay {
		t.Fatalf("the stream goes via %s, want a relay", s.Via())
	}
	return s, farEnd{func() { server.SayGoodbye(t.Context()) }, stop}
}

func acceptFromPage(t *testing.T) (Stream, farEnd) {
	n, _ := start(t, Config{Listen: loopbackQUIC, NoDHT: true})
	accepted := make(chan network.Stream)
	n.Handle(pageEcho, HandlerConfig{}, func(ctx context.Context, s network.Stream) error {
		accepted <- s
		<-ctx.Done()
		return nil
	})

	h := page(t)
	if err := h.Connect(t.Context(), n.BrowserAddrs()[0]); err != nil {
		t.Fatal(err)
	}
	far, err := h.NewStream(t.Context(), n.ID(), pageEcho)
	if err != nil {
		t.Fatal(err)
	}
	go io.Copy(far, far) // ends with the host

	sayGoodbye := func() {
		s, err := h.NewStream(t.Context(), n.ID(), goodbyeProtocol)
		if err != nil {
			t.Fatal(err)
		}
		io.Copy(io.Discard, s)
	}
	return expectEcho(t, StreamOf(<-accepted)), farEnd{sayGoodbye, func() { far.Reset(); h.Close() }}
}

// readUntilFailure returns the error of a read, or that of the following writes if the stream has had a regular end.
func readUntilFailure(s Stream) error {
	s.SetReadDeadline(time.Now().Add(time.Minute))
	_, err := s.Read(make([]byte, 1))
	for err == nil || err == io.EOF {
		_, err = s.Write([]byte{0})
	}
	return err
}

func TestEachTransportReportsTheSameLoss(t *testing.T) {
	for name, open := range lossWays {
		t.Run(name+", silent", func(t *testing.T) {
			s, _ := open(t)
			s.SetReadDeadline(time.Now().Add(time.Millisecond))
			if _, err := s.Read(make([]byte, 1)); LossOf(err) != ErrSilent || !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("Read = %v with the loss %q, want silence and os.ErrDeadlineExceeded", err, LossOf(err))
			}
		})

		t.Run(name+", broken", func(t *testing.T) {
			s, far := open(t)
			far.stop()
			if err := readUntilFailure(s); LossOf(err) != ErrBroken {
				t.Errorf("got %v with the loss %q, want %q", err, LossOf(err), ErrBroken)
			}
		})

		t.Run(name+", goodbye", func(t *testing.T) {
			s, far := open(t)
			far.sayGoodbye()
			far.stop()
			if err := readUntilFailure(s); LossOf(err) != ErrGoodbye {
				t.Errorf("got %v with the loss %q, want %q", err, LossOf(err), ErrGoodbye)
			}
		})
	}
}

func TestGoodbyeEndsWhenThePeerIsBack(t *testing.T) {
	dir := t.TempDir()
	startServer := func() (*Node, func()) {
		n, err := New(t.Context(), Config{Dir: dir, Listen: loopback(0), NoDHT: true, NoMulticast: true})
		if err != nil {
			t.Fatal(err)
		}
		n.HandleBulk(echo, HandlerConfig{}, HandlerConfig{}, echoStream)
		return n, run(t, n)
	}
	caller, _ := start(t, Config{NoDHT: true})
	connect := func(server *Node) Stream {
		if err := caller.Connect(t.Context(), server.AddrInfo()); err != nil {
			t.Fatal(err)
		}
		return openContentWithEcho(t, caller, server.ID())
	}

	server, stop := startServer()
	at := server.AddrInfo()
	connect(server)
	server.SayGoodbye(t.Context())
	stop()
	eventually(t, "the end of the connection", func() bool { return !caller.Connected(at.ID) })
	if err := caller.Connect(t.Context(), at); LossOf(err) != ErrGoodbye {
		t.Errorf("after a goodbye, Connect = %v with the loss %q", err, LossOf(err))
	}

	server, stop = startServer()
	s := connect(server)
	stop()
	if err := readUntilFailure(s); LossOf(err) != ErrBroken {
		t.Errorf("after a second run without a goodbye, got %v with the loss %q", err, LossOf(err))
	}
}

func TestOnlyTheDeviceItselfBreaksAHandshake(t *testing.T) {
	dialError := func(addr string, cause error) error {
		return &swarm.DialError{DialErrors: []swarm.TransportError{{Address: ma.StringCast(addr), Cause: cause}}}
	}

	for _, c := range []struct {
		err  error
		want Loss
	}{
		{dialError("/ip4/192.0.2.1/tcp/1", errno.ConnReset), ErrBroken},
		{dialError("/ip4/192.0.2.1/tcp/1", io.EOF), ErrBroken},
		{dialError("/ip4/192.0.2.1/tcp/1", errno.ConnRefused), ""},
		{dialError("/ip4/192.0.2.1/tcp/1/p2p-circuit", io.EOF), ""},
		{context.DeadlineExceeded, ErrSilent},
	} {
		if got := judgeAttempt(c.err, nil); got != c.want {
			t.Errorf("judgeAttempt(%v) = %q, want %q", c.err, got, c.want)
		}
	}
}
