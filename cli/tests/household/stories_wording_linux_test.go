package household

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

// A terminal says each fact once, and without the kind of the error. A script keeps the lines that it knows.

func (w *world) expectLine(screen, pattern string) {
	w.t.Helper()
	if !regexp.MustCompile(`(?m)` + pattern + `\s*$`).MatchString(screen) {
		w.t.Errorf("no line ends with %q:\n%s", pattern, screen)
	}
}

func TestRefusalIsOneSentence(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.shareTalkAndPhotos(ann)

		w.expectLine(w.expectUnasked(ann, exitRefused, "follow ann/Photos copy"), `this device is its publisher`)
		w.expectLine(w.expectUnasked(bob, exitNotFound, "get Photos --include *.png"), `matches the patterns`)
		w.expect(bob, exitNotFound, "get Photos --include *.png", `matches the patterns: not found`)
		w.expectLine(w.expectUnasked(bob, exitUsage, "sync --undo"), `p2pshare sync --undo ~/notes`)
	})
}

func TestMistakesWithACodeGetOneRemedy(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		send := w.launch(ann, "send "+w.saveFile(ann, "talk.mp4", "talk"))
		w.awaitText(send, `get \d+-[a-z-]+`)
		code := regexp.MustCompile(`get (\d+-[a-z-]+)`).FindStringSubmatch(send.indentScreen())[1]
		number, _, _ := strings.Cut(code, "-")

		w.expectLine(w.expectUnasked(bob, exitUsage, "ls "+code), `hint: download it with p2pshare get CODE`)
		w.expectLine(w.expectUnasked(bob, exitRefused, "get "+number+"-shrimp-oil-dentist"), `wrong code: check its words \(2 tries are left\)`)
		send.pressCtrlC()
		w.awaitEnd(send)
	})
}

func TestFallbackThatFailsIsNotAnnounced(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.shareTalkAndPhotos(ann)
		w.expect(bob, exitDone, "get talk.mp4 --no-serve")
		w.moveFile(bob, "talk.mp4", "old.mp4")
		w.expect(ann, exitDone, "rm talk.mp4")
		time.Sleep(settleTime)

		screen := w.expectUnasked(bob, exitNotFound, "get talk.mp4")
		w.expectLine(screen, `"ann" has stopped sharing it, and no other source answers`)
		w.refute(screen, "using the version")
	})
}

func TestSharerReadsWhichFolderAPartIsOf(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addDevice("ann", w.home), w.addServer("bob")
		w.saveFiles(ann, "Course/week1/a.pdf Course/week1/b.pdf")
		w.saveFile(ann, "Course/film", strings.Repeat("film", 256<<10))
		add := w.begin(ann, nil, "add", "Course")
		w.awaitText(add, "until Ctrl-C")

		w.expect(bob, exitDone, "get Course/week1")
		w.awaitText(add, `sent +Course, .* of 1.0 MiB, to `)
		time.Sleep(settleTime)
		add.pressCtrlC()
		w.refute(w.awaitEnd(add), "0 of 1")
	})
}

func TestSearchAmongNeighborsNamesNoWiderNetwork(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.expect(ann, exitDone, "add "+w.saveFile(ann, "film", makeNoise(5e6)))
		w.expect(ann, exitDone, "limits --max-up 100KB")

		get := w.begin(bob, nil, "get", "film")
		time.Sleep(10 * time.Second)
		w.expect(ann, exitDone, "rm film")
		w.expectLine(w.awaitEnd(get), `asked the local network .* no device offers it to this one`)
	})
}
