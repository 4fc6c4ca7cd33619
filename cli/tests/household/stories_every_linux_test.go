package household

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// repeatedFolder is Ann's folder Documents, which her laptop pins each day for a NAS with the only vote.
type repeatedFolder struct {
	*family
	ann  *device
	path string
}

func tellRepeated(t *testing.T, flags string, story func(repeatedFolder)) {
	tellStory(t, func(w *world) {
		w.moveTo(time.UTC)
		f := w.foundFamily()
		r := repeatedFolder{family: f, ann: f.addLaptop("ann", "")}
		r.path = filepath.Join(r.ann.dir, "Documents")
		r.edit()
		w.expect(r.ann, exitDone, "pin Documents --every 1d "+flags, "^repeat .*Documents every 1d, on any network", "no service starts one")
		time.Sleep(time.Minute)
		story(r)
	})
}

func (r repeatedFolder) edit() { r.writeDocument(filepath.Join(r.path, "diary.txt"), 1000) }

// skipDays switches all devices off for a while, because idle daemons cost processor time. Then the given ones run for a moment.
func (r repeatedFolder) skipDays(days int, awake ...*device) {
	for _, d := range r.devices {
		d.switchOff()
	}
	time.Sleep(time.Duration(days) * day)
	for _, d := range awake {
		r.wake(d)
	}
	time.Sleep(3 * time.Minute)
}

func (r repeatedFolder) expectVersions(want int) {
	r.t.Helper()
	screen := r.expect(r.ann, exitDone, "pins Documents --json")
	if got := strings.Count(screen, `"what":`); got != want {
		r.t.Fatalf("there are %d versions, want %d:\n%s", got, want, screen)
	}
}

func (r repeatedFolder) readStatus() string { return r.awaitEnd(r.launch(r.ann, "status")) }

func (r repeatedFolder) expectProblem(pattern string) {
	r.t.Helper()
	for _, command := range []string{"status", "doctor"} {
		if screen := r.awaitEnd(r.launch(r.ann, command)); !regexp.MustCompile(pattern).MatchString(screen) {
			r.t.Fatalf("%s does not say %q:\n%s", command, pattern, screen)
		}
	}
}

func TestRepeatedPinMakesAVersionOnlyAfterAChange(t *testing.T) {
	testset.Slow(t)
	for _, flags := range []string{"", "--sealed --recovery-file words"} {
		tellRepeated(t, flags, func(r repeatedFolder) {
			r.expect(r.ann, exitDone, "pins", "every 1d from .*Documents, last found on another device")
			if flags != "" { // Ann is no admin
				r.expectProblem("the recovery phrase can't restore it")
				r.expect(r.nas, exitDone, "group grant "+regexp.MustCompile(`group grant (\w+)`).FindStringSubmatch(r.readStatus())[1]+" reader")
			}
			r.edit()
			time.Sleep(10 * time.Minute)
			r.expectVersions(1)

			r.skipDays(1, r.nas, r.ann)
			r.expectVersions(2)
			r.skipDays(3, r.nas, r.ann)
			r.expectVersions(2)
			r.refute(r.readStatus(), "repeated pin")

			r.edit()
			r.skipDays(5, r.nas, r.ann)
			r.edit() // one run makes up for all five
			time.Sleep(20 * time.Minute)
			r.expectVersions(3)
			if staged, _ := filepath.Glob(r.ann.getenv("P2PSHARE_HOME") + "/sealed/*/sealed-*"); len(staged) > 0 {
				t.Errorf("encrypted copies stay on the laptop: %s", staged)
			}
		})
	}
}

func TestRepeatedPinDoesNotUndoAWayBack(t *testing.T) {
	testset.Slow(t)
	for _, flags := range []string{"", "--sealed --recovery-file words"} {
		tellRepeated(t, flags, func(r repeatedFolder) {
			first := takeSnapshot(r.path)
			r.edit()
			r.skipDays(1, r.nas, r.ann)
			newest := r.capture(r.ann, "pins Documents", `Documents#[0-9a-f]+`)
			r.expect(r.ann, exitDone, "unpin "+newest)

			r.skipDays(1, r.nas, r.ann)
			r.expect(r.ann, exitDone, "get @family/Documents -o back")
			if got := takeSnapshot(filepath.Join(r.ann.dir, "back")); !got.equals(first) {
				t.Errorf("the unchanged folder was pinned again: %s", got.describeBeside(first))
			}
		})
	}
}

func TestRepeatedPinSaysThatItsLastVersionWasUnpinned(t *testing.T) {
	testset.Slow(t)
	tellRepeated(t, "", func(r repeatedFolder) {
		r.edit()
		r.skipDays(1, r.nas, r.ann)
		r.expect(r.ann, exitDone, "unpin "+r.capture(r.ann, "pins Documents", `Documents#[0-9a-f]+`))
		r.skipDays(3, r.nas, r.ann)
		r.expectProblem("its last version was unpinned")
	})
}

func TestRepeatedPinSaysWhyItHasMadeNoCopy(t *testing.T) {
	testset.Slow(t)
	tellRepeated(t, "", func(r repeatedFolder) {
		r.skipDays(1, r.ann)
		r.refute(r.readStatus(), "repeated pin")

		r.skipDays(2)
		r.expectProblem("Documents: this repeated pin has not been found on another device since .*: no daemon is running")
		r.skipDays(0, r.ann)
		r.expectProblem("too few of its voters are online")

		r.must(os.Rename(r.path, r.path+".away"))
		r.skipDays(0, r.nas, r.ann)
		r.expectProblem("it is gone")
		r.expect(r.ann, exitDone, "pins --json", `"repeat":.*"group.repeat_overdue"`)
		r.must(os.Mkdir(r.path, 0o755))
		time.Sleep(2 * time.Minute)
		r.expectProblem("repeated pin .*: .*(empty|no files)")
		r.expectVersions(1)

		r.edit()
		time.Sleep(20 * time.Minute)
		r.expectVersions(2)
		r.refute(r.readStatus(), "repeated pin")
	})
}

func TestWhatEndsARepeatedPin(t *testing.T) {
	testset.Slow(t)
	for line, text := range map[string]string{
		"pin Documents --every never": "ended  the repetition of",
		"unpin Documents":             "Documents is no longer pinned every 1d",
		"group leave":                 "Documents is no longer pinned every 1d",
	} {
		tellRepeated(t, "", func(r repeatedFolder) {
			r.edit()
			r.expect(r.ann, exitDone, line, text)
			before := r.expect(r.nas, exitDone, "group log")

			r.skipDays(3, r.nas, r.ann)
			r.refute(r.readStatus(), "repeated pin")
			if after := r.expect(r.nas, exitDone, "group log"); strings.Count(after, "Documents") != strings.Count(before, "Documents") {
				t.Errorf("after %s, the folder was pinned:\n%s", line, after)
			}
			r.expect(r.ann, exitNotFound, "pin Documents --every never")
		})
	}
}

func TestRepeatedPinStopsIfAnotherDeviceUnpinsIt(t *testing.T) {
	testset.Slow(t)
	tellRepeated(t, "", func(r repeatedFolder) {
		r.expect(r.nas, exitDone, "unpin Documents --now")
		r.edit()
		r.skipDays(1, r.nas, r.ann)
		r.expectProblem("has stopped, because its name was unpinned")
		r.refute(r.expect(r.nas, exitDone, "pins"), "Documents")

		r.expect(r.ann, exitDone, "pin Documents --every 1d")
		r.refute(r.readStatus(), "repeated pin")
	})
}

func TestEveryRefusesWhatCannotBeRepeated(t *testing.T) {
	tellRepeated(t, "", func(r repeatedFolder) {
		r.expect(r.ann, exitUsage, "pin Documents --every 10m", "at least an hour")
		r.expect(r.ann, exitUsage, "pin Documents --every 1d --expire 9d", "exclude each other")
		r.expect(r.ann, exitUsage, "pin @family/Documents --every 1d", "needs a file or folder")
	})
}

func TestRepeatedPinWaitsForACopyThatMakesProgress(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellRepeated(t, "", func(r repeatedFolder) {
		r.expect(r.ann, exitDone, "limits --max-up 16K")
		r.writeDocument(filepath.Join(r.path, "film.mp4"), 70<<20) // takes 75 minutes
		r.expect(r.ann, exitDone, "pin Documents --every 1h")
		r.writeDocument(filepath.Join(r.path, "letter.txt"), 1000)
		slow := r.capture(r.ann, "pins Documents", `Documents#[0-9a-f]+`)

		time.Sleep(70 * time.Minute)
		r.expect(r.ann, exitDone, "pins Documents", slow)
		r.expectVersions(2)
		time.Sleep(20 * time.Minute)
		r.expectVersions(3)
	})
}

// Ann opens her laptop at random hours, and edits a file. The NAS is sometimes off.
func TestSixtyDaysOfARepeatedPin(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellRepeated(t, "", func(r repeatedFolder) {
		began := time.Now().Add(-time.Minute)
		pinned := map[string]snapshot{}
		readNewest := func() string { return r.capture(r.ann, "pins Documents", `Documents#[0-9a-f]+`) }
		newest := readNewest()
		pinned[newest] = takeSnapshot(r.path)

		for lastDay := time.Duration(0); time.Since(began) < 60*day; {
			r.ann.switchOff()
			r.nas.switchOff()
			time.Sleep(time.Duration(1+r.random.IntN(40))*time.Hour + time.Duration(r.random.IntN(60))*time.Minute)
			if time.Since(began)%day > day-time.Hour { // a new span would begin while the laptop is open
				time.Sleep(time.Hour)
			}
			r.edit()
			r.wake(r.ann)
			if r.happens(0.3) {
				time.Sleep(time.Duration(r.random.IntN(20)) * time.Minute)
				if r.happens(0.5) {
					continue
				}
			}
			r.wake(r.nas)
			time.Sleep(10 * time.Minute)

			today := time.Since(began) / day
			before := newest
			newest = readNewest()
			if isDue := today != lastDay; isDue != (newest != before) {
				t.Fatalf("on day %d, after a run on day %d, the newest version was %s, and is %s", today, lastDay, before, newest)
			}
			if newest != before {
				pinned[newest] = takeSnapshot(r.path)
			}
			lastDay = today
			r.refute(r.readStatus(), "repeated pin")
		}

		r.wake(r.nas)
		time.Sleep(cleaningTime)
		kept := findAll(regexp.MustCompile(`(Documents#[0-9a-f]+)`), r.expect(r.ann, exitDone, "pins Documents"))
		t.Logf("%d runs have made a version, and %d of them are kept", len(pinned), len(kept))
		if len(kept) < 10 {
			t.Errorf("only %d versions are kept", len(kept))
		}
		for i, version := range kept {
			output := fmt.Sprint("restored", i)
			r.expect(r.ann, exitDone, "get @family/"+version+" -o "+output)
			if got := takeSnapshot(filepath.Join(r.ann.dir, output)); !got.equals(pinned[version]) {
				t.Errorf("%s has %.500s", version, got.describeBeside(pinned[version]))
			}
		}
	})
}

func TestWaitsInAGroupNameTheirMembers(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		f := w.foundFamily()
		f.readID(f.nas)
		ann, bob := f.addLaptop("ann", "1G"), f.addLaptop("bob", "1G")
		f.slowDown(ann)
		w.writeDocument(filepath.Join(ann.dir, "film.mp4"), 8<<20)
		pin := w.launch(ann, "pin film.mp4 --copies 3")
		w.awaitText(pin, "copying")

		w.loseDevice(f.nas)
		w.awaitText(pin, "waiting for "+f.nas.id+", without whose vote")
		f.wake(f.nas)
		w.expect(ann, exitDone, "limits --max-up 0")
		w.awaitEnd(pin)

		cat := f.addLaptop("cat", "1G")
		w.loseDevice(cat)
		w.awaitText(w.launch(bob, "group leave --drain"), "still to be copied to "+cat.id)
	})
}
