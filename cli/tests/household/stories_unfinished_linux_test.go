package household

import (
	"os"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/synclab"
	"golang.org/x/sys/unix"
)

// tellStoryOfWriters is tellStory with a clock before the real one, so that the ctimes of the files count as recent.
func tellStoryOfWriters(t *testing.T, steps func(w *world)) {
	simulateFrom(t, time.Now().Add(-time.Hour), func(t *testing.T) {
		w := newWorld(t, 1)
		defer w.switchOffAll()
		steps(w)
	})
}

// export is a file that a program has open for writing.
type export struct {
	w    *world
	file *os.File
}

func (w *world) beginExport(d *device, name string) export {
	file, err := os.OpenFile(w.saveFile(d, name, "half"), os.O_WRONLY|os.O_APPEND, 0)
	w.must(err)
	w.t.Cleanup(func() { file.Close() })
	if _, err := unix.FcntlInt(file.Fd(), unix.F_SETLEASE, unix.F_RDLCK); err != unix.EAGAIN {
		w.t.Skipf("this disk does not reveal writers: %v", err)
	}
	return export{w, file}
}

func (e export) finish() {
	_, err := e.file.WriteString(" and the rest")
	e.w.must(err)
	e.w.must(e.file.Close())
}

const (
	wholeExport = "half and the rest"
	// afterRest is longer than a daemon needs to notice that a file rests.
	afterRest = 15 * time.Second
)

func TestAddWaitsOnlyWhileAFileIsWritten(t *testing.T) {
	tellStoryOfWriters(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		video := w.beginExport(ann, "talk.mp4")
		adding := w.launch(ann, "add talk.mp4")
		time.Sleep(5 * time.Second)
		video.finish()
		w.refute(w.awaitEnd(adding), "unfinished")
		w.refute(w.expect(bob, exitDone, "get talk.mp4"), "unfinished")
		w.expectText(bob, "talk.mp4", wholeExport)

		w.saveFile(ann, "notes", "notes")
		began := time.Now()
		w.expect(ann, exitDone, "add notes")
		if took := time.Since(began); took > 400*time.Millisecond {
			t.Errorf("add took %s for a file that nobody writes", took)
		}
	})
}

func TestUnfinishedFileIsMarkedAndCompletedOnce(t *testing.T) {
	tellStoryOfWriters(t, func(w *world) {
		ann, daemon := w.addDaemon("ann", "ann")
		bob := w.addServer("bob")
		video := w.beginExport(ann, "talk.mp4")
		w.expect(ann, exitDone, "add talk.mp4", "talk.mp4 is unfinished")
		w.expect(ann, exitDone, "ls", "unfinished")
		w.expect(bob, exitDone, "get talk.mp4 -o early -q --no-serve", "warning: .*unfinished")
		w.expect(bob, exitDone, "get talk.mp4 -o json --json --no-serve", `"unfinished":true`)

		w.stopDaemon(daemon)
		video.finish()
		w.launchDaemon(ann)
		time.Sleep(afterRest)
		w.refute(w.expect(ann, exitDone, "ls"), "unfinished")
		w.refute(w.expect(bob, exitDone, "get talk.mp4 --no-serve"), "unfinished")
		w.expectText(bob, "talk.mp4", wholeExport)

		w.saveFile(ann, "talk.mp4", "a private edit")
		time.Sleep(afterRest)
		w.expect(ann, exitDone, "ls", string(share.StateModified))
	})
}

func TestSeveralUnfinishedFilesShareOneWait(t *testing.T) {
	tellStoryOfWriters(t, func(w *world) {
		ann := w.addServer("ann")
		closed, replaced := w.beginExport(ann, "closed"), w.beginExport(ann, "replaced")
		w.beginExport(ann, "open")
		began := time.Now()
		w.expect(ann, exitDone, "add closed replaced open", "closed is unfinished", "replaced is unfinished", "open is unfinished")
		if took := time.Since(began); took > 12*time.Second {
			t.Errorf("add took %s", took)
		}

		w.must(closed.file.Close())
		w.saveFile(ann, "secret", "another file")
		replaced.finish()
		w.moveFile(ann, "secret", "replaced")
		time.Sleep(afterRest)
		w.expect(ann, exitDone, "ls", "unfinished: open", "modified .* replaced")
		w.refute(w.expect(ann, exitDone, "ls"), "unfinished: closed")
	})
}

func TestCompletedFolderHasNoOtherChange(t *testing.T) {
	tellStoryOfWriters(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		w.saveFile(ann, "trip/notes", "notes")
		video := w.beginExport(ann, "trip/day 1/talk.mp4")
		w.expect(ann, exitDone, "add trip", "day 1/talk.mp4 is unfinished")
		w.expect(bob, exitDone, "get trip -o early --no-serve", "warning: .*unfinished")

		w.saveFile(ann, "trip/notes", "notes, and a private line")
		w.saveFile(ann, "trip/secret", "secret")
		video.finish()
		time.Sleep(afterRest)
		w.refute(w.expect(bob, exitDone, "get trip"), "unfinished")
		w.expectText(bob, "trip/day 1/talk.mp4", wholeExport)
		w.expectText(bob, "trip/notes", "notes")
		if bob.readFiles().has("secret") {
			t.Error("a file that was saved after add is shared")
		}
	})
}

func TestWatchedFolderLosesItsMark(t *testing.T) {
	synclab.SilenceNotifications(t)
	tellStoryOfWriters(t, func(w *world) {
		ann, bob := w.addServer("ann"), w.addServer("bob")
		video := w.beginExport(ann, "trip/talk.mp4")
		w.expect(ann, exitDone, "add trip --watch", "talk.mp4 is unfinished")

		video.finish()
		time.Sleep(afterRest)
		w.refute(w.expect(bob, exitDone, "get trip"), "unfinished")
		w.expectText(bob, "trip/talk.mp4", wholeExport)
	})
}
