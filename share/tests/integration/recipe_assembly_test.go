package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/recipe"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

const (
	kib = 1 << 10
	mib = 1 << 20
	// slowLine is an upload limit at which a line counts as slow on any machine.
	slowLine = 2 * mib
	// oneEditMax is the number of bytes that one small edit may cost, with the outboard of the test file.
	oneEditMax = 32 * kib
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startPeer(t *testing.T) *librarytest.Peer {
	p, _ := librarytest.Start(t, node.Config{NoDHT: true})
	return p
}

func makeOldVersion() []byte { return sharetest.Bytes(12*mib+100_000, "old") }

func insert(data []byte, at int, more []byte) []byte {
	return slices.Concat(data[:at], more, data[at:])
}

func insertLine(data []byte, at int) []byte { return insert(data, at, []byte("one more line\n")) }

// insertLines inserts a line every so many bytes.
func insertLines(data []byte, every int) []byte {
	return bytes.Join(slices.Collect(slices.Chunk(data, every)), []byte("one more line\n"))
}

// countReceived returns the bytes that p has received on streams for data and for recipes.
func countReceived(t *testing.T, p *librarytest.Peer) int64 {
	t.Helper()
	s, err := p.Lib.Stats()
	must(t, err)
	return s.Received
}

// wantReceived checks that p receives at most limit bytes while fn runs.
func wantReceived(t *testing.T, p *librarytest.Peer, limit int64, fn func()) {
	t.Helper()
	before := countReceived(t, p)
	fn()
	got := countReceived(t, p) - before
	t.Logf("received %d bytes", got)
	if got > limit {
		t.Errorf("received %d bytes, want at most %d", got, limit)
	}
}

// replaceFile downloads data from a peer to the file at path.
func replaceFile(t *testing.T, to *librarytest.Peer, from peer.AddrInfo, path string, data []byte, o share.GetOptions) share.Got {
	t.Helper()
	id, _ := peertest.HashOf(t, data)
	o.Target = path
	o.Force = true
	o.Peers = []peer.AddrInfo{from}
	got, err := to.Get(t, id.String(), o)
	must(t, err)
	sharetest.MustHold(t, path, data)
	counted := int64(0)
	for _, s := range got.Sources {
		counted += s.Bytes
	}
	if counted > int64(len(data)) {
		t.Errorf("the sources have given %d bytes for a file of %d: %+v", counted, len(data), got.Sources)
	}
	return got
}

func TestGetDownloadsOnlyChanges(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	old := makeOldVersion()
	noise := func(n int) []byte { return sharetest.Bytes(n, "new") }
	for name, test := range map[string]struct {
		data    []byte
		limit   int64
		upLimit int64
	}{
		"a line is inserted":            {insertLine(old, 1000), oneEditMax, 0},
		"a line is inserted at the end": {insertLine(old, len(old)-50_000), oneEditMax, 0},
		"bytes are overwritten":         {slices.Concat(old[:5*mib-100], noise(4096), old[5*mib+3996:]), oneEditMax, 0},
		"the beginning is removed":      {old[3*mib+7:], 4 * kib, 0},
		"the end is removed":            {old[:3*mib+7], 4 * kib, 0},
		"the middle is removed":         {slices.Concat(old[:mib+90_000], old[7*mib:]), oneEditMax, 0},
		"a line is appended":            {insertLine(old, len(old)), oneEditMax, 0},
		"much is appended":              {slices.Concat(old, noise(mib)), mib + oneEditMax, 0},
		"both ends change":              {slices.Concat(noise(3000), old[500:len(old)-128], noise(200)), 2 * oneEditMax, 0},
		"three lines are inserted":      {insertLines(old, 4*mib+5000), 3 * oneEditMax, 0},
		"much is inserted":              {insert(old, 4*mib+99_000, noise(mib+5)), mib + 300*kib, slowLine},
		"every group changes":           {insertLines(old, 200_000), 2 * mib, slowLine},
		"the halves are swapped":        {slices.Concat(old[6*mib+9:], old[:6*mib+9]), mib, slowLine},
		"the old data is in the middle": {slices.Concat(noise(mib), old[2*mib:5*mib], noise(3 * mib)[2*mib:]), 2*mib + 600*kib, slowLine},
		"nothing is the same":           {noise(12 * mib), 12*mib + oneEditMax, 0},
		"nothing is the same, slowly":   {noise(2 * mib), 2*mib + oneEditMax, slowLine},
	} {
		t.Run(name, func(t *testing.T) {
			peertest.Simulate(t, func(t *testing.T) {
				ann, bob := startPeer(t), startPeer(t)
				ann.Add(t, ann.Write(t, "file", test.data), share.AddOptions{})
				ann.Lib.SetLimits(test.upLimit, 0)
				wantReceived(t, bob, test.limit, func() {
					got := replaceFile(t, bob, ann.AddrInfo(), bob.Write(t, "file", old), test.data, share.GetOptions{})
					if len(got.Corrupt) > 0 || got.BytesFetched > test.limit {
						t.Errorf("Corrupt = %v and BytesFetched = %d, want none and at most %d", got.Corrupt, got.BytesFetched, test.limit)
					}
				})
			})
		})
	}
}

func TestRandomEditsGiveTheRightFile(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	ann, bob := startPeer(t), startPeer(t)
	random := rand.New(rand.NewPCG(1, 2))
	data := slices.Concat(sharetest.Bytes(mib, "old"), make([]byte, 600*kib), bytes.Repeat([]byte("a row of a table\n"), 30_000))
	path := bob.Write(t, "file", data)
	for round := range 20 {
		for range 1 + random.IntN(6) {
			at := random.IntN(len(data))
			length := random.IntN(1 << random.IntN(20))
			end := min(at+length, len(data)-1)
			switch random.IntN(3) {
			case 0:
				data = insert(data, at, sharetest.Bytes(length, fmt.Sprint(round, at)))
			case 1:
				data = slices.Concat(data[:at], data[end:])
			case 2:
				data = insert(data, random.IntN(len(data)), data[at:end])
			}
		}
		ann.Add(t, ann.Write(t, fmt.Sprint(round), data), share.AddOptions{})
		if got := replaceFile(t, bob, ann.AddrInfo(), path, data, share.GetOptions{NoServe: true}); len(got.Corrupt) > 0 {
			t.Fatalf("round %d: an honest peer was reported", round)
		}
	}
}

func TestGetFindsMovedDataInSeeds(t *testing.T) {
	ann, bob := startPeer(t), startPeer(t)
	old := makeOldVersion()
	data := insertLine(old, 1000)
	s := ann.Add(t, filepath.Dir(ann.Write(t, "music/song.mp3", data)), share.AddOptions{})
	seeds := filepath.Dir(bob.Write(t, "backup/song.mp3", old))
	wantReceived(t, bob, oneEditMax, func() {
		_, err := bob.Get(t, string(s.Name), share.GetOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}, SeedFrom: []string{seeds}})
		must(t, err)
	})
	sharetest.MustHold(t, filepath.Join(bob.Folder, "music", "song.mp3"), data)
}

// awaitFile waits until a file that a peer updates has this size, and checks its content.
func awaitFile(t *testing.T, path string, want []byte) {
	t.Helper()
	for until := time.Now().Add(2 * time.Minute * patience.Factor); time.Now().Before(until); time.Sleep(20 * time.Millisecond) {
		if info, err := os.Stat(path); err == nil && info.Size() == int64(len(want)) {
			break
		}
	}
	sharetest.MustHold(t, path, want)
}

func TestSyncDownloadsOnlyChanges(t *testing.T) {
	ann, bob := startPeer(t), startPeer(t)
	old := makeOldVersion()
	path := ann.Write(t, "notes/file", old)
	copied := filepath.Join(bob.Folder, "notes", "file")
	s, err := ann.Lib.Sync(t.Context(), filepath.Dir(path), share.SyncOptions{})
	must(t, err)
	code, err := names.ParseCode(s.Code)
	must(t, err)
	_, err = bob.Lib.JoinSync(t.Context(), code, filepath.Dir(copied), share.SyncOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}})
	must(t, err)
	awaitFile(t, copied, old)
	data := insertLine(old, 1000)
	wantReceived(t, bob, oneEditMax, func() {
		must(t, osfile.Rename(ann.Write(t, "new", data), path))
		awaitFile(t, copied, data)
	})

	stranger := startPeer(t)
	if a := askForGroup(t, stranger, ann, data, wire.RecipeRequest{}); a.Code != wire.CodeNotHeld {
		t.Errorf("a peer that is not a device of the folder got %+v, want CodeNotHeld", a)
	}
}

func TestFollowDownloadsOnlyChanges(t *testing.T) {
	ann, bob := startPeer(t), startPeer(t)
	_, err := bob.Lib.TrustPeer(ann.ID(), "ann")
	must(t, err)
	what, err := names.ParseWhat("ann/music")
	must(t, err)
	update := func(data []byte) {
		ann.Add(t, filepath.Dir(ann.Write(t, "music/song.mp3", data)), share.AddOptions{})
		_, err := bob.Lib.Follow(t.Context(), what, filepath.Join(bob.Folder, "music"), share.FollowOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}})
		must(t, err)
		awaitFile(t, filepath.Join(bob.Folder, "music", "song.mp3"), data)
	}
	old := makeOldVersion()
	update(old)
	wantReceived(t, bob, oneEditMax, func() { update(insertLine(old, 1000)) })
}

func TestNewVersionOfReplicaDownloadsOnlyChanges(t *testing.T) {
	for _, kind := range []names.Kind{names.KindFile, names.KindDir} {
		t.Run(string(kind), func(t *testing.T) {
			ann, bob := startPeer(t), startPeer(t)
			hold := func(version string, data []byte, previous content.ID) content.ID {
				path := ann.Write(t, version+"/films/talk.mp4", data)
				if kind == names.KindDir {
					ann.Write(t, version+"/a note of "+version, []byte(version))
					path = filepath.Join(ann.Folder, version)
				}
				id := ann.Add(t, path, share.AddOptions{Name: version}).ID
				_, err := bob.Lib.Hold(t.Context(), id, share.HoldOptions{Kind: kind, Sources: []peer.AddrInfo{ann.AddrInfo()}, Previous: previous})
				must(t, err)
				return id
			}
			old := makeOldVersion()
			first := hold("first", old, sharetest.NumberID(1)) // a previous version that is missing does no harm
			data := insertLine(old, 1000)
			wantReceived(t, bob, oneEditMax, func() { hold("second", data, first) })
			carl := startPeer(t)
			wantReceived(t, carl, oneEditMax, func() { // the replica serves recipes
				replaceFile(t, carl, bob.AddrInfo(), carl.Write(t, "file", old), data, share.GetOptions{})
			})
		})
	}
}

func TestInterruptedAssemblyResumes(t *testing.T) {
	t.Parallel()
	peertest.Simulate(t, func(t *testing.T) {
		ann, bob := startPeer(t), startPeer(t)
		old := makeOldVersion()
		data := insertLines(old, 50_000)
		id := ann.Add(t, ann.Write(t, "file", data), share.AddOptions{}).ID
		ann.Lib.SetLimits(slowLine/2, 0)
		path := bob.Write(t, "file", old)
		what, err := names.ParseWhat(id.String())
		must(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		_, err = bob.Lib.Get(ctx, what, share.GetOptions{Target: path, Force: true, Peers: []peer.AddrInfo{ann.AddrInfo()}, Progress: func(p share.Progress) {
			if p.Phase == share.PhaseFetching && p.Done > 4*mib {
				cancel()
			}
		}})
		if !errors.Is(err, context.Canceled) {
			t.Fatalf("the first Get: %v, want it cancelled", err)
		}
		sharetest.MustHold(t, path, old)
		got := replaceFile(t, bob, ann.AddrInfo(), path, data, share.GetOptions{})
		built := int64(0)
		for _, s := range got.Sources {
			built += s.Bytes
		}
		if built > int64(len(data))-3*mib || got.BytesFetched > 2*mib {
			t.Errorf("the second Get has saved %d bytes and downloaded %d of them, want it to keep the first groups and to use recipes", built, got.BytesFetched)
		}
	})
}

// startLiar runs a peer that sends whole chunk groups honestly. It answers on the protocol for recipes with the result of lie(),
// which gets the bytes of the honest answer.
func startLiar(t *testing.T, data []byte, lie func(q wire.RecipeRequest, honest []byte) []byte) *node.Node {
	l := peertest.NewLiar(t, data, peertest.NoLie)
	return peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: l.Serve, wire.MetaProtocol: peertest.TellsPublic,
		wire.RecipeProtocol: func(_ context.Context, s network.Stream) error {
			for {
				h, payload, err := wire.ReadFrame(s, make([]byte, wire.RecipeRequestMax))
				if err != nil {
					return err
				}
				q, err := wire.DecodeRecipeRequest(h.Kind, payload)
				if err != nil {
					return err
				}
				var honest []byte
				for _, r := range q.Ranges {
					honest = append(honest, l.Group(q.Group)[r.Offset:r.End()]...)
				}
				if honest == nil {
					honest = recipe.Encode(l.Group(q.Group))
				}
				answer := lie(q, honest)
				if answer == nil {
					return io.ErrClosedPipe
				}
				if _, err := s.Write(answer); err != nil {
					return err
				}
			}
		}})
}

func answerWith(q wire.RecipeRequest, data []byte) []byte {
	return peertest.Frame(wire.FrameLast, 0, peertest.BE64(q.Group), data)
}

func TestFalseAnswersCostOnlyTime(t *testing.T) {
	old := sharetest.Bytes(4*mib, "old")
	data := slices.Clone(old)
	for at := 1000; at < len(data); at += content.GroupSize {
		data[at]++
	}
	inRanges := func(change func([]byte) []byte) func(wire.RecipeRequest, []byte) []byte {
		return func(q wire.RecipeRequest, honest []byte) []byte {
			if len(q.Ranges) > 0 {
				honest = change(honest)
			}
			return answerWith(q, honest)
		}
	}
	for name, test := range map[string]struct {
		lie      func(q wire.RecipeRequest, honest []byte) []byte
		reported bool
	}{
		"the recipe of the old version": {func(q wire.RecipeRequest, _ []byte) []byte {
			return answerWith(q, recipe.Encode(old[q.Group*content.GroupSize:][:content.GroupSize]))
		}, true},
		"a short recipe":   {func(q wire.RecipeRequest, honest []byte) []byte { return answerWith(q, honest[8:]) }, true},
		"an endless frame": {func(wire.RecipeRequest, []byte) []byte { return wire.AppendHeader(nil, wire.FrameLast, 0, 1<<30) }, true},
		"another group":    {func(q wire.RecipeRequest, honest []byte) []byte { q.Group++; return answerWith(q, honest) }, true},
		"wrong bytes":      {inRanges(func(b []byte) []byte { return sharetest.Flipped(b, 0) }), true},
		"too few bytes":    {inRanges(func(b []byte) []byte { return b[1:] }), true},
		"too many bytes":   {inRanges(func(b []byte) []byte { return append(b, 0) }), true},
		"a reset":          {func(wire.RecipeRequest, []byte) []byte { return nil }, false},
		"a refusal": {func(wire.RecipeRequest, []byte) []byte {
			return peertest.Frame(wire.FrameError, 0, []byte{byte(wire.CodeInternal)})
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int64
			liar := startLiar(t, data, func(q wire.RecipeRequest, honest []byte) []byte {
				requests.Add(1)
				return test.lie(q, honest)
			})
			bob := startPeer(t)
			var notes sharetest.Notes
			got := replaceFile(t, bob, liar.AddrInfo(), bob.Write(t, "file", old), data, share.GetOptions{Note: notes.Add})
			if slices.Contains(got.Corrupt, liar.ID()) != test.reported || (len(notes.About(liar.ID().String())) == 1) != test.reported {
				t.Errorf("Corrupt = %v and the notes are %q, want the peer in both: %v", got.Corrupt, notes.About(""), test.reported)
			}
			if n := requests.Load(); n == 0 || n > 10 {
				t.Errorf("the peer got %d requests, want 1 to 10", n)
			}
		})
	}
}

func TestEditOfOldVersionIsNoFaultOfThePeer(t *testing.T) {
	bob := startPeer(t)
	old := sharetest.Bytes(mib, "old")
	data := sharetest.Flipped(old, 100_000)
	path := bob.Write(t, "file", old)
	ann := startLiar(t, data, func(q wire.RecipeRequest, honest []byte) []byte {
		if len(q.Ranges) > 0 {
			if err := os.WriteFile(path, sharetest.Flipped(old, 5), 0o644); err != nil {
				t.Error(err)
			}
		}
		return answerWith(q, honest)
	})
	if got := replaceFile(t, bob, ann.AddrInfo(), path, data, share.GetOptions{}); len(got.Corrupt) > 0 {
		t.Errorf("Corrupt = %v, want none", got.Corrupt)
	}
}

func TestBusyPeerIsAskedAgain(t *testing.T) {
	t.Parallel()
	peertest.Simulate(t, func(t *testing.T) {
		bob := startPeer(t)
		old := makeOldVersion()
		data := insertLines(old, 4*mib+5000)
		var refused atomic.Bool
		ann := startLiar(t, data, func(q wire.RecipeRequest, honest []byte) []byte {
			if q.Group < 40 && !refused.Swap(true) {
				return peertest.Frame(wire.FrameError, 0, []byte{byte(wire.CodeBusy)}, []byte(wire.BusyText(time.Second)))
			}
			return answerWith(q, honest)
		})
		wantReceived(t, bob, 3*oneEditMax, func() { replaceFile(t, bob, ann.AddrInfo(), bob.Write(t, "file", old), data, share.GetOptions{}) })
	})
}

func TestSearchContinuesWhenThePeerReturns(t *testing.T) {
	config := node.Config{NoDHT: true, Dir: t.TempDir()}
	ann, stop := librarytest.Start(t, config)
	bob := startPeer(t)
	old := makeOldVersion()
	data := insertLines(old, 100_000)
	id := ann.Add(t, ann.Write(t, "file", data), share.AddOptions{}).ID
	ann.Lib.SetLimits(slowLine/2, 0)
	path := bob.Write(t, "file", old)
	from := ann.AddrInfo()
	begun := make(chan struct{}, 1)
	ended := make(chan error, 1)
	wantReceived(t, bob, 2*mib, func() {
		go func() {
			_, err := bob.Get(t, id.String(), share.GetOptions{Target: path, Force: true, Peers: []peer.AddrInfo{from}, Progress: func(p share.Progress) {
				if p.Phase == share.PhaseFetching && p.Done > 2*mib {
					chans.TrySend(begun, struct{}{})
				}
			}})
			ended <- err
		}()
		<-begun
		stop()
		config.Listen = from.Addrs
		librarytest.StartWith(t, config, share.Config{UpMax: slowLine})
		must(t, <-ended)
	})
	sharetest.MustHold(t, path, data)
}

func TestResetStreamIsReplaced(t *testing.T) {
	bob := startPeer(t)
	old := makeOldVersion()
	data := insertLines(old, 4*mib+5000)
	var reset atomic.Bool
	ann := startLiar(t, data, func(q wire.RecipeRequest, honest []byte) []byte {
		if q.Group == 32 && !reset.Swap(true) {
			return nil
		}
		return answerWith(q, honest)
	})
	wantReceived(t, bob, 3*oneEditMax, func() { replaceFile(t, bob, ann.AddrInfo(), bob.Write(t, "file", old), data, share.GetOptions{}) })
	if !reset.Load() {
		t.Error("the stream was not reset")
	}
}

func TestPeerWithoutRecipesSendsWholeGroups(t *testing.T) {
	bob := startPeer(t)
	old := makeOldVersion()
	data := insertLine(old, 1000)
	ann := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: peertest.NewLiar(t, data, peertest.NoLie).Serve, wire.MetaProtocol: peertest.TellsPublic})
	wantReceived(t, bob, content.GroupSize+4*kib, func() { // the groups after the line are found without a recipe
		replaceFile(t, bob, ann.AddrInfo(), bob.Write(t, "file", old), data, share.GetOptions{})
	})
}
