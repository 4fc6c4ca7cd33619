package node

import (
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/reach/liveness"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestRenewEndsConnectionsFromBeforeAnOutage(t *testing.T) {
	testset.Long(t, "waits for seconds")
	t.Parallel()
	a, _ := start(t, Config{NoDHT: true})
	b, _ := start(t, Config{NoDHT: true})
	if err := a.Connect(t.Context(), b.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	connected := func() bool { return b.host.Network().Connectedness(a.ID()) == network.Connected }
	for !connected() { // b hears of it later
		time.Sleep(time.Millisecond)
	}

	b.Renew(t.Context(), a.AddrInfo())
	if !connected() {
		t.Fatal("the machine answers at once, and the connection is gone")
	}

	addr, end := silentUntil(t)
	time.AfterFunc(2*patience.Factor*liveness.RenewWait, end)
	b.Renew(t.Context(), peer.AddrInfo{ID: a.ID(), Addrs: []ma.Multiaddr{addr}})
	if connected() {
		t.Error("the machine was silent for a while, and the connection is there")
	}
}
