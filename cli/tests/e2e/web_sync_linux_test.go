package e2e

import (
	"os"
	"strconv"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestPageSyncsFolder lets Ann begin to sync a folder, and Bob join with one that has another version of a file. Bob then loses most
// files and restores them, and Ann removes his device.
func TestPageSyncsFolder(t *testing.T) {
	t.Parallel()
	testset.Long(t, "takes a browser and some seconds")
	b := lab.StartChromium(t)
	flags, _ := lab.LANFlags(t)
	ann := newOwner(t, b, habit{"en", appearances[0]}, lab.NewPeer(t, flags...), "ann-laptop")
	bob := newOwner(t, b, habit{"fr", appearances[1]}, lab.NewPeer(t, flags...), "bob-pc")
	lost := []string{"a.txt", "b.txt", "c.txt", "d.txt", "e.txt"}
	for _, name := range append(lost, hostileName) {
		ann.write(t, 1000, "notes", name)
	}
	ann.write(t, 10, "notes", ".stfolder")
	bob.write(t, 2000, "work", hostileName)
	if err := os.Symlink("../a.txt", ann.path("notes", "shortcut")); err != nil {
		t.Fatal(err)
	}
	choose := func(o *owner, folder string) {
		t.Helper()
		o.pressAll("Home folder", folder)
		o.sees("There is no other folder in it.")
		o.press("Choose “{}”")
	}

	ann.pressAll("Sharing", "Synced", "Sync a folder…")
	choose(ann, "notes")
	code := ann.seesMatch(`^\d{4,6}(-[a-z]+){3}$`)
	ann.sees("{} also syncs this folder. Two*")
	ann.press("1 file is not synced")
	ann.at("shortcut").sees("This link could lead out of the folder.")
	ann.check("sync-code")

	bob.fill("Code, link or file name", code)
	bob.press("Receive")
	bob.seesAtOnce("This code is for syncing a folder. Check*")
	bob.press("Change…")
	choose(bob, "work")
	bob.sees("All files that are already in this folder*")
	bob.press("Join")
	ann.sees("bob-pc")
	ann.misses("Other devices")
	ann.press("Details")
	ann.at("bob-pc").sees("has everything")
	ann.misses(code)
	for _, o := range []*owner{ann, bob} {
		o.sees("Keep this one")
		o.sees("has conflicts")
	}
	ann.at("ann-laptop").open("Open", func() { b.Await("the file", `document.contentType === 'text/plain'`) })
	ann.press("Keep both")
	for _, o := range []*owner{ann, bob} {
		o.misses("Keep this one")
		o.seesMatch(`^` + o.translate("up to date") + `$`)
	}

	bob.press("Send and receive")
	for _, name := range lost {
		if err := os.Remove(bob.path("work", name)); err != nil {
			t.Fatal(err)
		}
	}
	bob.at("The folder {} needs your decision").press("Show")
	bob.seesMatch(`^5 fichiers sur 7 ont disparu`)
	bob.check("sync-question")
	bob.press("Restore the files")
	bob.seesMatch(`^` + bob.translate("up to date") + `$`)
	for _, name := range lost {
		lab.CheckSameFile(t, ann.path("notes", name), bob.path("work", name))
	}

	ann.at("bob-pc").press("Remove…")
	ann.press("Remove")
	ann.sees("no other device")
	ann.turn().Reload()
	ann.sees("{} no longer syncs this folder.")
	ann.check("sync-alone")
	ann.press("×")
	ann.misses("{} no longer syncs this folder.")
	bob.sees("This computer was removed from the folder.*")
	bob.press("Stop syncing")
	bob.sees("The files stay on this computer*")
	bob.press("Stop syncing")
	bob.misses("Other devices")
	lab.CheckSameFile(t, ann.path("notes", hostileName), bob.path("work", hostileName))
	ann.press("Add a device")
	ann.sees("Waiting for a device to enter the code…")
	b.CheckNoProblems()
}

// TestScreenshotOfSyncedFolders shows two folders without problems, for the manual.
func TestScreenshotOfSyncedFolders(t *testing.T) {
	if *screenshots == "" {
		t.Skip("needs -screenshots")
	}
	ns := lab.NewNetwork(t).LAN(1)[0]
	b := lab.StartChromiumIn(t, ns)
	moveIn := func(person, device string) *owner {
		p := lab.NewLANPeer(t, ns)
		p.Dir = makeShortDir(t, person)
		return newOwner(t, b, habits[1], p, device)
	}
	laptop, desktop := moveIn("ann", "ann-laptop"), moveIn("ann", "ann-desktop")
	for folder, size := range map[string]int64{"Notes": 4 * lab.KiB, "Photos": 2 * lab.MiB} {
		for i := range 12 {
			laptop.write(t, size, folder, strconv.Itoa(i))
		}
		code := laptop.peer.Must(t, "sync", laptop.path(folder)).Text("code")
		desktop.peer.Must(t, "sync", code, desktop.path(folder))
	}
	laptop.pressAll("Sharing", "Synced")
	laptop.at("Notes").seesMatch(`^ann-desktop$`)
	laptop.at("Photos").press("Details")
	laptop.at("Photos").sees("has everything")
	laptop.check("synced")
}
