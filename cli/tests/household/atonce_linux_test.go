package household

// TestCommandsAtOnce lets Bob type two errands at the same moment, while his daemon starts or restarts. The results must be those
// of the same errands in a row. The errands are in atonce_errands_linux_test.go.

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/tests/synclab"
)

// A daemonEvent is what happens to Bob's daemon.
type daemonEvent string

const (
	daemonIsOff    daemonEvent = "off"
	daemonStarts   daemonEvent = "starts"
	daemonRestarts daemonEvent = "restarts"
)

// A moment says when the daemon's event and the two errands begin.
type moment struct {
	name string
	play func(event, first, second func())
}

// inARow is the moment of the telling with which the others are compared.
var inARow = moment{name: "in-a-row"}

var moments = []moment{
	{"at-work", func(event, first, second func()) { first(); second(); time.Sleep(time.Second); event() }},
	{"first-at-work", func(event, first, second func()) { first(); time.Sleep(time.Second); second(); event() }},
	{"second-at-work", func(event, first, second func()) { second(); time.Sleep(time.Second); first(); event() }},
	leadBy(0), leadBy(3), leadBy(10), leadBy(30), leadBy(100), leadBy(-3), leadBy(-10), leadBy(-30), leadBy(-100),
}

// leadBy returns a moment at which the errands begin so many turns of the scheduler before the event, or after it for a negative
// number. A pause would be too long, because a short command takes no virtual time.
func leadBy(turns int) moment {
	return moment{fmt.Sprint("lead", turns), func(event, first, second func()) {
		early, late := func() { first(); second() }, event
		if turns < 0 {
			early, late = late, early
		}

		early()
		for range max(turns, -turns) {
			runtime.Gosched()
		}
		late()
	}}
}

// A pairing is one case of the comparison.
type pairing struct {
	first, second errand
	event         daemonEvent
	moment        moment
}

func (p pairing) String() string {
	return fmt.Sprintf("%s,%s,%s,%s", p.first.name, p.second.name, p.event, p.moment.name)
}

// usualPairings are in each sample, because they have shown faults.
var usualPairings = []string{
	"gets,add,off,first-at-work",
	"add,send,starts,first-at-work",
	"rm,pin,restarts,lead0",
	"receive,ls,restarts,at-work",
}

func TestCommandsAtOnce(t *testing.T) {
	testset.Slow(t)
	synclab.SilenceNotifications(t)
	wanted := map[string]*results{}
	for _, p := range choosePairings() {
		t.Run(p.String(), func(t *testing.T) {
			row := pairing{p.first, p.second, p.event, inARow}
			if wanted[row.String()] == nil {
				want := row.tell(t)
				if failures := want.results.listFailures(); len(failures) > 0 {
					t.Fatalf("in a row, %s:\n%s", strings.Join(failures, "; "), want.transcript)
				}
				wanted[row.String()] = want.results
			}

			got := p.tell(t)
			if difference := got.results.describeBeside(wanted[row.String()]); difference != "" {
				t.Errorf("%s\n%srepeat: go test ./cli/tests/household -sample -1 -run TestCommandsAtOnce/%s$", difference, got.transcript, p)
			}
		})
	}
}

// choosePairings returns as many cases as the flags and the set of tests ask for.
func choosePairings() []pairing {
	var all []pairing
	for i, first := range errands {
		for _, second := range errands[i:] {
			if first.takesAll && second.takesAll {
				continue
			}
			for _, event := range []daemonEvent{daemonIsOff, daemonStarts, daemonRestarts} {
				for _, m := range moments {
					if event == daemonRestarts || !(first.needsGroup || second.needsGroup) {
						all = append(all, pairing{first, second, event, m})
					}
				}
			}
		}
	}

	size := cmp.Or(*sampleSize, testset.Count(1, 100, -1))
	if size < 0 {
		return all
	}

	random := rand.New(rand.NewPCG(cmp.Or(*firstSeed, testset.Seed()), 1))
	isDrawn := map[string]bool{}
	for range size {
		isDrawn[all[random.IntN(len(all))].String()] = true
	}
	return slices.DeleteFunc(all, func(p pairing) bool { return !isDrawn[p.String()] && !slices.Contains(usualPairings, p.String()) })
}

// A sitting is one telling of a pairing. Ann's daemon is the other side of Bob's errands.
type sitting struct {
	*telling
	ann, bob *device
	event    daemonEvent
	daemon   *command // Bob's, or nil
	restart  *command // or nil
}

// A chore is an errand in a sitting.
type chore struct {
	errand
	subject  string // the name of its files
	lines    []string
	commands []*command
}

// tell returns a sitting that has ended.
func (p pairing) tell(t *testing.T) *sitting {
	s := &sitting{telling: &telling{results: newResults()}, event: p.event}
	tellStory(t, func(w *world) {
		s.world = w
		s.transcript = &transcript{began: time.Now(), dir: w.dir}
		first, second := &chore{errand: p.first, subject: "one"}, &chore{errand: p.second, subject: "two"}
		s.prepareChores(first, second)

		if p.moment.play == nil {
			s.beginEvent()
			s.recordEvent()
			for _, c := range []*chore{first, second} {
				s.beginChore(c)
				s.completeChores(c)
			}
		} else {
			p.moment.play(s.beginEvent, func() { s.beginChore(first) }, func() { s.beginChore(second) })
			s.completeChores(first, second)
			s.recordEvent()
		}
		s.recordFiles(s.bob)
	})
	return s
}

func (s *sitting) prepareChores(first, second *chore) {
	s.ann = s.addDaemon("ann")
	s.expect(s.ann, exitDone, "limits --max-up 200K") // so that a download takes some seconds

	s.bob = s.addLaptop("bob")
	s.bob.id = s.capture(s.bob, "id", peerIDPattern.String())
	if s.event == daemonRestarts {
		s.daemon = s.run(s.bob, "daemon --json")
		s.awaitText(s.daemon, `"peer_id"`)
	}
	if first.needsGroup || second.needsGroup {
		s.createGroup(s.bob, s.ann)
	}

	first.lines = first.prepare(s, first.subject)
	second.lines = second.prepare(s, second.subject)
	time.Sleep(settleTime)
}

func (s *sitting) beginEvent() {
	switch s.event {
	case daemonStarts:
		s.daemon = s.run(s.bob, "daemon --json")
	case daemonRestarts:
		s.restart = s.run(s.bob, "config apply")
	}
}

// recordEvent waits until the daemon has started or restarted.
func (s *sitting) recordEvent() {
	if s.restart != nil {
		s.recordExit(s.restart)
	}
	if s.daemon != nil {
		s.recordAnswer("the daemon runs:", s.shows(s.daemon, `"peer_id"`) && s.daemon.isRunning(), true)
	}
}

func (s *sitting) beginChore(c *chore) {
	for _, line := range c.lines {
		c.commands = append(c.commands, s.run(s.bob, "%s", line))
	}
}

// completeChores lets Ann do her part, and records the results. Bob ends no command before all have done their work.
func (s *sitting) completeChores(chores ...*chore) {
	time.Sleep(settleTime)
	hasWorked := map[*chore]bool{}
	for _, c := range chores {
		hasWorked[c] = c.check(s, c.subject, c.commands[0])
	}

	for _, c := range chores {
		if c.stays {
			c.commands[0].pressCtrlC()
		}
	}

	for _, c := range chores {
		for _, command := range c.commands {
			awaitExit(command, patience)
		}
		if c.hasCode && s.event == daemonRestarts && strings.Contains(c.commands[0].screen.String(), "the offer ended with it") {
			continue
		}

		s.recordAnswer(fmt.Sprintf("%s %s has worked:", c.name, c.subject), hasWorked[c], true)
		for i, command := range c.commands {
			s.results.facts[fmt.Sprintf("%s %s #%d", c.name, c.subject, i+1)] = describeExit(command)
		}
	}
}
