package household

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"golang.org/x/sys/unix"
)

// goOn appends to the file until stop is called, which also closes it.
func (e export) goOn() (stop func()) {
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case <-time.After(time.Second):
				e.file.WriteString("+")
			case <-stopping:
				return
			}
		}
	}()
	return func() {
		close(stopping)
		<-stopped
		e.finish()
	}
}

// tellOfBothKinds tells a story with plain pins, and with sealed ones. Only nas stores replicas.
func tellOfBothKinds(t *testing.T, steps func(w *world, nas, ann *device, flags string)) {
	testset.Long(t, "takes much processor time")
	for _, flags := range []string{"", " --sealed --recovery-file words"} {
		tellStoryOfWriters(t, func(w *world) {
			nas, ann := w.addServer("nas"), w.addServer("ann")
			w.createGroup(nas)
			w.expect(ann, exitDone, "group join "+w.invite(nas, "--role writer"))
			steps(w, nas, ann, " --replicas 1 --wait --replace"+flags)
		})
	}
}

func TestSingleBusyFileKeepsItsLastVersion(t *testing.T) {
	tellOfBothKinds(t, func(w *world, _, ann *device, flags string) {
		w.saveFile(ann, "ledger", "yesterday")
		w.expect(ann, exitDone, "pin ledger"+flags)

		stop := w.beginExport(ann, "ledger").goOn()
		w.expect(ann, exitPartial, "pin ledger"+flags, "ledger is carried over from an earlier version", "keep it")
		stop()
		w.expect(ann, exitDone, "get @office/ledger -o back")
		w.expectText(ann, "back", "yesterday")

		w.expect(ann, exitDone, "pin ledger"+flags)
		w.expect(ann, exitDone, "get @office/ledger -o later")
		w.expectText(ann, "later", string(ann.readFiles()["ledger"]))
	})
}

func TestBusyFileWithoutAVersionIsMarked(t *testing.T) {
	for _, name := range []string{"film", "videos/film"} {
		tellOfBothKinds(t, func(w *world, _, ann *device, flags string) {
			pinned, _, _ := strings.Cut(name, "/")
			stop := w.beginExport(ann, name).goOn()
			w.refute(w.expect(ann, exitPartial, "pin "+pinned+flags, "film is pinned, but may be damaged"), "you can delete")
			stop()

			w.expect(ann, exitDone, "get @office/"+name+" -o back")
			if got := string(ann.readFiles()["back"]); !strings.HasPrefix(got, "half+") || strings.HasSuffix(got, "rest") {
				w.t.Errorf("the copy has %q, want the file as it was during the pin", got)
			}
			w.waitFor("the end of the private copy", func() bool {
				left, _ := os.ReadDir(filepath.Join(ann.dir+".data", "pin-copies"))
				return len(left) == 0
			})
		})
	}
}

func TestPinWaitsForAFileThatIsSoonWritten(t *testing.T) {
	tellOfBothKinds(t, func(w *world, _, ann *device, flags string) {
		film := w.beginExport(ann, "videos/film")
		pinning := w.launch(ann, "pin videos"+flags)
		time.Sleep(5 * time.Second)
		film.finish()
		if screen := w.awaitEnd(pinning); pinning.exit != exitDone {
			w.t.Fatalf("%s has exit code %d:\n%s", pinning, pinning.exit, screen)
		}

		w.expect(ann, exitDone, "get @office/videos/film")
		w.expectText(ann, "film", wholeExport)
	})
}

func TestCarriedFileReachesAHolderThatNeverHadIt(t *testing.T) {
	tellOfBothKinds(t, func(w *world, nas, ann *device, flags string) {
		w.saveFile(ann, "docs/ledger", "yesterday")
		w.expect(ann, exitDone, "pin docs"+flags)
		usb := w.addServer("usb")
		w.expect(usb, exitDone, "group join "+w.invite(nas, "--role storage"))

		stop := w.beginExport(ann, "docs/ledger").goOn()
		w.saveFile(ann, "docs/letter", "new")
		w.expect(ann, exitPartial, "pin docs"+flags+" --replicas 2", "ledger is carried over", "2 of 2")
		stop()

		nas.switchOff()
		w.expect(ann, exitDone, "get @office/docs -o back")
		w.expectText(ann, "back/ledger", "yesterday")
		w.expectText(ann, "back/letter", "new")
	})
}

func TestNewestStateIsCarriedOverWhenItsHolderIsBack(t *testing.T) {
	tellOfBothKinds(t, func(w *world, nas, ann *device, flags string) {
		usb := w.addServer("usb")
		w.expect(usb, exitDone, "group join "+w.invite(nas, "--role storage"))
		flags += " --replicas 2"
		w.saveFile(ann, "docs/ledger", "Monday")
		w.expect(ann, exitDone, "pin docs"+flags)

		w.expect(nas, exitDone, "group set --capacity 100K") // so only usb gets the next version
		w.saveFile(ann, "docs/ledger", "Tuesday")
		w.saveNoise(ann, "docs/large")
		w.expect(ann, exitDone, "pin docs"+flags+" --copies 1")
		usb.switchOff()
		w.expect(nas, exitDone, "group set --capacity 1G")

		stop := w.beginExport(ann, "docs/ledger").goOn()
		defer stop()
		w.saveFile(ann, "docs/letter", "Wednesday")
		w.expect(ann, exitPartial, "pin docs"+flags+" --copies 1", "ledger is carried over")
		w.expect(ann, exitDone, "get @office/docs -o wednesday")
		w.expectText(ann, "wednesday/ledger", "Monday")

		usb.machine.Plug(w.home.wires, usb.host)
		w.launchDaemon(usb)
		w.repeatUntil(ann, "pins", "ok 2/2")
		w.expect(ann, exitPartial, "pin docs"+flags, "ledger is carried over")
		w.expect(ann, exitDone, "get @office/docs -o thursday")
		w.expectText(ann, "thursday/ledger", "Tuesday")
	})
}

func TestRestoredDatabaseGetsNoOldLog(t *testing.T) {
	const database = "SQLite format 3\x00"
	for _, what := range []string{"app", "app/notes.db -o app/notes.db"} {
		tellOfBothKinds(t, func(w *world, _, ann *device, flags string) {
			w.saveFile(ann, "app/notes.db", database+"pinned")
			w.expect(ann, exitDone, "pin app"+flags)
			w.saveFile(ann, "app/notes.db", database+"after a crash")
			w.saveFile(ann, "app/notes.db-wal", "a deletion")

			w.expect(ann, exitDone, "get --force @office/"+what)

			w.expectText(ann, "app/notes.db", database+"pinned")
			w.expectText(ann, "app/.p2pshare-old/yours/notes.db-wal", "a deletion")
			if _, err := os.Stat(filepath.Join(ann.dir, "app/notes.db-wal")); err == nil {
				w.t.Error("the old log is still beside the database")
			}
		})
	}
}

func TestUnmountedDiskNeverEmptiesAPin(t *testing.T) {
	testset.Long(t, "takes much processor time")
	if !enterNamespaces(t) {
		return
	}

	tellOfBothKinds(t, func(w *world, _, ann *device, flags string) {
		for _, at := range []string{"usb", "docs/photos"} {
			dir := filepath.Join(ann.dir, at)
			w.must(errors.Join(os.MkdirAll(dir, 0o755), unix.Mount("disk", dir, "tmpfs", 0, "mode=755")))
			w.saveFile(ann, at+"/beach", "sand")
			pinned, _, _ := strings.Cut(at, "/")
			w.expect(ann, exitDone, "pin "+pinned+flags)

			w.must(unix.Unmount(dir, unix.MNT_DETACH))
			w.saveFile(ann, at+"/stray", "written while the disk was out")
		}
		w.expect(ann, exitRefused, "pin usb"+flags, "its disk is not mounted")

		w.moveEntry(ann, "docs", "moved")
		w.expect(ann, exitPartial, "pin moved --name docs"+flags, "photos is carried over")
		w.expect(ann, exitDone, "get @office/docs -o back")
		w.expectText(ann, "back/photos/beach", "sand")
		w.expectText(ann, "back/photos/stray", "written while the disk was out")

		w.saveFile(ann, "moved/photos/beach", "copied from the disk")
		w.expect(ann, exitDone, "pin moved"+flags)
	})
}
