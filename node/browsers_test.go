package node

import (
	"context"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	libp2pwebrtc "github.com/libp2p/go-libp2p/p2p/transport/webrtc"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/webrtc"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/pion/dtls/v3"
)

// page returns a host that connects like a web page: it does not listen, and only dials over WebRTC.
func page(t *testing.T) host.Host {
	t.Helper()
	h, err := libp2p.New(libp2p.NoListenAddrs, libp2p.DisableMetrics(), libp2p.Transport(libp2pwebrtc.New, libp2pwebrtc.WithDialerVersion(2)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	return h
}

var loopbackQUIC = []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/udp/0/quic-v1")}

const pageEcho = "/p2pshare/test/echo"

func serveEcho(n *Node) {
	n.Handle(pageEcho, HandlerConfig{}, func(_ context.Context, s network.Stream) error {
		_, err := io.Copy(s, s)
		return err
	})
}

func TestWebPagesConnectToThePortOfQUIC(t *testing.T) {
	n, err := New(t.Context(), Config{Listen: loopbackQUIC, NoDHT: true, NoMulticast: true})
	if err != nil {
		t.Fatal(err)
	}
	serveEcho(n)
	run(t, n)
	reach := n.BrowserAddrs()
	if len(reach) != 1 || reach[0].ID != n.ID() || len(reach[0].Addrs) != 1 {
		t.Fatalf("BrowserAddrs() = %v, want one address of this peer", reach)
	}
	if quic := n.Addrs()[0]; len(n.Addrs()) != 1 || !netaddr.SamePort(quic, reach[0].Addrs[0]) {
		t.Errorf("web pages use %s, want the port of %s", reach[0].Addrs[0], n.Addrs())
	}
	for _, a := range n.Addrs() {
		if netaddr.Has(a, ma.P_WEBRTC_DIRECT) {
			t.Errorf("an ordinary peer announces %s, which no other peer can dial", a)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute*patience.Factor)
	defer cancel()
	p := page(t)
	if err := p.Connect(ctx, reach[0]); err != nil {
		t.Fatal(err)
	}
	s, err := p.NewStream(ctx, n.ID(), pageEcho)
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Repeat("p2pshare ", 100_000)
	go func() {
		io.WriteString(s, want)
		s.CloseWrite()
	}()
	if got, err := io.ReadAll(s); err != nil || string(got) != want {
		t.Errorf("the peer returned %d bytes and %v, want the %d bytes that were sent", len(got), err, len(want))
	}
	other, _ := start(t, Config{Listen: loopbackQUIC, NoDHT: true})
	if err := other.Connect(ctx, n.AddrInfo()); err != nil {
		t.Errorf("QUIC on the same port: %v", err)
	}
}

// TestUnfinishedHandshakesLeavePeersServed begins 200 handshakes of web pages and never continues them. Other
// peers must still be able to connect, over QUIC at the same port.
func TestUnfinishedHandshakesLeavePeersServed(t *testing.T) {
	n, _ := start(t, Config{Listen: loopbackQUIC, NoDHT: true})
	at, err := manet.ToNetAddr(n.Addrs()[0][:2])
	if err != nil {
		t.Fatal(err)
	}
	hello := clientHello(t)
	for range 200 {
		s := listenUDP(t)
		if _, err := s.WriteTo(hello, at); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute*patience.Factor)
	defer cancel()
	for range 3 {
		other, _ := start(t, Config{Listen: loopbackQUIC, NoDHT: true})
		if err := other.Connect(ctx, n.AddrInfo()); err != nil {
			t.Error(err)
		}
	}
	if err := page(t).Connect(ctx, n.BrowserAddrs()[0]); err != nil {
		t.Errorf("a web page can't connect: %v", err)
	}
}

// clientHello returns the first packet of a web page's handshake.
func clientHello(t *testing.T) []byte {
	t.Helper()
	server, client := listenUDP(t), listenUDP(t)
	c, err := dtls.ClientWithOptions(client, server.LocalAddr(), dtls.WithInsecureSkipVerify(true))
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		c.Handshake()
	}()
	first := make([]byte, 1500)
	size, _, err := server.ReadFrom(first)
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
	<-done
	return first[:size]
}

func listenUDP(t *testing.T) net.PacketConn {
	t.Helper()
	s, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	return s
}

func TestNoBrowsersClosesThePortForWebPages(t *testing.T) {
	testset.Long(t, "waits for seconds")
	t.Parallel()
	on, _ := start(t, Config{Listen: loopbackQUIC, NoDHT: true})
	off, _ := start(t, Config{Listen: loopbackQUIC, NoDHT: true, NoBrowsers: true})
	if reach := off.BrowserAddrs(); reach != nil {
		t.Errorf("BrowserAddrs() = %v, want none", reach)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	at := webrtc.AddrsFor(off.Addrs(), on.listeners.webrtc.Certhash())
	err := page(t).Connect(ctx, peer.AddrInfo{ID: off.ID(), Addrs: at})
	if err == nil {
		t.Error("a web page has connected to a peer that accepts none")
	}
}

// TestBrowserAddrsLeadThroughTheRelay has a peer that is only reachable through a relay, and a page that knows
// nothing but its link.
func TestBrowserAddrsLeadThroughTheRelay(t *testing.T) {
	relay, _ := start(t, Config{Role: RoleHelper, Listen: loopbackQUIC, NoDHT: true})
	if addrs := relay.Addrs(); len(addrs) != 1 {
		t.Errorf("the relay announces %s, want only its QUIC address", addrs)
	}
	own := relay.BrowserAddrs()[0].Addrs[0]
	want := ma.StringCast(own.String() + "/p2p/" + relay.ID().String() + "/p2p-circuit")
	n, _ := start(t, Config{Listen: loopbackQUIC, NoDHT: true, Bootstrap: []peer.AddrInfo{relay.AddrInfo()},
		Announce: []ma.Multiaddr{ma.StringCast(relay.Addrs()[0].String() + "/p2p/" + relay.ID().String() + "/p2p-circuit")}}) // a peer announces no relay on loopback
	for deadline := time.Now().Add(10 * time.Second); !ma.Contains(n.BrowserAddrs()[0].Addrs, want); {
		if time.Now().After(deadline) {
			t.Fatalf("BrowserAddrs() = %s, want also %s", n.BrowserAddrs(), want)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// TestIdleListenerNeedsLittleMemory compares peers that accept web pages with others that do not.
func TestIdleListenerNeedsLittleMemory(t *testing.T) {
	testset.Slow(t)
	const peers = 8
	used := func() int {
		runtime.GC()
		runtime.GC() // also frees what has a finalizer
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc + m.StackInuse)
	}
	cost := func(c Config) int {
		before := used()
		for range peers {
			start(t, c)
		}
		return (used() - before) / peers
	}
	cost(Config{Listen: loopbackQUIC, NoDHT: true}) // fills caches and pools
	without := cost(Config{Listen: loopbackQUIC, NoDHT: true, NoBrowsers: true})
	with := cost(Config{Listen: loopbackQUIC, NoDHT: true})
	t.Logf("a peer needs %d KiB, and %d KiB without web pages", with>>10, without>>10)
	if with-without > 2<<20 {
		t.Errorf("waiting for web pages needs %d KiB, want at most 2 MiB", (with-without)>>10)
	}
}
