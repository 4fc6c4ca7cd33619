package nodetest

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestNodesFindEachOthersKeys(t *testing.T) {
	testset.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		nodes := New(t, 12)
		stop := Run(t, nodes)
		defer stop()
		for i, n := range nodes[1:] {
			k, err := mh.Sum([]byte{byte(i)}, mh.SHA2_256, -1)
			if err != nil {
				t.Fatal(err)
			}
			if sent, err := n.Provide(t.Context(), k, node.ReachAll); err != nil || sent != 1 {
				t.Fatalf("node %d: Provide = %d, %v", i, sent, err)
			}
			asker := nodes[1+(i+7)%(len(nodes)-1)]
			found := false
			for p := range asker.FindProviders(t.Context(), k) {
				found = found || p.ID == n.ID()
			}
			if !found {
				t.Errorf("key %d is not found", i)
			}
		}
	})
}

// The network in this test is so large that the keyspace has several regions. kad-dht's sweep then skips the
// closest peers for some keys.
func TestSweepReachesClosestPeers(t *testing.T) {
	testset.Simulation(t, "runs sixty nodes")
	synctest.Test(t, func(t *testing.T) {
		nodes := New(t, 60)
		stop := Run(t, nodes)
		defer stop()
		time.Sleep(25 * time.Minute) // on the fake clock: a peer knows all others near a key after it has refreshed its table
		var keys []mh.Multihash
		for i := range 200 {
			k, err := mh.Sum([]byte{byte(i)}, mh.SHA2_256, -1)
			if err != nil {
				t.Fatal(err)
			}
			keys = append(keys, k)
		}
		const provider, asker = 5, 30
		if err := nodes[provider].KeepProviding(keys...); err != nil {
			t.Fatal(err)
		}
		for waiting := int64(1); waiting > 0; { // on the fake clock
			time.Sleep(10 * time.Second)
			var err error
			waiting, err = nodes[provider].ProvidesWaiting(t.Context())
			if err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(5 * time.Minute) // the node repeats the announcement
		missed := 0
		messages := 0
		for _, k := range keys {
			found := false
			for p := range nodes[asker].FindProvidersWithin(t.Context(), k, 2, func() bool { messages++; return true }) {
				found = found || p.ID == nodes[provider].ID()
			}
			if !found {
				missed++
			}
		}
		t.Logf("%.1f messages a lookup", float64(messages)/float64(len(keys)))
		if missed > 0 {
			t.Errorf("the two closest to %d of %d keys have no record of them", missed, len(keys))
		}
	})
}

// All machines of a university or a hosting company may be in one /16 network. Their provider records must
// still be found after a third of them have left.
func TestKeysSurviveInOneNetwork(t *testing.T) {
	testset.Simulation(t, "runs thirty nodes")
	synctest.Test(t, func(t *testing.T) {
		var addrs []string
		for i := range 30 {
			addrs = append(addrs, fmt.Sprintf("44.5.%d.%d", i/15, i%15+1))
		}
		nodes := NewAt(t, addrs...)
		leaving, staying := nodes[:10], nodes[10:] // the bootstrap peer leaves as well
		leave := Run(t, leaving)
		stop := Run(t, staying)
		defer stop()
		keys := map[string]peer.ID{}
		for i := range 40 {
			k, err := mh.Sum([]byte{byte(i)}, mh.SHA2_256, -1)
			if err != nil {
				t.Fatal(err)
			}
			n := staying[i%len(staying)]
			if sent, err := n.Provide(t.Context(), k, node.ReachAll); err != nil || sent != 1 {
				t.Fatalf("key %d: Provide = %d, %v", i, sent, err)
			}
			keys[string(k)] = n.ID()
		}
		leave()
		for _, n := range leaving {
			n.Close()
		}
		found := 0
		next := 0
		for k, provider := range keys {
			next++
			asker := staying[next%len(staying)]
			if asker.ID() == provider {
				asker = staying[(next+1)%len(staying)]
			}
			for p := range asker.FindProviders(t.Context(), mh.Multihash(k)) {
				if p.ID == provider {
					found++
					break
				}
			}
		}
		if found < len(keys) {
			t.Errorf("%d of %d keys are found, want all", found, len(keys))
		}
	})
}
