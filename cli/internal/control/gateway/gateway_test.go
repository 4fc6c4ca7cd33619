package gateway

import (
	"archive/zip"
	"bytes"
	"compress/flate"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"mime"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	testset.SpeedUp()
	goleak.VerifyTestMain(m)
}

// testPeer is a peer on loopback, with its gateway.
type testPeer struct {
	dir  string
	node *node.Node
	lib  *share.Library
	url  string // of the gateway
}

// startPeer starts a peer that asks the other peers first.
func startPeer(t testing.TB, others ...*testPeer) *testPeer {
	t.Helper()
	p := &testPeer{dir: t.TempDir()}
	var err error
	p.node, err = node.New(t.Context(), node.Config{Dir: filepath.Join(t.TempDir(), "home"), NoDHT: true, NoMulticast: true,
		Values: share.ValueRecords(), Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}})
	if err != nil {
		t.Fatal(err)
	}
	p.lib, err = share.Open(p.node, share.Config{})
	if err != nil {
		t.Fatal(err)
	}
	c := Config{Library: p.lib, Node: p.node}
	for _, o := range others {
		c.Peers = append(c.Peers, o.node.AddrInfo())
	}
	mux := http.NewServeMux()
	New(c).ServeOn(mux)
	server := httptest.NewServer(mux)
	p.url = server.URL
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	for _, run := range []func(context.Context) error{p.node.Run, p.lib.Run} {
		wg.Go(func() {
			if err := run(ctx); err != nil {
				t.Errorf("run: %v", err)
			}
		})
	}
	<-p.node.Listening()
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
		cancel()
		wg.Wait()
		p.lib.Close()
		p.node.Close()
	})
	return p
}

func (p *testPeer) add(t testing.TB, name string, data []byte) share.Share {
	t.Helper()
	path := filepath.Join(p.dir, name)
	if err := os.WriteFile(path, data, 0o644); err != nil {
		t.Fatal(err)
	}
	s, err := p.lib.Add(t.Context(), path, share.AddOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// get sends a request on a new connection.
func (p *testPeer) get(t testing.TB, method, path string, headers ...string) (*http.Response, []byte, error) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, p.url+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DisableCompression: true}}
	resp, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return resp, body, err
}

func seeded(n int, seed string) []byte {
	b := make([]byte, n)
	rand.NewChaCha8(sha256.Sum256([]byte(seed))).Read(b)
	return b
}

func TestGatewayServesFilesRangesAndConditions(t *testing.T) {
	sharer := startPeer(t)
	p := startPeer(t, sharer)
	data := seeded(9*content.GroupSize+17, "film")
	s := sharer.add(t, "film.mp4", data)
	path := "/b3/" + s.ID.Hex()
	tag := `"` + s.ID.Hex() + `"`
	for _, c := range []struct {
		name    string
		method  string
		headers []string
		status  int
		body    []byte
	}{
		{"a range", "GET", []string{"Range", "bytes=2000000-2000099"}, 206, data[2000000:2000100]},
		{"the end", "GET", []string{"Range", "bytes=-10"}, 206, data[len(data)-10:]},
		{"from a place on", "GET", []string{"Range", fmt.Sprintf("bytes=%d-", len(data)-5)}, 206, data[len(data)-5:]},
		{"beyond", "GET", []string{"Range", fmt.Sprintf("bytes=%d-", len(data))}, 416, nil},
		{"malformed", "GET", []string{"Range", "bytes=x-y"}, 416, nil},
		{"another unit", "GET", []string{"Range", "items=0-5"}, 200, data},
		{"all", "GET", nil, 200, data},
		{"HEAD", "HEAD", nil, 200, []byte{}},
		{"known", "GET", []string{"If-None-Match", tag}, 304, []byte{}},
		{"other known", "GET", []string{"If-None-Match", `"x"`}, 200, data},
		{"range of the same", "GET", []string{"Range", "bytes=0-0", "If-Range", tag}, 206, data[:1]},
		{"range of another", "GET", []string{"Range", "bytes=0-0", "If-Range", `"x"`}, 200, data},
	} {
		resp, body, err := p.get(t, c.method, path, c.headers...)
		if err != nil || resp.StatusCode != c.status || (c.body != nil && !bytes.Equal(body, c.body)) {
			t.Errorf("%s: %s, %d bytes, %v; want %d, %d bytes", c.name, resp.Status, len(body), err, c.status, len(c.body))
		}
		if c.status < 300 && (resp.Header.Get("ETag") != tag || resp.Header.Get("Content-Type") != "video/mp4") {
			t.Errorf("%s: headers %v", c.name, resp.Header)
		}
	}
	resp, body, err := p.get(t, "GET", path, "Range", "bytes=0-9,1000000-1000009")
	kind, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type"))
	if err != nil || resp.StatusCode != 206 || kind != "multipart/byteranges" || !bytes.Contains(body, data[1000000:1000010]) {
		t.Errorf("two ranges: %s, %q, %v", resp.Status, kind, err)
	}
}

func TestGatewayKeepsFilesFromActing(t *testing.T) {
	p := startPeer(t)
	for _, c := range []struct {
		name, kind, disposition string
	}{
		{"a.html", "text/html; charset=utf-8", "attachment"},
		{"a.svg", "image/svg+xml", "attachment"},
		{"a.xml", "", "attachment"},
		{"a.xhtml", "", "attachment"},
		{"a.js", "", "attachment"},
		{"a.pdf", "application/pdf", "inline"},
		{"a", "application/octet-stream", "attachment"},
		{"a.png", "image/png", "inline"},
		{"a.mp4", "video/mp4", "inline"},
		{"a.mp3", "audio/mpeg", "inline"},
		{"a.txt", "text/plain; charset=utf-8", "inline"},
		{"a.m3u8", "", "attachment"},
		{"a.m3u", "", "attachment"},
	} {
		s := p.add(t, c.name, []byte("<script>fetch('/api/v1/status')</script>"+c.name))
		resp, _, err := p.get(t, "GET", "/b3/"+s.ID.Hex())
		h := resp.Header
		sandbox := "sandbox; default-src 'none'; "
		if c.kind == "video/mp4" || c.kind == "audio/mpeg" {
			sandbox = "sandbox allow-same-origin; default-src 'none'; media-src 'self'; "
		}
		disposition, params, parseErr := mime.ParseMediaType(h.Get("Content-Disposition"))
		if err != nil || resp.StatusCode != 200 || disposition != c.disposition || parseErr != nil || params["filename"] != c.name ||
			(c.kind != "" && h.Get("Content-Type") != c.kind) || h.Get("X-Content-Type-Options") != "nosniff" ||
			!strings.HasPrefix(h.Get("Content-Security-Policy"), sandbox) || strings.Contains(h.Get("Content-Security-Policy"), "script") ||
			h.Get("Cross-Origin-Resource-Policy") != "same-origin" {
			t.Errorf("%s: %s %v %v", c.name, resp.Status, h, err)
		}
	}
	s := p.add(t, `ж "x%.txt`, []byte("named"))
	resp, _, _ := p.get(t, "GET", "/b3/"+s.ID.Hex())
	if got := resp.Header.Get("Content-Disposition"); got != `inline; filename="_ _x_.txt"; filename*=UTF-8''%D0%B6%20%22x%25.txt` {
		t.Errorf("Content-Disposition = %s", got)
	}
}

func TestGatewayShowsAndArchivesDirectories(t *testing.T) {
	sharer := startPeer(t)
	p := startPeer(t, sharer)
	files := map[string][]byte{"<b>bold.txt": []byte("x"), "sub/one.bin": seeded(2*content.GroupSize, "one"), "sub/deep/two.txt": []byte("two")}
	for name, data := range files {
		path := filepath.Join(sharer.dir, "album", filepath.FromSlash(name))
		os.MkdirAll(filepath.Dir(path), 0o755)
		if err := os.WriteFile(path, data, 0o644); err != nil {
			name = strings.ReplaceAll(name, "/", "_")
			t.Skipf("the system can't hold %q: %v", name, err)
		}
	}
	if err := os.Chtimes(filepath.Join(sharer.dir, "album", "sub", "one.bin"), time.Time{}, time.Date(2019, 3, 2, 12, 0, 0, 0, time.Local)); err != nil {
		t.Fatal(err)
	}
	s, err := sharer.lib.Add(t.Context(), filepath.Join(sharer.dir, "album"), share.AddOptions{})
	if err != nil {
		t.Fatal(err)
	}
	resp, body, err := p.get(t, "GET", "/b3/"+s.ID.Hex())
	if err != nil || resp.StatusCode != 200 || !strings.Contains(string(body), "&lt;b&gt;bold.txt") ||
		strings.Contains(string(body), "<b>bold") || !strings.Contains(string(body), "?path=sub\"") || strings.Contains(string(body), "deep") {
		t.Errorf("the directory's page: %s %v\n%s", resp.Status, err, body)
	}
	_, body, err = p.get(t, "GET", "/b3/"+s.ID.Hex()+"?path=sub")
	if err != nil || !strings.Contains(string(body), "deep/") {
		t.Errorf("the page of a part: %v\n%s", err, body)
	}
	_, body, err = sharer.get(t, "GET", "/b3/"+s.ID.Hex()+"/sub")
	if err != nil || !strings.Contains(string(body), ">524 kB<") || !strings.Contains(string(body), ">2 Mar 2019<") {
		t.Errorf("the page has no size and date for people: %v\n%s", err, body)
	}
	resp, body, err = p.get(t, "GET", "/b3/"+s.ID.Hex()+"?path=sub/one.bin")
	if err != nil || !bytes.Equal(body, files["sub/one.bin"]) || resp.Header.Get("ETag") == `"`+s.ID.Hex()+`"` {
		t.Errorf("a file in it: %s, %d bytes, %v", resp.Status, len(body), err)
	}
	_, body, err = p.get(t, "GET", "/b3/"+s.ID.Hex()+"?format=zip")
	if err != nil {
		t.Fatal(err)
	}
	archive, err := zip.NewReader(bytes.NewReader(body), int64(len(body)))
	if err != nil || len(archive.File) != len(files) {
		t.Fatalf("the archive: %v", err)
	}
	for _, f := range archive.File {
		in, err := f.Open()
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(in); err != nil || !bytes.Equal(got, files[f.Name]) {
			t.Errorf("%s in the archive: %d bytes, %v", f.Name, len(got), err)
		}
	}

	picks := map[string]string{ // an empty result is a refusal
		"0.1/1": "<b>bold.txt sub/one.bin", "1/0/0": "sub/deep/two.txt", "1/1.1": "sub/deep/two.txt sub/one.bin",
		"0/0&path=sub": "deep/two.txt", "0/0": "", "1/2": "", "1/x": "", "/0": "", "": "",
	}
	for pick, want := range picks {
		resp, body, err := p.get(t, "GET", "/b3/"+s.ID.Hex()+"?format=zip&pick="+pick)
		if err != nil {
			t.Fatal(err)
		}
		var names []string
		if archive, err := zip.NewReader(bytes.NewReader(body), int64(len(body))); err == nil {
			for _, f := range archive.File {
				names = append(names, f.Name)
			}
		}
		if got := strings.Join(names, " "); got != want || (resp.StatusCode == 400) != (want == "") {
			t.Errorf("pick=%s: %s with %q, want %q", pick, resp.Status, got, want)
		}
	}
}

func TestGatewayServesManyRangesAndSlowClientsAtOnce(t *testing.T) {
	testset.Slow(t)
	sharer := startPeer(t)
	p := startPeer(t, sharer)
	data := seeded(24<<20, "film")
	s := sharer.add(t, "film.mp4", data)
	path := "/b3/" + s.ID.Hex()
	slow, err := net.Dial("tcp", strings.TrimPrefix(p.url, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer slow.Close()
	fmt.Fprintf(slow, "GET %s HTTP/1.1\r\nHost: %s\r\n\r\n", path, strings.TrimPrefix(p.url, "http://"))
	if _, err := slow.Read(make([]byte, 1)); err != nil { // read only the first byte
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	for i := range 50 {
		wg.Go(func() {
			from := i * len(data) / 50
			resp, body, err := p.get(t, "GET", path, "Range", fmt.Sprintf("bytes=%d-%d", from, from+99_999))
			if err != nil || resp.StatusCode != 206 || !bytes.Equal(body, data[from:min(len(data), from+100_000)]) {
				t.Errorf("range %d: %s, %d bytes, %v", i, resp.Status, len(body), err)
			}
		})
	}
	wg.Wait()
	if _, body, err := p.get(t, "GET", path); err != nil || !bytes.Equal(body, data) {
		t.Errorf("all of it beside a slow client: %d bytes, %v", len(body), err)
	}
}

func TestGatewayCutsWhatACorruptProviderSends(t *testing.T) {
	data := seeded(40*content.GroupSize, "film")
	liar, id := startCorruptProvider(t, data, 30)
	p := startPeer(t, liar)
	path := "/b3/" + id.Hex()
	resp, body, err := p.get(t, "GET", path)
	if err == nil || resp.StatusCode != 200 || len(body) > 30*content.GroupSize || !bytes.Equal(body, data[:len(body)]) {
		t.Errorf("from a corrupt provider: %s, %d bytes, %v; want right bytes, and cut", resp.Status, len(body), err)
	}
	if curl, err := exec.LookPath("curl"); err == nil {
		file := filepath.Join(t.TempDir(), "film")
		err := exec.Command(curl, "--silent", "--fail", "-o", file, p.url+path).Run()
		var exit *exec.ExitError
		got, _ := os.ReadFile(file)
		if !errors.As(err, &exit) || exit.ExitCode() != 18 || !bytes.Equal(got, data[:min(len(got), len(data))]) { // CURLE_PARTIAL_FILE
			t.Errorf("curl: %v with %d bytes, want exit 18 and right bytes", err, len(got))
		}
	}
	other := startPeer(t, liar) // without cached data
	if resp, body, _ := other.get(t, "GET", path, "Range", fmt.Sprintf("bytes=%d-", 30*content.GroupSize)); resp.StatusCode != 502 {
		t.Errorf("the wrong part itself: %s %q, want 502", resp.Status, body)
	}
}

// A file in a directory whose only provider sends corrupt data must also be cut off in archives and in the
// drive.
func TestArchivesAndTheDriveAreCutToo(t *testing.T) {
	t.Parallel() // the download waits for other providers
	data := seeded(40*content.GroupSize, "film")
	liar, _ := startCorruptProvider(t, data, 30)
	sharer := startPeer(t)
	os.MkdirAll(filepath.Join(sharer.dir, "album"), 0o755)
	film := filepath.Join(sharer.dir, "album", "film.bin")
	os.WriteFile(film, data, 0o644)
	s, err := sharer.lib.Add(t.Context(), filepath.Join(sharer.dir, "album"), share.AddOptions{})
	if err == nil {
		err = os.Remove(film) // the sharer then has only the directory listing
	}
	if err != nil {
		t.Fatal(err)
	}
	p := startPeer(t, sharer, liar)
	if _, err := p.lib.TrustPeer(sharer.node.ID(), "ann"); err != nil {
		t.Fatal(err)
	}
	for path, archived := range map[string]bool{"/b3/" + s.ID.Hex() + "?format=zip": true, "/dav/publishers/ann/album/film.bin": false} {
		r, err := http.NewRequestWithContext(t.Context(), "GET", p.url+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
		resp, err := client.Do(r)
		if err != nil { // the connection was closed before the response header was sent
			continue
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		file := body
		if archived {
			file = firstInArchive(body)
		}
		if (err == nil && resp.StatusCode == 200) || len(file) > 30*content.GroupSize || (resp.StatusCode == 200 && !bytes.Equal(file, data[:len(file)])) {
			t.Errorf("%s: %s, %d bytes, %v; want right bytes, and cut", path, resp.Status, len(body), err)
		}
	}
}

// firstInArchive returns the data of the first file in an archive that may be incomplete.
func firstInArchive(archive []byte) []byte {
	const head = 30 // length of the header before the name
	if len(archive) < head {
		return nil
	}
	behind := head + int(binary.LittleEndian.Uint16(archive[26:])) + int(binary.LittleEndian.Uint16(archive[28:]))
	file, _ := io.ReadAll(flate.NewReader(bytes.NewReader(archive[min(behind, len(archive)):])))
	return file
}

// BenchmarkGatewayFirstByte measures the time to the first byte of a range in the middle of a remote 1 GiB
// file.
func BenchmarkGatewayFirstByte(b *testing.B) {
	sharer := startPeer(b)
	s := sharer.add(b, "film.mp4", seeded(1<<30, "film"))
	for b.Loop() {
		b.StopTimer()
		p := startPeer(b, sharer)
		b.StartTimer()
		r, _ := http.NewRequestWithContext(b.Context(), "GET", p.url+"/b3/"+s.ID.Hex(), nil)
		r.Header.Set("Range", "bytes=800000000-")
		resp, err := http.DefaultClient.Do(r)
		if err != nil || resp.StatusCode != 206 {
			b.Fatal(resp, err)
		}
		if _, err := io.ReadFull(resp.Body, make([]byte, 1)); err != nil {
			b.Fatal(err)
		}
		b.StopTimer()
		resp.Body.Close()
		usage, err := p.lib.CacheUsage()
		if err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(float64(usage.Used)/(1<<20), "MiB-fetched")
		b.StartTimer()
	}
}
