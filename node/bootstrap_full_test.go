package node

import (
	"sync/atomic"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/pb"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/util"
	"github.com/p2pshare/p2pshare/node/internal/reach/relay"
)

func TestRefusedDeviceRestsUntilItNeedsTheServer(t *testing.T) {
	server, _ := start(t, Config{Role: RoleHelper})
	var refusals atomic.Int64
	server.host.SetStreamHandler(relay.Protocol, func(s network.Stream) {
		defer s.Close()
		util.NewDelimitedReader(s, 4096).ReadMsg(new(pb.HopMessage))
		util.NewDelimitedWriter(s).WriteMsg(&pb.HopMessage{Type: pb.HopMessage_STATUS.Enum(), Status: pb.Status_RESERVATION_REFUSED.Enum()})
		refusals.Add(1)
	})
	device, stop := start(t, Config{Bootstrap: []peer.AddrInfo{server.AddrInfo()}})
	pushOut := func() {
		t.Helper()
		before := refusals.Load()
		eventually(t, "two refusals, of which the device has read the first", func() bool { return refusals.Load() >= before+2 })
		server.host.Network().ClosePeer(device.ID())
		eventually(t, "a rest", func() bool { return len(device.bootstrapper.resting.list()) == 1 })
	}

	pushOut()
	if absent, _ := device.Disconnected(); absent.Any() || !device.RelaysFull() {
		t.Errorf("absent: %+v; full: %t; want the server to be called full", absent, device.RelaysFull())
	}
	if !device.WaitDHT(t.Context()) || !device.Connected(server.ID()) {
		t.Error("a search does not connect")
	}

	pushOut()
	if absent := device.CallBootstrapPeers(t.Context()); absent.Any() {
		t.Errorf("a roll call misses %+v", absent)
	}
	stop()
}

func TestRestsGrow(t *testing.T) {
	if first := nextRest(0); first != restFirst || nextRest(first) != 2*first || nextRest(restMax) != restMax {
		t.Errorf("the rests are %v, %v, and at last %v", first, nextRest(first), nextRest(restMax))
	}
}
