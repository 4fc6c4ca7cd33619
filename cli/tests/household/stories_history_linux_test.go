package household

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// pinNewFilm pins another content under the same name, and returns the word for that version.
func (f *family) pinNewFilm(replicas string) (word string) {
	f.writeDocument(filepath.Join(f.nas.dir, "film.mp4"), documentSize)
	f.expect(f.nas, exitDone, "pin film.mp4 --replace --wait --replicas "+replicas)
	return versionPattern.FindString(f.expect(f.nas, exitDone, "pins film.mp4"))
}

func TestHistoryOfAnUnpinnedNameIsNotDrainedAway(t *testing.T) {
	tellStory(t, func(w *world) {
		f := w.foundFamily("--no-store")
		old := f.addServer("storage")
		first, second := f.pinNewFilm("1"), f.pinNewFilm("1")
		w.expect(f.nas, exitDone, "unpin film.mp4")
		w.expect(old, exitDone, "group set --no-store")
		time.Sleep(time.Minute)
		w.expect(f.nas, exitDone, "pins film.mp4", first, second)
		w.expect(old, exitDone, "group leave --drain", "all copies of what is pinned", "still has and serves 2 copies")
	})
}

func TestHistoryKeepsAVersionThatHasAnotherName(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		f := w.foundFamily("--no-store")
		old := f.addServer("storage")
		var words []string
		others := []string{"a.mp4", "b.mp4", "c.mp4", "d.mp4", "e.mp4"} // some will be placed apart from the film
		for _, other := range others {
			words = append(words, f.pinNewFilm("1"))
			w.saveFile(f.nas, other, string(f.nas.readFiles()["film.mp4"]))
			w.expect(f.nas, exitDone, "pin "+other+" --replicas 1 --wait")
		}
		f.pinNewFilm("1")
		f.addServer("storage")
		f.replaceServer(old)
		w.expect(f.nas, exitDone, "pins film.mp4", words...)
		for _, other := range others {
			w.expect(f.nas, exitDone, "unpin "+other)
		}
		time.Sleep(time.Minute)
		w.expect(f.nas, exitDone, "pins film.mp4", words...)
	})
}

func TestHistoryDoesNotRegainADeletedVersion(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		f := w.foundFamily("--capacity", roomy)
		sleeper := f.addServer("storage")
		secret := f.pinNewFilm("2")
		f.pinNewFilm("2")
		sleeper.switchOff()
		w.expect(f.nas, exitDone, "unpin "+secret, "1 member did not answer")
		time.Sleep(settleTime)
		f.nas.switchOff()
		f.wake(f.nas)
		f.wake(sleeper)
		f.addServer("storage")
		f.pinNewFilm("3")
		time.Sleep(time.Minute)
		sleeper.switchOff()
		w.refute(w.expect(f.nas, exitDone, "pins film.mp4"), secret)
	})
}

// No version stays long enough to be due for a scrub by its own age. The old photo is read when it arrives, and half a week later.
func TestHistoryOfTwoNightsIsScrubbed(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		f := w.foundFamily("--capacity", "1M")
		w.writeDocument(filepath.Join(f.nas.dir, "Photos", "old.jpg"), documentSize)
		var days []string
		var first string
		for night := range 6 {
			f.sleepUntilEvening()
			time.Sleep(time.Minute + settleTime) // scrubbing begins within a minute
			w.writeDocument(filepath.Join(f.nas.dir, "Photos", "new.jpg"), 400<<10)
			w.expect(f.nas, exitDone, "pin Photos --replace --replicas 1 --wait")
			switch night {
			case 0:
				first = versionPattern.FindString(w.expect(f.nas, exitDone, "pins Photos"))
			case 1:
				w.expect(f.nas, exitDone, "unpin "+first) // it would stay
			}
			days = append(days, w.capture(f.nas, "pins --explain --json", `"verified": ?"([-\d]+)T`))
		}
		if len(slices.Compact(slices.Clone(days))) != 2 {
			t.Errorf("all files are said to be verified on %v, want two different days", days)
		}
	})
}

func TestHistoryWithoutRoomHasItsPlainName(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		f := w.foundFamily("--capacity", "1M")
		ann := f.addLaptop("ann", "")
		for _, size := range []int{documentSize, 600 << 10, 600 << 10} {
			w.writeDocument(filepath.Join(ann.dir, "Taxes", "form.pdf"), size)
			w.expect(ann, exitDone, "pin Taxes --replace --replicas 1 --wait --sealed --recovery-file ../paper --reader none")
		}
		time.Sleep(time.Minute)
		w.awaitText(w.launch(ann, "doctor"), "earlier versions of Taxes were deleted")
		w.awaitText(w.launch(f.nas, "doctor"), "earlier versions of sealed-")
	})
}
