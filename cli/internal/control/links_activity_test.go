package control

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/share"
)

// awaitActivity waits until the activity list of p has exactly these rows, which are sorted.
func awaitActivity(t *testing.T, p *running, want ...string) {
	t.Helper()
	var got []string
	defer func() { t.Logf("activity: %q", got) }()
	awaitThat(t, fmt.Sprintf("the activity is %q", want), func() bool {
		got = nil
		for _, a := range must(p.lib.Activity(t.Context(), 0))(t) {
			got = append(got, fmt.Sprintf("%s %s %s %d/%d %s", a.Action, a.Outcome, a.Items[0].Name, a.Bytes, a.Size, a.Browser))
		}
		slices.Sort(got)
		return slices.Equal(got, want)
	})
}

func TestActivityListsBothDirectionsOfALink(t *testing.T) {
	p := startRunning(t)
	p.add(t, "talk.txt", []byte("0123456789"))
	client := connect(t, p.home).Client
	l := must(api.Run[*links.ServingLink](t.Context(), client, "POST", links.PathServeLink, links.ServeLinkRequest{Detached: true, Address: "127.0.0.1",
		What: "talk.txt", Receive: t.TempDir(), ReceiveBytes: 5, WebPage: "http://localhost/"}, func(api.Event) {}, nil))(t)
	b := newBrowser(t, l)
	b.open(l.URL)
	b.do("GET", "/file", "", nil, "Range", "bytes=0-3")
	awaitActivity(t, p, "upload partial talk.txt 4/10 127.0.0.1")
	b.do("GET", "/file", "", nil, "Range", "bytes=4-")
	b.send("small.txt", []byte("abc"))
	b.send("large.txt", []byte(strings.Repeat("x", 6)))
	must(api.Call[*links.LinkExpired](t.Context(), client, "DELETE", links.PathServeLink, links.StopLinkRequest{URL: l.URL}))(t)
	awaitThat(t, "the offer for the web page has ended", func() bool { return !p.lib.Offers()[0].State.Open() })
	awaitActivity(t, p, "receive done small.txt 0/3 127.0.0.1", "receive failed large.txt 0/0 127.0.0.1", "upload unconfirmed talk.txt 10/10 127.0.0.1")
}

func TestActivityListsWhatABrowserTookOfAnOffer(t *testing.T) {
	p := startRunning(t)
	paths := []string{p.add(t, "a.txt", []byte("aa")).Path, p.add(t, "b.txt", []byte("bbb")).Path}
	connect(t, p.home).Send(t.Context(), offers.SendRequest{Paths: paths, Link: true, Address: "127.0.0.1"}, func(e api.Event) {
		if o, ok := e.(*offers.Offered); ok {
			b := newBrowser(t, &links.ServingLink{URL: o.Link})
			b.open(o.Link)
			b.do("GET", "/file/1", "", nil)
			awaitThat(t, "the browser has 1 of 2", func() bool {
				takers := p.lib.Offers()[0].Takers
				return len(takers) == 1 && takers[0].Picked == share.OfferPick{Count: 1, Size: 3, Of: 2}
			})
			p.lib.EndOffer(t.Context(), o.ID)
		}
	})
	awaitActivity(t, p, "send done a.txt 0/5 127.0.0.1")
}

// The thumbnail is larger than this picture, so its bytes would count as a whole download.
func TestThumbnailDoesNotUseUpALink(t *testing.T) {
	p := startRunning(t)
	dot := p.add(t, "dot.gif", []byte("GIF89a\x01\x00\x01\x00\x80\x00\x00rgbrgb,\x00\x00\x00\x00\x01\x00\x01\x00\x00\x02\x02D\x01\x00;"))
	connect(t, p.home).Send(t.Context(), offers.SendRequest{Paths: []string{dot.Path}, Link: true, Address: "127.0.0.1"}, func(e api.Event) {
		if o, ok := e.(*offers.Offered); ok {
			b := newBrowser(t, &links.ServingLink{URL: o.Link})
			if status, _, _ := b.do("GET", "/file/0?format=thumbnail", "", nil); status != 401 {
				t.Errorf("without the token: status %d", status)
			}
			b.open(o.Link)
			if _, _, h := b.do("GET", "/file/0?format=thumbnail", "", nil, "Connection", "close"); h.Get("Content-Type") != "image/jpeg" || h.Get("X-Content-Type-Options") != "nosniff" {
				t.Errorf("the thumbnail has the headers %v", h)
			}
			awaitThat(t, "the browser has left", func() bool { return !p.server.links.IsInUse(o.ID) })
			p.lib.EndOffer(t.Context(), o.ID)
		}
	})
	awaitActivity(t, p, "send stopped dot.gif 0/35 ")
}

func TestIncompleteArchiveIsCounted(t *testing.T) {
	p := startRunning(t)
	dir := t.TempDir()
	for _, name := range []string{"a", "b", "c"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want := share.Tally{Files: 2, Of: 3}
	connect(t, p.home).Send(t.Context(), offers.SendRequest{Paths: []string{dir}, Link: true, Address: "127.0.0.1"}, func(e api.Event) {
		if o, ok := e.(*offers.Offered); ok {
			b := newBrowser(t, &links.ServingLink{URL: o.Link})
			b.open(o.Link)
			os.Remove(filepath.Join(dir, "b"))
			b.do("GET", "/file/0?format=zip", "", nil)
			awaitThat(t, "the browser has 2 of 3", func() bool {
				takers := p.lib.Offers()[0].Takers
				return len(takers) == 1 && takers[0].Tally == want
			})
			must(p.lib.OfferedItems(t.Context(), o.ID))(t)
			if _, page, _ := b.do("GET", "/", "", nil); !strings.Contains(page, "only 2 of 3 files") {
				t.Errorf("the guest's page lacks the count: %s", page)
			}
			p.lib.EndOffer(t.Context(), o.ID)
		}
	})
	if rows := must(p.lib.Activity(t.Context(), 0))(t); len(rows) != 1 || rows[0].Tally != want {
		t.Errorf("the activity is %+v, want one row with %s", rows, want)
	}
}
