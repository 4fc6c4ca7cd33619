package household

import (
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

const exitTimeout = 8

func TestJoinSaysWhoIsOffAndBlamesNoTimeout(t *testing.T) {
	tellOutage(t, func(g *telling) {
		ann, bob := g.addDaemon("ann"), g.addDaemon("bob")
		g.createGroup(ann)
		invitation := g.invite(ann, "")
		ann.machine.Silence(longOutage)

		const dialNote = "^note: ann does not respond: waiting up to 5 seconds$"
		for _, flags := range []string{"", "--timeout 30s"} {
			g.refute(g.expect(bob, exitUnreachable, "group join "+invitation+" "+flags, dialNote, "the group does not answer: "+ann.id), "--timeout")
		}
		g.expect(bob, exitTimeout, "group join --timeout 3s "+invitation, "ann does not respond: waiting until the timeout ends")

		if screen := g.expectUnasked(bob, exitUnreachable, "group join "+invitation); !strings.Contains(screen, `the group does not answer: "ann"`) {
			t.Errorf("the terminal does not name Ann:\n%s", screen)
		}
	})
}

func TestCommandWhoseOwnTimeIsOverEndsWith8(t *testing.T) {
	testset.Slow(t)
	for _, hasDaemon := range []bool{false, true} {
		tellOutage(t, func(g *telling) {
			ann, bob := g.addDaemon("ann"), g.addLaptop("bob")
			if hasDaemon {
				g.launchDaemon(bob)
			}
			film := g.saveFile(ann, "film.mp4", makeNoise(2e6))
			g.expect(ann, exitDone, "config set max_up 20KB")
			g.expect(ann, exitDone, "config apply")
			g.expect(ann, exitDone, "add "+film)
			_, code := g.sendNoise(ann, 2e6)
			into := " -o " + bob.dir + "/"

			for _, line := range []string{
				"get film.mp4 --timeout 3s" + into,
				"get film.mp4 --timeout 3s --explain" + into, // the peer applies this timeout, and the next one
				"get " + code + " --timeout 3s" + into,
				"get film.mp4 other.mp4 --timeout 1ns" + into,
				"send --no-link --timeout 3s " + g.saveFile(bob, "note.txt", "a note"),
				"receive --timeout 3s" + into,
			} {
				began := time.Now()
				g.expect(bob, exitTimeout, line, "timed out, progress kept")
				if took := time.Since(began); took > 4*time.Second {
					t.Errorf("%s has taken %s", line, took)
				}
			}
		})
	}
}
