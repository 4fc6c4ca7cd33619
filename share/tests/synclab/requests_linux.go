package synclab

import (
	"fmt"
	"path"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// RunRequests lets people undo, keep, free, fetch and pause while they work, and kills
// daemons during these requests. It is a separate history, because RunFaults expects all files on all devices. It checks that:
//
//  1. after each step, each text that no person has replaced or deleted is on some disk,
//  2. after each round, such a text is in some folder, unless a request may have made it an old version, and
//  3. going back to the beginning of the round gives exactly that folder, and so does the undo of that undo.
func (w *World) RunRequests() { w.withRequests().run() }

func (w *World) withRequests() *requestWorld {
	return &requestWorld{World: w, isDraft: map[text]bool{}}
}

// requestWorld is a World whose people also send requests.
type requestWorld struct {
	*World
	running []*syncRequest
	isDraft map[text]bool
}

// No file moves between these two directories. During a round, requests replace and remove only drafts, because a person can't
// know which versions an undo meets while others work.
const draftsDir, photosDir = "drafts", "photos"

var pathsInArea = []string{"a.txt", "b.txt", "d/a", "d/b", "d/e/a", "d/e/b", "f/a", "f/b", "f/g/a"}

func (w *requestWorld) run() {
	w.makeDir(w.machines[0], ".", 0o755)
	for _, local := range pathsInArea[:min(len(pathsInArea), w.Archived)] {
		w.saveText(w.machines[0], path.Join(draftsDir, local))
		w.saveText(w.machines[0], path.Join(photosDir, local))
	}
	w.joinAll()
	w.awaitSameFolder()
	if len(w.machines) > 2 {
		w.checkOneOtherDeviceSuffices()
	}
	for range w.Rounds {
		w.checkFreesAtOnce()
		w.deleteOldVersions()
		quiet := w.noteLastingMoment(w.machines[0])
		for i := range w.Steps {
			w.step++
			w.takeStep(i >= w.Steps*3/4)
			w.think()
			w.checkTextsAreOnDisks()
		}
		w.settleRequests()
		w.checkTextsAreInFolders()
		w.checkGoingBack(quiet)
	}
}

// takeStep deletes only late in a round, because a device's requests wait for the delay of its deletions.
func (w *requestWorld) takeStep(mayDelete bool) {
	for _, m := range w.machines {
		w.acceptQuestion(m)
		if w.step >= m.repairAt {
			w.endFault(m)
		}
	}
	m := pickOne(w.Rand, w.machines)
	asker := pickOne(w.Rand, w.machines)
	area := pickOne(w.Rand, []string{draftsDir, photosDir, photosDir})
	entry := w.pickEntry(m, area)
	usual := path.Join(area, pickOne(w.Rand, pathsInArea))
	switch k := w.IntN(100); {
	case mayDelete && w.IntN(3) == 0 && entry != area:
		defer m.Halt()()
		w.deleteEntry(m, entry)
	case k < 12:
		w.saveText(m, usual)
	case k < 15 && entry != area && !exists(asker.path(entry)): // it may be a freed directory
		w.saveText(asker, entry)
	case k < 25:
		w.saveText(m, usual)
		w.saveText(asker, usual)
	case k < 40 && entry != area:
		if dir := path.Dir(entry); dir != area && w.IntN(2) == 0 {
			entry = dir
		}
		defer m.Halt()()
		w.moveEntry(m, entry, fmt.Sprintf("%s-%d", usual, w.step))
	case k < 44:
		w.pauseFolder(asker)
	case k < 60:
		w.disturbRequest(w.startRequest(asker, "free", entry, Request{}))
	case k < 63:
		w.disturbRequest(w.startRequest(asker, "free", ".", Request{Only: []string{entry}}))
	case k < 70:
		w.disturbRequest(w.freeAtOnce(entry))
	case k < 80:
		w.disturbRequest(w.startRequest(asker, "fetch", entry, Request{}))
	case k < 90:
		w.disturbRequest(w.startRequest(asker, "undo", pickOne(w.Rand, []string{draftsDir, w.pickEntry(m, draftsDir)}), Request{}))
	case area == draftsDir:
		w.disturbRequest(w.startRequest(asker, "keep", area, Request{Choice: pickOne(w.Rand, []string{"newer", m.Name})}))
	default:
		w.disturbRequest(w.startRequest(asker, "keep", area, Request{Choice: "both"}))
	}
}

// pickEntry returns area, or a file or directory that a machine has in it.
func (w *requestWorld) pickEntry(m *machine, area string) string {
	entries := []string{area}
	for _, local := range m.listEntries() {
		if isWithin(local, area) {
			entries = append(entries, local)
		}
	}
	return pickOne(w.Rand, entries)
}

// saveText saves a new text. The times of texts are minutes apart, so that their old versions are not thinned out.
func (w *requestWorld) saveText(m *machine, local string) {
	defer m.Halt()()
	n := text(len(w.saved) + 1)
	w.saveFile(m, local, w.pickSize(), func() {})
	if w.alive[n] {
		w.isDraft[n] = isWithin(local, draftsDir)
		w.precious[n] = false
		m.setTime(local, time.Now().Add(time.Duration(n)*2*time.Minute))
	}
}

func (w *requestWorld) pauseFolder(m *machine) {
	w.beginFault(m, func() func() {
		m.SetPause(true)
		w.noteFault(m, "pauses")
		return func() { m.SetPause(false) }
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
	scope  string
	step   int
	done   chan struct{} // closed when the fields below are set
	result share.SyncResult
	err    error
}

func (w *requestWorld) startRequest(m *machine, kind, local string, body Request) *syncRequest {
	if !body.DryRun {
		w.record(m, "asks to %s %s %v %s %s", kind, local, body.Only, body.Choice, body.Time.Format(time.StampMilli))
	}
	r := &syncRequest{asker: m, kind: kind, scope: local, step: w.step, done: make(chan struct{})}
	if !body.DryRun {
		w.running = append(w.running, r)
	}
	body.Kind = kind
	body.Path = m.path(local)
	go func() {
		defer close(r.done)
		r.result, r.err = m.Send(body)
	}()
	return r
}

func (r *syncRequest) awaitResult() (result share.SyncResult, ok bool) {
	<-r.done
	return r.result, r.err == nil
}

// mustRequest sends a request that must succeed for all files.
func (w *requestWorld) mustRequest(m *machine, kind, local string, body Request) share.SyncResult {
	w.t.Helper()
	r := w.startRequest(m, kind, local, body)
	result, ok := r.awaitResult()
	if !ok || (kind != "fetch" && result.ProblemCount > 0) { // a person may have destroyed the only copy of a fetched file
		w.t.Fatalf("step %d: %s answers %s %v with %+v, %v", w.step, m.Name, kind, body, r.result, r.err)
	}
	return result
}

// freeAtOnce lets all devices free the same path, and returns one of the requests.
func (w *requestWorld) freeAtOnce(local string) (r *syncRequest) {
	for _, i := range w.Perm(len(w.machines)) {
		r = w.startRequest(w.machines[i], "free", local, Request{})
	}
	return r
}

// disturbRequest often kills the daemon that runs a request, or any daemon. A request stores each of its steps, so the kill follows
// one of the next writes. A slow request continues beside the next steps.
func (w *requestWorld) disturbRequest(r *syncRequest) {
	kills := w.IntN(2) == 0
	victim := pickOne(w.Rand, []*machine{r.asker, pickOne(w.Rand, w.machines)})
	resume := w.haltInUpdate(r.asker, r.done)
	if resume == nil {
		return
	}
	if kills {
		victim.Kill()
		w.noteFault(victim, "kills in "+r.kind)
	}
	resume()
	w.startMachine(victim)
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
		w.checkStaysInArea(r)
		w.record(r.asker, "has answered the %s of step %d with %v %v, %v", r.kind, r.step, r.result.First, r.result.Problems, r.err)
	}
	w.running = nil
	w.awaitRest(func() string { return "" })
}
