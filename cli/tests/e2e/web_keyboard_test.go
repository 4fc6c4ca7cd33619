package e2e

import (
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestPageByKeyboard repeats TestPageInChromium with the keyboard only.
func TestPageByKeyboard(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	sharer, here := lab.NewPeer(t, lab.Loopback...), lab.NewPeer(t, lab.Loopback...)
	film := filepath.Join(sharer.Dir, "film.mkv")
	lab.WriteRandom(t, film, 32<<20, "film")
	serving := sharer.Serve(t, "daemon", "--max-up", "256K") // the film must outlast many keys, also on a busy machine
	link := sharer.Must(t, "add", film).Text("link")
	folder := filepath.Join(here.Dir, "folder")
	here.Serve(t, "daemon", "--folder", folder, "--peer", serving.Addr(t))
	setScreen(b, 1280, 720, false, "light")
	openWeb(t, b, here)

	// Share a file with the file dialog.
	chosen := filepath.Join(here.Dir, "chosen.txt")
	lab.WriteRandom(t, chosen, 1000, "chosen")
	b.Must("Page.setInterceptFileChooserDialog", lab.Event{"enabled": true}, nil)
	b.TabTo("#choose-share-files")
	b.Press("Enter")
	b.ChooseFiles("#share-files", chosen)
	b.Await("what was chosen", `document.querySelector('#shares-list h3')?.textContent === 'chosen.txt'`)

	// Cancel after the file was copied, while it is being read.
	secret := filepath.Join(here.Dir, "secret.txt")
	lab.WriteRandom(t, secret, 1000, "secret")
	b.Run(`{ const real = fetch; window.fetch = (url, o = {}) => o.method !== 'POST' || !url.endsWith('/shares') ? real(url, o) : new Promise((_, fail) => {
		window.reading = true
		o.signal?.addEventListener('abort', () => { window.fetch = real; fail(o.signal.reason) })
	}) }`)
	b.TabTo("#choose-share-files")
	b.Press("Enter")
	b.ChooseFiles("#share-files", secret)
	b.Await("it to be read", `window.reading`)
	b.TabTo(`[aria-label="Cancel secret.txt"]`)
	awaitEnd := b.Watch("the end of that", `!document.querySelector('#sharing li') && /^secret.txt is not shared/.test(document.getElementById('told').textContent)`)
	b.Press("Enter")
	awaitEnd()

	// Share a file in place.
	placed := filepath.Join(here.Dir, "placed.txt")
	lab.WriteRandom(t, placed, 2000, "placed")
	b.Enter("#choose-share-folder")
	typePath(b, placed)
	b.Await("what was shared in place", `document.querySelectorAll('#shares-list li').length === 2`)

	// Open the dialog with its link, which must keep the focus and return it when closed.
	b.TabTo(`[aria-label="Link to placed.txt"]`)
	b.Press("Enter")
	b.Await("the dialog", `document.querySelector('dialog[open] img.qr')`)
	for range 6 {
		b.Press("Tab")
		if b.Text(`String(document.querySelector('dialog').contains(document.activeElement) || document.activeElement === document.body)`) != "true" {
			t.Fatal("the focus leaves an open dialog")
		}
	}
	b.Press("Escape")
	b.Await("the focus to be back", `document.activeElement.getAttribute('aria-label') === 'Link to placed.txt'`)

	// Stop sharing, with a confirmation.
	b.TabTo(`[aria-label="Stop sharing placed.txt"]`)
	b.Press("Enter")
	b.Await("the question", `document.querySelector('dialog[open] button[value=yes]')`)
	b.TabTo("dialog button[value=yes]")
	b.Press("Enter")
	b.Await("it to be gone", `document.querySelectorAll('#shares-list li').length === 1`)
	if !lab.Exists(placed) {
		t.Error("the file that is not shared any more is gone")
	}

	// Download and cancel; download again, pause and resume.
	openPlace(b, "send")
	get := func() {
		b.TabTo("#get input[name=what]")
		b.TypeText(link)
		b.Press("Enter")
		b.Await("bytes", `document.querySelector('#down progress')?.value > 0`)
	}
	get()
	b.TabTo(`#down [aria-label^="Cancel"]`)
	b.Press("Enter")
	confirmDialog(b)
	b.Await("it to be gone", `!document.querySelector('#down li')`)
	if r := here.RunPlain(t, "transfers"); r.Code != 0 || len(r.Events) > 0 || lab.Exists(filepath.Join(folder, "film.mkv")) || lab.Exists(filepath.Join(folder, ".film.mkv.p2p-part")) {
		t.Errorf("what was cancelled goes on, or has left something: %v", r.Events)
	}
	get()
	b.TabTo(`#down [aria-label^="Pause"]`)
	b.Press("Enter")
	b.Await("the pause", `/^Paused at/.test(document.querySelector('#down .meta').textContent)`)
	sharer.LimitUploads(t, "0")
	b.TabTo(`#down [aria-label^="Resume"]`)
	b.Press(" ")
	b.Await("the end", `/Received/.test(document.querySelector('.past')?.textContent) && !document.querySelector('#down li')`)
	lab.CheckSameFile(t, film, filepath.Join(folder, "film.mkv"))
	b.Enter(`.past .dots`)
	b.Enter(`.past [aria-label^="Remove"]`)
	b.Await("an empty list", `!document.querySelector('#down li, .past .good')`)

	// Save a contact by its ID.
	openPlace(b, "people")
	b.Enter("#people summary")
	b.TabTo("#trust input[name=who]")
	b.TypeText(serving.ID())
	b.Press("Tab")
	b.TypeText("ann")
	b.Press("Enter")
	b.Await("ann", `document.querySelector('#people-list h3 bdi')?.textContent === 'ann'`)
	b.CheckNoProblems()
}
