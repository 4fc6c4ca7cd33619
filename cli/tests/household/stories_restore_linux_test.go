package household

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func (w *world) expectContent(d *device, path, want string) {
	w.t.Helper()
	if got, err := os.ReadFile(filepath.Join(d.dir, path)); string(got) != want {
		w.t.Errorf("%s has %q, want %q: %v", path, got, want, err)
	}
}

func (w *world) moveEntry(d *device, from, to string) {
	w.t.Helper()
	w.must(os.Rename(filepath.Join(d.dir, from), filepath.Join(d.dir, to)))
}

func TestRestoringASealedPinRestrictsOnlyTheCopy(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(ann, bob)
		pin := pinDocs + "--sealed --recovery-file words --reader " + bob.id
		longAgo := time.Unix(1e9, 0) // also for the disk, which uses the real clock
		for name, text := range map[string]string{"docs/a": "text a", "docs/b": "text b", "docs/c": "text c", "other/licence": "text b"} {
			w.must(os.Chtimes(w.saveFile(ann, name, text), longAgo, longAgo))
		}
		w.expect(ann, exitDone, pin)
		w.expect(ann, exitDone, "get @office/docs -o back")
		w.saveFile(ann, "docs/a", "edited")
		w.expect(ann, exitDone, pin, `this version changes 1 file \(6 B\)$`)
		w.expect(ann, exitDone, "pin other --wait")

		w.saveFile(ann, "docs/c", "mistake")
		w.expect(ann, exitDone, "get @office/docs/c -o docs/c --force")
		w.saveFile(ann, "docs/a", "mistake")
		w.expect(ann, exitDone, "get @office/docs --force")
		w.saveFile(ann, "docs/d", "new")
		w.expect(ann, exitDone, pin, `this version adds 1 file \(3 B\)$`)

		w.saveFile(ann, "public/menu", "soup")
		w.moveEntry(ann, "back/c", "public/moved")
		w.expect(ann, exitDone, "add public", "2 files")
		w.expect(ann, exitRefused, "add back", "for you only")
		w.expect(ann, exitDone, "add back --drop-restrictions", "it was shared with you only")
		screen := w.expect(ann, exitDone, "add docs --partial-ok", "a: it is for you only", "c: it is for you only")
		w.refute(screen, "b: it is for you only")
	})
}

func TestTwoFoldersOfOneDeviceHaveTheSameName(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for _, flags := range []string{"", " --sealed --recovery-file words"} {
		tellStory(t, func(w *world) {
			ann, bob := w.addServer("ann"), w.addServer("bob")
			w.createGroup(ann, bob)
			pin := func(dir string) string { return "pin " + dir + "/docs --replace --wait" + flags }
			w.saveFile(ann, "first/docs/db", "work")
			w.expect(ann, exitDone, pin("first"))
			w.moveEntry(ann, "first", "work")
			w.saveFile(ann, "work/docs/notes", "notes")
			w.refute(w.expect(ann, exitDone, pin("work")), "another path")

			w.saveFile(ann, "home/docs/db", "home")
			w.expect(ann, exitDone, pin("home"), "another path, .*work/docs")
			var kept string
			for night := range 2 {
				w.saveFile(ann, "work/docs/db", fmt.Sprint("night ", night))
				w.expect(ann, exitDone, pin("work"), "another path, .*home/docs", `this version changes 1 file \(7 B\)$`)
				kept = w.capture(ann, pin("home"), `another path, .*work/docs.* pinned as (\S+)`)
			}
			screen := w.expect(bob, exitDone, "pins")
			if strings.Count(screen, ".path-") != 2 || strings.Contains(screen, ".before-loss") {
				w.t.Fatalf("want one second name for each path:\n%s", screen)
			}
			w.expect(ann, exitDone, "get @office/"+kept+" -o kept")
			w.expectContent(ann, "kept/db", "night 1")
			w.expect(ann, exitDone, "pin --replace --wait "+kept)
			w.expect(ann, exitDone, "get @office/docs -o back")
			w.expectContent(ann, "back/db", "night 1")
		})
	}
}

func TestNamedVersionKeepsTheEditThatItReplaces(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(ann, bob)
		w.saveFile(ann, "docs/a", "pinned a")
		w.saveFile(ann, "docs/b", "pinned b")
		id := w.capture(ann, pinDocs, `b3:(\w{8})`)
		for name, what := range map[string]string{"a": "@office/docs#" + id + "/a", "b": "@office/docs/b --at today"} {
			w.saveFile(ann, "docs/"+name, "edited")
			w.expect(ann, exitDone, "get "+what+" --force -o docs/"+name, "kept in .*p2pshare-old")
			w.expectContent(ann, "docs/"+name, "pinned "+name)
			w.expectContent(ann, "docs/.p2pshare-old/yours/"+name, "edited")
			w.must(os.RemoveAll(filepath.Join(ann.dir, "docs/.p2pshare-old")))
		}
	})
}

func TestShareOfAPinBlocksARestoreOnlyUntilItIsCopied(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		nas := w.addServer("nas")
		ann := w.addServer("ann")
		bob := w.addServer("bob")
		w.createGroup(nas, ann, bob)
		w.saveFile(ann, "docs/a", "good")
		restore := "get --force @office/docs#" + w.capture(ann, pinDocs, `b3:(\w{8})`)
		w.expect(bob, exitDone, "limits --max-down 16K")
		w.expect(nas, exitDone, "limits --max-down 16K")
		w.saveFile(ann, "docs/a", "bad")
		w.saveNoise(ann, "docs/db")
		w.expect(ann, exitDone, "pin docs --replace")
		w.expect(ann, exitRefused, restore, "would change your share")

		w.expect(nas, exitDone, "limits --max-down 0")
		w.expect(ann, exitDone, pinDocs+"--copies 2", "2 of 3")
		w.expect(ann, exitDone, restore)
		w.expectContent(ann, "docs/a", "good")
	})
}
