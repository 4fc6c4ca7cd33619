package household

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

const (
	exitAmbiguous = 4
	exitNoSpace   = 10
)

// createGroup lets the first device create the group "office", and the others join it.
func (w *world) createGroup(founder *device, others ...*device) {
	w.expect(founder, exitDone, "group create office")
	for _, d := range others {
		w.expect(d, exitDone, "group join "+w.invite(founder, ""))
	}
}

func (w *world) invite(admin *device, flags string) (token string) {
	return w.capture(admin, "group invite "+flags, `^p2pshare-invite-.*`)
}

func (w *world) addOffice() (ann, bob, eve *device) {
	ann = w.addServer("ann")
	bob = w.addServer("bob")
	eve = w.addServer("eve")
	w.createGroup(ann, bob, eve)
	return ann, bob, eve
}

const pinSealed = "pin plan.txt --sealed --recovery-file words "

// The members only notice that they have lost a file when they have to prove that they have it.
func TestSealedPinIsEncryptedAgainWhenItIsLost(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, bob, eve := w.addOffice()
		w.writeDocument(filepath.Join(ann.dir, "plan.txt"), 4<<20)
		w.expect(ann, exitDone, pinSealed)
		for _, d := range []*device{ann, bob, eve} {
			replicas, err := filepath.Glob(filepath.Join(d.getenv("P2PSHARE_HOME"), "store", "??", "*"))
			w.must(err)
			for _, path := range replicas {
				if info, err := os.Stat(path); err == nil && info.Size() > 1<<20 {
					w.must(os.Truncate(path, 100))
				}
			}
		}
		w.expect(ann, exitDone, pinSealed, "encrypting that again", "3 of 3 are verified: they match")
		w.expect(ann, exitDone, "get @office/plan.txt -o back")
		if files := ann.readFiles(); string(files["back"]) != string(files["plan.txt"]) {
			t.Error("the new version has other bytes")
		}
	})
}

// Another device of the owner does not know the readers, unless it is one of them.
func TestSecondDeviceAsksForReaders(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, bob, _ := w.addOffice()
		w.saveFile(ann, "plan.txt", "plan")
		w.expect(ann, exitDone, pinSealed)
		w.saveFile(bob, "plan.txt", "plan")
		w.saveFile(bob, "words", string(ann.readFiles()["words"]))
		w.expect(bob, exitRefused, pinSealed+"--replace", "--reader")
		screen := w.expect(bob, exitDone, pinSealed+"--replace --reader "+ann.id, "^reader +"+ann.id, "^reader +"+bob.id)
		if n := strings.Count(screen, "\nreader "); n != 2 {
			w.t.Errorf("there are %d readers, want 2:\n%s", n, screen)
		}
	})
}

// A readable pin that is older than the sealed one is reported, and unpin asks which one to remove.
func TestEarlierReadablePin(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, _, _ := w.addOffice()
		w.saveFile(ann, "plan.txt", "plan")
		readable := w.capture(ann, "pin plan.txt", `b3:\w+`)
		w.expect(ann, exitDone, pinSealed, "is also pinned without --sealed.* p2pshare unpin "+readable)
		w.expect(ann, exitAmbiguous, "unpin plan.txt")
		w.expect(ann, exitDone, "unpin "+readable)
		w.refute(w.expect(ann, exitDone, pinSealed), "also pinned")
		w.expect(ann, exitDone, "unpin plan.txt")
	})
}

// Two people pin the same file, and delete their own. One of them unpins it.
func TestUnpinNamesOthersAndCanBeUndone(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, bob, eve := w.addOffice()
		var id string
		for _, d := range []*device{ann, bob} {
			w.saveFile(d, "film", "film")
			id = w.capture(d, "pin film --wait", `b3:\w+`)
		}
		w.saveFile(eve, "film", "another")
		w.expect(eve, exitRefused, "pin film", bob.id+".* pinned it", "^hint: .*another --name")
		w.expect(ann, exitDone, "unpin "+w.capture(bob, "unpin film", "last version of "+ann.id+` stays pinned as (\S+)`))
		w.expect(ann, exitDone, "pin film --wait")
		w.deleteFile(ann, "film")
		w.deleteFile(bob, "film")
		for _, what := range []string{id, "film"} {
			w.expect(ann, exitDone, "unpin film", "to pin it again: p2pshare pin "+id)
			w.expect(ann, exitDone, "pin --wait "+what, "^pinned  film ", "^copies  3 of 3 are verified$")
		}
	})
}

// A group of two can't make three copies. That is no error, unless the user has asked for three.
func TestPinWaitsForTwoCopiesInAGroupOfTwo(t *testing.T) {
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		w.createGroup(ann, w.addServer("bob"))
		w.saveFile(ann, "film", "film")
		w.expect(ann, exitDone, "pin film --wait --json", `"event":"pinned".*"verified":2,"wanted":2,"remedy":"for a third copy.*"may_go":true`)
		w.expect(ann, exitNoSpace, "pin film --wait --replicas 3", "^hint: .*--replicas 2")
	})
}

// While the only other member is off, the copy on this device does not end the wait.
func TestPinWaitsForASleepingMember(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, nas := w.addServer("ann"), w.addServer("nas")
		w.createGroup(ann, nas)
		w.saveFile(ann, "first.txt", "first")
		w.expect(ann, exitDone, "pin first.txt --wait")
		nas.switchOff()

		w.saveFile(ann, "photo.jpg", "photo")
		pin := w.launch(ann, "pin photo.jpg --copies 1 --json")
		w.awaitText(pin, `"verified":1,.*"silent":"`+nas.id)
		nas.machine.Plug(w.home.wires, nas.host)
		w.launchDaemon(nas)
		w.awaitText(pin, `"event":"pinned".*"may_go":true,"path":"[^"]+photo.jpg"`)
		w.awaitEnd(pin)
		if pin.exit != exitDone {
			w.t.Errorf("%s has exit code %d", pin, pin.exit)
		}
	})
}

// The screen names the real reason to keep a file, and does not blame the members' proofs.
func TestPinSaysWhyTheOriginalIsNeeded(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, nas := w.addServer("ann"), w.addServer("nas")
		w.createGroup(ann, nas)
		nas.switchOff()
		w.saveFile(ann, "papers/a", "a")
		w.saveAll(ann, "papers/.p2pignore=draft papers/draft=b")
		w.refute(w.expect(ann, exitDone, "pin papers", "keep your folder"), "until they have it")

		path := w.saveFile(ann, "photo.jpg", "photo")
		pin := w.launch(ann, "pin "+path+" --wait")
		w.awaitText(pin, "1/2")
		w.must(os.Rename(path, path+".moved"))
		nas.machine.Plug(w.home.wires, nas.host)
		w.launchDaemon(nas)
		w.awaitText(pin, "^copies  2 of 2 are verified, but .*photo.jpg could not be compared with them")
	})
}

// What a change costs is shown before it is made, and asked for.
func TestDangerousChangesOfAGroupNeedForce(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		w.createGroup(ann)
		w.expect(ann, exitDone, "group plan invite voter", `^now        1 voter, 1 up; 0 more may fail$`, `^then       1 voter, 1 up; 0 more may fail$`,
			`^warning    it gets its vote when one more voter is invited, because 2 voters survive no more failures than 1; with --force it does not wait$`)
		w.expect(ann, exitDone, "group plan invite voter --force", `^then       2 voters, 2 up; 0 more may fail$`)
		w.expect(ann, exitUsage, "group plan invite king")
		w.expect(ann, exitUsage, "group plan remove nobody")
		w.expect(ann, exitUsage, "group plan dance")
		w.expect(ann, exitUsage, "group invite --role reader --force", "a reader has no vote")
		w.expect(ann, exitUsage, "group invite --role voter_at_once")

		// A member can change its capacity while it runs, and is warned if its disk is smaller.
		w.expect(ann, exitDone, "group set --no-store")
		w.expect(ann, exitDone, "group members", "  no copies  ")
		w.expect(ann, exitUsage, "group set --capacity 0", "to keep no copies, use --no-store")
		w.expect(ann, exitDone, "group set --capacity 900T", `^warning: the disk has room for .* [MG]iB of copies, but the capacity is 921600.0 GiB`)
		w.expect(ann, exitDone, "group members", " of 900 TiB planned")
		w.refute(w.expect(ann, exitDone, "group set --capacity 100M"), "warning")

		// An invited voter waits as learner while its vote would leave an even count.
		forBob, forCat := w.invite(ann, ""), w.invite(ann, "")
		bob := w.addServer("bob")
		w.expect(bob, exitDone, "group join "+forBob)
		w.expect(bob, exitDone, "group status", `^    waiting for a vote: until one more voter is invited, because 2 voters`)
		w.expect(bob, exitDone, "group members", "^"+bob.id+"  learner, waiting for a vote  ")
		cat := w.addServer("cat")
		w.expect(cat, exitDone, "group join "+forCat)
		w.repeatUntil(cat, "group status", "3 of 3 voters up, 1 more may fail")

		// Three voters become one, which needs no force. Force does not help the last admin.
		w.refute(w.expect(cat, exitDone, "group plan leave", `^then       1 voter, 1 up; 0 more may fail$`, `^copies     other holders for 0 of 0 pins$`,
			`^warning    `+bob.id+` gives up its vote until one more voter is invited`), "unsafe")
		w.refute(w.expect(ann, exitRefused, "group leave", "without an admin", "^hint: first add another admin"), "--force")
		w.expect(ann, exitDone, "group plan remove --json "+bob.id,
			`"before":\{"voters":3,"voters_up":3,"can_lose":1\},"after":\{"voters":1,"voters_up":1,"can_lose":0\}`)

		// The second admin is not given up by accident either.
		w.expect(ann, exitDone, "group grant "+bob.id+" admin")
		w.refute(w.expect(ann, exitDone, "group status"), "warning")
		w.expect(ann, exitRefused, "group revoke "+bob.id+" admin", "one admin would be left", "hint: p2pshare group plan revoke "+bob.id+" admin shows the effects")
		w.expect(ann, exitDone, "group plan revoke "+bob.id+" admin", "^unsafe     one admin would be left")
		w.expect(ann, exitDone, "group revoke "+bob.id+" admin --force")
		w.expect(ann, exitRefused, "group revoke "+ann.id+" admin --force", "without an admin")

		// A lost voter is removed without a question.
		w.loseDevice(cat)
		w.repeatUntil(ann, "group status", "2 of 3 voters up, 0 more may fail")
		w.expect(ann, exitRefused, "group remove "+bob.id, "1 of 2 voters would be up, and it takes 2 to decide",
			"hint: p2pshare group plan remove "+bob.id+" shows the effects; --force makes the change anyway")
		w.refute(w.expect(ann, exitDone, "group plan remove "+cat.id, `^warning    with fewer than 3 voters none may fail$`), "unsafe")
		w.expect(ann, exitDone, "group remove "+cat.id, "^removed    "+cat.id+"$", "can still read those that are not encrypted")
		w.repeatUntil(ann, "group status", "1 of 1 voters? up")

		// Without a quorum, commands print the last known state, and say so.
		dan := w.addServer("dan")
		w.expect(dan, exitDone, "group join "+w.invite(ann, ""))
		w.repeatUntil(ann, "group status", "3 of 3 voters up")
		w.loseDevice(bob)
		w.loseDevice(dan)
		w.repeatUntil(ann, "group status", "no leader")
		w.expect(ann, exitDone, "group members", bob.id+"  voter", "^note: the group does not answer: this is the last known state, from ")
		w.expect(ann, exitDone, "group members --stale --json", `"stale":true,"age_s":`)
		w.expect(ann, exitNoQuorum, "group members --fresh")
		w.expect(ann, exitNoQuorum, "group log --fresh")
		w.expect(ann, exitDone, "group log", "found     office$")
		w.expect(ann, exitNoQuorum, "group grant "+bob.id+" admin")
	})
}

func TestSealedPinGivesNoRestrictedFileToAReader(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		ann, bob, eve := w.addOffice()
		w.saveFile(ann, "papers/menu.txt", "soup")
		w.saveFile(ann, "papers/letter.txt", "dear bob")
		w.expect(ann, exitDone, "add papers/letter.txt --to "+bob.id)
		const pin = "pin papers --sealed --recovery-file words --reader "
		w.expect(ann, int(fault.Partial), pin+eve.id, "letter.txt: it is for .* only", "keep your folder")
		w.expect(eve, exitDone, "get @office/papers")
		if got := eve.listPaths(); !slices.Contains(got, "papers/menu.txt") || slices.Contains(got, "papers/letter.txt") {
			w.t.Errorf("eve has %q, want the menu without the letter", got)
		}
		w.expect(ann, exitDone, pin+bob.id+" --replace", "they match")
	})
}
