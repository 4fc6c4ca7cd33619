package node

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestDialsWhileTheNodeCloses dials without pause until the node is closed.
func TestDialsWhileTheNodeCloses(t *testing.T) {
	t.Parallel()
	server, _ := start(t, Config{NoDHT: true})
	to := peer.AddrInfo{ID: server.ID(), Addrs: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/1")}}
	for range testset.Count(2, 10, 20) {
		client, stop := start(t, Config{}) // its DHT takes a moment to close
		closed := make(chan struct{})
		var dials sync.WaitGroup
		for range 4 {
			dials.Go(func() {
				for {
					select {
					case <-closed:
						return
					default:
						client.host.Connect(network.WithForceDirectDial(t.Context(), "test"), to)
					}
				}
			})
		}
		stop()
		close(closed)
		dials.Wait()
	}
}

// A dial that has asked the gater then selects its addresses, which must not happen after the host was closed.
func TestCloseWaitsForTheSelectionOfAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		took := func(g *closingGater) time.Duration {
			began := time.Now()
			g.refuseNewDials()
			return time.Since(began)
		}
		var dialling, quiet closingGater
		if !dialling.InterceptAddrDial("", nil) {
			t.Error("a dial is refused before the end")
		}
		if d := took(&dialling); d < selectMax {
			t.Errorf("close waits %s for a dial, want %s", d, selectMax)
		}
		if dialling.InterceptAddrDial("", nil) {
			t.Error("a dial is allowed after the end")
		}
		if d := took(&quiet); d > 0 {
			t.Errorf("close waits %s without a dial", d)
		}
	})
}
