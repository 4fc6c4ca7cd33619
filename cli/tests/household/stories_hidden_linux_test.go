package household

import (
	"regexp"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestPinHasHiddenFiles(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for _, pin := range []string{pinDocs, sealDocs} {
		tellStory(t, func(w *world) {
			ann, nas := w.addServer("ann"), w.addServer("nas")
			w.createGroup(ann, nas)
			w.saveAll(ann, "docs/a=1 docs/.env=2")
			w.expect(ann, exitDone, pin+"--every 1h")
			w.expectDownload(ann, "@office/docs", "docs/.env", "docs/a")

			w.saveAll(ann, "docs/.git/HEAD=3")
			time.Sleep(70 * time.Minute)
			w.expectDownload(ann, "@office/docs", "docs/.env", "docs/.git/HEAD", "docs/a")
		})
	}
}

func TestPinOfASharedFolderFollowsTheShareUntilItIsRepeated(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, nas := w.addServer("ann"), w.addServer("nas")
		w.createGroup(ann, nas)
		w.saveAll(ann, "docs/a=1 docs/.env=2")
		w.expect(ann, exitDone, "add docs")
		w.expect(ann, exitDone, pinDocs, "in no copy of .*: .env; .* shared without them; --hidden")

		w.expect(ann, exitDone, "rm docs")
		w.expect(ann, exitDone, pinDocs, "in no copy of .*: .env")
		w.refute(w.expect(ann, exitDone, "status"), "hidden")
		w.expect(ann, exitDone, "group grant everyone reader")
		w.expect(ann, exitDone, "group revoke everyone reader")

		w.expect(ann, exitDone, pinDocs+"--every 1d")
		w.expectDownload(ann, "@office/docs", "docs/.env", "docs/a")
	})
}

func TestPinOfAHomeFolderNeedsTheFlagOnce(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, nas := w.addServer("ann"), w.addServer("nas")
		w.createGroup(ann, nas)
		w.saveAll(ann, "a=1 .ssh/key=2")
		w.expect(ann, exitRefused, "pin "+ann.dir, "home folder", "add --hidden")
		w.expect(ann, exitDone, "pin --wait --hidden "+ann.dir)

		w.saveAll(ann, ".profile=3")
		w.expect(ann, exitDone, "pin --wait --replace "+ann.dir)
		w.expectDownload(ann, "@office/ann", "ann/.profile", "ann/.ssh/key", "ann/a")
	})
}

func TestOpenGroupGetsHiddenFilesOnlyWithTheFlag(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(ann, bob)
		w.expect(ann, exitDone, "group grant everyone reader")
		w.saveAll(ann, "docs/a=1 docs/deep/.env=2")
		w.expect(ann, exitRefused, pinDocs, "such as deep/.env, and everyone may read")

		w.saveAll(ann, "docs/.p2pignore=.env docs/deep/b=3")
		w.expect(ann, exitDone, pinDocs+"--every 1d")
		w.refute(w.expect(ann, exitDone, "status"), "hidden")

		w.saveAll(ann, "docs/.later=4")
		w.expect(ann, exitDone, pinDocs, "in no copy of .*later.* everyone may read")
		again := w.capture(ann, "status", `such as .later.*p2pshare (pin .*)`)
		w.expect(ann, exitDone, again+" --wait")
		w.refute(w.expect(ann, exitDone, "status"), "hidden")

		w.saveAll(ann, "docs/.more=5")
		w.expect(ann, exitDone, pinDocs)
		w.expectDownload(bob, "@office/docs", "docs/.later", "docs/.more", "docs/a", "docs/deep/b")

		// Ann's flag says nothing about Bob's files.
		w.saveAll(bob, "docs/b=1 docs/.env=2")
		w.expect(bob, exitRefused, pinDocs, "everyone may read")
	})
}

func TestGrantToEveryoneNeedsForceForHiddenFiles(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		const grant = "group grant everyone reader"
		ann, nas := w.addServer("ann"), w.addServer("nas")
		w.createGroup(ann, nas)
		w.saveAll(ann, "docs/a=1 diary/.key=2")
		w.expect(ann, exitDone, pinDocs)
		w.expect(ann, exitDone, "pin diary --sealed --recovery-file words")
		w.expect(ann, exitDone, grant)
		w.expect(ann, exitDone, "group revoke everyone reader")

		w.saveAll(ann, "docs/.env=3")
		w.expect(ann, exitDone, pinDocs)
		w.expect(ann, exitRefused, grant, "hidden files of docs, such as .env", "--force")

		w.saveAll(ann, "docs/.p2pignore=.env docs/a=4")
		w.expect(ann, exitDone, pinDocs)
		w.expect(ann, exitRefused, grant, `hidden files of docs#\w+, such as .env`)
		w.expect(ann, exitDone, grant+" --force")

		w.expect(ann, exitDone, "group revoke everyone reader")
		w.expect(ann, exitDone, "unpin docs")
		screen := w.expect(ann, exitRefused, grant, `hidden files of docs#\w+, such as .env`) // members serve it for another day
		w.expect(ann, exitDone, "unpin --now "+regexp.MustCompile(`docs#\w+`).FindString(screen))
		w.repeatUntil(ann, grant, "^granted")
	})
}
