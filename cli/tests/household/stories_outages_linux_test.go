package household

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/node/nodetest/wires"
)

// These stories have outages that are longer than the patience of the program. TestInterruptions has the short ones.

const longOutage = 20 * time.Minute

// tellOutage tells a story with the steps of TestInterruptions, but without a comparison.
func tellOutage(t *testing.T, story func(*telling)) {
	cutStory{name: t.Name(), tell: story}.tellWith(t, cut{outage: noOutage})
}

// silenceAfter cuts d off for longOutage, after its first message that matches.
func (g *telling) silenceAfter(d *device, matches func(wires.Message) bool) {
	var once sync.Once
	g.internet.Observe(func(m wires.Message) {
		if (m.From == d.machine || m.To == d.machine) && matches(m) {
			once.Do(func() { d.machine.Silence(longOutage) })
		}
	})
}

// photoSize is the size of a file that fits into one message, and is larger than all others after the handshake.
const photoSize = 2000

func hasData(m wires.Message) bool { return followsHandshake(m) && m.Size > photoSize }

// followsHandshake matches the messages of a connection that was accepted.
func followsHandshake(m wires.Message) bool { return m.CallerWrites > handshakeWrites }

// expectEnd checks that c ends between two times from now, whether it succeeds, and what its screen says.
func (g *telling) expectEnd(c *command, earliest, latest time.Duration, succeeds bool, texts ...string) {
	began := time.Now()
	awaitExit(c, latest)
	if took := time.Since(began); c.isRunning() || took < earliest || describeExit(c).isExpected != succeeds {
		g.t.Errorf("%s has taken %s, want %s to %s, and success: %t\n%s", subjectOf(c), took, earliest, latest, succeeds, g.transcript)
	}
	g.expectTexts(c, texts...)
}

func (g *telling) expectTexts(c *command, texts ...string) {
	for _, text := range texts {
		if !strings.Contains(c.screen.String(), text) {
			g.t.Errorf("%s does not say %q:\n%s", subjectOf(c), text, g.transcript)
		}
	}
}

// sendNoise lets d send one file, and returns the command and its code.
func (g *telling) sendNoise(d *device, size int) (send *command, code string) {
	send = g.run(d, "send --no-link %s", g.saveFile(d, "photo.jpg", makeNoise(size)))
	return send, g.awaitText(send, `^ +(\d{4}-[a-z-]+)\n`)
}

func TestUnconfirmedArrivalIsUnknown(t *testing.T) {
	tellOutage(t, func(g *telling) {
		ann, bob, cat := g.addLaptop("ann"), g.addLaptop("bob"), g.addLaptop("cat")
		send, code := g.sendNoise(ann, photoSize)

		g.silenceAfter(bob, hasData)
		g.expectEnd(g.run(bob, "get %s -o %s/", code, bob.dir), 45*time.Second, 90*time.Second, true, "it is unknown whether ann")
		g.expectTexts(send, "everything was sent, but it is unknown whether it has arrived")
		g.expectEnd(g.run(cat, "get %s -o %s/", code, cat.dir), 0, time.Minute, false)

		time.Sleep(longOutage)
		g.expectEnd(g.run(cat, "get %s -o %s/", code, cat.dir), 0, time.Minute, false, "the code has been used")
		if strings.Contains(send.screen.String(), "stopped") {
			g.t.Errorf("ann reads that bob has stopped:\n%s", g.transcript)
		}

		g.expectEnd(g.run(bob, "get %s -o %s/", code, bob.dir), 0, time.Minute, true)
		g.expectEnd(send, 0, time.Minute, true, "delivered to")
	})
}

func TestOfferThatExpiresUnconfirmedSaysSo(t *testing.T) {
	testset.Slow(t)
	tellOutage(t, func(g *telling) {
		ann, bob := g.addLaptop("ann"), g.addLaptop("bob")
		send, code := g.sendNoise(ann, photoSize)

		g.silenceAfter(bob, hasData)
		g.expectEnd(g.run(bob, "get %s --timeout 20s -o %s/", code, bob.dir), 0, 20*time.Second, true)
		g.expectEnd(send, 0, 2*time.Hour, false, "the offer has expired; it is unknown whether")
	})
}

func TestCodeStillWorksIfOnlyAPartWasSent(t *testing.T) {
	tellOutage(t, func(g *telling) {
		ann, bob, cat := g.addLaptop("ann"), g.addLaptop("bob"), g.addLaptop("cat")
		send := g.run(ann, "send --no-link --max-up 500KB %s", g.saveFile(ann, "film.mp4", makeNoise(2e6)))
		code := g.awaitText(send, `^ +(\d{4}-[a-z-]+)\n`)

		get := g.run(bob, "get %s -o %s/", code, bob.dir)
		time.Sleep(time.Second)
		bob.machine.Unplug()
		awaitExit(get, cutPatience)

		g.expectTexts(send, "it is unknown what has arrived: the same code still works")
		g.expectEnd(g.run(cat, "get %s -o %s/", code, cat.dir), 0, time.Minute, true)
	})
}

func TestSearchForCodeWaitsOnlyForADeviceThatWasReached(t *testing.T) {
	tellOutage(t, func(g *telling) {
		ann, bob := g.addLaptop("ann"), g.addLaptop("bob")
		_, code := g.sendNoise(ann, 100)
		other := map[bool]string{true: "2", false: "1"}[code[0] == '1'] + code[1:]
		g.expectEnd(g.run(bob, "get %s -o %s/", other, bob.dir), 0, 15*time.Second, false)

		g.silenceAfter(bob, followsHandshake)
		get := g.run(bob, "get %s -o %s/", code, bob.dir)
		g.expectEnd(get, 5*time.Minute, 6*time.Minute, false, "does not respond: waiting up to 5 minutes", "has stopped responding")

		time.Sleep(longOutage)
		g.expectEnd(g.run(bob, "get %s -o %s/", code, bob.dir), 0, time.Minute, true)
	})
}

func TestJoinWaitsOnlyForAMemberThatWasReached(t *testing.T) {
	testset.Slow(t)
	tellOutage(t, func(g *telling) {
		ann, bob, cat := g.addDaemon("ann"), g.addDaemon("bob"), g.addDaemon("cat")
		g.createGroup(ann)
		forBob, forCat := g.invite(ann, ""), g.invite(ann, "")

		g.silenceAfter(bob, func(m wires.Message) bool { return m.From == ann.machine && m.Size > 600 && followsHandshake(m) })
		join := g.run(bob, "group join %s", forBob)
		g.expectEnd(g.run(bob, "group create other"), 0, 10*time.Second, true)
		g.expectEnd(join, 4*time.Minute, 6*time.Minute, false, "ann does not respond: waiting up to 5 minutes", "the group does not answer: "+ann.id)
		g.expectEnd(g.run(bob, "group join --timeout 20s %s", forBob), 0, 21*time.Second, false)

		time.Sleep(longOutage)
		g.expectEnd(g.run(bob, "group join %s", forBob), 0, time.Minute, true)
		g.expectEnd(g.run(cat, "group join %s", forBob), 0, time.Second, false, "not valid")

		g.leave(ann)
		g.expectEnd(g.run(cat, "group join %s", forCat), 0, 20*time.Second, false)
	})
}
