package e2e

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestSecondStepsOnTheFirstPage sends again, to a second guest, and into a second folder.
func TestSecondStepsOnTheFirstPage(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	network := lab.NewNetwork(t)
	ns := network.LAN(1)[0]
	w := &household{t: t, lab: network, b: lab.StartChromiumIn(t, ns)}
	h := habit{"en", appearance{name: "desktop", width: 1280, height: 900, scheme: "light"}}
	bob := lab.NewLANPeer(t, ns)
	network.Run("mount", "--mkdir", "-t", "tmpfs", "-o", "size=1m", "tmpfs", filepath.Join(bob.Dir, "Stick"))
	t.Cleanup(func() { network.Run("umount", "--lazy", filepath.Join(bob.Dir, "Stick")) })
	w.ann = newOwner(t, w.b, h, lab.NewLANPeer(t, ns), "ann-laptop")
	w.bob = newOwner(t, w.b, h, bob, "bob-pc")
	w.sendPastedFileThreeTimes(t)
	w.sendThreeMessages(t)
	w.removeMessage(t)
	w.cancelSending(t)
	w.acceptOntoFullDisk(t)
	w.sendEditedFilesAgain(t)
	w.receiveFromNearby(t)
	w.showAlbumToGuest(t)
}

func (w *household) sendPastedFileThreeTimes(t *testing.T) {
	ann := w.ann
	bob := w.bob
	ann.turn().Run(`{ const clipboardData = new DataTransfer()
		clipboardData.items.add(new File(['pasted'], 'plan.txt'))
		document.body.dispatchEvent(new ClipboardEvent('paste', { clipboardData, bubbles: true })) }`)
	ann.sees("plan.txt")
	ann.press("bob-pc")
	bob.write(t, 1, "Documents", "other")
	bob.pressAll("People", "Send and receive")
	bob.at("sends you").choose("Save elsewhere…")
	bob.press("Documents")
	w.b.Run(`history.back()`)
	w.b.Await("the same page without the dialog", `!document.querySelector('dialog[open]') && location.hash === '#send'`)
	bob.at("sends you").choose("Save elsewhere…")
	bob.press("Documents")
	bob.sees("There is no other folder in it.")
	bob.fill("Name of a new folder in it. Leave this empty to use the chosen folder itself.", "Tax")
	bob.seesMatch("Choose “.?Tax")
	bob.press("Choose “{}”")
	bob.at("Received~").unfold()
	bob.sees(bob.path("Documents", "Tax", "plan.txt"))

	ann.choose("Send again")
	ann.press("bob-pc")
	bob.at("sends you").choose("Always accept from {}")
	bob.press("Save contact")
	ann.awaitRows(2)
	ann.choose("Send again")
	ann.press("bob-pc")
	bob.awaitRows(3)
	lab.CheckSameFile(t, bob.path("Documents", "Tax", "plan.txt"), bob.path("p2pshare", "plan.txt"))

	bob.pressAll("People", "Accept without asking")
	w.b.Await("no tick", `document.querySelector('#people-list input:not(:checked, [aria-busy])')`)
	bob.check("tick")
	bob.press("Send and receive")
}

// awaitRows waits until the first page has so many ended transfers, and nothing else.
func (o *owner) awaitRows(count int) {
	o.b.T.Helper()
	o.turn().Await(fmt.Sprint(count, " rows"), fmt.Sprintf(`['.past', ':is(#inbox, #send) .list > li'].every(s => document.querySelectorAll(s).length === %d)`, count))
}

func (w *household) sendThreeMessages(t *testing.T) {
	for i, text := range []string{"See (https://example.org/a_(b)?c=d). http://a.cn/x。谢 „http://a.de“ http://a.fr…", "javascript:alert(1) http://bank.example@example.org", "hunter2"} {
		w.ann.fill("Or write a message", text)
		w.ann.press("bob-pc")
		w.ann.awaitRows(4 + i)
	}
	for _, o := range []*owner{w.ann, w.bob} {
		o.awaitRows(6)
		o.check("six-" + o.name)
		w.b.Await("a page without scrolling", `document.documentElement.scrollHeight <= innerHeight`)
		if links := w.b.Text(`[...document.querySelectorAll('.text-box a')].join(' ')`); links != "https://example.org/a_(b)?c=d http://a.cn/x http://a.de/ http://a.fr/" {
			t.Errorf("the messages link to %q", links)
		}
	}
}

func (w *household) removeMessage(t *testing.T) {
	for _, o := range []*owner{w.ann, w.bob} {
		o.at("hunter2").choose("Remove from the list")
		o.awaitRows(5)
		for _, name := range []string{"activity.jsonl", "offers.json"} {
			if data, err := os.ReadFile(filepath.Join(o.peer.Home, name)); err != nil || bytes.Contains(data, []byte("hunter2")) {
				t.Errorf("%s of %s still has the message: %v", name, o.name, err)
			}
		}
	}
}

func (w *household) cancelSending(t *testing.T) {
	ann := w.ann
	bob := w.bob
	ann.peer.LimitUploads(t, "200K")
	ann.dropFiles("bob-pc", ann.write(t, 20e6, "film.mkv"))
	bob.press("Accept")
	bob.seesMatch(`[1-9]\d* .iB of 19`)
	ann.press("Cancel")
	bob.sees("The sender has cancelled.*")
	ann.sees("Cancelled")
	ann.peer.LimitUploads(t, "0")
	ann.at("film.mkv").choose("Send again")
	ann.press("bob-pc")
	bob.press("Accept")
	bob.at("film.mkv").sees("Open")
	bob.misses("The sender has cancelled.*")
}

func (w *household) acceptOntoFullDisk(t *testing.T) {
	w.ann.dropFiles("bob-pc", w.ann.write(t, 3e6, "big.iso"))
	w.bob.at("big.iso").choose("Save elsewhere…")
	w.bob.seesMatch("Choose “.?Tax") // the last answer
	w.bob.pressAll("Computer", "Home folder", "Stick")
	w.bob.sees("There is no other folder in it.")
	w.bob.press("Choose “{}”")
	w.bob.sees("Not enough space:*")
	w.ann.sees("The download has stopped*")
	w.bob.at("big.iso").press("Save elsewhere…")
	typePath(w.b, w.bob.path("Documents"))
	w.ann.at("big.iso").sees("Delivered to {}")
	lab.CheckSameFile(t, w.ann.path("big.iso"), w.bob.path("Documents", "big.iso"))

	useFolder := func(dir string) {
		w.bob.turn().Run(`import('/ui/api.js').then(({ post }) => post('settings', { folder: ` + lab.QuoteJS(dir) + ` }))`)
	}
	useFolder(w.bob.path("Stick", "new"))
	w.ann.dropFiles("bob-pc", w.ann.write(t, 3e6, "large.iso"))
	w.bob.at("large.iso").sees("Not enough space: 2.9 MiB needed")
	w.bob.check("no-room")
	w.bob.dropFiles("Code", w.bob.write(t, 1, "tiny.txt"))
	w.bob.sees("64 MiB must stay free")
	w.bob.turn().Run(`document.querySelector('.unfinished .remover').click(); document.querySelector('#chosen button').click()`)
	useFolder(w.bob.path("p2pshare"))
	w.bob.turn().Await("the offer without a warning", `document.querySelector('#inbox .meta.warn')?.hidden`)
	w.bob.press("Decline")
}

// sendEditedFilesAgain sends a dropped file, which the browser can read again, and after a reload one that it has lost.
func (w *household) sendEditedFilesAgain(t *testing.T) {
	ann := w.ann
	bob := w.bob
	draft := ann.write(t, 1000, "draft.txt")
	other := ann.write(t, 2072, "other.txt")
	ann.chooseFiles("Choose files…", draft)
	ann.sees("1000 B")
	ann.chooseFiles("Choose files…", draft, other)
	ann.sees("2 files · 3.0 KiB")
	ann.check("chosen")
	ann.press("Clear")
	ann.misses("draft.txt")

	ann.dropFiles("bob-pc", draft)
	bob.at("draft.txt").press("Accept")
	ann.at("draft.txt").sees("Delivered to {}")
	ann.write(t, 1500, "draft.txt")
	awaitNote := ann.watch("Changed since then:*")
	ann.at("draft.txt").choose("Send again")
	awaitNote()
	ann.press("bob-pc")
	bob.at("draft.txt").press("Accept")
	bob.sees("draft (2).txt")
	lab.CheckSameFile(t, draft, bob.path("p2pshare", "draft (2).txt"))

	ann.turn().Reload()
	ann.at("draft.txt").press("⋯")
	ann.at("draft.txt").chooseFiles("Send again", draft)
	ann.turn().Await("the chosen file", `document.querySelector('#chosen li')`)
	w.b.Run(`document.querySelector('#chosen button').click()`)
}

func (w *household) receiveFromNearby(t *testing.T) {
	w.bob.misses("Nearby")
	for _, name := range []string{"one.txt", "two.txt", "Music/three.mp3", "talk.txt"} {
		w.ann.write(t, 1000, name)
		w.ann.peer.Must(t, "add", w.ann.path(strings.TrimSuffix(name, "/three.mp3")))
	}
	w.bob.at("Music").sees("Look inside")
	w.bob.at("talk.txt").sees("from ann-laptop")
	w.b.Await("three lines", `document.querySelectorAll('#nearby li').length === 3`)
	w.b.Run(`document.getElementById('nearby').scrollIntoView()`)
	w.bob.check("nearby")
	w.bob.at("talk.txt").press("Receive")
	w.bob.at("talk.txt").sees("Received from ann-laptop")
	lab.CheckSameFile(t, w.ann.path("talk.txt"), w.bob.path("p2pshare", "talk.txt"))
}

func (w *household) showAlbumToGuest(t *testing.T) {
	ann := w.ann
	photos := ann.paintPhotos(t, "Album", 2)
	makeFilm(t, ann.turn(), ann.path("Album", "party.MOV"), 2)
	ann.dropFiles("Link", ann.path("Album"))
	ann.seesMatch("works once")
	address, token, _ := strings.Cut(ann.readField("^http:"), "#")
	w.bob.fill("Code, link or file name", address+"#2345"+token[4:]) // it begins like a code
	w.bob.press("Receive")
	w.bob.sees("This link is for browsers.*")
	w.bob.press("Cancel")
	w.bob.fill("Code, link or file name", address)
	awaitRefusal := w.bob.watch("This is the address of a web page.*")
	w.bob.press("Receive")
	awaitRefusal()
	downloads := t.TempDir()
	w.b.SaveTo(downloads)
	guest := newUser(w.b, ann.habit, address)
	guest.fill("Code (the part of the link after #)", strings.ToLower(token))
	guest.press("Open")
	guest.sees("hills-02.jpg")
	guest.press("Continue without encryption")
	guest.sees("{} (not encrypted)")
	guest.sees("This link works once*")
	guest.pressAll("hills-02.jpg", "Save")
	w.b.AwaitSaved()
	lab.CheckSameFile(t, photos[1], filepath.Join(downloads, "hills-02.jpg"))
	w.b.Press("ArrowRight")
	w.b.Await("the video", `document.querySelector('dialog video')?.duration === 2`)
	w.b.Run(`history.back()`)
	w.b.Await("the album", `!document.querySelector('dialog') && document.querySelector('.fv-grid')`)
	ann.seesMatch("1 of 3 files")
	ann.check("guest")

	ann.press("Let several people use it until {}")
	ann.sees("works again and again until {}")
	guest.press("{} (not encrypted)")
	ann.at("Album").sees("Delivered to {}")
	ann.daemon.End(t, syscall.SIGTERM)
	ann.start(t)
	ann.turn().Reload()
	link := ann.readField(token)
	guest.turn().Open("about:blank")
	w.b.Open(link)
	guest.sees("This link works until {}.") // he is still logged in
}
