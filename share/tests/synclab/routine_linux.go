package synclab

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// RunRoutine lets a program work in a synced or followed folder while nobody watches: an inbox, a rotating dump or a build. It needs
// Simulated devices, and checks that:
//
//  1. all folders become equal after each run, with at most one answer on each device, and none for a few files, and
//  2. an album that has been in that folder for weeks still does not vanish without a question, even after it was sorted.
func (w *World) RunRoutine() {
	r := &routineWorld{World: w, source: w.machines[0], answers: map[*machine]int{}, files: 1}
	if w.IntN(4) > 0 {
		r.files = 6 + w.IntN(4)
		r.answersMax = 1
	}
	r.connect()
	run := pickOne(w.Rand, []func(){r.passThroughInbox, r.rotateDump, r.rebuildSite})
	for w.step = 1; w.step <= w.Steps; w.step++ {
		run()
		r.awaitCopies()
		if w.IntN(2) == 0 {
			w.passDays(time.Duration(1+w.IntN(7)) * oneDay)
			w.startAll()
			r.awaitCopies()
		}
	}
	r.loseAlbum()
}

// routineWorld is a World in which a program makes files that nobody wants back.
type routineWorld struct {
	*World
	source     *machine // where the program runs
	files      int      // of each run
	answers    map[*machine]int
	answersMax int
}

func (w *routineWorld) connect() {
	w.makeDir(w.source, ".", 0o755)
	w.source.write("readme", "a program works here")
	w.connectEitherWay(w.source)
}

// connectEitherWay lets all machines sync the folder of the first one, or follow it.
func (w *World) connectEitherWay(source *machine) {
	w.follows = w.IntN(2) == 0
	if !w.follows {
		w.joinAll()
		return
	}
	w.startAll()
	source.simulated().Publish()
	for _, m := range w.listOthers(source) {
		m.simulated().Follow(source.Device)
	}
}

func (w *routineWorld) writeFiles(dir string, count int) {
	w.record(w.source, "writes %d files to %s", count, dir)
	for i := range count {
		w.source.write(fmt.Sprint(dir, "/", i), fmt.Sprintf("file %d in %s of run %d", i, dir, w.step))
	}
}

func (w *routineWorld) removePath(m *machine, local string) {
	w.record(m, "removes %s", local)
	must(w.t, os.RemoveAll(m.path(local)))
}

// passThroughInbox saves scans, which another program takes away one by one.
func (w *routineWorld) passThroughInbox() {
	w.count["inboxes"]++
	w.writeFiles("scans", w.files)
	w.awaitCopies()
	consumer := w.machines[1]
	if w.follows {
		consumer = w.source
	}
	for i := range w.files {
		w.removePath(consumer, fmt.Sprint("scans/", i))
		w.Pause(time.Duration(w.IntN(2)) * newsPause)
	}
}

// rotateDump deletes the last dump to make room for the next one.
func (w *routineWorld) rotateDump() {
	w.count["dumps"]++
	w.removePath(w.source, fmt.Sprint("dump-", w.step-1))
	w.Pause(time.Duration(w.IntN(3)) * newsPause)
	w.writeFiles(fmt.Sprint("dump-", w.step), w.files)
}

// rebuildSite makes a site anew. Only its pages keep their names.
func (w *routineWorld) rebuildSite() {
	w.count["builds"]++
	w.removePath(w.source, "site")
	w.Pause(time.Duration(w.IntN(3)) * newsPause)
	w.writeFiles("site", 2)
	w.writeFiles(fmt.Sprint("site/assets-", w.step), w.files)
}

func (w *routineWorld) isAsking(m *machine) bool {
	if w.follows {
		return m.simulated().ReadFollowed().State == share.FollowAsking
	}
	return m.readQuestion() != ""
}

// awaitCopies waits until all folders are equal. People accept each question, and count them.
func (w *routineWorld) awaitCopies() {
	w.Pause(newsPause)
	w.await(func() string {
		for _, m := range w.machines {
			if w.isAsking(m) {
				w.acceptLoss(m)
			}
		}
		for _, m := range w.listOthers(w.source) {
			if differ := listDifferent(w.source.readFolder(), m.readFolder()); len(differ) > 0 {
				return fmt.Sprintf("%s and %s differ in %q", w.source.Name, m.Name, differ)
			}
		}
		return ""
	})
}

func (w *routineWorld) acceptLoss(m *machine) {
	w.answers[m]++
	if w.answers[m] > w.answersMax {
		w.t.Fatalf("step %d: %s needs answer number %d%s", w.step, m.Name, w.answers[m], w.describeMachines())
	}
	if w.follows {
		w.record(m, "accepts")
		m.simulated().Accept()
	} else {
		w.answer(m, "accept")
	}
	w.Pause(newsPause)
}

// loseAlbum adds an album. Five weeks later its person sorts it, and then takes it away by mistake.
func (w *routineWorld) loseAlbum() {
	count := w.files + 6
	w.writeFiles("album", count)
	w.awaitCopies()
	w.passDays(35 * oneDay)
	w.startAll()
	w.writeFiles("album/sorted", 1)
	w.awaitCopies()
	for i := range count {
		w.source.rename(fmt.Sprint("album/", i), fmt.Sprint("album/sorted/photo-", i))
	}
	w.awaitCopies()
	askers := w.listOthers(w.source)
	loser := w.source
	if !w.follows {
		loser = w.machines[w.IntN(2)]
		askers = []*machine{loser}
	}
	before := loser.readFolder()
	must(w.t, os.Rename(loser.path("album"), filepath.Join(loser.Disk, "album")))
	w.noteFault(loser, "vanished albums")
	w.Pause(newsPause)
	w.await(func() string {
		if i := slices.IndexFunc(askers, func(m *machine) bool { return !w.isAsking(m) }); i >= 0 {
			return askers[i].Name + " does not ask about the album"
		}
		return ""
	})
	for _, m := range w.listOthers(loser) {
		if differ := listDifferent(before, m.readFolder()); len(differ) > 0 {
			w.t.Fatalf("%s has lost %q without an answer", m.Name, differ)
		}
	}
}
