package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// confirmDialog answers the question in the dialog with yes.
func confirmDialog(b *lab.Chromium) {
	b.T.Helper()
	b.Await("the question", `document.querySelector('dialog[open] button[value=yes]')`)
	b.Enter("dialog button[value=yes]")
}

// openPlace opens a place with the keyboard.
func openPlace(b *lab.Chromium, name string) {
	b.T.Helper()
	b.Enter(`#bar a[href="#` + name + `"]`)
	b.Await(name, `document.activeElement.id === '`+name+`-h'`)
}

// TestNamesByKeyboard selects one of two files with the same name and forgets that choice, saves a publisher
// as a contact, and blocks a publisher and a file.
func TestNamesByKeyboard(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	flags, _ := lab.LANFlags(t)
	here := lab.NewPeer(t, flags...)
	ann := lab.NewPeer(t, flags...)
	bob := lab.NewPeer(t, flags...)
	publish := func(p *lab.Peer, alias string, size int64) *lab.Process {
		lab.WriteRandom(t, filepath.Join(p.Dir, "report.pdf"), size, alias)
		serving := p.Serve(t, "daemon", "--alias", alias)
		p.Must(t, "add", filepath.Join(p.Dir, "report.pdf"))
		return serving
	}
	annServes := publish(ann, "Ann", 2000)
	bobServes := publish(bob, "Bob", 3000)
	bobID := bobServes.ID()
	folder := filepath.Join(here.Dir, "folder")
	here.Serve(t, "daemon", "--folder", folder, "--peer", annServes.Addr(t), "--peer", bobServes.Addr(t))
	setScreen(b, 1280, 720, false, "light")
	openWeb(t, b, here)
	openPlace(b, "people")
	b.Await("both", `[...document.querySelectorAll('#people-list .meta')].filter(e => e.textContent.endsWith('· 1 share')).length === 2`)

	lab.WriteRandom(t, filepath.Join(ann.Dir, "papers", "a.txt"), 1000, "a")
	ann.Must(t, "add", filepath.Join(ann.Dir, "papers"))
	openShares(b, "Ann", 2)
	b.Enter(".fv-open")
	b.Await("what is inside", `document.querySelector('dialog[open] .fv-list bdi')?.textContent === 'a.txt'`)
	if b.Text(`String(document.querySelector('[aria-label^="Keep up to date"]'))`) != "null" {
		t.Error("a folder that never changes can be kept up to date")
	}
	b.Press("Escape")

	// Choose one of two files.
	openPlace(b, "send")
	b.TabTo("#get input[name=what]")
	b.TypeText("report.pdf")
	b.Press("Enter")
	b.Await("two candidates", `document.querySelectorAll('#down .inner li').length === 2`)
	checkAllLooks(b, "choose")
	b.Enter(`#down [aria-label^="Receive this one: report.pdf, 2.9 KiB"]`)
	b.Await("the chosen one", `/Received/.test(document.querySelector('.past')?.textContent)`)
	lab.CheckSameFile(t, filepath.Join(bob.Dir, "report.pdf"), filepath.Join(folder, "report.pdf"))

	openPlace(b, "people")
	b.Enter("#people summary")
	b.Await("the choice", `document.querySelector('#choices h3')?.textContent === 'report.pdf'`)
	b.Enter(`[aria-label="Forget report.pdf"]`)
	confirmDialog(b)
	b.Await("no choice", `document.querySelector('#choices .none')`)

	// Save and block a neighbor.
	chooseForDevice(b, "Ann", "Save as contact")
	b.Await("the question", `document.activeElement.matches('dialog[open] input')`)
	b.TypeText("ann")
	b.Press("Enter")
	b.Await("her name", `[...document.querySelectorAll('#people-list h3 bdi')].some(e => e.textContent === 'ann')`)
	chooseForDevice(b, "Bob", "Block")
	confirmDialog(b)
	b.Await("that he is blocked", `document.querySelector('#blocks [aria-label="Unblock Bob"]') && document.querySelectorAll('#people-list > li').length === 1`)
	openPlace(b, "send")
	b.Await("only her to send to", `document.querySelectorAll('#devices li').length === 1 && /ann/.test(document.querySelector('#devices li').textContent)`)
	openPlace(b, "people")
	b.Await("both in the book", `document.querySelector('#people-list h3')?.textContent === 'anncontact' && document.querySelector('#blocks .meta')?.textContent.includes('`+bobID[:12]+`')`)
	checkAllLooks(b, "names")
	b.Enter(`#blocks [aria-label^="Unblock"]`)
	b.Await("nothing blocked", `document.getElementById('blocked').hidden`)
	chooseForDevice(b, "ann", "Remove")
	confirmDialog(b)
	b.Await("nobody trusted", `document.querySelector(`+lab.QuoteJS(menuOf("Ann"))+`)?.closest('li').querySelector('.tag').hidden`)

	// Block a file that was found.
	openPlace(b, "send")
	b.TabTo("#get [name=what]")
	b.TypeText("report")
	b.Enter("#get .main")
	b.Await("what is found", `document.querySelector('#found [aria-label="Details of report.pdf"]')`)
	b.Enter(`#found [aria-label="Details of report.pdf"]`)
	b.Await("the details", `document.querySelector('dialog[open] .mono')`)
	checkAllLooks(b, "details")
	id := b.Text(`document.querySelector('dialog .mono').textContent`)
	b.Run(`[...document.querySelectorAll('dialog button')].find(e => e.textContent === 'Block this file').id = 'block-it'`)
	b.Enter("#block-it")
	confirmDialog(b)
	openPlace(b, "people")
	b.Await("the content", `document.querySelector('#blocks li')?.textContent.includes('`+id+`')`)
	b.CheckNoProblems()
}

// TestGroupAndLinksByKeyboard tests the remaining sections with the keyboard.
func TestGroupAndLinksByKeyboard(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	here := lab.NewPeer(t, lab.Loopback...)
	placed := filepath.Join(here.Dir, "papers")
	lab.WriteRandom(t, filepath.Join(placed, "a.txt"), 1000, "a")
	config := filepath.Join(here.Home, "config.toml")
	// The test enables IPFS in the web interface. This setting keeps later peers with this data directory on
	// loopback.
	nobody := `ipfs_peer = ["/ip4/127.0.0.1/tcp/1/p2p/12D3KooWPmZov2VC7oq4XnaKCiPJmWvjwhurEGtsjFkrQPAssVG9"]` + "\n"
	if err := errors.Join(os.MkdirAll(here.Home, 0o700), os.WriteFile(config, []byte(nobody), 0o600)); err != nil {
		t.Fatal(err)
	}
	here.Serve(t, "daemon", "--folder", filepath.Join(here.Dir, "folder"))
	setScreen(b, 1280, 720, false, "light")
	openWeb(t, b, here)

	// The first Tab must lead to the link that skips the navigation.
	b.Run(`setTimeout(() => location.replace('/'))`)
	b.Await("the first page", `document.querySelector('#line.on') && !document.getElementById('send').hidden`)
	b.Press("Tab", "Enter")
	b.Await("the content", `document.activeElement.id === 'send-h'`)
	b.Run(`location.hash = 'shares'`)

	b.Enter("#choose-share-folder")
	typePath(b, placed)
	b.Await("what is watched", `document.querySelector('#shares-list .tag')?.textContent === 'changes are shared'`)

	b.Enter(`[aria-label="Link to papers"]`)
	b.Await("the dialog", `document.querySelector('dialog[open] summary')`)
	b.Enter("dialog summary")
	b.TabTo("#serve [name=address]")
	b.TypeText("127.0.0.1")
	b.Enter("#serve button")
	b.Await("the link", `document.querySelector('dialog [aria-label="Link for a browser"]')`)
	b.Press("Escape")
	b.Enter(`[aria-label="Close the open link to papers"]`)
	b.Await("no link", `!document.querySelector('[aria-label="Close the open link to papers"]')`)

	openPlace(b, "people")
	b.Enter(`#people a[href="#groups"]`)
	b.TabTo("#groups-list [name=group]")
	b.TypeText("office")
	b.Press("Enter")
	b.Await("the recovery key", `document.querySelector('dialog[open] .mono')`)
	b.Press("Escape")
	b.Await("the names of shares to choose from", `document.querySelector('#groups-list [name=what]').list.options[0]?.value === 'papers'`)
	b.Enter("#groups-list .card summary")
	b.TabTo("#groups-list [name=what]")
	b.TypeText("papers")
	b.Press("Enter")
	b.Await("the copy", `document.querySelector('#groups-list .copies li')?.textContent.startsWith('✓')`)
	b.Enter(`[aria-label="Invite someone into office"]`)
	confirmDialog(b)
	b.Await("the invitation", `document.querySelector('dialog[open] .token')`)
	b.Press("Escape")
	b.Enter(`[aria-label="Stop keeping copies of papers"]`)
	confirmDialog(b)
	b.Await("no pins", `document.querySelector('#groups-list .none')?.textContent === 'The group keeps no copies yet.'`)

	openPlace(b, "settings")
	b.TabTo("#set-max_up")
	b.TypeText("16 Mbit/s")
	awaitSaved := b.Watch("that it is set", `document.getElementById('told').textContent === 'The setting is saved'`)
	b.Press("Enter")
	awaitSaved()
	if limits := here.RunPlain(t, "limits").Events; len(limits) != 1 || limits[0].Number("max_up") != 2e6 {
		t.Errorf("the page has set %v", limits)
	}
	b.TabTo("#set-ipfs")
	b.Press(" ")
	b.Await("that it is used at once", `!document.querySelector('#set-ipfs[aria-busy]') && document.getElementById('set-ipfs').checked`)
	if on := here.RunPlain(t, "status").Events[0]["ipfs"]; on != true {
		t.Errorf("the peer reports ipfs: %v", on)
	}
	if text, err := os.ReadFile(config); err != nil || !strings.Contains(string(text), "internet = true\n") || !strings.Contains(string(text), nobody) {
		t.Errorf("the page has written %q (%v)", text, err)
	}
	b.Await("why the folder can't be changed", `document.getElementById('set-folder').disabled && /--folder/.test(document.querySelector('.item:has(#set-folder) .lock').textContent)`)
	b.Enter("#technical summary")
	b.Enter("#examine")
	b.Await("findings", `document.querySelector('#findings .tag')`)
	b.Await("the result", `(document.querySelector('#findings li').textContent === 'The checks found no fault in p2pshare.') === !document.querySelector('#findings .tag.bad')`)
	checkAllLooks(b, "health")
	b.CheckNoProblems()

	// The peer must refuse a refresh that crosses the logout, and the browser logs that as an error.
	b.Enter("#logout")
	b.Await("the page without a session", `document.querySelector('#what')`)
	for problem := range strings.Lines(b.ProblemsSoFar()) {
		if !strings.Contains(problem, "status of 401") {
			t.Errorf("after the logout: %s", problem)
		}
	}
}
