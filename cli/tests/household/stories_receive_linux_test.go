package household

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

// filmOffer has Ann, who sends a film to Bob so slowly that it takes a minute. Neither has a daemon.
type filmOffer struct {
	*world
	ann, bob *device
	film     string // its content
}

func tellFilmOffer(t *testing.T, steps func(f filmOffer)) {
	tellStory(t, func(w *world) {
		f := filmOffer{w, w.addDevice("ann", w.home), w.addDevice("bob", w.home), makeNoise(1e6)}
		f.bob.id = w.capture(f.bob, "id", peerIDPattern.String())
		w.saveFile(f.ann, "film", f.film)
		steps(f)
	})
}

func (f filmOffer) send() *command {
	return f.launch(f.ann, "send --max-up 16K --to "+f.bob.id+" "+f.ann.dir+"/film")
}

// beginDownload returns when a part of the film has arrived.
func (f filmOffer) beginDownload(flags string) (receive, send *command) {
	receive = f.launch(f.bob, "receive --yes -o "+f.bob.dir+"/"+flags)
	f.awaitText(receive, "waiting for what is sent")
	send = f.send()
	f.awaitText(receive, `^fetching.* [1-9]\d ?%`)
	return receive, send
}

// failDownload shuts Ann's laptop until the download has failed.
func (f filmOffer) failDownload(receive *command) {
	f.ann.machine.Unplug()
	if !awaitScreen(receive, regexp.MustCompile(`(?m)^p2pshare: `), cutPatience) {
		f.t.Fatalf("%s has printed no error:\n%s", receive, receive.indentScreen())
	}
}

func (f filmOffer) expectEnd(c *command, exit int) {
	f.t.Helper()
	if f.awaitEnd(c); c.exit != exit {
		f.t.Errorf("%s has exit code %d, want %d:\n%s", c, c.exit, exit, c.indentScreen())
	}
}

func (f filmOffer) expectFilm(receive *command) {
	f.t.Helper()
	f.expectEnd(receive, exitDone)
	if got := f.bob.readFiles(); got["film"] != content(f.film) || got["film (2)"] != "" {
		f.t.Errorf("Bob has %q, want the film:\n%s", got.sortedPaths(), receive.indentScreen())
	}
}

func TestReceiveTriesAFailedOfferAgain(t *testing.T) {
	tellFilmOffer(t, func(f filmOffer) {
		f.saveFile(f.bob, "film", "the old cut")
		receive, send := f.beginDownload(" --force")
		f.failDownload(receive)
		time.Sleep(10 * time.Minute)

		f.ann.machine.Plug(f.home.wires, f.ann.host)
		f.expectFilm(receive)
		f.expectEnd(send, exitDone)
		if n := strings.Count(receive.screen.String(), "p2pshare: "); n != 1 {
			t.Errorf("%s has printed %d errors, want 1:\n%s", receive, n, receive.indentScreen())
		}
	})
}

func TestReceiveSucceedsWithASecondSend(t *testing.T) {
	tellFilmOffer(t, func(f filmOffer) {
		receive, send := f.beginDownload("")
		send.pressCtrlC()
		f.awaitEnd(send)
		f.awaitText(receive, "stopped sending")

		f.send()
		f.expectFilm(receive)
	})
}

func TestReceiveTakesOtherOffersBesideAFailedOne(t *testing.T) {
	tellFilmOffer(t, func(f filmOffer) {
		receive, _ := f.beginDownload("")
		f.failDownload(receive)

		cat := f.addDevice("cat", f.home)
		f.expect(cat, exitDone, "send --to "+f.bob.id+" "+f.saveFile(cat, "film", "another film"))
		f.expectEnd(receive, exitUnreachable)
		f.expect(f.bob, exitDone, "inbox", `waiting.*ann`)
	})
}

func TestReceiveSaysThatAnOfferIsWithdrawn(t *testing.T) {
	tellFilmOffer(t, func(f filmOffer) {
		receive := f.begin(f.bob, nil, "receive", "-o", f.bob.dir)
		f.awaitText(receive, "waiting for what is sent")
		send := f.send()
		f.awaitText(receive, `accept\?`)
		send.pressCtrlC()
		f.awaitEnd(send)

		receive.typeLine("y")
		f.awaitText(receive, "the sender has withdrawn this offer")
		f.refute(receive.screen.String(), "--bootstrap")

		f.send()
		f.awaitText(receive, `(?s)accept\?.*accept\?`)
		receive.typeLine("y")
		f.expectFilm(receive)
	})
}
