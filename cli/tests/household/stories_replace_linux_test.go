package household

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

const pinDocs = "pin docs --replace --wait "

// answerOnce runs a command in a terminal, answers its question, and returns the screen.
func (w *world) answerOnce(d *device, line, question, answer string, exit int) string {
	w.t.Helper()
	c := w.begin(d, nil, strings.Fields(line)...)
	w.awaitText(c, question)
	c.typeLine(answer)
	screen := w.awaitEnd(c)
	if c.exit != exit {
		w.t.Fatalf("%s has exit code %d, want %d:\n%s", c, c.exit, exit, c.indentScreen())
	}
	return screen
}

func (w *world) expectSecondNames(d *device, want int) {
	w.t.Helper()
	screen := w.expect(d, exitDone, "pins")
	if got := strings.Count(screen, ".kept-") + strings.Count(screen, ".before-loss"); got != want {
		w.t.Fatalf("there are %d second names, want %d:\n%s", got, want, screen)
	}
}

func TestTwoDevicesPinTheSameNameEveryNight(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		nas := w.addServer("nas")
		ann := w.addServer("ann")
		bob := w.addServer("bob")
		w.createGroup(nas, ann, bob)
		w.saveFile(ann, "docs/ann", "0")
		w.expect(ann, exitDone, pinDocs)
		w.saveFile(bob, "docs/bob", "0")
		w.expect(bob, exitDone, pinDocs, "belonged to "+ann.id)
		var kept string
		for night := range 2 {
			w.saveFile(ann, "docs/ann", fmt.Sprint("night ", night))
			w.expect(ann, exitDone, pinDocs, "belonged to "+bob.id, `this version changes 1 file \(7 B\)$`)
			w.expectSecondNames(nas, 1)
			kept = w.capture(bob, pinDocs, "belonged to "+ann.id+`.* pinned as (\S+)`)
			w.expectSecondNames(nas, 1)
		}
		w.expect(bob, exitRefused, "unpin "+kept, "last version of "+ann.id)

		w.expect(nas, exitDone, "get @office/"+kept+" -o anns")
		if got := nas.readFiles()["anns/ann"]; got != "night 1" {
			w.t.Errorf("the kept version has %q", got)
		}
		w.expect(nas, exitDone, "get @office/docs")
		w.saveFile(nas, "docs/more", "more")
		w.expect(nas, exitRefused, "pin docs")
		w.refute(w.expect(nas, exitDone, pinDocs, `this version adds 1 file \(4 B\)$`), "belonged to")
		w.expect(ann, exitDone, "unpin "+kept)
		w.expectSecondNames(nas, 0)
	})
}

// pinAsBeforeLoss gives the only pin the second name that release 0.3.0 made. d must be no reader of a sealed one.
func (w *world) pinAsBeforeLoss(d *device) {
	name := w.capture(d, "pins --json", `"name":"([^"]+)"`)
	w.expect(d, exitDone, "get @office/"+name+" -o "+name+".before-loss")
	w.expect(d, exitDone, "pin --wait "+name+".before-loss")
}

func TestOnlyADeviceThatLeavesGivesUpItsSecondName(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		nas := w.addServer("nas")
		w.createGroup(nas)
		publish := func(name string) *device {
			d := w.addServer(name)
			w.expect(d, exitDone, "group join "+w.invite(nas, "--role writer"))
			w.saveFile(d, "docs/build", name)
			w.expect(d, exitDone, pinDocs+"--replicas 1")
			return d
		}
		ann, bob := publish("ann"), publish("bob")
		w.expectSecondNames(nas, 1)
		w.expect(ann, exitDone, "group leave")
		w.expect(bob, exitDone, "group leave")
		cat := publish("cat")
		w.expectSecondNames(nas, 0)
		w.expect(nas, exitDone, "group remove "+cat.id)
		publish("dan")
		w.expectSecondNames(nas, 1)
	})
}

func TestOriginsEndWithTheirNames(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		w.createGroup(ann)
		expectOrigins := func(want int) {
			files, err := os.ReadDir(filepath.Join(ann.getenv("P2PSHARE_HOME"), "pin-origins"))
			if len(files) != want {
				w.t.Fatalf("%d names have origins, %v; want %d", len(files), err, want)
			}
		}
		for name, flags := range map[string]string{"stays": "", "unpinned": "", "expires": " --expire 1m"} {
			w.saveFile(ann, name, name)
			w.expect(ann, exitDone, "pin "+name+flags)
		}
		w.expect(ann, exitDone, "unpin unpinned")
		expectOrigins(2)
		time.Sleep(11 * time.Minute)
		expectOrigins(1)
	})
}

func TestLossMakesNoSecondNameButAnOldOneWorks(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for _, flags := range []string{"", "--sealed --recovery-file words "} {
		tellStory(t, func(w *world) {
			ann, bob := w.addServer("ann"), w.addServer("bob")
			w.createGroup(ann, bob)
			pin := pinDocs + flags
			for _, name := range []string{"a", "b", "c"} {
				w.saveFile(ann, "docs/"+name, name)
			}
			w.expect(ann, exitDone, pin)
			w.pinAsBeforeLoss(bob)
			w.must(os.Rename(filepath.Join(ann.dir, "docs"), filepath.Join(ann.dir, "away")))
			w.must(os.Mkdir(filepath.Join(ann.dir, "docs"), 0o755))
			w.expect(ann, exitRefused, pin, "docs has no files", "--allow-empty")
			w.answerOnce(ann, pin, `Pin the empty folder`, "n", exitRefused)

			w.saveFile(ann, "docs/a", "a")
			w.expect(ann, exitDone, pin, `removes 2 files \(2 B\)`, "one a month for a year: p2pshare pins docs", "most of docs was deleted")
			w.saveFile(ann, "docs/d", "d")
			held := w.capture(ann, pin, `to agree: p2pshare unpin (\S+)`)
			w.expectSecondNames(bob, 1)
			w.expect(ann, exitDone, "get @office -o all")
			w.refute(strings.Join(ann.listPaths(), " "), "sealed-")
			w.expectText(ann, "all/docs.before-loss/c", "c")

			w.expect(ann, exitDone, "pin --replace --wait "+held)
			w.expect(ann, exitDone, "get @office/docs -o back")
			if got := ann.readFiles()["back/c"]; got != "c" {
				w.t.Errorf("after going back, the file c has %q", got)
			}
			w.expectSecondNames(bob, 0)
			w.expect(ann, exitDone, pin, "removes 2 files")
			w.expectSecondNames(bob, 0)
		})
	}
}

func TestOnlyAnAdminDeletesEarlierVersions(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		admin, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(admin, bob)
		pinVersions := func(name string) (ids []string) {
			for n := range 3 {
				w.saveFile(bob, name, fmt.Sprint(name, n))
				ids = append(ids, w.capture(bob, "pin --replace --wait "+name, `b3:(\w+)`))
			}
			return ids
		}
		awaitDeletion := func(id string) {
			w.waitFor("the deletion of "+id, func() bool { return !strings.Contains(w.expect(admin, exitDone, "verify"), id) })
		}
		plan := pinVersions("plan")
		w.expect(bob, exitRefused, "unpin plan#"+plan[0][:8], "only an admin")
		w.expect(admin, exitDone, "unpin @office/plan#"+plan[0][:8], "^deleted ")
		awaitDeletion(plan[0])
		w.expect(bob, exitDone, "unpin plan --now", "earlier versions go after a day")
		awaitDeletion(plan[2])
		w.expect(admin, exitDone, "verify", plan[1])

		notes := pinVersions("notes")
		w.expect(admin, exitDone, "unpin notes --now")
		for _, id := range notes {
			awaitDeletion(id)
		}
	})
}

// addSlowWriter returns a device that stores no replicas, and whose folder docs takes a while to copy.
func (w *world) addSlowWriter() (nas, ann *device) {
	nas, ann = w.addServer("nas"), w.addServer("ann")
	w.createGroup(nas)
	w.expect(ann, exitDone, "group join "+w.invite(nas, "--role writer"))
	w.saveFile(ann, "docs/letter", "letter")
	w.saveNoise(ann, "docs/db")
	w.expect(ann, exitDone, "limits --max-up 100K")
	return nas, ann
}

// saveNoise gives a file a new content that can't be compressed.
func (w *world) saveNoise(d *device, name string) {
	noise := make([]byte, 1<<20)
	rand.Read(noise)
	w.saveFile(d, name, string(noise))
}

func TestDaemonPinsTheNewStateAfterARestart(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		nas, ann := w.addSlowWriter()
		w.expect(ann, exitDone, "pin docs --replicas 1")
		ann.switchOff()
		w.saveFile(ann, "docs/db", "saved")
		ann.machine.Plug(w.home.wires, ann.host)
		w.launchDaemon(ann)
		w.repeatUntil(nas, "pins", "ok 1/1")
		w.expect(nas, exitDone, "get @office/docs")
		if got := nas.readFiles()["docs/db"]; got != "saved" {
			w.t.Errorf("the copy has %d bytes, want the saved file", len(got))
		}
	})
}

func TestFileThatNeverRestsFailsAlone(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for _, waits := range []bool{true, false} {
		tellStory(t, func(w *world) {
			nas, ann := w.addSlowWriter()
			rewrite := func() { w.writeDocument(filepath.Join(ann.dir, "docs/db"), 4<<20) } // more than the sender reads ahead
			rewrite()
			c := w.launch(ann, fmt.Sprint("pin docs --replicas 1 --wait=", waits))
			synctest.Wait() // a pin that reads the first part of a rewrite gets a file that is small enough to be copied
			w.waitFor("a copy", func() bool {
				rewrite()
				time.Sleep(2 * time.Second)
				return strings.Contains(w.expect(nas, exitDone, "pins"), "ok 1/1")
			})
			w.expect(nas, exitDone, "get @office/docs/letter")
			if screen := w.awaitEnd(c); waits && (c.exit != int(fault.Partial) || !strings.Contains(screen, "db is pinned, but may be damaged: it keeps changing")) {
				w.t.Fatalf("%s has exit code %d:\n%s", c, c.exit, screen)
			}
			if !waits {
				w.repeatUntil(ann, "status", "db keeps changing")
				w.waitFor("the version with the whole file", func() bool { return !strings.Contains(w.awaitEnd(w.launch(ann, "status")), "keeps changing") })
				w.repeatUntil(nas, "pins", "MiB .* ok 1/1")
				w.expect(nas, exitDone, "get @office/docs/db")
				w.expectText(nas, "db", string(ann.readFiles()["docs/db"]))
			}
		})
	}
}

func TestNewStateGoesToTheSecondNameAfterALaterPin(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		nas, ann := w.addSlowWriter()
		w.expect(ann, exitDone, "pin docs --replicas 1")
		w.saveFile(nas, "docs/other", "other")
		id := w.capture(nas, pinDocs, `b3:(\w{8})`)
		w.saveFile(ann, "docs/db", "saved")
		w.repeatUntil(nas, "pins", "ok 1/1 +docs.kept-ann-")
		w.expect(nas, exitDone, "pins", id+" .* docs/")
		w.expectSecondNames(nas, 1)
	})
}

func TestWaitEndsIfTheFolderIsGone(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		_, ann := w.addSlowWriter()
		c := w.launch(ann, pinDocs)
		w.awaitText(c, "copying")
		w.must(os.Truncate(filepath.Join(ann.dir, "docs/db"), 0)) // an upload may have it open
		w.must(os.RemoveAll(filepath.Join(ann.dir, "docs")))
		w.awaitText(c, "docs was moved or deleted before the members could copy it")
		w.awaitEnd(c)
	})
}

func TestSealedPinGivesNoAdviceToUnpinAnotherPersonsFolder(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(ann, bob)
		w.saveFile(bob, "docs/bob", "of Bob")
		w.expect(bob, exitDone, pinDocs)
		w.saveFile(ann, "docs/ann", "of Ann")
		w.refute(w.expect(ann, exitDone, pinDocs+"--sealed --recovery-file words"), "unpin")
	})
}

func TestResultOfAJobIsTrue(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(ann, bob)
		w.saveFile(ann, "docs/a", "measured")
		w.saveFile(ann, "docs/.p2pshare-old/yours/a", "edited")
		w.refute(w.expect(ann, exitDone, pinDocs, "they match"), "delete")
		w.expect(ann, exitDone, "pin docs --wait", "keep your folder")
		date := w.capture(ann, "pins --json", `"date":"([^"]+)"`)

		w.moveEntry(ann, "docs", "papers")
		w.expect(ann, int(fault.NotFound), pinDocs, "nothing new was pinned")
		w.expect(ann, exitDone, "pin @office/docs --replace")
		time.Sleep(time.Minute)
		w.saveFile(bob, "docs/b", "of Bob")
		w.expect(bob, exitDone, pinDocs)
		w.expect(bob, exitDone, "pins --json", `docs.kept-.*"date":"`+date)
		w.expect(ann, exitDone, pinDocs+"--replicas 2", "keeps the version that it has")
	})
}

func TestPathIsPinnedUnderItsOwnName(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(ann, bob)
		w.saveFile(ann, "raw/a", "measured")
		w.expect(ann, exitDone, "add raw --name data")
		w.expect(ann, exitDone, "pin raw --wait", "^pinned  data ")
		w.expect(bob, exitDone, "get @office/data -o mine")
		w.expect(bob, exitDone, "pin mine --wait", "^pinned  mine ")
		w.saveFile(bob, "mine/a", "invented")
		w.expect(bob, exitDone, "pin mine --replace --wait", "^pinned  mine ")
	})
}

func TestOvertakenRunNamesTheNewerVersion(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		_, ann := w.addSlowWriter()
		c := w.launch(ann, pinDocs)
		w.awaitText(c, "copying")
		w.saveFile(ann, "docs/new", "new")
		w.expect(ann, exitDone, "pin docs --replace")
		w.awaitText(c, "this device has pinned a newer version of .*docs before")
		w.awaitEnd(c)
	})
}
