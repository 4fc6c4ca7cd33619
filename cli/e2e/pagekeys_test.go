package e2e

import (
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node/testset"
)

// TestPageByKeyboard repeats TestPageInChromium with the keyboard only.
func TestPageByKeyboard(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := startBrowser(t)
	sharer, here := newPeer(t, loopback...), newPeer(t, loopback...)
	film := filepath.Join(sharer.dir, "film.mkv")
	writeRandom(t, film, 8<<20, "film")
	serving := sharer.serve(t, "daemon", "--max-up", "512K")
	link := sharer.must(t, "add", film).text("link")
	folder := filepath.Join(here.dir, "folder")
	here.serve(t, "daemon", "--folder", folder, "--peer", serving.addr(t))
	b.screen(1280, 720, false, "light")
	openPage(t, b, here)

	// Share a file with the file dialog.
	chosen := filepath.Join(here.dir, "chosen.txt")
	writeRandom(t, chosen, 1000, "chosen")
	b.must("Page.setInterceptFileChooserDialog", event{"enabled": true}, nil)
	b.tabTo("#choose-share-files")
	b.press("Enter")
	b.chooseFiles("#share-files", chosen)
	b.await("what was chosen", `document.querySelector('#shares-list h3')?.textContent === 'chosen.txt'`)

	// Cancel after the file was copied, while it is being read.
	secret := filepath.Join(here.dir, "secret.txt")
	writeRandom(t, secret, 1000, "secret")
	b.run(`{ const real = fetch; window.fetch = (url, o = {}) => o.method !== 'POST' || !url.endsWith('/shares') ? real(url, o) : new Promise((_, fail) => {
		window.reading = true
		o.signal?.addEventListener('abort', () => { window.fetch = real; fail(o.signal.reason) })
	}) }`)
	b.tabTo("#choose-share-files")
	b.press("Enter")
	b.chooseFiles("#share-files", secret)
	b.await("it to be read", `window.reading`)
	b.tabTo(`[aria-label="Cancel secret.txt"]`)
	b.press("Enter")
	b.await("the end of that", `!document.querySelector('#sharing li') && /^secret.txt is not shared/.test(document.getElementById('told').textContent)`)

	// Share a file in place.
	placed := filepath.Join(here.dir, "placed.txt")
	writeRandom(t, placed, 2000, "placed")
	b.enter("#choose-share-folder")
	b.typePath(placed)
	b.await("what was shared in place", `document.querySelectorAll('#shares-list li').length === 2`)

	// Open the dialog with its link, which must keep the focus and return it when closed.
	b.tabTo(`[aria-label="Link to placed.txt"]`)
	b.press("Enter")
	b.await("the dialog", `document.querySelector('dialog[open] img.qr')`)
	for range 6 {
		b.press("Tab")
		if b.text(`String(document.querySelector('dialog').contains(document.activeElement) || document.activeElement === document.body)`) != "true" {
			t.Fatal("the focus leaves an open dialog")
		}
	}
	b.press("Escape")
	b.await("the focus to be back", `document.activeElement.getAttribute('aria-label') === 'Link to placed.txt'`)

	// Stop sharing, with a confirmation.
	b.tabTo(`[aria-label="Stop sharing placed.txt"]`)
	b.press("Enter")
	b.await("the question", `document.querySelector('dialog[open] button[value=yes]')`)
	b.tabTo("dialog button[value=yes]")
	b.press("Enter")
	b.await("it to be gone", `document.querySelectorAll('#shares-list li').length === 1`)
	if !exists(placed) {
		t.Error("the file that is not shared any more is gone")
	}

	// Download and cancel; download again, pause and resume.
	b.section("send")
	get := func() {
		b.tabTo("#get input[name=what]")
		b.typeText(link)
		b.press("Enter")
		b.await("bytes", `document.querySelector('#down progress')?.value > 0`)
	}
	get()
	b.tabTo(`#down [aria-label^="Cancel"]`)
	b.press("Enter")
	b.confirm()
	b.await("it to be gone", `!document.querySelector('#down li')`)
	if r := here.runPlain(t, "transfers"); r.code != 0 || len(r.events) > 0 || exists(filepath.Join(folder, "film.mkv")) || exists(filepath.Join(folder, ".film.mkv.p2p-part")) {
		t.Errorf("what was cancelled goes on, or has left something: %v", r.events)
	}
	get()
	b.tabTo(`#down [aria-label^="Pause"]`)
	b.press("Enter")
	b.await("the pause", `/^Paused at/.test(document.querySelector('#down .meta').textContent)`)
	sharer.limitUploads(t, "0")
	b.tabTo(`#down [aria-label^="Resume"]`)
	b.press(" ")
	b.await("the end", `/saved as/.test(document.querySelector('#down .meta').textContent)`)
	sameFile(t, film, filepath.Join(folder, "film.mkv"))
	b.tabTo(`#down [aria-label^="Clear"]`)
	b.press("Enter")
	b.await("an empty list", `!document.querySelector('#down li')`)

	// Save a contact by its ID.
	b.section("people")
	b.enter("#people summary")
	b.tabTo("#trust input[name=who]")
	b.typeText(serving.id())
	b.press("Tab")
	b.typeText("ann")
	b.press("Enter")
	b.await("ann", `document.querySelector('#people-list h3 bdi')?.textContent === 'ann'`)
	b.checkNoProblems()
}

// tabTo presses Tab until a matching element has the focus, and checks that the focus is visible.
func (b *browser) tabTo(selector string) {
	b.t.Helper()
	b.await(selector, `document.querySelector(`+quoteJS(selector)+`)?.checkVisibility()`)
	for range 120 {
		b.press("Tab")
		var here, seen bool
		if err := b.eval(`document.activeElement.matches(`+quoteJS(selector)+`)`, &here); err != nil {
			b.t.Fatal(err)
		}
		if !here {
			continue
		}
		if err := b.eval(`getComputedStyle(document.activeElement).outlineStyle !== 'none'`, &seen); err != nil || !seen {
			b.t.Errorf("%s has the focus, and nothing shows it: %v", selector, err)
		}
		return
	}
	b.t.Fatalf("Tab does not lead to %s", selector)
}

// chooseFiles selects files in the dialog of a file input.
func (b *browser) chooseFiles(selector string, paths ...string) {
	b.t.Helper()
	// The ID of an object stays valid while the browser loads more of the page. The ID of a DOM node does
	// not.
	var input struct{ Result struct{ ObjectID string } }
	b.must("Runtime.evaluate", event{"expression": `document.querySelector(` + quoteJS(selector) + `)`}, &input)
	b.must("DOM.setFileInputFiles", event{"files": paths, "objectId": input.Result.ObjectID}, nil)
}
