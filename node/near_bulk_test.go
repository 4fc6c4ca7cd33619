package node

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/streams/transports"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// echoStream answers what comes until the other side closes or resets.
func echoStream(_ context.Context, s Stream) error {
	_, err := io.Copy(s, s)
	return err
}

// startBulk runs a server of echo, and a client that is connected to it.
func startBulk(t *testing.T, c HandlerConfig, fn func(context.Context, Stream) error) (server, client *Node, stop func()) {
	t.Helper()
	return startBulkAt(t, loopback(0), c, fn)
}

// onEachTransport runs a test for a server that listens only for TCP, and for one that listens only for QUIC.
func onEachTransport(t *testing.T, test func(t *testing.T, listen []ma.Multiaddr)) {
	t.Run("TCP", func(t *testing.T) { test(t, loopback(0)) })
	t.Run("QUIC", func(t *testing.T) { test(t, loopbackQUIC) })
}

func startBulkAt(t *testing.T, listen []ma.Multiaddr, c HandlerConfig, fn func(context.Context, Stream) error) (server, client *Node, stop func()) {
	t.Helper()
	server, err := New(t.Context(), Config{Listen: listen, NoDHT: true, NoMulticast: true})
	if err != nil {
		t.Fatal(err)
	}
	server.HandleBulk(echo, c, c, fn)
	stop = run(t, server)
	client, _ = start(t, Config{NoDHT: true})
	if err := client.Connect(t.Context(), server.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	return server, client, stop
}

func openBulk(t *testing.T, client *Node, p peer.ID) Stream {
	t.Helper()
	s, err := client.OpenBulk(t.Context(), p, echo)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Reset() })
	if err := errors.Join(s.SetReadDeadline(time.Now().Add(20*time.Second)), s.SetWriteDeadline(time.Now().Add(20*time.Second))); err != nil {
		t.Fatal(err)
	}
	return s
}

// answers tells whether one byte comes back.
func answers(s Stream) bool {
	b := []byte{7}
	_, err := s.Write(b)
	if err == nil {
		_, err = io.ReadFull(s, b)
	}
	return err == nil && b[0] == 7
}

func TestBulkConnectionCarriesBytesBothWays(t *testing.T) { onEachTransport(t, testBytesBothWays) }

func testBytesBothWays(t *testing.T, listen []ma.Multiaddr) {
	from := make(chan peer.ID, 1)
	server, client, _ := startBulkAt(t, listen, HandlerConfig{}, func(ctx context.Context, s Stream) error {
		from <- s.Peer()
		return echoStream(ctx, s)
	})
	s := openBulk(t, client, server.ID())
	data := make([]byte, 10<<20)
	rand.Read(data)
	sent := make(chan error, 1)
	go func() {
		var errs []error
		for rest, n := data, 1; len(rest) > 0; n = n*3 + 1 { // from single bytes to megabytes
			n = min(n, len(rest))
			_, err := s.Write(rest[:n])
			errs = append(errs, err)
			rest = rest[n:]
		}
		sent <- errors.Join(errs...)
	}()
	got := make([]byte, len(data))
	if _, err := io.ReadFull(s, got); err != nil || !bytes.Equal(got, data) {
		t.Fatalf("what came back is not what was sent: %v", err)
	}
	if err := <-sent; err != nil {
		t.Fatal(err)
	}
	if p := <-from; p != client.ID() || s.Peer() != server.ID() || s.Via() != ViaLAN {
		t.Errorf("the server sees %s, the client %s over %s", p, s.Peer(), s.Via())
	}
	s.SetReadDeadline(time.Now().Add(-time.Second))
	if _, err := s.Read(got); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("Read after the deadline = %v", err)
	}
	s.SetReadDeadline(time.Now().Add(20 * time.Second))
	if !answers(s) {
		t.Error("a deadline that has passed is the connection's end")
	}
}

func TestHandlerOfABulkConnectionEndsWithRun(t *testing.T) {
	onEachTransport(t, testHandlerEndsWithRun)
}

func testHandlerEndsWithRun(t *testing.T, listen []ma.Multiaddr) {
	entered := make(chan struct{})
	left := make(chan struct{})
	server, client, stop := startBulkAt(t, listen, HandlerConfig{}, func(_ context.Context, s Stream) error {
		close(entered)
		defer close(left)
		_, err := io.Copy(io.Discard, s)
		return err
	})
	openBulk(t, client, server.ID())
	<-entered
	stop()
	select {
	case <-left:
	default:
		t.Error("Run returned before the handler had")
	}
}

func TestBulkConnectionsOfOnePeerAreBounded(t *testing.T) { onEachTransport(t, testBoundOfOnePeer) }

func testBoundOfOnePeer(t *testing.T, listen []ma.Multiaddr) {
	server, client, _ := startBulkAt(t, listen, HandlerConfig{PerPeer: 2}, echoStream)
	first := openBulk(t, client, server.ID())
	second := openBulk(t, client, server.ID())
	if !answers(first) || !answers(second) {
		t.Fatal("a connection within the bound is not served")
	}
	if answers(openBulk(t, client, server.ID())) {
		t.Error("a third connection is served, and two are allowed")
	}
	first.Close()
	// Leaving the count comes after the close: ask until it has.
	deadline := time.Now().Add(time.Minute)
	for !answers(openBulk(t, client, server.ID())) {
		if time.Now().After(deadline) {
			t.Fatal("no connection is served after one was closed")
		}
	}
}

func TestBulkConnectionIsToTheRightPeerOnly(t *testing.T) {
	server, client, _ := startBulk(t, HandlerConfig{}, echoStream)
	other, _ := start(t, Config{NoDHT: true})
	if c, err := client.bulk.Dial(t.Context(), other.ID(), echo, server.Addrs()[0]); err == nil {
		t.Errorf("a connection to %s was opened to %s", other.ID(), c.Peer())
	}
	if c, err := client.bulk.Dial(t.Context(), server.ID(), "/test/unknown/1", server.Addrs()[0]); err == nil {
		t.Errorf("a connection with an unknown protocol was opened to %s", c.Peer())
	}
}

// TestBulkConnectionWithoutAProtocolIsRefused has a peer that is connected shake hands and name no protocol,
// which TLS lets pass.
func TestBulkConnectionWithoutAProtocolIsRefused(t *testing.T) {
	server, client, _ := startBulk(t, HandlerConfig{}, echoStream)
	_, host, err := manet.DialArgs(server.Addrs()[0])
	if err != nil {
		t.Fatal(err)
	}
	c, err := net.Dial("tcp", host)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	config, _ := client.bulk.Identity.ConfigForPeer(server.ID())
	config.NextProtos = nil
	s := tls.Client(c, config)
	if err := errors.Join(s.SetDeadline(time.Now().Add(20*time.Second)), s.Handshake()); err != nil {
		t.Fatal(err)
	}
	if n, err := s.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("Read = %d, %v, want an end", n, err)
	}
	if !answers(openBulk(t, client, server.ID())) {
		t.Error("another connection is not served")
	}
}

func TestBulkConnectionNeedsOneOfLibp2p(t *testing.T) {
	server, client, _ := startBulk(t, HandlerConfig{}, echoStream)
	stranger, _ := start(t, Config{NoDHT: true})
	c, err := stranger.bulk.Dial(t.Context(), server.ID(), echo, server.Addrs()[0])
	if err == nil {
		defer c.Reset()
		c.SetReadDeadline(time.Now().Add(20 * time.Second))
		if answers(c) {
			t.Error("a peer that is not connected is served")
		}
	}
	if !answers(openBulk(t, client, server.ID())) {
		t.Error("a peer that is connected is not served")
	}
}

func TestThereIsNoBulkConnectionToAPeerThatIsNotConnected(t *testing.T) {
	client, _ := start(t, Config{NoDHT: true})
	if _, err := client.OpenBulk(t.Context(), client.ID(), echo); !errors.Is(err, transports.ErrNoBulk) {
		t.Errorf("OpenBulk = %v, want ErrNoBulk", err)
	}
}

func TestCloseOfABulkConnectionLosesNoData(t *testing.T) {
	onEachTransport(t, func(t *testing.T, listen []ma.Multiaddr) {
		data := make([]byte, 200<<10)
		rand.Read(data)
		server, client, _ := startBulkAt(t, listen, HandlerConfig{}, func(_ context.Context, s Stream) error {
			_, err := s.Write(data)
			return err
		})
		if got, err := io.ReadAll(openBulk(t, client, server.ID())); err != nil || !bytes.Equal(got, data) {
			t.Errorf("%d of %d bytes have arrived: %v", len(got), len(data), err)
		}
	})
}

func TestBulkConnectionsOfAClosedNetworkAreOnlyForMembers(t *testing.T) {
	onEachTransport(t, func(t *testing.T, listen []ma.Multiaddr) {
		secret := NewNetworkKey()
		server, err := New(t.Context(), Config{Listen: listen, NetworkKey: secret, NoDHT: true, NoMulticast: true})
		if err != nil {
			t.Fatal(err)
		}
		server.HandleBulk(echo, HandlerConfig{}, HandlerConfig{}, echoStream)
		run(t, server)
		for isMember, key := range map[bool]NetworkKey{true: secret, false: NewNetworkKey()} {
			client, _ := start(t, Config{NoDHT: true, NetworkKey: key})
			if err := client.host.Connect(t.Context(), server.AddrInfo()); err != nil {
				t.Fatal(err)
			}
			if got := answers(openBulk(t, client, server.ID())); got != isMember {
				t.Errorf("member: %t, served: %t", isMember, got)
			}
		}
	})
}

// The peer has announced a TCP port that never answers, like one behind a router.
func TestBulkConnectionTakesQUICIfTCPIsSilent(t *testing.T) {
	server, client, _ := startBulkAt(t, loopbackQUIC, HandlerConfig{}, echoStream)
	silent, err := manet.Listen(loopback(0)[0])
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	client.host.Peerstore().AddAddr(server.ID(), silent.Multiaddr(), time.Hour)
	for range 2 {
		if s := openBulk(t, client, server.ID()); !IsBulkOverQUIC(s) || !answers(s) {
			t.Fatal("there is no working connection over QUIC")
		}
	}
	if conns := client.host.Network().ConnsToPeer(server.ID()); len(conns) != 1 {
		t.Errorf("libp2p has %d connections, want only its own", len(conns))
	}
}

// A peer of an earlier version, like any other of libp2p, does not know the ALPN of bulk connections.
func TestPeerWithoutBulkConnectionsOverQUICStaysConnected(t *testing.T) {
	other, err := libp2p.New(libp2p.ListenAddrs(loopbackQUIC...), libp2p.DisableRelay(), libp2p.DisableMetrics())
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	for range 2 { // its listener also survives
		client, _ := start(t, Config{NoDHT: true})
		if err := client.Connect(t.Context(), peer.AddrInfo{ID: other.ID(), Addrs: other.Addrs()}); err != nil {
			t.Fatal(err)
		}
		if _, err := client.OpenBulk(t.Context(), other.ID(), echo); err == nil || !client.Connected(other.ID()) {
			t.Errorf("OpenBulk = %v, and connected is %t", err, client.Connected(other.ID()))
		}
	}
}

func TestEveryListenerTakesBulkConnections(t *testing.T) {
	any := loopback(0)[0]
	server, err := New(t.Context(), Config{Listen: []ma.Multiaddr{any, any, any}, NoDHT: true, NoMulticast: true})
	if err != nil {
		t.Fatal(err)
	}
	server.HandleBulk(echo, HandlerConfig{}, HandlerConfig{}, echoStream)
	run(t, server)
	addrs := server.Addrs()
	if len(addrs) != 3 {
		t.Fatalf("it listens on %v, want three ports", addrs)
	}
	for _, a := range addrs {
		client, _ := start(t, Config{NoDHT: true})
		if err := client.Connect(t.Context(), peer.AddrInfo{ID: server.ID(), Addrs: []ma.Multiaddr{a}}); err != nil {
			t.Fatal(err)
		}
		if !answers(openBulk(t, client, server.ID())) {
			t.Errorf("no bulk connection at %s", a)
		}
	}
}

// A peer that was dialled by the other side is asked at the port that it has told, and nowhere but on its own
// host.
func TestBulkAddressIsOnThePeersOwnHost(t *testing.T) {
	server, err := New(t.Context(), Config{Listen: loopback(0), NoDHT: true, NoMulticast: true})
	if err != nil {
		t.Fatal(err)
	}
	server.HandleBulk(echo, HandlerConfig{}, HandlerConfig{}, echoStream)
	run(t, server)
	getter, _ := start(t, Config{NoDHT: true})
	if err := server.Connect(t.Context(), getter.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	store := getter.host.Peerstore()
	store.ClearAddrs(server.ID()) // and what identify says later comes beside what is set here
	store.AddAddr(server.ID(), ma.StringCast("/ip4/192.0.2.7/tcp/80"), time.Hour)
	store.AddAddr(server.ID(), server.Addrs()[0], time.Hour)
	if a := getter.bulk.AddrOf(server.ID()); a == nil || !a.Equal(server.Addrs()[0]) {
		t.Errorf("address for bulk connections is %v, want %v", a, server.Addrs()[0])
	}
	if !answers(openBulk(t, getter, server.ID())) {
		t.Error("the peer that dialled does not answer")
	}
}

func TestHandshakesThatDoNotEndAreBounded(t *testing.T) {
	server, client, _ := startBulk(t, HandlerConfig{}, echoStream)
	network, address, err := manet.DialArgs(server.Addrs()[0])
	if err != nil {
		t.Fatal(err)
	}
	const more = 8
	testset.MeasuredWithin(t, transports.BulkAcceptTimeout/2, "the end of excess handshakes", func() time.Duration {
		ended := make(chan error, transports.HandshakesPerAddress+more)
		var conns []net.Conn
		for range transports.HandshakesPerAddress + more {
			c, err := net.Dial(network, address)
			if err != nil {
				t.Fatal(err)
			}
			conns = append(conns, c)
			defer c.Close()
			c.SetDeadline(time.Now().Add(20 * time.Second))
			if _, err := c.Write([]byte{0x16, 3, 1}); err != nil {
				t.Fatal(err)
			}
			go func() {
				_, err := c.Read(make([]byte, 1))
				ended <- err
			}()
		}
		start := time.Now()
		for range more {
			<-ended
		}
		took := time.Since(start)
		for _, c := range conns {
			c.Close()
		}
		for range transports.HandshakesPerAddress {
			<-ended
		}
		return took
	})
	deadline := time.Now().Add(time.Minute)
	for {
		s, err := client.OpenBulk(t.Context(), server.ID(), echo)
		if err == nil {
			defer s.Reset()
			s.SetReadDeadline(deadline)
			if answers(s) {
				return
			}
		}
		if time.Now().After(deadline) {
			t.Fatalf("no handshake succeeds after those: %v", err)
		}
	}
}

func TestHandshakeThatDoesNotEndIsCut(t *testing.T) {
	testset.Long(t, "waits for seconds")
	t.Parallel()
	server, _, _ := startBulk(t, HandlerConfig{}, echoStream)
	network, address, err := manet.DialArgs(server.Addrs()[0])
	if err != nil {
		t.Fatal(err)
	}
	c, err := net.Dial(network, address)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(4 * transports.BulkAcceptTimeout))
	if _, err := c.Write([]byte{0x16, 3, 1}); err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(io.Discard, c); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("a handshake that does not go on is waited for")
	}
}

func TestSecuredStreamIsWhole(t *testing.T) {
	server, err := New(t.Context(), Config{Listen: loopback(0), NoDHT: true, NoMulticast: true})
	if err != nil {
		t.Fatal(err)
	}
	sums := make(chan [32]byte, 1)
	server.Handle(echo, HandlerConfig{}, func(_ context.Context, s network.Stream) error {
		h := sha256.New()
		_, err := io.Copy(h, s)
		sums <- [32]byte(h.Sum(nil))
		return err
	})
	run(t, server)
	client, _ := start(t, Config{NoDHT: true})
	if err := client.Connect(t.Context(), server.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	s, err := client.Open(t.Context(), server.ID(), echo, OpenOptions{})
	if err != nil {
		t.Fatal(err)
	}
	data := make([]byte, 20<<20)
	rand.Read(data)
	for rest, n := data, 1; len(rest) > 0; n = n*2 + 1 {
		n = min(n, len(rest))
		if _, err := s.Write(rest[:n]); err != nil {
			t.Fatal(err)
		}
		rest = rest[n:]
	}
	s.CloseWrite()
	if got := <-sums; got != sha256.Sum256(data) {
		t.Error("what was sent over a libp2p stream is not what came")
	}
}
