package household

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// pinTwoVersions lets a device pin the folder docs twice, with the file a.txt as "first" and then as "second". It returns a
// time between the two, and the name of the first version as pins prints it.
func (w *world) pinTwoVersions(d *device, flags string) (between, first string) {
	w.must(os.Chmod(w.saveFile(d, "docs/a.txt", "first"), 0o640))
	w.saveFile(d, "docs/b.txt", "stays")
	w.expect(d, exitDone, "pin docs --wait "+flags)
	first = w.capture(d, "pins docs", `(@office/docs#\w+) .*current`)
	between = time.Now().Format("2006-01-02T15:04:05")
	time.Sleep(5 * time.Second)
	w.saveFile(d, "docs/a.txt", "second")
	w.expect(d, exitDone, "pin docs --wait --replace "+flags)
	return between, first
}

func (w *world) expectText(d *device, name, want string) {
	w.t.Helper()
	if text, err := os.ReadFile(filepath.Join(d.dir, name)); string(text) != want {
		w.t.Errorf("%s has %q, want %q: %v", name, text, want, err)
	}
}

// loseDuringNextVersion lets a device begin to pin a third version, which it never sends completely.
func (w *world) loseDuringNextVersion(d *device, flags string) {
	w.expect(d, exitDone, "limits --max-up 16K")
	film := make([]byte, 2<<20)
	for i := range film {
		film[i] = byte(w.random.Uint32())
	}
	w.saveFile(d, "docs/film", string(film))
	w.saveFile(d, "docs/a.txt", "third")
	w.awaitText(w.launch(d, "pin docs --wait --replace --json "+flags), `"health":"copying"`)
	w.loseDevice(d)
}

func TestEarlierVersionComesBackByNameAndTime(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, bob, eve := w.addOffice()
		start := time.Now()
		time.Sleep(2 * time.Second)
		between, first := w.pinTwoVersions(ann, "")
		bare := strings.TrimPrefix(first, "@office/")
		w.expect(bob, exitDone, "pins", `docs/  \(of \w+ \d{4}-`)
		w.expect(bob, exitDone, "pins @office/docs/", `docs#\w+ .*current.*\n.*`+first)
		w.expect(bob, exitDone, "ls @office", "@office/docs/$")
		w.expect(bob, exitDone, "ls docs --at "+between, "not the current one", `5 B .* a\.txt`)

		for dir, what := range map[string]string{"long": first, "bare": bare, "time": "docs --at " + between, "all": "@office --at " + between} {
			w.expect(bob, exitDone, "get "+what+" -o "+dir+"/", "version of .*not the current one")
			w.expectText(bob, dir+"/docs/a.txt", "first")
		}
		w.expect(bob, exitDone, "get "+first+"/a.txt")
		info, err := os.Stat(filepath.Join(bob.dir, "a.txt"))
		w.must(err)
		if info.Mode().Perm() != 0o640 || info.ModTime().Sub(start) > 3*time.Second {
			w.t.Errorf("a.txt has the mode %v and the time %v, want those of the first version", info.Mode(), info.ModTime())
		}
		w.refute(w.expect(bob, exitDone, "ls -v"), "docs")

		w.expect(bob, exitNotFound, "get docs#00000000", "no member of office has that version", "p2pshare pins docs")
		w.expect(bob, exitNotFound, "get docs --at "+start.Format("2006-01-02T15:04:05"), "the oldest is of")
		w.expect(bob, exitDone, "pin "+first+" --replace --wait")
		w.refute(w.expect(bob, exitDone, "get docs -o back/"), "not the current one")
		w.expectText(bob, "back/docs/a.txt", "first")

		w.loseDevice(eve)
		w.repeatUntil(bob, "pins docs", eve.id+" did not answer")
		w.expect(bob, int(fault.Unreachable), "get @office/docs#00000000", "1 member of office did not answer")
	})
}

func TestEarlierVersionKeepsNewerFiles(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(ann, bob)
		_, first := w.pinTwoVersions(ann, "")
		w.expect(bob, exitDone, "get docs")
		w.expect(bob, exitDone, "get "+first, "^replaced +1 file")
		w.expectText(bob, "docs/a.txt", "first")
		w.expectText(bob, "docs/.p2pshare-old/yours/a.txt", "second")
		w.expect(bob, exitDone, "get docs")
		w.expectText(bob, "docs/a.txt", "second")

		w.expect(bob, exitDone, "get @office/docs/a.txt")
		w.expect(bob, exitRefused, "get "+first+"/a.txt")
		w.expect(bob, exitDone, "get "+first+"/a.txt --force", "^replaced +1 file")
		w.expectText(bob, "a.txt", "first")
		w.expectText(bob, ".p2pshare-old/yours/a.txt", "second")
	})
}

// A pin may have a name that looks like a version.
func TestPinNamedLikeAVersion(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.createGroup(ann, bob)
		for _, name := range []string{"bill", "bill#20261231"} {
			w.saveFile(ann, name, name)
			w.expect(ann, exitDone, "pin --wait "+name)
		}
		w.expect(bob, exitDone, "get @office")
		w.expectText(bob, "bill#20261231", "bill#20261231")
		w.expect(bob, exitDone, "get -o copy "+w.capture(bob, "pins bill#20261231", `@office/\S+`))
		w.expectText(bob, "copy", "bill#20261231")
	})
}

func TestOnlyFollowWaitsForAnIncompleteVersion(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		nas := w.addServer("nas")
		ann := w.addServer("ann")
		bob := w.addServer("bob")
		w.createGroup(nas)
		w.expect(ann, exitDone, "group join --no-store "+w.invite(nas, "--role writer"))
		w.expect(bob, exitDone, "group join --no-store "+w.invite(nas, "--role reader"))
		w.pinTwoVersions(ann, "--replicas 1")
		w.loseDuringNextVersion(ann, "--replicas 1")
		w.repeatUntil(nas, "pins", `the version of .* is complete: p2pshare get '?@office/docs#`)
		w.expect(bob, exitDone, "get @office/docs -o got", "the newer one of .* is incomplete")
		w.expectText(bob, "got/a.txt", "second")

		w.awaitText(w.launch(bob, "follow @office/docs followed"), "0 files; waits: ")
		if _, err := os.Stat(filepath.Join(bob.dir, "followed", "a.txt")); err == nil {
			w.t.Error("follow has saved an earlier version")
		}
	})
}

func TestSealedNameMeansItsNewestCompleteVersion(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		nas := w.addServer("nas")
		ann := w.addServer("ann")
		bob := w.addServer("bob")
		w.createGroup(nas)
		w.expect(ann, exitDone, "group join --no-store "+w.invite(nas, "--role writer"))
		w.expect(bob, exitDone, "group join --no-store "+w.invite(nas, "--role reader"))
		w.expect(nas, exitDone, "group grant "+ann.id+" admin")
		sealed := "--replicas 1 --sealed --recovery-file words --reader " + bob.id
		between, first := w.pinTwoVersions(ann, sealed)
		w.expect(ann, exitDone, "pins docs", regexp.QuoteMeta(first)+".*encrypted, .* with the parts that it shares")
		w.expect(ann, exitDone, "get "+first+"/a.txt -o old/")
		w.expectText(ann, "old/a.txt", "first")

		w.loseDuringNextVersion(ann, sealed)
		w.expect(bob, exitDone, "get @office", "the newer one of .* is incomplete")
		w.expectText(bob, "docs/a.txt", "second")
		w.expect(bob, exitDone, "get @office/docs/a.txt --at "+between)
		w.expectText(bob, "a.txt", "first")

		fresh := w.addDevice("fresh", w.home)
		w.saveFile(fresh, "words", string(ann.readFiles()["words"]))
		const restore = "group restore --sealed --key words "
		w.expect(fresh, exitDone, restore+"-o new", "is incomplete", "restored  1 of 1")
		w.expectText(fresh, "new/docs/a.txt", "second")
		w.expect(fresh, exitDone, restore+"-o old --at "+between, "restored  1 of 1")
		w.expectText(fresh, "old/docs/a.txt", "first")
		w.expect(fresh, exitDone, restore+"--check --at "+between, "verified  docs/  10 B")
	})
}

func TestSealedPinGoesBackToAListedVersion(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		ann, nas := w.addServer("ann"), w.addServer("nas")
		w.createGroup(ann, nas)
		_, first := w.pinTwoVersions(ann, "--sealed --recovery-file words")
		w.expect(ann, exitDone, "pin "+first+" --replace")
		w.expect(ann, exitDone, "get @office/docs -o back")
		w.expectText(ann, "back/a.txt", "first")

		w.saveFile(nas, "docs/a.txt", "from the new device")
		w.saveFile(nas, "words", string(ann.readFiles()["words"]))
		w.expect(nas, exitDone, "pin docs --sealed --recovery-file words --replace --reader none")
		w.expect(ann, exitRefused, "get @office/docs -o newest", "last encrypted by another device")
		w.expect(ann, exitDone, "get "+first+" -o own")
	})
}

// A member's own state is old until the leader has reached it.
func TestSealedNameIsCurrentOnAMemberThatHasJustStarted(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		ann := w.addServer("ann")
		bob := w.addServer("bob")
		w.createGroup(ann)
		w.expect(bob, exitDone, "group join --no-store "+w.invite(ann, "--role reader"))
		pin := "pin docs --wait --replace --replicas 1 --sealed --recovery-file words --reader " + bob.id

		w.saveFile(ann, "docs/a.txt", "first")
		w.expect(ann, exitDone, pin)
		w.expect(bob, exitDone, "get @office/docs")

		w.expect(bob, exitDone, "stop")
		w.saveFile(ann, "docs/a.txt", "second")
		w.expect(ann, exitDone, pin)
		time.Sleep(time.Minute) // the leader calls an absent member less and less often
		w.expect(bob, exitDone, "get @office/docs")

		w.launchDaemon(bob)
		w.expect(bob, exitDone, "get @office/docs")
		w.expectText(bob, "docs/a.txt", "second")
	})
}

// Otherwise the member would ask the leader for the plain name, which the group must not learn.
func TestMemberThatHasJustStartedFindsANewSealedName(t *testing.T) {
	testset.Slow(t)
	for _, line := range []string{"get @office/docs", "get docs", "get @office/docs/a.txt", "get @office/docs --at 10s", "pins docs"} {
		t.Run(line, func(t *testing.T) {
			tellStory(t, func(w *world) {
				ann := w.addServer("ann")
				bob := w.addServer("bob")
				w.createGroup(ann)
				w.expect(bob, exitDone, "group join --no-store "+w.invite(ann, "--role reader"))
				w.expect(bob, exitDone, "stop")

				w.saveFile(ann, "docs/a.txt", "first")
				w.expect(ann, exitDone, "pin docs --wait --replicas 1 --sealed --recovery-file words --reader "+bob.id)
				time.Sleep(time.Minute) // the leader calls an absent member less and less often

				w.launchDaemon(bob)
				w.expect(bob, exitDone, line, `docs|a\.txt`)
			})
		})
	}
}

// The member knows the pin, but only a version that it may not read.
func TestMemberThatHasJustStartedKnowsThatItIsANewReader(t *testing.T) {
	testset.Slow(t)
	for _, line := range []string{"get @office/docs", "get docs", "pins docs"} {
		t.Run(line, func(t *testing.T) {
			tellStory(t, func(w *world) {
				ann := w.addServer("ann")
				bob := w.addServer("bob")
				w.createGroup(ann)
				w.saveFile(ann, "docs/a.txt", "first")
				w.expect(ann, exitDone, "pin docs --wait --replicas 1 --sealed --recovery-file words --reader none")
				w.expect(bob, exitDone, "group join --no-store "+w.invite(ann, "--role reader"))
				time.Sleep(settleTime)
				w.expect(bob, exitDone, "stop")

				w.expect(ann, exitDone, "pin docs --wait --replicas 1 --sealed --replace --reader "+bob.id)
				time.Sleep(time.Minute) // the leader calls an absent member less and less often

				w.launchDaemon(bob)
				w.expect(bob, exitDone, line, `docs`)
			})
		})
	}
}
