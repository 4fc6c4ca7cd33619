package household

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestLossOfTheFolderFailsAnExpiringJob(t *testing.T) {
	const nightly = " --replace --wait --replicas 1 --expire 30d"
	tellStory(t, func(w *world) {
		ann := w.foundFamily("--capacity", roomy).addLaptop("ann", "")
		folder := filepath.Join(ann.dir, "Mail")
		w.writeDocument(filepath.Join(folder, "inbox"), documentSize)
		w.expect(ann, exitDone, "pin Mail"+nightly)
		w.must(os.RemoveAll(folder))
		time.Sleep(settleTime)
		for _, path := range []string{"Mail", "./Mail", folder} {
			w.expect(ann, exitNotFound, "pin "+path+nightly, "no file or folder .* nothing new was pinned")
		}
		for _, change := range []string{"--expire 60d", "--replace --expire 7d", "--replace --replicas 2 --expire 7d", "--replace"} {
			w.expect(ann, exitDone, "pin Mail "+change)
		}
	})
}

func TestLossOfOneFileLeavesItsVersionListed(t *testing.T) {
	testset.Slow(t)
	const problem = "an earlier version of Docs is damaged"
	for _, ending := range []string{"unpin", "drain"} {
		t.Run(ending, func(t *testing.T) {
			tellStory(t, func(w *world) {
				f := w.foundFamily("--no-store")
				server := f.addServer("storage")
				a := &archive{family: f, servers: []*device{server}}
				for _, name := range []string{"thesis", "rotten"} {
					w.writeDocument(filepath.Join(f.nas.dir, "Docs", name), documentSize)
				}
				files := f.nas.readFiles()
				w.expect(f.nas, exitDone, "pin Docs --replicas 1 --wait")
				first := versionPattern.FindString(w.expect(f.nas, exitDone, "pins Docs"))
				name, _, _ := strings.Cut(first, "#")
				w.must(os.RemoveAll(filepath.Join(f.nas.dir, "Docs")))
				w.writeDocument(filepath.Join(f.nas.dir, "Docs", "new"), documentSize)
				w.expect(f.nas, exitDone, "pin Docs --replace --wait")
				server.switchOff()
				w.must(os.Remove(a.findStored(files["Docs/rotten"])[server]))
				f.wake(server)
				time.Sleep(time.Minute)

				w.expect(f.nas, exitDone, "pins Docs", first, `damaged\s+on`)
				w.expect(f.nas, exitDone, "status", problem)
				w.expect(f.nas, exitNotFound, "get "+name+"/thesis", first+"/thesis")
				w.expect(f.nas, exitNotFound, "pin "+first+" --replace", "is damaged")
				for _, d := range []*device{server, f.nas} {
					w.expect(d, exitDone, "get "+first+"/thesis --no-serve")
					if d.readFiles()["thesis"] != files["Docs/thesis"] {
						t.Error("the intact file has not come back")
					}
				}
				if ending == "drain" {
					f.addServer("storage")
					screen := w.awaitEnd(w.launch(server, "group leave --drain"))
					if !strings.Contains(screen, "has not left the group: 1 earlier version") {
						t.Errorf("the drain has printed:\n%s", screen)
					}
					w.expect(server, exitDone, "group leave --drain --force")
					return
				}
				w.expect(f.nas, exitDone, "unpin "+first)
				time.Sleep(time.Minute)
				w.refute(w.expect(f.nas, exitDone, "status"), problem)
			})
		})
	}
}

func TestLossOfAVersionForRoomIsNamed(t *testing.T) {
	testset.Slow(t)
	tellStory(t, func(w *world) {
		ann := w.foundFamily("--capacity", "1M").addLaptop("ann", "")
		pin := func(size int, patterns ...string) string {
			time.Sleep(time.Minute)
			w.writeDocument(filepath.Join(ann.dir, "Photos", "album"), size)
			return w.expect(ann, exitDone, "pin Photos --replace --replicas 1 --wait", patterns...)
		}
		pin(1 << 10) // the first version always stays
		pin(600 << 10)
		date := w.capture(ann, "pins Photos", `(\w+ [-\d]+ \d+:\d+)`)
		w.refute(pin(1<<10)+pin(1<<10), "warning")
		pin(600<<10, "to make room for this version, .* deletes the version of "+date)
	})
}
