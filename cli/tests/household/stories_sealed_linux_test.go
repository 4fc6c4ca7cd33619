package household

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

const sealDocs = pinDocs + "--sealed --recovery-file words "

// pinNight lets a device pin docs with a new text in a.txt. It returns the name of that version as pins prints it.
func (w *world) pinNight(d *device, text, command string) (version string) {
	time.Sleep(5 * time.Second)
	w.saveFile(d, "docs/a.txt", text)
	w.expect(d, exitDone, command)
	return w.capture(d, "pins @office/docs", `(@office/docs#\w+) .*current`)
}

func (w *world) copyPhrase(from, to *device) {
	w.saveFile(to, "words", string(from.readFiles()["words"]))
}

func TestReaderOutsideTheGroupIsNamed(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		bob := w.addServer("bob")
		eve := w.addServer("eve")
		w.createGroup(ann, bob)
		w.saveFile(ann, "docs/a.txt", "1")
		screen := w.expect(ann, exitDone, sealDocs+"--reader "+bob.id+" --reader "+eve.id, "group grant "+eve.id+" reader")
		w.refute(screen, "group grant "+bob.id)
	})
}

func TestGoingBackKeepsTheReaders(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(ann, bob)
		withBob := w.pinNight(ann, "1", sealDocs+"--reader "+bob.id)
		withoutBob := w.pinNight(ann, "2", sealDocs+"--reader none")
		w.expect(ann, exitDone, "pin --replace --wait "+withBob, "^pinned  docs ", bob.id+" is no longer a reader, but can open this version")
		w.pinNight(ann, "private", sealDocs)
		w.expect(bob, exitNotFound, "get @office/docs")

		w.pinNight(ann, "4", sealDocs+"--reader "+bob.id)
		w.refute(w.expect(ann, exitDone, "pin --replace --wait "+withoutBob), "reader")
		w.pinNight(ann, "for Bob", sealDocs)
		w.expect(bob, exitDone, "get @office/docs")
		w.expectText(bob, "docs/a.txt", "for Bob")
	})
}

func TestGoingBackOnAnotherDeviceAdmitsNoReader(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for _, laptopStaysReader := range []bool{true, false} {
		tellStory(t, func(w *world) {
			desk := w.addServer("desk")
			laptop := w.addServer("laptop")
			bob := w.addServer("bob")
			w.createGroup(laptop, desk, bob)
			withBob := w.pinNight(laptop, "1", sealDocs+"--reader "+bob.id+" --reader "+desk.id)
			w.copyPhrase(laptop, desk)
			reader := "none"
			if laptopStaysReader {
				reader = laptop.id
			}
			w.pinNight(desk, "2", sealDocs+"--reader "+reader)
			w.expect(desk, exitDone, "pin --replace --wait "+withBob, bob.id+" is no longer a reader")
			w.saveFile(laptop, "docs/a.txt", "private")
			if laptopStaysReader {
				w.expect(laptop, exitDone, sealDocs, "^reader  "+desk.id)
			} else {
				w.expect(laptop, exitRefused, sealDocs, "can't open the later one", "name all readers")
				w.expect(laptop, exitDone, sealDocs+"--reader none")
			}
			w.expect(bob, exitNotFound, "get @office/docs")
		})
	}
}

// The repeated pins push the version without Bob out of the group's history of the name.
func TestGoingBackAdmitsNoReaderAfterALongHistory(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		desk := w.addServer("desk")
		laptop := w.addServer("laptop")
		bob := w.addServer("bob")
		w.createGroup(laptop, desk, bob)
		withBob := w.pinNight(laptop, "1", sealDocs+"--reader "+bob.id+" --reader "+desk.id)
		w.copyPhrase(laptop, desk)
		w.pinNight(desk, "2", sealDocs+"--reader "+laptop.id)
		for range 18 {
			w.expect(desk, exitDone, "pin --replace --replicas 2 "+withBob)
			w.expect(desk, exitDone, "pin --replace --replicas 3 "+withBob)
		}

		w.pinNight(laptop, "private", sealDocs)
		w.expect(bob, exitNotFound, "get @office/docs")
	})
}

// A writer that is no member has no history of the name, and the version without Bob is gone.
func TestGoingBackAdmitsNoReaderThroughAWriterOutsideTheGroup(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		desk := w.addServer("desk")
		laptop := w.addServer("laptop")
		bob := w.addServer("bob")
		w.createGroup(desk, bob)
		w.expect(desk, exitDone, "group grant "+laptop.id+" writer")
		w.expect(laptop, exitDone, "group follow "+w.capture(desk, "group link", `p2pshare-group-\S+`))
		withBob := w.pinNight(desk, "1", sealDocs+"--reader "+bob.id+" --reader "+laptop.id)
		withoutBob := w.pinNight(desk, "2", sealDocs+"--reader "+laptop.id)
		w.expect(desk, exitDone, "pin --replace --wait "+withBob)
		w.expect(desk, exitDone, "unpin "+withoutBob)
		time.Sleep(time.Minute)
		w.copyPhrase(desk, laptop)
		w.saveFile(laptop, "docs/a.txt", "private")
		w.expect(laptop, exitRefused, sealDocs, "name all readers")
		w.expect(laptop, exitDone, sealDocs+"--reader "+desk.id)
		w.pinNight(laptop, "later", sealDocs)
		w.expect(bob, exitNotFound, "get @office/docs")
	})
}

func TestGoingBackKeepsHiddenFilesInLaterVersions(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for _, pin := range []string{pinDocs, sealDocs} {
		tellStory(t, func(w *world) {
			ann, bob := w.addServer("ann"), w.addServer("bob")
			w.createGroup(ann, bob)
			w.saveFile(ann, "docs/a.txt", "0")
			w.expect(ann, exitDone, "add docs") // so the first unencrypted version gets no hidden files
			first := w.pinNight(ann, "1", pin)
			w.saveFile(ann, "docs/.key", "key")
			w.pinNight(ann, "2", pin+"--hidden")
			w.expect(ann, exitDone, "group create other")
			w.expect(ann, exitDone, "pin --replace --wait "+first)
			w.saveFile(ann, "docs/a.txt", "3")
			w.expect(ann, exitDone, pin+"--group office", `adds 1 file \(3 B\)`)
		})
	}
}

func TestSealedSecondNamesAreOpened(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, nas := w.addServer("ann"), w.addServer("nas")
		w.createGroup(ann, nas)
		w.saveFile(ann, "docs/b.txt", "lost")
		w.saveFile(ann, "docs/c.txt", "lost")
		w.pinNight(ann, "whole", sealDocs)
		w.pinAsBeforeLoss(nas)
		w.must(os.RemoveAll(filepath.Join(ann.dir, "docs")))
		w.saveFile(ann, "docs/a.txt", "of Ann")
		w.expect(ann, exitDone, sealDocs, "to agree: p2pshare unpin docs.before-loss ")
		forMembers := w.capture(ann, "pins", `docs.before-loss/  \((\S+)\)`)
		w.expect(ann, exitDone, "get @office/"+forMembers)
		w.expectText(ann, "docs.before-loss/b.txt", "lost")
		w.expect(ann, exitRefused, "pin docs.before-loss", "members could read it")

		w.copyPhrase(ann, nas)
		w.saveFile(nas, "docs/a.txt", "of the NAS")
		kept := w.capture(nas, sealDocs+"--reader none", `stays pinned as (docs.kept-\S+)`)
		w.expect(ann, exitDone, "get @office/"+kept)
		w.expectText(ann, kept+"/a.txt", "of Ann")

		fresh := w.addDevice("fresh", w.home)
		w.copyPhrase(ann, fresh)
		const restore = "group restore --sealed --key words "
		w.expect(fresh, exitDone, restore+"--check", "verified  docs.before-loss/", "verified  "+kept, "checked  3 of 3")
		w.expect(fresh, exitDone, restore, "restored  3 of 3")
		w.expectText(fresh, "docs/a.txt", "of the NAS")
		w.expectText(fresh, kept+"/a.txt", "of Ann")
		w.expectText(fresh, "docs.before-loss/a.txt", "whole")

		w.expect(ann, exitDone, "unpin docs.before-loss")
		w.refute(w.expect(ann, exitDone, "pins"), "before-loss")
	})
}

func TestSealedVersionsAreDeletedAndUnpinned(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		admin, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(admin, bob)
		w.pinNight(bob, "plain", pinDocs)
		w.expect(bob, exitDone, w.capture(bob, sealDocs, `to remove them, run p2pshare (unpin \S+ --now .*)`))
		first := w.pinNight(bob, "1", sealDocs)
		second := w.pinNight(bob, "2", sealDocs)
		_, command, _ := strings.Cut(w.expect(bob, exitRefused, "unpin "+first), "an admin can run p2pshare ")
		w.expect(admin, exitDone, strings.ReplaceAll(command, "'", ""), "^deleted ")

		w.expect(bob, exitDone, "unpin docs")
		w.expect(bob, exitDone, "pins docs", second)
		w.expect(bob, exitDone, "get -o back "+second)
		w.expectText(bob, "back/a.txt", "2")
	})
}

func TestRestoreOfAnEarlierTimeSkipsLaterFiles(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, nas := w.addServer("ann"), w.addServer("nas")
		w.createGroup(ann, nas)
		start := time.Now().Format("2006-01-02T15:04:05")
		time.Sleep(5 * time.Second)
		between, _ := w.pinTwoVersions(ann, "--sealed --recovery-file words")
		w.saveFile(ann, "later", "later")
		w.expect(ann, exitDone, "pin later --sealed")
		fresh := w.addDevice("fresh", w.home)
		w.copyPhrase(ann, fresh)
		const restore = "group restore --sealed --key words -o old --at "
		w.expect(fresh, exitDone, restore+between, "note: left out: .*later", "restored  1 of 2")
		w.expect(fresh, exitDone, restore+between+" --check", "note: left out: .*later", "checked  1 of 2")
		w.expect(fresh, exitNotFound, restore+start)
	})
}
