package household

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/tests/synclab"
)

const sealFilms = "pin films --sealed --replace --replicas 1 --recovery-file ../paper"

// A fullLaptop has a folder of 20 MiB, and too little room to stage a whole pack. So it makes its packs when a member asks.
type fullLaptop struct {
	*world
	ann, holder *device
}

// tellOfFullLaptop tells a story twice: Ann's laptop is the only holder, or a NAS is.
func tellOfFullLaptop(t *testing.T, steps func(l *fullLaptop)) {
	testset.Long(t, "takes much processor time")
	for _, holder := range []string{"ann", "nas"} {
		t.Run(holder, func(t *testing.T) {
			tellStory(t, func(w *world) { steps(w.addFullLaptop(holder)) })
		})
	}
}

func (w *world) addFullLaptop(holder string) *fullLaptop {
	l := &fullLaptop{world: w, ann: w.addDevice("ann", w.home)}
	synclab.ReplaceFreeSpace(w.t, func(dir string) int64 {
		if isWithin(dir, l.sealedDir()) {
			return 14 << 20
		}
		return roomyDisk
	})
	w.launchDaemon(l.ann)

	l.holder = l.ann
	if holder == l.ann.name {
		w.createGroup(l.ann)
	} else {
		l.holder = w.addServer(holder)
		w.expect(l.ann, exitDone, "group create office --no-store")
		w.expect(l.holder, exitDone, "group join "+w.invite(l.ann, "--role storage"))
	}

	for _, name := range []string{"a", "b", "c", "d"} {
		w.writeDocument(l.pathOf(name), 5<<20)
	}
	return l
}

func (l *fullLaptop) sealedDir() string {
	return filepath.Join(l.ann.getenv("P2PSHARE_HOME"), "sealed")
}

func (l *fullLaptop) pathOf(name string) string { return filepath.Join(l.ann.dir, "films", name) }

// beginSlowPin returns when the folder is encrypted, and the NAS has little of it.
func (l *fullLaptop) beginSlowPin() *command {
	l.expect(l.ann, exitDone, "limits --max-up 1M")
	c := l.launch(l.ann, sealFilms)
	l.awaitText(c, "copying")
	if staged := l.measureDisk(l.sealedDir()); staged > 8 {
		l.t.Fatalf("%.1f MiB are staged, so no pack is made on request", staged)
	}
	return c
}

// expectRestore deletes the folder, and restores it with the recovery phrase.
func (l *fullLaptop) expectRestore() {
	l.t.Helper()
	want := takeSnapshot(l.pathOf(""))
	l.must(os.RemoveAll(l.pathOf("")))
	l.expect(l.ann, exitDone, "pins", "ok 1/1")

	fresh := l.addDevice("fresh", l.home)
	l.expect(fresh, exitDone, "group restore --sealed --key ../paper")
	if got := takeSnapshot(filepath.Join(fresh.dir, "films")); !got.equals(want) {
		l.t.Errorf("the restore has %s, want %s", got.describeBeside(want), want.describeBeside(got))
	}
}

func TestPacksAreMadeOnRequest(t *testing.T) {
	tellOfFullLaptop(t, func(l *fullLaptop) {
		l.expect(l.ann, exitDone, sealFilms, "1 of 1 are verified")
		l.writeDocument(l.pathOf("e"), 10<<20)
		l.expect(l.ann, exitDone, sealFilms, "1 of 1")
		l.expectRestore()
	})
}

func TestFileChangesBeforeItsPackIsMade(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for name, change := range map[string]func(*fullLaptop){
		"edited":  func(l *fullLaptop) { l.writeDocument(l.pathOf("c"), 5<<20) },
		"deleted": func(l *fullLaptop) { l.must(os.Remove(l.pathOf("c"))) },
		"renamed": func(l *fullLaptop) { l.must(os.Rename(l.pathOf("c"), l.pathOf("z"))) },
	} {
		t.Run(name, func(t *testing.T) {
			tellStory(t, func(w *world) {
				l := w.addFullLaptop("nas")
				c := l.beginSlowPin()
				change(l)

				screen := w.awaitEnd(c)
				if c.exit != exitDone || !strings.Contains(screen, "encrypting that again") || !strings.Contains(screen, "they match") {
					t.Fatalf("%s has exit code %d:\n%s", c, c.exit, c.indentScreen())
				}
				w.refute(screen, "to go back")
				l.expectRestore()
			})
		})
	}
}

func TestPacksAreMadeAfterARestart(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		l := w.addFullLaptop("nas")
		l.beginSlowPin()
		w.restartAfter(time.Minute, l.ann)

		w.repeatUntil(l.ann, "pins", "ok 1/1")
		l.expectRestore()
	})
}

func TestFileChangesWhileTheDaemonThatMakesItsPackIsOff(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		l := w.addFullLaptop("nas")
		l.beginSlowPin()
		l.ann.switchOff()
		w.writeDocument(l.pathOf("c"), 5<<20)
		w.restartAfter(time.Minute, l.ann)

		w.expect(l.ann, exitDone, "status", "^problem .*no copy.*films")
		w.expect(l.ann, exitDone, sealFilms, "1 of 1 are verified: they match")
		l.expectRestore()
	})
}

// Nobody has looked at the only copy since the loss, and the next version would share the lost pack.
func TestNextVersionReplacesAPackThatItsHolderHasLost(t *testing.T) {
	tellOfFullLaptop(t, func(l *fullLaptop) {
		l.expect(l.ann, exitDone, sealFilms)
		l.losePack()

		l.writeDocument(l.pathOf("note"), documentSize)
		l.expect(l.ann, exitDone, sealFilms, "1 of 1 are verified")
		l.expectRestore()
	})
}

func TestUnchangedFolderReplacesAPackThatItsHolderHasLost(t *testing.T) {
	tellOfFullLaptop(t, func(l *fullLaptop) {
		l.expect(l.ann, exitDone, sealFilms)
		l.losePack()

		l.expect(l.ann, exitDone, sealFilms, "1 of 1 are verified")
		l.expectRestore()
	})
}

func TestRestoreWithoutOnePackSavesTheOtherFiles(t *testing.T) {
	tellOfFullLaptop(t, func(l *fullLaptop) {
		l.expect(l.ann, exitDone, sealFilms)
		for _, name := range []string{"letter", "note"} {
			l.writeDocument(l.pathOf(name), 100<<10)
		}
		l.expect(l.ann, exitDone, sealFilms)
		l.losePack()

		l.expect(l.ann, exitPartial, "get @office/films -o back", "no member that is online has this part intact")
		for _, name := range []string{"letter", "note"} {
			_, err := os.Stat(filepath.Join(l.ann.dir, "back", name))
			l.must(err)
		}
	})
}

func TestDeletedFirstVersionFreesItsPacks(t *testing.T) {
	testset.Long(t, "takes much processor time")
	tellStory(t, func(w *world) {
		l := w.addFullLaptop("nas")
		store := filepath.Join(l.holder.getenv("P2PSHARE_HOME"), "store")
		pin := func() (version string) {
			return regexp.MustCompile(`pinned +films/ +(?:b3:)?(\w{8})`).FindStringSubmatch(w.expect(l.ann, exitDone, sealFilms))[1]
		}
		first := pin()
		for _, name := range []string{"a", "b", "c"} {
			l.must(os.Remove(l.pathOf(name)))
		}
		second := pin()

		w.expect(l.ann, exitDone, "unpin --now films#"+first)
		l.writeDocument(l.pathOf("note"), documentSize)
		pin()
		w.expect(l.ann, exitDone, "unpin --now films#"+second)
		if size := w.measureDisk(store); size > 8 {
			t.Errorf("the NAS has %.1f MiB for a film of 5", size)
		}
		l.expectRestore()
	})
}

func (l *fullLaptop) losePack() {
	store := filepath.Join(l.holder.getenv("P2PSHARE_HOME"), "store")
	l.must(os.Remove(filepath.Join(store, takeSnapshot(store).findLargest())))
}
