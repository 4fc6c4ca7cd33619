package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestCrowdedFirstPage has more waiting offers, links and shares nearby than fit on a screen.
func TestCrowdedFirstPage(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	ns := lab.NewNetwork(t).LAN(1)[0]
	w := &household{t: t, b: lab.StartChromiumIn(t, ns)}
	home := lab.NewLANPeer(t, ns)
	home.Dir = makeShortDir(t, "ann")
	w.ann = newOwner(t, w.b, habit{"en", appearances[0]}, home, "ann-laptop")
	w.bob = &owner{peer: lab.NewLANPeer(t, ns)}
	w.bob.daemon = w.bob.peer.Serve(t, "daemon", "--alias", "bob-pc")
	w.ann.sees("bob-pc")
	w.receiveFromNonContact(t)
	w.readNearby(t)
	for i := range 3 {
		name := fmt.Sprint("Trip ", i+1)
		w.ann.chooseFiles("Link", w.ann.write(t, 1000, name+".pdf"))
		w.ann.at(name).seesQRAtOnce()
		w.bob.peer.StartSend(t, "--to", w.ann.daemon.ID(), w.bob.write(t, 1000, fmt.Sprint("offer", i, ".pdf")))
	}
	w.b.Await("three offers", `document.querySelectorAll('#inbox li').length === 3`)
	w.ann.check("crowded")
	w.ann.enlargeQR()
	w.ann.check("qr")
	w.ann.press("Close")
	for _, look := range []appearance{appearances[1], narrow} {
		w.ann.habit.appearance = look
		w.ann.check("crowded-" + look.name)
		w.reachSendAndReceive()
	}
	w.b.CheckNoProblems()
}

func (w *household) receiveFromNonContact(t *testing.T) {
	w.ann.peer.RunPlain(t, "trust", w.bob.daemon.ID(), "--as", "Bob")
	w.ann.turn().Reload()
	dora := lab.NewLANPeer(t, w.ann.peer.Netns, "--alias", "Dora")
	dora.StartSend(t, "--to", w.ann.daemon.ID(), w.bob.write(t, 1000, "menu.pdf"))
	w.ann.press("Accept")
	w.ann.at("menu.pdf").sees("From non-contact Dora")
	w.b.Await("the time", uncovered+`(document.querySelector('.past .hour'))`)
}

func (w *household) readNearby(t *testing.T) {
	for _, name := range []string{"song.mp3", "talk.pdf", "map.pdf"} {
		w.bob.peer.Must(t, "add", w.bob.write(t, 1000, name))
	}
	w.b.Await("the last share, without scrolling", `scrollTo(0, 0), `+uncovered+`(document.querySelector('#nearby li:nth-child(3) button'))`)
	w.ann.check("nearby")
}

// reachSendAndReceive checks that each box, or the button that leads to it, is on the screen wherever the page is scrolled to.
func (w *household) reachSendAndReceive() {
	isInView := func(selector string) string { return uncovered + `(document.querySelector('` + selector + `'))` }
	for shortcut, control := range map[string]string{"#to-send": "#receivers button", "#to-receive": "#get input"} {
		for y := 1500; y >= 0; y -= 250 {
			w.b.Run(fmt.Sprintf(`scrollTo(0, %d)`, y))
			w.b.Await(fmt.Sprint(control, " or its shortcut at ", y), isInView(control)+` || `+isInView(shortcut))
		}
		w.ann.click(shortcut, `document.querySelector('`+shortcut+`:not([hidden])')`)
		w.b.Await(control+" with the focus", isInView(control)+` && document.activeElement.matches('`+control+`')`)
	}
}

// A player reads parts of a film twice, which must not make the film look larger.
func TestRowHasTheSizeOfItsFile(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser")
	b := lab.StartChromium(t)
	ann := newOwner(t, b, habits[1], lab.NewPeer(t, "--no-lan"), "ann-laptop")
	film := ann.write(t, 300*lab.KiB, "film.bin")
	ann.peer.Must(t, "add", film)
	newUser(b, ann.habit, serveToGuests(t, ann.peer, film))
	b.Await("the guest's page", `document.querySelector('a.main')`)
	for range 2 {
		b.SaveTo(t.TempDir())
		b.Run(`document.querySelector('a.main').click()`)
		b.AwaitSaved()
	}
	ann.peer.AwaitLines(t, func(e lab.Event) bool { return e.Number("bytes") > 300*lab.KiB }, "transfers", "--history")
	ann.press("Sharing")
	if row := ann.sees("Uploaded to {}"); !strings.Contains(row, "300 KiB") {
		t.Errorf("the upload is shown as %q, want 300 KiB", row)
	}
}
