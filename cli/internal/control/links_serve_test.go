package control

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// startLink serves a link of p on loopback until stop is called.
func startLink(t *testing.T, p *running, req links.ServeLinkRequest) (l *links.ServingLink, events chan api.Event, stop func() error) {
	t.Helper()
	req.Address = "127.0.0.1"
	client := connect(t, p.home)
	ctx, cancel := context.WithCancel(t.Context())
	events = make(chan api.Event, 16)
	ended := make(chan error, 1)
	go func() {
		_, err := client.ServeLink(ctx, req, func(e api.Event) { events <- e })
		ended <- err
	}()
	t.Cleanup(cancel)
	for l == nil {
		select {
		case e := <-events:
			if w, ok := e.(*api.Warning); !ok || w.Key != "link.private" {
				l = e.(*links.ServingLink)
			}
		case err := <-ended:
			t.Fatalf("ServeLink: %v", err)
		}
	}
	return l, events, func() error { cancel(); return <-ended }
}

// browser is a client with cookies that behaves like a browser.
type browser struct {
	t      *testing.T
	base   string
	client http.Client
}

func newBrowser(t *testing.T, l *links.ServingLink) *browser {
	jar, _ := cookiejar.New(nil)
	base, _, _ := strings.Cut(l.URL, "/#")
	return &browser{t, base, http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}}
}

func (b *browser) do(method, path, kind string, body io.Reader, headers ...string) (int, string, http.Header) {
	b.t.Helper()
	r, _ := http.NewRequest(method, b.base+path, body)
	r.Header.Set("Accept", "text/html")
	if kind != "" {
		r.Header.Set("Content-Type", kind)
	}
	if method == "POST" {
		r.Header.Set("Origin", b.base)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
		if headers[i] == "Host" {
			r.Host = headers[i+1]
		}
	}
	resp, err := b.client.Do(r)
	if err != nil {
		b.t.Fatal(err)
	}
	defer resp.Body.Close()
	data, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(data), resp.Header
}

// mustEnd waits until the link has ended: nothing listens there any more, or the page says so. The server
// ends the link when it notices that the request's connection was closed.
func (b *browser) mustEnd() {
	b.t.Helper()
	late := time.After(time.Minute)
	retry := time.NewTicker(5 * time.Millisecond)
	defer retry.Stop()
	for {
		resp, err := b.client.Get(b.base + "/")
		if err != nil {
			return
		}
		resp.Body.Close()
		if resp.StatusCode == http.StatusGone {
			return
		}
		select {
		case <-retry.C:
		case <-late:
			b.t.Fatal("a link that has ended still answers")
		}
	}
}

const formType = "application/x-www-form-urlencoded"

func (b *browser) open(code string) int {
	status, _, _ := b.do("POST", "/open", formType, strings.NewReader(url.Values{"code": {code}}.Encode()))
	return status
}

// send uploads a file like the page's form.
func (b *browser) send(name string, data []byte) int {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	part, _ := form.CreateFormFile("file", name)
	part.Write(data)
	form.Close()
	status, _, _ := b.do("POST", "/send", form.FormDataContentType(), &body)
	return status
}

func TestLinkNeedsItsTokenAndServesOneContent(t *testing.T) {
	sharer := startRunning(t)
	p := startRunning(t, sharer)
	data := seeded(600_000, "film")
	s := sharer.add(t, "fi<l>m.mp4", data)
	other := p.add(t, "other.txt", []byte("not for them"))
	l, _, stop := startLink(t, p, links.ServeLinkRequest{What: s.ID.String()})
	token := l.URL[strings.Index(l.URL, "#")+1:]
	b := newBrowser(t, l)
	status, page, h := b.do("GET", "/", "", nil)
	if status != 200 || strings.Contains(page, token) || strings.Contains(page, "m.mp4") ||
		!strings.Contains(page, "network that you trust") || !strings.Contains(h.Get("Content-Security-Policy"), "script-src 'sha256-") {
		t.Errorf("the page without a token: %d %v\n%s", status, h, page)
	}
	for _, path := range []string{"/file", "/qr.png"} {
		if status, _, _ := b.do("GET", path, "", nil); status != 401 {
			t.Errorf("%s without a token: %d, want 401", path, status)
		}
	}
	if status := b.open("wrong"); status != 403 {
		t.Errorf("a wrong token: %d, want 403", status)
	}
	if status, _, _ := b.do("POST", "/open", formType, strings.NewReader("code="+token), "Origin", "http://evil.example"); status != 403 {
		t.Errorf("a page elsewhere: %d, want 403", status)
	}
	if status, _, _ := b.do("GET", "/", "", nil, "Host", "evil.example"); status != 403 {
		t.Errorf("another Host: %d, want 403", status)
	}
	if status := b.open(l.URL); status != 200 { // after the redirect
		t.Fatalf("the whole link as the code: %d", status)
	}
	status, page, _ = b.do("GET", "/", "", nil)
	if status != 200 || !strings.Contains(page, "600 kB") || !strings.Contains(page, "fi&lt;l&gt;m.mp4") || strings.Contains(page, "/send") {
		t.Errorf("the page: %d\n%s", status, page)
	}
	status, body, h := b.do("GET", "/file", "", nil, "Range", "bytes=300000-300009")
	if status != 206 || body != string(data[300000:300010]) || !strings.Contains(h.Get("Content-Security-Policy"), "sandbox") {
		t.Errorf("a range of the file: %d %v", status, h)
	}
	if status, body, _ := b.do("GET", "/qr.png", "", nil); status != 200 || !strings.HasPrefix(body, "\x89PNG") {
		t.Errorf("the QR code: %d", status)
	}
	for _, path := range []string{"/b3/" + other.ID.Hex(), "/api/v1/status", "/name/other.txt"} {
		if status, _, _ := b.do("GET", path, "", nil); status != 404 {
			t.Errorf("%s: %d, want 404", path, status)
		}
	}
	if status := b.send("a.txt", []byte("x")); status != 404 && status != 405 {
		t.Errorf("sending, which is off: %d", status)
	}
	stop()
	b.mustEnd()
}

func TestLinkReceivesUnderItsLimits(t *testing.T) {
	p := startRunning(t)
	s := p.add(t, "a.txt", []byte("a"))
	dir := t.TempDir()
	l, events, _ := startLink(t, p, links.ServeLinkRequest{What: s.ID.String(), Receive: dir, ReceiveBytes: 1000, ReceiveFiles: 2})
	b := newBrowser(t, l)
	if status := b.send("early.txt", []byte("x")); status != 401 {
		t.Errorf("sending without a token: %d, want 401", status)
	}
	b.open(l.URL)
	if status := b.send("large.bin", make([]byte, 1001)); status != 413 {
		t.Errorf("too large: %d, want 413", status)
	}
	if status := b.send(".bashrc", []byte("x")); status != 400 {
		t.Errorf("a hidden name: %d, want 400", status)
	}
	for _, name := range []string{"../../x.txt", "x.txt"} { // the path is removed, as by every browser
		if status := b.send(name, []byte("x")); status != 200 {
			t.Errorf("%s: %d, want 200", name, status)
		}
		if e := (<-events).(*api.Received); filepath.Dir(e.Path) != dir || e.Size != 1 || e.From != "127.0.0.1" {
			t.Errorf("received %+v", e)
		}
	}
	if status := b.send("third.txt", []byte("x")); status != 403 {
		t.Errorf("one file too many: %d, want 403", status)
	}
	files, err := os.ReadDir(dir)
	if err != nil || len(files) != 2 || files[0].Name() != "x (2).txt" {
		t.Errorf("the directory holds %v, %v", files, err)
	}
}

// TestLinkIsForSendingAlone checks a link that only receives files. The page sends each file on its own, asks
// before, and learns under which name the file was saved.
func TestLinkIsForSendingAlone(t *testing.T) {
	p := startRunning(t)
	dir := t.TempDir()
	l, events, _ := startLink(t, p, links.ServeLinkRequest{Receive: dir, ReceiveBytes: 1000, ReceiveFiles: 3})
	if l.Name != "" || !l.ID.IsZero() || l.Receive != dir {
		t.Errorf("serving %+v", l)
	}
	b := newBrowser(t, l)
	put := func(name string, size int, headers ...string) (int, string) {
		status, body, _ := b.do("PUT", "/send?name="+url.QueryEscape(name), "", strings.NewReader(strings.Repeat("x", size)), headers...)
		return status, strings.TrimSpace(body)
	}
	if status, _ := put("early.txt", 1, "Origin", b.base); status != 401 {
		t.Errorf("sending without a token: %d, want 401", status)
	}
	b.open(l.URL)
	if status, page, _ := b.do("GET", "/", "", nil); status != 200 || !strings.Contains(page, "Send files") || strings.Contains(page, "Download") {
		t.Errorf("the page: %d\n%s", status, page)
	}
	if status, _, _ := b.do("GET", "/file", "", nil); status != 404 {
		t.Errorf("a file that is not there: %d, want 404", status)
	}
	if status, _ := put("a.txt", 1); status != 403 {
		t.Errorf("sending from nowhere: %d, want 403", status)
	}
	asks := map[string]int{"name=a.txt&size=1000": 204, "name=a.txt&size=1001": 413, "name=.bashrc&size=1": 400, "name=a.txt&size=-1": 400, "name=a.txt": 400}
	for query, want := range asks {
		if status, body, _ := b.do("GET", "/takes?"+query, "", nil); status != want {
			t.Errorf("/takes?%s: %d %s, want %d", query, status, body, want)
		}
	}
	for _, want := range []string{"Ä b.txt", "Ä b (2).txt"} {
		if status, body := put("Ä b.txt", 700, "Origin", b.base); status != 201 || body != want {
			t.Errorf("sending: %d %q, want 201 %q", status, body, want)
		}
		if e := (<-events).(*api.Received); e.Path != filepath.Join(dir, want) || e.Size != 700 {
			t.Errorf("received %+v", e)
		}
	}
	if status, _ := put("large.txt", 1001, "Origin", b.base); status != 413 {
		t.Errorf("too large: %d, want 413", status)
	}
	put("last.txt", 1, "Origin", b.base)
	if status, body, _ := b.do("GET", "/takes?name=a.txt&size=1", "", nil); status != 403 || !strings.Contains(body, "no more files") {
		t.Errorf("one file too many: %d %s, want 403", status, body)
	}
}

func TestLinkEndsWithItsShare(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	byPath := p.add(t, "a.txt", []byte("a"))
	byID := p.add(t, "b.txt", []byte("b"))
	for what, path := range map[string]string{byPath.Path: byPath.Path, byID.ID.String(): byID.Path} {
		var b *browser
		_, err := connect(t, p.home).ServeLink(t.Context(), links.ServeLinkRequest{What: what, Address: "127.0.0.1"}, func(e api.Event) {
			if l, ok := e.(*links.ServingLink); ok {
				b = newBrowser(t, l)
				b.open(l.URL)
				must(p.lib.Remove(t.Context(), path))(t)
			}
		})
		if open := p.server.links.Lines(); err != nil || len(open) > 0 {
			t.Fatalf("after the share: %v, links %+v", err, open)
		}
		late, cancel := context.WithTimeout(t.Context(), time.Minute)
		api.Repeat(late, 5*time.Millisecond, func() error { // until the address answers again
			if answer, err := b.client.Get(b.base); err == nil {
				answer.Body.Close()
				cancel()
			}
			return nil
		})
		cancel()
		if status, page, _ := b.do("GET", "/file", "", nil); status != http.StatusGone || !strings.Contains(page, "<h1>This is no longer shared.") {
			t.Errorf("the link answers %d %s", status, page)
		}
	}
}

func TestLinkExpires(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	s := p.add(t, "a.txt", []byte("a"))
	client := connect(t, p.home)
	start := time.Now()
	end, err := client.ServeLink(t.Context(), links.ServeLinkRequest{What: s.ID.String(), Address: "127.0.0.1", Expire: 1}, func(api.Event) {})
	if err != nil || end.URL == "" || time.Since(start) < 900*time.Millisecond {
		t.Errorf("ServeLink for a second = %+v, %v after %s", end, err, time.Since(start))
	}
	for _, req := range []links.ServeLinkRequest{{What: s.ID.String(), Expire: -1}, {What: s.ID.String(), Address: "0.0.0.0"},
		{What: s.ID.String(), Address: "127.0.0.1", Receive: "relative"}, {What: "no such name", Address: "127.0.0.1"}} {
		if _, err := client.ServeLink(t.Context(), req, func(api.Event) {}); err == nil {
			t.Errorf("ServeLink(%+v) succeeds", req)
		}
	}
}

// TestDetachedLinkIsListedUntilItIsStopped checks that a detached link continues after the request that
// created it.
func TestDetachedLinkIsListedUntilItIsStopped(t *testing.T) {
	testset.Long(t, "waits for seconds")
	t.Parallel()
	p := startRunning(t)
	s := p.add(t, "a.txt", []byte("a"))
	client := connect(t, p.home)
	ask := func(method string, req any, into any) int {
		t.Helper()
		body, err := json.Marshal(req)
		if err != nil {
			t.Fatal(err)
		}
		r, err := http.NewRequestWithContext(t.Context(), method, "http://p2pshare"+links.PathServeLink, bytes.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", "application/json")
		answer, err := client.HTTP.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		if err := json.NewDecoder(answer.Body).Decode(into); err != nil && err != io.EOF {
			t.Fatal(err)
		}
		return answer.StatusCode
	}
	events, _ := follow(t, t.Context(), client)
	var now links.LinksNow
	events.next("links", &now)
	if len(now.Links) != 0 {
		t.Fatalf("links = %+v before there is one", now)
	}
	dir := t.TempDir()
	var made links.ServingLink
	ask("POST", links.ServeLinkRequest{What: s.ID.String(), Address: "127.0.0.1", Detached: true, Receive: dir}, &made)
	events.next("links", &now)
	if len(now.Links) != 1 || !reflect.DeepEqual(*now.Links[0], made) || made.ID != s.ID || made.URL == "" {
		t.Errorf("the event tells of %+v, want %+v", now.Links, made)
	}
	b := newBrowser(t, &made)
	b.open(made.URL)
	if status, body, _ := b.do("GET", "/file", "", nil); status != 200 || body != "a" {
		t.Errorf("GET /file = %d %q", status, body)
	}
	b.send("for you.txt", []byte("x"))
	for now.Links[0].Received == 0 {
		events.next("links", &now)
	}
	var listed links.ServingLink
	ask("GET", nil, &listed)
	if !reflect.DeepEqual(listed, *now.Links[0]) {
		t.Errorf("it is listed as %+v, want %+v", listed, now.Links[0])
	}
	var failed fault.Error
	if status := ask("DELETE", links.StopLinkRequest{URL: "http://127.0.0.1:1/#x"}, &failed); status != 404 || failed.Code != fault.NotFound {
		t.Errorf("stopping another: %d %+v, want 404", status, failed)
	}
	if status := ask("DELETE", links.StopLinkRequest{URL: made.URL}, new(links.LinkExpired)); status != 200 {
		t.Errorf("stopping it: %d", status)
	}
	events.next("links", &now)
	if len(now.Links) != 0 {
		t.Errorf("links = %+v after it was stopped", now.Links)
	}
	var none links.ServingLink
	ask("GET", nil, &none)
	if none.URL != "" {
		t.Errorf("it is listed as %+v after it was stopped", none)
	}
}

func TestLinksAreLimited(t *testing.T) {
	testset.Long(t, "opens 256 links")
	p := startRunning(t)
	s := p.add(t, "a.txt", []byte("a"))
	var last func() error
	for range links.LinksMax {
		_, _, last = startLink(t, p, links.ServeLinkRequest{What: s.ID.String()})
	}
	client := connect(t, p.home)
	if _, err := client.ServeLink(t.Context(), links.ServeLinkRequest{What: s.ID.String(), Address: "127.0.0.1"}, func(api.Event) {}); fault.Of(err).Code != fault.Refused {
		t.Errorf("link %d: %v, want it refused", links.LinksMax+1, err)
	}
	last()
	for len(p.server.links.Lines()) >= links.LinksMax {
		runtime.Gosched()
	}
	startLink(t, p, links.ServeLinkRequest{What: s.ID.String()})
}
