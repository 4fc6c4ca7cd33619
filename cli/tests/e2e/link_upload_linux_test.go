package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestBrowsersSendFiles opens the link of "receive --link" in each browser, and sends a file and a message to the
// peer, which serves the page itself.
func TestBrowsersSendFiles(t *testing.T) {
	t.Parallel()
	testset.Long(t, "browsers and network namespaces")
	lab.NeedNFT(t)
	home := lab.NewNetwork(t).Internet().Home("ann", lab.Router{})
	for name, start := range lab.Browsers {
		t.Run(name, func(t *testing.T) {
			ann := lab.NewPeer(t, "--no-lan")
			ann.Netns = home.Host("ann-" + name)
			v := start(t, home.Host("bob-"+name), t.TempDir())
			photo := filepath.Join(t.TempDir(), "photo.jpg")
			lab.WriteRandom(t, photo, 3*lab.MiB, name)
			receive := ann.Start(t, "receive", "--link")
			link := receive.Await(t, "a link", lab.OfKind("offered")).Text("web_link")
			v.Open(link)
			awaitSender(v, "the form", `document.querySelector('input[type=file]')`)
			v.ChooseFiles(`input[type=file]`, photo)
			v.Run(`document.querySelector('textarea').value = 'see you at eight'`)
			v.Run(`[...document.querySelectorAll('button')].find(e => e.textContent === 'Send').click()`)
			offer := receive.Await(t, "the offer of the page", func(e lab.Event) bool { return e["event"] == "offered" && e["request"] != nil })
			if text := offer.Text("text"); text != "see you at eight" {
				t.Errorf("the message is %q", text)
			}
			v.Await("the end", `document.querySelector('.good')`)
			receive.Await(t, "the end of the command", lab.OfKind("received"))
			want, _ := os.ReadFile(photo)
			if got, err := os.ReadFile(filepath.Join(ann.Dir, "photo.jpg")); err != nil || !bytes.Equal(got, want) {
				t.Errorf("photo.jpg has %d bytes, %v", len(got), err)
			}
			t.Log(v.ProblemsSoFar())
		})
	}
}
