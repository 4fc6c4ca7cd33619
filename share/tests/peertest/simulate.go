package peertest

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/nodetest/wires"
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

// lans has the *lan of each *testing.T in SimulateLAN.
var lans sync.Map

type lan struct {
	internet wires.Internet
	network  *wires.Network
	machines atomic.Int32
}

// SimulateLAN is like Simulate, but each peer has a machine on one local network. So the peers can use multicast and a DHT, and keep
// their identities after a restart. The test begins at noon, so that the date stays the same.
func SimulateLAN(t *testing.T, test func(*testing.T)) {
	t.Helper()
	year, month, day := time.Now().Date()
	noon := time.Date(year, month, day+1, 12, 0, 0, 0, time.Local) // after the times of all real files

	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(noon))
		l := new(lan)
		l.network = l.internet.AddNetwork("192.168.1.0/24")
		lans.Store(t, l)
		t.Cleanup(func() {
			lans.Delete(t)
			time.Sleep(2 * time.Minute) // some goroutines of LevelDB and libp2p end only after a timeout
		})
		test(t)
	})
}

// IsOnSimulatedLAN reports whether t belongs to a call of SimulateLAN.
func IsOnSimulatedLAN(t *testing.T) bool {
	_, ok := lans.Load(t)
	return ok
}

// AddMachine returns a new machine on the network of SimulateLAN, for node.Config.Machine.
func AddMachine(t *testing.T) *wires.Machine {
	stored, _ := lans.Load(t)
	l := stored.(*lan)
	m := l.internet.AddMachine()
	m.Plug(l.network, byte(1+l.machines.Add(1))) // the router has the first address
	return m
}

// NewNode is node.New for a test. Within Simulate, the node joins the simulated network, and has no DHT. Within SimulateLAN, it gets a
// new machine, unless it has one.
func NewNode(ctx context.Context, t *testing.T, c node.Config) (*node.Node, error) {
	if IsOnSimulatedLAN(t) {
		if c.Machine == nil {
			c.Machine = AddMachine(t)
		}
		c.Listen = nil
	}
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
