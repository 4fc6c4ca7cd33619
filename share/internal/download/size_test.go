package download_test

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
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

// The size that a source reports is not proved. A false one could make this peer request a huge outboard.
func TestGetIsNotMovedByAWordAboutSize(t *testing.T) {
	t.Parallel() // it mostly waits
	net := librarytest.StartNetwork(t, 2)
	honest, getter := net[1], net[2]
	for _, size := range []int64{fetch.SizeMax + 1, content.SizeMax} {
		data := sharetest.Bytes(1000, string(rune(size)))
		asked := make(chan wire.FrameType, 100)
		liar := peertest.NewLiar(t, data, func(_ *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
			asked <- q.Kind
			return peertest.Frame(wire.FrameSize, tag, peertest.BE64(size))
		})
		n := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: liar.Serve})
		w := names.What{ID: liar.ID, Name: "film.mp4", Kind: names.KindFile, Peers: []peer.AddrInfo{n.AddrInfo()}}
		getter.Folder = t.TempDir()
		if got := <-getter.StartGet(t.Context(), w, share.GetOptions{}); !errors.Is(got.Err, report.ErrRefused) {
			t.Errorf("Get of %d bytes = %v, want ErrRefused", size, got.Err)
		}
		if q := <-asked; q != wire.FrameInfo || len(asked) > 0 {
			t.Errorf("asked for %#x and %d more, want the size only", q, len(asked))
		}
		honest.Add(t, honest.Write(t, "film.mp4", data), share.AddOptions{})
		if got := <-getter.StartGet(t.Context(), w, share.GetOptions{}); got.Err != nil {
			t.Errorf("Get with an honest peer: %v", got.Err)
		}
		sharetest.MustHold(t, filepath.Join(getter.Folder, "film.mp4"), data)
	}
}
