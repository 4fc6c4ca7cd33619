package share

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/testset"
	"github.com/p2pshare/p2pshare/share/internal/download"
	"github.com/p2pshare/p2pshare/share/internal/fetch"
	"github.com/p2pshare/p2pshare/share/internal/peertest"
	"github.com/p2pshare/p2pshare/share/internal/sharetest"
	"github.com/p2pshare/p2pshare/share/internal/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestGetWorksWhereThereAreNoBulkConnections(t *testing.T) {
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
				getter, _ := startPeer(t, node.Config{NoDHT: true})
				w := names.What{ID: l.ID, Name: "film.mp4", Kind: names.KindFile, Peers: []peer.AddrInfo{n.AddrInfo()}}
				start := time.Now()
				if got := <-getter.start(t.Context(), w, GetOptions{}); got.err != nil {
					t.Fatal(got.err)
				}
				took := time.Since(start)
				sharetest.MustHold(t, filepath.Join(getter.dir, "film.mp4"), data)
				return took
			})
		})
	}
}

// TestBulkConnectionsOpenBeforeTheData: the source sends nothing but the listing of a directory before there is a bulk
// connection. If the directory was offered, it does not even send the listing.
func TestBulkConnectionsOpenBeforeTheData(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	for i := range 10 {
		text.WriteString(strings.NewReplacer(`"a"`, fmt.Sprintf(`"%d"`, i), `"size":1`, `"size":1000000`).Replace(lineOf("a")))
	}
	for _, offered := range []bool{true, false} {
		t.Run(fmt.Sprint("offered: ", offered), func(t *testing.T) {
			getter, _ := startPeer(t, node.Config{NoDHT: true})
			opened := make(chan struct{})
			once := sync.OnceFunc(func() { close(opened) })
			dir := peertest.NewLiar(t, []byte(text.String()), nil)
			dir.Lie = func(_ *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
				if q.ID == dir.ID && !offered {
					return nil
				}
				node.Await(t.Context(), opened)
				return peertest.Frame(wire.FrameError, tag, []byte{byte(wire.CodeNotHeld)})
			}
			n := peertest.StartBulk(t, &peertest.BulkServer{Liar: dir, Bulk: func(node.Stream) error {
				once()
				return errors.New("it is not needed")
			}})
			o := GetOptions{Dir: t.TempDir(), Peers: []peer.AddrInfo{n.AddrInfo()}, Patience: -1}
			ended := make(chan error, 1)
			go func() {
				var err error
				if offered {
					item := download.Item{OfferItem: report.OfferItem{ID: dir.ID, Name: "album", Kind: names.KindDir, Size: 10_000_000}}
					_, err = getter.lib.downloader.GetItem(t.Context(), item, o)
				} else {
					_, err = getter.lib.Get(t.Context(), names.What{ID: dir.ID, Name: "album", Kind: names.KindDir}, o)
				}
				ended <- err
			}()
			select {
			case <-opened:
				<-ended
			case err := <-ended:
				t.Errorf("get = %v without a bulk connection", err)
			}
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
	getter, _ := startPeer(t, node.Config{NoDHT: true})
	w := names.What{ID: liar.ID, Name: "film.mp4", Kind: names.KindFile, Peers: []peer.AddrInfo{n.AddrInfo()}}
	got := <-getter.start(t.Context(), w, GetOptions{})
	var bad *report.CorruptError
	if !errors.As(got.err, &bad) || bad.Peer != n.ID() || !slices.Contains(got.got.Corrupt, n.ID()) {
		t.Errorf("Get = %v, and names %v, want the liar", got.err, got.got.Corrupt)
	}
}
