package swarm

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

func listMet(advice []wire.SwarmMessage) (met []peer.ID) {
	for _, m := range advice {
		if m.Kind == wire.SwarmMeet {
			met = append(met, m.Peer)
		}
	}
	return met
}

func TestOnlyPeersOfOneSwarmMeet(t *testing.T) {
	var d Dispatcher
	ann := d.Join("class", "ann", "")
	d.Join("class", "ann", "")
	d.Join("family", "eve", "")
	if advice := ann.Advise(0); len(advice) > 0 {
		t.Fatalf("a download that is alone gets %v", advice)
	}
	d.Join("class", "bob", "")
	if met := listMet(ann.Advise(0)); !slices.Equal(met, []peer.ID{"bob"}) {
		t.Errorf("ann meets %q, want bob", met)
	}
}

func TestPeerWithoutAccessIsNoHolder(t *testing.T) {
	var d Dispatcher
	ann := d.Join("", "ann", "")
	removed := d.Join("", "removed", "")
	finished := d.Join("", "finished", "")
	ann.Advise(0)
	removed.Leave(0, false)
	finished.Leave(0, true)
	want := []wire.SwarmMessage{{Kind: wire.SwarmPart, Holder: removed.device.number}}
	if got := ann.Advise(0); !slices.Equal(got, want) {
		t.Errorf("advice = %v, want %v", got, want)
	}
	if met := listMet(d.Join("", "late", "").Advise(2 * goneAfter)); !slices.Equal(met, []peer.ID{"ann"}) {
		t.Errorf("a late download meets %q, want ann", met)
	}
}

func TestHolderOnTheSameNetworkIsPreferred(t *testing.T) {
	var d Dispatcher
	ann := d.Join("", "ann", "")
	far := d.Join("", "far", "")
	near := d.Join("", "near", "")
	ann.Advise(0)
	ann.Record(wire.SwarmMessage{Kind: wire.SwarmFar, Holder: wire.TheSource, Count: 100}, 0)
	ann.Record(wire.SwarmMessage{Kind: wire.SwarmFar, Holder: far.device.number, Count: 100}, 0)
	ann.Record(wire.SwarmMessage{Kind: wire.SwarmNear, Holder: near.device.number, Count: 100}, 0)
	var want []wire.SwarmMessage
	for key := range wire.GroupKey(10) {
		far.Record(wire.SwarmMessage{Kind: wire.SwarmHave, Key: key}, 0)
		near.Record(wire.SwarmMessage{Kind: wire.SwarmHave, Key: key}, 0)
		ann.Record(wire.SwarmMessage{Kind: wire.SwarmWant, Key: key, Count: 1000}, 0)
		want = append(want, wire.SwarmMessage{Kind: wire.SwarmAsk, Holder: near.device.number, Key: key})
	}
	if got := ann.Advise(0); !slices.Equal(got, want) {
		t.Errorf("advice = %v, want %v", got, want)
	}
}

func TestFullSwarmMakesRoomAfterADownloadHasEnded(t *testing.T) {
	var d Dispatcher
	var last *Member
	for i := 1; i < holderNumbers; i++ {
		last = d.Join("", peer.ID(fmt.Sprint(i)), "")
	}
	if d.Join("", "late", "") != nil {
		t.Fatal("a full swarm takes another peer")
	}
	last.Record(wire.SwarmMessage{Kind: wire.SwarmHave, Key: 7}, 0)
	last.Leave(0, true)
	late := d.Join("", "late", "")
	if late == nil || d.ledger.byAge[0].held.has(late.device.number) {
		t.Error("the new peer is refused, or inherits the groups of the old one")
	}
}

func TestMemoryIsLimitedWhateverPeersReport(t *testing.T) {
	testset.Slow(t)
	measure := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before := measure()
	var d Dispatcher
	for i := range 200 {
		m := d.Join("", peer.ID(fmt.Sprint(i)), "")
		for key := range wire.GroupKey(2000) {
			m.Record(wire.SwarmMessage{Kind: wire.SwarmWant, Key: key, Count: 1000}, 0)
			m.Record(wire.SwarmMessage{Kind: wire.SwarmHave, Key: wire.GroupKey(i+1)<<32 + key}, 0)
		}
		m.Advise(0)
	}
	mebibytes := (measure() - before) >> 20
	t.Logf("%d MiB for %d wants", mebibytes, d.wants)
	if mebibytes >= 32 {
		t.Error("want less than 32 MiB")
	}
}

func TestPeerCannotKeepAGroupFromOthersByAskingAgain(t *testing.T) {
	var d Dispatcher
	ann, liar := d.Join("", "ann", ""), d.Join("", "liar", "")
	for _, m := range []*Member{ann, liar} {
		m.Advise(0)
		m.Record(wire.SwarmMessage{Kind: wire.SwarmFar, Holder: wire.TheSource, Count: 1}, 0)
	}
	ann.Record(wire.SwarmMessage{Kind: wire.SwarmFar, Holder: liar.device.number, Count: 1}, 0)
	ann.Record(wire.SwarmMessage{Kind: wire.SwarmWant, Key: 7}, 0)
	for now := ReviewEvery; now < 2*holdBackMax; now += ReviewEvery {
		liar.Record(wire.SwarmMessage{Kind: wire.SwarmUnwant, Key: 7}, now)
		liar.Record(wire.SwarmMessage{Kind: wire.SwarmWant, Key: 7}, now)
		liar.Advise(now)
		if len(ann.Advise(now)) > 0 {
			return
		}
	}
	t.Error("ann still waits")
}
