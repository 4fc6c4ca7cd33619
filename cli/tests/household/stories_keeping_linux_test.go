package household

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

const (
	deletionAdvice = "you can delete"
	// diarySize is so large that a capacity of 1M has room for three versions.
	diarySize = 300 << 10
)

// A diary is a file that Ann, an admin, pins to a NAS with a capacity of 1M.
type diary struct {
	*family
	ann   *device
	flags string // of each pin
	// texts has the content of each version, by its word.
	texts map[string]content
}

// tellDiary begins on a Wednesday at 01:00 UTC, in the middle of a month.
func tellDiary(t *testing.T, steps func(d *diary)) {
	tellStory(t, func(w *world) {
		w.simulateDisks()
		start := time.Date(time.Now().Year()+2, time.March, 10, 1, 0, 0, 0, time.UTC)
		for start.Weekday() != time.Wednesday {
			start = start.Add(day)
		}
		time.Sleep(time.Until(start))
		w.moveTo(time.UTC)

		f := w.foundFamily("--capacity", "1M")
		d := &diary{family: f, ann: f.addLaptop("ann", ""), flags: " --wait --replicas 1", texts: map[string]content{}}
		w.expect(f.nas, exitDone, "group grant "+d.ann.id+" admin")
		steps(d)
	})
}

func (d *diary) seal() { d.flags += " --sealed --recovery-file ../paper --reader none" }

func (d *diary) write(size int) { d.writeDocument(filepath.Join(d.ann.dir, "diary"), size) }

// pinNew pins another content, and returns the word for that version, and the screen.
func (d *diary) pinNew(size int, flags string, patterns ...string) (word, screen string) {
	d.t.Helper()
	d.write(size)
	screen = d.expect(d.ann, exitDone, "pin diary "+flags+d.flags, patterns...)
	word = d.listName(d.ann, "diary").findCurrent().What
	d.texts[word] = d.ann.readFiles()["diary"]
	return word, screen
}

// pinSeveral returns the words for new versions, oldest first.
func (d *diary) pinSeveral(count, size int) (words []string) {
	d.t.Helper()
	for range count {
		word, _ := d.pinNew(size, "--replace")
		words = append(words, word)
	}
	return words
}

// failToPin expects that a pin of a device fails for lack of room.
func (d *diary) failToPin(by *device, line string, patterns ...string) {
	d.t.Helper()
	d.expect(by, exitNoSpace, line, patterns...)
	time.Sleep(mishapTime)
}

// sleep switches all devices off for a while.
func (d *diary) sleep(length time.Duration) {
	for _, device := range d.devices {
		device.switchOff()
	}
	time.Sleep(length)
	d.wake(d.nas)
	time.Sleep(cleaningTime)
	d.wake(d.ann)
	time.Sleep(settleTime)
}

// expectVersions checks that exactly these versions are complete, and that each comes back.
func (d *diary) expectVersions(words ...string) {
	d.t.Helper()
	l := d.listName(d.ann, "diary")
	var listed []string
	for _, r := range l.rows {
		if !r.Incomplete {
			listed = append(listed, r.What)
		}
	}
	slices.Sort(listed)
	if want := slices.Sorted(slices.Values(words)); !slices.Equal(slices.Compact(listed), want) {
		d.t.Fatalf("the versions are not %s:\n%s", want, l.command.indentScreen())
	}

	for _, word := range words {
		output := fmt.Sprint("restored", len(d.ann.commands))
		d.expect(d.ann, exitDone, "get "+word+" --no-serve -o "+output)
		if d.ann.readFiles()[output] != d.texts[word] {
			d.t.Errorf("%s brings another content", word)
		}
		d.must(os.Remove(filepath.Join(d.ann.dir, output)))
	}
}

func TestFirstVersionIsNeverThinned(t *testing.T) {
	testset.Slow(t)
	tellDiary(t, func(d *diary) {
		first, _ := d.pinNew(documentSize, "", deletionAdvice)
		_, screen := d.pinNew(documentSize, "--replace")
		d.refute(screen, deletionAdvice)
		last, _ := d.pinNew(documentSize, "--replace")
		d.refute(d.expect(d.ann, exitDone, "pin diary"+d.flags), deletionAdvice)

		d.sleep(2 * day)
		d.expectVersions(first, last)
		d.expect(d.ann, exitDone, "pins diary --json", first+`.*"first":true`)
	})
}

func TestNoVersionTakesThePlaceOfTheFirst(t *testing.T) {
	testset.Slow(t)
	tellDiary(t, func(d *diary) {
		v := d.pinSeveral(3, documentSize)
		d.expect(d.ann, exitDone, "unpin "+v[0])
		time.Sleep(settleTime)
		d.sleep(2 * day)
		d.expectVersions(v[2])
		d.refute(d.expect(d.ann, exitDone, "pins diary --json"), `"first"`)
		d.refute(d.expect(d.ann, exitDone, "pin diary"+d.flags), deletionAdvice)
	})
}

func TestUndoneUnpinMakesNoVersionTheFirst(t *testing.T) {
	tellDiary(t, func(d *diary) {
		v := d.pinSeveral(3, documentSize)
		for _, what := range []string{v[0], "diary"} {
			d.expect(d.ann, exitDone, "unpin "+what)
			time.Sleep(settleTime)
		}
		d.pinSeveral(1, documentSize)
		d.refute(d.expect(d.ann, exitDone, "pins diary --json"), `"first"`)
	})
}

func TestDeletedVersionStaysDeletedIfItsMemberStopsAtOnce(t *testing.T) {
	testset.Slow(t)
	tellDiary(t, func(d *diary) {
		v := d.pinSeveral(2, documentSize)
		d.expect(d.ann, exitDone, "unpin "+v[0], "^deleted ")
		d.sleep(time.Hour)
		d.expectVersions(v[1])
	})
}

// The second and the third version are of one UTC day, and the last two of one day in New Zealand.
func TestDaysOfVersionsAreThoseOfUTC(t *testing.T) {
	testset.Long(t, "starts the members five times")
	tellDiary(t, func(d *diary) {
		d.moveTo(zones[1])
		v := d.pinSeveral(2, documentSize)
		for range 2 {
			d.sleep(14 * time.Hour)
			v = append(v, d.pinSeveral(1, documentSize)...)
		}
		d.sleep(2 * day)
		d.expectVersions(v[0], v[2], v[3])
	})
}

func TestUnpinOfAVersionRemovesNoOther(t *testing.T) {
	testset.Slow(t)
	for named, which := range []string{"first", "middle", "current"} {
		for _, flag := range []string{"", "--now"} {
			for _, kind := range []string{"plain", "sealed"} {
				t.Run(kind+"-"+which+flag, func(t *testing.T) {
					if which != "current" || kind != "plain" {
						testset.Long(t, "one of many cases")
					}
					tellDiary(t, func(d *diary) {
						if kind == "sealed" {
							d.seal()
						}
						d.checkUnpinOfVersion(named, flag)
					})
				})
			}
		}
	}
}

// checkUnpinOfVersion unpins one of three versions, which all have a place on the calendar.
func (d *diary) checkUnpinOfVersion(named int, flag string) {
	v := d.pinSeveral(2, documentSize)
	d.sleep(day)
	v = append(v, d.pinSeveral(1, documentSize)...)
	others := slices.Delete(slices.Clone(v), named, named+1)

	screen := d.expect(d.ann, exitDone, "unpin "+v[named]+" "+flag)
	time.Sleep(settleTime)
	if current := d.listName(d.ann, "diary").findCurrent().What; current != others[1] {
		d.t.Errorf("the current version is %s, want %s", current, others[1])
	}
	isCurrentNamed := named == 2
	if line := newCurrentPattern.FindString(screen); strings.Contains(line, others[1]) != isCurrentNamed {
		d.t.Errorf("the screen does not say truly what is current:\n%s", screen)
	}

	if isCurrentNamed && flag == "" {
		d.expectVersions(v...)
	} else {
		d.expectVersions(others...)
	}
	d.sleep(2 * day)
	d.expectVersions(others...)
}

func TestUnpinOfTheCurrentVersionWaitsForAnEarlierOne(t *testing.T) {
	testset.Slow(t)
	tellDiary(t, func(d *diary) {
		d.expect(d.nas, exitDone, "group set --no-store")
		server := d.addServer("storage")
		v := d.pinSeveral(2, documentSize)
		server.switchOff()
		d.expect(d.ann, exitRefused, "unpin "+v[1]+" --now", "offline")

		d.wake(server)
		time.Sleep(settleTime)
		d.expectVersions(v...)
		d.expect(d.ann, exitDone, "unpin "+v[1]+" --now", "^current .*"+v[0])
	})
}

func TestNameThatIsPinnedAgainWithinTheDayKeepsItsHistory(t *testing.T) {
	testset.Slow(t)
	tellDiary(t, func(d *diary) {
		v := d.pinSeveral(2, documentSize)
		d.expect(d.ann, exitDone, "unpin diary")
		d.sleep(23 * time.Hour)
		v = append(v, d.pinSeveral(1, documentSize)...)
		d.sleep(2 * day)
		d.expectVersions(v...)
	})
}

func TestNameThatIsPinnedAgainLaterHasANewFirstVersion(t *testing.T) {
	testset.Slow(t)
	tellDiary(t, func(d *diary) {
		d.pinSeveral(2, documentSize)
		d.expect(d.ann, exitDone, "unpin diary")
		d.sleep(25 * time.Hour)
		first, _ := d.pinNew(documentSize, "", deletionAdvice)
		v := d.pinSeveral(2, documentSize)
		d.sleep(2 * day)
		d.expectVersions(first, v[1])
	})
}

func TestSealedPinGoesOnInAFullGroup(t *testing.T) {
	testset.Slow(t)
	tellDiary(t, func(d *diary) {
		d.seal()
		v := d.pinSeveral(2, diarySize)
		time.Sleep(time.Minute) // a warning names the minute of a version
		v = append(v, d.pinSeveral(1, diarySize)...)
		for _, flag := range []string{"", "-q"} {
			rows := d.listName(d.ann, "diary").rows
			middle := rows[slices.IndexFunc(rows, func(r versionRow) bool { return r.What == v[1] })]

			word, screen := d.pinNew(diarySize, "--replace "+flag)
			warned := findAll(displacedSealedPattern, screen)
			if len(warned) != 1 || !middle.hasDate(warned[0]) {
				t.Errorf("the screen does not say that only %s goes:\n%s", v[1], screen)
			}

			v = []string{v[0], v[2], word}
			time.Sleep(mishapTime)
			d.expectVersions(v...)
		}
		d.awaitText(d.launch(d.ann, "status --json"), "group.versions_displaced")
	})
}

func TestSealedPinWithoutRoomShowsNoSealedName(t *testing.T) {
	tellDiary(t, func(d *diary) {
		d.seal()
		d.pinSeveral(1, 2*diarySize)
		d.write(2 * diarySize)
		screen := d.expect(d.ann, exitNoSpace, "pin diary --replace"+d.flags, "earlier versions of this name take the room")
		d.refute(screen, "sealed-")
	})
}

// The larger version would fit only in place of the first.
func TestPinThatCannotFitDisplacesNothing(t *testing.T) {
	testset.Slow(t)
	tellDiary(t, func(d *diary) {
		v := d.pinSeveral(3, diarySize)
		for _, size := range []int{2 << 20, 3 * diarySize} {
			d.write(size)
			d.failToPin(d.ann, "pin diary --replace"+d.flags, "--capacity")
			d.expectVersions(v...)
		}

		large, _ := d.pinNew(2*diarySize, "--replace")
		time.Sleep(mishapTime)
		d.expectVersions(v[0], large)
	})
}

func TestFullDiskDeletesNoVersion(t *testing.T) {
	tellDiary(t, func(d *diary) {
		v := d.pinSeveral(3, documentSize)
		d.fullDisk.Store(d.nas)
		d.write(documentSize)
		d.failToPin(d.ann, "pin diary --replace"+d.flags, "disk", `earlier versions of "diary"`)
		d.expectVersions(v...)

		d.fullDisk.Store(nil)
		d.expectVersions(append(v, d.pinSeveral(1, documentSize)...)...)
	})
}

func TestLowerCapacityDeletesNoVersion(t *testing.T) {
	testset.Slow(t)
	tellDiary(t, func(d *diary) {
		v := d.pinSeveral(3, diarySize)
		d.expect(d.nas, exitDone, "group set --capacity 700K")
		d.write(documentSize)
		d.failToPin(d.ann, "pin diary --replace"+d.flags, "--capacity")
		d.expectVersions(v...)

		d.expect(d.nas, exitDone, "group set --capacity 700M")
		d.expectVersions(append(v, d.pinSeveral(1, documentSize)...)...)
	})
}

func TestPinOfAnotherNameDeletesNoVersion(t *testing.T) {
	testset.Slow(t)
	tellDiary(t, func(d *diary) {
		v := d.pinSeveral(3, diarySize)
		bob := d.addLaptop("bob", "")
		d.writeDocument(filepath.Join(bob.dir, "film"), diarySize)
		d.failToPin(bob, "pin film"+d.flags, `^p2pshare: .*earlier versions of "diary", pinned by .*`+d.ann.id, "p2pshare unpin NAME#ID")
		d.expectVersions(v...)

		d.expect(d.ann, exitDone, "unpin "+v[1])
		d.expect(bob, exitDone, "pin film"+d.flags)
		d.expectVersions(v[0], v[2])
	})
}

func TestUnpinnedVersionsGoOnlyForAPinThatThenFits(t *testing.T) {
	tellDiary(t, func(d *diary) {
		v := d.pinSeveral(3, diarySize)
		d.expect(d.ann, exitDone, "unpin diary")
		d.writeDocument(filepath.Join(d.ann.dir, "film"), 2<<20)
		d.failToPin(d.ann, "pin film"+d.flags)
		d.expectVersions(v...)

		d.writeDocument(filepath.Join(d.ann.dir, "film"), diarySize)
		d.expect(d.ann, exitDone, "pin film --replace"+d.flags)
	})
}

func TestFirstVersionOfAnUnpinnedNameGoesLast(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellDiary(t, func(d *diary) {
		v := d.pinSeveral(3, diarySize)
		bob := d.addLaptop("bob", "")
		d.writeDocument(filepath.Join(bob.dir, "film"), diarySize)
		d.expect(d.ann, exitDone, "unpin diary")
		d.expect(bob, exitDone, "pin film"+d.flags)
		time.Sleep(mishapTime)
		d.expectVersions(v[0], v[2])
	})
}
