package household

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/testset"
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
