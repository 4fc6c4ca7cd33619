package household

import (
	"testing"
	"time"
)

// Ann has joined no network, but dials Cat's relay for a link. Cat can then ask her over that connection.
func TestDeviceThatWasDialledGetsNoShareOfThisNetwork(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		cat := w.addDevice("cat", w.cafe)
		w.joinNetwork(cat, openNetwork)
		w.launchDaemon(cat)
		w.saveFile(ann, "near.txt", "near")
		w.saveFile(cat, "far.txt", "far")
		w.expect(ann, exitDone, "add near.txt", "reach +on this network")
		time.Sleep(settleTime)
		link := w.capture(cat, "add far.txt", `p2pshare:\S+`)
		w.expect(ann, exitDone, "get "+link)
		w.expect(cat, exitNotFound, "get "+ann.id+"/near.txt")
	})
}

func TestAcceptedOfferLeavesTheShareOfItsFolder(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		bob := w.addServer("bob")
		cat := w.addServer("cat")
		w.saveFile(ann, "Pictures/a.jpg", "a")
		w.expect(ann, exitDone, "add Pictures")
		sending := w.launch(ann, "send Pictures --no-link")
		code := w.awaitText(sending, `\d{4}-[a-z-]+`)
		w.saveFile(ann, "Pictures/later.jpg", "later")
		w.expect(bob, exitDone, "get "+code, "1 file")
		w.awaitText(sending, "are not sent: 1")
		w.expect(cat, exitDone, "get Pictures", "1 file")
	})
}

func TestSentDownloadHasTheFilesThatItsUserHasAdded(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		bob := w.addServer("bob")
		cat := w.addServer("cat")
		w.saveFile(ann, "Trip/a.jpg", "a")
		w.expect(ann, exitDone, "add Trip")
		w.expect(bob, exitDone, "get Trip")
		w.saveFile(bob, "Trip/own.jpg", "own")
		code := w.awaitText(w.launch(bob, "send Trip --no-link"), `\d{4}-[a-z-]+`)
		w.expect(cat, exitDone, "get "+code, "2 files")
	})
}

func TestDownloadedFolderGivesNoFileThatIsRestrictedLater(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		bob := w.addServer("bob")
		eve := w.addServer("eve")
		w.saveFile(ann, "papers/menu.txt", "soup")
		w.saveFile(ann, "papers/letter.txt", "dear ann")
		w.expect(ann, exitDone, "add papers")
		w.expect(bob, exitDone, "get papers")
		w.expect(ann, exitDone, "rm papers")
		w.expect(bob, exitDone, "add papers/letter.txt --to "+ann.id, "other devices may still share it")
		w.expect(eve, exitNotFound, "get papers")
	})
}
