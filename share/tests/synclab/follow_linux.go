package synclab

import (
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// RunFollow lets the first machine publish a watched folder, which the others follow. People on both sides change files, while disks
// are tight or damage files, daemons are killed, lines are cut, and days pass. It needs Simulated devices, and relies on
// CheckRemoval. After each step it checks that:
//
//  1. a follower has the publisher's files, except for those that its person has changed, or that do not fit,
//  2. it says "up to date" only if it has all of them, and whole,
//  3. its person's edits stay, and the follow command and verify bring back missing and rotten files,
//  4. after most files have vanished, it keeps them and asks, until its person answers or they return,
//  5. rights that the publisher has taken away are gone, and
//  6. a file that does not fit holds back no deletion.
func (w *World) RunFollow() {
	f := &followWorld{World: w, publisher: w.machines[0], removed: map[string]bool{}}
	w.follows = true
	w.beginAlbum(f.publisher, followedFiles)
	w.startMachine(f.publisher)
	f.publisher.simulated().Publish()
	for _, m := range w.machines[1:] {
		f.followers = append(f.followers, &follower{machine: m, changes: map[string]ownChange{}})
		w.startMachine(m)
		m.simulated().Follow(f.publisher.Device)
	}
	f.awaitFollowers()
	for w.step = 1; w.step <= w.Steps && !w.t.Failed(); w.step++ {
		f.takeStep(pickOne(w.Rand, f.followers))
		f.awaitFollowers()
	}
	for _, m := range f.followers {
		f.widenDisk(m)
	}
	f.awaitFollowers()
}

var followedFiles = strings.Fields("notes/a notes/b photos/a photos/b photos/c photos/d photos/e/a photos/e/b")

// followWorld is a World with one publisher.
type followWorld struct {
	*World
	publisher *machine
	followers []*follower
	removed   map[string]bool // the paths that the publisher has deleted; none is used again
}

type follower struct {
	*machine
	changes map[string]ownChange
	held    sums // the vanished files about which it must ask
}

// ownChange is what has happened to a file on a follower's disk.
type ownChange struct {
	was, now digest // now is noFile for a deleted file
	isDamage bool   // the device may replace it
}

func (c ownChange) isDeletion() bool { return c.now == noFile }

// newsPause is long enough for a change to reach a follower that is connected.
const newsPause = 6 * time.Second

func (w *followWorld) takeStep(m *follower) {
	files := w.publisher.listFiles()
	local := pickOne(w.Rand, files)
	switch k := w.IntN(100); {
	case k < 12:
		w.savePhoto(w.publisher, pickOne(w.Rand, []string{local, fmt.Sprint(photosDir, "/", w.step)}))
		w.killInUpdate(m)
	case k < 26:
		w.overwriteOnTightDisk(m, local)
	case k < 32:
		w.moveEntry(w.publisher, local, fmt.Sprint(photosDir, "/", w.step))
		w.killInUpdate(m)
	case k < 42 && len(files) > 2:
		w.deleteBesideFilm(m, local)
	case k < 50:
		w.makePrivate(pickOne(w.Rand, []string{local, path.Dir(local)}))
	case k < 62:
		w.loseMostFiles()
	case k < 68:
		w.passDays(w.pickDays())
	case k < 72:
		w.cutAtPublisher(m, local)
	case k < 75:
		w.changeWhileApart(m, local)
	case k < 78:
		w.widenDisk(m)
	case hashFile(m.path(local)) == hashFile(w.publisher.path(local)):
		w.changeAtFollower(m, local)
	default:
		w.takeTheirVersions(m)
	}
}

// killInUpdate often kills a follower while a change arrives.
func (w *followWorld) killInUpdate(m *follower) {
	if w.IntN(2) == 0 {
		return
	}
	if resume := m.HaltAtStep(1+w.IntN(stepsMax/2), newsPause, nil); resume != nil {
		defer resume()
		m.Kill()
		w.noteFault(m.machine, "kills in an update")
	}
}

func (w *followWorld) widenDisk(m *follower) {
	m.SetRoom(m.Disk, WholeDisk)
	m.tight = false
}

// overwriteOnTightDisk saves a file several times by mistake, while a follower has room for only a few versions.
func (w *followWorld) overwriteOnTightDisk(m *follower, local string) {
	w.tightenDisk(m.machine)
	m.tight = true
	for range 2 + w.IntN(4) {
		w.savePhoto(w.publisher, local)
		w.Pause(newsPause)
	}
}

// deleteBesideFilm deletes a file. Often it also adds one for which a follower has no room.
func (w *followWorld) deleteBesideFilm(m *follower, local string) {
	if w.IntN(2) == 0 {
		m.SetRoom(m.Disk, int64(w.photoSize))
		m.tight = true
		w.saveNote(w.publisher, fmt.Sprint("films/", w.step), 2*w.photoSize)
		w.count["films"]++
	}
	w.deleteEntry(w.publisher, local)
	w.removed[local] = true
}

func (w *followWorld) makePrivate(local string) {
	it, _ := w.publisher.lookAt(local)
	must(w.t, os.Chmod(w.publisher.path(local), it.mode&^forOthers))
	w.count["chmods"]++
	w.record(w.publisher, "makes %s private", local)
}

// loseMostFiles takes the photos out of the publisher's folder. New ones arrive while the followers ask. In the end, the photos return, or
// people accept.
func (w *followWorld) loseMostFiles() {
	before := w.publisher.readFolder()
	away := filepath.Join(w.publisher.Disk, fmt.Sprint("away-", w.step))
	if 3*len(listTexts(w.publisher.path(photosDir))) <= 2*len(w.publisher.listFiles()) {
		return
	}
	for _, m := range w.followers {
		expectsQuestion := !m.accepted && len(listTexts(m.path(photosDir))) >= handful
		if expectsQuestion && maps.Equal(m.readFolder(), before) { // otherwise people can't tell what is most of its files
			m.held = maps.Clone(before)
			maps.DeleteFunc(m.held, func(local string, sum digest) bool { return sum == noFile || !isWithin(local, photosDir) })
		}
	}
	must(w.t, os.Rename(w.publisher.path(photosDir), away))
	w.noteFault(w.publisher, "vanished photos")
	w.awaitFollowers()
	for i := range w.IntN(8) {
		w.savePhoto(w.publisher, fmt.Sprintf("new/%d-%d", w.step, i))
	}
	switch w.IntN(4) {
	case 0:
		pickOne(w.Rand, w.followers).Kill()
	case 1:
		w.passDays(2 * oneDay)
	}
	w.awaitFollowers()
	if w.IntN(2) == 0 {
		must(w.t, os.Rename(away, w.publisher.path(photosDir)))
		w.record(w.publisher, "brings the photos back")
		w.awaitFollowersWithoutQuestion()
		return
	}
	for _, n := range listTexts(away) {
		delete(w.alive, n)
		w.lives[n].damaged = false
	}
	must(w.t, os.RemoveAll(away))
	for _, m := range w.followers {
		m.held = nil // so awaitFollowers accepts
	}
}

// awaitFollowersWithoutQuestion checks that the questions end without an answer.
func (w *followWorld) awaitFollowersWithoutQuestion() {
	for _, m := range w.followers {
		w.await(func() string {
			if m.held != nil && m.simulated().ReadFollowed().State == share.FollowAsking {
				return m.Name + " still asks, although the files have returned"
			}
			return ""
		})
		m.held = nil
	}
}

// cutAtPublisher shortens a file of which a follower has the whole version. The daemon is off, as during the check of a disk.
func (w *followWorld) cutAtPublisher(m *follower, local string) {
	n := w.saved[hashFile(w.publisher.path(local))]
	if n == 0 || w.saved[hashFile(m.path(local))] != n {
		return
	}
	w.publisher.TurnOff()
	w.cutFile(w.publisher, local)
	w.Pause(time.Second)
	w.noteDamaged(n)
	w.awaitFollowers()
	listKept := func(m *machine) []string { return m.simulated().ReadFollowed().KeptPaths }
	if unsafe := w.describeUnsafe(n, listKept); unsafe != "" {
		w.t.Fatalf("step %d: %s", w.step, unsafe)
	}
}

// changeWhileApart saves a file while a follower can't reach the publisher. A quarter of an hour later, it must not say that all is well.
func (w *followWorld) changeWhileApart(m *follower, local string) {
	w.separate(m.machine, w.publisher)
	w.savePhoto(w.publisher, local)
	w.Pause(15 * time.Minute)
	if s := m.simulated().ReadFollowed(); isGoodNews(s) {
		w.t.Fatalf("step %d: %s says that it is up to date, and has not reached its publisher for long: %+v", w.step, m.Name, s)
	}
	w.reunite(m.machine)
}

// changeAtFollower deletes, edits or damages a file that a follower has got from the publisher.
func (w *followWorld) changeAtFollower(m *follower, local string) {
	change := ownChange{was: hashFile(m.path(local))}
	n := readText(m.path(local))
	cure := func() {}
	switch w.IntN(5) {
	case 0, 1:
		must(w.t, os.Remove(m.path(local)))
		w.noteFault(m.machine, "missing files", local)
		cure = func() { w.followAgain(m) }
	case 2:
		was := *w.lives[n]
		w.savePhoto(m.machine, local)
		w.alive[n], *w.lives[n] = !was.damaged, was // it stays the publisher's version
		w.count["edits of followed files"]++
	case 3:
		w.cutFile(m.machine, local)
		change.isDamage = true
	default:
		if w.rotFile(m.machine, local) {
			w.checkVerifyFinds(m)
			return
		}
		change.isDamage = true
	}
	change.now = hashFile(m.path(local))
	m.changes[local] = change
	w.awaitFollowers()
	if w.IntN(2) == 0 {
		cure()
	} else if !change.isDeletion() {
		w.savePhoto(w.publisher, local)
	}
}

func (w *followWorld) checkVerifyFinds(m *follower) {
	w.count["verifications"]++
	if v := m.simulated().Verify(); v.Damaged == 0 {
		w.t.Fatalf("step %d: verify on %s answers %+v, although a file is rotten", w.step, m.Name, v)
	}
}

// followAgain types the command again, which must fetch the deleted files.
func (w *followWorld) followAgain(m *follower) {
	w.record(m.machine, "follows again")
	w.count["repeated commands"]++
	maps.DeleteFunc(m.changes, func(_ string, c ownChange) bool { return c.isDeletion() })
	m.simulated().Follow(w.publisher.Device)
}

// takeTheirVersions gives up a follower's edits, by moving the publisher's versions over them. The next version must get the file's name.
func (w *followWorld) takeTheirVersions(m *follower) {
	for _, beside := range m.listFiles() {
		local := stripCopyMarks(beside)
		if local != beside && hashFile(m.path(beside)) == hashFile(w.publisher.path(local)) {
			w.moveEntry(m.machine, beside, local)
			delete(m.changes, local)
			w.count["edits given up"]++
			w.savePhoto(w.publisher, local)
		}
	}
}

func (m *machine) listFiles() []string {
	return slices.DeleteFunc(m.listEntries(), func(local string) bool { return readText(m.path(local)) == 0 })
}
