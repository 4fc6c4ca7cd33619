package control

import (
	"archive/zip"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/share"
)

// offeredLink serves o on loopback. For each client that has downloaded everything, taken receives its
// address and the value that last has at that time.
func offeredLink(t *testing.T, p *running, o links.OfferLink) (b *browser, last *atomic.Bool, taken chan string) {
	t.Helper()
	taken = make(chan string, 8)
	last = new(atomic.Bool)
	offer := must(p.lib.Send(t.Context(), share.SendOptions{Text: "the link does not show this", Receivers: 8}))(t)
	o.Offer = offer.ID
	o.Address = "127.0.0.1"
	o.Expires = time.Now().Add(time.Hour)
	o.Taken = func(from netip.Addr) { taken <- fmt.Sprint(from, " ", last.Load()) }
	l, err := p.server.links.OpenOfferLink(o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- p.server.links.RunLink(ctx, l) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("runLink: %v", err)
		}
		if len(taken) > 0 {
			t.Errorf("it was taken again by %s", <-taken)
		}
	})
	if lines := p.server.links.Lines(); len(lines) > 0 {
		t.Errorf("the link of an offer is listed as %v", lines[0])
	}
	b = newBrowser(t, &links.ServingLink{URL: l.Url})
	if status := b.open(l.Url); status != 200 {
		t.Fatalf("opening the link: %d", status)
	}
	return b, last, taken
}

// TestOfferLinkTellsWhoHasTakenAll checks that only complete downloads count, not HEAD requests or
// interrupted ones.
func TestOfferLinkTellsWhoHasTakenAll(t *testing.T) {
	p := startRunning(t)
	film := seeded(8<<20, "film")
	empty := []byte{}
	a := p.add(t, "fi<l>m.mkv", film)
	e := p.add(t, "empty.txt", empty)
	items := []share.Meant{share.NewMeant(a.Name, a.ID, a.Kind, a.Size), share.NewMeant(e.Name, e.ID, e.Kind, e.Size)}
	b, last, taken := offeredLink(t, p, links.OfferLink{Items: items, Text: "for <you>\nboth"})

	_, page, _ := b.do("GET", "/", "", nil)
	for _, want := range []string{"for &lt;you&gt;\nboth", "fi&lt;l&gt;m.mkv", "8.4 MB", "2 files for you", `data-file="/file/1"`, `href="/all.zip"`} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %s:\n%s", want, page)
		}
	}
	for _, path := range []string{"/file/2", "/file/-1", "/file/x"} {
		if status, _, _ := b.do("GET", path, "", nil); status != 404 {
			t.Errorf("%s: %d, want 404", path, status)
		}
	}
	for _, path := range []string{"/file/0", "/file/1", "/all.zip"} {
		if status, _, _ := b.do("HEAD", path, "", nil); status != 200 {
			t.Errorf("HEAD %s: %d", path, status)
		}
	}
	b.do("GET", "/file/1", "", nil)
	if status, body, _ := b.do("GET", "/file/0", "", nil, "Range", "bytes=5000000-"); status != 206 || body != string(film[5_000_000:]) {
		t.Errorf("the end of the film: %d, %d bytes", status, len(body))
	}
	b.leaves("/file/0")
	last.Store(true)
	if status, body, _ := b.do("GET", "/file/0", "", nil, "Range", "bytes=0-4999999"); status != 206 || body != string(film[:5_000_000]) {
		t.Errorf("the rest of the film: %d, %d bytes", status, len(body))
	}
	if got := <-taken; got != "127.0.0.1 true" {
		t.Errorf("taken by %q, want it told after the last range", got)
	}
	b.do("GET", "/file/0", "", nil) // a second download is not reported
}

// TestOfferIsNotTakenByALook checks that displaying a picture does not count as a download, because the user
// may still go back and download it.
func TestOfferIsNotTakenByALook(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	a := p.add(t, "photo.jpg", []byte("photo"))
	b, _, taken := offeredLink(t, p, links.OfferLink{Items: []share.Meant{share.NewMeant(a.Name, a.ID, a.Kind, a.Size)}})
	_, page, _ := b.do("GET", "/", "", nil)
	follow := func(class string) {
		t.Helper()
		_, rest, _ := strings.Cut(page, `class="`+class+`" href="`)
		path, _, _ := strings.Cut(rest, `"`)
		if status, body, _ := b.do("GET", path, "", nil); status != 200 || body != "photo" {
			t.Errorf("%s, at %s: %d %q", class, path, status, body)
		}
	}
	follow("open picture")
	select {
	case <-taken:
		t.Fatal("the offer is taken by a look")
	case <-time.After(100 * time.Millisecond): // the connection has ended long before
	}
	follow("main")
	<-taken
}

// A guest who picks some files must be able to come back for the others.
func TestOfferIsTakenOnlyWhenAllFilesWerePicked(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	var items []share.Meant
	for _, name := range []string{"first.jpg", "second.jpg", "third.jpg"} {
		a := p.add(t, name, []byte(name))
		items = append(items, share.NewMeant(a.Name, a.ID, a.Kind, a.Size))
	}
	b, _, taken := offeredLink(t, p, links.OfferLink{Items: items})
	for _, pick := range []string{"", "x", "-1", "0.3"} {
		if status, _, _ := b.do("GET", "/all.zip?pick="+pick, "", nil); status != 400 {
			t.Errorf("pick=%s: status %d, want 400", pick, status)
		}
	}
	if _, body, _ := b.do("GET", "/all.zip?pick=0.2", "", nil); !strings.Contains(body, "third.jpg") || strings.Contains(body, "second.jpg") {
		t.Errorf("the archive has the wrong files: %q", body)
	}
	select {
	case <-taken:
		t.Fatal("the offer is taken by two of its three files")
	case <-time.After(100 * time.Millisecond): // the connection has ended long before
	}
	b.do("GET", "/all.zip?pick=1", "", nil)
	<-taken
}

// leaves requests a file, and disconnects when the response begins.
func (b *browser) leaves(path string) {
	b.t.Helper()
	c, err := net.Dial("tcp", strings.TrimPrefix(b.base, "http://"))
	if err != nil {
		b.t.Fatal(err)
	}
	defer c.Close()
	r, err := http.NewRequest("GET", b.base+path, nil)
	if err != nil {
		b.t.Fatal(err)
	}
	for _, cookie := range b.client.Jar.Cookies(r.URL) {
		r.AddCookie(cookie)
	}
	if err := r.Write(c); err != nil {
		b.t.Fatal(err)
	}
	if _, err := io.ReadFull(c, make([]byte, 1000)); err != nil {
		b.t.Fatal(err)
	}
}

func TestOfferLinkServesAllAsOneArchive(t *testing.T) {
	p := startRunning(t)
	dir := filepath.Join(p.dir, "holiday")
	if err := os.MkdirAll(filepath.Join(dir, "day 1"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "day 1", "beach.jpg"), []byte("beach"), 0o644); err != nil {
		t.Fatal(err)
	}
	d, err := p.lib.Add(t.Context(), dir, share.AddOptions{})
	if err != nil {
		t.Fatal(err)
	}
	s := p.add(t, "notes.txt", []byte("notes"))
	b, last, taken := offeredLink(t, p, links.OfferLink{Items: []share.Meant{
		share.NewMeant(d.Name, d.ID, d.Kind, d.Size), share.NewMeant(s.Name, s.ID, s.Kind, s.Size), share.NewMeant(s.Name, s.ID, s.Kind, s.Size)}})
	if status, body, _ := b.do("GET", "/file/0", "", nil); status != 200 || !strings.Contains(body, `href="/file/0?path=day+1"`) {
		t.Errorf("looking inside: %d\n%s", status, body)
	}
	last.Store(true)
	status, body, h := b.do("GET", "/all.zip", "", nil)
	archive, err := zip.NewReader(strings.NewReader(body), int64(len(body)))
	if status != 200 || err != nil {
		t.Fatalf("the archive: %d %v %v", status, h, err)
	}
	got := map[string]string{}
	for _, f := range archive.File {
		r, err := f.Open()
		if err != nil {
			t.Fatal(err)
		}
		data, err := io.ReadAll(r)
		if err != nil {
			t.Errorf("%s: %v", f.Name, err)
		}
		got[f.Name] = string(data)
	}
	if want := map[string]string{"holiday/": "", "holiday/day 1/beach.jpg": "beach", "notes.txt": "notes", "notes (2).txt": "notes"}; !maps.Equal(got, want) {
		t.Errorf("the archive has %q, want %q", slices.Collect(maps.Keys(got)), want)
	}
	if got := <-taken; got != "127.0.0.1 true" {
		t.Errorf("taken by %q, want it told after the archive", got)
	}
}

func TestOfferLinkOfATextIsTakenWhenItIsSeen(t *testing.T) {
	p := startRunning(t)
	b, _, taken := offeredLink(t, p, links.OfferLink{Text: "https://example.org/?a=1&b=2"})
	if got := <-taken; got != "127.0.0.1 false" { // open was redirected to the page, which contains the text
		t.Errorf("taken by %q", got)
	}
	_, page, _ := b.do("GET", "/", "", nil)
	if !strings.Contains(page, "https://example.org/?a=1&amp;b=2") || strings.Contains(page, "/file") || strings.Contains(page, "qr.png") {
		t.Errorf("the page of a text:\n%s", page)
	}
}

func TestOfferLinkHasNoLaterFiles(t *testing.T) {
	p := startRunning(t)
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "plan.txt"), []byte("monday"), 0o644); err != nil {
		t.Fatal(err)
	}
	o, err := p.lib.Send(t.Context(), share.SendOptions{Paths: []string{dir}})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "passport.jpg"), []byte("face"), 0o644); err != nil {
		t.Fatal(err)
	}
	items, err := p.lib.OfferedItems(t.Context(), o.ID)
	if err != nil {
		t.Fatal(err)
	}
	d := items[0]
	b, _, taken := offeredLink(t, p, links.OfferLink{Items: []share.Meant{share.NewMeant(d.Name, d.ID, d.Kind, d.Size)}})
	if status, _, _ := b.do("GET", "/file/0?path=passport.jpg", "", nil); status != 404 {
		t.Errorf("the later file has the status %d, want 404", status)
	}
	status, archive, _ := b.do("GET", "/all.zip", "", nil)
	if status != 200 || !strings.Contains(archive, "plan.txt") || strings.Contains(archive, "passport.jpg") {
		t.Fatalf("the archive has the status %d, and is %q", status, archive)
	}
	<-taken
}
