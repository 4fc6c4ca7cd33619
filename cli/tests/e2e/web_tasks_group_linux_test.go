package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// keepCopies is the task of TestTasksByWhatIsOnTheScreen in which Ann and Bob use a group.
func (w *household) keepCopies(t *testing.T) {
	ann := w.ann
	bob := w.bob
	ann.pressAll("People", "Keep copies together, in a group")
	ann.fill("Name of a new group", "family")
	ann.pressAll("Create", "Close", "Invite…", "Stores copies for the others.")
	ann.check("invite")
	ann.press("Make an invitation to copy")
	invitation := ann.seesMatch(`^p2pshare-invite-`)
	ann.press("Close")
	bob.pressAll("People", "Keep copies together, in a group")
	bob.fill("Or an invitation", invitation)
	bob.press("Join")
	bob.at("bob-pc").sees("stores copies")

	ann.write(t, 1000, "Documents", "Taxes", "2026.txt")
	ann.pressAll("Keep copies of a file or folder…", "Documents", "Taxes")
	ann.sees("2026.txt")
	ann.press("Choose “{}”")
	downloads := t.TempDir()
	w.b.SaveTo(downloads)
	ann.press("Save as a file")
	w.b.AwaitSaved()
	ann.check("phrase")
	ann.press("I have kept it safe")
	ann.at("Taxes").sees("✓ Bob")
	ann.sees("Make admin") // the list of members comes later than the copies
	ann.check("group")
	bob.sees("Encrypted files of {}")
	for _, text := range []string{"Taxes", "Invite…", "Keep copies of a file or folder…", "Stop keeping copies"} {
		bob.misses(text)
	}
	saved, _ := filepath.Glob(filepath.Join(downloads, "*.txt")) // the pattern is valid
	if r := lab.NewLANPeer(t, ann.peer.Netns).RunPlain(t, append([]string{"group", "restore", "--sealed", "--check", "--key"}, saved...)...); r.Code != 0 {
		t.Errorf("the saved file %v restores nothing: exit %d: %s", saved, r.Code, r.Stderr)
	}
	w.restoreCopies(t, saved)
	ann.press("Make admin")
	ann.sees("An admin can invite*")
	ann.press("Make admin")
	bob.sees("Invite…")
	w.keepEmptiedFolder(t)
	w.keepOthersCopies(t)
	ann.press("Stop keeping copies")
	ann.sees("The group deletes its copies*")
	ann.press("Stop keeping copies")
	bob.sees("The group keeps no copies yet.")
	bob.press("Create or join another group")
	bob.fill("Name of a new group", "choir")
	bob.pressAll("Create", "Close")
	bob.sees("@choir")
}

// restoreCopies gets a file back from an earlier version, and then all files with the recovery phrase on another computer.
func (w *household) restoreCopies(t *testing.T, recoveryFiles []string) {
	ann := w.ann
	bob := w.bob
	bob.at("Encrypted files of {}").sees("copies verified") // Bob does not lead the group
	bob.misses("not up to date")
	first := filepath.Join(t.TempDir(), "2026.txt")
	w.lab.Run("cp", "--preserve=timestamps", ann.path("Documents", "Taxes", "2026.txt"), first)
	ann.write(t, 2000, "Documents", "Taxes", "2026.txt")
	ann.write(t, 3000, "Documents", "Taxes", "2027.txt")
	if r := ann.peer.RunPlain(t, "pin", "--sealed", "--replace", "--wait", ann.path("Documents", "Taxes")); r.Code != 0 {
		t.Fatalf("pin: exit %d: %s", r.Code, r.Stderr)
	}
	ann.at("Taxes").press("Restore…")
	ann.at("current").sees("Restore")
	ann.check("versions")
	earlier := *ann.user
	earlier.within = `^(?![^]*` + ann.translate("current") + `)`
	ann.fill("Versions of one file", "2027.txt")
	ann.press("List changes")
	ann.at("added").press("Restore")
	ann.at("2027.txt").unfold()
	checkRestored(t, ann.path("Documents", "Taxes", "2027.txt"), filepath.Dir(ann.readSavedPath("2027.txt")), "2027.txt")
	ann.pressAll("People", "Keep copies together, in a group")
	ann.at("Taxes").press("Restore…")
	earlier.press("Look inside")
	ann.sees("2026.txt")
	ann.press("Restore all")
	ann.at("Taxes").unfold()
	checkRestored(t, first, ann.readSavedPath("Taxes"), "2026.txt")
	ann.pressAll("People", "Keep copies together, in a group")

	for _, number := range []string{"", " (2)"} { // the second restore meets the edited result of the first
		bob.press("Restore with a recovery phrase…")
		bob.chooseFiles("The file with your recovery phrase", recoveryFiles...)
		bob.turn().Await("the words", `document.querySelector('dialog[open] textarea').value`)
		bob.press("Restore")
		restored := bob.readSavedPath("Taxes") + number
		checkRestored(t, ann.path("Documents", "Taxes", "2027.txt"), restored, "2027.txt")
		if err := os.WriteFile(filepath.Join(restored, "2027.txt"), []byte("edited"), 0o600); err != nil {
			t.Fatal(err)
		}
		bob.press("Close")
	}

	bob.at("Encrypted files of {}").press("Restore…")
	bob.at("current").sees("Restore with a recovery phrase…")
	earlier = *bob.user
	earlier.within = `^(?![^]*` + bob.translate("current") + `)`
	earlier.press("Restore with a recovery phrase…")
	bob.chooseFiles("The file with your recovery phrase", recoveryFiles...)
	bob.turn().Await("the words", `document.querySelector('dialog[open] textarea').value`)
	bob.press("Restore")
	checkRestored(t, first, bob.readSavedPath("Taxes"), "2026.txt")
	bob.press("Close")
}

// keepEmptiedFolder lets Ann cancel, because the page says that her folder has no files.
func (w *household) keepEmptiedFolder(t *testing.T) {
	ann := w.ann
	taxes := ann.path("Documents", "Taxes")
	if err := errors.Join(os.RemoveAll(taxes), os.MkdirAll(filepath.Join(taxes, "Receipts"), 0o755)); err != nil {
		t.Fatal(err)
	}
	ann.pressAll("Keep copies of a file or folder…", "Documents", "Taxes")
	ann.sees("Receipts")
	ann.press("Choose “{}”")
	ann.sees("The group has another version with that name*")
	ann.press("Replace")
	ann.sees("Keep the empty folder as the new version of {}?")
	ann.press("Cancel")
}

// keepOthersCopies lets Ann cancel, because the page says that a name is Bob's, and then remove his copies.
func (w *household) keepOthersCopies(t *testing.T) {
	ann := w.ann
	bob := w.bob
	for _, line := range [][]string{{"group", "grant", bob.peer.RunPlain(t, "id").Events[0].Text("peer_id"), "writer"}, {"pin", bob.write(t, 10, "list.txt")}} {
		if r := bob.peer.RunPlain(t, line...); r.Code != 0 {
			t.Fatalf("%s: exit %d: %s", line[0], r.Code, r.Stderr)
		}
	}
	ann.write(t, 20, "Documents", "list.txt")
	ann.at("list.txt").sees("members can read it")
	ann.pressAll("Members can’t read it", "Keep copies of a file or folder…", "Documents")
	ann.press("list.txt")
	ann.seesMatch(ann.translate("The group’s version belongs to {}.") + ".*" + ann.translate("It stays in the list*"))
	ann.press("Cancel")
	ann.at("list.txt").press("Stop keeping copies")
	ann.press("Stop keeping copies")
	ann.sees("{} is no longer kept under that name. These versions stay: {}")
	ann.at("list.txt.kept-").press("Stop keeping copies")
	ann.press("Stop keeping copies")
	ann.misses("members can read it")
}

// readSavedPath waits until the page says where a file or folder was saved, and returns that path.
func (o *owner) readSavedPath(name string) string {
	return regexp.MustCompile(`/.*` + name).FindString(o.at(name).sees("saved as {}"))
}

func checkRestored(t *testing.T, original, dir, name string) {
	t.Helper()
	lab.CheckSameFile(t, original, filepath.Join(dir, name))
	want, _ := os.Stat(original) // CheckSameFile has reported errors
	if got, err := os.Stat(filepath.Join(dir, name)); err != nil || got.ModTime().Unix() != want.ModTime().Unix() {
		t.Errorf("%s in %s does not have the time of its original: %v", name, dir, err)
	}
}
