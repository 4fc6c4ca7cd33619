package household

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node/nodetest/wires"
)

const (
	// handshakeWrites is how often the dialling end writes in a handshake: the choice of TLS, and its two flights.
	handshakeWrites = 3
	// cutPatience is how long a person waits for a command. It is longer than a silence and the patience of the program together.
	cutPatience = 7 * time.Minute
	// newsTime is how long the sender waits for news after the receiver has finished and the outage is over.
	newsTime = time.Minute
	// spinWrites is how many writes in one instant show a loop without a pause. A whole undisturbed crowd needs about as many.
	spinWrites = 10_000
)

// A telling is one run of a story with at most one cut. Its steps record what happens, and expect nothing after the set-up.
type telling struct {
	*world
	cut              cut
	results          *results
	transcript       *transcript
	receiver, sender *device

	mu              sync.Mutex // guards the following fields, which the writers of messages change
	messages        int
	isCountOver     bool
	outageEndAt     time.Time
	instant         time.Time // of the latest write
	writesInInstant int
	hasSpun         bool
}

// tellWith returns a telling that has ended.
func (s cutStory) tellWith(t *testing.T, c cut) *telling {
	g := &telling{cut: c, results: newResults()}
	hasEnded := false
	defer func() {
		if !hasEnded {
			t.Logf("the telling with -story %s -cut %s -message %d broke off:\n%s", s.name, c.outage, c.message, g.transcript)
		}
	}()

	tellStory(t, func(w *world) {
		g.world = w
		g.transcript = &transcript{began: time.Now(), dir: w.dir}
		s.tell(g)
		g.stopCounting()
		g.transcript.add("", "the story ends")
	})
	g.recordAnswer("devices repeat requests without a pause:", g.hasSpun, false)
	hasEnded = true
	return g
}

func (g *telling) addLaptop(name string) *device {
	d := g.addDevice(name, g.home)
	d.transcript = transcriptOf{g.transcript, name}
	return d
}

// addDaemon adds a device on which a daemon runs.
func (g *telling) addDaemon(name string) *device {
	d := g.addLaptop(name)
	d.id = g.awaitText(g.run(d, "daemon --json"), `"peer_id":"(\w+)"`)
	return d
}

// run starts a command as a script does. Its paths must be absolute, because all devices have one working directory.
func (g *telling) run(d *device, format string, args ...any) *command {
	line := fmt.Sprintf(format, args...)
	g.transcript.add(d.name, "$ "+line)
	if *showsLogs {
		line += " -vv"
	}
	return g.launch(d, line)
}

// countMessages counts all messages of the receiver, from the end of its handshake with the sender on, and makes the cut.
func (g *telling) countMessages(receiver, sender *device) {
	synctest.Wait()
	g.receiver = receiver
	g.sender = sender
	g.internet.Observe(g.observeMessage)
}

func (g *telling) observeMessage(m wires.Message) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.checkForSpin()

	from, to := g.findDevice(m.From), g.findDevice(m.To)
	involves := func(d *device) bool { return d == from || d == to }
	hasBegun := g.messages > 0 || (involves(g.sender) && m.CallerWrites >= handshakeWrites)
	if g.isCountOver || !involves(g.receiver) || !hasBegun {
		return
	}

	g.messages++
	if *showsLogs {
		g.transcript.add("", fmt.Sprintf("message %d: %d bytes from %s to %s", g.messages, m.Size, from.name, to.name))
	}
	if g.messages == g.cut.message && g.cut.outage != noOutage {
		g.beginOutage(g.receiver)
	}
}

func (g *telling) findDevice(m *wires.Machine) *device {
	return g.devices[slices.IndexFunc(g.devices, func(d *device) bool { return d.machine == m })]
}

// checkForSpin ends a loop of requests without a pause, which would stop the virtual time for ever. The caller holds mu.
func (g *telling) checkForSpin() {
	if !time.Now().Equal(g.instant) {
		g.instant = time.Now()
		g.writesInInstant = 0
	}

	g.writesInInstant++
	if g.writesInInstant == spinWrites {
		g.hasSpun = true
		g.transcript.add("", "the devices SPIN, so all are cut off")
		for _, d := range g.devices {
			d.machine.Silence(time.Hour)
		}
	}
}

// beginOutage makes the cut. The caller holds mu.
func (g *telling) beginOutage(d *device) {
	g.transcript.add("", fmt.Sprintf("CUT of %s after message %d: %s", d.name, g.messages, g.cut.outage))
	g.outageEndAt = time.Now().Add(silences[g.cut.outage])
	switch g.cut.outage {
	case reset:
		d.machine.ResetConnections()
	case closing:
		d.machine.CloseConnections()
	case halfMessage:
		d.machine.CloseInsideMessage()
	default:
		d.machine.Silence(silences[g.cut.outage])
	}
}

// stopCounting ends the part of the story in which a cut can begin. It returns the time that is left of the outage.
func (g *telling) stopCounting() time.Duration {
	synctest.Wait()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.isCountOver = true
	return max(0, time.Until(g.outageEndAt))
}

// awaitScreen waits until the screen of a command matches a pattern, the command ends, or the time is over. It reports whether
// the screen matches.
func awaitScreen(c *command, pattern *regexp.Regexp, atMost time.Duration) bool {
	tired := time.After(atMost)
	for !pattern.MatchString(c.screen.String()) {
		select {
		case <-c.screen.changed:
		case <-c.ended:
			return pattern.MatchString(c.screen.String())
		case <-tired:
			return false
		}
	}
	return true
}

// awaitExit waits until a command ends, or the time is over.
func awaitExit(c *command, atMost time.Duration) {
	select {
	case <-c.ended:
	case <-time.After(atMost):
	}
}

// leave presses Ctrl-C in all commands of a device, and switches it off.
func (g *telling) leave(d *device) {
	g.transcript.add("", d.name+" leaves")
	d.switchOff()
}

// A transcript has all screens of a telling, in the order in which their lines were printed.
type transcript struct {
	began time.Time
	dir   string // of the world

	mu    sync.Mutex
	lines []string // guarded by mu
}

func (t *transcript) add(device, text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for line := range strings.Lines(text) {
		if !progressPattern.MatchString(line) {
			t.lines = append(t.lines, fmt.Sprintf("%8.3fs %-3s  %s\n", time.Since(t.began).Seconds(), device, strings.TrimSuffix(line, "\n")))
		}
	}
}

var logTimePattern = regexp.MustCompile(`time=\S+ level=`)

func (t *transcript) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := strings.Join(t.lines, "")
	return shorten(logTimePattern.ReplaceAllString(strings.ReplaceAll(text, t.dir, ""), "  "))
}

// transcriptOf writes the lines of one device to a transcript.
type transcriptOf struct {
	transcript *transcript
	device     string
}

func (t transcriptOf) Write(p []byte) (int, error) {
	t.transcript.add(t.device, string(p))
	return len(p), nil
}
