package household

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// expectOfList is expect for a command that reads list from standard input.
func (w *world) expectOfList(d *device, exit int, line, list string, patterns ...string) string {
	w.t.Helper()
	c := w.begin(d, strings.NewReader(list), strings.Fields(line)...)
	screen := w.awaitEnd(c)
	if c.exit != exit {
		w.t.Errorf("%s has exit code %d, want %d:\n%s", c, c.exit, exit, c.indentScreen())
	}

	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)" + pattern).MatchString(screen) {
			w.t.Errorf("%s has not printed %q:\n%s", c, pattern, c.indentScreen())
		}
	}
	return screen
}

// saveInvoices writes different files of one name into several folders, and returns their paths.
func (w *world) saveInvoices(d *device, count int) (paths []string) {
	for i := range count {
		path := fmt.Sprintf("%d/invoice.pdf", 2020+i)
		w.saveFile(d, path, path)
		paths = append(paths, path)
	}
	return paths
}

func (w *world) expectPathNames(d *device, want int) {
	w.t.Helper()
	screen := w.expect(d, exitDone, "pins")

	names := map[string]bool{}
	for _, name := range regexp.MustCompile(`\.path-[0-9a-f]{6}`).FindAllString(screen, -1) {
		names[name] = true
	}
	if len(names) != want {
		w.t.Errorf("pins lists %d second names, want %d:\n%s", len(names), want, screen)
	}
}

func TestListWithEqualNamesIsPinnedInItsOrder(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, nas := w.addServer("ann"), w.addServer("nas")
		w.createGroup(ann, nas)
		paths := w.saveInvoices(ann, 6)
		list := strings.Join(paths, "\n")

		w.expectOfList(ann, exitRefused, "pin -", list, "1 pinned, 5 failed$")
		w.expect(nas, exitDone, "get @office/invoice.pdf -o first")
		w.expectText(nas, "first", paths[0])

		w.expectOfList(ann, exitDone, "pin - --replace --wait", list, "6 pinned$")
		w.expectPathNames(ann, 5)
		w.expect(nas, exitDone, "get @office/invoice.pdf -o last")
		w.expectText(nas, "last", paths[5])
	})
}

func TestParallelPinsOfOneNameKeepEachPath(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, nas := w.addServer("ann"), w.addServer("nas")
		w.createGroup(ann, nas)

		var commands []*command
		for _, path := range w.saveInvoices(ann, 8) {
			commands = append(commands, w.launch(ann, "pin --replace "+path))
		}
		for _, c := range commands {
			w.awaitEnd(c)
			if c.exit != exitDone {
				t.Errorf("%s has exit code %d:\n%s", c, c.exit, c.indentScreen())
			}
		}
		w.expectPathNames(ann, 7)
	})
}

func TestListDoesNotCountALineThatItReplaces(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, nas := w.addServer("ann"), w.addServer("nas")
		w.createGroup(ann, nas)
		for _, name := range []string{"a", "b", "c", "d"} {
			w.saveFile(ann, "old/docs/"+name, name)
			w.saveFile(ann, "new/docs/"+name, name)
		}
		w.saveFile(ann, "new/docs/e", "e")

		w.expectOfList(ann, exitDone, "pin - --replace --wait", "old/docs\nnew/docs\n", "1 pinned, 1 replaced by a later line$")
		w.expectPathNames(ann, 0)
	})
}

func TestListIsReadAndReportedLikeSinglePins(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, nas, bob := w.addServer("ann"), w.addServer("nas"), w.addServer("bob")
		w.createGroup(ann, nas)
		w.saveFile(ann, "a", "of ann")
		w.saveFile(bob, "notes.txt", "of bob")
		w.expect(bob, exitDone, "add notes.txt")

		for _, list := range []string{"\ufeffa\r\n", "\xff\xfea\x00\r\x00\n\x00", "\xfe\xff\x00a"} {
			w.expectOfList(ann, exitDone, "pin - --wait", list, "^pinned  a  ", "2 of 2 are verified", "1 pinned$")
		}
		w.expectOfList(ann, exitRefused, "pin -", "notes.txt\n", "only a stranger")
		w.expectOfList(ann, exitDone, "pin -", bob.id+"/notes.txt\n", "keep your file")
	})
}

func TestPinSaysHowToGetFewerCopiesOrLessTime(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, nas := w.addServer("ann"), w.addServer("nas")
		w.createGroup(ann, nas)

		for name, flags := range map[string]string{"plain": " --wait", "secret": " --sealed --recovery-file words"} {
			w.saveFile(ann, name, name)
			pin := "pin " + name + flags
			w.refute(w.expect(ann, exitDone, pin), "the pin still")

			w.expect(ann, exitDone, pin+" --replicas 2", "still asks for 3 copies; for only 2, run the same command with --replace")
			w.expect(ann, exitDone, pin+" --expire 30d", "still stays permanently; .* --replace")
			w.refute(w.expect(ann, exitDone, pin+" --replicas 2 --replace"), "the pin still")
			w.refute(w.expect(ann, exitDone, pin+" --replicas 2"), "the pin still")
		}

		w.saveFile(ann, "copy", "plain")
		w.expect(ann, exitDone, "pin copy --replicas 1", "also pinned as plain, so it still asks for 2 copies")
	})
}

func TestWaitingListNamesItsObstacleOnceAndOutlastsOtherWaits(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		ann, nas, bob := w.addServer("ann"), w.addServer("nas"), w.addServer("bob")
		w.createGroup(ann, nas, bob)
		for _, name := range []string{"first", "single", "a", "b", "c"} {
			w.saveFile(ann, name, name)
		}
		w.expect(ann, exitDone, "pin first --wait")
		bob.switchOff()

		const obstacle = "does not answer"
		single := w.launch(ann, "pin single --wait")
		w.awaitText(single, obstacle)
		list := w.begin(ann, strings.NewReader("a\nb\nc\n"), "pin", "-", "--wait")
		w.awaitText(list, obstacle)
		single.pressCtrlC()
		w.awaitEnd(single)

		bob.machine.Plug(w.home.wires, bob.host)
		w.launchDaemon(bob)
		screen := w.awaitEnd(list)
		if list.exit != exitDone || strings.Count(screen, obstacle) != 1 || !strings.Contains(screen, "3 pinned\n") {
			t.Errorf("%s has exit code %d, want 3 pins and the obstacle once:\n%s", list, list.exit, list.indentScreen())
		}
	})
}
