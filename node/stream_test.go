package node

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
)

func TestHandlerEndsWithRun(t *testing.T) {
	server, err := New(t.Context(), Config{Listen: loopback(0), NoDHT: true, NoMulticast: true})
	if err != nil {
		t.Fatal(err)
	}
	entered := make(chan struct{})
	left := make(chan struct{})
	server.Handle(echo, HandlerConfig{}, func(ctx context.Context, s network.Stream) error {
		close(entered)
		defer close(left)
		_, err := io.Copy(io.Discard, s) // until the stream is reset
		return err
	})
	stop := run(t, server)
	client, _ := start(t, Config{NoDHT: true})
	s := openEcho(t, client, server)
	defer s.Reset()
	<-entered
	stop()
	select {
	case <-left:
	default:
		t.Error("Run returned before the handler had")
	}
}

func openEcho(t *testing.T, client, server *Node) network.Stream {
	t.Helper()
	if err := client.Connect(t.Context(), server.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	s, err := client.Open(t.Context(), server.ID(), echo, OpenOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Write([]byte{1}); err != nil { // the negotiation is lazy
		t.Fatal(err)
	}
	return s
}

func TestStreamsOfOnePeerAreBounded(t *testing.T) {
	server, err := New(t.Context(), Config{Listen: loopback(0), NoDHT: true, NoMulticast: true})
	if err != nil {
		t.Fatal(err)
	}
	server.Handle(echo, HandlerConfig{PerPeer: 2}, func(_ context.Context, s network.Stream) error {
		_, err := io.Copy(s, s)
		return err
	})
	run(t, server)
	client, _ := start(t, Config{NoDHT: true})
	answers := func(s network.Stream) bool {
		_, err := io.ReadFull(s, make([]byte, 1))
		return err == nil
	}
	first, second := openEcho(t, client, server), openEcho(t, client, server)
	if !answers(first) || !answers(second) {
		t.Fatal("a stream within the bound is not served")
	}
	third := openEcho(t, client, server)
	third.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
	if answers(third) {
		t.Error("a third stream is served, and two are allowed")
	}
	third.SetReadDeadline(time.Now().Add(time.Minute))
	first.Close()
	if !answers(third) {
		t.Fatal("the stream that waited is not served when another one was closed")
	}
	other, _ := start(t, Config{NoDHT: true})
	if !answers(openEcho(t, other, server)) {
		t.Error("another peer is not served")
	}
}
