package peertest

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
)

// networks has the mocknet.Mocknet of each *testing.T in Simulate.
var networks sync.Map

// Simulate runs a test in virtual time. The peers that this package and librarytest start for it are on a simulated
// network, and have real files. They can't watch or sync a folder, because waiting for the system stops the clock.
func Simulate(t *testing.T, test func(*testing.T)) {
	t.Helper()
	now := time.Now().Round(0)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(now) + time.Hour) // files have real times, which must not be in the future
		net := mocknet.New()
		networks.Store(t, net)
		t.Cleanup(func() {
			networks.Delete(t)
			net.Close()
		})
		test(t)
	})
}

// NewNode is node.New for a test. Within Simulate, the node joins the simulated network, and has no DHT.
func NewNode(ctx context.Context, t *testing.T, c node.Config) (*node.Node, error) {
	if net, ok := networks.Load(t); ok {
		h, err := addHost(net.(mocknet.Mocknet))
		if err != nil {
			return nil, err
		}
		c.Host = h
		c.NoDHT = true
	}
	return node.New(ctx, c)
}

func addHost(net mocknet.Mocknet) (host.Host, error) {
	key, _, err := crypto.GenerateEd25519Key(nil)
	if err != nil {
		return nil, err
	}
	h, err := net.AddPeer(key, ma.StringCast(fmt.Sprintf("/ip4/10.0.0.%d/tcp/4001", len(net.Peers())+1)))
	if err != nil {
		return nil, err
	}
	return h, net.LinkAll()
}
