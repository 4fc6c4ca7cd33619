package household

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/node/nodetest/wires"
)

const waitingNote = "does not respond: waiting up to 5 minutes"

func (g *telling) expectFile(path, want string) {
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		g.t.Errorf("%s has not arrived: %v\n%s", path, err, g.transcript)
	}
}

func TestGetWaitsFiveMinutesForADeviceThatWasReached(t *testing.T) {
	for step, isCutAfter := range map[string]func(wires.Message) bool{"name": followsHandshake, "data": hasData} {
		t.Run(step, func(t *testing.T) {
			tellOutage(t, func(g *telling) {
				ann, bob := g.addLaptop("ann"), g.addLaptop("bob")
				g.awaitText(g.run(ann, "add %s", g.saveFile(ann, "film.mp4", makeNoise(300_000))), "^reach ")
				g.expectEnd(g.run(bob, "get flim.mp4 -o %s/", bob.dir), 0, 10*time.Second, false)

				g.silenceAfter(bob, isCutAfter)
				g.expectEnd(g.run(bob, "get film.mp4 -o %s/", bob.dir), 5*time.Minute, 6*time.Minute, false, waitingNote)
				g.expectEnd(g.run(bob, "get film.mp4 -o %s/", bob.dir), 0, 15*time.Second, false)
			})
		})
	}
}

func TestOldConnectionToAGoneDeviceCostsSeconds(t *testing.T) {
	for _, asksForLink := range []bool{false, true} {
		tellOutage(t, func(g *telling) {
			ann, bob := g.addDaemon("ann"), g.addDaemon("bob")
			what := g.awaitText(g.run(ann, "add %s", g.saveFile(ann, "film.mp4", "the film")), `^link +(\S+)`)
			g.expectEnd(g.run(bob, "ls %s/film.mp4", ann.id), 0, 10*time.Second, true)
			if !asksForLink {
				what = ann.id + "/flim.mp4"
			}

			ann.machine.Silence(longOutage)
			time.Sleep(time.Second)
			g.expectEnd(g.run(bob, "get %s -o %s/", what, bob.dir), 0, time.Minute, false)
		})
	}
}

func TestTimeoutDecidesHowLongANameIsAskedFor(t *testing.T) {
	testset.Slow(t)
	for _, c := range []struct {
		timeout time.Duration
		exit    int
	}{{30 * time.Second, exitUnreachable}, {longOutage + 2*time.Minute, exitDone}} {
		t.Run(c.timeout.String(), func(t *testing.T) {
			tellOutage(t, func(g *telling) {
				ann, bob := g.addLaptop("ann"), g.addLaptop("bob")
				g.awaitText(g.run(ann, "add %s", g.saveFile(ann, "film.mp4", "the film")), "^reach ")

				g.silenceAfter(bob, followsHandshake)
				get := g.run(bob, "get film.mp4 --timeout %s -o %s/", c.timeout, bob.dir)
				awaitExit(get, c.timeout+time.Second)
				if get.isRunning() || get.exit != c.exit {
					g.t.Errorf("get does not end with %d:\n%s", c.exit, g.transcript)
				}
			})
		})
	}
}

func TestBackgroundGetWaitsForASharerWhoIsOff(t *testing.T) {
	tellOutage(t, func(g *telling) {
		ann, bob := g.addDaemon("ann"), g.addDaemon("bob")
		link := g.awaitText(g.run(ann, "add %s", g.saveFile(ann, "film.mp4", "the film")), `^link +(\S+)`)

		ann.machine.Silence(longOutage)
		time.Sleep(time.Minute)
		g.expect(bob, exitDone, fmt.Sprintf("get %s --background -o %s/", link, bob.dir))
		g.expect(bob, exitDone, fmt.Sprintf("get flim.mp4 --background -o %s/", bob.dir))

		time.Sleep(time.Minute)
		if list := g.expect(bob, exitDone, "transfers"); regexp.MustCompile(`failed.*film\.mp4`).MatchString(list) {
			g.t.Errorf("the waiting download is listed as failed:\n%s", list)
		}
		g.expect(bob, exitDone, "transfers", `film\.mp4 +waiting for ann`)

		time.Sleep(longOutage + 6*time.Minute)
		g.expectFile(filepath.Join(bob.dir, "film.mp4"), "the film")
		g.awaitText(g.run(bob, "transfers"), `failed .*flim\.mp4`)
	})
}

func TestItemsOfAnOfferWaitTogether(t *testing.T) {
	tellOutage(t, func(g *telling) {
		ann, bob := g.addLaptop("ann"), g.addLaptop("bob")
		var paths []string
		for i := range 24 {
			paths = append(paths, g.saveFile(ann, fmt.Sprintf("%d.jpg", i), makeNoise(20_000+i)))
		}
		code := g.awaitText(g.run(ann, "send --no-link --max-up 100KB %s", strings.Join(paths, " ")), `^ +(\d{4}-[a-z-]+)\n`)

		get := g.run(bob, "get %s -o %s/", code, bob.dir)
		time.Sleep(2 * time.Second)
		bob.machine.Silence(4 * time.Minute)
		g.expectEnd(get, 4*time.Minute, 5*time.Minute, true)

		g.expectFile(filepath.Join(bob.dir, "23.jpg"), makeNoise(20_023))
		if count := strings.Count(get.screen.String(), waitingNote); count != 1 {
			g.t.Errorf("get says %d times that it waits, want once:\n%s", count, g.transcript)
		}
	})
}
