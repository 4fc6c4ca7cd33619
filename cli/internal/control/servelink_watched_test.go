package control

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/share"
)

func TestLinkFollowsAWatchedFolder(t *testing.T) {
	t.Parallel()
	ann := startForBrowsers(t)
	album := t.TempDir()
	addFile := func(name string) {
		if err := os.WriteFile(filepath.Join(album, name), []byte(name), 0o644); err != nil {
			t.Fatal(err)
		}
		must(connect(t, ann.home).Add(t.Context(), AddRequest{Path: album, Watch: true}, func(api.Event) {}))(t)
	}
	addFile("b.txt")
	link, _, stop := startLink(t, ann, links.ServeLinkRequest{What: album})
	defer stop()
	guest := newBrowser(t, link)
	_, code, _ := strings.Cut(link.URL, "#")
	guest.open(code)

	addFile("a.txt")
	if status, body, _ := guest.do("GET", "/file/0?path=a.txt", "", nil); body != "a.txt" {
		t.Errorf("the new file: %d, %.200s", status, body)
	}
	// On the earlier page, position 0 was b.txt.
	if status, _, _ := guest.do("GET", "/file/0?format=zip&pick=0&version="+link.ID.Hex()[:16], "", nil); status != http.StatusNotFound {
		t.Errorf("a pick from the earlier version has the status %d", status)
	}
}

func TestLinkLacksWhatArrivesForSomebodyElse(t *testing.T) {
	t.Parallel()
	ann := startForBrowsers(t)
	bob := startForBrowsers(t)
	album := t.TempDir()
	addFile := func(name string) {
		if err := os.WriteFile(filepath.Join(album, name), []byte(name), 0o644); err != nil {
			t.Fatal(err)
		}
		must(ann.lib.Add(t.Context(), album, share.AddOptions{Watch: true, Scope: share.Scope{To: bob.node.ID()}}))(t)
	}
	addFile("first.txt")
	link, _, stop := startLink(t, ann, links.ServeLinkRequest{What: album})
	defer stop()
	guest := newBrowser(t, link)
	guest.open(link.URL)
	addFile("later.txt")
	for name, want := range map[string]int{"first.txt": http.StatusOK, "later.txt": http.StatusNotFound} {
		if status, _, _ := guest.do("GET", "/file/0?path="+name, "", nil); status != want {
			t.Errorf("%s has the status %d, want %d", name, status, want)
		}
	}
}
