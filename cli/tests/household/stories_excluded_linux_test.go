package household

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/tests/synclab"
)

func (w *world) savePictures(d *device) {
	for _, name := range []string{"cover.jpg", "2025/beach.jpg", "2025/beach.raw", "2025/best.raw", "2025/private/scan.jpg"} {
		w.saveFile(d, "pics/"+name, name)
	}
}

// expectDownload lets a device get a folder, and compares the paths of its files.
func (w *world) expectDownload(d *device, what string, want ...string) {
	w.t.Helper()
	folder := w.chooseNewName("got")
	w.expect(d, exitDone, "get "+what+" -o "+folder+"/")

	got := readTree(os.DirFS(filepath.Join(d.dir, folder))).sortedPaths()
	if strings.Join(got, " ") != strings.Join(want, " ") {
		w.t.Errorf("get %s brings %q, want %q", what, got, want)
	}
}

// sendAndShow returns the code of a send whose screen matches a pattern.
func (w *world) sendAndShow(d *device, args, pattern string) string {
	w.t.Helper()
	c := w.launch(d, "send "+args)
	w.awaitText(c, pattern)
	return w.awaitText(c, `get it +p2pshare get (\S+)\s`)
}

func TestTypedPathWinsOverAnExclusion(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.savePictures(ann)
		w.saveFile(ann, "pics/.p2pignore", "*.raw\n")
		w.saveFile(ann, "pics/2025/.p2pignore", "!best.raw\n")
		w.expect(ann, exitDone, "add pics --exclude pics/2025/private")

		code := w.sendAndShow(ann, "pics/2025", `left out, as in your share .*pics: private/;.*\n.*left out by .*pics/.p2pignore: beach.raw;`)
		w.expectDownload(bob, code, "2025/beach.jpg", "2025/best.raw")
		w.expectDownload(bob, w.sendAndShow(ann, "pics/2025/private", "sends"), "private/scan.jpg")
		w.expectDownload(bob, w.sendAndShow(ann, "pics/2025/beach.raw", "sends"), "beach.raw")
	})
}

func TestExclusionReachesAPathThroughASymbolicLink(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.savePictures(ann)
		w.saveFile(ann, "pics/.p2pignore", "/2025/*.raw\n")
		w.expect(ann, exitDone, "add pics --exclude pics/2025/private")

		w.must(os.Symlink("pics/2025", filepath.Join(ann.dir, "recent")))
		w.expectDownload(bob, w.sendAndShow(ann, "recent", "private/"), "recent/beach.jpg")
	})
}

func TestExclusionFollowsTheFolderOfItsShare(t *testing.T) {
	tellStory(t, func(w *world) {
		synclab.SilenceNotifications(w.t)
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.savePictures(ann)
		w.expect(ann, exitDone, "add pics/2025 --exclude private --exclude *.raw")
		w.expect(ann, exitDone, "add pics --watch")

		w.moveFile(ann, "pics/2025", "pics/Rome")
		time.Sleep(11 * time.Minute)
		w.expectDownload(bob, "pics", "pics/Rome/beach.jpg", "pics/cover.jpg")

		w.moveFile(ann, "pics", "album")
		w.expectDownload(bob, w.sendAndShow(ann, "album/Rome", "private/"), "Rome/beach.jpg")
		w.expectDownload(bob, w.sendAndShow(ann, "album", "Rome/private/"), "album/Rome/beach.jpg", "album/cover.jpg")

		w.refute(w.expect(ann, exitDone, "add album/Rome --drop-restrictions", "4 files"), "left out")
		w.expect(ann, exitDone, "add album", "5 files")
	})
}

func TestPinsLeaveOutWhatAShareAboveExcludes(t *testing.T) {
	testset.Slow(t)
	for _, flags := range []string{"", " --sealed --recovery-file words"} {
		tellStory(t, func(w *world) {
			ann, nas := w.addServer("ann"), w.addServer("nas")
			w.createGroup(ann, nas)
			w.savePictures(ann)
			w.expect(ann, exitDone, "add pics --exclude pics/2025/private --exclude *.raw")

			screen := w.expect(ann, exitDone, "pin pics/2025 --wait --replicas 2"+flags, "in no copy of .*: beach.raw, best.raw, private")
			w.refute(screen, "you can delete")
			w.expectDownload(ann, "@office/2025", "2025/beach.jpg")
		})
	}
}

func TestAddAsksAboutTheExclusionsOfAnEndedShare(t *testing.T) {
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.savePictures(ann)
		const question = `was shared without \*.raw.\nKeep that\?`
		shared := []string{"pics/2025/beach.jpg", "pics/2025/private/scan.jpg", "pics/cover.jpg"}

		w.expect(ann, exitDone, "add pics --exclude *.raw --expire 1m")
		time.Sleep(2 * time.Minute)
		w.answerOnce(ann, "add pics", question, "", exitDone)
		w.expectDownload(bob, "pics", shared...)

		w.expect(ann, exitDone, "rm pics")
		w.answerOnce(ann, "add pics", question, "n", exitDone)
		w.expectDownload(bob, "pics", "pics/2025/beach.jpg", "pics/2025/beach.raw", "pics/2025/best.raw", shared[1], shared[2])

		w.expect(ann, exitDone, "rm pics")
		w.refute(w.expect(ann, exitDone, "add pics"), "earlier share")
	})
}

func TestCommandsNameThePrivateDownloadsThatTheyInclude(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addDevice("bob", w.home)
		bob.id = w.awaitText(w.launch(bob, "daemon --json --accept-left 1G"), `"peer_id":"(\w+)"`)
		w.expect(bob, exitDone, "trust "+ann.id+" --as ann")
		w.createGroup(ann, bob)
		w.saveFile(ann, "inbox/manual.pdf", "manual")
		w.expect(ann, exitDone, "get "+w.sendAndShow(bob, w.saveFile(bob, "payslip.pdf", "pay"), "sends")+" -o inbox/")

		const named = "included, although it was sent to you privately: payslip.pdf"
		for _, command := range []string{"send", "serve-link", "pin", "send --leave 1d", "add --to " + bob.id} {
			w.awaitText(w.launch(ann, command+" ./inbox"), named)
			w.expect(ann, exitDone, "rm --all")
		}

		w.expect(ann, exitDone, "unpin inbox --now")
		w.expect(ann, exitDone, "pin ./inbox --sealed --recovery-file words --reader "+bob.id, named)
	})
}
