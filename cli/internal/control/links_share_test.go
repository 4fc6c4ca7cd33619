package control

import (
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

// openAsGuest makes a link, and returns a browser that has opened it.
func openAsGuest(t *testing.T, p *running, req links.ServeLinkRequest) (*links.ServingLink, *browser) {
	t.Helper()
	link, _, _ := startLink(t, p, req)
	guest := newBrowser(t, link)
	guest.open(link.URL)
	return link, guest
}

// mustNotServe does not wait, because each request must check the share.
func (b *browser) mustNotServe() {
	b.t.Helper()
	answer, err := b.client.Get(b.base + "/file")
	if err != nil { // the listener has closed
		return
	}
	answer.Body.Close()
	if answer.StatusCode != http.StatusGone {
		b.t.Errorf("the link answers with the status %d", answer.StatusCode)
	}
}

func TestLinkBelongsToItsShareBesideATwin(t *testing.T) {
	t.Parallel()
	ann, bob := startRunning(t), startRunning(t)
	flyer := ann.add(t, "flyer.pdf", []byte("the same"))
	private := filepath.Join(ann.dir, "dismissal.pdf")
	if err := os.WriteFile(private, []byte("the same"), 0o644); err != nil {
		t.Fatal(err)
	}
	must(ann.lib.Add(t.Context(), private, share.AddOptions{Scope: share.Scope{To: bob.node.ID()}}))(t)

	var guests []*browser
	for _, req := range []links.ServeLinkRequest{{Share: flyer.Path}, {What: "flyer.pdf"}, {What: flyer.ID.String()}} {
		link, guest := openAsGuest(t, ann, req)
		_, _, header := guest.do("GET", "/file", "", nil)
		if name := header.Get("Content-Disposition"); link.Share != flyer.Path || !strings.Contains(name, "flyer.pdf") {
			t.Errorf("the link of %+v belongs to %q, and saves %q", req, link.Share, name)
		}
		guests = append(guests, guest)
	}
	_, twinsGuest := openAsGuest(t, ann, links.ServeLinkRequest{Share: private})

	must(ann.lib.Remove(t.Context(), flyer.Path))(t)
	for _, guest := range guests {
		guest.mustNotServe()
	}
	if _, body, _ := twinsGuest.do("GET", "/file", "", nil); body != "the same" {
		t.Errorf("the link of the twin answers %.200q", body)
	}

	_, err := connect(t, ann.home).ServeLink(t.Context(), links.ServeLinkRequest{Share: private, Unasked: true, Address: "127.0.0.1"}, func(api.Event) {})
	if refusal, ok := errors.AsType[*fault.Error](err); !ok || refusal.Kind != links.KindRestricted {
		t.Errorf("an unasked link to a restricted share: %v", err)
	}
}

func TestLinkFollowsItsShareUntilThatIsNarrowed(t *testing.T) {
	t.Parallel()
	ann, bob := startRunning(t), startRunning(t)
	album := filepath.Join(t.TempDir(), "album")
	add := func(name string, scope share.Scope) {
		if err := errors.Join(os.MkdirAll(album, 0o755), os.WriteFile(filepath.Join(album, name), []byte(name), 0o644)); err != nil {
			t.Fatal(err)
		}
		must(ann.lib.Add(t.Context(), album, share.AddOptions{Scope: scope, DropRestrictions: true}))(t)
	}
	add("a.txt", share.Scope{Unlisted: true})
	_, ofRow := openAsGuest(t, ann, links.ServeLinkRequest{Share: album})
	_, ofName := openAsGuest(t, ann, links.ServeLinkRequest{What: "album"})
	_, ofEntry := openAsGuest(t, ann, links.ServeLinkRequest{What: "album/a.txt"})
	_, ofPath := openAsGuest(t, ann, links.ServeLinkRequest{What: album})

	add("b.txt", share.Scope{})
	for _, guest := range []*browser{ofRow, ofName} {
		if _, body, _ := guest.do("GET", "/file/0?path=b.txt", "", nil); body != "b.txt" {
			t.Errorf("the file of the wider version: %.200q", body)
		}
	}

	add("c.txt", share.Scope{To: bob.node.ID()})
	for _, guest := range []*browser{ofRow, ofName, ofEntry} {
		guest.mustNotServe()
	}
	if _, body, _ := ofPath.do("GET", "/file/0?path=a.txt", "", nil); body != "a.txt" {
		t.Errorf("the link to the path answers %.200q", body)
	}
}

func TestEndedLinkCutsItsDownloads(t *testing.T) {
	t.Parallel()
	const rate = 1 << 20
	p := startRunning(t)
	film := p.add(t, "film.mkv", make([]byte, 3*rate))
	_, guest := openAsGuest(t, p, links.ServeLinkRequest{Share: film.Path})
	p.lib.SetLimits(rate, 0)

	answer := must(guest.client.Get(guest.base + "/file"))(t)
	defer answer.Body.Close()
	must(p.lib.Remove(t.Context(), film.Path))(t)
	if n, err := io.Copy(io.Discard, answer.Body); err == nil {
		t.Errorf("the guest has got all %d bytes of a share that has ended", n)
	}
}
