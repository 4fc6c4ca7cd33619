package household

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// stayingCommands run a peer if no daemon does. Those that need real sockets or the events of a real disk are in cli/tests/e2e.
var stayingCommands = []struct {
	name   string
	shares bool // the command serves the recorded shares
	// start starts the command for Ann, about a file or directory of the given name, and waits until it is at work. The
	// result check fails the test unless the work is done, or continues.
	start func(d desk, name string) (c *command, check func())
}{
	{"get", false, startGet},
	{"add", true, startAdd},
	{"send", false, startSend},
	{"receive", false, startReceive},
	{"follow", false, startFollow},
}

// TestCommandsBesideEachOther tests promise 8 for each pair of commands: each does beside the other what it does alone,
// whichever ends first. It also tests promise 3: only add serves what was added earlier.
func TestCommandsBesideEachOther(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for _, first := range stayingCommands {
		for _, second := range stayingCommands {
			for _, ends := range []string{"first", "second"} {
				t.Run(fmt.Sprintf("%s %s %s ends", first.name, second.name, ends), func(t *testing.T) {
					tellStory(t, func(w *world) {
						d := newDesk(w)
						ended, checkFirst := first.start(d, "one")
						other, check := second.start(d, "two")
						remains := second
						if ends == "second" {
							ended = other
							check = checkFirst
							remains = first
						}
						d.interrupt(ended)
						d.awaitPayslip(remains.shares)
						check()
					})
				})
			}
		}
	}
}

// desk has Ann, who runs commands without a daemon and has added a payslip earlier, and Bob, who has a daemon.
type desk struct {
	*world
	ann, bob *device
}

func newDesk(w *world) desk {
	d := desk{w, w.addDevice("ann", w.home), w.addServer("bob")}
	w.expect(d.ann, exitDone, "add --exit "+w.saveFile(d.ann, "payslip", "payslip"))
	return d
}

// interrupt presses Ctrl-C once, and waits until the command has ended, or only runs the peer for the other one.
func (d desk) interrupt(c *command) {
	c.pressCtrlC()
	d.waitFor("the end of "+c.String(), func() bool { return !c.isRunning() || strings.Contains(c.screen.String(), "for another command") })
}

// awaitPayslip waits until Ann's peer runs, and Bob sees the payslip in its list, or does not.
func (d desk) awaitPayslip(isListed bool) {
	d.waitFor(fmt.Sprintf("Ann's peer to run with payslip listed = %t", isListed), func() bool {
		isRunning := strings.Contains(d.expect(d.ann, exitDone, "status --json"), `"running":true`)
		return isRunning && isListed == strings.Contains(d.awaitEnd(d.launch(d.bob, "find payslip --json")), `"name":"payslip"`)
	})
}

func (d desk) awaitFile(at *device, name, text string) {
	d.waitFor(name, func() bool { return at.readFiles()[name] == content(text) })
}

func startAdd(d desk, name string) (*command, func()) {
	c := d.launch(d.ann, "add --json "+d.saveFile(d.ann, name, name))
	d.awaitText(c, `"event":"ready"`)
	return c, func() { d.expect(d.bob, exitDone, "get "+name) }
}

func startSend(d desk, name string) (*command, func()) {
	c := d.launch(d.ann, "send --json "+d.saveFile(d.ann, name, name))
	code := d.awaitText(c, `"event":"offered".*?"code":"(.+?)"`)
	return c, func() {
		d.expect(d.bob, exitDone, "get "+code)
		d.awaitText(c, `"event":"sent"`)
	}
}

func startReceive(d desk, name string) (*command, func()) {
	c := d.launch(d.ann, "receive --yes")
	d.awaitText(c, "waiting for what is sent")
	return c, func() {
		d.expect(d.bob, exitDone, "send --to "+d.capture(d.ann, "id", peerIDPattern.String())+" "+d.saveFile(d.bob, name, name))
		d.awaitFile(d.ann, name, name)
	}
}

// startGet starts a download that takes minutes, until the check removes the limit.
func startGet(d desk, name string) (*command, func()) {
	data := make([]byte, 2<<20)
	rand.NewChaCha8([32]byte{name[0]}).Read(data)
	d.expect(d.bob, exitDone, "add "+d.saveFile(d.bob, name, string(data)))
	d.expect(d.bob, exitDone, "limits --max-up 16K")
	c := d.launch(d.ann, "get --json "+name+" -o "+filepath.Join(d.ann.dir, name))
	d.awaitText(c, `"phase":"fetching"`)
	return c, func() {
		if !c.isRunning() {
			d.t.Fatalf("%s has ended before the limit was removed:\n%s", c, c.indentScreen())
		}
		d.expect(d.bob, exitDone, "limits --max-up 0")
		d.awaitText(c, `"event":"done"`)
		d.awaitFile(d.ann, name, string(data))
	}
}

func startFollow(d desk, name string) (*command, func()) {
	d.saveFile(d.bob, name+"/old", "old")
	d.expect(d.bob, exitDone, "add "+name)
	c := d.launch(d.ann, "follow "+d.bob.id+"/"+name+" "+filepath.Join(d.ann.dir, name))
	d.awaitText(c, "until Ctrl-C")
	return c, func() {
		d.saveFile(d.bob, name+"/new", "new")
		d.expect(d.bob, exitDone, "add "+name)
		d.awaitFile(d.ann, name+"/new", "new")
	}
}

func TestDownloadOutlivesManyPeers(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		d := newDesk(w)
		add, _ := startAdd(d, "note")
		_, check := startGet(d, "film")

		// Each add replaces the peer that get has started when the previous add ended.
		for range 12 {
			d.interrupt(add)
			time.Sleep(time.Second)
			add, _ = startAdd(d, "note")
			time.Sleep(time.Second)
		}
		check()
	})
}
