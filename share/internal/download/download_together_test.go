package download_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// beginGet runs Get in a goroutine, and signals when data has arrived.
func beginGet(ctx context.Context, p *librarytest.Peer, w names.What, dir string) (ended <-chan librarytest.Running, moving <-chan struct{}) {
	result := make(chan librarytest.Running, 1)
	moves := make(chan struct{})
	once := sync.OnceFunc(func() { close(moves) })
	go func() {
		got, err := p.Lib.Get(ctx, w, share.GetOptions{Dir: dir, Progress: func(p report.Progress) {
			if p.Phase == report.PhaseFetching && p.Done > content.GroupSize { // more than the group that proves the size
				once()
			}
		}})
		result <- librarytest.Running{Got: got, Err: err}
	}()
	return result, moves
}

// awaitMoving fails the test if no data arrives in time.
func awaitMoving(t *testing.T, who string, moving <-chan struct{}, ended <-chan librarytest.Running) {
	t.Helper()
	select {
	case <-moving:
	case r := <-ended:
		t.Fatalf("%s has ended before the gate was passed: %+v, %v", who, r.Got, r.Err)
	case <-time.After(20 * time.Second):
		t.Fatalf("%s has nothing while the gate is closed", who)
	}
}

func TestGetterServesWhatItHasWhileItFetches(t *testing.T) {
	t.Parallel()
	data := sharetest.Bytes(64*content.GroupSize, "crowd")
	g := peertest.StartGate(t, data, 4)
	first, _ := librarytest.Start(t, node.Config{})
	second, _ := librarytest.Start(t, node.Config{Role: node.RoleVisitor})
	ended1, moving1 := beginGet(t.Context(), first, g.Film(), first.Folder)
	awaitMoving(t, "the first", moving1, ended1)
	w := g.Film()
	w.Peers = []peer.AddrInfo{first.AddrInfo()}
	ended2, moving2 := beginGet(t.Context(), second, w, second.Folder)
	awaitMoving(t, "the second", moving2, ended2)
	g.Pass()
	for who, ended := range map[string]<-chan librarytest.Running{"first": ended1, "second": ended2} {
		r := <-ended
		if r.Err != nil {
			t.Fatalf("the %s: %v", who, r.Err)
		}
		sharetest.MustHold(t, r.Got.Path, data)
		if who == "second" && (len(r.Got.Sources) == 0 || !slices.ContainsFunc(r.Got.Sources, func(s report.SourceStat) bool { return s.Peer == first.ID() })) {
			t.Errorf("the second got it from %+v, want from the first", r.Got.Sources)
		}
	}
}

func TestTwoGetsOfOneContentShareOneDownload(t *testing.T) {
	t.Parallel()
	data := sharetest.Bytes(64*content.GroupSize, "twice")
	g := peertest.StartGate(t, data, 4)
	p, _ := librarytest.Start(t, node.Config{})
	ended1, moving1 := beginGet(t.Context(), p, g.Film(), t.TempDir())
	awaitMoving(t, "the first", moving1, ended1)
	ended2, moving2 := beginGet(t.Context(), p, g.Film(), t.TempDir())
	awaitMoving(t, "the second", moving2, ended2)
	g.Pass()
	fetched := int64(0)
	for _, ended := range []<-chan librarytest.Running{ended1, ended2} {
		r := <-ended
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		sharetest.MustHold(t, r.Got.Path, data)
		fetched += r.Got.BytesFetched
	}
	if fetched != int64(len(data)) {
		t.Errorf("%d bytes were fetched by both together, want the %d of the file", fetched, len(data))
	}
}

// When the first download is cancelled, the second one continues on its own, with the data of the first.
func TestAFollowerGoesOnWhenTheFirstGetEnds(t *testing.T) {
	t.Parallel()
	data := sharetest.Bytes(64*content.GroupSize, "cancelled")
	g := peertest.StartGate(t, data, 4)
	p, _ := librarytest.Start(t, node.Config{})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended1, moving1 := beginGet(ctx, p, g.Film(), t.TempDir())
	awaitMoving(t, "the first", moving1, ended1)
	ended2, moving2 := beginGet(t.Context(), p, g.Film(), t.TempDir())
	awaitMoving(t, "the second", moving2, ended2)
	cancel()
	if r := <-ended1; !errors.Is(r.Err, context.Canceled) {
		t.Errorf("the first: %v, want it cancelled", r.Err)
	}
	g.Pass()
	r := <-ended2
	if r.Err != nil {
		t.Fatal(r.Err)
	}
	sharetest.MustHold(t, r.Got.Path, data)
	if r.Got.BytesFetched >= int64(len(data)) {
		t.Errorf("the second fetched all of it, and had a part")
	}
}

func TestALiarIsNotAskedInTheNextGet(t *testing.T) {
	t.Parallel() // it mostly waits
	data := sharetest.Bytes(700_000, "liar")
	liar := peertest.NewLiar(t, data, peertest.FlipIn(1, 5))
	n := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: liar.Serve})
	getter, _ := librarytest.Start(t, node.Config{})
	what := names.Link{ID: liar.ID, Name: "a", Kind: names.KindFile, Peers: []peer.AddrInfo{n.AddrInfo()}}.String()
	var said sharetest.Notes
	if _, err := getter.Get(t, what, share.GetOptions{Note: said.Add}); !errors.Is(err, report.ErrCorrupt) {
		t.Fatalf("Get from a liar = %v, want ErrCorrupt", err)
	}
	// On a busy machine, the liar may first be reported as slow.
	lines := slices.DeleteFunc(said.About(n.ID().String()), func(line string) bool { return strings.Contains(line, "does not respond") })
	if len(lines) != 1 || !strings.Contains(lines[0], "chunk group 1") {
		t.Errorf("notes about the liar: %q, want one with what it did", lines)
	}
	got, err := getter.Get(t, what, share.GetOptions{})
	if !errors.Is(err, report.ErrCorrupt) || !strings.Contains(err.Error(), "not used as a source again") || !slices.Equal(got.Corrupt, []peer.ID{n.ID()}) {
		t.Errorf("the next Get = %v, corrupt %v, want the liar named, and not asked", err, got.Corrupt)
	}
}
