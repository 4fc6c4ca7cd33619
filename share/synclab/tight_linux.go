package synclab

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/synced/state"
)

// RunTightDisks lets a person overwrite, rename, delete, undo, free and fetch photos, while disks have room for only a few more,
// daemons are killed, and days pass. It relies on CheckRemoval, and needs a clock that costs no real time. It also checks that:
//
//  1. a request that frees nothing changes nothing,
//  2. each device counts the files that no other one has, and
//  3. with enough room, the devices agree in the end, and have each text that nobody has replaced or deleted.
func (w *World) RunTightDisks() {
	r, ann := w.withRequests(), w.machines[0]
	w.makeDir(ann, ".", 0o755)
	for _, local := range photos {
		w.saveNote(ann, local, photoSize)
	}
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

const photoSize = 64 << 10

func (w *World) tightenDisk(m *machine) {
	room := int64(photoSize/2 + w.IntN(4*photoSize))
	m.SetRoom(m.Disk, room)
	w.noteFault(m, "tight disks", room)
}

func (w *requestWorld) takeTightStep(m *machine) {
	entry := w.pickEntry(m, photosDir)
	switch k := w.IntN(100); {
	case k < 30:
		w.saveNote(m, photos[w.IntN(len(photos))>>w.IntN(3)], photoSize)
	case k < 40:
		for _, local := range photos {
			w.saveNote(m, local, photoSize)
		}
	case k < 45 && entry != photosDir:
		w.deleteEntry(m, entry)
	case k < 50 && entry != photosDir:
		w.moveEntry(m, entry, fmt.Sprint(photosDir, "/", w.step))
	case k < 68:
		clear(w.alive) // any text may become an old version
		w.startRequest(m, "undo", ".", Request{}).awaitResult()
	case k < 78:
		w.checkFree(m, pickOne(w.Rand, []string{entry, photosDir}))
		w.checkFree(pickOne(w.Rand, w.machines), photosDir)
	case k < 82:
		w.startRequest(m, "fetch", ".", Request{}).awaitResult()
	case k < 88:
		w.tightenDisk(pickOne(w.Rand, w.machines))
	default:
		w.passDays(pickOne(w.Rand, []time.Duration{2, 2, 2, 31}) * oneDay)
	}
}

// checkFree frees a path. If that is refused for all of its files, a device that wanted all files must still want them.
func (w *requestWorld) checkFree(m *machine, local string) {
	before := m.hasChoices()
	result, _ := w.startRequest(m, "free", local, Request{}).awaitResult()
	if result.Freed > 0 || result.ProblemCount == 0 {
		return
	}
	if w.count["refused frees"]++; m.hasChoices() && !before {
		w.t.Errorf("step %d: %s has freed nothing, but no longer wants all files", w.step, m.Name)
	}
}

func (m *machine) hasChoices() bool {
	s := m.loadState()
	return s == nil || s.HasChoices()
}

// passDays lets days pass with all machines off. Old versions age only while a daemon runs, so it also sets their clock.
func (w *World) passDays(span time.Duration) {
	for _, m := range w.machines {
		m.TurnOff()
	}
	w.noteFault(w.machines[0], "days", span)
	w.Pause(span)
	for _, m := range w.machines {
		paths, err := filepath.Glob(filepath.Join(m.Home, "synced", "*.json"))
		must(w.t, err)
		record, err := state.ReadRecord(paths[0])
		must(w.t, err)
		record.Clock = time.Now()
		data, err := json.Marshal(record)
		must(w.t, cmp.Or(err, os.WriteFile(paths[0], data, 0o600)))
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
