package node

import (
	"context"
	"net/netip"
	"testing"
	"time"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/reach/portmap"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// homeRouter opens ports for whoever asks, as most do: also for another machine.
type homeRouter struct{ closed chan portmap.Mapping }

func (homeRouter) External(context.Context) (netip.Addr, error) { return netip.IPv4Unspecified(), nil }

func (homeRouter) Map(_ context.Context, m portmap.Mapping, _ time.Duration) (portmap.Mapping, error) {
	return m, nil
}

func (r homeRouter) Unmap(_ context.Context, m portmap.Mapping) error {
	r.closed <- m
	return nil
}

// TestPortsFollowAMachineThatMoves has a machine get another address, as when a cable takes the place of the
// Wi-Fi: the router would go on sending callers to the old one.
func TestPortsFollowAMachineThatMoves(t *testing.T) {
	n, _ := start(t, Config{NoDHT: true})
	router := homeRouter{make(chan portmap.Mapping, 1)}
	found := make(chan struct{}, 1)
	var p portForwarder
	p.init(func() netip.Addr { return netip.MustParseAddr("44.0.0.1") })
	p.find = func(context.Context) (portmap.Router, netip.Addr, error) {
		found <- struct{}{}
		return router, netip.MustParseAddr("192.0.2.7"), nil // which this machine has no more
	}
	mapping := portmap.Mapping{Protocol: portmap.TCP, Inside: 4001}
	p.open[mapping], p.outside = 4002, netip.IPv4Unspecified()
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		p.run(ctx, n.host.Network(), n.Moved, n.log)
	}()
	defer func() {
		stop()
		<-ended
	}()
	<-found
	<-p.settled // its ports are open
	if at := p.GetMapping(n.host.Network().ListenAddresses()[0]); at != nil {
		t.Errorf("a listener on loopback is open at %s", at)
	}
	if at := p.GetMapping(ma.StringCast("/ip4/0.0.0.0/tcp/4001")); at == nil || at.String() != "/ip4/44.0.0.1/tcp/4002" {
		t.Errorf("the port is open at %s, want the address that others see, as the router does not know its own", at)
	}
	n.resetAfterNetworkChange(netaddr.Move{Slept: true})
	late := time.After(30 * time.Second) // it looks by itself every 40 s
	select {
	case m := <-router.closed:
		mapping.Outside = 4002
		if m != mapping {
			t.Errorf("the port %+v is closed, want %+v", m, mapping)
		}
	case <-late:
		t.Fatal("the port that leads to the old address stays open")
	}
	select {
	case <-found:
	case <-late:
		t.Error("no port is opened from the new address")
	}
}
