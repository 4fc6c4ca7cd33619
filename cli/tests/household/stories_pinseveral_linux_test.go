package household

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestSeveralPinsWaitAtTheSameTime(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		ann, bob, _ := w.addOffice()
		for _, name := range []string{"first", "a", "b", "c", "d"} {
			w.saveFile(ann, name, name)
		}
		w.expect(ann, exitDone, "pin first --wait")
		bob.switchOff()

		plain := w.launch(ann, "pin a ./missing b --wait")
		w.awaitText(plain, "b: .*does not answer")
		plain.pressCtrlC()
		w.awaitEnd(plain)
		w.awaitText(plain, `1 of 3 pins failed\n.*2 of 3 pins did not finish`)
		w.expect(ann, exitDone, "pins", `  a  `, `  b  `)

		sealed := w.begin(ann, nil, "pin", "c", "d", "--sealed")
		w.awaitText(sealed, "d: .*does not answer")
		bob.machine.Plug(w.home.wires, bob.host)
		w.launchDaemon(bob)

		screen := w.awaitEnd(sealed)
		if sealed.exit != exitDone || strings.Count(screen, "write it down") != 1 || strings.Count(screen, "you can delete") != 2 {
			t.Errorf("%s has exit code %d, want one recovery phrase and two safe pins:\n%s", sealed, sealed.exit, sealed.indentScreen())
		}
	})
}

func TestSeveralArgumentsKeepTheirQuestions(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(ann, bob)
		for _, name := range []string{"a", "b", "c"} {
			w.saveFile(ann, name, name+" of ann")
			w.saveFile(bob, name, name+" of bob")
		}
		w.expect(ann, exitDone, "pin a b c --wait")

		pin := w.begin(bob, nil, "pin", "b", "--replace", "--wait")
		w.awaitEnd(pin)
		if pin.exit != exitDone {
			t.Errorf("%s has exit code %d, want %d:\n%s", pin, pin.exit, exitDone, pin.indentScreen())
		}
		w.expectSecondNames(ann, 1)

		w.expect(bob, exitRefused, "unpin c b", "belongs to "+ann.id, "^unpinned  b ")
		w.refute(w.expect(bob, exitDone, "pins", `  a  `, `  c  `), "  b  ")
	})
}

func TestSeveralPinsRepeatNoResultWhenTheDaemonStops(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		ann, bob, _ := w.addOffice()
		for _, name := range []string{"first", "a", "b"} {
			w.saveFile(ann, name, name)
		}
		w.expect(ann, exitDone, "pin first --wait")
		bob.switchOff()

		pin := w.launch(ann, "pin ./missing a b --wait")
		w.awaitText(pin, "b: .*does not answer")
		w.expect(ann, exitDone, "stop")

		screen := w.awaitEnd(pin)
		if strings.Count(screen, "./missing:") != 1 || strings.Count(screen, "need a running daemon") != 2 {
			t.Errorf("%s has not printed one error for each argument:\n%s", pin, pin.indentScreen())
		}
	})
}
