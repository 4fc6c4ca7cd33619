package download_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
	"golang.org/x/sync/errgroup"
)

// Downloads that update the same directory at the same time don't block each other forever, and neither do
// the remains of killed ones.
func TestManyUpdateADirectory(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	const files = 300
	for i := range files {
		name := fmt.Sprintf("tree/%d/%d", i%3, i)
		sharer.Write(t, name, sharetest.Bytes(9000, name))
		getter.Write(t, name, []byte("old"))
		getter.Write(t, fmt.Sprintf("tree/%d/.%d.p2p-part", i%3, i), []byte("left"))
	}
	s := sharer.Add(t, filepath.Join(sharer.Folder, "tree"), share.AddOptions{})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	g, ctx := errgroup.WithContext(ctx)
	for range 3 {
		g.Go(func() error {
			o := share.GetOptions{Dir: getter.Folder, Force: true, Peers: []peer.AddrInfo{sharer.AddrInfo()}}
			_, err := getter.Lib.Get(ctx, names.What{ID: s.ID}, o)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		t.Fatal(err)
	}
	have := sharetest.ReadTree(t, getter.Folder)
	for name, data := range sharetest.ReadTree(t, sharer.Folder) {
		if have[name] != data {
			t.Errorf("%s has %d bytes, want %d", name, len(have[name]), len(data))
		}
		delete(have, name)
	}
	for name := range have {
		if strings.HasSuffix(name, ".p2p-part") {
			t.Errorf("%s is left", name)
		}
	}
}
