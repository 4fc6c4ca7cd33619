package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/page"
	"github.com/p2pshare/p2pshare/node/testset"
)

// webHost is the address of the web server that has the page for browsers.
const webHost = "44.0.0.20"

// hostPage serves the page for browsers from a web server with HTTPS, and returns its URL.
func (n *internet) hostPage() string {
	n.t.Helper()
	dir := n.t.TempDir()
	if err := page.Write(dir); err != nil {
		n.t.Fatal(err)
	}
	return fmt.Sprintf("https://%s:%s/", webHost, startWebServerAt(n.t, n.public("web", webHost), webHost, dir).ports["https"])
}

// webLink sends files, and returns the link that opens the offer in a browser.
func (p *peer) webLink(t testing.TB, args ...string) (*process, string) {
	t.Helper()
	send := p.start(t, append([]string{"send"}, args...)...)
	offered := send.await(t, "an offer", ofKind("offered"))
	if offered.text("web_link") == "" {
		t.Fatalf("the offer has no link for browsers: %v\n%s", offered, send.stderr)
	}
	return send, offered.text("web_link")
}

// visit opens a link in a new page.
func visit(v visitor, link string) {
	v.open("about:blank")
	v.await("an empty page", `location.href === 'about:blank'`)
	v.open(link)
}

// button is a script that finds the visible button with this text.
func button(text string) string {
	return `[...document.querySelectorAll('button')].find(e => e.checkVisibility() && e.textContent === ` + quoteJS(text) + `)`
}

// click waits for a button, and clicks it.
func click(v visitor, text string) {
	awaitSender(v, "the button "+text, button(text))
	v.run(button(text) + `.click()`)
}

// receive opens the link of an offer with one file, downloads it, and compares it with the original. It returns
// how long that took.
func receive(t testing.TB, v visitor, link, original string) time.Duration {
	t.Helper()
	downloads := t.TempDir()
	v.saveTo(downloads)
	began := time.Now()
	visit(v, link)
	click(v, "Download")
	awaitSaved(t, v, original, filepath.Join(downloads, filepath.Base(original)))
	v.await("the end", `document.querySelector('.good')`)
	return time.Since(began)
}

// TestLinkFindsTheBestWay opens links in Chromium and Firefox at home. The file must come directly from a
// sender on the same network, from one with a public address, and through a punched hole from another home.
// The relay must carry it behind a symmetric NAT, and if Chromium denies a page on the internet access to the
// local network. The page comes from the sender, from the disk, or from a web host. How long the page waits
// before it uses a relay is tested in cli/page/src/net/connect.test.js.
func TestLinkFindsTheBestWay(t *testing.T) {
	t.Parallel()
	testset.Long(t, "browsers and network namespaces")
	needNFT(t)
	const size = mib
	inet := newLab(t).internet()
	flags := []string{"--no-lan", "--bootstrap", inet.bootstrap("--relay", "10M"), "--web-page", inet.hostPage()}
	fromDisk := filepath.Join(t.TempDir(), "p2pshare.html")
	if err := os.WriteFile(fromDisk, page.HTML(), 0o644); err != nil {
		t.Fatal(err)
	}
	sender := func(ns, name string, args ...string) (path, link, lan string) {
		p := newPeer(t, flags...)
		p.netns, path = ns, filepath.Join(p.dir, name)
		writeRandom(t, path, size, name)
		offered := p.start(t, append([]string{"send", name, "--receivers", "20"}, args...)...).await(t, "an offer", ofKind("offered"))
		return path, offered.text("web_link"), offered.text("link")
	}
	public, publicLink, _ := sender(inet.public("carol", "44.0.0.30"), "public.bin")
	far, farLink, _ := sender(inet.home("ann", router{}).host("ann"), "far.bin")
	for name, start := range visitors {
		home := inet.home(name, router{})
		v := start(t, home.host(name), t.TempDir())
		near, nearLink, lan := sender(home.host(name+"-near"), "near.bin", "--link")
		t.Run(name, func(t *testing.T) {
			_, fragment, _ := strings.Cut(nearLink, "#")
			lan, _, _ = strings.Cut(lan, "#")
			for _, c := range []struct {
				way, original, link string
				router              router
				permitted, relayed  bool
			}{
				{way: "on the same network", original: near, link: lan + "page#" + fragment},
				{way: "on the same network, from a page on the internet", original: near, link: nearLink, relayed: name == "Chromium"},
				{way: "on the same network, with permission", original: near, link: nearLink, permitted: true},
				{way: "to a public address", original: public, link: publicLink},
				{way: "through a punched hole", original: far, link: "file://" + fromDisk + farLink[strings.Index(farLink, "#"):]},
				{way: "through the relay", original: far, link: farLink, router: router{mapping: symmetric}, relayed: true},
			} {
				if b, ok := v.(*browser); ok && c.permitted {
					b.must("Browser.grantPermissions", event{"permissions": []string{"localNetworkAccess", "localNetwork", "loopbackNetwork"}}, nil)
				}
				for try := 1; ; try++ { // on a busy machine, hole punching may fail because of bad timing
					home.replaceRouter(c.router)
					took := receive(t, v, c.link, c.original)
					carried := home.counters(home.router)["relayed"].Bytes
					t.Logf("%s: %v, %d KiB through the relay", c.way, took.Round(time.Millisecond), carried>>10)
					if (carried > size/2) == c.relayed {
						break
					}
					if try == 3 {
						t.Errorf("%s: %d of %d bytes came through the relay", c.way, carried, size)
						break
					}
				}
			}
		})
	}
}

// replaceRouter changes the behavior of the home's router, and counts the bytes that arrive from the relay from
// now on.
func (h *home) replaceRouter(r router) {
	h.t.Helper()
	h.in(h.router, "nft", "flush ruleset; "+r.rules()+`
	table inet relay {
		counter relayed {}
		chain through { type filter hook forward priority -20; ip saddr 44.0.0.10 counter name relayed; }
	}`)
}
