package relay

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"testing"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/pb"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/proto"
	libp2prelay "github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/relay"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/util"
	"github.com/prometheus/client_golang/prometheus"
)

// A peer that searches for many names opens a circuit to each sharer, and then no longer uses it.
func TestQuietCircuitMakesRoom(t *testing.T) {
	server := startRelay(t)
	searcher, other := joinRelay(t, server), joinRelay(t, server)
	sharers := []host.Host{joinRelay(t, server), joinRelay(t, server)}

	incoming := connect(t, other, server, searcher.ID()) // the quietest, but the searcher has not opened it
	var opened []network.Stream
	for i := range circuitsMax {
		opened = append(opened, connect(t, searcher, server, sharers[i%2].ID()))
	}
	if err := echo(opened[0]); !errors.Is(err, network.ErrReset) {
		t.Errorf("the searcher's oldest circuit: %v, want a reset", err)
	}
	for i, s := range append(opened[1:], incoming) {
		if err := echo(s); err != nil {
			t.Errorf("circuit %d has ended too: %v", i+1, err)
		}
	}
}

func newHost(t *testing.T) host.Host {
	t.Helper()
	h, err := libp2p.New(libp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0"), libp2p.DisableRelay(),
		libp2p.ResourceManager(&network.NullResourceManager{}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	return h
}

func startRelay(t *testing.T) host.Host {
	h := newHost(t)
	r := New(h, Config{
		Slots:   100,
		Blocked: func(peer.ID, netip.Addr) bool { return false },
		Ours:    func(context.Context, peer.ID) bool { return false },
		Tracer:  libp2prelay.NewMetricsTracer(libp2prelay.WithRegisterer(prometheus.NewRegistry())),
	})
	t.Cleanup(r.Close)
	h.SetStreamHandler(Protocol, func(s network.Stream) {
		defer s.Close()
		r.Serve(t.Context(), s)
	})
	return h
}

// joinRelay returns a peer with a slot on server. It accepts each circuit, and sends back what it receives.
func joinRelay(t *testing.T, server host.Host) host.Host {
	t.Helper()
	h := newHost(t)
	h.SetStreamHandler(proto.ProtoIDv2Stop, func(s network.Stream) {
		defer s.Close()
		util.NewDelimitedReader(s, messageMax).ReadMsg(&pb.StopMessage{})
		util.NewDelimitedWriter(s).WriteMsg(&pb.StopMessage{Type: pb.StopMessage_STATUS.Enum(), Status: pb.Status_OK.Enum()})
		io.Copy(s, s)
	})
	if err := h.Connect(t.Context(), *host.InfoFromHost(server)); err != nil {
		t.Fatal(err)
	}
	ask(t, h, server, &pb.HopMessage{Type: pb.HopMessage_RESERVE.Enum()}).Close()
	return h
}

// connect opens a circuit, and waits until it carries data.
func connect(t *testing.T, from, server host.Host, to peer.ID) network.Stream {
	t.Helper()
	s := ask(t, from, server, &pb.HopMessage{Type: pb.HopMessage_CONNECT.Enum(), Peer: util.PeerInfoToPeerV2(peer.AddrInfo{ID: to})})
	if err := echo(s); err != nil {
		t.Fatal(err)
	}
	return s
}

func ask(t *testing.T, h, server host.Host, request *pb.HopMessage) network.Stream {
	t.Helper()
	s, err := h.NewStream(t.Context(), server.ID(), Protocol)
	if err != nil {
		t.Fatal(err)
	}
	var answer pb.HopMessage
	err = errors.Join(util.NewDelimitedWriter(s).WriteMsg(request), util.NewDelimitedReader(s, messageMax).ReadMsg(&answer))
	if err != nil || answer.GetStatus() != pb.Status_OK {
		t.Fatalf("%s: %s, %v", request.GetType(), answer.GetStatus(), err)
	}
	return s
}

// echo sends as little as a keep-alive, and waits for it to return.
func echo(s network.Stream) error {
	if _, err := s.Write([]byte{0}); err != nil {
		return err
	}
	_, err := io.ReadFull(s, make([]byte, 1))
	return err
}
