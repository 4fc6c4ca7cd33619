package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestPageInTheOldestFirefox(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	ns := lab.NewNetwork(t).LAN(1)[0]
	b := lab.StartOldestFirefox(t, ns)
	ann, bob := lab.NewLANPeer(t, ns), lab.NewLANPeer(t, ns)
	ann.Serve(t, "daemon", "--alias", "ann-laptop")
	daemon := bob.Serve(t, "daemon", "--folder", bob.Dir)
	talk := filepath.Join(ann.Dir, "talk.txt")
	lab.WriteRandom(t, talk, 2000, "talk")
	ann.Must(t, "add", talk)

	b.Open(bob.RunPlain(t, "ui", "--no-browser").Events[0].Text("url"))
	b.Await("Ann and her share", `/ann-laptop/.test(document.getElementById('devices')?.innerText) && /talk.txt/.test(document.getElementById('nearby').innerText)`)
	if agent := b.Text(`navigator.userAgent`); !strings.Contains(agent, "Firefox/115") {
		t.Fatalf("the browser is %s", agent)
	}

	b.Run(`document.querySelector('#get [name=what]').value = 'talk.txt'; document.querySelector('#get .main').click()`)
	b.Await("the download", `/Received from.*ann-laptop/.test(document.querySelector('.past')?.innerText)`)
	lab.CheckSameFile(t, talk, filepath.Join(bob.Dir, "talk.txt"))

	b.Run(`document.querySelector('.past .dots').click()`)
	b.Await("the menu", `/Remove from the list/.test(document.querySelector('.past').innerText)`)
	b.Run(`document.body.dispatchEvent(new PointerEvent('pointerdown', { bubbles: true }))`)
	b.Await("no menu", `!/Remove from the list/.test(document.querySelector('.past').innerText)`)

	ann.StartSend(t, "--to", daemon.ID(), "--text", "See https://example.org/a_(b).")
	b.Await("the link in a message", `document.querySelector('.text-box a')?.href === 'https://example.org/a_(b)'`)

	for place, text := range map[string]string{"shares": "Choose files", "synced": "Sync a folder", "groups": "invitation", "people": "ann-laptop", "settings": "Language"} {
		b.Run(`location.hash = ` + lab.QuoteJS(place))
		b.Await(place, `document.getElementById(`+lab.QuoteJS(place)+`).offsetParent && document.querySelector('main').innerText.includes(`+lab.QuoteJS(text)+`)`)
	}
	if said := b.Text(`document.getElementById('alarm').textContent + document.getElementById('too-old').textContent`) + b.ProblemsSoFar(); said != "" {
		t.Errorf("the page has problems: %s", said)
	}
}

// An older browser may be unable to read the modules, so the sentence must not depend on them.
func TestOlderBrowserGetsASentence(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	b := lab.StartChromium(t)
	ann := lab.NewPeer(t)
	ann.Serve(t, "daemon")

	b.Must("Page.addScriptToEvaluateOnNewDocument", lab.Event{"source": "delete Array.prototype.toSorted"}, nil)
	b.Must("Network.setBlockedURLs", lab.Event{"urls": []string{"*/ui/app.js"}}, nil)
	b.Open(ann.RunPlain(t, "ui", "--no-browser").Events[0].Text("url"))
	b.Await("the sentence", `/too old.*Safari 16, Firefox 115/.test(document.body.innerText) && !document.querySelector('#line.on')`)
}
