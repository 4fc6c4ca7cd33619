package share

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// occupy makes other peers take all places of a sharer with an upload limit. They send no requests, so they
// lose their places a while after the returned function was called.
func occupy(t *testing.T, sharer *testPeer) (leave func()) {
	t.Helper()
	sharer.lib.SetLimits(2<<20, 0)
	others := 0
	for sharer.lib.up.Admit(peer.ID(fmt.Sprint("other", others)), 1<<20) {
		others++
	}
	ctx, cancel := context.WithCancel(t.Context())
	var stay sync.WaitGroup
	stay.Go(func() { // on a busy machine, the getter may come late
		for again := time.Tick(100 * time.Millisecond); ctx.Err() == nil; {
			for i := range others {
				sharer.lib.up.Admit(peer.ID(fmt.Sprint("other", i)), 1<<20)
			}
			select {
			case <-again:
			case <-ctx.Done():
			}
		}
	})
	leave = func() {
		cancel()
		stay.Wait()
	}
	t.Cleanup(leave)
	return leave
}

// TestGetComesAgainToABusySharer: when a download begins, other peers have all streams of the source open,
// and then send no more requests. The source refuses the new peer at first, and must serve it when it tries
// again.
func TestGetComesAgainToABusySharer(t *testing.T) {
	testset.Long(t, "takes some seconds")
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	sharer, _ := startPeer(t, node.Config{NoDHT: true})
	file := sharer.add(t, sharer.write(t, "film.mkv", sharetest.Bytes(3*content.GroupSize, "film")), AddOptions{})
	getter, _ := startPeer(t, node.Config{NoDHT: true})
	leave := occupy(t, sharer)
	told := ""
	got, err := getter.get(t, sharer.lib.Link(file).String(), GetOptions{Output: io.Discard, Progress: func(p report.Progress) {
		if p.Phase == report.PhaseQueued {
			told = p.Waits
			leave()
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	if !strings.HasPrefix(told, sharer.ID().String()+" is busy; next attempt in ") {
		t.Errorf("the getter is told %q", told)
	}
	if got.Took < fetch.BusyRetry {
		t.Errorf("it took %s: the sharer was not busy", got.Took)
	}
}

// TestSmallFilesComeFromABusySharer is the same for a directory of small files, which are requested in
// another way.
func TestSmallFilesComeFromABusySharer(t *testing.T) {
	testset.Long(t, "waits for seconds on the real clock")
	t.Parallel()
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	sharer, _ := startPeer(t, node.Config{NoDHT: true})
	for i := range 6 {
		name := fmt.Sprintf("album/%d.jpg", i)
		sharer.write(t, name, sharetest.Bytes(content.GroupSize/2, name))
	}
	album := sharer.add(t, filepath.Join(sharer.dir, "album"), AddOptions{})
	getter, _ := startPeer(t, node.Config{NoDHT: true})
	leave := occupy(t, sharer)
	got, err := getter.get(t, sharer.lib.Link(album).String(), GetOptions{Progress: func(p report.Progress) {
		if p.Phase == report.PhaseQueued {
			leave()
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	if got.Took < fetch.BusyRetry {
		t.Errorf("it took %s: the sharer was not busy", got.Took)
	}
	for i := range 6 {
		name := fmt.Sprintf("album/%d.jpg", i)
		sharetest.MustHold(t, filepath.Join(getter.dir, filepath.FromSlash(name)), sharetest.Bytes(content.GroupSize/2, name))
	}
}
