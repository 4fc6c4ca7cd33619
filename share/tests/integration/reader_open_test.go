package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	readers "github.com/p2pshare/p2pshare/share/internal/lookup/reader"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func openReader(t *testing.T, p *librarytest.Peer, what string, o share.OpenOptions) *share.Reader {
	t.Helper()
	w, err := names.ParseWhat(what)
	if err != nil {
		t.Fatal(err)
	}
	r, err := p.Lib.Open(t.Context(), w, o)
	if err != nil {
		t.Fatalf("Open(%s): %v", what, err)
	}
	t.Cleanup(func() { r.Close() })
	return r
}

// readAt reads n bytes at a position.
func readAt(t *testing.T, r *share.Reader, at, n int64) []byte {
	t.Helper()
	if _, err := r.Seek(at, io.SeekStart); err != nil {
		t.Fatal(err)
	}
	b := make([]byte, n)
	if _, err := io.ReadFull(r, b); err != nil {
		t.Fatalf("read %d bytes at %d: %v", n, at, err)
	}
	return b
}

// cacheUsed returns the size of p's cache.
func cacheUsed(t *testing.T, p *librarytest.Peer) int64 {
	t.Helper()
	u, err := p.Lib.CacheUsage()
	if err != nil {
		t.Fatal(err)
	}
	return u.Used
}

func TestOpenFetchesThePartThatIsRead(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	reader, _ := librarytest.Start(t, node.Config{NoDHT: true})
	data := sharetest.Bytes(200*content.GroupSize+77, "film")
	s := sharer.Add(t, sharer.Write(t, "film.mkv", data), share.AddOptions{})
	r := openReader(t, reader, sharer.Lib.Link(s).String(), share.OpenOptions{})
	if r.Name() != "film.mkv" || r.ID() != s.ID || r.Size() != int64(len(data)) {
		t.Errorf("Open = %q %s %d, want film.mkv %s %d", r.Name(), r.ID(), r.Size(), s.ID, len(data))
	}
	for _, at := range []int64{150*content.GroupSize + 5, 3, int64(len(data)) - 10, 70*content.GroupSize - 4} {
		if got := readAt(t, r, at, 10); !bytes.Equal(got, data[at:at+10]) {
			t.Errorf("at %d came %x, want %x", at, got, data[at:at+10])
		}
	}
	if n, err := r.Read(make([]byte, 0)); n != 0 || err != nil {
		t.Errorf("Read of nothing = %d, %v", n, err)
	}
	if n, err := r.Seek(0, io.SeekEnd); n != r.Size() || err != nil {
		t.Errorf("Seek to the end = %d, %v", n, err)
	}
	if _, err := r.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("Read at the end = %v, want EOF", err)
	}
	if _, err := r.Seek(-1, io.SeekStart); err == nil {
		t.Error("Seek before the start succeeds")
	}
	if used := cacheUsed(t, reader); used > 64*content.GroupSize {
		t.Errorf("five looks at %d bytes have fetched %d", len(data), used)
	}
	r.Close()
	if _, err := r.Read(make([]byte, 1)); err == nil {
		t.Error("a closed reader reads")
	}
}

func TestOpenReadsWhatIsHereInPlace(t *testing.T) {
	t.Parallel()
	p, _ := librarytest.Start(t, node.Config{NoDHT: true})
	data := sharetest.Bytes(3*content.GroupSize+1, "film")
	s := p.Add(t, p.Write(t, "film.mkv", data), share.AddOptions{})
	for _, what := range []string{s.ID.String(), "film.mkv"} {
		if got, err := io.ReadAll(openReader(t, p, what, share.OpenOptions{})); err != nil || !bytes.Equal(got, data) {
			t.Errorf("read of %s: %d bytes, %v", what, len(got), err)
		}
	}
	if used := cacheUsed(t, p); used != 0 {
		t.Errorf("what is shared from here takes %d bytes of the cache", used)
	}
}

func TestManyReadersShareOneTransfer(t *testing.T) {
	testset.Long(t, "transfers much data")
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	reader, _ := librarytest.Start(t, node.Config{NoDHT: true})
	data := sharetest.Bytes(40*content.GroupSize, "film")
	s := sharer.Add(t, sharer.Write(t, "film.mkv", data), share.AddOptions{})
	link := sharer.Lib.Link(s).String()
	var wg sync.WaitGroup
	for i := range 50 {
		r := openReader(t, reader, link, share.OpenOptions{})
		wg.Go(func() {
			from := int64(i) * 200_000
			r.Seek(from, io.SeekStart)
			if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, data[from:]) {
				t.Errorf("reader %d: %d bytes, %v", i, len(got), err)
			}
		})
	}
	wg.Wait()
	up, err := sharer.Lib.Uploads()
	if err != nil {
		t.Fatal(err)
	}
	var sent int64
	for _, u := range up {
		sent += u.Bytes
	}
	if sent > int64(len(data))*5/4 {
		t.Errorf("50 readers of %d bytes had %d sent", len(data), sent)
	}
}

func TestCacheSurvivesARestartAndDamage(t *testing.T) {
	t.Parallel()
	sharer, stopSharer := librarytest.Start(t, node.Config{NoDHT: true})
	home := t.TempDir()
	reader, stop := librarytest.Start(t, node.Config{NoDHT: true, Dir: home})
	data := sharetest.Bytes(6*content.GroupSize, "film")
	s := sharer.Add(t, sharer.Write(t, "film.mkv", data), share.AddOptions{})
	link := sharer.Lib.Link(s).String()
	r := openReader(t, reader, link, share.OpenOptions{})
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, data) {
		t.Fatalf("first read: %d bytes, %v", len(got), err)
	}
	r.Close()
	stop()

	reader, stop = librarytest.Start(t, node.Config{NoDHT: true, Dir: home})
	group := filepath.Join(home, "cache", s.ID.Hex(), "2")
	if err := os.WriteFile(group, []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	r = openReader(t, reader, link, share.OpenOptions{})
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, data) {
		t.Fatalf("read over a damaged group: %d bytes, %v", len(got), err)
	}
	r.Close()
	stop()

	stopSharer() // no other peer has it now
	reader, _ = librarytest.Start(t, node.Config{NoDHT: true, Dir: home})
	if got, err := io.ReadAll(openReader(t, reader, s.ID.String(), share.OpenOptions{})); err != nil || !bytes.Equal(got, data) {
		t.Errorf("read from the cache alone: %d bytes, %v", len(got), err)
	}
	c, err := reader.Lib.Collect(t.Context())
	if err != nil || c.Cache != 0 {
		t.Errorf("Collect while it is read = %+v, %v, want nothing of the cache", c, err)
	}
}

func TestCacheKeepsItsQuotaAndIsServedOn(t *testing.T) {
	testset.Long(t, "fills the cache")
	t.Parallel()
	sharer, stopSharer := librarytest.Start(t, node.Config{NoDHT: true})
	reader, _ := librarytest.Start(t, node.Config{NoDHT: true})
	third, _ := librarytest.Start(t, node.Config{NoDHT: true})
	reader.Lib.SetCacheMax(1) // CacheMaxMin
	data := sharetest.Bytes(share.CacheMaxMin+20<<20, "film")
	s := sharer.Add(t, sharer.Write(t, "film.mkv", data), share.AddOptions{})
	r := openReader(t, reader, sharer.Lib.Link(s).String(), share.OpenOptions{})
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, data) {
		t.Fatalf("read: %d bytes, %v", len(got), err)
	}
	if used := cacheUsed(t, reader); used > share.CacheMaxMin || used < share.CacheMaxMin/2 {
		t.Errorf("the cache takes %d bytes of %d", used, int64(share.CacheMaxMin))
	}
	at := int64(len(data)) - 30<<20
	readAt(t, r, at, 1000)
	w := names.What{ID: s.ID, Name: "film.mkv", Kind: names.KindFile, Peers: []peer.AddrInfo{reader.AddrInfo()}}
	// On a busy machine, the sharer may answer late who may download the film.
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	film, err := third.Lib.Open(ctx, w, share.OpenOptions{})
	for err != nil {
		if chans.Await(ctx, time.After(100*time.Millisecond)) != nil {
			t.Fatal(err)
		}
		film, err = third.Lib.Open(ctx, w, share.OpenOptions{})
	}
	defer film.Close()
	stopSharer()
	got := readAt(t, film, at, 1000)
	if !bytes.Equal(got, data[at:at+1000]) {
		t.Error("what came from another's cache is wrong")
	}
}

func TestGetTakesWhatReadersHave(t *testing.T) {
	t.Parallel()
	sharer, stopSharer := librarytest.Start(t, node.Config{NoDHT: true})
	reader, _ := librarytest.Start(t, node.Config{NoDHT: true})
	data := sharetest.Bytes(20*content.GroupSize, "film")
	s := sharer.Add(t, sharer.Write(t, "film.mkv", data), share.AddOptions{})
	r := openReader(t, reader, sharer.Lib.Link(s).String(), share.OpenOptions{})
	if _, err := io.Copy(io.Discard, r); err != nil {
		t.Fatal(err)
	}
	stopSharer()
	got, err := reader.Get(t, sharer.Lib.Link(s).String(), share.GetOptions{})
	if err != nil || got.BytesFetched != 0 {
		t.Fatalf("Get of what a reader has: %d bytes fetched, %v", got.BytesFetched, err)
	}
	sharetest.MustHold(t, got.Path, data)
}

func TestOpenFollowsPathsAndTellsWhatIsNotThere(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	reader, _ := librarytest.Start(t, node.Config{NoDHT: true})
	sharer.Write(t, "album/a/one.txt", []byte("one"))
	sharer.Write(t, "album/a/two.txt", sharetest.Bytes(2*content.GroupSize, "two"))
	sharer.Write(t, "album/b.txt", []byte("b"))
	s := sharer.Add(t, filepath.Join(sharer.Folder, "album"), share.AddOptions{})
	w, err := names.ParseWhat(sharer.Lib.Link(s).String())
	if err != nil {
		t.Fatal(err)
	}
	w.Kind = ""
	r, err := reader.Lib.Open(t.Context(), w, share.OpenOptions{Path: "a/one.txt"})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if got, err := io.ReadAll(r); string(got) != "one" || err != nil || r.Name() != "one.txt" {
		t.Errorf("a/one.txt = %q, %v", got, err)
	}
	if _, err := reader.Lib.Open(t.Context(), w, share.OpenOptions{}); !errors.Is(err, share.ErrIsDir) {
		t.Errorf("Open of a directory: %v", err)
	}
	if _, err := reader.Lib.Open(t.Context(), w, share.OpenOptions{Path: "a/three.txt"}); !errors.Is(err, report.ErrNotFound) {
		t.Errorf("Open of what is not in it: %v", err)
	}
	var inside []names.Path
	for e, err := range reader.Lib.ReadDir(t.Context(), w, share.OpenOptions{Path: "a"}) {
		if err != nil {
			t.Fatal(err)
		}
		inside = append(inside, e.Path)
	}
	if len(inside) != 2 || inside[0] != "a/one.txt" {
		t.Errorf("ReadDir(a) = %v", inside)
	}
	var listed []string
	for _, w := range []names.What{w, {Name: "album", Peers: w.Peers}, {ID: content.Root([]byte("one")), Peers: w.Peers}} {
		for e, err := range reader.Lib.Entries(t.Context(), w, share.FindOptions{}) {
			if err != nil {
				t.Fatal(err)
			}
			listed = append(listed, fmt.Sprint(e.Path, " ", e.Size))
		}
	}
	album := []string{"a/one.txt 3", fmt.Sprint("a/two.txt ", 2*content.GroupSize), "b.txt 1"}
	if want := slices.Concat(album, album, []string{"one.txt 3"}); !slices.Equal(listed, want) {
		t.Errorf("Entries of a directory, by ID and by name, and of a file: %q, want %q", listed, want)
	}
	if book, err := reader.Lib.Trust(); err != nil || len(book.Choices) > 0 {
		t.Errorf("a look remembers what a name means: %v, %v", book.Choices, err)
	}
	nowhere := names.What{ID: content.Root([]byte("nobody has this"))}
	if _, err := reader.Lib.Open(t.Context(), nowhere, share.OpenOptions{}); !errors.Is(err, report.ErrNotFound) {
		t.Errorf("Open of what nobody has: %v", err)
	}
}

func TestReadersEndWithTheirContextAndTheLibrary(t *testing.T) {
	t.Parallel()
	sharer, stopSharer := librarytest.Start(t, node.Config{NoDHT: true})
	reader, stop := librarytest.Start(t, node.Config{NoDHT: true})
	data := sharetest.Bytes(40*content.GroupSize, "film")
	s := sharer.Add(t, sharer.Write(t, "film.mkv", data), share.AddOptions{})
	w, err := names.ParseWhat(sharer.Lib.Link(s).String())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	r, err := reader.Lib.Open(ctx, w, share.OpenOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	cancel()
	r.Seek(20*content.GroupSize, io.SeekStart)
	if _, err := r.Read(make([]byte, 1)); !errors.Is(err, context.Canceled) {
		t.Errorf("Read after its context: %v", err)
	}
	r2 := openReader(t, reader, s.ID.String(), share.OpenOptions{StallMax: time.Minute})
	stopSharer()
	r2.Seek(30*content.GroupSize, io.SeekStart)
	if _, err := r2.Read(make([]byte, 1)); err == nil {
		t.Error("what nobody has any more is read")
	}
	stop()
	if _, err := r2.Read(make([]byte, 1)); err == nil {
		t.Error("a library that is closed reads")
	}
}

func TestMoreContentsAreReadThanSessionsRun(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	reader, _ := librarytest.Start(t, node.Config{NoDHT: true})
	for i := range 2*readers.SessionsMax + 1 {
		data := sharetest.Bytes(30*content.GroupSize, string(rune('a'+i)))
		s := sharer.Add(t, sharer.Write(t, string(rune('a'+i)), data), share.AddOptions{})
		r := openReader(t, reader, sharer.Lib.Link(s).String(), share.OpenOptions{}) // remains open
		if got := readAt(t, r, 1000, 10); !bytes.Equal(got, data[1000:1010]) {
			t.Errorf("content %d is read wrong", i)
		}
	}
}

// A bookmark may lead to a file in an earlier version of a directory. The answer must not call the directory a file.
func TestLookInADirectoryThatIsGone(t *testing.T) {
	t.Parallel()
	p, _ := librarytest.Start(t, node.Config{NoDHT: true})
	_, err := p.Lib.Look(t.Context(), names.What{ID: content.Root([]byte("gone"))}, share.OpenOptions{Path: "a.txt", StallMax: time.Second})
	if err == nil || strings.Contains(err.Error(), "is a file") {
		t.Errorf("Look returns %v, want that nobody has the directory", err)
	}
}
