package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/page"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// webHost is the address of the web server that has the page for browsers.
const webHost = "44.0.0.20"

// hostPage serves the page for browsers from a web server with HTTPS, and returns its URL.
func hostPage(n *lab.Internet) string {
	n.T.Helper()
	dir := n.T.TempDir()
	if err := page.Write(dir); err != nil {
		n.T.Fatal(err)
	}
	return fmt.Sprintf("https://%s:%s/", webHost, lab.StartWebServerAt(n.T, n.PublicHost("web", webHost), webHost, dir).Ports["https"])
}

// sendLink sends files, and returns the link that opens the offer in a browser.
func sendLink(t testing.TB, p *lab.Peer, args ...string) (*lab.Process, string) {
	t.Helper()
	send := p.Start(t, append([]string{"send"}, args...)...)
	offered := send.Await(t, "an offer", lab.OfKind("offered"))
	if offered.Text("web_link") == "" {
		t.Fatalf("the offer has no link for browsers: %v\n%s", offered, send.Stderr)
	}
	return send, offered.Text("web_link")
}

// visit opens a link in a new page.
func visit(v lab.Browser, link string) {
	v.Open("about:blank")
	v.Await("an empty page", `location.href === 'about:blank'`)
	v.Open(link)
}

// button is a script that finds the visible button with this text.
func button(text string) string {
	return `[...document.querySelectorAll('button')].find(e => e.checkVisibility() && e.textContent === ` + lab.QuoteJS(text) + `)`
}

// click waits for a button, and clicks it.
func click(v lab.Browser, text string) {
	awaitSender(v, "the button "+text, button(text))
	v.Run(button(text) + `.click()`)
}

// receive opens the link of an offer with one file, downloads it, and compares it with the original. It returns
// how long that took.
func receive(t testing.TB, v lab.Browser, link, original string) time.Duration {
	t.Helper()
	downloads := t.TempDir()
	v.SaveTo(downloads)
	began := time.Now()
	visit(v, link)
	click(v, "Download")
	lab.AwaitSaved(t, v, original, filepath.Join(downloads, filepath.Base(original)))
	v.Await("the end", `document.querySelector('.good')`)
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
	lab.NeedNFT(t)
	const size = lab.MiB
	inet := lab.NewNetwork(t).Internet()
	flags := []string{"--no-lan", "--bootstrap", inet.StartBootstrap("--relay", "10M"), "--web-page", hostPage(inet)}
	fromDisk := filepath.Join(t.TempDir(), "p2pshare.html")
	if err := os.WriteFile(fromDisk, page.HTML(), 0o644); err != nil {
		t.Fatal(err)
	}
	sender := func(ns, name string, args ...string) (path, link, lan string) {
		p := lab.NewPeer(t, flags...)
		p.Netns = ns
		path = filepath.Join(p.Dir, name)
		lab.WriteRandom(t, path, size, name)
		offered := p.Start(t, append([]string{"send", name, "--receivers", "20"}, args...)...).Await(t, "an offer", lab.OfKind("offered"))
		return path, offered.Text("web_link"), offered.Text("link")
	}
	public, publicLink, _ := sender(inet.PublicHost("carol", "44.0.0.30"), "public.bin")
	far, farLink, _ := sender(inet.Home("ann", lab.Router{}).Host("ann"), "far.bin")
	for name, start := range lab.Browsers {
		home := inet.Home(name, lab.Router{})
		v := start(t, home.Host(name), t.TempDir())
		near, nearLink, lan := sender(home.Host(name+"-near"), "near.bin", "--link")
		t.Run(name, func(t *testing.T) {
			_, fragment, _ := strings.Cut(nearLink, "#")
			lan, _, _ = strings.Cut(lan, "#")
			for _, c := range []struct {
				way, original, link string
				router              lab.Router
				permitted, relayed  bool
			}{
				{way: "on the same network", original: near, link: lan + "page#" + fragment},
				{way: "on the same network, from a page on the internet", original: near, link: nearLink, relayed: name == "Chromium"},
				{way: "on the same network, with permission", original: near, link: nearLink, permitted: true},
				{way: "to a public address", original: public, link: publicLink},
				{way: "through a punched hole", original: far, link: "file://" + fromDisk + farLink[strings.Index(farLink, "#"):]},
				{way: "through the relay", original: far, link: farLink, router: lab.Router{Mapping: lab.Symmetric}, relayed: true},
			} {
				if b, ok := v.(*lab.Chromium); ok && c.permitted {
					b.Must("Browser.grantPermissions", lab.Event{"permissions": []string{"localNetworkAccess", "localNetwork", "loopbackNetwork"}}, nil)
				}

				replaceRouter(home, c.router)
				took := receive(t, v, c.link, c.original)
				carried := home.Counters(home.Router)["relayed"].Bytes
				t.Logf("%s: %v, %d KiB through the relay", c.way, took.Round(time.Millisecond), carried>>10)
				if (carried > size/2) != c.relayed {
					t.Errorf("%s: %d of %d bytes came through the relay", c.way, carried, size)
				}
			}
		})
	}
}

// replaceRouter changes the behavior of the home's router, and counts the bytes that arrive from the relay from
// now on.
func replaceRouter(h *lab.Home, r lab.Router) {
	h.T.Helper()
	h.RunIn(h.Router, "nft", "flush ruleset; "+r.Rules()+`
	table inet relay {
		counter relayed {}
		chain through { type filter hook forward priority -20; ip saddr 44.0.0.10 counter name relayed; }
	}`)
}
