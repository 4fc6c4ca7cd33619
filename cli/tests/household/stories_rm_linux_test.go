package household

import "testing"

func TestRmNamesTheFolderThatStillServesAFile(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		for _, name := range []string{"open.txt", "tax.txt", "other.txt"} {
			w.saveFile(ann, "papers/"+name, name)
		}
		w.expect(ann, exitDone, "add papers papers/open.txt")
		w.expect(ann, exitDone, "add papers/tax.txt --to "+bob.id)
		w.saveFile(ann, "papers/new.txt", "new")
		w.expect(ann, exitDone, "add papers/new.txt")

		w.refute(w.expect(ann, exitDone, "rm papers/tax.txt papers/new.txt"), "still")
		w.expect(ann, exitDone, "rm papers/open.txt", `open.txt is still shared as a part of .*papers; .*p2pshare rm .*papers$`)

		w.expect(ann, exitDone, "add papers --exclude papers/open.txt --partial-ok")
		w.expect(ann, exitDone, "add papers/open.txt")
		w.refute(w.expect(ann, exitDone, "rm papers/open.txt"), "still")

		w.expect(ann, exitDone, "add papers/other.txt")
		w.refute(w.expect(ann, exitDone, "rm papers/other.txt papers"), "still")
	})
}
