package kademlia

import (
	"testing"
	"time"

	dht "github.com/libp2p/go-libp2p-kad-dht"
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"
)

func TestSweepPausesAfterAFailedLookup(t *testing.T) {
	t.Parallel()
	network := mocknet.New()
	defer network.Close()
	alone, err := network.GenPeer()
	if err != nil {
		t.Fatal(err)
	}
	table, err := dht.New(alone)
	if err != nil {
		t.Fatal(err)
	}
	defer table.Close()

	start := time.Now()
	_, err = (&sweepView{IpfsDHT: table}).GetClosestPeers(t.Context(), "key")
	if took := time.Since(start); err == nil || took < failedLookupPause {
		t.Errorf("a lookup without peers returned %v after %s, want an error after %s", err, took, failedLookupPause)
	}
}
