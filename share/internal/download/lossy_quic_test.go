package download_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// lossyHole forwards UDP between a server and the first socket that uses it, like a hole in a router. It delays each packet, and
// loses two in a hundred.
type lossyHole struct {
	socket *net.UDPConn
	server netip.AddrPort
	want   int
	enough chan struct{} // closed when the server has answered so many handshakes of QUIC
}

func startLossyHole(t *testing.T, server netip.AddrPort, want int) *lossyHole {
	socket, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	h := &lossyHole{socket, server, want, make(chan struct{})}
	var forwarding sync.WaitGroup
	forwarding.Go(h.forward)
	t.Cleanup(func() {
		socket.Close()
		forwarding.Wait()
	})
	return h
}

func (h *lossyHole) forward() {
	type packet struct {
		data []byte
		to   netip.AddrPort
		due  time.Time
	}
	delayed := make(chan packet, 1<<14)
	var sending sync.WaitGroup
	defer sending.Wait()
	defer close(delayed)
	sending.Go(func() {
		for p := range delayed {
			time.Sleep(time.Until(p.due)) // simulates the delay
			h.socket.WriteToUDPAddrPort(p.data, p.to)
		}
	})
	var client netip.AddrPort
	conns := map[string]bool{}
	chance := rand.New(rand.NewPCG(1, 1))
	buf := make([]byte, 2048)
	for {
		n, from, err := h.socket.ReadFromUDPAddrPort(buf)
		if err != nil {
			return
		}
		if !client.IsValid() {
			client = from
		}
		to := map[netip.AddrPort]netip.AddrPort{client: h.server, h.server: client}[from]
		if id := findHandshakeID(buf[:n]); id != "" && from == h.server && !conns[id] {
			conns[id] = true
			if len(conns) == h.want {
				close(h.enough)
			}
		}
		if to.IsValid() && chance.IntN(50) > 0 {
			delayed <- packet{slices.Clone(buf[:n]), to, time.Now().Add(20 * time.Millisecond)}
		}
	}
}

// findHandshakeID returns the source connection ID of a packet with a long header, or "". Source: RFC 9000, 17.2.
func findHandshakeID(packet []byte) string {
	const destinationAt = 5
	if packet[0]&0x80 == 0 {
		return ""
	}
	source := packet[destinationAt+1+packet[destinationAt]:]
	return string(source[1:][:source[0]])
}

func TestGetOpensMoreConnectionsThroughOneHoleOfUDP(t *testing.T) {
	testset.Long(t, "measures rates on the real clock")
	if testing.Short() {
		t.Skip("with the race detector, more connections are not faster")
	}
	t.Parallel()
	quic := ma.StringCast("/quic-v1")
	config := node.Config{NoDHT: true, Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/udp/0").Encapsulate(quic)}}
	sharer, _ := librarytest.Start(t, config)
	s := sharer.Add(t, sharer.Write(t, "film.mkv", sharetest.Bytes(32<<20, "film")), share.AddOptions{})
	_, address, err := manet.DialArgs(sharer.Node.Addrs()[0])
	if err != nil {
		t.Fatal(err)
	}
	const want = 1 + 8 // one of them belongs to libp2p
	testset.Mostly(t, fmt.Sprint(want, " connections"), func() (any, bool) {
		getter, stop := librarytest.Start(t, config)
		defer stop()
		hole := startLossyHole(t, netip.MustParseAddrPort(address), want)
		through, err := manet.FromNetAddr(hole.socket.LocalAddr())
		if err != nil {
			t.Fatal(err)
		}
		w := names.What{ID: s.ID, Name: s.Name, Kind: names.KindFile, Peers: []peer.AddrInfo{{ID: sharer.ID(), Addrs: []ma.Multiaddr{through.Encapsulate(quic)}}}}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		get := getter.StartGet(ctx, w, share.GetOptions{Target: os.DevNull, Force: true})
		select {
		case got := <-get:
			return got.Err, false
		case <-hole.enough:
			cancel()
			<-get
			return want, true
		}
	})
}
