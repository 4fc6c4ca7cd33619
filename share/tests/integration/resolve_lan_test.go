package integration

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

func TestNeighborsAreAskedForANameAndAContent(t *testing.T) {
	t.Parallel()
	port := peertest.LANPort(t)
	ann, s := librarytest.StartNeighbor(t, port, "talk.mp4", []byte("talk"), share.AddOptions{})
	librarytest.StartNeighbor(t, port, "other.txt", []byte("other"), share.AddOptions{})
	getter, _ := librarytest.Start(t, node.Config{LANPort: port, NoDHT: true, Role: node.RoleVisitor})
	for _, what := range []names.What{{Name: "Talk.MP4"}, {ID: s.ID}} {
		got, err := getter.Lib.Get(t.Context(), what, share.GetOptions{Dir: t.TempDir()})
		if err != nil || got.ID != s.ID || len(got.Sources) != 1 || got.Sources[0].Peer != ann.ID() || got.Sources[0].Via != node.ViaLAN {
			t.Errorf("Get(%s) = %+v, %v, want %s from %s", what, got, err, s.ID, ann.ID())
		}
	}
	if _, err := getter.Lib.Get(t.Context(), names.What{Name: "nobody.has"}, share.GetOptions{Dir: t.TempDir()}); !errors.Is(err, report.ErrNotFound) {
		t.Errorf("Get of what nobody has: %v, want ErrNotFound", err)
	}
}

// TestTransferUnderWayTakesUpANeighbor: a source stops during the download, and then a neighbor with the
// content appears.
func TestTransferUnderWayTakesUpANeighbor(t *testing.T) {
	t.Parallel() // it mostly waits
	port := peertest.LANPort(t)
	data := make([]byte, 16<<20)
	rand.NewChaCha8([32]byte{7}).Read(data)
	two := make(chan struct{}) // closed when there are two sources
	spans := 0
	slow := peertest.NewLiar(t, data, peertest.InSpans(func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		spans++
		if spans > 1 {
			<-two
		}
		return nil
	}))
	source := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: slow.Serve})
	getter, _ := librarytest.Start(t, node.Config{LANPort: port, NoDHT: true, Role: node.RoleVisitor})

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	begun := make(chan struct{})
	var got share.Got
	ended := make(chan error, 1)
	go func() {
		moving := false
		both := false
		var err error
		got, err = getter.Lib.Get(ctx, names.What{ID: slow.ID, Kind: names.KindFile}, share.GetOptions{
			Dir: t.TempDir(), Peers: []peer.AddrInfo{source.AddrInfo()},
			Progress: func(p report.Progress) {
				if !moving && p.Phase == report.PhaseFetching && p.Done > 0 {
					moving = true
					close(begun)
				}
				if !both && p.Sources >= 2 {
					both = true
					close(two)
				}
			},
		})
		ended <- err
	}()
	select {
	case <-begun:
	case err := <-ended:
		t.Fatalf("Get ended before the neighbor came: %+v, %v", got, err)
	}
	late, _ := librarytest.StartNeighbor(t, port, "late.bin", data, share.AddOptions{})
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	if len(got.Sources) != 2 || (got.Sources[0].Peer != late.ID() && got.Sources[1].Peer != late.ID()) {
		t.Errorf("sources = %+v, want the first one and the neighbor %s", got.Sources, late.ID())
	}
}
