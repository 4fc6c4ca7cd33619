package household

import (
	"os"
	"path/filepath"
	"testing"
)

// These stories are about the second time: a person is added, a file is sent again, a sharer is gone.

func TestAnotherPersonIsAddedToAShare(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		bob := w.addServer("bob")
		cat := w.addServer("cat")
		w.saveFile(ann, "plan.txt", "monday")
		w.expect(ann, exitDone, "trust "+bob.id+" --as bobby")
		w.expect(ann, exitNotFound, "add plan.txt --to bobbi", `did you mean bobby\?`)
		w.expect(ann, exitNotFound, "add plan.txt --to catt", `did you mean cat\?`)
		w.expect(ann, exitDone, "add plan.txt --to bobby")
		w.answerOnce(ann, "add plan.txt --to "+cat.id, `Keep that in addition`, "", exitDone)
		w.expect(bob, exitDone, "get plan.txt")
		w.expect(cat, exitDone, "get plan.txt")
		w.expect(ann, exitDone, "untrust bobby", "can still download 1 share")
		w.moveEntry(ann, "plan.txt", "moved.txt")
		w.awaitText(w.begin(ann, nil, "ls"), "a missing share was moved or deleted")
	})
}

func TestSecondSendingMayReplaceTheFirst(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFile(bob, "plan.txt", "monday")
		for _, x := range []struct{ sent, answer, want string }{{"tuesday", "", "monday"}, {"wednesday", "y", "wednesday"}} {
			w.saveFile(ann, "plan.txt", x.sent)
			code := w.awaitText(w.launch(ann, "send plan.txt --no-link --json"), `"code":"([^"]+)"`)
			w.answerOnce(bob, "get "+code, `Replace your plan.txt with it\?`, x.answer, exitDone)
			w.expectText(bob, "plan.txt", x.want)
		}
		w.expectText(bob, "plan (2).txt", "tuesday")
	})
}

func TestSecondGetOffersToReplaceOnlyAnUntouchedFile(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		publish := func(text string) { w.expect(ann, exitDone, "add "+w.saveFile(ann, "plan.txt", text)) }
		publish("monday")
		w.expect(bob, exitDone, "get plan.txt")

		publish("tuesday")
		w.answerOnce(bob, "get plan.txt", `r to replace it`, "", exitDone)
		w.expectText(bob, "plan.txt", "monday")
		w.expectText(bob, "plan (2).txt", "tuesday")

		publish("wednesday")
		w.answerOnce(bob, "get plan.txt", `r to replace it`, "r", exitDone)
		w.expectText(bob, "plan.txt", "wednesday")

		w.saveFile(bob, "plan.txt", "mine")
		publish("thursday")
		w.answerOnce(bob, "get plan.txt", `Save the download as .*\[Y/n\]`, "r", exitRefused)
		w.expectText(bob, "plan.txt", "mine")
	})
}

func TestSenderLearnsOfFilesThatWereTakenOut(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFile(ann, "Trip/days/plan.txt", "monday")
		visa := w.saveFile(ann, "Trip/visa.jpg", "stamp")
		send := w.launch(ann, "send Trip --no-link --json")
		code := w.awaitText(send, `"code":"([^"]+)"`)
		w.must(os.Remove(visa))
		w.expect(bob, exitDone, "get "+code, "received only 1 of 2 files")
		w.awaitText(send, `only 1 of 2 files can still be sent`)
	})
}

func TestGetTakesABrokenLinkAndMissesAGoneFolder(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		album := filepath.Dir(w.saveFile(ann, "Album/a.jpg", "photo"))
		link := w.capture(ann, "add --json "+album, `"link":"([^"]+)"`)
		w.expect(bob, exitDone, "get -- "+link[:30]+" "+link[30:60]+" "+link[60:])
		w.expectText(bob, "Album/a.jpg", "photo")
		w.expect(bob, exitNotFound, "get Other/a.jpg")
		w.expect(ann, exitDone, "add --name Ann’s "+w.saveFile(ann, "plan.txt", "monday"))
		w.expect(bob, exitNotFound, "get Ann's", `did you mean "Ann’s"`)
		w.refute(w.expect(bob, exitDone, "config"), "\nsync ")
	})
}
