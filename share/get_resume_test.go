package share

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/peertest"
	"github.com/p2pshare/p2pshare/share/internal/sharetest"
	"github.com/p2pshare/p2pshare/share/internal/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// gate is a peer that serves one content. It stops before answering a certain span request, and continues
// after pass.
type gate struct {
	*node.Node
	id      content.ID
	reached chan struct{} // closed when the gate has stopped
	open    chan struct{} // closed by pass
}

// openGate never stops.
const openGate = 1 << 30

// startGate runs a gate that stops at the span request with the number after.
func startGate(t *testing.T, data []byte, after int) *gate {
	t.Helper()
	g := &gate{reached: make(chan struct{}), open: make(chan struct{})}
	var mu sync.Mutex
	spans := 0
	l := peertest.NewLiar(t, data, peertest.InSpans(func(l *peertest.Liar, tag uint32, q wire.DataRequest) []byte {
		if q.ID != l.ID {
			return peertest.Frame(wire.FrameError, tag, []byte{byte(wire.CodeNotHeld)})
		}
		mu.Lock()
		spans++
		n := spans
		mu.Unlock()
		if n == after {
			close(g.reached)
		}
		if n >= after {
			<-g.open
		}
		return nil
	}))
	g.id = l.ID
	g.Node = peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: l.Serve, wire.MetaProtocol: tellsPublic})
	t.Cleanup(g.pass)
	return g
}

// tellsPublic answers as a peer that shares the content publicly and has no manifest.
func tellsPublic(_ context.Context, s network.Stream) error {
	in := wire.NewLineReader(s)
	for line, err := wire.ReadLine(in); err == nil; line, err = wire.ReadLine(in) {
		answer := wire.MetaAnswer{End: true, Error: "unknown op"}
		if q, err := wire.DecodeMetaRequest(line); err == nil && q.Op == wire.OpID {
			answer = wire.MetaAnswer{End: true, Scope: &wire.Scope{}}
		}
		if err := wire.WriteLine(s, answer); err != nil {
			return err
		}
	}
	return nil
}

// pass lets the gate continue.
func (g *gate) pass() {
	select {
	case <-g.open:
	default:
		close(g.open)
	}
}

// awaitGate waits until the gate has stopped, and with it the download whose result get receives.
func awaitGate[Result any](t *testing.T, g *gate, get <-chan Result) {
	t.Helper()
	select {
	case <-g.reached:
	case r := <-get:
		t.Fatalf("Get has ended before the gate was reached: %v", r)
	}
}

// film returns a request for the gate's content under the name film.mp4.
func (g *gate) film() names.What {
	return names.What{ID: g.id, Name: "film.mp4", Kind: names.KindFile, Peers: []peer.AddrInfo{g.AddrInfo()}}
}

// running is the result of a download in another goroutine.
type running struct {
	got Got
	err error
}

func (r running) String() string { return fmt.Sprintf("%+v, %v", r.got, r.err) }

// start begins a download that is not shared again, by default to the directory of p.
func (p *testPeer) start(ctx context.Context, w names.What, o GetOptions) <-chan running {
	if o.Dir == "" && o.Target == "" {
		o.Dir = p.dir
	}
	o.NoServe = true
	c := make(chan running, 1)
	go func() {
		got, err := p.lib.Get(ctx, w, o)
		c <- running{got, err}
	}()
	return c
}

func TestGetGoesOnWhereItWasBrokenOff(t *testing.T) {
	t.Parallel()
	getter, _ := startPeer(t, node.Config{})
	data := sharetest.Bytes(8<<20+7, "resume")
	g := startGate(t, data, 4)
	ctx, cancel := context.WithCancel(t.Context())
	get := getter.start(ctx, g.film(), GetOptions{})
	awaitGate(t, g, get)
	cancel()
	first := <-get
	if !errors.Is(first.err, context.Canceled) {
		t.Fatalf("Get = %v, want it cancelled", first.err)
	}
	info, err := os.Lstat(filepath.Join(getter.dir, ".film.mp4.p2p-part"))
	if err != nil {
		t.Fatal(err)
	}
	if runtime.GOOS != "windows" && info.Mode() != 0o600 {
		t.Errorf("the partial file has mode %v, want 0600", info.Mode())
	}
	mustHoldOnlyTrueBytes(t, getter.dir, data)
	if first.got.BytesFetched == 0 || first.got.BytesFetched >= int64(len(data)) {
		t.Errorf("the first Get fetched %d bytes of %d", first.got.BytesFetched, len(data))
	}

	g.pass()
	second := <-getter.start(t.Context(), g.film(), GetOptions{})
	if second.err != nil {
		t.Fatal(second.err)
	}
	if sum := first.got.BytesFetched + second.got.BytesFetched; sum != int64(len(data)) {
		t.Errorf("fetched %d + %d bytes, want %d in all", first.got.BytesFetched, second.got.BytesFetched, len(data))
	}
	sharetest.MustHold(t, filepath.Join(getter.dir, "film.mp4"), data)
	if left := partials(t, getter.dir); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

func TestGetFetchesOnlyWhatAPartialFileLacks(t *testing.T) {
	t.Parallel()
	const groups = 12
	data := sharetest.Bytes((groups-1)*content.GroupSize+5, "partial")
	damage := func(groups ...int) []byte {
		b := bytes.Clone(data)
		for _, i := range groups {
			b[i*content.GroupSize] ^= 1
		}
		return b
	}
	getter, _ := startPeer(t, node.Config{})
	g := startGate(t, data, openGate)
	for name, test := range map[string]struct {
		part []byte
		want int
	}{
		"whole":                {data, 0},
		"two damaged groups":   {damage(3, 7), 2 * content.GroupSize},
		"first damaged":        {damage(0), content.GroupSize},
		"last damaged":         {damage(groups - 1), 5},
		"half":                 {data[:len(data)/2], len(data) - len(data)/2/content.GroupSize*content.GroupSize},
		"longer than it":       {append(bytes.Clone(data), "and more"...), 0},
		"of another content":   {sharetest.Bytes(len(data), "another"), len(data)},
		"zeros":                {make([]byte, len(data)), len(data)},
		"one byte":             {data[:1], len(data)},
		"groups that moved up": {data[1:], len(data)},
	} {
		t.Run(name, func(t *testing.T) {
			getter.dir = t.TempDir()
			getter.write(t, ".film.mp4.p2p-part", test.part)
			got := <-getter.start(t.Context(), g.film(), GetOptions{})
			if got.err != nil || got.got.BytesFetched != int64(test.want) {
				t.Errorf("Get fetched %d bytes, %v, want %d", got.got.BytesFetched, got.err, test.want)
			}
			sharetest.MustHold(t, filepath.Join(getter.dir, "film.mp4"), data)
			if left := partials(t, getter.dir); len(left) > 0 {
				t.Errorf("left behind: %v", left)
			}
		})
	}
}

// partialPlants are files that someone else may have put in the place of a partial file.
var partialPlants = map[string]func(dir, part string) error{
	"link to a file beside it": func(_, part string) error { return os.Symlink("victim", part) },
	"link to a file outside":   func(dir, part string) error { return os.Symlink(filepath.Join(dir, "../outside"), part) },
	"link to nothing":          func(_, part string) error { return os.Symlink("new", part) },
	"directory":                func(_, part string) error { return os.Mkdir(part, 0o755) },
	"FIFO":                     func(_, part string) error { return sharetest.MakeFIFO(part) },
}

func TestGetRefusesAPlantedPartialFile(t *testing.T) {
	t.Parallel()
	getter, _ := startPeer(t, node.Config{})
	g := startGate(t, sharetest.Bytes(1<<20, "plant"), openGate)
	for name, plant := range partialPlants {
		t.Run(name, func(t *testing.T) {
			getter.dir = filepath.Join(t.TempDir(), "target")
			getter.write(t, "victim", []byte("precious"))
			getter.write(t, "../outside", []byte("precious"))
			part := filepath.Join(getter.dir, ".film.mp4.p2p-part")
			if err := plant(getter.dir, part); errors.Is(err, errors.ErrUnsupported) {
				t.Skip(err)
			} else if err != nil {
				t.Fatal(err)
			}
			before, err := os.Lstat(part)
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			for _, force := range []bool{false, true} {
				if got := <-getter.start(ctx, g.film(), GetOptions{Force: force}); !errors.Is(got.err, report.ErrRefused) {
					t.Errorf("Get = %v, want ErrRefused", got.err)
				}
			}
			sharetest.MustHold(t, filepath.Join(getter.dir, "victim"), []byte("precious"))
			sharetest.MustHold(t, filepath.Join(getter.dir, "../outside"), []byte("precious"))
			after, err := os.Lstat(part)
			if err != nil || after.Mode() != before.Mode() {
				t.Errorf("what was planted is now %v, %v", after, err)
			}
			for _, made := range []string{"new", "film.mp4"} {
				if _, err := os.Lstat(filepath.Join(getter.dir, made)); !errors.Is(err, fs.ErrNotExist) {
					t.Errorf("%s was made", made)
				}
			}
		})
	}
}

// Renaming without replacing takes two steps. A crash between them leaves the target and the partial file as
// two names of one file.
func TestGetDoesNotWriteIntoTheTargetThroughItsPartialFile(t *testing.T) {
	t.Parallel()
	getter, _ := startPeer(t, node.Config{})
	data, old := sharetest.Bytes(1<<20, "new"), sharetest.Bytes(1<<20, "old")
	g := startGate(t, data, openGate)
	target := getter.write(t, "film.mp4", old)
	backup := filepath.Join(getter.dir, "backup")
	if err := errors.Join(os.Link(target, backup), os.Link(target, filepath.Join(getter.dir, ".film.mp4.p2p-part"))); err != nil {
		t.Skipf("no links here: %v", err)
	}
	if got := <-getter.start(t.Context(), g.film(), GetOptions{Force: true}); got.err != nil {
		t.Fatal(got.err)
	}
	sharetest.MustHold(t, target, data)
	sharetest.MustHold(t, backup, old)
	if left := partials(t, getter.dir); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}
