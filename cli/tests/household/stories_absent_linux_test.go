package household

import (
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// addSleepingContact adds three devices. Ann is Bob's contact, and is off. Cat shares talk.mp4 and Photos.
func (w *world) addSleepingContact() (ann, bob, cat *device) {
	ann, bob, cat = w.addServer("ann"), w.addServer("bob"), w.addServer("cat")
	w.expect(bob, exitDone, "trust "+ann.id+" --as ann")
	w.shareTalkAndPhotos(cat)
	ann.switchOff()
	time.Sleep(settleTime)
	return ann, bob, cat
}

func (w *world) shareTalkAndPhotos(d *device) {
	w.saveFile(d, "talk.mp4", "talk of "+d.name)
	w.saveFile(d, "Photos/a.jpg", "photo of "+d.name)
	w.expect(d, exitDone, "add talk.mp4 Photos")
}

// expectUnasked runs a command in a terminal, where it must end without a question.
func (w *world) expectUnasked(d *device, exit int, line string) string {
	w.t.Helper()
	c := w.begin(d, nil, strings.Fields(line)...)
	screen := w.awaitEnd(c)
	if c.exit != exit {
		w.t.Fatalf("%s has exit code %d, want %d:\n%s", c, c.exit, exit, c.indentScreen())
	}
	return screen
}

// expectDetour runs a script that must stop with one hint, and then the command in that hint. It returns the screen of the latter.
func (w *world) expectDetour(d *device, exit int, line string) string {
	w.t.Helper()
	screen := w.expect(d, exit, line, detourPattern.String())
	if strings.Count(screen, "hint: ") != 1 {
		w.t.Errorf("%s has several hints:\n%s", line, screen)
	}
	return w.expect(d, exitDone, findAll(detourPattern, screen)[0])
}

func TestPersonDecidesWhileAContactIsOff(t *testing.T) {
	tellStory(t, func(w *world) {
		_, bob, _ := w.addSleepingContact()
		const question = `offered by "cat".*your contact ann can't be asked.*\nDownload it from "cat" \(11 B\)\? \[y/N\] $`

		w.answerOnce(bob, "get talk.mp4", question, "", exitUnreachable)
		w.refute(w.expectUnasked(bob, exitUnreachable, "get talk.mp4 --strict"), "offered")
		if bob.readFiles().has("talk of cat") {
			t.Fatal("Bob has the file without his consent")
		}

		w.answerOnce(bob, "get talk.mp4", question, "y", exitDone)
		w.expectUnasked(bob, exitDone, "get talk.mp4 -o again.mp4")
		w.answerOnce(bob, "get Photos/a.jpg", `Download it from "cat"`, "y", exitDone)
		if files := bob.readFiles(); !files.has("talk of cat") || !files.has("photo of cat") {
			t.Errorf("Bob has %v", files)
		}
	})
}

func TestPersonChoosesAmongOffersWhileAContactIsOff(t *testing.T) {
	tellStory(t, func(w *world) {
		_, bob, _ := w.addSleepingContact()
		w.shareTalkAndPhotos(w.addServer("dan"))
		time.Sleep(settleTime)

		w.expectDetour(bob, exitUnreachable, "get Photos")
		w.expectUnasked(bob, exitDone, "lan")
		w.answerOnce(bob, "get talk.mp4", `(?s)your contact ann can't be asked.*which one\? \[1-2`, "2", exitDone)
	})
}

func TestScriptGetsACommandWhileAContactIsOff(t *testing.T) {
	tellStory(t, func(w *world) {
		_, bob, cat := w.addSleepingContact()
		w.expect(cat, exitDone, "add "+w.saveFile(cat, "plan.txt", "plan of cat"))
		w.expect(bob, exitDone, "group create office")
		w.expectUnasked(bob, exitDone, "lan") // counts only for a person

		short := w.capture(bob, "lan", `(\w{8})  plan.txt`)
		w.expectDetour(bob, exitUnreachable, "ls plan.txt#"+short)
		w.expectDetour(bob, exitUnreachable, "pin plan.txt#"+short)
		w.expectDetour(bob, exitUnreachable, "ls Photos/a.jpg")
		w.expectDetour(bob, exitUnreachable, "pin Photos")
		w.expect(bob, exitUnreachable, "serve-link talk.mp4 --expire 10m", detourPattern.String(), "--expire 10m")
		w.expectDetour(bob, exitUnreachable, "get talk.mp4 -o saved.mp4")
		if got := bob.readFiles()["saved.mp4"]; got != "talk of cat" {
			t.Errorf("saved.mp4 has %q", got)
		}
	})
}

func TestOtherCommandsAskWhileAContactIsOff(t *testing.T) {
	tellStory(t, func(w *world) {
		_, bob, _ := w.addSleepingContact()
		w.expect(bob, exitDone, "group create office")

		w.answerOnce(bob, "pin talk.mp4", `Pin it from "cat"`, "y", exitDone)
		if screen := w.answerOnce(bob, "ls Photos", `List it from "cat"`, "y", exitDone); !strings.Contains(screen, "a.jpg") {
			t.Errorf("ls prints:\n%s", screen)
		}
		w.expect(bob, exitDone, "ls cat", "talk.mp4")
	})
}

func TestNoQuestionForAShareThatWasJustSeen(t *testing.T) {
	for _, look := range []string{"lan", "find talk", "ls cat"} {
		t.Run(look, func(t *testing.T) {
			tellStory(t, func(w *world) {
				_, bob, cat := w.addSleepingContact()
				bob.switchOff() // each command then has its own process
				bob.machine.Plug(w.home.wires, bob.host)

				w.expectUnasked(bob, exitDone, look)
				w.saveFile(cat, "talk.mp4", "what Bob has not seen")
				w.expect(cat, exitDone, "add talk.mp4")
				w.answerOnce(bob, "get talk.mp4", `Download it from`, "n", exitUnreachable)

				w.expectUnasked(bob, exitDone, look)
				time.Sleep(time.Hour)
				w.answerOnce(bob, "get talk.mp4", `Download it from`, "n", exitUnreachable)

				w.expectUnasked(bob, exitDone, look)
				w.expectUnasked(bob, exitDone, "get talk.mp4")
			})
		})
	}
}

func TestAcceptedOfferDoesNotWaitForTheGroupAgain(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob, cat := w.addServer("ann"), w.addServer("bob"), w.addServer("cat")
		w.createGroup(ann, bob)
		w.shareTalkAndPhotos(cat)
		w.loseDevice(ann)
		time.Sleep(time.Minute)

		c := w.begin(bob, nil, "get", "talk.mp4")
		w.awaitText(c, "Download it from")
		answered := time.Now()
		c.typeLine("y")
		w.awaitEnd(c)
		if took := c.endedAt.Sub(answered); c.exit != exitDone || took > 2*time.Second {
			t.Errorf("%s exits with %d after %s:\n%s", c, c.exit, took, c.indentScreen())
		}
	})
}

func TestMissingNameIsNotBlamedOnTheContact(t *testing.T) {
	tellStory(t, func(w *world) {
		_, bob, _ := w.addSleepingContact()

		w.refute(w.expect(bob, exitUnreachable, "get nothing.txt", `^p2pshare: "nothing.txt" was not found.*ann`), "--any")
		w.expect(bob, exitUnreachable, "get tallk.mp4", `did you mean "talk.mp4"`)
	})
}

func TestNameOfAContactIsNotOfferedFromAStranger(t *testing.T) {
	tellStory(t, func(w *world) {
		_, bob, _ := w.addSleepingContact()
		dan := w.addServer("dan")
		w.expect(bob, exitDone, "trust "+dan.id+" --as dan")
		w.shareTalkAndPhotos(dan)
		w.expect(bob, exitDone, "get dan/talk.mp4 --no-serve")
		w.expect(dan, exitDone, "rm talk.mp4")
		time.Sleep(settleTime)

		w.expectUnasked(bob, exitDone, "lan")
		w.refute(w.expectUnasked(bob, exitUnreachable, "get talk.mp4 -o new.mp4"), "offered")
	})
}

func TestPersonDecidesWhileAGroupIsOff(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		ann, bob, cat := w.addServer("ann"), w.addServer("bob"), w.addServer("cat")
		w.createGroup(ann, bob)
		w.shareTalkAndPhotos(cat)
		w.expect(cat, exitDone, "add "+w.saveFile(cat, "plan.txt", "plan of cat"))
		w.expect(ann, exitDone, "pin "+w.saveFile(ann, "plan.txt", "plan of the group"))
		w.expect(bob, exitDone, "get @office/plan.txt --no-serve")
		w.expect(ann, exitDone, "unpin plan.txt")
		time.Sleep(settleTime)
		ann.switchOff()
		time.Sleep(settleTime)

		w.expectDetour(bob, exitNoQuorum, "get Photos")
		w.answerOnce(bob, "get talk.mp4", `your group office can't be asked.*\nDownload it from "cat"`, "y", exitDone)
		w.expect(bob, exitNoQuorum, "get nothing.txt", `^p2pshare: "nothing.txt" was not found.*office`)
		w.refute(w.expectUnasked(bob, exitNoQuorum, "get plan.txt -o new.txt"), "offered")
	})
}

func TestUnreachablePublisherIsNotReportedAsNotFound(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		bob := w.addDevice("bob", w.home)
		w.shareTalkAndPhotos(ann)
		w.expect(bob, exitDone, "get Photos talk.mp4 --no-serve")
		ann.switchOff()
		time.Sleep(settleTime)

		for _, line := range []string{"get Photos", "get Photos -o other", "get talk.mp4 -o other.mp4", "get " + ann.id + "/Photos", "ls Photos"} {
			w.expect(bob, exitUnreachable, line)
		}
	})
}
