package household

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

const withPhrase = " --sealed --recovery-file words"

// expectPinned restores one file of a pin.
func (w *world) expectPinned(d *device, what, want string) {
	w.t.Helper()
	w.expect(d, exitDone, "get @office/"+what+" -o restored --force")
	w.expectText(d, "restored", want)
}

// passNight switches the devices off for a day, and lets them run for a while. meanwhile may be nil.
func (w *world) passNight(meanwhile func(), devices ...*device) {
	for _, d := range devices {
		d.switchOff()
	}
	if meanwhile != nil {
		meanwhile()
	}
	time.Sleep(day)

	for _, d := range devices {
		d.machine.Plug(w.home.wires, d.host)
		w.launchDaemon(d)
	}
	time.Sleep(3 * time.Minute)
}

// dropNewFields leaves of the pins of a device only what release 0.7.0 has stored.
func (w *world) dropNewFields(d *device) {
	home := d.getenv("P2PSHARE_HOME")
	origins, _ := filepath.Glob(filepath.Join(home, "pin-origins", "*"))
	for _, file := range origins {
		w.dropFromFile(file, `,"(name|plain_name|target)":"[^"]*"|,"rank":\d+`)
	}
	w.dropFromFile(filepath.Join(home, "repeated-pins.json"), `,"plain_name":"[^"]*"|,"name_settled":true`)
}

func (w *world) dropFromFile(file, pattern string) {
	if text, err := os.ReadFile(file); err == nil {
		w.must(os.WriteFile(file, regexp.MustCompile(pattern).ReplaceAll(text, nil), 0o600))
	}
}

func TestPathKeepsTheNameOfItsPin(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		w.createGroup(ann)
		w.saveFile(ann, "docs/a", "first")
		w.expect(ann, exitDone, "add docs --name papers")
		w.expect(ann, exitDone, pinDocs+"--replicas 1", "^pinned  papers ")
		w.expect(ann, exitDone, "rm papers")
		w.dropNewFields(ann)
		w.saveFile(ann, "docs/a", "second")
		w.expect(ann, exitDone, pinDocs, "^pinned  papers ", "keeps the name papers")

		w.must(os.Symlink("docs", filepath.Join(ann.dir, "link")))
		w.expect(ann, exitDone, "pin link --name letters", "^pinned  letters ", "stay under the name papers")
		w.expect(ann, exitDone, "add docs")
		w.expect(ann, exitDone, "pin docs --replace", "^pinned  letters ")
		w.expect(ann, exitDone, "pin docs --name papers", "^pinned  papers ")
		w.expect(ann, exitDone, "pin docs", "^pinned  papers ")

		w.moveEntry(ann, "docs", "away")
		w.expect(ann, exitNotFound, "pin ./docs --replace", "nothing new was pinned")
		w.moveEntry(ann, "away", "docs")
		w.expect(ann, exitDone, "unpin papers letters")
		w.expect(ann, exitDone, "pin docs", "^pinned  docs ")
	})
}

func TestNameFlagRefusesWhatItCannotName(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		w.createGroup(ann)
		w.saveFile(ann, "a", "a")
		w.saveFile(ann, "b", "b")
		w.expect(ann, exitDone, "pin a")

		w.expect(ann, exitUsage, "pin a b --name c", "exactly one path")
		w.expect(ann, exitUsage, "pin @office/a --name c", "needs a file or folder")
		w.expect(ann, exitUsage, "pin b --name c/d")
		w.expect(ann, exitUsage, "pin b --name a.kept-ann-3f9a1c", "choose another name")
		w.expect(ann, exitRefused, "pin b --name a", "another --name")
	})
}

func TestPathHasItsOwnNameAndKindInEachGroup(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		w.createGroup(ann)
		w.expect(ann, exitDone, "group create club")
		w.saveFile(ann, "docs/a", "a")
		w.expect(ann, exitDone, pinDocs+"--group office --replicas 1 --name private"+withPhrase)
		w.refute(w.expect(ann, exitDone, "pin docs --group club", "^pinned  docs "), "encrypted")
		w.expect(ann, exitDone, pinDocs+"--group office", "^pinned  private/ .* encrypted")
	})
}

func TestPinOfAPathStaysEncrypted(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(ann, bob)
		w.saveFile(ann, "docs/a", "first")
		w.expect(ann, exitDone, pinDocs+withPhrase)
		w.dropNewFields(ann)
		w.saveFile(ann, "docs/a", "second")
		w.expect(ann, exitDone, pinDocs, "^pinned  docs/ .* encrypted", "like the earlier versions")
		w.expect(ann, exitRefused, pinDocs+"--adopt", "leave out --adopt")
		w.expect(ann, exitDone, pinDocs+"--name taxes", "^pinned  taxes/ .* encrypted")
		w.expectPinned(ann, "taxes/a", "second")

		w.moveEntry(ann, "docs", "moved")
		w.expect(ann, exitRefused, "pin moved --name taxes", "add --sealed")
		w.expect(ann, exitDone, "pin moved --name taxes --sealed")
		w.expect(ann, exitDone, "pin moved --replace", "^pinned  taxes/ .* encrypted")
		w.refute(w.expect(bob, exitDone, "group log")+w.expect(bob, exitDone, "pins"), "taxes")

		w.expect(ann, exitDone, "unpin taxes")
		w.refute(w.expect(ann, exitDone, "pin moved", "^pinned  moved "), "encrypted")
	})
}

func TestFirstRepetitionGetsItsOwnName(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(ann, bob)
		w.saveFile(ann, "docs/a", "of Ann")
		w.saveFile(bob, "docs/a", "of Bob")
		w.expect(ann, exitDone, "pin docs --every 1d --wait", "^pinned  docs ")
		screen := w.expect(bob, exitDone, "pin docs --every 1d --wait", "^pinned  docs-bob ", "docs belongs to ann")

		w.saveFile(bob, "docs/a", "new of Bob")
		w.passNight(nil, ann, bob)
		w.expectPinned(ann, "docs/a", "of Ann")
		w.expectPinned(ann, "docs-bob/a", "new of Bob")
		w.expectSecondNames(ann, 0)

		_, printed, _ := strings.Cut(screen, "instead: p2pshare ")
		printed, _, _ = strings.Cut(printed, "\n")
		w.expect(bob, exitDone, printed, "^pinned  docs ", "belonged to")
		w.saveFile(bob, "docs/a", "last of Bob")
		w.passNight(nil, ann, bob)
		w.expectPinned(ann, "docs/a", "last of Bob")
	})
}

func TestRepetitionOfAMovedFolder(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for _, flags := range []string{"", withPhrase} {
		tellStory(t, func(w *world) {
			ann, bob := w.addServer("ann"), w.addServer("bob")
			w.createGroup(ann, bob)
			every := " --every 1d --wait" + flags
			w.saveFile(ann, "work/docs/a", "work")
			w.saveFile(ann, "home/docs/a", "home")
			w.expect(ann, exitDone, "pin work/docs"+every)
			w.expect(ann, exitDone, "pin home/docs"+every, "^pinned  docs-ann", "docs belongs to another path")

			w.moveEntry(ann, "work/docs", "papers")
			w.expect(ann, exitDone, "pin papers --name docs"+every, "work/docs is gone, and is no longer repeated")
			w.saveFile(ann, "papers/a", "moved")
			w.saveFile(ann, "home/docs/a", "new home")
			w.passNight(nil, ann, bob)
			w.expectPinned(ann, "docs/a", "moved")
			w.expectPinned(ann, "docs-ann/a", "new home")
			w.expect(ann, exitNotFound, "pin work/docs --every never")
		})
	}
}

func TestLaterOfTwoOldRepetitionsGetsItsOwnName(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for _, isOneDevice := range []bool{false, true} {
		tellStory(t, func(w *world) {
			ann, bob := w.addServer("ann"), w.addServer("bob")
			w.createGroup(ann, bob)
			later, own := bob, "docs-bob"
			if isOneDevice {
				later, own = ann, "docs-ann"
			}
			w.saveFile(ann, "first/docs/a", "first")
			w.saveFile(later, "later/docs/a", "later")
			w.expect(ann, exitDone, "pin first/docs --every 1d --wait")
			time.Sleep(time.Second)
			w.expect(later, exitDone, "pin later/docs --every 1d --wait --name docs")

			want := "first"
			if !isOneDevice { // a device sees another's repetition only when that takes the name back
				want = "edited"
				w.saveFile(ann, "first/docs/a", want)
			}
			w.passNight(func() { w.dropNewFields(ann); w.dropNewFields(bob) }, ann, bob)
			w.passNight(nil, ann, bob)
			w.expectPinned(ann, "docs/a", want)
			w.expectPinned(ann, own+"/a", "later")
		})
	}
}

func TestNewStateKeepsItsNameAfterARestart(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		nas, ann := w.addSlowWriter()
		w.expect(ann, exitDone, "pin docs --replicas 1 --name papers")
		ann.switchOff()
		w.saveFile(ann, "docs/db", "saved")
		ann.machine.Plug(w.home.wires, ann.host)
		w.launchDaemon(ann)

		w.repeatUntil(nas, "pins", "ok 1/1")
		w.expectPinned(nas, "papers/db", "saved")
	})
}
