package integration

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	readers "github.com/p2pshare/p2pshare/share/internal/lookup/reader"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// openFS lets p open a shared directory of another peer.
func openFS(t *testing.T, p *librarytest.Peer, what string, o share.OpenOptions) *share.FS {
	t.Helper()
	w, err := names.ParseWhat(what)
	if err != nil {
		t.Fatal(err)
	}
	f, err := p.Lib.FS(t.Context(), w, o)
	if err != nil {
		t.Fatalf("FS(%s): %v", what, err)
	}
	return f
}

func TestFileSystemOfADirectory(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	reader, _ := librarytest.Start(t, node.Config{NoDHT: true})
	files := map[string][]byte{
		"site/index.html": []byte("<p>hello"), "site/a.txt": []byte("a"), "site/a/deep/er.bin": sharetest.Bytes(2000, "er"),
		"site/a/z": nil, "site/b c.txt": []byte("b"),
	}
	var zipped bytes.Buffer
	z := zip.NewWriter(&zipped)
	for name, data := range files {
		w, err := z.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		w.Write(data)
		sharer.Write(t, name, data)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	sharer.Write(t, "site/all.zip", zipped.Bytes())
	link := sharer.Lib.Link(sharer.Add(t, sharer.Folder+"/site", share.AddOptions{})).String()
	all := []string{"index.html", "a.txt", "a/deep/er.bin", "a/z", "b c.txt", "all.zip"}
	for name, p := range map[string]*librarytest.Peer{"local": sharer, "remote": reader} {
		t.Run(name, func(t *testing.T) {
			site := openFS(t, p, link, share.OpenOptions{})
			if err := fstest.TestFS(site, all...); err != nil {
				t.Error(err)
			}
			if err := fstest.TestFS(openFS(t, p, link, share.OpenOptions{Path: "a"}), "deep/er.bin", "z"); err != nil {
				t.Errorf("inside a: %v", err)
			}
			if err := fstest.TestFS(openFS(t, p, link, share.OpenOptions{Path: "a/deep/er.bin"}), "er.bin"); err != nil {
				t.Errorf("of a file: %v", err)
			}
			f, err := site.Open("all.zip")
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			archive, err := zip.NewReader(f.(io.ReaderAt), int64(zipped.Len()))
			if err != nil {
				t.Fatal(err)
			}
			var reads sync.WaitGroup
			for name, want := range files {
				reads.Go(func() {
					if got, err := fs.ReadFile(archive, name); err != nil || !bytes.Equal(got, want) {
						t.Errorf("%s in the archive: %d bytes, %v, want %d", name, len(got), err, len(want))
					}
				})
			}
			reads.Wait()
			answer := httptest.NewRecorder()
			ask := httptest.NewRequest("GET", "/a/deep/er.bin", nil)
			ask.Header.Set("Range", "bytes=1000-1009")
			http.FileServerFS(site).ServeHTTP(answer, ask)
			if want := files["site/a/deep/er.bin"][1000:1010]; answer.Code != http.StatusPartialContent || !bytes.Equal(answer.Body.Bytes(), want) {
				t.Errorf("served %d %x, want 206 %x", answer.Code, answer.Body, want)
			}
		})
	}
}

func TestReadAtManyPlacesAtOnce(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	reader, _ := librarytest.Start(t, node.Config{NoDHT: true})
	data := sharetest.Bytes(40*content.GroupSize+77, "film")
	s := sharer.Add(t, sharer.Write(t, "film.mkv", data), share.AddOptions{})
	r := openReader(t, reader, sharer.Lib.Link(s).String(), share.OpenOptions{})
	var reads sync.WaitGroup
	for i := range int64(3 * readers.PoolMax) {
		reads.Go(func() {
			for at := i * content.GroupSize; at < int64(len(data)); at += 11*content.GroupSize + 5 {
				got := make([]byte, 1000)
				n, err := r.ReadAt(got, at)
				want := data[at:min(at+1000, int64(len(data)))]
				if !bytes.Equal(got[:n], want) || (err == io.EOF) != (n < 1000) || (err != nil && err != io.EOF) {
					t.Errorf("ReadAt(1000 bytes, %d) = %d bytes, %v, want %d", at, n, err, len(want))
				}
			}
		})
	}
	if got := readAt(t, r, 5, 10); !bytes.Equal(got, data[5:15]) { // at the same time as the other reads
		t.Errorf("Read = %x, want %x", got, data[5:15])
	}
	reads.Wait()
	if err := r.Close(); err != nil {
		t.Error(err)
	}
	if _, err := r.ReadAt(make([]byte, 1), 0); !errors.Is(err, fs.ErrClosed) {
		t.Errorf("ReadAt after Close: %v, want ErrClosed", err)
	}
}

func TestReaderTellsWhatIsClosed(t *testing.T) {
	t.Parallel()
	p, _ := librarytest.Start(t, node.Config{NoDHT: true})
	link := p.Lib.Link(p.Add(t, p.Write(t, "a.txt", []byte("hello")), share.AddOptions{})).String()
	closed := openReader(t, p, link, share.OpenOptions{})
	open := openReader(t, p, link, share.OpenOptions{})
	both := func(r *share.Reader) error {
		_, err := r.Read(make([]byte, 1))
		_, errAt := r.ReadAt(make([]byte, 1), 1)
		if (err == nil) != (errAt == nil) || errors.Is(err, share.ErrClosed) != errors.Is(errAt, share.ErrClosed) {
			t.Errorf("Read: %v, and ReadAt: %v", err, errAt)
		}
		return err
	}
	if err := errors.Join(both(closed), both(open), closed.Close()); err != nil {
		t.Fatal(err)
	}
	if err := both(closed); !errors.Is(err, fs.ErrClosed) || errors.Is(err, share.ErrClosed) {
		t.Errorf("read from a Reader that is closed: %v, want fs.ErrClosed", err)
	}
	if err := p.Lib.Close(); err != nil {
		t.Fatal(err)
	}
	if err := both(open); !errors.Is(err, share.ErrClosed) {
		t.Errorf("read from a Library that is closed: %v, want ErrClosed", err)
	}
}

func TestNothingIsAskedForAtOnce(t *testing.T) {
	t.Parallel()
	p, _ := librarytest.Start(t, node.Config{NoDHT: true})
	_, errFind := p.Lib.Find(t.Context(), names.What{}, share.FindOptions{})
	_, errGet := p.Lib.Get(t.Context(), names.What{}, share.GetOptions{Dir: t.TempDir()})
	_, errOpen := p.Lib.Open(t.Context(), names.What{}, share.OpenOptions{})
	for _, err := range []error{errFind, errGet, errOpen} {
		if !errors.Is(err, share.ErrNotFound) || !strings.Contains(err.Error(), "no name given") {
			t.Errorf("asked for the zero What: %v, want ErrNotFound at once", err)
		}
	}
}

func TestReadAtWaitsNoLongerThanItMay(t *testing.T) {
	t.Parallel()
	sharer, stop := librarytest.Start(t, node.Config{NoDHT: true})
	reader, _ := librarytest.Start(t, node.Config{NoDHT: true})
	data := sharetest.Bytes(200*content.GroupSize, "film")
	s := sharer.Add(t, sharer.Write(t, "film.mkv", data), share.AddOptions{})
	w := names.What{ID: s.ID, Kind: names.KindFile, Peers: []peer.AddrInfo{sharer.AddrInfo()}}
	ctx, cancel := context.WithCancel(t.Context())
	r, err := reader.Lib.Open(ctx, w, share.OpenOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	stop()
	hasty, err := reader.Lib.Open(ctx, w, share.OpenOptions{StallMax: 200 * time.Millisecond}) // its size is known by now
	if err != nil {
		t.Fatal(err)
	}
	defer hasty.Close()
	_, err = hasty.ReadAt(make([]byte, 10), 150*content.GroupSize)
	if !errors.Is(err, share.ErrStalled) && !errors.Is(err, share.ErrUnreachable) && !errors.Is(err, share.ErrNotFound) {
		t.Errorf("ReadAt, with the only source gone: %v, want ErrStalled or why nobody has it", err)
	}
	cancel()
	if _, err := r.ReadAt(make([]byte, 10), 160*content.GroupSize); !errors.Is(err, context.Canceled) {
		t.Errorf("ReadAt after the end of Open's context: %v, want Canceled", err)
	}
}
