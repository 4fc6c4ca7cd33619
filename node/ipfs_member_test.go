package node

import (
	"testing"

	"github.com/ipfs/go-datastore"
	dssync "github.com/ipfs/go-datastore/sync"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/p2pshare/p2pshare/node/internal/discovery/ipfs"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

func TestJoiningIPFSLaterHappensOnceAndChangesTheAddresses(t *testing.T) {
	addrs := ownAddrsAt(t, "/ip4/10.0.0.1/tcp/4001")
	m := newIPFSMember(ipfsMemberConfig{Host: addrs.host, Addrs: addrs, HasOwnPeers: true})
	defer m.close()
	c := ipfs.Config{Host: addrs.host, Store: dssync.MutexWrap(datastore.NewMapDatastore()), Entries: nobody(t), Log: silentLog}

	if err := m.joinLater(t.Context(), c); err != nil {
		t.Fatal(err)
	}
	first := m.client()
	if first == nil || !lifecycle.IsClosed(m.joined) || len(addrs.changed) != 1 {
		t.Fatalf("client = %p, with %d signals; want a client and one signal", first, len(addrs.changed))
	}
	if got := addrs.readReachability(); got != network.ReachabilityPrivate {
		t.Errorf("reachability = %s, want private, so that the peer looks for a relay", got)
	}

	if err := m.joinLater(t.Context(), c); err != nil || m.client() != first {
		t.Errorf("second join = %v with the client %p, want nil with %p", err, m.client(), first)
	}
}

func TestSimulatedMachineStaysOutOfTheRealIPFSNetwork(t *testing.T) {
	m := newIPFSMember(ipfsMemberConfig{IsSimulated: true})
	if err := m.joinAtStart(ipfs.Config{}); err == nil || lifecycle.IsClosed(m.joined) {
		t.Errorf("joinAtStart = %v, want a refusal", err)
	}
}
