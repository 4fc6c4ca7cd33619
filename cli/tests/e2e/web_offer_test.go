package e2e

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// The sender must immediately see that a file is on its way. The receiver must see the offer regardless of
// the scroll position, in the title of the tab, and as a notification.
func TestPageKeepsOfferVisible(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	flags, _ := lab.LANFlags(t)
	ann, bob := lab.NewPeer(t, flags...), lab.NewPeer(t, flags...)
	film := filepath.Join(ann.Dir, "film.mp4")
	lab.WriteRandom(t, film, 16<<20, "film")
	ann.Serve(t, "daemon", "--alias", "Ann's laptop", "--folder", filepath.Join(ann.Dir, "p2pshare"), "--max-up", "512K")
	bob.Serve(t, "daemon", "--alias", "Bob's PC", "--folder", filepath.Join(bob.Dir, "p2pshare"))
	setScreen(b, 1280, 720, false, "light")
	openWeb(t, b, ann)
	his := b.NewWindow(bob.RunPlain(t, "ui", "--no-browser").Events[0].Text("url"))
	b.InTab(his, func() {
		setScreen(b, 1280, 720, false, "light")
		b.Await("his page", `document.querySelector('#line.on')`)
		b.Run(`location.hash = 'people'`)
		b.Await("another place", `document.activeElement.id === 'people-h'`)
		b.Run(`document.body.style.minHeight = '4000px'; scrollTo(0, 2000)
			Object.defineProperty(document, 'hidden', { get: () => true })
			window.Notification = class { static permission = 'granted'; constructor(title, { body }) { window.notified = body } }`)
	})

	b.Run(`location.hash = 'send'`)
	b.DropFiles(film)
	b.Await("the film", `document.querySelectorAll('#chosen li').length === 1`)
	b.Await("his device", `document.querySelector('#devices button')`)
	b.Run(`{ const send = XMLHttpRequest.prototype.send
		XMLHttpRequest.prototype.send = function (file) { window.release = () => { XMLHttpRequest.prototype.send = send; send.call(this, file) } } }`)
	b.Run(`document.querySelector('#devices button').click()`)
	b.Await("a sign on his device and in the film's place", `/preparing: 0 %/.test(document.querySelector('#devices li').textContent) &&
		document.querySelector('#devices progress').checkVisibility() && document.querySelector('#sending .title')?.textContent === 'film.mp4' && !document.querySelector('#chosen li')`)
	b.Run(`release()`)

	b.InTab(his, func() {
		const says = `"Ann's laptop sends you film.mp4"`
		b.Await("the tab's title", `document.title === '(1) ' + `+says)
		if icon := b.Text(`new URL(document.querySelector('link[rel=icon]').href).pathname`); icon != "/ui/icon-new.svg" {
			t.Errorf("the tab has the icon %s", icon)
		}
		b.Await("the notification", `window.notified === `+says)
		b.Await("the offer in sight", `(({ top, bottom }) => top >= 0 && bottom <= innerHeight)(document.querySelector('#inbox-list li').getBoundingClientRect()) && scrollY > 1000`)
		b.Run(`document.querySelector('#inbox-list button.main').click()`)
		b.Await("how far it is", `/^Receiving: [1-9]\d* %$/.test(document.querySelector('#inbox-list .meta')?.textContent)`)
		ann.LimitUploads(t, "0")
		b.Await("its end", `document.getElementById('inbox-list').hidden && document.title === 'People · p2pshare'`)
	})
	lab.CheckSameFile(t, film, filepath.Join(bob.Dir, "p2pshare", "film.mp4"))

	// A message is complete before it is accepted. One click must mark it as read and remove it.
	b.Run(`document.getElementById('send-text').value = 'See you at six'; document.querySelector('#devices button').click()`)
	b.InTab(his, func() {
		b.Await("the message", `document.querySelector('#inbox-list .text-box')?.textContent === 'See you at six'`)
		b.Run(`document.querySelector('#inbox-list .remover').click()`)
		b.Await("no message", `document.getElementById('inbox-list').hidden`)
	})
	b.Await("that it was read", `/at six.*Delivered/.test(document.querySelector('.past')?.textContent)`)
	isMessage := func(e lab.Event) bool { return e.Text("text") != "" }
	for deadline := time.Now().Add(lab.BrowserMax); slices.ContainsFunc(bob.RunPlain(t, "inbox").Events, isMessage); lab.Pause(t.Context(), lab.LookEvery) {
		if time.Now().After(deadline) {
			t.Fatal("a message that was read stays in the inbox")
		}
	}
	b.CheckNoProblems()
}
