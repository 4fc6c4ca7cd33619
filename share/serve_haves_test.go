package share

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/fetch"
	"github.com/p2pshare/p2pshare/share/internal/peertest"
	"github.com/p2pshare/p2pshare/share/internal/sharetest"
	"github.com/p2pshare/p2pshare/share/internal/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// begin runs Get in a goroutine, and signals when data has arrived.
func (p *testPeer) begin(ctx context.Context, w names.What, dir string) (ended <-chan running, moving <-chan struct{}) {
	result, moves := make(chan running, 1), make(chan struct{})
	once := sync.OnceFunc(func() { close(moves) })
	go func() {
		got, err := p.lib.Get(ctx, w, GetOptions{Dir: dir, Progress: func(p report.Progress) {
			if p.Phase == report.PhaseFetching && p.Done > content.GroupSize { // more than the group that proves the size
				once()
			}
		}})
		result <- running{got: got, err: err}
	}()
	return result, moves
}

// awaitMoving fails the test if no data arrives in time.
func awaitMoving(t *testing.T, who string, moving <-chan struct{}, ended <-chan running) {
	t.Helper()
	select {
	case <-moving:
	case r := <-ended:
		t.Fatalf("%s has ended before the gate was passed: %+v, %v", who, r.got, r.err)
	case <-time.After(20 * time.Second):
		t.Fatalf("%s has nothing while the gate is closed", who)
	}
}

func TestGetterServesWhatItHasWhileItFetches(t *testing.T) {
	t.Parallel()
	data := sharetest.Bytes(64*content.GroupSize, "crowd")
	g := startGate(t, data, 4)
	first, _ := startPeer(t, node.Config{})
	second, _ := startPeer(t, node.Config{Role: node.RoleVisitor})
	ended1, moving1 := first.begin(t.Context(), g.film(), first.dir)
	awaitMoving(t, "the first", moving1, ended1)
	w := g.film()
	w.Peers = []peer.AddrInfo{first.AddrInfo()}
	ended2, moving2 := second.begin(t.Context(), w, second.dir)
	awaitMoving(t, "the second", moving2, ended2)
	g.pass()
	for who, ended := range map[string]<-chan running{"first": ended1, "second": ended2} {
		r := <-ended
		if r.err != nil {
			t.Fatalf("the %s: %v", who, r.err)
		}
		sharetest.MustHold(t, r.got.Path, data)
		if who == "second" && (len(r.got.Sources) == 0 || !slices.ContainsFunc(r.got.Sources, func(s report.SourceStat) bool { return s.Peer == first.ID() })) {
			t.Errorf("the second got it from %+v, want from the first", r.got.Sources)
		}
	}
}

func TestTwoGetsOfOneContentShareOneDownload(t *testing.T) {
	t.Parallel()
	data := sharetest.Bytes(64*content.GroupSize, "twice")
	g := startGate(t, data, 4)
	p, _ := startPeer(t, node.Config{})
	ended1, moving1 := p.begin(t.Context(), g.film(), t.TempDir())
	awaitMoving(t, "the first", moving1, ended1)
	ended2, moving2 := p.begin(t.Context(), g.film(), t.TempDir())
	awaitMoving(t, "the second", moving2, ended2)
	g.pass()
	fetched := int64(0)
	for _, ended := range []<-chan running{ended1, ended2} {
		r := <-ended
		if r.err != nil {
			t.Fatal(r.err)
		}
		sharetest.MustHold(t, r.got.Path, data)
		fetched += r.got.BytesFetched
	}
	if fetched != int64(len(data)) {
		t.Errorf("%d bytes were fetched by both together, want the %d of the file", fetched, len(data))
	}
}

// When the first download is cancelled, the second one continues on its own, with the data of the first.
func TestAFollowerGoesOnWhenTheFirstGetEnds(t *testing.T) {
	t.Parallel()
	data := sharetest.Bytes(64*content.GroupSize, "cancelled")
	g := startGate(t, data, 4)
	p, _ := startPeer(t, node.Config{})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended1, moving1 := p.begin(ctx, g.film(), t.TempDir())
	awaitMoving(t, "the first", moving1, ended1)
	ended2, moving2 := p.begin(t.Context(), g.film(), t.TempDir())
	awaitMoving(t, "the second", moving2, ended2)
	cancel()
	if r := <-ended1; !errors.Is(r.err, context.Canceled) {
		t.Errorf("the first: %v, want it cancelled", r.err)
	}
	g.pass()
	r := <-ended2
	if r.err != nil {
		t.Fatal(r.err)
	}
	sharetest.MustHold(t, r.got.Path, data)
	if r.got.BytesFetched >= int64(len(data)) {
		t.Errorf("the second fetched all of it, and had a part")
	}
}

// TestAFollowerOfAnEditedFileGoesOn: a download of a directory has completed one file, and is blocked at the
// others. The file is edited meanwhile, and downloaded again.
func TestAFollowerOfAnEditedFileGoesOn(t *testing.T) {
	t.Parallel()
	data := sharetest.Bytes(12*content.GroupSize, "edited")
	_, o := peertest.HashOf(t, data)
	g := startGate(t, data, openGate)
	for name, test := range map[string]struct {
		sources bool
		ordered bool
	}{"from others": {sources: true}, "in order": {sources: true, ordered: true}, "from nobody": {}} {
		t.Run(name, func(t *testing.T) {
			p, _ := startPeer(t, node.Config{NoDHT: true})
			edited := slices.Clone(data)
			edited[3*content.GroupSize] ^= 1
			file, err := os.Open(p.write(t, "edited.mp4", edited))
			if err != nil {
				t.Fatal(err)
			}
			have := bitfield.New(12)
			for i := range have.Len() {
				have.Set(i)
			}
			done := &fetch.Transfer{ID: g.id}
			done.ServeTo(&report.Scope{})
			done.Begin(int64(len(data)), o, file, have)
			transfers := &p.lib.engine.Transfers
			transfers.Offer(done)
			what, options := g.film(), GetOptions{Dir: t.TempDir()}
			if !test.sources {
				what.Peers = nil
			}
			var stream bytes.Buffer
			if test.ordered {
				options = GetOptions{Output: &stream}
			}
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			got, err := p.lib.Get(ctx, what, options)
			if !test.sources {
				if err == nil || ctx.Err() != nil {
					t.Errorf("Get from nobody else = %v, want an error in time", err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if test.ordered && !bytes.Equal(stream.Bytes(), data) {
				t.Error("other bytes were streamed")
			}
			if !test.ordered {
				sharetest.MustHold(t, got.Path, data)
			}
			if want := int64(content.GroupSize); !test.ordered && got.BytesFetched != want {
				t.Errorf("%d bytes were fetched, want the group that was edited: %d", got.BytesFetched, want)
			}
			// The blocked one ends, and does not remove the entry of another one.
			other := &fetch.Transfer{ID: g.id}
			transfers.Offer(other)
			transfers.End(done)
			if !slices.Contains(transfers.List(), other) {
				t.Error("the end of one transfer made another one be forgotten")
			}
		})
	}
}

func TestALiarIsNotAskedInTheNextGet(t *testing.T) {
	t.Parallel() // it mostly waits
	data := sharetest.Bytes(700_000, "liar")
	liar := peertest.NewLiar(t, data, peertest.FlipIn(1, 5))
	n := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: liar.Serve})
	getter, _ := startPeer(t, node.Config{})
	what := names.Link{ID: liar.ID, Name: "a", Kind: names.KindFile, Peers: []peer.AddrInfo{n.AddrInfo()}}.String()
	var said sharetest.Notes
	if _, err := getter.get(t, what, GetOptions{Note: said.Add}); !errors.Is(err, report.ErrCorrupt) {
		t.Fatalf("Get from a liar = %v, want ErrCorrupt", err)
	}
	if lines := said.About(n.ID().String()); len(lines) != 1 || !strings.Contains(lines[0], "chunk group 1") {
		t.Errorf("notes about the liar: %q, want one with what it did", lines)
	}
	got, err := getter.get(t, what, GetOptions{})
	if !errors.Is(err, report.ErrCorrupt) || !strings.Contains(err.Error(), "not used as a source again") || !slices.Equal(got.Corrupt, []peer.ID{n.ID()}) {
		t.Errorf("the next Get = %v, corrupt %v, want the liar named, and not asked", err, got.Corrupt)
	}
}

// TestAGetDoesNotGiveAwayWhatIsScoped: a peer shares a file with one other peer only, and downloads an
// unknown peer's directory that contains the same file.
func TestAGetDoesNotGiveAwayWhatIsScoped(t *testing.T) {
	t.Parallel()
	secret := sharetest.Bytes(40*content.GroupSize, "secret")
	small := sharetest.Bytes(1000, "small secret")
	net := startNetwork(t, 2)
	owner, friend := net[1], net[2]
	var ids []content.ID
	for name, data := range map[string][]byte{"secret": secret, "small": small} {
		owner.write(t, name, data)
		s := owner.add(t, filepath.Join(owner.dir, name), AddOptions{Scope: report.Scope{To: friend.ID()}})
		ids = append(ids, s.ID)
		friend.write(t, "bait/"+name, data) // a peer that may have it passes it on
	}
	friend.add(t, filepath.Join(friend.dir, "bait"), AddOptions{})
	copied, err := owner.lib.Get(t.Context(), names.What{ID: ids[0]}, GetOptions{Target: filepath.Join(owner.dir, "copy")})
	if err != nil {
		t.Fatal(err)
	}
	if r, ok, err := owner.lib.catalog.ByPath(copied.Path); err != nil || !ok || !owner.lib.Kept(r.Scope) {
		t.Errorf("a copy of a file for one peer is for %+v (%v), want for its owner only", r.Scope, err)
	}
	got, err := owner.get(t, "bait", GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if got.BytesFetched < int64(len(secret)+len(small)) {
		t.Errorf("%d bytes were fetched: the rest came from what is not everybody's", got.BytesFetched)
	}
}
