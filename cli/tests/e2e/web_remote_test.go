package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// A user logs in to the web interface of a NAS from a laptop, with the token. The page must show files that a
// phone sends, and lose nothing while the NAS is off.
func TestPageFromAnotherMachine(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	hosts := lab.NewNetwork(t).LAN(2)
	nas := lab.NewLANPeer(t, hosts[0])
	b := lab.StartChromiumIn(t, hosts[1])
	folder := filepath.Join(nas.Dir, "p2pshare")
	daemon := nas.Serve(t, "daemon", "--api", "0.0.0.0:4711", "--folder", folder, "--alias", "diskstation")
	if address := nas.RunPlain(t, "ui", "--no-browser").Events[0].Text("network_url"); !strings.HasPrefix(address, "http://10.77.0.1:4711/#") {
		t.Errorf("ui names %q for other machines", address)
	}
	token, err := os.ReadFile(filepath.Join(nas.Home, "api.token"))
	if err != nil {
		t.Fatal(err)
	}
	setScreen(b, 1280, 720, false, "light")
	// The form must work as soon as it appears, even if the rest of the page is still on its way.
	enter := func(token string) string {
		return `document.querySelector('[name=token]').value = ` + lab.QuoteJS(token) + `; document.getElementById('login').requestSubmit()`
	}
	var early struct{ Identifier string }
	b.Must("Page.addScriptToEvaluateOnNewDocument", lab.Event{"source": `new MutationObserver((_, observer) => {
		if (!document.querySelector('#login button')) return
		observer.disconnect()
		` + enter("wrong") + `
	}).observe(document, { childList: true, subtree: true })`}, &early)
	b.Open("http://10.77.0.1:4711/")
	b.Await("the refusal", `/^This is not the right token/.test(document.getElementById('what').textContent)`)
	b.Must("Page.removeScriptToEvaluateOnNewDocument", lab.Event{"identifier": early.Identifier}, nil)
	if name := b.Text(`document.querySelector('h1 bdi').textContent`); name != "diskstation" {
		t.Errorf("the login page names %s", name)
	}
	b.Run(enter(string(token)))
	b.Await("the page", `document.querySelector('#line.on')`)

	// The address that ui prints must also work in a tab that shows the login page.
	// A script that leaves its page returns no result, so don't wait for it.
	b.Run(`setTimeout(() => document.getElementById('logout').click())`)
	b.Await("the login page again", `document.getElementById('login')`)
	b.Open(nas.RunPlain(t, "ui", "--no-browser").Events[0].Text("network_url"))
	b.Await("the page by its address", `document.querySelector('#line.on')`)

	saveFolder(b, nas)

	// The name of a file from a phone must appear in the dialog, and remain in the list of transfers.
	b.Run(`import('/ui/api.js').then(({ post }) => post('serve-link', { receive: ` + lab.QuoteJS(folder) + `, detached: true }))`)
	b.Await("the open link", `document.querySelector('#links-list button')`)
	b.Run(`document.querySelector('#links-list button').click()`)
	b.Await("the link", `document.querySelector('dialog[open] .arriving .none')`)
	link := b.Text(`document.querySelector('dialog [aria-label="Link for a browser"]').value`)
	photo := filepath.Join(nas.Dir, "photo.jpg")
	lab.WriteRandom(t, photo, 1000, "photo")
	b.InTab(b.NewTab(link), func() {
		b.Await("the phone's page", `document.querySelector('#send input')`)
		b.ChooseFiles("#send input", photo)
		b.Run(`document.querySelector('#send button').click()`)
		b.Await("the end", `/arrived/.test(document.getElementById('sent').textContent)`)
	})
	b.Await("its name", `document.querySelector('dialog[open] .arriving bdi')?.textContent === 'photo.jpg' &&
		document.querySelector('.arriving bdi')?.textContent === 'photo.jpg'`)
	b.Await("the way to open it", `document.querySelector('dialog .arriving [aria-label="Open photo.jpg in a new tab"]')?.checkVisibility()`)
	if status := b.Text(`fetch(document.querySelector('dialog .arriving a').href).then(answer => answer.status + ' ' + answer.headers.get('Content-Type'))`); status != "200 image/jpeg" {
		t.Errorf("the photo opens as %s", status)
	}
	if r := nas.RunPlain(t, "ls"); len(r.Events) > 0 {
		t.Errorf("what a phone has sent is shared: %v", r.Events)
	}
	b.Run(`document.getElementById('dialog').close()`)

	daemon.End(t, syscall.SIGTERM)
	b.Run(`location.hash = 'shares'`)
	b.Await("the reason", `document.getElementById('stopped').checkVisibility() && /has stopped on diskstation. Your files are safe/.test(document.getElementById('stopped').textContent)`)
	if n := b.Text(`String([...document.querySelectorAll('.none')].filter(e => e.checkVisibility()).length)`); n != "0" {
		t.Error("the page says that there is nothing, and does not know")
	}
	nas.Serve(t, "daemon", "--api", "0.0.0.0:4711", "--folder", filepath.Join(nas.Dir, "another"))
	b.Await("the page to go on", `document.querySelector('#line.on') && document.getElementById('stopped').hidden && !document.getElementById('alarm').textContent`)
	b.Await("the new folder", `document.querySelector('#shares .own-folder').textContent.endsWith('another')`)
}

// saveFolder downloads a folder from the NAS to the machine with the browser. Each of these requests needs a pass.
func saveFolder(b *lab.Chromium, nas *lab.Peer) {
	b.T.Helper()
	photos := filepath.Join(nas.Dir, "photos")
	if err := os.Mkdir(photos, 0o755); err != nil {
		b.T.Fatal(err)
	}
	lab.WriteRandom(b.T, filepath.Join(photos, "photo.jpg"), 1000, "photo")
	downloads := b.T.TempDir()
	b.Must("Browser.setDownloadBehavior", lab.Event{"behavior": "allow", "downloadPath": downloads, "eventsEnabled": true}, nil)
	b.Run(`location.hash = 'shares'`)
	b.Await("the way to the folders of the NAS", `document.getElementById('choose-share-there').checkVisibility() && !document.querySelector('.desktop')`)
	b.Run(`document.getElementById('choose-share-there').click()`)
	typePath(b, photos)
	b.Await("the folder", `document.querySelector('#shares-list [aria-label="Open: photos"]')`)
	b.InTab(b.NewTab(b.Text(`document.querySelector('#shares-list [aria-label="Open: photos"]').href`)), func() {
		b.Await("what is in it", `document.querySelector('.folder li')`)
		b.Run(`document.querySelector('.fv-download').click()`)
		b.AwaitSaved()
	})
	if _, err := os.Stat(filepath.Join(downloads, "photos.zip")); err != nil {
		b.T.Error(err)
	}
	nas.Must(b.T, "rm", photos)
	b.Await("no link to what is no longer shared", `!document.querySelector('#just-shared *')`)
}
