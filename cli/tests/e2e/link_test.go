package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/page"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// The page that opens links must be readable in each language, in light and dark colours, and on small
// and large screens.
func TestLinkPageIsReadable(t *testing.T) {
	t.Parallel()
	testset.Long(t, "a browser and network namespaces")
	hosts := lab.NewNetwork(t).LAN(2)
	ann := lab.NewPeer(t, "--web-page", "https://share.example/")
	ann.Netns = hosts[0]
	photo := filepath.Join(ann.Dir, "a photo with a long name from the holidays in the mountains.jpg")
	lab.WriteRandom(t, photo, 3*lab.MiB, "photo")
	lab.WriteRandom(t, filepath.Join(ann.Dir, "photos", "1.jpg"), 10*lab.KiB, "1")
	link := func(args ...string) string {
		offered := ann.Start(t, args...).Await(t, "a code", lab.OfKind("offered"))
		_, link, found := strings.Cut(offered.Text("web_link"), "#")
		if !found {
			t.Fatalf("%s has no link for browsers: %v", args[0], offered)
		}
		return link
	}
	offer := link("send", photo, "photos", "--text", "see https://share.example")
	file := filepath.Join(t.TempDir(), "index.html")
	if err := os.WriteFile(file, page.HTML(), 0o644); err != nil {
		t.Fatal(err)
	}

	b := lab.StartChromiumIn(t, hosts[1])
	b.SaveTo(t.TempDir())
	for _, v := range []struct{ name, language, link, shown, press string }{
		{"start", "en", "", "Open a link", ""},
		{"bad", "fr", "no-link", "Ce lien est incomplet", ""},
		{"offer", "de", offer, "Alle herunterladen", ""},
		{"give", "es", link("receive", "--link"), "Elegir archivos", ""},
		{"saved", "en", offer, "Download all", "Download all"},
	} {
		b.Must("Emulation.setUserAgentOverride", lab.Event{"userAgent": b.Text(`navigator.userAgent`), "acceptLanguage": v.language}, nil)
		b.Open("about:blank")
		b.Await("an empty page", `location.href === 'about:blank'`)
		b.Open("file://" + file + "#" + v.link)
		awaitSender(b, v.shown, `document.body.innerText.includes(`+lab.QuoteJS(v.shown)+`)`)
		if v.press != "" {
			b.Run(`[...document.querySelectorAll('button')].find(e => e.textContent === ` + lab.QuoteJS(v.press) + `).click()`)
			b.Await("the end", `document.querySelector('.good')`)
		}
		if v.name == "give" {
			b.ChooseFiles("[type=file]", photo)
			b.Await("the chosen file", `document.body.innerText.includes('3,1 MB')`)
		}
		checkAllLooks(b, "link-"+v.name)
	}
	b.CheckNoProblems()
}

// A phone remembers a computer whose link it has opened once. Later the phone's share menu sends files there.
// The test sends the same form as the menu of Android.
func TestPhoneSharesFilesWithAPairedComputer(t *testing.T) {
	t.Parallel()
	testset.Long(t, "a browser and network namespaces")
	hosts := lab.NewNetwork(t).LAN(2)
	ann := lab.NewPeer(t, "--web-page", "https://share.example/")
	ann.Netns = hosts[0]
	_, link, _ := strings.Cut(ann.Start(t, "receive", "--link").Await(t, "a code", lab.OfKind("offered")).Text("web_link"), "#")

	site := t.TempDir()
	photo := filepath.Join(t.TempDir(), "größe.jpg")
	lab.WriteRandom(t, photo, 3*lab.MiB, "photo")
	if err := page.Write(site); err != nil {
		t.Fatal(err)
	}
	menu := `<!doctype html><form method=post action=./ enctype=multipart/form-data accept-charset=utf-8><input type=file name=files></form>`
	if err := os.WriteFile(filepath.Join(site, "menu.html"), []byte(menu), 0o644); err != nil {
		t.Fatal(err)
	}
	web := lab.StartWebServer(t, hosts[1], site)
	home := "http://127.0.0.1:" + web.Ports["http"] + "/" // browsers trust this address like one with HTTPS

	b := lab.StartChromiumIn(t, hosts[1])
	press := func(name string) {
		t.Helper()
		find := `[...document.querySelectorAll('button')].find(e => e.checkVisibility() && e.textContent === ` + lab.QuoteJS(name) + `)`
		b.Await(name, find)
		b.Run(find + `.click()`)
	}
	b.Open(home + "#" + link)
	press("Remember this computer")
	computer := b.Text(`document.querySelector('h1 bdi').textContent`)
	b.Await("the service worker", `navigator.serviceWorker.controller`) // it can't claim a page that is still on its way
	b.Open(home + "menu.html")
	b.Await("the menu", `document.forms.length && navigator.serviceWorker.controller`)
	b.ChooseFiles("input", photo)
	b.Run(`document.forms[0].submit()`)
	press(computer)
	b.Await("the end", `document.querySelector('.good')`)
	lab.CheckSame(t, photo, filepath.Join(ann.Dir, "größe.jpg"))
}

// awaitSender waits for a part of the page that it shows after the sender has answered. On a busy machine the page may
// give up before. It then connects again up to three times.
func awaitSender(v lab.Tab, what, condition string) {
	const again = `document.querySelector('main > h1 + [role=alert] + button')`
	for range 3 {
		v.Await(what, `(`+condition+`) || `+again)
		if v.Text(`String(!!(`+condition+`))`) == "true" {
			return
		}
		v.Run(again + `?.click()`)
	}
	v.Await(what, condition)
}
