package download_test

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestGetWaitsForAPeerThatResetsStreams: a source with an earlier version resets streams above its limit, and
// accepts new ones after a while.
func TestGetWaitsForAPeerThatResetsStreams(t *testing.T) {
	testset.Long(t, "takes some seconds")
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	data := sharetest.Bytes(3*content.GroupSize, "film")
	sharer := peertest.NewLiar(t, data, peertest.NoLie)
	var turned atomic.Int32
	handlers := peertest.Handlers{wire.DataProtocol: func(ctx context.Context, s network.Stream) error {
		if turned.Add(1) <= 3 {
			return errors.New("too many streams")
		}
		return sharer.Serve(ctx, s)
	}}
	p := peertest.Start(t, nil, handlers)
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	got, err := getter.Get(t, "b3:"+sharer.ID.Hex(), share.GetOptions{Output: io.Discard, Peers: []peer.AddrInfo{p.AddrInfo()}})
	if err != nil || got.Size != int64(len(data)) {
		t.Errorf("Get = %d bytes, %v, want %d", got.Size, err, len(data))
	}
}

// TestGetAsksAgainWhatAnIDIs gets a directory by its ID from a source that is too busy to say that it is a directory.
// Its listing must not be saved as a file.
func TestGetAsksAgainWhatAnIDIs(t *testing.T) {
	t.Parallel()
	peertest.Simulate(t, getFromPeerThatDoesNotSayWhatAnIDIs)
}

func getFromPeerThatDoesNotSayWhatAnIDIs(t *testing.T) {
	listing := names.AppendEntry(nil, names.Entry{Path: "empty", Kind: names.KindDir})
	sharer := peertest.NewLiar(t, listing, peertest.NoLie)
	p := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: sharer.Serve,
		wire.MetaProtocol: func(context.Context, network.Stream) error { return errors.New("too many streams") }})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	got, err := getter.Get(t, "b3:"+sharer.ID.Hex(), share.GetOptions{Peers: []peer.AddrInfo{p.AddrInfo()}})
	if !errors.Is(err, share.ErrUnreachable) {
		t.Errorf("Get = %+v, %v, want ErrUnreachable", got, err)
	}
}
