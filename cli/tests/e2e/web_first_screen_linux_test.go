package e2e

import (
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

var laptop = appearance{"laptop", 1280, 800, false, "light"}

func TestFirstScreenFitsWithSixNeighbors(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	flags, _ := lab.LANFlags(t)
	ann := newOwner(t, lab.StartChromium(t), habit{"en", laptop}, lab.NewPeer(t, flags...), "ann-laptop")
	for _, name := range []string{"bob-pc", "cat", "DESKTOP-7Q2", "guest", "nas", "Zoe's MacBook Air"} {
		lab.NewPeer(t, flags...).Serve(t, "daemon", "--alias", name)
	}

	ann.b.Await("six neighbors", `document.querySelectorAll('#devices li').length === 6`)
	ann.check("six-neighbors")
	if end := ann.b.Text(`(end => String(end <= innerHeight || end))(document.getElementById('begin').getBoundingClientRect().bottom + scrollY)`); end != "true" {
		t.Errorf("Send and Receive end at %s pixels, want at most %d", end, laptop.height)
	}
}

func TestDeviceHasOneButton(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, appearances[1])
	bob.shareLectures(t, 1, 1)
	ann.press("People")
	ann.sees("1 share")

	ann.b.Await("Send and the menu beside the name", `(card => [...card.querySelectorAll('button')].filter(e => e.checkVisibility()).map(e => e.textContent).join() === 'Send…,⋯' &&
		card.querySelector('.acts').offsetLeft > card.querySelector('.text').offsetLeft)(document.querySelector('#people-list li'))`)
	ann.check("device")
	ann.press("⋯")
	for _, entry := range []string{"See shares", "Save as contact…", "Block"} {
		ann.seesAtOnce(entry)
	}
}

func TestSettingsHaveHeadings(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	ann := newOwner(t, lab.StartChromium(t), habit{"en", laptop}, lab.NewPeer(t, "--no-lan"), "ann-laptop")
	ann.press("Settings")
	ann.b.Await("a heading above each group", `['set-alias', 'set-folder', 'set-ipfs']
		.map(id => document.getElementById(id).closest('.card').previousElementSibling.closest('h2')?.innerText).join() === 'This computer,Files,Network'`)
	ann.check("headings")
}

// The browser can't show a spreadsheet, and would only save it again.
func TestSavedFileLeadsToItsFolderAndNamesItsSender(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, appearances[1])
	bob.peer.StartSend(t, "--to", ann.daemon.ID(), bob.write(t, 1000, "Budget of the summer holiday 2027.xlsx"))
	ann.press("Accept")
	ann.awaitRows(1)

	ann.seesAtOnce("Show in folder")
	ann.misses("Download")
	ann.check("saved-file")
	ann.b.Await("the whole sender", `(e => e.innerText.includes('bob-pc') && e.scrollWidth <= e.clientWidth &&
		e.offsetHeight <= e.parentElement.offsetHeight)(document.querySelector('.past .result'))`)
}
