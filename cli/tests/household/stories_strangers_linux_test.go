package household

import (
	"testing"
	"time"
)

// addDaemon starts a device that calls itself alias, and returns it with the command of its daemon.
func (w *world) addDaemon(name, alias string) (*device, *command) {
	d := w.addDevice(name, w.home)
	daemon := w.launch(d, "daemon --json --alias "+alias)
	d.id = w.awaitText(daemon, `"peer_id":"(\w+)"`)
	return d, daemon
}

func (w *world) stopDaemon(daemon *command) {
	daemon.pressCtrlC()
	w.awaitEnd(daemon)
}

func TestReceiversNameKeepsItsDevice(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, annsDaemon := w.addDaemon("ann", "ann")
		bob, bobsDaemon := w.addDaemon("bob", "laptop")
		for _, name := range []string{"monday", "beside", "later", "tax"} {
			w.saveFile(ann, name, name)
		}
		w.expect(ann, exitDone, "add monday --to laptop")

		cat, catsDaemon := w.addDaemon("cat", "Laptop")
		w.repeatUntil(ann, "lan --json", cat.id)
		w.expect(ann, exitDone, "add beside --to laptop --json", bob.id)

		w.stopDaemon(bobsDaemon)
		w.stopDaemon(annsDaemon)
		w.launchDaemon(ann)
		remedy := "p2pshare trust " + cat.id + " --as (?i:laptop)"
		for _, line := range []string{"add tax --to laptop", "add tax later --to LAPTOP -q", "send tax --to ‘laptop’"} {
			w.expect(ann, exitRefused, line, bob.id+".*"+cat.id, remedy)
		}
		w.refute(w.expect(ann, exitDone, "ls"), "tax")

		w.stopDaemon(catsDaemon)
		time.Sleep(time.Minute)
		w.expect(ann, exitDone, "add later --to laptop --json", bob.id)

		w.expect(ann, exitDone, "trust "+cat.id+" --as laptop")
		w.expect(ann, exitDone, "add tax --to laptop --json", cat.id)
	})
}

func TestLookAtADeviceBindsNoName(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		cat, catsDaemon := w.addDaemon("cat", "laptop")
		w.saveFile(cat, "menu", "menu")
		w.expect(cat, exitDone, "add menu")
		w.expect(ann, exitDone, "ls laptop", "menu")
		w.expect(ann, exitDone, "get laptop/menu")
		w.stopDaemon(catsDaemon)

		bob, _ := w.addDaemon("bob", "laptop")
		w.repeatUntil(ann, "lan --json", bob.id)
		w.saveFile(ann, "tax", "tax")
		w.expect(ann, exitDone, "add tax --to laptop --json", bob.id)
	})
}

func TestEnterTakesNoSimilarName(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, cat := w.addServer("ann"), w.addServer("cat")
		w.saveFile(cat, "talk.mp5", "forged")
		w.expect(cat, exitDone, "add talk.mp5")

		const question = `Download "talk.mp5"\?`
		w.answerOnce(ann, "get talk.mp4", question, "", exitNotFound)
		w.answerOnce(ann, "get talk.mp4", question, "y", exitDone)
	})
}

func TestPinTakesNoStrangersFileUnasked(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, cat := w.addServer("ann"), w.addServer("cat")
		w.expect(ann, exitDone, "group create office")
		w.saveFile(cat, "report.pdf", "forged")
		w.expect(cat, exitDone, "add report.pdf")

		for _, words := range []string{"report.pdf", "report.pdf --replace -q", "report.pdf --json", "cat/report.pdf"} {
			w.expect(ann, exitRefused, "pin "+words, "name it as "+cat.id+"/report.pdf")
		}
		const question = `Pin it from "cat"`
		w.answerOnce(ann, "pin report.pdf", question, "", exitRefused)
		w.refute(w.expect(ann, exitDone, "pins"), "report.pdf")

		w.answerOnce(ann, "pin report.pdf", question, "y", exitDone)
		w.expect(ann, exitDone, "pins", "report.pdf")
	})
}
