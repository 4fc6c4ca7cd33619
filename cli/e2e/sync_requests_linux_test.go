package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/e2e/lab"
	"github.com/p2pshare/p2pshare/node/testset"
	"github.com/p2pshare/p2pshare/share"
)

// TestSyncSurvivesRequests lets the people of TestSyncSurvivesFaults undo, keep, free, fetch and pause while they work, and kills
// daemons during these requests. It is a separate test, because that one expects all files on all devices. It checks that:
//
//  1. after each step, each text that no person has replaced or deleted is on some disk,
//  2. after each round, such a text is in some folder, unless a request may have made it an old version, and
//  3. going back to the beginning of the round gives exactly that folder, and so does the undo of that undo.
//
// With EARLIER_VERSION, the device nas of the first seed runs that program. The checks are in sync_requests_check_linux_test.go.
func TestSyncSurvivesRequests(t *testing.T) {
	t.Parallel()
	runSyncSeeds(t, func(w *syncWorld) {
		(&requestWorld{syncWorld: w, askers: slices.DeleteFunc(slices.Clone(w.machines), (*machine).isEarlier), isDraft: map[text]bool{}}).run()
	})
}

// requestWorld is a syncWorld whose people also send requests.
type requestWorld struct {
	*syncWorld
	askers  []*machine // their program has the requests
	running []*syncRequest
	isDraft map[text]bool
}

// No file moves between these two directories. During a round, requests replace and remove only drafts, because a person can't
// know which versions an undo meets while others work.
const draftsDir, photosDir = "drafts", "photos"

const stepsPerRound = 60

var pathsInArea = []string{"a.txt", "b.txt", "d/a", "d/b", "d/e/a", "d/e/b", "f/a", "f/b", "f/g/a"}

func (w *requestWorld) run() {
	w.makeDir(w.machines[0], ".", 0o755)
	for _, local := range pathsInArea {
		w.saveText(w.machines[0], path.Join(draftsDir, local))
		w.saveText(w.machines[0], path.Join(photosDir, local))
	}
	joinDevices(w.devices...)
	awaitSameFolder(w.devices...)
	w.checkOneOtherDeviceSuffices()
	for range testset.Count(0, 1, 20) {
		w.checkFreesAtOnce()
		w.deleteOldVersions()
		quiet := w.noteMoment(w.machines[0])
		for i := range stepsPerRound {
			w.step++
			w.takeStep(i >= stepsPerRound*3/4)
			w.checkTextsAreOnDisks()
		}
		w.settleRequests()
		w.checkTextsAreInFolders()
		w.checkGoingBack(quiet)
	}
	w.t.Logf("%d steps: %v", w.step, w.count)
}

// takeStep deletes only late in a round, because a device's requests wait for the delay of its deletions.
func (w *requestWorld) takeStep(mayDelete bool) {
	for _, m := range w.machines {
		if w.acceptQuestion(m); w.step >= m.repairAt {
			w.endFault(m)
		}
	}
	m, asker, area := pickOne(w.Rand, w.machines), pickOne(w.Rand, w.askers), pickOne(w.Rand, []string{draftsDir, photosDir, photosDir})
	entry, usual := w.pickEntry(m, area), path.Join(area, pickOne(w.Rand, pathsInArea))
	switch k := w.IntN(100); {
	case mayDelete && w.IntN(3) == 0 && entry != area:
		defer m.haltDaemon()()
		w.deleteEntry(m, entry)
	case k < 12:
		w.saveText(m, usual)
	case k < 15 && entry != area && !lab.Exists(asker.path(entry)): // it may be a freed directory
		w.saveText(asker, entry)
	case k < 25:
		w.saveText(m, usual)
		w.saveText(asker, usual)
	case k < 40 && entry != area:
		if dir := path.Dir(entry); dir != area && w.IntN(2) == 0 {
			entry = dir
		}
		defer m.haltDaemon()()
		w.moveEntry(m, entry, fmt.Sprintf("%s-%d", usual, w.step))
	case k < 44:
		w.pauseFolder(asker)
	case k < 60:
		w.disturbRequest(w.startRequest(asker, "free", entry, lab.Event{}))
	case k < 63:
		w.disturbRequest(w.startRequest(asker, "free", ".", lab.Event{"only": []string{entry}}))
	case k < 70:
		w.disturbRequest(w.freeAtOnce(entry))
	case k < 80:
		w.disturbRequest(w.startRequest(asker, "fetch", entry, lab.Event{}))
	case k < 90:
		w.disturbRequest(w.startRequest(asker, "undo", pickOne(w.Rand, []string{draftsDir, w.pickEntry(m, draftsDir)}), lab.Event{}))
	case area == draftsDir:
		w.disturbRequest(w.startRequest(asker, "keep", area, lab.Event{"choice": pickOne(w.Rand, []string{"newer", m.name})}))
	default:
		w.disturbRequest(w.startRequest(asker, "keep", area, lab.Event{"choice": "both"}))
	}
}

// pickEntry returns area, or a file or directory that a machine has in it.
func (w *requestWorld) pickEntry(m *machine, area string) string {
	entries := []string{area}
	m.walkFolder(func(local string, _ fs.DirEntry) {
		if isWithin(local, area) {
			entries = append(entries, local)
		}
	})
	return pickOne(w.Rand, entries)
}

// saveText saves a new text. The times of texts are minutes apart, so that their old versions are not thinned out.
func (w *requestWorld) saveText(m *machine, local string) {
	defer m.haltDaemon()()
	n := text(len(w.saved) + 1)
	if w.saveFile(m, local, w.pickSize(), func() {}); w.alive[n] {
		w.isDraft[n], w.precious[n] = isWithin(local, draftsDir), false
		lab.NoError(w.t, os.Chtimes(m.path(local), time.Time{}, time.Now().Add(time.Duration(n)*2*time.Minute)))
	}
}

func (w *requestWorld) pauseFolder(m *machine) {
	w.beginFault(m, func() func() {
		w.mustCall(m, "POST", lab.Event{"dir": m.folder, "pause": true})
		w.noteFault(m, "pauses")
		return func() { w.mustCall(m, "POST", lab.Event{"dir": m.folder, "resume": true}) }
	})
	m.repairAt = w.step + w.IntN(10)
}

func (w *requestWorld) acceptQuestion(m *machine) {
	if m.readQuestion() != "" {
		w.answer(m, "accept")
	}
}

// syncRequest is a request that runs beside the steps.
type syncRequest struct {
	asker  *machine
	kind   string
	step   int
	done   chan struct{} // closed when answer is set
	answer []byte        // the last event; after a kill, it may be empty
}

func (w *requestWorld) startRequest(m *machine, kind, local string, body lab.Event) *syncRequest {
	w.record(m, "asks to %s %s %v", kind, local, body)
	r := &syncRequest{asker: m, kind: kind, step: w.step, done: make(chan struct{})}
	w.running, body["path"], body["detached"] = append(w.running, r), m.path(local), true
	go func() {
		defer close(r.done)
		events, _ := m.callRoute("POST", "/"+kind, body) // the daemon may be killed
		events = bytes.TrimSpace(events)
		r.answer = events[bytes.LastIndexByte(events, '\n')+1:]
	}()
	return r
}

func (r *syncRequest) awaitResult() (result share.SyncResult, ok bool) {
	<-r.done
	err := json.Unmarshal(r.answer, &result)
	return result, err == nil && result.Dir != ""
}

// mustRequest sends a request that must succeed for all files.
func (w *requestWorld) mustRequest(m *machine, kind, local string, body lab.Event) share.SyncResult {
	w.t.Helper()
	r := w.startRequest(m, kind, local, body)
	result, ok := r.awaitResult()
	if !ok || kind != "fetch" && result.ProblemCount > 0 { // a person may have destroyed the only copy of a fetched file
		w.t.Fatalf("step %d: %s answers %s %v with %s", w.step, m.name, kind, body, r.answer)
	}
	return result
}

// freeAtOnce lets all devices free the same path, and returns one of the requests.
func (w *requestWorld) freeAtOnce(local string) (r *syncRequest) {
	for _, i := range w.Perm(len(w.askers)) {
		r = w.startRequest(w.askers[i], "free", local, lab.Event{})
	}
	return r
}

// disturbRequest often kills the daemon that runs a request, or any daemon. A request stores each of its steps, so the kill follows
// one of the next writes. A slow request continues beside the next steps.
func (w *requestWorld) disturbRequest(r *syncRequest) {
	kills, writes, victim := w.IntN(2) == 0, 1+w.IntN(3), pickOne(w.Rand, []*machine{r.asker, pickOne(w.Rand, w.machines)})
	for began, size := time.Now(), r.asker.measureState(); time.Since(began) < time.Second/2; {
		select {
		case <-r.done:
			return
		case <-time.After(50 * time.Microsecond):
		}
		if now := r.asker.measureState(); now != size {
			size, writes = now, writes-1
		}
		if kills && writes == 0 {
			victim.turnOff(os.Kill)
			w.noteFault(victim, "kills in "+r.kind)
			w.startMachine(victim)
			return
		}
	}
}

// measureState returns the total size of the journal, the history and the record in the data directory.
func (m *machine) measureState() (size int64) {
	entries, err := os.ReadDir(path.Join(m.Home, "synced"))
	lab.NoError(m.t, err)
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			size += info.Size()
		}
	}
	return size
}

// settleRequests ends all pauses, and waits until the requests have ended and the devices are at rest.
func (w *requestWorld) settleRequests() {
	w.t.Helper()
	for _, m := range w.machines {
		w.endFault(m)
	}
	for _, r := range w.running {
		if result, ok := r.awaitResult(); ok {
			w.count[r.kind]++
			w.count["freed files"] += int(result.Freed)
		}
		w.record(r.asker, "has answered the %s of step %d with %s", r.kind, r.step, r.answer)
	}
	w.running = nil
	w.awaitRest(func() string { return "" })
}
