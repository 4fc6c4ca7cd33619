package integration

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestLANLiarsDoNotKeepASearchFromTheDHT(t *testing.T) {
	testset.Long(t, "runs 35 nodes")
	net := librarytest.StartNetwork(t, 1)
	sharer := net[1]
	port := peertest.LANPort(t)
	sharer.Add(t, sharer.Write(t, "talk.txt", []byte("hello")), share.AddOptions{})
	peertest.StartLANLiars(t, 33, port, peertest.Handlers{wire.MetaProtocol: peertest.Hang, wire.DataProtocol: peertest.Hang})
	testset.MeasuredWithin(t, 3*time.Second, "Find beside neighbors that hang", func() time.Duration {
		getter, _ := librarytest.Start(t, node.Config{LANPort: port, Bootstrap: []peer.AddrInfo{net[0].AddrInfo()}})
		start := time.Now()
		if found, err := getter.Lib.Find(t.Context(), names.What{Name: "talk.txt"}, share.FindOptions{}); err != nil {
			t.Errorf("Find = %v, %v", found, err)
		}
		return time.Since(start)
	})
}

func TestManyLANLiarsDoNotUseUpTheSearch(t *testing.T) {
	testset.Long(t, "runs more than 64 nodes")
	if testing.Short() {
		t.Skip("runs more than 64 nodes")
	}
	net := librarytest.StartNetwork(t, 1)
	sharer := net[1]
	port := peertest.LANPort(t)
	sharer.Add(t, sharer.Write(t, "talk.txt", []byte("hello")), share.AddOptions{})
	peertest.StartLANLiars(t, report.AskedMax+1, port, peertest.Handlers{wire.MetaProtocol: peertest.AnswerMeta([]byte(`{"end":true}` + "\n")), wire.DataProtocol: peertest.Hang})
	getter, _ := librarytest.Start(t, node.Config{LANPort: port, Bootstrap: []peer.AddrInfo{net[0].AddrInfo()}})
	start := time.Now()
	found, err := getter.Lib.Find(t.Context(), names.What{Name: "talk.txt"}, share.FindOptions{})
	t.Logf("%d found after %s: %v", len(found), time.Since(start), err)
	if err != nil {
		t.Errorf("%d found after %s: %v", len(found), time.Since(start), err)
	}
}

func TestASilentNeighborDoesNotHoldUpAGet(t *testing.T) {
	testset.Long(t, "waits for seconds on the real clock")
	t.Parallel() // it mostly waits
	net := librarytest.StartNetwork(t, 1)
	sharer := net[1]
	port := peertest.LANPort(t)
	data := sharetest.Bytes(2*content.GroupSize, "x")
	s := sharer.Add(t, sharer.Write(t, "talk.bin", data), share.AddOptions{})
	peertest.StartLANLiars(t, 1, port, peertest.Handlers{wire.MetaProtocol: peertest.Hang, wire.DataProtocol: peertest.Hang})
	testset.MeasuredWithin(t, 8*time.Second, "Get beside a neighbor that hangs", func() time.Duration {
		getter, _ := librarytest.Start(t, node.Config{LANPort: port, Bootstrap: []peer.AddrInfo{net[0].AddrInfo()}})
		start := time.Now()
		if _, err := getter.Get(t, s.ID.String(), share.GetOptions{NoServe: true}); err != nil {
			t.Error(err)
		}
		return time.Since(start)
	})
}

// TestAGetLearnsOfAProviderThatComesLater: the DHT has no provider at first. A neighbor that never answers
// keeps the download running until there is one.
func TestAGetLearnsOfAProviderThatComesLater(t *testing.T) {
	testset.Long(t, "waits for seconds on the real clock")
	t.Parallel() // it mostly waits
	net := librarytest.StartNetwork(t, 1)
	sharer := net[1]
	port := peertest.LANPort(t)
	data := sharetest.Bytes(2*content.GroupSize, "later")
	id, _ := peertest.HashOf(t, data)
	asked := make(chan struct{})
	once := sync.OnceFunc(func() { close(asked) })
	peertest.StartLANLiars(t, 1, port, peertest.Handlers{wire.MetaProtocol: peertest.Hang, wire.DataProtocol: func(ctx context.Context, s network.Stream) error {
		once()
		return peertest.Hang(ctx, s)
	}})
	getter, _ := librarytest.Start(t, node.Config{LANPort: port, Bootstrap: []peer.AddrInfo{net[0].AddrInfo()}})
	result := make(chan error, 1)
	go func() {
		_, err := getter.Lib.Get(t.Context(), names.What{ID: id, Kind: names.KindFile, Name: "talk.bin"}, share.GetOptions{Dir: getter.Folder})
		result <- err
	}()
	select {
	case <-asked:
	case err := <-result:
		t.Fatalf("Get has ended before the neighbor was asked: %v", err)
	}
	sharer.Add(t, sharer.Write(t, "talk.bin", data), share.AddOptions{})
	if err := <-result; err != nil {
		t.Error(err)
	}
}

func TestManyLANLiarsDoNotUseUpAGet(t *testing.T) {
	testset.Long(t, "runs more than 64 nodes")
	if testing.Short() {
		t.Skip("runs more than 64 nodes")
	}
	net := librarytest.StartNetwork(t, 1)
	sharer := net[1]
	port := peertest.LANPort(t)
	data := sharetest.Bytes(2*content.GroupSize, "x")
	s := sharer.Add(t, sharer.Write(t, "talk.bin", data), share.AddOptions{})
	peertest.StartLANLiars(t, fetch.TriedMax+1, port, peertest.Handlers{}) // no protocol, so they fail at once
	getter, _ := librarytest.Start(t, node.Config{LANPort: port, Bootstrap: []peer.AddrInfo{net[0].AddrInfo()}})
	start := time.Now()
	_, err := getter.Get(t, s.ID.String(), share.GetOptions{})
	t.Logf("took %s: %v", time.Since(start), err)
	if err != nil {
		t.Errorf("took %s: %v", time.Since(start), err)
	}
}
