package download_test

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Ordinary failures: peers that go offline, files that change, interrupted downloads, and targets that exist
// already.

func TestGetSaysWhyNobodyAnswers(t *testing.T) {
	testset.Long(t, "waits for seconds on the real clock")
	t.Parallel() // it mostly waits
	net := librarytest.StartNetwork(t, 1)
	sharer := net[1]
	// Use a new peer for each download, because a peer remembers whom it could not reach.
	getter := func() *librarytest.Peer {
		p, _ := librarytest.Start(t, node.Config{Bootstrap: []peer.AddrInfo{net[0].AddrInfo()}})
		librarytest.AwaitDHT(t, p)
		if err := p.Connect(t.Context(), sharer.AddrInfo()); err != nil {
			t.Fatal(err)
		}
		return p
	}
	alone := func() *librarytest.Peer { p, _ := librarytest.Start(t, node.Config{}); return p }
	nobody := content.Root([]byte("nobody has this"))

	// DHT records remain after the peer that published them is gone.
	dead, stopDead := librarytest.Start(t, node.Config{Bootstrap: []peer.AddrInfo{net[0].AddrInfo()}})
	librarytest.AwaitDHT(t, dead)
	gone := dead.Add(t, dead.Write(t, "gone.bin", sharetest.Bytes(1000, "gone")), share.AddOptions{})
	goneLink := dead.Lib.Link(gone).String()
	for { // the servers of the DHT do not confirm that they stored a record
		if _, err := net[0].Lib.Find(t.Context(), names.What{Name: "gone.bin"}, share.FindOptions{}); err == nil {
			break
		} else if !errors.Is(err, report.ErrNotFound) {
			t.Fatal(err)
		}
	}
	stopDead()

	for _, test := range []struct {
		peer func() *librarytest.Peer
		what string
		want error
		max  time.Duration
	}{
		{getter, "nobody has this", report.ErrNotFound, 5 * time.Second},
		{getter, nobody.String(), report.ErrNotFound, 5 * time.Second},
		{getter, names.Link{ID: nobody, Peers: []peer.AddrInfo{sharer.AddrInfo()}}.String(), report.ErrNotFound, 5 * time.Second},
		{getter, "gone.bin", report.ErrUnreachable, 10 * time.Second},
		{getter, gone.ID.String(), report.ErrUnreachable, 10 * time.Second},
		{getter, goneLink, report.ErrUnreachable, 10 * time.Second},
		{alone, "gone.bin", report.ErrNotFound, 2 * time.Second},
		{alone, gone.ID.String(), report.ErrNotFound, 2 * time.Second},
		{alone, goneLink, report.ErrUnreachable, 10 * time.Second},
	} {
		testset.MeasuredWithin(t, test.max, "Get("+test.what+")", func() time.Duration {
			p := test.peer()
			start := time.Now()
			_, err := p.Get(t, test.what, share.GetOptions{})
			took := time.Since(start)
			if !errors.Is(err, test.want) {
				t.Errorf("Get(%s) = %v, want %v", test.what, err, test.want)
			}
			if left := sharetest.ReadTree(t, p.Folder); left["."] != "/" {
				t.Errorf("Get(%s) left %d files behind", test.what, len(left))
			}
			return took
		})
	}
}

func TestGetOfAChangedFileBringsNoWrongByte(t *testing.T) {
	testset.Long(t, "takes some seconds")
	net := librarytest.StartNetwork(t, 2)
	sharer := net[1]
	for name, change := range sharetest.Changes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			getter := net[2].Fresh(t)
			data := sharetest.Bytes(700_000, name)
			path := sharer.Write(t, name, data)
			s := sharer.Add(t, path, share.AddOptions{})
			if err := change(path, data); errors.Is(err, errors.ErrUnsupported) {
				t.Skip(err)
			} else if err != nil {
				t.Fatal(err)
			}
			for _, what := range []string{s.ID.String(), name, sharer.Lib.Link(s).String()} {
				getter.Folder = t.TempDir()
				got, err := getter.Get(t, what, share.GetOptions{NoServe: true})
				if !errors.Is(err, report.ErrCorrupt) && !errors.Is(err, report.ErrNotFound) {
					t.Errorf("Get(%s) = %+v, %v, want ErrCorrupt or ErrNotFound", what, got, err)
				}
				peertest.MustHoldOnlyTrueBytes(t, getter.Folder, data)
			}

			// The same bytes are written again at another time, so the content is the same.
			if err := errors.Join(os.RemoveAll(path), os.WriteFile(path, data, 0o600)); err != nil {
				t.Fatal(err)
			}
			for i, what := range []string{name, s.ID.String(), name} {
				later := time.Now().Add(time.Duration(i+1) * time.Hour)
				if err := os.Chtimes(path, later, later); err != nil {
					t.Fatal(err)
				}
				getter.Folder = t.TempDir()
				if _, err := getter.Get(t, what, share.GetOptions{NoServe: true}); err != nil {
					t.Fatalf("Get(%s) of the restored file: %v", what, err)
				}
				sharetest.MustHold(t, filepath.Join(getter.Folder, name), data)
			}
		})
	}
}

func TestGetWhileTheFileChangesBringsNoWrongByte(t *testing.T) {
	testset.Long(t, "takes some seconds")
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	sharer, getter := net[1], net[2]
	for name, change := range sharetest.Changes {
		t.Run(name, func(t *testing.T) {
			data := sharetest.Bytes(8<<20, name)
			path := sharer.Write(t, name, data)
			s := sharer.Add(t, path, share.AddOptions{})
			var once sync.Once
			var changeErr error
			getter.Folder = t.TempDir()
			got, err := getter.Get(t, s.ID.String(), share.GetOptions{NoServe: true, Peers: []peer.AddrInfo{sharer.AddrInfo()},
				Progress: func(p report.Progress) {
					if p.Phase == report.PhaseFetching { // the size and the outboard have arrived
						once.Do(func() { changeErr = change(path, data) })
					}
				}})
			if errors.Is(changeErr, errors.ErrUnsupported) {
				t.Skip(changeErr)
			} else if changeErr != nil {
				t.Fatal(changeErr)
			}
			if !errors.Is(err, report.ErrCorrupt) {
				t.Errorf("Get = %+v, %v, want ErrCorrupt", got, err)
			}
			peertest.MustHoldOnlyTrueBytes(t, getter.Folder, data)
		})
	}
}

func TestTwoGetsOfOneThingFetchItOnce(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 3)
	sharer, a, b := net[1], net[2], net[3]
	data := sharetest.Bytes(4<<20+1, "twice")
	s := sharer.Add(t, sharer.Write(t, "film.mp4", data), share.AddOptions{})
	root := sharetest.MakeTree(t, sharer.Folder, "album", 30)
	sharer.Add(t, root, share.AddOptions{})
	for name, second := range map[string]*librarytest.Peer{"one peer": a, "two peers": b} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			both := func(name names.Name) (got [2]share.Got) {
				gets := [2]<-chan librarytest.Running{}
				for i, p := range []*librarytest.Peer{a, second} {
					gets[i] = p.StartGet(t.Context(), names.What{Name: name}, share.GetOptions{Dir: dir})
				}
				for i, get := range gets {
					r := <-get
					if r.Err != nil {
						t.Fatal(r.Err)
					}
					got[i] = r.Got
				}
				return got
			}
			got := both("film.mp4")
			if sum := got[0].BytesFetched + got[1].BytesFetched; sum != s.Size || got[0].Already == got[1].Already {
				t.Errorf("fetched %d bytes of %d, Already is %t and %t", sum, s.Size, got[0].Already, got[1].Already)
			}
			sharetest.MustHold(t, filepath.Join(dir, "film.mp4"), data)

			both("album")
			want := sharetest.ReadTree(t, root)
			tree := sharetest.ReadTree(t, filepath.Join(dir, "album"))
			if len(tree) != len(want) {
				t.Errorf("the directory has %d entries, want %d", len(tree), len(want))
			}
			if left := peertest.Partials(t, dir); len(left) > 0 {
				t.Errorf("left behind: %v", left)
			}
		})
	}
}

func TestGetReplacesNothingUnasked(t *testing.T) {
	t.Parallel()
	getter, _ := librarytest.Start(t, node.Config{})
	data := sharetest.Bytes(1<<20, "wanted")
	g := peertest.StartGate(t, data, peertest.OpenGate)
	target := getter.Write(t, "film.mp4", []byte("mine"))
	get := func(o share.GetOptions) librarytest.Running { return <-getter.StartGet(t.Context(), g.Film(), o) }

	if got := get(share.GetOptions{}); !errors.Is(got.Err, report.ErrExists) || got.Got.BytesFetched > 0 {
		t.Errorf("Get over another file = %+v, %v, want ErrExists", got.Got, got.Err)
	}
	sharetest.MustHold(t, target, []byte("mine"))
	if left := peertest.Partials(t, getter.Folder); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	if got := get(share.GetOptions{Force: true}); got.Err != nil {
		t.Errorf("Get with Force: %v", got.Err)
	}
	sharetest.MustHold(t, target, data)
	if got := get(share.GetOptions{}); got.Err != nil || !got.Got.Already || got.Got.BytesFetched != 0 {
		t.Errorf("Get of what is there = %+v, %v, want Already", got.Got, got.Err)
	}
	if got := get(share.GetOptions{Target: filepath.Join(getter.Folder, "no/such/directory/f")}); !errors.Is(got.Err, fs.ErrNotExist) {
		t.Errorf("Get into no directory = %v, want fs.ErrNotExist", got.Err)
	}
	if err := errors.Join(os.Remove(target), os.Mkdir(target, 0o755)); err != nil {
		t.Fatal(err)
	}
	if got := get(share.GetOptions{Force: true}); !errors.Is(got.Err, report.ErrExists) {
		t.Errorf("Get over a directory = %v, want ErrExists", got.Err)
	}
}

func TestGetKeepsWhatAppearsMeanwhile(t *testing.T) {
	t.Parallel()
	getter, _ := librarytest.Start(t, node.Config{})
	data := sharetest.Bytes(4<<20, "meanwhile")
	for name, test := range map[string]struct {
		appears []byte
		force   bool
		want    error
		left    int // number of partial files
	}{
		"another file":             {[]byte("mine"), false, report.ErrExists, 1},
		"another file, with Force": {[]byte("mine"), true, nil, 0},
		"the same file":            {data, false, nil, 0},
	} {
		t.Run(name, func(t *testing.T) {
			getter.Folder = t.TempDir()
			g := peertest.StartGate(t, data, 3)
			get := getter.StartGet(t.Context(), g.Film(), share.GetOptions{Force: test.force})
			peertest.AwaitGate(t, g, get)
			target := getter.Write(t, "film.mp4", test.appears)
			g.Pass()
			if got := <-get; !errors.Is(got.Err, test.want) {
				t.Errorf("Get = %v, want %v", got.Err, test.want)
			}
			want := test.appears
			if test.force {
				want = data
			}
			sharetest.MustHold(t, target, want)
			left := peertest.Partials(t, getter.Folder)
			if len(left) != test.left {
				t.Errorf("partial files: %v, want %d", left, test.left)
			}
			for _, part := range left {
				if info, err := os.Stat(part); err != nil || (runtime.GOOS != "windows" && info.Mode() != 0o600) {
					t.Errorf("the partial file is %v, %v, want mode 0600", info, err)
				}
			}
		})
	}
}

func TestGetToAnOutputWritesInOrder(t *testing.T) {
	t.Parallel()
	getter, _ := librarytest.Start(t, node.Config{})
	data := sharetest.Bytes(8<<20+3, "stream")
	// Both sources are asked for data before either answers, except for the group that proves the size.
	var both sync.WaitGroup
	both.Add(2)
	var sources []peer.AddrInfo
	for range 2 {
		asked := sync.OnceFunc(both.Done)
		l := peertest.NewLiar(t, data, peertest.InSpans(func(l *peertest.Liar, _ uint32, q wire.DataRequest) []byte {
			if q.First+q.Count < content.GroupCount(int64(len(l.Data))) {
				asked()
				both.Wait()
			}
			return nil
		}))
		sources = append(sources, peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: l.Serve}).AddrInfo())
	}
	id, _ := peertest.HashOf(t, data)
	w := names.What{ID: id, Kind: names.KindFile, Peers: sources}
	var out bytes.Buffer
	got, err := getter.Lib.Get(t.Context(), w, share.GetOptions{Output: &out})
	if err != nil || !bytes.Equal(out.Bytes(), data) {
		t.Fatalf("Get wrote %d bytes, %v, want the %d of the content", out.Len(), err, len(data))
	}
	if len(got.Sources) != 2 || got.Path != "" || got.Size != int64(len(data)) {
		t.Errorf("Get = %+v, want two sources and no path", got)
	}

	broken := &brokenWriter{left: 1 << 20}
	if _, err := getter.Lib.Get(t.Context(), w, share.GetOptions{Output: broken}); !errors.Is(err, errBroken) {
		t.Errorf("Get into a broken pipe = %v, want %v", err, errBroken)
	}
	if !bytes.Equal(broken.took, data[:1<<20]) {
		t.Errorf("before it broke %d bytes were written that are not the content's first", len(broken.took))
	}
}

var errBroken = errors.New("broken pipe")

// brokenWriter accepts some bytes and then fails.
type brokenWriter struct {
	left int
	took []byte
}

func (w *brokenWriter) Write(p []byte) (int, error) {
	n := min(len(p), w.left)
	w.left -= n
	w.took = append(w.took, p[:n]...)
	if n < len(p) {
		return n, errBroken
	}
	return n, nil
}
