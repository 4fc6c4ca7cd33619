package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// oddNames lists valid names that could break the layout: HTML, right-to-left text, joined emoji, stacked
// diacritics, and text without line breaks.
var oddNames = []string{
	hostileName,
	"تقرير مالي 2026.pdf",
	"שלום exe.txt",
	"👨\u200d👩\u200d👧 🏳️\u200d🌈 photos.zip",
	"Z" + strings.Repeat("\u0316", 100) + "algo.txt",
	strings.Repeat("W", 240) + ".txt",
	"'\"`;${alert(3)}&amp;<!--.txt",
	"javascript:alert(4).txt",
}

// hiddenName contains invisible characters outside of emoji, which must be made visible.
const hiddenName = "a\u200db\u200dc\u3164.txt"

// Odd names of own and other shares must appear as text that stays in its place.
func TestPageShowsOddNames(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	flags, port := lab.LANFlags(t)
	here := lab.NewPeer(t, flags...)
	here.Serve(t, "daemon", "--folder", here.Dir)
	names := append([]string{hiddenName}, oddNames...)
	runHostileNeighbor(t, port, "م\u202egnp.exe <b>", names...)
	// Invalid names must be refused on arrival, together with all other shares of that
	// neighbor.
	runHostileNeighbor(t, port, "refused", "photo\u202egnp.exe", "a.txt")
	for _, name := range names {
		path := filepath.Join(here.Dir, name)
		lab.WriteRandom(t, path, 100, name)
		if r := here.RunPlain(t, "add", path); r.Code != 0 {
			t.Fatalf("add %q: exit %d: %s", name, r.Code, r.Stderr)
		}
	}
	setScreen(b, 1280, 720, false, "light")
	openWeb(t, b, here)
	shown := lab.QuoteJS(`a\u{200d}b\u{200d}c\u{3164}.txt`)
	all := lab.QuoteJS(strings.Join(append([]string{"?"}, oddNames...), "\n"))
	same := func(list string) string {
		return `[...document.querySelectorAll('` + list + `')].map(e => e.textContent).sort().join('\n') === ` + all + `.replace('?', ` + shown + `).split('\n').sort().join('\n')`
	}
	b.Await("all names", same("#shares-list h3 bdi"))
	checkNamesAreText(b)
	checkAllLooks(b, "odd-shares")

	b.Run(`location.hash = 'lan'`)
	b.Await("the neighbors", `document.querySelectorAll('#people-list > li').length === 2`)
	b.Await("its number of shares", `/9 shares/.test(document.getElementById('people-list').textContent)`)
	b.Enter(`#people-list .dots[aria-label*="gnp"]`)
	b.Enter(`#people-list [aria-label^="See shares"][aria-label*="gnp"]`)
	b.Await("all names", same("#dialog .fv li bdi"))
	b.Await("its name", `document.getElementById('dialog-h').textContent === 'م\\u{202e}gnp.exe <b>'`)
	checkNamesAreText(b)
	checkAllLooks(b, "odd-device")
	b.Press("Escape")
	if got := b.Text(`[...document.querySelectorAll('#people-list h3 bdi')].map(e => e.textContent).sort().join('\n')`); got != "refused\n\u2068م\\u{202e}gnp.exe <b>\u2069" {
		t.Errorf("the neighbors call themselves\n%s", got)
	}
	checkNamesAreText(b)
	checkAllLooks(b, "odd-network")

	// The same applies to questions and messages.
	b.Enter(`#people-list .dots[aria-label*="gnp"]`)
	b.Run(`[...document.querySelectorAll('#people-list button')].find(e => e.textContent === 'Block' && e.getAttribute('aria-label').includes('gnp')).click()`)
	b.Await("the question", `document.querySelector('dialog[open] h2')?.textContent === 'Block \u2068م\\u{202e}gnp.exe <b>\u2069?'`)
	checkNamesAreText(b)
	b.CheckNoProblems()
}

// TestLinkInChromium opens a browser link as somebody without p2pshare, and sends a file
// back.
func TestLinkInChromium(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	here := lab.NewPeer(t, lab.Loopback...)
	inbox := filepath.Join(here.Dir, "inbox")
	given := filepath.Join(here.Dir, hostileName)
	if err := os.Mkdir(inbox, 0o755); err != nil {
		t.Fatal(err)
	}
	lab.WriteRandom(t, given, 3000, "given")
	here.Serve(t, "daemon")
	added := here.RunPlain(t, "add", given)
	if added.Code != 0 {
		t.Fatalf("add: exit %d: %s", added.Code, added.Stderr)
	}
	id := added.Events[len(added.Events)-1].Text("id")
	openWeb(t, b, here)
	link := b.Text(`import('/ui/api.js').then(({ post }) => post('serve-link', {
		what: ` + lab.QuoteJS(id) + `, address: '127.0.0.1', receive: ` + lab.QuoteJS(inbox) + `, detached: true })).then(line => line.url)`)
	b.Open(link)
	b.Await("the page of the link", `document.querySelector('h1')?.textContent === `+lab.QuoteJS(hostileName))
	b.Await("its code", `document.querySelector('img').naturalWidth > 0`)
	if got := b.Text(`location.href`); strings.Contains(got, "#") {
		t.Errorf("the code stays in the address: %s", got)
	}
	checkAllLooks(b, "for-others")
	b.ChooseFiles("input[type=file]", given)
	b.Run(`document.querySelector('form button').click()`)
	b.Await("that it has arrived", `[...document.querySelectorAll('[role=status]')].some(e => e.textContent === '1 file has arrived.')`)
	lab.CheckSameFile(t, given, filepath.Join(inbox, hostileName))
	b.CheckNoProblems()
}

// checkNamesAreText checks that no name became an HTML element, overlaps another name, or changes the
// direction of the text next to it.
func checkNamesAreText(b *lab.Chromium) {
	b.T.Helper()
	if got := b.Text(`[...document.querySelectorAll('main :is(script, b, h1:not([id])), main img, dialog :is(script, b, img), a[href^="javascript:"]')].map(e => e.outerHTML).join()`); got != "" {
		b.T.Errorf("hostile text became %s", got)
	}
	if got := b.Text(`[...document.querySelectorAll('#shares-list h3, #people-list h3, .fv-list bdi, .fv .note')].filter(e => getComputedStyle(e).overflow !== 'clip').map(e => e.outerHTML).join()`); got != "" {
		b.T.Errorf("names can be drawn over others: %s", got)
	}
	if got := b.Text(`[...document.querySelectorAll(':is(main, dialog) :is(h3, li, .text)')].filter(e => e.checkVisibility() && getComputedStyle(e).direction !== 'ltr').map(e => e.outerHTML).join()`); got != "" {
		b.T.Errorf("names turn what is beside them: %s", got)
	}
}
