package control

import (
	"archive/zip"
	"context"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/p2pshare/p2pshare/share"
)

// logIn opens a link as a browser does.
func (g *guest) logIn() {
	g.t.Helper()
	g.open(g.password)
}

func (g *guest) checkPage(path string, status int, text string) {
	g.t.Helper()
	if got, body, _ := g.do("GET", path, "", nil); got != status || !strings.Contains(body, text) {
		g.t.Errorf("%s has the status %d, want %d and %q: %s", path, got, status, text, body[max(0, len(body)-400):])
	}
}

func TestLinkObeysTheUploadLimit(t *testing.T) {
	t.Parallel()
	const rate = 1 << 20
	p := startRunning(t)
	o, _, _ := sendByLink(t, p, rate/4, "")
	p.lib.SetLimits(rate, 0)

	begun := time.Now()
	newGuest(t, o.Link, "127.0.0.1").awaitStatus("GET", "/", 200)
	if took := time.Since(begun); took < 140*time.Millisecond { // the bytes for 100 ms may go at once
		t.Errorf("the bytes for 250 ms took %v", took)
	}
}

func TestGuestWhoPicksKeepsALinkThatWorksOnce(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	o, _ := sendFolder(t, p, "one", "two")
	bob, stop := linkOffer(t, p, o, "127.0.0.2")
	bob.checkAsProgram(bob.password, programRequest{"GET", "/one", "", nil, 200, "one"})
	awaitThat(t, "the first file has arrived", func() bool { return len(p.lib.Offers()[0].Takers) == 1 })
	stop()

	cat, _ := linkOffer(t, p, o, "127.0.0.3")
	cat.checkAsProgram(cat.password,
		programRequest{"GET", "/two", "", nil, 410, "already used"},
		programRequest{"GET", "/two", "", []string{"User-Agent", "mpv"}, 410, "already used"})
	cat.logIn()
	for _, path := range []string{"/", "/all.zip", "/file/0?path=one&look", "/file/0?path=one&format=thumbnail"} {
		cat.checkPage(path, 410, "already used")
	}

	bob = newGuest(t, p.server.links.OfOffer(o.ID), "127.0.0.2")
	bob.checkAsProgram(bob.password, programRequest{"GET", "/two", "", nil, 200, "two"})
	awaitDelivery(t, p, "127.0.0.2")
}

func TestGuestPicksInsideOneOfSeveralItems(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "day"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"one", "day/three", "day/two"} {
		writeOwnName(t, dir, name)
	}
	o := must(p.lib.Send(t.Context(), share.SendOptions{Paths: []string{filepath.Join(dir, "one"), filepath.Join(dir, "day")}}))(t)
	bob, _ := linkOffer(t, p, o, "127.0.0.1")
	bob.logIn()

	bob.checkPage("/all.zip?pick=0/0", 400, "pick")
	_, body, _ := bob.do("GET", "/all.zip?pick=0.1/1", "", nil)
	var names []string
	for _, f := range must(zip.NewReader(strings.NewReader(body), int64(len(body))))(t).File {
		names = append(names, f.Name)
	}
	if want := []string{"one", "day/", "day/two"}; !slices.Equal(names, want) {
		t.Errorf("the archive has %q, want %q", names, want)
	}
	awaitThat(t, "two of three files have arrived", func() bool {
		now := p.lib.Offers()[0]
		return now.State.Open() && len(now.Takers) == 1 && now.Takers[0].Picked.Count == 2
	})
}

func TestGuestNeedsNoCodeAfterARestart(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	o, _ := sendFolder(t, p, "one")
	bob, stop := linkOffer(t, p, o, "127.0.0.1")
	bob.logIn()
	link := strings.Replace(p.server.links.OfOffer(o.ID), "127.0.0.1", "127.0.0.2", 1) // this process keeps the first address
	stop()

	later := newGuest(t, link, "127.0.0.2")
	later.client.Jar.SetCookies(must(url.Parse(later.base))(t), bob.client.Jar.Cookies(must(url.Parse(bob.base))(t)))
	var g errgroup.Group
	ctx, cancel := context.WithCancel(t.Context())
	must(p.server.links.ReopenLink(ctx, &g, o, link))(t)
	later.checkPage("/", 200, "Download all")
	cancel()
	g.Wait()
}

func TestOnlyItsGuestSeesAMessageAgain(t *testing.T) {
	t.Parallel()
	p := startRunning(t)
	o := must(p.lib.Send(t.Context(), share.SendOptions{Text: "door code 4711"}))(t)
	bob, _ := linkOffer(t, p, o, "127.0.0.2")
	cat := newGuest(t, p.server.links.OfOffer(o.ID), "127.0.0.3")
	cat.client.Jar = bob.client.Jar
	bob.logIn()
	awaitDelivery(t, p, "127.0.0.2")

	awaitThat(t, "the address answers for the ended link", func() bool {
		if p.server.links.OfOffer(o.ID) != "" {
			return false
		}
		c, err := bob.dialer.Dial("tcp", strings.TrimPrefix(bob.base, "http://"))
		return err == nil && c.Close() == nil
	})
	bob.checkPage("/", 200, "door code 4711")
	cat.checkPage("/", 410, "This link has ended")
}
