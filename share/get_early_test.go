package share

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/download"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestBulkConnectionsOpenBeforeTheData: the source sends nothing but the listing of a directory before there is a bulk
// connection. If the directory was offered, it does not even send the listing.
func TestBulkConnectionsOpenBeforeTheData(t *testing.T) {
	t.Parallel()
	var text strings.Builder
	for i := range 10 {
		text.WriteString(strings.NewReplacer(`"a"`, fmt.Sprintf(`"%d"`, i), `"size":1`, `"size":1000000`).Replace(sharetest.ListingLine("a")))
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
				chans.Await(t.Context(), opened)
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
					item := download.Item{ID: dir.ID, Name: "album", Kind: names.KindDir, Size: 10_000_000}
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
