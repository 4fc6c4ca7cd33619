package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/testset"
)

// newTab opens an address in a new tab, and returns the tab for in.
func (b *browser) newTab(address string) string {
	b.t.Helper()
	return b.newTarget(address, false)
}

// newWindow is like newTab, but opens a window, so that the page is visible at the same time as the others.
func (b *browser) newWindow(address string) string {
	b.t.Helper()
	return b.newTarget(address, true)
}

func (b *browser) newTarget(address string, window bool) string {
	b.t.Helper()
	b.mu.Lock()
	b.opened = append(b.opened, originOf(address))
	b.mu.Unlock()
	var target struct{ TargetID string }
	b.must("Target.createTarget", event{"url": address, "newWindow": window}, &target)
	return target.TargetID
}

// TestSendOnThePage sends files between two web interfaces, and to a phone without p2pshare by QR code.
func TestSendOnThePage(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	ns := newLab(t).lan(1)[0]
	b := startBrowserIn(t, ns)
	ann, bob := lanPeer(t, ns), lanPeer(t, ns)
	folder := filepath.Join(bob.dir, "p2pshare")
	ann.serve(t, "daemon", "--alias", "Ann's laptop", "--folder", filepath.Join(ann.dir, "p2pshare"))
	serving := bob.serve(t, "daemon", "--alias", "Bob's laptop", "--folder", folder)
	b.screen(1280, 720, false, "light")
	origin := openPage(t, b, ann)
	hers := `document.querySelector('#offers > li:first-child')`
	twin, his := b.newTab(origin+"/#send"), b.newTab(bob.runPlain(t, "ui", "--no-browser").events[0].text("url"))

	// Send with a code, which the receiver types with typical differences.
	photo, tree := filepath.Join(ann.dir, "photo.jpg"), filepath.Join(ann.dir, "holiday")
	writeRandom(t, photo, 300*kib, "photo")
	writeRandom(t, filepath.Join(ann.dir, "p2pshare", "photo.jpg"), kib, "another") // the file must be sent under its own name anyway
	writeRandom(t, filepath.Join(tree, "day 1", "beach.jpg"), 100*kib, "beach")
	b.run(`location.hash = 'send'`)
	b.dropFiles(photo, tree)
	b.await("what was dropped", `document.querySelectorAll('#chosen li').length === 2`)
	b.run(`document.getElementById('send-text').value = 'See you <b>there</b>'; document.getElementById('send-code').click()`)
	b.await("the code", `/^\d{4}(-[a-z]+){3}$/.test(`+hers+`?.querySelector('.code')?.textContent)`)
	b.await("where it works", hers+`.querySelector('.give [role=status]').textContent`)
	b.shot("send")
	code := strings.ToUpper(strings.ReplaceAll(b.text(hers+`.querySelector('.code').textContent`), "-", " "))
	b.run(hers + `.querySelector('.give .plain').click()`)
	b.await("the picture", hers+`.querySelector('img.qr')?.naturalWidth > 0`)
	b.in(his, func() {
		b.await("his page", `document.querySelector('#line.on')`)
		b.receive(code)
		b.await("the end", `/saved in/.test(document.querySelector('#down .meta')?.textContent)`)
		b.await("the text", `document.querySelector('#inbox .text-box')?.textContent === 'See you <b>there</b>'`)
		b.run(`document.querySelector('#inbox-list button[aria-label^="Dismiss"]').click()`)
		b.await("no notice", `document.getElementById('inbox-list').hidden`)
	})
	sameFile(t, photo, filepath.Join(folder, "photo.jpg"))
	sameFile(t, filepath.Join(tree, "day 1", "beach.jpg"), filepath.Join(folder, "holiday", "day 1", "beach.jpg"))
	delivered := `/^Delivered to Bob's laptop$/.test(` + hers + `?.querySelector('[role=status]').textContent)`
	b.await("the delivery", delivered)
	b.in(twin, func() { // a tab that has loaded only after the delivery lists it under Earlier
		b.await("the delivery in another tab", `document.querySelector(':is(#offers, #offers-earlier) > li [role=status]')?.textContent === "Delivered to Bob's laptop"`)
	})

	// Send to a device, which accepts it.
	notes := filepath.Join(ann.dir, "notes.txt")
	writeRandom(t, notes, 2000, "notes")
	b.await("his device", `document.querySelector('#devices button')`)
	b.must("Page.bringToFront", nil, nil)
	b.run(`document.getElementById('choose-send-folder').click()`)
	b.typePath(notes)
	b.await("what was chosen", `document.querySelector('#chosen li')`)
	b.run(`document.querySelector('#devices button').click()`)
	b.in(his, func() {
		b.await("the offer", `/^Ann's laptop sends you notes.txt$/.test(document.querySelector('#inbox-list p')?.textContent)`)
		b.run(`document.querySelector('#inbox-list button.main').click()`)
		b.await("no notice", `document.getElementById('inbox-list').hidden`)
	})
	b.await("the delivery", `/notes.txt/.test(`+hers+`.textContent) && /^Delivered/.test(`+hers+`.querySelector('[role=status]').textContent)`)
	sameFile(t, notes, filepath.Join(folder, "notes.txt"))

	// The code in a link for files must also work in p2pshare.
	b.in(his, func() {
		b.run(`document.getElementById('ask').click()`)
		b.await("the link and its picture", `/^http:..10\.77\.0\.1:.*#/.test(document.querySelector('#asked input')?.value) && document.querySelector('#asked img.qr').naturalWidth > 0`)
		_, link, _ := strings.Cut(b.text(`document.querySelector('#asked input').value`), "#")
		code, _, _ := strings.Cut(link, "/")
		writeRandom(t, filepath.Join(ann.dir, "asked.jpg"), 300*kib, "asked")
		ann.run(t, "send", "asked.jpg", "--to", code)
		b.await("the file", `/saved as .*asked.jpg/.test(document.querySelector('#down .meta')?.textContent) && !document.querySelector('#asked li')`)
		sameFile(t, filepath.Join(ann.dir, "asked.jpg"), filepath.Join(folder, "asked.jpg"))
		b.run(`document.getElementById('ask').click()`)
		b.await("another link", `document.querySelector('#asked button[aria-label^="Cancel the link"]')`)
		b.run(`document.querySelector('#asked button[aria-label^="Cancel the link"]').click()`)
		b.await("its end", `!document.querySelector('#asked li')`)
	})

	// Decline an offer of a stranger whose name and message contain HTML.
	eve := lanPeer(t, ns, "--alias", "م <b>"+strings.Repeat("W", 55))
	writeRandom(t, filepath.Join(eve.dir, hostileName), 100, "odd")
	send, _ := eve.sender(t, hostileName, "--text", hostileNote+strings.Repeat("long", 3000), "--to", serving.id())
	b.in(his, func() {
		b.await("the offer", `document.querySelector('#inbox-list li')`)
		b.shot("offer")
		if got := b.text(`document.querySelector('#inbox-list p bdi').textContent`); got != hostileName {
			t.Errorf("the name is shown as %q", got)
		}
		b.run(`document.querySelector('#inbox-list button[aria-label^="Decline"]').click()`)
	})
	if code, events := send.awaitEvents(t); code != 9 || !slices.ContainsFunc(events, ofKind("declined")) {
		t.Errorf("what was declined ends with %d, %v", code, kindsOf(events))
	}

	// Send to a phone that scans the QR code.
	ticket := filepath.Join(ann.dir, "ticket.bin")
	writeRandom(t, ticket, 3<<20, "ticket")
	b.dropFiles(ticket)
	b.await("what was dropped", `document.querySelectorAll('#chosen li').length === 1`)
	b.run(`document.querySelector('#send-terms [name=receivers]').value = 3; document.getElementById('send-link').click()`)
	b.await("the picture", `/ticket/.test(`+hers+`?.textContent) && `+hers+`.querySelector('img.qr')?.naturalWidth > 0`)
	link := b.text(`new URL(` + hers + `.querySelector('img.qr').src).searchParams.get('text')`)
	downloads := t.TempDir()
	b.must("Browser.setDownloadBehavior", event{"behavior": "allow", "downloadPath": downloads, "eventsEnabled": true}, nil)
	b.in(b.newTab(link), func() {
		b.await("the phone's page", `document.querySelector('a.main')`)
		b.shot("phone")
		b.run(`document.querySelector('a.main').click()`)
	})
	b.awaitSaved()
	sameFile(t, ticket, filepath.Join(downloads, "ticket.bin"))
	b.await("the delivery", `/^Delivered to a browser at 10\.77\.0\.1 · Waiting for 2 people$/.test(`+hers+`.querySelector('[role=status]').textContent)`)

	// The dialog with a share's link must begin with the QR code for phones.
	ann.must(t, "add", photo)
	b.run(`location.hash = 'shares'`)
	b.await("the share", `document.querySelector('[aria-label="Link to photo.jpg"]')`)
	b.run(`document.querySelector('[aria-label="Link to photo.jpg"]').click()`)
	b.await("its picture", `document.querySelector('dialog[open] img')?.naturalWidth > 0 &&
		/^http:..10\.77\.0\.1:/.test(new URL(document.querySelector('dialog img').src).searchParams.get('text'))`)
	b.shot("link")
	b.checkNoProblems()
}
