package share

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
	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/node/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/fetch"
	"github.com/p2pshare/p2pshare/share/internal/peertest"
	"github.com/p2pshare/p2pshare/share/internal/sharetest"
	"github.com/p2pshare/p2pshare/share/internal/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Ordinary failures: peers that go offline, files that change, interrupted downloads, and targets that exist
// already.

func TestGetSaysWhyNobodyAnswers(t *testing.T) {
	testset.Long(t, "waits for seconds on the real clock")
	t.Parallel() // it mostly waits
	net := startNetwork(t, 1)
	sharer := net[1]
	// Use a new peer for each download, because a peer remembers whom it could not reach.
	getter := func() *testPeer {
		p, _ := startPeer(t, node.Config{Bootstrap: []peer.AddrInfo{net[0].AddrInfo()}})
		awaitDHT(t, p)
		if err := p.Connect(t.Context(), sharer.AddrInfo()); err != nil {
			t.Fatal(err)
		}
		return p
	}
	alone := func() *testPeer { p, _ := startPeer(t, node.Config{}); return p }
	nobody := content.Root([]byte("nobody has this"))

	// DHT records remain after the peer that published them is gone.
	dead, stopDead := startPeer(t, node.Config{Bootstrap: []peer.AddrInfo{net[0].AddrInfo()}})
	awaitDHT(t, dead)
	gone := dead.add(t, dead.write(t, "gone.bin", sharetest.Bytes(1000, "gone")), AddOptions{})
	goneLink := dead.lib.Link(gone).String()
	for { // the servers of the DHT do not confirm that they stored a record
		if _, err := net[0].lib.Find(t.Context(), names.What{Name: "gone.bin"}, FindOptions{}); err == nil {
			break
		} else if !errors.Is(err, report.ErrNotFound) {
			t.Fatal(err)
		}
	}
	stopDead()

	for _, test := range []struct {
		peer func() *testPeer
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
			_, err := p.get(t, test.what, GetOptions{})
			took := time.Since(start)
			if !errors.Is(err, test.want) {
				t.Errorf("Get(%s) = %v, want %v", test.what, err, test.want)
			}
			if left := readTree(t, p.dir); left["."] != "/" {
				t.Errorf("Get(%s) left %d files behind", test.what, len(left))
			}
			return took
		})
	}
}

// changes are the ways in which a shared file can change between Add and Get. After each of them, the file
// must not be served as the original content.
var changes = map[string]func(path string, data []byte) error{
	"edited": func(path string, data []byte) error { return os.WriteFile(path, flipped(data, 300_000), 0o644) },
	"edited, and the time set back": func(path string, data []byte) error {
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		return errors.Join(os.WriteFile(path, flipped(data, 5), 0o644), os.Chtimes(path, info.ModTime(), info.ModTime()))
	},
	"truncated": func(path string, data []byte) error { return os.Truncate(path, int64(len(data)-1)) },
	"emptied":   func(path string, _ []byte) error { return os.Truncate(path, 0) },
	"edited and grown": func(path string, data []byte) error {
		return os.WriteFile(path, append(flipped(data, 5), 1), 0o644)
	},
	"replaced": func(path string, data []byte) error {
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		return errors.Join(os.WriteFile(path+".new", flipped(data, 7), 0o644),
			os.Chtimes(path+".new", info.ModTime(), info.ModTime()), osfile.Rename(path+".new", path))
	},
	"deleted": func(path string, _ []byte) error { return os.Remove(path) },
	"swapped for a link": func(path string, data []byte) error {
		return errors.Join(os.WriteFile(path+".other", flipped(data, 0), 0o644), os.Remove(path), os.Symlink(path+".other", path))
	},
	"swapped for a link to nothing": func(path string, _ []byte) error {
		return errors.Join(os.Remove(path), os.Symlink("nothing", path))
	},
	"swapped for a directory": func(path string, _ []byte) error { return errors.Join(os.Remove(path), os.Mkdir(path, 0o755)) },
	"swapped for a FIFO":      func(path string, _ []byte) error { return errors.Join(os.Remove(path), sharetest.MakeFIFO(path)) },
}

// flipped returns a copy of data in which one bit of the byte at this offset differs.
func flipped(data []byte, at int) []byte {
	b := bytes.Clone(data)
	b[at] ^= 1
	return b
}

func TestGetOfAChangedFileBringsNoWrongByte(t *testing.T) {
	testset.Long(t, "takes some seconds")
	net := startNetwork(t, 2)
	sharer := net[1]
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			getter := net[2].fresh(t)
			data := sharetest.Bytes(700_000, name)
			path := sharer.write(t, name, data)
			s := sharer.add(t, path, AddOptions{})
			if err := change(path, data); errors.Is(err, errors.ErrUnsupported) {
				t.Skip(err)
			} else if err != nil {
				t.Fatal(err)
			}
			for _, what := range []string{s.ID.String(), name, sharer.lib.Link(s).String()} {
				getter.dir = t.TempDir()
				got, err := getter.get(t, what, GetOptions{NoServe: true})
				if !errors.Is(err, report.ErrCorrupt) && !errors.Is(err, report.ErrNotFound) {
					t.Errorf("Get(%s) = %+v, %v, want ErrCorrupt or ErrNotFound", what, got, err)
				}
				mustHoldOnlyTrueBytes(t, getter.dir, data)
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
				getter.dir = t.TempDir()
				if _, err := getter.get(t, what, GetOptions{NoServe: true}); err != nil {
					t.Fatalf("Get(%s) of the restored file: %v", what, err)
				}
				sharetest.MustHold(t, filepath.Join(getter.dir, name), data)
			}
		})
	}
}

func TestGetWhileTheFileChangesBringsNoWrongByte(t *testing.T) {
	testset.Long(t, "takes some seconds")
	t.Parallel()
	net := startNetwork(t, 2)
	sharer, getter := net[1], net[2]
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			data := sharetest.Bytes(8<<20, name)
			path := sharer.write(t, name, data)
			s := sharer.add(t, path, AddOptions{})
			var once sync.Once
			var changeErr error
			getter.dir = t.TempDir()
			got, err := getter.get(t, s.ID.String(), GetOptions{NoServe: true, Peers: []peer.AddrInfo{sharer.AddrInfo()},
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
			mustHoldOnlyTrueBytes(t, getter.dir, data)
		})
	}
}

func TestTwoGetsOfOneThingFetchItOnce(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 3)
	sharer, a, b := net[1], net[2], net[3]
	data := sharetest.Bytes(4<<20+1, "twice")
	s := sharer.add(t, sharer.write(t, "film.mp4", data), AddOptions{})
	root := makeTree(t, sharer.dir, "album", 30)
	sharer.add(t, root, AddOptions{})
	for name, second := range map[string]*testPeer{"one peer": a, "two peers": b} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			both := func(name names.Name) (got [2]Got) {
				gets := [2]<-chan running{}
				for i, p := range []*testPeer{a, second} {
					gets[i] = p.start(t.Context(), names.What{Name: name}, GetOptions{Dir: dir})
				}
				for i, get := range gets {
					r := <-get
					if r.err != nil {
						t.Fatal(r.err)
					}
					got[i] = r.got
				}
				return got
			}
			got := both("film.mp4")
			if sum := got[0].BytesFetched + got[1].BytesFetched; sum != s.Size || got[0].Already == got[1].Already {
				t.Errorf("fetched %d bytes of %d, Already is %t and %t", sum, s.Size, got[0].Already, got[1].Already)
			}
			sharetest.MustHold(t, filepath.Join(dir, "film.mp4"), data)

			both("album")
			want, tree := readTree(t, root), readTree(t, filepath.Join(dir, "album"))
			if len(tree) != len(want) {
				t.Errorf("the directory has %d entries, want %d", len(tree), len(want))
			}
			if left := partials(t, dir); len(left) > 0 {
				t.Errorf("left behind: %v", left)
			}
		})
	}
}

func TestGetReplacesNothingUnasked(t *testing.T) {
	t.Parallel()
	getter, _ := startPeer(t, node.Config{})
	data := sharetest.Bytes(1<<20, "wanted")
	g := startGate(t, data, openGate)
	target := getter.write(t, "film.mp4", []byte("mine"))
	get := func(o GetOptions) running { return <-getter.start(t.Context(), g.film(), o) }

	if got := get(GetOptions{}); !errors.Is(got.err, report.ErrExists) || got.got.BytesFetched > 0 {
		t.Errorf("Get over another file = %+v, %v, want ErrExists", got.got, got.err)
	}
	sharetest.MustHold(t, target, []byte("mine"))
	if left := partials(t, getter.dir); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	if got := get(GetOptions{Force: true}); got.err != nil {
		t.Errorf("Get with Force: %v", got.err)
	}
	sharetest.MustHold(t, target, data)
	if got := get(GetOptions{}); got.err != nil || !got.got.Already || got.got.BytesFetched != 0 {
		t.Errorf("Get of what is there = %+v, %v, want Already", got.got, got.err)
	}
	if got := get(GetOptions{Target: filepath.Join(getter.dir, "no/such/directory/f")}); !errors.Is(got.err, fs.ErrNotExist) {
		t.Errorf("Get into no directory = %v, want fs.ErrNotExist", got.err)
	}
	if err := errors.Join(os.Remove(target), os.Mkdir(target, 0o755)); err != nil {
		t.Fatal(err)
	}
	if got := get(GetOptions{Force: true}); !errors.Is(got.err, report.ErrExists) {
		t.Errorf("Get over a directory = %v, want ErrExists", got.err)
	}
}

func TestGetKeepsWhatAppearsMeanwhile(t *testing.T) {
	t.Parallel()
	getter, _ := startPeer(t, node.Config{})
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
			getter.dir = t.TempDir()
			g := startGate(t, data, 3)
			get := getter.start(t.Context(), g.film(), GetOptions{Force: test.force})
			awaitGate(t, g, get)
			target := getter.write(t, "film.mp4", test.appears)
			g.pass()
			if got := <-get; !errors.Is(got.err, test.want) {
				t.Errorf("Get = %v, want %v", got.err, test.want)
			}
			want := test.appears
			if test.force {
				want = data
			}
			sharetest.MustHold(t, target, want)
			left := partials(t, getter.dir)
			if len(left) != test.left {
				t.Errorf("partial files: %v, want %d", left, test.left)
			}
			for _, part := range left {
				if info, err := os.Stat(part); err != nil || runtime.GOOS != "windows" && info.Mode() != 0o600 {
					t.Errorf("the partial file is %v, %v, want mode 0600", info, err)
				}
			}
		})
	}
}

func TestGetToAnOutputWritesInOrder(t *testing.T) {
	t.Parallel()
	getter, _ := startPeer(t, node.Config{})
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
	got, err := getter.lib.Get(t.Context(), w, GetOptions{Output: &out})
	if err != nil || !bytes.Equal(out.Bytes(), data) {
		t.Fatalf("Get wrote %d bytes, %v, want the %d of the content", out.Len(), err, len(data))
	}
	if len(got.Sources) != 2 || got.Path != "" || got.Size != int64(len(data)) {
		t.Errorf("Get = %+v, want two sources and no path", got)
	}

	broken := &brokenWriter{left: 1 << 20}
	if _, err := getter.lib.Get(t.Context(), w, GetOptions{Output: broken}); !errors.Is(err, errBroken) {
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

// A file on this machine is a source like others. If it changes, the source delivers the groups that are
// still right, and is not treated as a liar.
func TestOwnCopyThatChangesGivesNoWrongByte(t *testing.T) {
	t.Parallel()
	p, _ := startPeer(t, node.Config{})
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			data := sharetest.Bytes(2*content.GroupSize, name)
			path := p.write(t, name, data)
			s := p.add(t, path, AddOptions{})
			var took []byte
			err := p.lib.files.Source(false).Span(t.Context(), s.ID, s.Size, content.Span{Count: 2}, func(index int64, got []byte) error {
				took = append(took, got...)
				if index > 0 {
					return nil
				}
				return change(path, data)
			})
			if errors.Is(err, errors.ErrUnsupported) {
				t.Skip(err)
			}
			whole := len(took) == len(data)
			if !bytes.HasPrefix(data, took) || err == nil && !whole || err != nil && (whole || !errors.Is(err, fetch.ErrNotHeld)) {
				t.Errorf("span = %v after %d bytes, want those of the content or %v", err, len(took), fetch.ErrNotHeld)
			}
			if name == "edited" && err == nil {
				t.Error("a group that was edited is delivered")
			}
			if _, err := os.Stat(path); err == nil {
				err := p.lib.files.Source(false).Span(t.Context(), s.ID, s.Size, content.Span{Count: 2}, func(int64, []byte) error { return nil })
				if !errors.Is(err, fetch.ErrNotHeld) {
					t.Errorf("the next span = %v, want %v", err, fetch.ErrNotHeld)
				}
			}
		})
	}
}
