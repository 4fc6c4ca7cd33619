package download_test

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// A source that sends wrong data may be honest, because its file may have changed. It is not asked for that
// content any more, but still for others.
func TestWrongBytesStopASourceForThatContentOnly(t *testing.T) {
	t.Parallel()
	getter, _ := librarytest.Start(t, node.Config{})
	data := sharetest.Bytes(3*content.GroupSize, "fine")
	fine := peertest.NewLiar(t, data, nil)
	flip := peertest.FlipIn(1, 5)
	changed := peertest.NewLiar(t, sharetest.Bytes(lieSize, "changed"), func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		if q.ID == fine.ID {
			return fine.Honest(tag, q)
		}
		return flip(l, tag, q)
	})
	n := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: changed.Serve})
	get := func(id content.ID) (share.Got, error) {
		getter.Folder = t.TempDir()
		w := names.What{ID: id, Name: "film", Kind: names.KindFile, Peers: []peer.AddrInfo{n.AddrInfo()}}
		return getter.Lib.Get(t.Context(), w, share.GetOptions{Dir: getter.Folder, NoServe: true})
	}
	_, err := get(changed.ID)
	peertest.WantCorrupt(t, err, n.ID())
	if _, err := get(fine.ID); err != nil {
		t.Fatalf("Get of another content of the same peer: %v", err)
	}
	sharetest.MustHold(t, filepath.Join(getter.Folder, "film"), data)
	got, err := get(changed.ID)
	peertest.WantCorrupt(t, err, n.ID())
	if !slices.Equal(got.Corrupt, []peer.ID{n.ID()}) {
		t.Errorf("Corrupt = %v, want %s", got.Corrupt, n.ID())
	}
	if stats, err := getter.Lib.Stats(); err != nil || stats.Lies != 1 || stats.Liars != 0 {
		t.Errorf("%d lies by %d liars, %v, want one by none: it is not asked twice", stats.Lies, stats.Liars, err)
	}
}
