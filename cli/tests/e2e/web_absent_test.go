package e2e

import (
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestPageAsksWhileAContactIsOff types three names. Only the one that Nearby does not show needs a question.
func TestPageAsksWhileAContactIsOff(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	flags, _ := lab.LANFlags(t)
	here, cat := lab.NewPeer(t, flags...), lab.NewPeer(t, flags...)
	ann := lab.NewPeer(t) // is never started
	saved := filepath.Join(here.Dir, "p2pshare")
	for _, name := range []string{"talk.mp4", "unlisted.pdf"} {
		lab.WriteRandom(t, filepath.Join(cat.Dir, name), 1000, name)
	}

	cat.Serve(t, "daemon", "--alias", "Cat's laptop")
	cat.Must(t, "add", "talk.mp4")
	cat.Must(t, "add", "--unlisted", "unlisted.pdf")
	here.Serve(t, "daemon", "--folder", saved)
	here.RunPlain(t, "trust", ann.Must(t, "id").Text("peer_id"), "--as", "ann")
	setScreen(b, 1280, 720, false, "light")
	openWeb(t, b, here)
	awaitArrival := func(name string) {
		t.Helper()
		b.Await(name, `[...document.querySelectorAll('.past, #down > .done')].some(row => row.textContent.includes(`+lab.QuoteJS(name)+`))`)
		lab.CheckSameFile(t, filepath.Join(cat.Dir, name), filepath.Join(saved, name))
	}

	b.Run(`location.hash = 'send'`)
	b.Await("her share", `document.getElementById('nearby-list').textContent.includes('talk.mp4')`)
	receiveOnWeb(b, "talk.mp4")
	awaitArrival("talk.mp4")

	receiveOnWeb(b, "unlisted.pdf")
	b.Await("who is off, and who offers it", `/No answer from .?ann.*shared by .?Cat's laptop/s.test(document.querySelector('#down > .failed')?.textContent)`)
	checkAllLooks(b, "contact-off")
	b.Enter(`#down [aria-label^="Receive this one: unlisted.pdf"]`)
	awaitArrival("unlisted.pdf")

	searchOnWeb(b, "talk")
	b.Await("a search for the word", `document.querySelector('#found [aria-label="Receive talk.mp4"]')`)
	b.CheckNoProblems()
}
