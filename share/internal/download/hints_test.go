package download_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/test"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestATellerCanNotAimAGetAtAVictim: a source repeatedly reports the maximum number of other sources. They
// don't exist, and all have the address of one machine that is not a peer.
func TestATellerCanNotAimAGetAtAVictim(t *testing.T) {
	testset.Long(t, "waits for seconds")
	t.Parallel() // it mostly waits
	victim, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var hits atomic.Int64
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			c, err := victim.Accept()
			if err != nil {
				return
			}
			hits.Add(1)
			c.Close()
		}
	}()
	const answers = 4
	told := make(chan struct{})
	var asked atomic.Int64
	size := int64(12 * content.GroupSize)
	tell := func(_ context.Context, s network.Stream) error {
		for in := bufio.NewReader(s); ; {
			line, err := in.ReadBytes('\n')
			if err != nil {
				return err
			}
			var q wire.MetaRequest
			if err := json.Unmarshal(line, &q); err != nil || q.Op != wire.OpHaves {
				wire.WriteLine(s, wire.MetaAnswer{End: true, Error: "unknown"})
				continue
			}
			a := wire.MetaAnswer{End: true, Size: size, All: true}
			for range wire.PeersMax {
				id, err := test.RandPeerID()
				if err != nil {
					return err
				}
				a.Peers = append(a.Peers, wire.Peer{ID: id.String(), Addrs: []string{"/ip4/127.0.0.1/tcp/" + fmt.Sprint(victim.Addr().(*net.TCPAddr).Port)}})
			}
			if err := wire.WriteLine(s, a); err != nil {
				return err
			}
			if asked.Add(1) == answers+1 { // the earlier reports were processed
				close(told)
			}
		}
	}
	hold := func(*peertest.Liar, uint32, wire.DataRequest) []byte { <-told; return nil }
	l := peertest.NewLiar(t, sharetest.Bytes(int(size), "victim"), peertest.InSpans(func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		if q.First+q.Count == 12 { // the request that proves the size
			return nil
		}
		return hold(l, tag, q)
	}))
	liar := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: l.Serve, wire.MetaProtocol: tell})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	w := names.What{ID: l.ID, Peers: []peer.AddrInfo{liar.AddrInfo()}}
	if _, err := getter.Lib.Get(t.Context(), w, share.GetOptions{Output: io.Discard}); err != nil {
		t.Fatal(err)
	}
	victim.Close()
	<-ended
	if n := hits.Load(); n == 0 || n > fetch.HintsOfOneMax {
		t.Errorf("the victim was dialled %d times, want 1 to %d", n, fetch.HintsOfOneMax)
	}
}

func TestGetUsesReportedPeersAfterASourceDisappears(t *testing.T) {
	t.Parallel() // it mostly waits
	data := sharetest.Bytes(fetch.HavesMin*content.GroupSize, "reserve")
	other := peertest.StartGate(t, data, 1)
	askedAgain := make(chan struct{})
	var asked atomic.Int64
	report := func(_ context.Context, s network.Stream) error {
		for in := wire.NewLineReader(s); ; {
			line, err := wire.ReadLine(in)
			if err != nil {
				return err
			}
			if q, err := wire.DecodeMetaRequest(line); err != nil || q.Op != wire.OpHaves {
				wire.WriteLine(s, wire.MetaAnswer{End: true, Error: "unknown"})
			} else if n := asked.Add(1); n == 1 {
				peers := []wire.Peer{{ID: other.ID().String(), Addrs: []string{other.Addrs()[0].String()}}}
				wire.WriteLine(s, wire.MetaAnswer{End: true, Size: int64(len(data)), All: true, Peers: peers})
			} else if n == 2 {
				close(askedAgain)
			}
		}
	}
	l := peertest.NewLiar(t, data, peertest.InSpans(func(_ *peertest.Liar, _ uint32, q wire.DataRequest) []byte {
		if q.First == fetch.HavesMin-1 { // the request that proves the size
			return nil
		}
		return []byte{} // no answer
	}))
	source := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: l.Serve, wire.MetaProtocol: report})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	var out bytes.Buffer
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // otherwise Get waits for the source to return
	defer cancel()
	ended := getter.StartGet(ctx, names.What{ID: l.ID, Peers: []peer.AddrInfo{source.AddrInfo()}}, share.GetOptions{Output: &out})
	select {
	case <-askedAgain:
	case r := <-ended:
		t.Fatalf("Get has ended without data: %v", r)
	}
	if err := source.Close(); err != nil {
		t.Fatal(err)
	}
	other.Pass()
	if r := <-ended; r.Err != nil || !bytes.Equal(out.Bytes(), data) {
		t.Errorf("Get = %v with %d bytes, want the %d bytes from the reported peer", r.Err, out.Len(), len(data))
	}
}
