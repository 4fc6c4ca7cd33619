package household

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestReceivedFileStaysOutOnlyOfAFolderForEverybody(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFile(ann, "pay.txt", "salary")
		w.saveFile(bob, "Docs/menu.txt", "soup")
		w.expect(ann, exitDone, "add pay.txt --to "+bob.id)
		w.expect(bob, exitDone, "get pay.txt -o Docs/")

		w.expect(bob, exitDone, "add Docs --to "+ann.id, "2 files")
		w.expect(bob, exitPartial, "add Docs --drop-restrictions", "left out pay.txt: it is for you only")
		var file unix.Statx_t
		w.must(unix.Statx(unix.AT_FDCWD, bob.dir, 0, unix.STATX_BTIME, &file))
		if file.Mask&unix.STATX_BTIME == 0 {
			return // this disk can't recognize a renamed file
		}
		w.moveEntry(bob, "Docs/pay.txt", "Docs/may.txt")
		w.expect(bob, exitPartial, "add Docs", "left out may.txt: it is for you only")
	})
}

func TestEqualBytesMakeNoDownloadPrivate(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFile(ann, "logo.png", "logo")
		w.saveFile(bob, "Drafts/copy.png", "logo")
		w.expect(ann, exitDone, "add logo.png")
		w.expect(bob, exitDone, "add Drafts --to "+ann.id)
		w.expect(bob, exitDone, "get logo.png -o Site/")
		w.expect(bob, exitDone, "add Site", "1 file")

		w.saveFile(ann, "map.png", "map")
		w.expect(ann, exitDone, "add map.png --lan-only")
		w.expect(bob, exitDone, "get map.png")
		w.expect(bob, exitDone, "get map.png -o Site/")
		w.expect(bob, exitDone, "add Site", "2 files")
	})
}
