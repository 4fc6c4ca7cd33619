package synclab

import (
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/synced/state"
)

// RunTightDisks lets a person overwrite, rename, delete, undo, free and fetch photos, while disks have room for only a few more,
// daemons are killed, lines are cut, and days pass. It needs Simulated devices, and relies on CheckRemoval. It also checks that:
//
//  1. a request that frees nothing changes nothing,
//  2. each device counts the files that no other one has, and
//  3. with enough room, the devices agree in the end, and have each text that nobody has replaced or deleted, or that an
//     undo has promised.
func (w *World) RunTightDisks() {
	r := w.withRequests()
	ann := w.machines[0]
	w.beginAlbum(ann, photos)
	w.joinAll()
	w.awaitSameFolder()
	w.tightenDisk(w.machines[1])
	for w.step = 1; w.step <= w.Steps && !w.t.Failed(); w.step++ {
		r.takeTightStep(pickOne(w.Rand, append([]*machine{ann, ann}, w.machines...)))
		if w.IntN(8) == 0 {
			w.killDaemon(pickOne(w.Rand, w.machines))
		}
		for _, m := range w.machines {
			w.startMachine(m)
			r.acceptQuestion(m)
		}
		w.Pause(time.Second)
	}
	for _, m := range w.machines {
		m.SetRoom(m.Disk, WholeDisk)
		w.reunite(m)
	}
	r.settleRequests()
	r.checkTextsAreInFolders()
	r.awaitRest(w.describeUncountedFiles)
	for _, m := range w.machines {
		r.mustRequest(m, "fetch", ".", Request{})
	}
	r.awaitRest(w.describeDifference)
}

var photos = []string{"photos/a", "photos/b", "photos/c", "photos/d/a"}

func (w *World) savePhoto(m *machine, local string) { w.saveNote(m, local, w.photoSize) }

// overwriteAll is what a tool does by mistake.
func (w *World) overwriteAll(m *machine) {
	for _, local := range photos {
		w.savePhoto(m, local)
	}
}

func (w *World) tightenDisk(m *machine) {
	room := int64(w.photoSize/2 + w.IntN(w.photoSize<<(1+w.IntN(3))))
	m.SetRoom(m.Disk, room)
	w.noteFault(m, "tight disks", room)
}

func (w *requestWorld) takeTightStep(m *machine) {
	entry := w.pickEntry(m, photosDir)
	switch k := w.IntN(100); {
	case k < 30:
		local := photos[w.IntN(len(photos))>>w.IntN(3)]
		for range 1 + w.IntN(3) {
			w.savePhoto(m, local)
			w.Pause(time.Second)
		}
	case k < 40:
		w.overwriteAll(m)
	case k < 45 && entry != photosDir:
		w.deleteEntry(m, entry)
	case k < 50 && entry != photosDir:
		w.moveEntry(m, entry, fmt.Sprint(photosDir, "/", w.step))
	case k < 64:
		w.undoLastStep(m, pickOne(w.Rand, []string{".", ".", pickOne(w.Rand, photos)}))
	case k < 68 && len(w.apart) == 0:
		w.separate(m, w.pickOther(m))
	case k < 68:
		w.reunite(m)
	case k < 78:
		w.checkFree(m, pickOne(w.Rand, []string{entry, photosDir}))
		w.checkFree(pickOne(w.Rand, w.machines), photosDir)
	case k < 82:
		w.startRequest(m, "fetch", ".", Request{}).awaitResult()
	case k < 88:
		w.tightenDisk(pickOne(w.Rand, w.machines))
	default:
		w.passDays(w.pickDays())
	}
}

// checkFree frees a path. If that is refused for all of its files, a device that wanted all files must still want them.
func (w *requestWorld) checkFree(m *machine, local string) {
	before := m.hasChoices()
	result, _ := w.startRequest(m, "free", local, Request{}).awaitResult()
	if result.Freed > 0 || result.ProblemCount == 0 {
		return
	}
	w.count["refused frees"]++
	if m.hasChoices() && !before {
		w.t.Errorf("step %d: %s has freed nothing, but no longer wants all files", w.step, m.Name)
	}
}

func (m *machine) hasChoices() bool {
	root, err := os.OpenRoot(m.Folder)
	must(m.t, err)
	defer root.Close()
	s := (&state.Journal{Name: state.JournalInFolder}).LoadState(root, state.ReadFolderID(m.Folder))
	return s == nil || s.HasChoices()
}

// pickDays returns a weekend, or the time after which old versions have expired.
func (w *World) pickDays() time.Duration {
	return pickOne(w.Rand, []time.Duration{2 * oneDay, 2 * oneDay, 2 * oneDay, w.KeepOld + oneDay})
}

// passDays lets days pass with all machines off.
func (w *World) passDays(span time.Duration) {
	for _, m := range w.machines {
		m.TurnOff()
	}
	w.noteFault(w.machines[0], "days", span)
	w.ageTexts(int(span / oneDay))
	w.Pause(span)
	for _, m := range w.machines {
		m.simulated().SkipToNow()
	}
}

// describeUncountedFiles names a device that is wrong about the files that only it has, or returns "".
func (w *World) describeUncountedFiles() string {
	for _, m := range w.machines {
		var sole []string
		for local, it := range m.look() {
			has := func(other *machine) bool { return other != m && exists(other.path(local)) }
			if !it.mode.IsDir() && !slices.ContainsFunc(w.machines, has) {
				sole = append(sole, local)
			}
		}
		if counted := m.ReadStatus().OnlyHere; counted != int64(len(sole)) {
			return fmt.Sprintf("%s counts %d files that only it has, and has %q", m.Name, counted, sole)
		}
	}
	return ""
}
