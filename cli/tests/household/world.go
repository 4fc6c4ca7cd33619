package household

import (
	"math/rand/v2"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/nodetest/wires"
)

// stepsPerHistory is a compromise: a longer history has more names in use, and each visit of a stranger takes longer.
const stepsPerHistory = 18

// lastVisitsMax is how many strangers come at the end of a history. One costs as much processor time as six steps.
const lastVisitsMax = 2

// settleTime is how long people wait after a change of the network, until they expect it to work.
const settleTime = 6 * time.Second

// world is the state of one history. Only the goroutine of Run uses it.
type world struct {
	t      *testing.T
	random *rand.Rand
	dir    string
	story  *Story
	check  *checker

	internet   wires.Internet
	home, cafe *place
	people     []*device
	devices    []*device // those of people, strangers and bootstrap peers
	joinLines  map[network]string
	versions   int // the number of file contents that people have made

	isCompared bool     // the history is told twice, so people avoid what depends on timing
	speller    *speller // nil: people type real names

	fullDisk atomic.Pointer[device] // the device whose disk is full, or nil; daemons read it
}

// A place is a local network.
type place struct {
	name  string
	wires *wires.Network
}

// A network is what a device joins with the line of a bootstrap peer.
type network string

const (
	noNetwork     network = ""
	openNetwork   network = "open"
	closedNetwork network = "closed"
)

// Run tells one history. Call it inside synctest.Test, at a time after that of all real files. The same seed makes the same
// choices, as long as the program answers in the same way.
func Run(t *testing.T, seed uint64) *Story {
	w := newWorld(t, seed)
	defer w.switchOffAll()
	for _, name := range []string{"ann", "bob", "cat", "dan"}[:3+w.random.IntN(2)] {
		w.addPerson(name)
	}
	w.makeAcquaintances()
	for step := range stepsPerHistory {
		w.takeStep(steps)
		if step == stepsPerHistory/2 && w.happens(0.4) {
			w.visit(pick(w, w.listViewpoints()))
		}
	}
	last := w.listViewpoints()
	w.random.Shuffle(len(last), func(i, j int) { last[i], last[j] = last[j], last[i] })
	for _, from := range last[:min(len(last), lastVisitsMax)] {
		w.visit(from)
	}
	return w.story
}

// newWorld returns a world without devices. The caller ends it with switchOffAll.
func newWorld(t *testing.T, seed uint64) *world {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}

	w := &world{t: t, random: rand.New(rand.NewPCG(seed, 1)), dir: dir, story: newStory(), joinLines: map[network]string{}}
	t.Chdir(w.dir)
	w.check = newChecker(w.story)
	w.home = w.addPlace("home", "192.168.1.0/24")
	w.cafe = w.addPlace("the café", "192.168.1.0/24")
	return w
}

func (w *world) addPlace(name, subnet string) *place {
	return &place{name, w.internet.AddNetwork(subnet)}
}

// addPerson adds a device at home, with some files.
func (w *world) addPerson(name string) {
	d := w.addDevice(name, w.home)
	w.people = append(w.people, d)
	w.writeUsualFiles(d)
	if w.happens(0.25) {
		w.joinNetwork(d, openNetwork)
	}
	if w.happens(0.65) {
		w.typeCommand(d, "daemon")
	}
}

func (w *world) writeUsualFiles(d *device) {
	for _, paths := range usualFiles {
		if !w.happens(0.6) {
			continue
		}
		for _, path := range paths {
			if len(paths) == 1 || w.happens(0.7) {
				w.writeFile(d, path)
			}
		}
	}
	w.story.tell("%s has %s", d.name, d.listTopLevel())
}

// readJoinLine returns the command that joins a network. It starts the bootstrap peer when it is first needed.
func (w *world) readJoinLine(n network) string {
	if w.joinLines[n] == "" {
		args := []string{"bootstrap"}
		subnet := "44.9.0.0/24"
		if n == closedNetwork {
			args = []string{"bootstrap", "--closed"}
			subnet = "44.8.0.0/24"
		}
		server := w.addDevice(string(n)+"-server", w.addPlace("a data centre", subnet))
		c := server.start(nil, args...)
		w.await(c)
		w.joinLines[n] = findLabeled(c.screen.String(), "join")
	}
	return w.joinLines[n]
}

// pause lets time pass, and then checks what has happened meanwhile.
func (w *world) pause(d time.Duration) {
	time.Sleep(d)
	for _, d := range w.people {
		for _, c := range d.commands {
			w.answerQuestion(c)
		}
	}
	w.check.lookAround()
}

func (w *world) switchOffAll() {
	for _, d := range w.devices {
		d.switchOff()
	}
	time.Sleep(2 * time.Minute) // the goroutines of libp2p that still wait for a timeout end
}

func (w *world) happens(chance float64) bool { return w.random.Float64() < chance }

func pick[T any](w *world, choices []T) T { return choices[w.random.IntN(len(choices))] }

// must ends the test after an error of the lab itself.
func (w *world) must(err error) {
	if err != nil {
		w.t.Fatal(err)
	}
}
