package e2e

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/testset"
)

// The sender must immediately see that a file is on its way. The receiver must see the offer regardless of
// the scroll position, in the title of the tab, and as a notification.
func TestPageKeepsOfferVisible(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := startBrowser(t)
	flags, _ := lanFlags(t)
	ann, bob := newPeer(t, flags...), newPeer(t, flags...)
	film := filepath.Join(ann.dir, "film.mp4")
	writeRandom(t, film, 16<<20, "film")
	ann.serve(t, "daemon", "--alias", "Ann's laptop", "--folder", filepath.Join(ann.dir, "p2pshare"), "--max-up", "512K")
	bob.serve(t, "daemon", "--alias", "Bob's PC", "--folder", filepath.Join(bob.dir, "p2pshare"))
	b.screen(1280, 720, false, "light")
	openPage(t, b, ann)
	his := b.newWindow(bob.runPlain(t, "ui", "--no-browser").events[0].text("url"))
	b.in(his, func() {
		b.screen(1280, 720, false, "light")
		b.await("his page", `document.querySelector('#line.on')`)
		b.run(`location.hash = 'people'`)
		b.await("another place", `document.activeElement.id === 'people-h'`)
		b.run(`document.body.style.minHeight = '4000px'; scrollTo(0, 2000)
			Object.defineProperty(document, 'hidden', { get: () => true })
			window.Notification = class { static permission = 'granted'; constructor(title, { body }) { window.notified = body } }`)
	})

	b.run(`location.hash = 'send'`)
	b.dropFiles(film)
	b.await("the film", `document.querySelectorAll('#chosen li').length === 1`)
	b.await("his device", `document.querySelector('#devices button')`)
	b.run(`{ const send = XMLHttpRequest.prototype.send
		XMLHttpRequest.prototype.send = function (file) { window.release = () => { XMLHttpRequest.prototype.send = send; send.call(this, file) } } }`)
	b.run(`document.querySelector('#devices button').click()`)
	b.await("a sign on his device and in the film's place", `/preparing: 0 %/.test(document.querySelector('#devices li').textContent) &&
		document.querySelector('#devices progress').checkVisibility() && document.querySelector('#sending .title')?.textContent === 'film.mp4' && !document.querySelector('#chosen li')`)
	b.run(`release()`)

	b.in(his, func() {
		const says = `"Ann's laptop sends you film.mp4"`
		b.await("the tab's title", `document.title === '(1) ' + `+says)
		if icon := b.text(`new URL(document.querySelector('link[rel=icon]').href).pathname`); icon != "/ui/icon-new.svg" {
			t.Errorf("the tab has the icon %s", icon)
		}
		b.await("the notification", `window.notified === `+says)
		b.await("the offer in sight", `(({ top, bottom }) => top >= 0 && bottom <= innerHeight)(document.querySelector('#inbox-list li').getBoundingClientRect()) && scrollY > 1000`)
		b.run(`document.querySelector('#inbox-list button.main').click()`)
		b.await("how far it is", `/^Receiving: [1-9]\d* %$/.test(document.querySelector('#inbox-list .meta')?.textContent)`)
		ann.limitUploads(t, "0")
		b.await("its end", `document.getElementById('inbox-list').hidden && document.title === 'People · p2pshare'`)
	})
	sameFile(t, film, filepath.Join(bob.dir, "p2pshare", "film.mp4"))

	// A message is complete before it is accepted. One click must mark it as read and remove it.
	b.run(`document.getElementById('send-text').value = 'See you at six'; document.querySelector('#devices button').click()`)
	b.in(his, func() {
		b.await("the message", `document.querySelector('#inbox-list .text-box')?.textContent === 'See you at six'`)
		if button := b.text(`document.querySelector('#inbox-list button.main').textContent`); button != "Got it" {
			t.Errorf("a message has the button %q", button)
		}
		b.run(`document.querySelector('#inbox-list button.main').click()`)
		b.await("no message", `document.getElementById('inbox-list').hidden`)
	})
	b.await("that it was read", `/^Delivered/.test(document.querySelector('#offers li [role=status]').textContent)`)
	isMessage := func(e event) bool { return e.text("text") != "" }
	for deadline := time.Now().Add(browserMax); slices.ContainsFunc(bob.runPlain(t, "inbox").events, isMessage); pause(t.Context(), lookEvery) {
		if time.Now().After(deadline) {
			t.Fatal("a message that was read stays in the inbox")
		}
	}
	b.checkNoProblems()
}
