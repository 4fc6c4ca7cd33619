package household

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

const (
	slowFilmSize = 3e6
	slowRate     = "--max-up 100KB"
)

// shareSlowly lets a command of d serve a film that takes half a minute.
func (g *telling) shareSlowly(d *device) *command {
	add := g.run(d, "add %s %s", slowRate, g.saveFile(d, "film.mp4", makeNoise(slowFilmSize)))
	g.awaitText(add, "^reach ")
	return add
}

// beginGet returns when a download of the film has run for some seconds.
func (g *telling) beginGet(d *device, inTerminal bool, flags string) (get *command) {
	line := fmt.Sprintf("get film.mp4 -o %s/ %s", d.dir, flags)
	if inTerminal {
		get = d.start(nil, strings.Fields(line)...)
	} else {
		get = g.run(d, "%s", line)
	}
	time.Sleep(8 * time.Second)
	return get
}

func (g *telling) expectNoGoodbye(get *command) {
	if strings.Contains(get.screen.String(), "stopped sharing") {
		g.t.Errorf("get says that the sharer has stopped:\n%s", g.transcript)
	}
}

func TestHowLongGetWaitsAfterCtrlC(t *testing.T) {
	for _, c := range []struct {
		name       string
		inTerminal bool
		flags      string
		wait       time.Duration
		exit       int
		note       string
	}{
		{"terminal", true, "", 30 * time.Second, exitUnreachable, `"ann" has stopped sharing: waiting up to 30 seconds`},
		{"script", false, "", 5 * time.Minute, exitUnreachable, "ann has stopped sharing: waiting up to 5 minutes"},
		{"short timeout", true, "--timeout 98s", 89 * time.Second, 8, `"ann" has stopped sharing: waiting until the timeout ends`},
		{"long timeout", true, "--timeout 1h", 5 * time.Minute, exitUnreachable, `"ann" has stopped sharing: waiting up to 5 minutes`},
	} {
		t.Run(c.name, func(t *testing.T) {
			tellOutage(t, func(g *telling) {
				ann, bob := g.addLaptop("ann"), g.addLaptop("bob")
				add := g.shareSlowly(ann)
				get := g.beginGet(bob, c.inTerminal, c.flags)

				add.interrupt()
				g.expectEnd(get, c.wait, c.wait+c.wait/4, false, c.note)
				if get.exit != c.exit {
					g.t.Errorf("get has exit code %d, want %d:\n%s", get.exit, c.exit, g.transcript)
				}
			})
		})
	}
}

func TestStopSaysGoodbyeAndARestartDoesNot(t *testing.T) {
	tellOutage(t, func(g *telling) {
		ann, bob := g.addLaptop("ann"), g.addLaptop("bob")
		g.awaitText(g.run(ann, "daemon --json %s", slowRate), `"peer_id"`)
		g.expect(ann, exitDone, "add "+g.saveFile(ann, "film.mp4", makeNoise(slowFilmSize)))
		get := g.beginGet(bob, true, "")

		g.expect(ann, exitDone, "config set no_relay true")
		g.expect(ann, exitDone, "config apply")
		time.Sleep(5 * time.Second)
		g.expectNoGoodbye(get)

		g.expect(ann, exitDone, "stop")
		g.expectEnd(get, 25*time.Second, 40*time.Second, false, `"ann" has stopped sharing`)
	})
}

func TestGetGoesOnIfTheSharerComesBackAfterAGoodbye(t *testing.T) {
	tellOutage(t, func(g *telling) {
		ann, bob := g.addLaptop("ann"), g.addLaptop("bob")
		add := g.shareSlowly(ann)
		get := g.beginGet(bob, true, "")

		add.interrupt()
		time.Sleep(20 * time.Second)
		g.awaitText(g.run(ann, "add %s %s/film.mp4", slowRate, ann.dir), "^reach ")
		time.Sleep(8 * time.Second)

		ann.machine.Silence(2 * time.Minute) // her goodbye no longer counts
		g.expectEnd(get, 2*time.Minute, 4*time.Minute, true, "has stopped sharing", waitingNote)
	})
}

func TestTerminationIsNoGoodbye(t *testing.T) {
	tellOutage(t, func(g *telling) {
		ann, bob := g.addLaptop("ann"), g.addLaptop("bob")
		add := g.shareSlowly(ann)
		get := g.beginGet(bob, true, "")

		add.end(connect.ErrTerminated)
		g.expectEnd(get, 5*time.Minute, 6*time.Minute, false, `"ann" `+waitingNote)
		g.expectNoGoodbye(get)
	})
}

func TestNoGoodbyeWhileAnotherCommandServes(t *testing.T) {
	tellOutage(t, func(g *telling) {
		ann, bob := g.addLaptop("ann"), g.addLaptop("bob")
		first := g.run(ann, "add %s %s", slowRate, g.saveFile(ann, "note.txt", "a note"))
		g.awaitText(first, "^reach ")
		g.shareSlowly(ann)
		get := g.beginGet(bob, true, "")

		first.interrupt()
		g.expectEnd(get, 0, time.Minute, true)
		g.expectNoGoodbye(get)
	})
}

func TestGoodbyeOfOneSourceShortensNoWaitForAnother(t *testing.T) {
	tellOutage(t, func(g *telling) {
		ann, bob, cat := g.addLaptop("ann"), g.addLaptop("bob"), g.addLaptop("cat")
		g.shareSlowly(ann)
		cats := g.shareSlowly(cat)
		get := g.beginGet(bob, true, "")

		ann.machine.Silence(time.Hour)
		cats.interrupt()
		time.Sleep(3 * time.Minute)
		g.awaitText(g.run(cat, "add %s/film.mp4", cat.dir), "^reach ")
		g.expectEnd(get, 0, time.Minute, true)
	})
}

func TestBackgroundGetSaysForWhomItWaitsAndKeepsTrying(t *testing.T) {
	testset.Slow(t)
	tellOutage(t, func(g *telling) {
		ann, bob := g.addLaptop("ann"), g.addDaemon("bob")
		add := g.shareSlowly(ann)
		g.beginGet(bob, true, "--background")

		add.interrupt()
		time.Sleep(time.Hour)
		g.expect(bob, exitDone, "transfers", `film\.mp4 +waiting for ann`)

		g.awaitText(g.run(ann, "add %s/film.mp4", ann.dir), "^reach ")
		time.Sleep(6 * time.Minute) // the longest pause between two dials
		g.expectFile(filepath.Join(bob.dir, "film.mp4"), makeNoise(slowFilmSize))
	})
}
