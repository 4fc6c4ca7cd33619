package e2e

import (
	"errors"
	"fmt"
	pixels "image"
	"image/draw"
	"image/jpeg"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// After 15 mixed events the first page is at most two screens long, and the box for sending stays in view.
func TestBusyFirstPage(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	ns := lab.NewNetwork(t).LAN(1)[0]
	w := &household{t: t, b: lab.StartChromiumIn(t, ns)}
	home := lab.NewLANPeer(t, ns)
	home.Dir = makeShortDir(t, "ann")
	w.ann = newOwner(t, w.b, habit{"en", busyLooks[0]}, home, "ann-laptop")
	w.bob = &owner{peer: lab.NewLANPeer(t, ns)}
	w.bob.daemon = w.bob.peer.Serve(t, "daemon", "--alias", "bob-pc")
	w.ann.sees("bob-pc")
	w.makeBusy(t)

	ann := w.ann
	ann.turn().Await("ten ended transfers, a code and a link", `document.querySelectorAll('.past').length === 10 && document.querySelectorAll('#now li').length === 2`)
	w.b.Run(`scrollTo(0, 0)`)
	ann.check("busy")
	saveScreenshot(w.b, "busy")
	if height := w.b.Text(`String(document.documentElement.scrollHeight <= 2 * innerHeight || document.documentElement.scrollHeight)`); height != "true" {
		t.Errorf("the page is %s pixels high", height)
	}
	w.b.Await("rows of one height", `new Set([...document.querySelectorAll('.past > .head')].map(e => e.offsetHeight)).size === 1`)
	w.b.Await("one code or link", `[...document.querySelectorAll('.give')].filter(e => e.checkVisibility()).length === 1`)
	for _, text := range []string{"Notes", "Media", "12D3KooW"} {
		if page := w.b.Text(`document.getElementById('now').innerText + document.getElementById('activity').innerText`); strings.Contains(page, text) {
			t.Errorf("the list names %s:\n%s", text, page)
		}
	}
	w.b.Run(`scrollTo(0, 9999)`)
	ann.seesAtOnce("Accept")
	ann.seesAtOnce("Choose files…")

	album := ann.at("and 59 more")
	album.unfold()
	w.b.Await("four thumbnails", `document.querySelectorAll('.body:not([hidden]) .strip img').length === 4`)
	album.press("⋯")
	album.sees("Remove from the list")
	for _, look := range busyLooks {
		ann.habit.appearance = look
		ann.check("busy-open")
		saveScreenshot(w.b, "busy-open-"+look.name)
	}
	w.b.Press("Escape")
	ann.misses("Remove from the list")
	checkLook(w.b, "busy-open", appearances[1])
	w.b.Run(`document.getElementById('activity').scrollIntoView()`)
	saveScreenshot(w.b, "busy-open-phone")
	album.press("See all")
	w.b.Await("the 60 photos, without the other received files", `document.querySelectorAll('dialog[open] .fv li').length === 60`)
	ann.press("Close")

	w.openByKeyboard()
	ann.press("Sharing")
	ann.at("Media").sees("1 of 1 has it")
	ann.at("Media").sees("To {}, which reports that it has all of it")
	w.b.CheckNoProblems()
	w.openMovedFile(t)
	w.receiveWebAddress(t)
	w.reloadWithClosedCode()
	w.loadWithoutAnswers(t)
}

var busyLooks = []appearance{{"desktop", 1280, 800, false, "light"}, {"desktop-dark", 1280, 800, false, "dark"}}

// makeBusy causes 15 events at Ann's computer. The last three still wait for somebody.
func (w *household) makeBusy(t *testing.T) {
	ann := w.ann
	bob := w.bob
	run := func(o *owner, args ...string) lab.Result {
		t.Helper()
		r := o.peer.RunPlain(t, args...)
		if r.Code != 0 {
			t.Fatalf("%v: exit %d: %s", args, r.Code, r.Stderr)
		}
		return r
	}
	sendToAnn := func(answer string, args ...string) {
		t.Helper()
		send := bob.peer.Start(t, append([]string{"send", "--to", ann.daemon.ID()}, args...)...)
		if answer != "" {
			ann.press(answer)
		}
		send.AwaitEvents(t)
		ann.misses("Decline")
	}
	sendToBob := func(args ...string) {
		t.Helper()
		send, offered := ann.peer.StartSend(t, args...)
		run(bob, "get", offered.Text("code"))
		send.AwaitEvents(t)
	}
	sendToAnn("Accept", bob.write(t, 2000, "contract.txt"))
	sendToAnn("Accept", bob.paintSmallPhotos(t, "IMG_", 3)...)
	sendToAnn("Accept", bob.paintSmallPhotos(t, "P", 60)...)
	sendToAnn("", "--text", "See you at six")
	sendToAnn("Accept", bob.write(t, 1000, "ticket.pdf"), bob.write(t, 1000, "hotel.pdf"))
	sendToBob(filepath.Dir(ann.write(t, 3000, "Trip", "plan.txt")))
	sendToBob(ann.write(t, 2e6, "A backup with a name that is much too long for one line of the list.zip"))
	sendToBob(ann.paintSmallPhotos(t, "Garden", 1)...)
	sendToBob("--text", "The password of the Wi-Fi is on the fridge")
	// A busy neighbor is not always found within a second.
	run(ann, "get", "--peer", bob.daemon.Addr(t), bob.peer.Must(t, "add", bob.write(t, 5000, "song.mp3")).Text("id"))
	run(bob, "get", "--peer", ann.daemon.Addr(t), ann.peer.Must(t, "add", filepath.Dir(ann.write(t, 5000, "Media", "film.mkv"))).Text("id"))
	notes := filepath.Dir(ann.write(t, 10, "Notes", "todo.txt"))
	run(bob, "sync", run(ann, "sync", notes).Events[0].Text("code"), "Notes")
	ann.write(t, 10, "Notes", "shopping.txt")
	ann.peer.AwaitLines(t, func(e lab.Event) bool { return e.Text("action") == "sync" }, "transfers", "--history")

	ann.press("Get files from a phone or browser")
	ann.sees("Files for you")
	ann.chooseFiles("Code", ann.paintSmallPhotos(t, "Party", 2)...)
	ann.seesMatch(codePattern)
	bob.peer.Start(t, append([]string{"send", "--to", ann.daemon.ID()}, bob.paintSmallPhotos(t, "Beach", 5)...)...)
	ann.sees("Decline")
}

// openByKeyboard opens a row of three photos, and goes through them in the viewer.
func (w *household) openByKeyboard() {
	w.b.Enter(`[aria-label="Details of IMG_100.jpg and 2 more"]`)
	w.b.Enter(`[aria-label="Show: IMG_101.jpg"]`)
	w.b.Await("the viewer", `/IMG_101.jpg 2 of 3/.test(document.querySelector('.fv-top')?.textContent)`)
	w.b.Press("Escape")
	w.b.Await("the end of the viewer", `!document.querySelector('main > .fv')`)
}

func (w *household) openMovedFile(t *testing.T) {
	contract := w.ann.at("contract.txt")
	w.ann.press("Send and receive")
	contract.open("Open", func() { w.b.Await("the file", `document.contentType === 'text/plain'`) })
	w.b.Run(`window.stale = ` + contract.findControl("Open"))
	if err := os.Remove(w.ann.path("p2pshare", "contract.txt")); err != nil {
		t.Fatal(err)
	}
	awaitReason := w.b.Watch("the reason", `/contract.txt/.test(document.getElementById('alarm').textContent)`)
	w.b.Run(`stale.click()`) // also if the list has noticed it meanwhile
	awaitReason()
	w.b.Run(`dispatchEvent(new Event('focus'))`)
	contract.unfold()
	contract.sees("no longer at {}")
}

func (w *household) receiveWebAddress(t *testing.T) {
	w.bob.peer.Start(t, "send", "--to", w.ann.daemon.ID(), "--text", "https://example.org/recipe")
	w.b.Await("the address, once", `document.querySelector('.past .text-box a')?.checkVisibility() && document.body.innerText.split('/recipe').length === 2`)
}

func (w *household) reloadWithClosedCode() {
	const toggle = `document.querySelector('#offers .toggle')`
	w.b.Run(toggle + `.click()`)
	w.b.Reload()
	w.b.Await("the closed row", toggle+`?.ariaExpanded === 'false'`)
}

// loadWithoutAnswers checks that the page says nothing about devices and settings before it knows them.
func (w *household) loadWithoutAnswers(t *testing.T) {
	w.b.Must("Page.addScriptToEvaluateOnNewDocument", lab.Event{"source": `{ const request = fetch
		window.fetch = (url, options) => /api.v1.(events|settings)/.test(url) ? new Promise(() => {}) : request(url, options) }`}, nil)
	w.b.Reload()
	for view, claim := range map[string]string{"send": "#no-devices", "people": "#people-list .none", "settings": "#set-activity"} {
		w.b.Run(`location.hash = '` + view + `'`)
		w.b.Await(view, `document.querySelector('#bar [aria-current]')?.hash === '#`+view+`'`)
		if w.b.Text(`String(!!document.querySelector('`+claim+`')?.checkVisibility({ visibilityProperty: true }))`) == "true" {
			t.Errorf("the page shows %s, and does not know", claim)
		}
	}
}

// paintSmallPhotos writes n pictures whose names are a prefix and a number from 100 on, and returns their paths.
func (o *owner) paintSmallPhotos(t *testing.T, prefix string, n int) (paths []string) {
	t.Helper()
	hills := lab.PaintHills(len(prefix))
	for i := range n {
		photo := pixels.NewRGBA(pixels.Rect(0, 0, 160, 160))
		draw.Draw(photo, photo.Bounds(), hills, pixels.Pt(i*97%(hills.Bounds().Dx()-160), hills.Bounds().Dy()/2-80), draw.Src)
		paths = append(paths, o.path(fmt.Sprint(prefix, 100+i, ".jpg")))
		file, err := os.Create(paths[i])
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(jpeg.Encode(file, photo, nil), file.Close()); err != nil {
			t.Fatal(err)
		}
	}
	return paths
}
