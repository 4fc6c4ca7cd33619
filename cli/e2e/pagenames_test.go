package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/testset"
)

// enter moves the focus to a matching element with Tab, and presses Enter.
func (b *browser) enter(selector string) {
	b.t.Helper()
	b.tabTo(selector)
	b.press("Enter")
}

// confirm answers the question in the dialog with yes.
func (b *browser) confirm() {
	b.t.Helper()
	b.await("the question", `document.querySelector('dialog[open] button[value=yes]')`)
	b.enter("dialog button[value=yes]")
}

// section opens a place with the keyboard.
func (b *browser) section(name string) {
	b.t.Helper()
	b.enter(`#bar a[href="#` + name + `"]`)
	b.await(name, `document.activeElement.id === '`+name+`-h'`)
}

// TestNamesByKeyboard selects one of two files with the same name and forgets that choice, saves a publisher
// as a contact, and blocks a publisher and a file.
func TestNamesByKeyboard(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := startBrowser(t)
	flags, _ := lanFlags(t)
	here, ann, bob := newPeer(t, flags...), newPeer(t, flags...), newPeer(t, flags...)
	publish := func(p *peer, alias string, size int64) *process {
		writeRandom(t, filepath.Join(p.dir, "report.pdf"), size, alias)
		serving := p.serve(t, "daemon", "--alias", alias)
		p.must(t, "add", filepath.Join(p.dir, "report.pdf"))
		return serving
	}
	annServes, bobServes := publish(ann, "Ann", 2000), publish(bob, "Bob", 3000)
	bobID, folder := bobServes.id(), filepath.Join(here.dir, "folder")
	here.serve(t, "daemon", "--folder", folder, "--peer", annServes.addr(t), "--peer", bobServes.addr(t))
	b.screen(1280, 720, false, "light")
	openPage(t, b, here)
	b.section("people")
	b.await("both", `document.querySelectorAll('#people-list .inner li').length === 2`)

	writeRandom(t, filepath.Join(ann.dir, "papers", "a.txt"), 1000, "a")
	ann.must(t, "add", filepath.Join(ann.dir, "papers"))
	b.enter(`[aria-label="Look inside papers"]`)
	b.await("what is inside", `document.querySelector('dialog[open] .inner bdi')?.textContent === 'a.txt'`)
	b.press("Escape")
	if b.text(`String(document.querySelector('[aria-label="Keep up to date: papers"]').hidden)`) != "true" {
		t.Error("a folder that never changes can be kept up to date")
	}

	// Choose one of two files.
	b.section("send")
	b.tabTo("#get input[name=what]")
	b.typeText("report.pdf")
	b.press("Enter")
	b.await("two candidates", `document.querySelectorAll('#down .inner li').length === 2`)
	b.shot("choose")
	b.enter(`#down [aria-label^="Receive this one: report.pdf, 3.0 kB"]`)
	b.await("the chosen one", `/saved as/.test(document.querySelector('#down .meta').textContent)`)
	sameFile(t, filepath.Join(bob.dir, "report.pdf"), filepath.Join(folder, "report.pdf"))

	b.section("people")
	b.enter("#people summary")
	b.await("the choice", `document.querySelector('#choices h3')?.textContent === 'report.pdf'`)
	b.enter(`[aria-label="Forget report.pdf"]`)
	b.confirm()
	b.await("no choice", `document.querySelector('#choices .none')`)

	// Save and block a neighbor.
	b.enter(`[aria-label="Save as contact: Ann"]`)
	b.await("the question", `document.activeElement.matches('dialog[open] input')`)
	b.typeText("ann")
	b.press("Enter")
	b.await("her name", `[...document.querySelectorAll('#people-list h3 bdi')].some(e => e.textContent === 'ann')`)
	b.enter(`[aria-label="Block Bob"]`)
	b.confirm()
	b.await("that he is blocked", `document.querySelector('#blocks [aria-label="Unblock Bob"]') && document.querySelectorAll('#people-list > li').length === 1`)
	b.section("send")
	b.await("only her to send to", `document.querySelectorAll('#devices li').length === 1 && /ann/.test(document.querySelector('#devices li').textContent)`)
	b.section("people")
	b.await("both in the book", `document.querySelector('#people-list h3')?.textContent === 'anncontact' && document.querySelector('#blocks .meta')?.textContent.includes('`+bobID[len(bobID)-8:]+`')`)
	b.shot("names")
	b.enter(`#blocks [aria-label^="Unblock"]`)
	b.await("nothing blocked", `document.getElementById('blocked').hidden`)
	b.enter(`[aria-label="Remove ann"]`)
	b.confirm()
	b.await("nobody trusted", `document.querySelector('[aria-label="Save as contact: Ann"]')`)

	// Block a file that was found.
	b.section("send")
	b.tabTo("#get [name=what]")
	b.typeText("report")
	b.enter("#search")
	b.await("what is found", `document.querySelector('#found [aria-label="Details of report.pdf"]')`)
	b.enter(`#found [aria-label="Details of report.pdf"]`)
	b.await("the details", `document.querySelector('dialog[open] .mono')`)
	b.shot("details")
	id := b.text(`document.querySelector('dialog .mono').textContent`)
	b.run(`[...document.querySelectorAll('dialog button')].find(e => e.textContent === 'Block this file').id = 'block-it'`)
	b.enter("#block-it")
	b.confirm()
	b.section("people")
	b.await("the content", `document.querySelector('#blocks li')?.textContent.includes('`+id+`')`)
	b.checkNoProblems()
}

// TestGroupAndLinksByKeyboard tests the remaining sections with the keyboard.
func TestGroupAndLinksByKeyboard(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := startBrowser(t)
	here := newPeer(t, loopback...)
	placed := filepath.Join(here.dir, "papers")
	writeRandom(t, filepath.Join(placed, "a.txt"), 1000, "a")
	config := filepath.Join(here.home, "config.toml")
	// The test enables IPFS in the web interface. This setting keeps later peers with this data directory on
	// loopback.
	nobody := `ipfs_peer = ["/ip4/127.0.0.1/tcp/1/p2p/12D3KooWPmZov2VC7oq4XnaKCiPJmWvjwhurEGtsjFkrQPAssVG9"]` + "\n"
	if err := errors.Join(os.MkdirAll(here.home, 0o700), os.WriteFile(config, []byte(nobody), 0o600)); err != nil {
		t.Fatal(err)
	}
	here.serve(t, "daemon", "--folder", filepath.Join(here.dir, "folder"))
	b.screen(1280, 720, false, "light")
	openPage(t, b, here)

	// The first Tab must lead to the link that skips the navigation.
	b.run(`setTimeout(() => location.replace('/'))`)
	b.await("the first page", `document.querySelector('#line.on') && !document.getElementById('send').hidden`)
	b.press("Tab", "Enter")
	b.await("the content", `document.activeElement.id === 'send-h'`)
	b.run(`location.hash = 'shares'`)

	b.enter("#choose-share-folder")
	b.typePath(placed)
	b.await("what is watched", `document.querySelector('#shares-list .tag')?.textContent === 'kept up to date'`)

	b.enter(`[aria-label="Link to papers"]`)
	b.await("the dialog", `document.querySelector('dialog[open] summary')`)
	b.enter("dialog summary")
	b.tabTo("#serve [name=address]")
	b.typeText("127.0.0.1")
	b.enter("#serve button")
	b.await("the link", `document.querySelector('dialog [aria-label="Link for a browser"]')`)
	b.press("Escape")
	b.enter(`[aria-label="Close the open link to papers"]`)
	b.await("no link", `!document.querySelector('[aria-label="Close the open link to papers"]')`)

	b.enter(`#tabs a[href="#groups"]`)
	b.tabTo("#groups-list [name=group]")
	b.typeText("office")
	b.press("Enter")
	b.await("the recovery key", `document.querySelector('dialog[open] .mono')`)
	b.press("Escape")
	b.await("the names of shares to choose from", `document.querySelector('#groups-list [name=what]').list.options[0]?.value === 'papers'`)
	b.enter("#groups-list summary")
	b.tabTo("#groups-list [name=what]")
	b.typeText("papers")
	b.press("Enter")
	b.await("the copy", `document.querySelector('#groups-list .copies li')?.textContent.startsWith('✓')`)
	b.enter(`[aria-label="Invite someone into office"]`)
	b.confirm()
	b.await("the invitation", `document.querySelector('dialog[open] .token')`)
	b.press("Escape")
	b.enter(`[aria-label="Stop keeping copies of papers"]`)
	b.confirm()
	b.await("no pins", `document.querySelector('#groups-list .none')?.textContent === 'The group keeps no copies yet.'`)

	b.section("settings")
	b.tabTo("#set-max_up")
	b.typeText("2")
	b.press("Enter")
	b.await("that it is set", `document.getElementById('told').textContent === 'The setting is saved'`)
	if limits := here.runPlain(t, "limits").events; len(limits) != 1 || limits[0].number("max_up") != 2e6 {
		t.Errorf("the page has set %v", limits)
	}
	b.tabTo("#set-ipfs")
	b.press(" ")
	b.await("that it is used at once", `!document.querySelector('#set-ipfs[aria-busy]') && document.getElementById('set-ipfs').checked`)
	if on := here.runPlain(t, "status").events[0]["ipfs"]; on != true {
		t.Errorf("the peer reports ipfs: %v", on)
	}
	if text, err := os.ReadFile(config); err != nil || !strings.Contains(string(text), "ipfs = true\n") || !strings.Contains(string(text), nobody) {
		t.Errorf("the page has written %q (%v)", text, err)
	}
	b.await("why the folder can't be changed", `document.getElementById('set-folder').disabled && /--folder/.test(document.querySelector('.lock').textContent)`)
	b.enter("#technical summary")
	b.enter("#examine")
	b.await("findings", `document.querySelector('#findings .tag')`)
	b.await("the result", `(document.querySelector('#findings li').textContent === 'The checks found no fault in p2pshare.') === !document.querySelector('#findings .tag.bad')`)
	b.shot("health")
	b.enter("#logout")
	b.await("the page without a session", `document.querySelector('#what')`)
	b.checkNoProblems()
}
