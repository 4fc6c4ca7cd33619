package control

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/gateway"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// TestChangesAreNoGet checks that changes need POST or DELETE. Links, images and forms on other pages can't
// make such requests.
func TestChangesAreNoGet(t *testing.T) {
	p := startRunning(t)
	for path, methods := range described().Paths {
		if _, ok := methods["get"]; ok {
			continue
		}
		for _, op := range []string{"cancel", "create", "block"} {
			for _, method := range []string{"GET", "HEAD", "PUT", "PATCH"} {
				path := strings.ReplaceAll(path, "{op}", op)
				if resp, body, _ := p.get(t, method, path, "X-HTTP-Method-Override", "POST"); resp.StatusCode != http.StatusMethodNotAllowed {
					t.Errorf("%s %s: %s, want 405: %s", method, path, resp.Status, body)
				}
			}
		}
	}
}

func TestGatewayRefusesManyRanges(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	s := p.add(t, "a.bin", seeded(2*content.GroupSize, "a"))
	many := func(n int) string {
		var ranges []string
		for i := range n { // in alternate chunk groups
			ranges = append(ranges, fmt.Sprintf("%d-%[1]d", i%2*content.GroupSize+i))
		}
		return "bytes=" + strings.Join(ranges, ",")
	}
	for n, want := range map[int]int{2: 206, gateway.RangesMax: 206, gateway.RangesMax + 1: 416, 4000: 416, 50_000: 431} {
		if resp, _, err := p.get(t, "GET", "/b3/"+s.ID.Hex(), "Range", many(n)); err != nil || resp.StatusCode != want {
			t.Errorf("%d ranges: %s, %v, want %d", n, resp.Status, err, want)
		}
	}
}

// TestNamesStayInsideTheirHeader checks that a name of a share or in a query can't add a header or end the
// file name early.
func TestNamesStayInsideTheirHeader(t *testing.T) {
	p := startRunning(t)
	data := []byte("x")
	for _, name := range []string{`a"; filename="b.html`, "a'b%0d%0aX: y", `a;b=c`, "a\u00a0b", "%22", "a\u2027b", strings.Repeat("é", 127)} {
		data = append(data, 'x')
		s := p.add(t, name, data)
		for _, path := range []string{"/b3/" + s.ID.Hex(), "/name/" + url.PathEscape(name), "/dav/shares/" + url.PathEscape(name), "/b3/" + s.ID.Hex() + "?filename=" + url.QueryEscape(name)} {
			resp, _, err := p.get(t, "GET", path)
			_, params, parseErr := mime.ParseMediaType(resp.Header.Get("Content-Disposition"))
			if err != nil || resp.StatusCode != 200 || parseErr != nil || params["filename"] != name || len(params) != 1 || resp.Header.Get("X") != "" {
				t.Errorf("%s: %s, %v, %v, %q", path, resp.Status, err, parseErr, resp.Header)
			}
		}
	}
	s := p.add(t, "plain.txt", []byte("plain"))
	for _, bad := range []string{"a\r\nX: y", "../a", "a\x00", "\u202ea", "a/b", `a\b`} {
		resp, _, err := p.get(t, "GET", "/b3/"+s.ID.Hex()+"?filename="+url.QueryEscape(bad))
		if d := resp.Header.Get("Content-Disposition"); err != nil || resp.Header.Get("X") != "" || !strings.Contains(d, `filename="plain.txt"`) {
			t.Errorf("filename=%q: %q, %v", bad, d, err)
		}
	}
}

// TestPathsLeadNowhereElse checks that no spelling of a path leads outside of the shared files or around the
// guard.
func TestPathsLeadNowhereElse(t *testing.T) {
	p := startRunning(t)
	os.MkdirAll(filepath.Join(p.dir, "album"), 0o755)
	os.WriteFile(filepath.Join(p.dir, "album", "a.txt"), []byte("a"), 0o644)
	os.WriteFile(filepath.Join(p.dir, "secret.txt"), []byte("SECRET"), 0o644)
	if err := os.Symlink(filepath.Join(p.dir, "secret.txt"), filepath.Join(p.dir, "album", "link.txt")); err != nil {
		t.Skip(err)
	}
	s, err := p.lib.Add(t.Context(), filepath.Join(p.dir, "album"), share.AddOptions{})
	if err != nil {
		t.Fatal(err)
	}
	// The shared file is now a symbolic link.
	os.Remove(filepath.Join(p.dir, "album", "a.txt"))
	os.Symlink(filepath.Join(p.dir, "secret.txt"), filepath.Join(p.dir, "album", "a.txt"))
	self := strings.TrimPrefix(p.server.Listeners.URL(), "http://")
	for _, token := range []string{"", "Authorization: Bearer " + p.server.Listeners.token} {
		for _, path := range []string{
			"/b3/" + s.ID.Hex() + "/../../api/v1/id", "/b3/" + s.ID.Hex() + "/%2e%2e/%2e%2e/secret.txt", "/b3/" + s.ID.Hex() + "/..%2fsecret.txt",
			"/b3/" + s.ID.Hex() + "/link.txt", "/b3/" + s.ID.Hex() + "/a.txt", "/b3/" + s.ID.Hex() + "?path=link.txt", "/b3/" + s.ID.Hex() + "?path=a.txt",
			"/dav/shares/album/../../../secret.txt", "/dav/shares/album/%2e%2e/%2e%2e/api/v1/status", "/dav/shares/album/link.txt", "/dav/shares/album/a.txt",
			"/dav/../api/v1/status", "//api/v1/status", "/b3/..", "/b3/%2e%2e", "/b3/..%2fapi%2fv1%2fstatus", "/ui/..%2f..%2fsecret.txt", "/ui/%2e%2e",
			"/api/v1/../../b3/x", "/./api/v1/status",
		} {
			resp := rawRequest(t, self, "GET", path, self, []string{token}, "")
			body, err := io.ReadAll(resp.Body)
			if (err != nil && !errors.Is(err, io.ErrUnexpectedEOF)) || strings.Contains(string(body), "SECRET") || (resp.StatusCode == 200 && token == "") {
				t.Errorf("GET %s with %q: %s, %v\n%s", path, token, resp.Status, err, body)
			}
		}
	}
}

// TestSlowBodiesAreCutOff checks three slow bodies: one that the server reads, one that it ignores, and one
// that never begins.
func TestSlowBodiesAreCutOff(t *testing.T) {
	testset.Long(t, "waits for seconds")
	t.Parallel()
	const timeout = 500 * time.Millisecond
	ended := make(chan error, 1)
	server := httptest.NewServer(api.BoundBodies(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/read", "/long":
			_, err := io.ReadAll(r.Body)
			if err == nil && r.URL.Path == "/long" {
				select {
				case <-r.Context().Done():
					err = r.Context().Err()
				case <-time.After(3 * timeout):
				}
			}
			ended <- err
		}
	}), timeout))
	defer server.Close()
	send := func(path, body string) net.Conn {
		conn, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\n%s", path, body)
		return conn
	}
	send("/read", "slow")
	if err := <-ended; !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a body that does not come was read until %v, want a deadline", err)
	}
	conn := send("/ignored", "slow")
	conn.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := io.Copy(io.Discard, conn); err != nil {
		t.Errorf("a body that nobody reads held the connection up: %v", err)
	}
	conn = send("/long", "0123456789")
	if err := <-ended; err != nil {
		t.Errorf("what takes longer than its body was ended: %v", err)
	}
	if resp, err := http.ReadResponse(bufio.NewReader(conn), nil); err != nil || resp.StatusCode != 200 {
		t.Errorf("its answer: %v, %v", resp, err)
	}
}

// TestLinkIsNotKeptByOne opens as many connections as one machine can.
func TestLinkIsNotKeptByOne(t *testing.T) {
	testset.Slow(t)
	p := startRunning(t)
	s := p.add(t, "a.txt", []byte("a"))
	l, _, _ := startLink(t, p, links.ServeLinkRequest{What: s.ID.String()})
	b := newBrowser(t, l)
	probe, err := net.Listen("tcp", "127.0.0.2:0")
	if err != nil {
		t.Skip("this machine has one loopback address: ", err)
	}
	probe.Close()

	hostile := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
	host := strings.TrimPrefix(b.base, "http://")
	for range 2 * links.LinkConns {
		conn, err := hostile.Dial("tcp", host)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		fmt.Fprintf(conn, "POST /open HTTP/1.1\r\nHost: %s\r\nOrigin: %s\r\nContent-Type: %s\r\nContent-Length: 100\r\n\r\ncode=", host, b.base, formType)
	}
	b.client.Timeout = api.BodyTimeout / 3
	if status := b.open(l.URL); status != 200 {
		t.Errorf("another machine: %d, want 200", status)
	}
}

// TestLinksOfOneAddressDoNotMix checks that several links on one address have separate cookies, although
// browsers send cookies to all ports.
func TestLinksOfOneAddressDoNotMix(t *testing.T) {
	p := startRunning(t)
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	var open []*browser
	for _, name := range []string{"a.txt", "b.txt"} {
		s := p.add(t, name, []byte(name))
		l, _, _ := startLink(t, p, links.ServeLinkRequest{What: s.ID.String()})
		b := newBrowser(t, l)
		b.client.Jar = jar
		if len(open) > 0 {
			if status, _, _ := b.do("GET", "/file", "", nil); status != 401 {
				t.Errorf("the second link with the first one's cookie: %d, want 401", status)
			}
		}
		if status := b.open(l.URL); status != 200 {
			t.Fatalf("%s: %d", name, status)
		}
		open = append(open, b)
	}
	for i, name := range []string{"a.txt", "b.txt"} {
		if status, body, _ := open[i].do("GET", "/file", "", nil); status != 200 || body != name {
			t.Errorf("%s: %d %q", name, status, body)
		}
	}
}

// TestFirstByteOfALargeFile checks that a player that seeks in a remote file waits only for the requested
// part. It compares the time with that of a small file, because other tests slow down both.
func TestFirstByteOfALargeFile(t *testing.T) {
	testset.Long(t, "shares 1 GiB and measures times")
	if testing.Short() {
		t.Skip("shares 1 GiB")
	}
	const from, tooMuch, tries = 800_000_000, 16 << 20, 10
	sharer := startRunning(t)
	path := filepath.Join(sharer.dir, "film.mp4")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteAt([]byte("here"), from)
	if err = errors.Join(err, f.Truncate(1<<30), f.Close()); err != nil { // the rest is a hole
		t.Fatal(err)
	}
	film, err := sharer.lib.Add(t.Context(), path, share.AddOptions{})
	if err != nil {
		t.Fatal(err)
	}
	small := sharer.add(t, "small.txt", []byte("here"))
	// firstByte returns how long a new peer waits for the byte at an offset.
	firstByte := func(id content.ID, offset int) time.Duration {
		p := startRunning(t, sharer)
		start := time.Now()
		r, _ := http.NewRequestWithContext(t.Context(), "GET", p.server.Listeners.URL()+"/b3/"+id.Hex(), nil)
		r.Header.Set("Range", fmt.Sprintf("bytes=%d-", offset))
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		got := make([]byte, 1)
		_, err = io.ReadFull(resp.Body, got)
		took := time.Since(start)
		usage, usageErr := p.lib.CacheUsage()
		resp.Body.Close()
		if err != nil || usageErr != nil || resp.StatusCode != 206 || got[0] != 'h' || usage.Used >= tooMuch {
			t.Errorf("%s, %q, %v; %d bytes are here, %v, want less than %d", resp.Status, got, err, usage.Used, usageErr, tooMuch)
		}
		return took
	}
	var took []time.Duration
	for range tries { // one fast attempt is enough, because the load changes
		ofSmall := firstByte(small.ID, 0)
		ofFilm := firstByte(film.ID, from)
		took = append(took, ofSmall, ofFilm)
		if ofFilm < 5*ofSmall {
			t.Logf("the first byte came after %s, that of a small file after %s", ofFilm, ofSmall)
			return
		}
	}
	t.Errorf("the first bytes of a small file and of a film came after %v, want less than 5 times as long for the film", took)
}
