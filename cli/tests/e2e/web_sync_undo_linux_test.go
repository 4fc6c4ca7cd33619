package e2e

import (
	"bytes"
	"errors"
	"fmt"
	pixels "image"
	"image/png"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// notesOwner is a user with the synced folder "notes".
type notesOwner struct {
	*owner
	t *testing.T
}

func (o notesOwner) save(name, text string) {
	o.t.Helper()
	path := o.path("notes", name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
		o.t.Fatal(err)
	}
}

// awaitFile waits until a file has a text. An empty text stands for a missing file.
func (o notesOwner) awaitFile(name, want string) {
	o.t.Helper()
	for limit := time.Now().Add(lab.CommandMax); ; time.Sleep(50 * time.Millisecond) {
		got, err := os.ReadFile(o.path("notes", name))
		if string(got) == want {
			return
		}
		if time.Now().After(limit) {
			o.t.Fatalf("%s on %s has %q (%v), want %q", name, o.name, got, err, want)
		}
	}
}

// startSyncedNotes lets Bob join Ann's folder on a phone, with only one subfolder if that is given. Each file contains its name.
func startSyncedNotes(t *testing.T, only string, files ...string) (ann, bob notesOwner) {
	t.Helper()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	flags, _ := lab.LANFlags(t)
	ann = notesOwner{newOwner(t, b, habit{"en", appearances[0]}, lab.NewPeer(t, flags...), "ann-laptop"), t}
	bob = notesOwner{newOwner(t, b, habit{"de", appearances[1]}, lab.NewPeer(t, flags...), "bob-pc"), t}
	for _, name := range files {
		ann.save(name, name)
	}
	if err := os.Mkdir(bob.path("notes"), 0o755); err != nil {
		t.Fatal(err)
	}
	ann.pressAll("Sharing", "Synced")
	bob.pressAll("Sharing", "Synced", "Join a synced folder…", "Change…", "Home folder", "notes")
	bob.sees("There is no other folder in it.")
	bob.press("Choose “{}”")
	if only != "" {
		bob.press("Let me choose what to download")
	}
	bob.fill("Code from the other device", ann.peer.Must(t, "sync", ann.path("notes")).Text("code"))
	bob.press("Join")
	ann.press("Details")
	if only == "" { // otherwise they open automatically
		bob.press("Details")
	}
	bob.at("ann-laptop").sees("has everything")
	if only != "" && only != nothingYet {
		bob.press(only)
		bob.press("Choose folders")
	}
	if strings.HasPrefix(files[0], only) {
		bob.awaitFile(files[0], files[0])
	}
	return ann, bob
}

func TestPageUndoesChanges(t *testing.T) {
	t.Parallel()
	ann, bob := startSyncedNotes(t, "", "contract.docx", "plan.txt", "a.txt", "b.txt")
	ann.sees("has everything")
	awaitPending := ann.watch("Changes are pending.*")
	ann.press("History and undo")
	if err := os.Remove(ann.path("notes", "contract.docx")); err != nil {
		t.Fatal(err)
	}
	awaitPending()
	ann.at("Deleted: contract.docx").press("Undo")
	ann.sees("1 file was restored.")
	ann.awaitFile("contract.docx", "contract.docx")
	bob.awaitFile("contract.docx", "contract.docx")

	if err := os.Rename(bob.path("notes", "a.txt"), bob.path("notes", hostileName)); err != nil {
		t.Fatal(err)
	}
	for i := range 22 {
		bob.save(fmt.Sprint("new/", i), fmt.Sprint("new ", i))
	}
	ann.at("Added: 22 files").press("Show the changes")
	ann.at("Renamed: a.txt").press("Undo")
	bob.awaitFile("a.txt", "a.txt")
	bob.awaitFile(hostileName, "")
	ann.at("Added: 22 files").press("Show the changes")
	ann.save("new/0", "edited")
	ann.sees("Changed: new/0")
	ann.at("Added: 22 files").press("Undo")
	ann.sees("21 files will move to the old versions.")
	ann.check("sync-undo-question")
	ann.press("Undo")
	ann.sees("21 files moved to the old versions.")
	ann.at("new/0").sees("It was changed again later.")
	ann.check("sync-history")
	bob.awaitFile("new/1", "")
	bob.press("History and undo")
	bob.sees("by an undo")
	bob.check("sync-history")

	ann.at("Added: 22 files").press("Go back to before this")
	ann.press("Go back")
	bob.awaitFile("new/0", "")

	ann.fill("Only this file or subfolder", "new/9") // a row lists only its first 20 files
	ann.at("Deleted: new/9").press("Undo")
	bob.awaitFile("new/9", "new 9")
	ann.awaitFile("new/8", "")
	ann.b.CheckNoProblems()
}

func TestPagePausesAndSettlesConflicts(t *testing.T) {
	t.Parallel()
	ann, bob := startSyncedNotes(t, "", "agenda.txt")
	ann.pressAll("Pause…", "1 hour")
	ann.check("sync-pause")
	ann.press("Pause")
	ann.seesMatch(`^Paused until .*\d`)
	bob.at("ann-laptop").sees("has paused this folder")
	ann.check("sync-paused")
	for i, o := range []notesOwner{ann, bob} {
		var picture bytes.Buffer
		if err := png.Encode(&picture, pixels.NewGray(pixels.Rect(0, 0, 600+i, 100))); err != nil {
			t.Fatal(err)
		}
		o.save("agenda.txt", "Agenda\nMeet at "+o.name)
		o.save("logo.png", picture.String())
		o.save("todo.txt", o.name)
		saved := time.Now().Add(time.Duration(i-2) * time.Minute)
		if err := os.Chtimes(o.path("notes", "todo.txt"), saved, saved); err != nil {
			t.Fatal(err)
		}
	}
	ann.pressAll("Resume", "Send and receive")
	ann.at("The folder {} has conflicts").press("Show")
	for _, o := range []notesOwner{ann, bob} {
		o.sees("has conflicts")
		o.turn().Await("the pictures and differences", `[...document.querySelectorAll('.versions img')].filter(e => e.naturalWidth).length === 2 &&
			document.querySelectorAll('.versions mark').length === 4`)
		o.check("sync-conflicts")
	}
	ann.at("Meet at ann-laptop").press("Keep this one")
	ann.sees("Kept the version of agenda.txt from ann-laptop.")
	bob.awaitFile("agenda.txt", "Agenda\nMeet at ann-laptop")
	bob.pressAll("Keep all newer ones…", "Keep the newer ones")
	ann.misses("Keep this one")
	ann.seesMatch(`^up to date$`)
	ann.awaitFile("todo.txt", "bob-pc")
	ann.b.CheckNoProblems()
}

func TestPageChoosesFolders(t *testing.T) {
	t.Parallel()
	const recent, rome, oslo = "recent/a.jpg", "trips/rome/b.jpg", "trips/oslo/c.jpg"
	ann, bob := startSyncedNotes(t, "recent", recent, rome, oslo)
	ann.at("bob-pc").sees("keeps only a part")
	bob.sees("{} ({}) elsewhere")
	ann.press("Stop syncing")
	ann.sees("2 files may be only on this computer.")
	ann.press("Cancel")

	bob.press("Choose folders")
	bob.at("trips").sees("not here")
	bob.turn().Run(`document.querySelector('.tree [aria-expanded][aria-label$=trips]').click()`)
	bob.press("rome")
	bob.awaitFile(rome, rome)
	bob.turn().Await("a partly ticked box", bob.findControl("trips")+`.control.indeterminate`)
	bob.check("sync-tree")

	ann.pressAll("Choose folders", "trips", "Free the space")
	ann.sees("Verified on bob-pc.")
	ann.at(oslo).sees("No other device has verified that it has this file.")
	ann.turn().Await("a partly ticked folder", ann.findControl("Everything")+`.control.indeterminate`)
	ann.check("sync-tree")
	ann.awaitFile(rome, "")
	ann.awaitFile(oslo, oslo)
	ann.at("bob-pc").press("Remove…")
	ann.sees("1 file may be only on bob-pc.")
	ann.pressAll("Cancel", "Everything")
	ann.awaitFile(rome, rome)
	ann.b.CheckNoProblems()
}

// nothingYet is the choice of a user who has not ticked a folder yet.
const nothingYet = "-"

func TestPageOffersTheFoldersBeforeItDownloads(t *testing.T) {
	t.Parallel()
	_, bob := startSyncedNotes(t, nothingYet, "trips/a.jpg")
	bob.at("trips").sees("not here")
}

func TestPageRestoresAVersion(t *testing.T) {
	t.Parallel()
	ann, bob := startSyncedNotes(t, "", "plan.txt", "a.txt", "b.txt")
	for _, text := range []string{"the good version", "oops"} {
		ann.save("plan.txt", text)
		bob.awaitFile("plan.txt", text)
	}
	ann.press("History and undo")
	ann.at("Changed: plan.txt").press("Versions")
	ann.at("16 B").press("Restore")
	ann.sees("1 file was restored.")
	ann.check("sync-versions")
	bob.awaitFile("plan.txt", "the good version")
}
