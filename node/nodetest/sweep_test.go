package nodetest

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"
	ma "github.com/multiformats/go-multiaddr"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// homeHost simulates a host behind a NAT, which others can only dial while it has a relay.
type homeHost struct {
	host.Host
	relay atomic.Pointer[ma.Multiaddr]
}

func (h *homeHost) Addrs() []ma.Multiaddr {
	if a := h.relay.Load(); a != nil {
		return append(h.Host.Addrs(), *a)
	}
	return h.Host.Addrs()
}

// The home peer's relay becomes available some time after the start, disappears, and returns. Keys announced
// in the meantime must be found soon after that, and not only after the next announcement cycle of 22 hours.
func TestKeysWaitForAnAddress(t *testing.T) {
	testset.Long(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		net := mocknet.New()
		net.SetLinkDefaults(mocknet.LinkOptions{Latency: 25 * time.Millisecond})
		helper := newHost(t, net, "44.5.0.1")
		home := &homeHost{Host: newHost(t, net, "10.0.0.2")}
		other := newHost(t, net, "44.6.0.3")
		boot := []peer.AddrInfo{{ID: helper.ID(), Addrs: helper.Addrs()}}
		nodes := []*node.Node{
			newNode(t, node.Config{Host: helper, NoMulticast: true, Role: node.RoleHelper}),
			newNode(t, node.Config{Host: home, NoMulticast: true, Bootstrap: boot}),
			newNode(t, node.Config{Host: other, NoMulticast: true, Bootstrap: boot}),
		}
		if err := net.LinkAll(); err != nil {
			t.Fatal(err)
		}
		stop := Run(t, nodes)
		defer stop()
		relay := ma.StringCast("/ip4/44.5.0.1/tcp/4001/p2p/" + helper.ID().String() + "/p2p-circuit")
		for _, name := range []string{"before the first relay", "while the relay is gone"} {
			k, err := mh.Sum([]byte(name), mh.SHA2_256, -1)
			if err != nil {
				t.Fatal(err)
			}
			if err := nodes[1].KeepProviding(k); err != nil {
				t.Fatal(err)
			}
			time.Sleep(3 * time.Hour)
			home.relay.Store(&relay)
			time.Sleep(2 * time.Minute)
			found := false
			for p := range nodes[2].FindProviders(t.Context(), k) {
				found = found || p.ID == home.ID()
			}
			if !found {
				t.Errorf("a key given %s is not found two minutes after there is one", name)
			}
			home.relay.Store(nil)
		}
	})
}
