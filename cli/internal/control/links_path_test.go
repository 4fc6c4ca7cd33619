package control

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/links"
)

// A file that is not shared yet is shared only for the link, until the last link to it ends. An existing
// share stays unchanged.
func TestServeLinkSharesAPathForItself(t *testing.T) {
	p := startRunning(t)
	path := filepath.Join(t.TempDir(), "film.mp4")
	if err := os.WriteFile(path, []byte("film"), 0o644); err != nil {
		t.Fatal(err)
	}
	first, _, stopFirst := startLink(t, p, links.ServeLinkRequest{What: "film.mp4", Path: path})
	second, _, stopSecond := startLink(t, p, links.ServeLinkRequest{What: path})
	shared := func() int {
		here, _ := p.lib.Lookup(path)
		for _, s := range here {
			if !p.lib.Kept(s.Scope) {
				t.Errorf("it is for %s", s.Scope.Who())
			}
		}
		return len(here)
	}
	if n := shared(); n != 1 {
		t.Errorf("%d shares while the links are served", n)
	}
	stopFirst()
	for _, l := range []*links.ServingLink{first, second} {
		if l.Name != "film.mp4" || l.Size != 4 {
			t.Errorf("the link serves %+v", l)
		}
	}
	b := newBrowser(t, second)
	b.open(second.URL)
	if status, body, _ := b.do("GET", "/file", "", nil); status != 200 || body != "film" {
		t.Errorf("the second link, when the first has ended: %d, %q", status, body)
	}
	stopSecond()
	for late := time.After(time.Minute); len(p.server.links.Lines()) > 0; {
		select {
		case <-time.After(5 * time.Millisecond):
		case <-late:
			t.Fatal("a link that has ended is still listed")
		}
	}
	if n := shared(); n != 0 {
		t.Errorf("%d shares when the links have ended", n)
	}
}
