package control

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

const testWebPage = "https://share.example/"

// startForBrowsers starts a peer on loopback that web pages can reach.
func startForBrowsers(t *testing.T) *running {
	t.Helper()
	p := startPeer(t, node.Config{NoMulticast: true, Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/udp/0/quic-v1")}}, false)
	if len(p.node.BrowserAddrs()) == 0 {
		t.Fatal("web pages can't reach this peer")
	}
	return p
}

// TestOffersOpenOnAWebPage checks the link for any browser: it has all that a receiver needs, and lasts as long
// as the code.
func TestOffersOpenOnAWebPage(t *testing.T) {
	t.Parallel()
	ann, bob := startForBrowsers(t), startForBrowsers(t)
	client, his := connect(t, ann.home), connect(t, bob.home)
	var warnings []string
	send := func(req offers.SendRequest) *offers.Offered {
		t.Helper()
		req.Text = "hello"
		warnings = nil
		o, err := client.SendDetached(t.Context(), req, func(e api.Event) {
			if w, ok := e.(*api.Warning); ok {
				warnings = append(warnings, w.Message)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	if o := send(offers.SendRequest{}); o.WebLink != "" {
		t.Errorf("without a web page the link is %s", o.WebLink)
	}
	if o := send(offers.SendRequest{WebPage: testWebPage, To: bob.node.ID().String()}); o.WebLink != "" {
		t.Errorf("an offer to one device has the link %s", o.WebLink)
	}
	o := send(offers.SendRequest{WebPage: testWebPage})
	if !strings.HasPrefix(o.WebLink, testWebPage+"#"+o.Code+"/y") {
		t.Errorf("the link is %q, want the code %s and the sender in it", o.WebLink, o.Code)
	}
	if len(warnings) != 1 || !strings.Contains(warnings[0], "works only on this network") {
		t.Errorf("the warnings are %q, want one that this peer is on loopback only", warnings)
	}
	send(offers.SendRequest{WebPage: "http://nas.local/"})
	if len(warnings) > 0 {
		t.Errorf("with a page on the local network the warnings are %q", warnings)
	}
	receive := func() error {
		_, err := his.Receive(t.Context(), jobs.ReceiveRequest{Code: o.WebLink, Dir: bob.dir}, nil, func(api.Event) {})
		return err
	}
	if err := receive(); err != nil {
		t.Error(err)
	}
	checkError(t, receive(), &fault.Error{Code: fault.Refused}) // the code works once

	_, err := client.SendDetached(t.Context(), offers.SendRequest{Text: "x", WebPage: "http://share.example/"}, func(api.Event) {})
	checkError(t, err, &fault.Error{Code: fault.Usage})
}

// TestARequestOpensOnAWebPage checks the link for files that others send. Without a web page, the peer serves the
// page itself.
func TestARequestOpensOnAWebPage(t *testing.T) {
	ann := startForBrowsers(t)
	client := connect(t, ann.home)
	for page, begins := range map[string]string{testWebPage: testWebPage + "#", "": "http://127.0.0.1:"} {
		made, err := client.ReceiveDetached(t.Context(), jobs.ReceiveRequest{Dir: ann.dir, AskRequest: jobs.AskRequest{Ask: true, WebPage: page, Address: "127.0.0.1"}}, func(api.Event) {})
		if err != nil {
			t.Fatal(err)
		}
		link, err := share.ParseCodeLink(made.WebLink)
		if !strings.HasPrefix(made.WebLink, begins) || err != nil || link.Code.String() != made.Code || len(link.Peers) != 1 {
			t.Errorf("with the page %q the link is %q: %+v, %v", page, made.WebLink, link, err)
		}
		if page != "" {
			continue
		}
		if lines := ann.server.offers.Lines(ann.lib.Offers()); !slices.ContainsFunc(lines, func(l *offers.OfferLine) bool { return l.ID == made.ID && l.WebLink == made.WebLink }) {
			t.Errorf("the list of offers has not the link %s: %+v", made.WebLink, lines)
		}
		request := must(http.NewRequest("GET", made.WebLink, nil))(t)
		request.Header.Set("Accept", "text/html")
		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		if text, err := io.ReadAll(answer.Body); answer.StatusCode != 200 || !strings.Contains(string(text), "<title>p2pshare</title>") {
			t.Errorf("the page is answered with %s, %v", answer.Status, err)
		}
	}
}

func TestWebPageOfTheSettings(t *testing.T) {
	ann := startForBrowsers(t)
	ann.server.links.Cfg.WebPage = testWebPage
	client := connect(t, ann.home)
	offer, err := client.SendDetached(t.Context(), offers.SendRequest{Text: "hello"}, func(api.Event) {})
	if err != nil || offer.WebLink == "" {
		t.Errorf("send: %+v, %v, want a link", offer, err)
	}
	lines := ann.server.offers.Lines(ann.lib.Offers())
	if len(lines) != 1 || lines[0].WebLink != offer.WebLink {
		t.Errorf("the list of offers has %+v, want the link %s", lines, offer.WebLink)
	}
	path := filepath.Join(ann.dir, "talk.mp4")
	if err := os.WriteFile(path, []byte("talk"), 0o644); err != nil {
		t.Fatal(err)
	}
	added, err := client.Add(t.Context(), AddRequest{Path: path}, func(api.Event) {})
	if err != nil || !strings.HasPrefix(added.WebLink, testWebPage+"#talk.mp4/w") {
		t.Errorf("add: %+v, %v, want a link", added, err)
	}
	if w, err := share.ParseWhat(added.WebLink); err != nil || w.ID != added.ID || len(w.Peers) != 1 {
		t.Errorf("the link is read as %+v, %v", w, err)
	}
	private := AddRequest{Path: path, Scope: share.Scope{To: ann.node.ID()}}
	added, err = client.Add(t.Context(), private, func(api.Event) {})
	if err != nil || added.WebLink != "" {
		t.Errorf("add for one peer: %+v, %v, want no link", added, err)
	}
}

// TestServedLinksOpenOnAWebPage checks that only people with the link can download the file, and only until the
// link ends.
func TestServedLinksOpenOnAWebPage(t *testing.T) {
	t.Parallel()
	ann, bob := startForBrowsers(t), startForBrowsers(t)
	client, his := connect(t, ann.home), connect(t, bob.home)
	path := filepath.Join(ann.dir, "talk.mp4")
	if err := os.WriteFile(path, []byte("talk"), 0o644); err != nil {
		t.Fatal(err)
	}
	receive := func(link string) error {
		_, err := his.Receive(t.Context(), jobs.ReceiveRequest{Code: link, Dir: t.TempDir()}, nil, func(api.Event) {})
		return err
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var link string
	_, err := client.ServeLink(ctx, links.ServeLinkRequest{What: path, Address: "127.0.0.1", WebPage: testWebPage}, func(e api.Event) {
		serving, ok := e.(*links.ServingLink)
		if !ok {
			return
		}
		link = serving.WebLink
		for range 2 { // several people can use the same link
			if err := receive(link); err != nil {
				t.Errorf("%q: %v", link, err)
			}
		}
		if lines := ann.server.offers.Lines(ann.lib.Offers()); len(lines) > 0 {
			t.Errorf("the offer behind the link is listed: %+v", lines[0])
		}
		askFor(t, client, "DELETE", links.PathServeLink, links.StopLinkRequest{URL: serving.URL}, new(links.LinkExpired))
	})
	if err != nil {
		t.Error(err)
	}
	checkError(t, receive(link), &fault.Error{Code: fault.Refused})
	if shares, err := ann.lib.Lookup(path); err == nil && len(shares) > 0 {
		t.Errorf("after the end of the link %+v is shared", shares)
	}

	ann.add(t, "film.mkv", []byte("film"))
	var own links.ServingLink
	askFor(t, client, "POST", links.PathServeLink, links.ServeLinkRequest{What: "film.mkv", Address: "127.0.0.1", WebPage: testWebPage, Detached: true}, &own)
	if own.WebLink == "" {
		t.Error("a share that is named without its path has no link for the web page")
	}
	if err := receive(own.WebLink); err != nil {
		t.Error(err)
	}
	askFor(t, client, "DELETE", links.PathServeLink, links.StopLinkRequest{URL: own.URL}, new(links.LinkExpired))
	if shares, err := ann.lib.Lookup("film.mkv"); err != nil || len(shares) != 1 {
		t.Errorf("the end of the link has ended the share: %v, %v", shares, err)
	}
}

// TestLinkHasAnEncryptedDownload checks the page for browsers on the local network. It offers the encrypted
// download, and does not reveal the code, because others on the network can read it.
func TestLinkHasAnEncryptedDownload(t *testing.T) {
	ann := startForBrowsers(t)
	path := filepath.Join(ann.dir, "hello.txt") // an offer with only a text ends when the page has been shown
	os.WriteFile(path, []byte("hello"), 0o644)
	o, err := connect(t, ann.home).SendDetached(t.Context(), offers.SendRequest{Paths: []string{path}, Link: true, Address: "127.0.0.1"}, func(api.Event) {})
	if err != nil {
		t.Fatal(err)
	}
	b := newBrowser(t, &links.ServingLink{URL: o.Link})
	_, html, _ := b.do("GET", "/", "", nil)
	if _, token, _ := strings.Cut(o.Link, "#"); strings.Contains(html, token) || strings.Contains(html, `data-locked=""`) {
		t.Errorf("the page must have the encrypted code, and not the token:\n%s", html)
	}
	_, rest, _ := strings.Cut(html, `data-peers="`)
	peers, _, _ := strings.Cut(rest, `"`)
	if k, err := share.ParseCodeLink(b.base + "/page#" + o.Code + "/" + peers); err != nil || len(k.Peers) != 1 || k.Peers[0].ID != ann.node.ID() {
		t.Errorf("the page offers no encrypted download from this peer: %+v, %v\n%s", k, err, html)
	}
	if words := strings.Split(o.Code, "-"); !slices.ContainsFunc(words[1:], func(w string) bool { return !strings.Contains(html, w) }) {
		t.Errorf("the page has the words of the code %s", o.Code)
	}
	status, page, headers := b.do("GET", "/page", "", nil)
	if status != 200 || !strings.Contains(page, "Content-Security-Policy") || strings.Contains(headers.Get("Content-Security-Policy"), "default-src") {
		t.Errorf("the page for encrypted downloads: %d, %v, %d bytes", status, headers, len(page))
	}
}
