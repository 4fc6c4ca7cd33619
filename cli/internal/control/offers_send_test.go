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

	"github.com/google/go-cmp/cmp"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/control/links"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// TestABrowserIsAReceiver checks that a browser counts as a receiver when it has downloaded all of an offer,
// even in parts and with other requests in between. The link must end with the offer.
func TestABrowserIsAReceiver(t *testing.T) {
	ann := startRunning(t)
	client := connect(t, ann.home)
	first := filepath.Join(ann.dir, "a <b>.txt")
	second := filepath.Join(ann.dir, "album")
	os.WriteFile(first, []byte("0123456789"), 0o644)
	os.Mkdir(second, 0o755)
	os.WriteFile(filepath.Join(second, "c.txt"), []byte("c"), 0o644)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var b *browser
	var delivered []api.Event
	_, err := client.Send(ctx, offers.SendRequest{Paths: []string{first, second}, Text: "for <you>", Link: true, Address: "127.0.0.1"}, func(e api.Event) {
		switch e := e.(type) {
		case *offers.Delivered:
			delivered = append(delivered, e)
		case *offers.Offered:
			self := jobs.ReceiveRequest{Code: e.Code, Dir: t.TempDir()}
			_, err := client.Receive(ctx, self, nil, func(api.Event) {})
			checkError(t, err, &fault.Error{Code: fault.Refused})
			words := strings.Split(e.Code, "-")
			b = newBrowser(t, &links.ServingLink{URL: e.Link})
			_, token, _ := strings.Cut(e.Link, "#")
			if status := b.open(token); status != 200 {
				t.Errorf("open: %d", status)
			}
			_, page, _ := b.do("GET", "/", "", nil)
			for _, want := range []string{"for &lt;you&gt;", "a &lt;b&gt;.txt", `href="/file/0?look"`, `href="/file/1"`} {
				if !strings.Contains(page, want) {
					t.Errorf("the page lacks %s:\n%s", want, page)
				}
			}
			// One of the words may be there by chance, such as "page" or "open".
			if !slices.ContainsFunc(words[1:], func(w string) bool { return !strings.Contains(e.Link+page, w) }) {
				t.Errorf("the page or its link have the words of the code %s", e.Code)
			}
			b.do("HEAD", "/file/0", "", nil)
			b.do("GET", "/file/0", "", nil, "Range", "bytes=4-")
			b.do("GET", "/file/1", "", nil) // only lists the directory
			if status, _, _ := b.do("GET", "/file/2", "", nil); status != 404 {
				t.Errorf("what is not offered: %d, want 404", status)
			}
			if status, data, _ := b.do("GET", "/file/1?format=zip", "", nil); status != 200 || !strings.HasPrefix(data, "PK") {
				t.Errorf("the directory: %d", status)
			}
			b.do("GET", "/file/0", "", nil, "Range", "bytes=0-5")
		}
	})
	if diff := cmp.Diff([]api.Event{&offers.Delivered{Browser: "127.0.0.1", Tally: report.Tally{Files: 2, Of: 2}}}, delivered); diff != "" || err != nil {
		t.Errorf("send: %v (-want +got):\n%s", err, diff)
	}
	if rows := listed(t, "activity", client.Activity(ctx, 0)); len(rows) != 1 || rows[0].Browser != "127.0.0.1" || rows[0].Outcome != share.OutcomeDone {
		t.Errorf("activity = %+v, want one delivery to the browser", rows)
	}
	if page := b.awaitGone("de"); !strings.Contains(page, "Sie haben es schon.") || strings.Contains(page, "/file/") {
		t.Errorf("after the end of the offer the page is:\n%s", page)
	}
	stranger := newBrowser(t, &links.ServingLink{URL: b.base + "/#x"})
	if page := stranger.awaitGone("en"); !strings.Contains(page, "This link has ended.") || strings.Contains(page, "already") {
		t.Errorf("after the end of the offer the page for others is:\n%s", page)
	}
}

func TestSenderLearnsWhoHasOnlyLooked(t *testing.T) {
	ann := startRunning(t)
	client := connect(t, ann.home)
	letter := filepath.Join(ann.dir, "letter.txt")
	os.WriteFile(letter, []byte("0123456789"), 0o644)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	client.Send(ctx, offers.SendRequest{Paths: []string{letter}, Link: true, Address: "127.0.0.1"}, func(e api.Event) {
		if e, ok := e.(*offers.Offered); ok {
			b := newBrowser(t, &links.ServingLink{URL: e.Link})
			_, token, _ := strings.Cut(e.Link, "#")
			b.open(token)
			b.do("GET", "/file/0?look", "", nil)
			awaitThat(t, "the browser in the open offer", func() bool {
				o := listed(t, "offers", client.Offers(ctx))[0]
				return o.Uses == 1 && len(o.Takers) == 1 && o.Takers[0].Browsing
			})
			cancel()
		}
	})
	awaitThat(t, "the browser in the activity list", func() bool {
		return slices.ContainsFunc(must(ann.lib.Activity(t.Context(), 0))(t), func(a share.Activity) bool {
			return a.Browser == "127.0.0.1" && a.Bytes == 10
		})
	})
}

// TestLinkOpensBeforeFilesAreHashed checks that a browser waits while the files of an offer are being hashed.
func TestLinkOpensBeforeFilesAreHashed(t *testing.T) {
	testset.Long(t, "takes much processor time")
	ann := startRunning(t)
	film, err := os.Create(filepath.Join(ann.dir, "film.mp4"))
	if err != nil {
		t.Fatal(err)
	}
	defer film.Close()
	if err := film.Truncate(1 << 39); err != nil { // takes minutes to hash, but no space
		t.Skip("this disk has no sparse files: ", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var b *browser
	const wait = "This page continues automatically."
	sent, err := connect(t, ann.home).Send(ctx, offers.SendRequest{Paths: []string{film.Name()}, Link: true, Address: "127.0.0.1"}, func(e api.Event) {
		switch e := e.(type) {
		case *offers.Opened:
			b = newBrowser(t, &links.ServingLink{URL: e.Link})
			_, token, _ := strings.Cut(e.Link, "#")
			b.open(token)
			for _, path := range []string{"/", "/file", "/all.zip"} {
				if status, page, header := b.do("GET", path, "", nil); status != 503 || !strings.Contains(page, wait) || header.Get("Refresh") == "" {
					t.Errorf("%s during the hashing: %d, want a page that reloads:\n%s", path, status, page)
				}
			}
			film.Truncate(5) // is hashed at once
		case *offers.Offered:
			if b == nil {
				t.Error("the offer was not opened before the hashing")
				cancel()
				return
			}
			page := wait
			for strings.Contains(page, wait) && ctx.Err() == nil {
				_, page, _ = b.do("GET", "/", "", nil)
			}
			if _, data, _ := b.do("GET", "/file", "", nil); data != "\x00\x00\x00\x00\x00" {
				t.Errorf("downloaded %q", data)
			}
		}
	})
	if err != nil || sent.Receivers != 1 {
		t.Errorf("send: %+v, %v", sent, err)
	}
}

// awaitGone waits until the link reports that it has ended, and returns the page. For a moment between the
// end of the offer and that page, nothing listens on the port.
func (b *browser) awaitGone(language string) (page string) {
	b.t.Helper()
	late := time.After(time.Minute)
	retry := time.NewTicker(5 * time.Millisecond)
	defer retry.Stop()
	for {
		r, err := http.NewRequest("GET", b.base+"/", nil)
		if err != nil {
			b.t.Fatal(err)
		}
		r.Header.Set("Accept", "text/html")
		r.Header.Set("Accept-Language", language)
		if resp, err := b.client.Do(r); err == nil {
			text, err := io.ReadAll(resp.Body)
			resp.Body.Close()
			if err == nil && resp.StatusCode == http.StatusGone {
				return string(text)
			}
		}
		select {
		case <-retry.C:
		case <-late:
			b.t.Fatal("the link does not tell its end")
		}
	}
}

// TestAnOfferToADeviceStandsForAWeek checks the default lifetime of an offer to a device.
func TestAnOfferToADeviceStandsForAWeek(t *testing.T) {
	ann := startRunning(t)
	bob := startRunning(t, ann).node.ID().String()
	client := connect(t, ann.home)
	for want, req := range map[time.Duration]offers.SendRequest{7 * 24 * time.Hour: {To: bob}, time.Hour: {}, time.Minute: {To: bob, Expire: 60}} {
		req.Text = "hello"
		offer, err := client.SendDetached(t.Context(), req, func(api.Event) {})
		if err != nil {
			t.Fatal(err)
		}
		if left := time.Until(offer.Expires); left > want || left < want-30*time.Second {
			t.Errorf("an offer to %q stands for %s, want %s", req.To, left, want)
		}
	}
}

// TestPageLinksCanBePasted checks that a peer that finds no other peers itself can use the links for a web page.
func TestPageLinksCanBePasted(t *testing.T) {
	ann, bob := startRunning(t), startRunning(t)
	client, his := connect(t, ann.home), connect(t, bob.home)
	const page = "https://share.example/"
	offer, err := client.SendDetached(t.Context(), offers.SendRequest{Text: "hello"}, func(api.Event) {})
	if err != nil {
		t.Fatal(err)
	}
	code, err := share.ParseCode(offer.Code)
	if err != nil {
		t.Fatal(err)
	}
	text := ""
	link := share.CodeLink{Code: code, Peers: []peer.AddrInfo{ann.node.AddrInfo()}}.OnPage(page)
	if _, err := his.Receive(t.Context(), jobs.ReceiveRequest{Code: link, Dir: bob.dir}, nil, func(e api.Event) {
		if o, ok := e.(*offers.Offered); ok {
			text = o.Text
		}
	}); err != nil || text != "hello" {
		t.Errorf("%s: %q, %v", link, text, err)
	}
	file := ann.lib.Link(ann.add(t, "talk.mp4", []byte("talk"))).OnPage(page)
	if got, err := his.Get(t.Context(), jobs.GetRequest{What: file, Dir: bob.dir}, nil, func(api.Event) {}); err != nil || got.Size != 4 {
		t.Errorf("%s: %+v, %v", file, got, err)
	}
}

// TestCodesAreNoNames checks that text that looks like a code is never searched for.
func TestCodesAreNoNames(t *testing.T) {
	client := connect(t, startRunning(t).home)
	const code = "4821 guitar river lamp"
	get := jobs.GetRequest{What: code, Dir: t.TempDir()}
	_, err := client.Get(t.Context(), get, nil, func(api.Event) {})
	checkError(t, err, &fault.Error{Code: fault.Usage})
	if !strings.Contains(fault.Of(err).Hint, jobs.PathReceive) {
		t.Errorf("the hint %q does not name %s", fault.Of(err).Hint, jobs.PathReceive)
	}
	get.Literal = true
	_, err = client.Get(t.Context(), get, nil, func(api.Event) {})
	checkError(t, err, &fault.Error{Code: fault.NotFound})
	for _, err := range client.Find(t.Context(), FindRequest{Query: strings.Fields(code)}, func(api.Event) {}) {
		checkError(t, err, &fault.Error{Code: fault.Usage})
	}
}
