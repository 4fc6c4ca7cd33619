package download_test

import (
	"errors"
	"io"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestGetWorksWhereThereAreNoBulkConnections(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	data := sharetest.Bytes(16<<20, "stream")
	l := peertest.NewLiar(t, data, peertest.NoLie)
	for name, n := range map[string]*node.Node{
		"not taken": peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: l.Serve}),
		"refused": peertest.StartBulk(t, &peertest.BulkServer{Liar: l, Bulk: func(node.Stream) error {
			return errors.New("refused")
		}}),
		"silent": peertest.StartBulk(t, &peertest.BulkServer{Liar: l, Bulk: func(s node.Stream) error {
			_, err := io.Copy(io.Discard, s)
			return err
		}}),
	} {
		t.Run(name, func(t *testing.T) {
			testset.MeasuredWithin(t, fetch.RequestWrite, "a download that does not wait for bulk connections", func() time.Duration {
				getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
				w := names.What{ID: l.ID, Name: "film.mp4", Kind: names.KindFile, Peers: []peer.AddrInfo{n.AddrInfo()}}
				start := time.Now()
				if got := <-getter.StartGet(t.Context(), w, share.GetOptions{}); got.Err != nil {
					t.Fatal(got.Err)
				}
				took := time.Since(start)
				sharetest.MustHold(t, filepath.Join(getter.Folder, "film.mp4"), data)
				return took
			})
		})
	}
}

func TestLiarOnABulkConnectionIsNamed(t *testing.T) {
	t.Parallel()
	data := sharetest.Bytes(128<<20, "liar")
	liar := &peertest.BulkServer{Liar: peertest.NewLiar(t, data, peertest.NoLie)}
	lies := &peertest.Liar{Data: liar.Data, ID: liar.ID, Outboard: liar.Outboard}
	var opened sync.WaitGroup // counts the bulk connections that have not answered
	opened.Add(fetch.BulkLanes)
	lies.Lie = func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		answer := l.Honest(tag, q)
		switch {
		case q.Kind == wire.FrameInfo:
			opened.Done()
		case len(answer) > 0: // a cancellation has no answer
			answer[len(answer)-1] ^= 1
		}
		return answer
	}
	liar.Lie = func(_ *peertest.Liar, _ uint32, q wire.DataRequest) []byte {
		if q.Kind == wire.FrameSpan && q.Count > 1 {
			opened.Wait()
		}
		return nil
	}
	liar.Bulk = func(s node.Stream) error { return lies.Answer(s) }
	n := peertest.StartBulk(t, liar)
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	w := names.What{ID: liar.ID, Name: "film.mp4", Kind: names.KindFile, Peers: []peer.AddrInfo{n.AddrInfo()}}
	got := <-getter.StartGet(t.Context(), w, share.GetOptions{})
	var bad *report.CorruptError
	if !errors.As(got.Err, &bad) || bad.Peer != n.ID() || !slices.Contains(got.Got.Corrupt, n.ID()) {
		t.Errorf("Get = %v, and names %v, want the liar", got.Err, got.Got.Corrupt)
	}
}
