package synclab

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// RunMishaps lets one thing after the other go wrong in a folder at rest, so that people know exactly what to expect. It needs
// Simulated devices, and checks that:
//
//  1. an undo brings back the folder from before the mistake, and counts its files, even if it has to wait for weeks,
//  2. verify finds and repairs a rotten file, and a rotten copy does not count for another device that frees its own,
//  3. if damage spreads, the whole version stays in a folder or is listed as kept,
//  4. files can be freed on a disk that has no byte left, even if the data directory is on it, and
//  5. devices that can't reach each other say so, and keep the edits of both.
func (w *World) RunMishaps() {
	r := w.withRequests()
	w.beginAlbum(w.machines[0], photos)
	w.joinAll()
	w.awaitSameFolder()
	mishaps := []func(*machine, string){
		r.undoMistake, r.undoMistake, r.undoAfterWeekend, r.undoOnFullDisk,
		r.rotPhoto, r.rotPhoto, r.cutPhoto, r.freeOnFullDisk, r.editApart,
	}
	for w.step = 1; w.step <= w.Steps && !w.t.Failed(); w.step++ {
		w.Pause(stepPause)
		pickOne(w.Rand, mishaps)(pickOne(w.Rand, w.machines), pickOne(w.Rand, photos))
		r.settleRequests()
		r.checkTextsAreInFolders()
		w.awaitSameFolder()
	}
}

// stepPause is so long that people take the changes before and after it for two steps.
const stepPause = 90 * time.Second

// undoMistake overwrites, deletes or renames photos, and undoes that on any machine.
func (w *requestWorld) undoMistake(m *machine, local string) {
	before := w.noteMoment(m)
	switch w.IntN(4) {
	case 0:
		w.deleteEntry(m, local)
	case 1:
		w.moveEntry(m, local, fmt.Sprint(photosDir, "/", w.step))
	case 2:
		w.overwriteAll(m)
	default:
		for range 1 + w.IntN(7) {
			w.savePhoto(m, local)
			w.Pause(time.Second)
		}
	}
	w.awaitRest(w.describeDifference)
	w.checkUndoRestores(pickOne(w.Rand, w.machines), ".", before)
}

// checkUndoRestores undoes the last step of a path. When the command ends, the machine must have the folder of an earlier moment.
func (w *requestWorld) checkUndoRestores(m *machine, scope string, q quietMoment) {
	var back int64
	for _, local := range listDifferent(q.sums, m.readFolder()) {
		if _, isFile := q.files[local]; isFile {
			back++
		}
	}
	w.expectTextsOf(q)
	result := w.mustRequest(m, "undo", scope, Request{Attached: true})
	differ := listDifferent(q.sums, m.readFolder())
	differ = slices.DeleteFunc(differ, func(local string) bool { return q.sums[local] == noFile && readText(m.path(local)) == 0 })
	if result.Files != back || result.Waiting > 0 || len(differ) > 0 {
		w.t.Fatalf("step %d: the undo on %s should bring back %d files; it answers %+v, and these paths differ: %q", w.step, m.Name, back, result, differ)
	}
	w.awaitFolder(q)
}

// undoAfterWeekend overwrites a photo from before the weekend several times, while the other disks are tight, and undoes that.
func (w *requestWorld) undoAfterWeekend(m *machine, local string) {
	w.savePhoto(m, local)
	w.awaitRest(w.describeDifference)
	w.passDays(2 * oneDay)
	w.startAll()
	w.awaitSameFolder()
	before := w.noteMoment(m)
	others := w.listOthers(m)
	room := w.photoSize*5/4 + w.IntN(2*w.photoSize)
	for _, other := range others {
		other.SetRoom(other.Disk, int64(room))
	}
	for range 2 + w.IntN(3) {
		w.savePhoto(m, local)
		w.Pause(time.Second)
	}
	for _, other := range others {
		other.SetRoom(other.Disk, WholeDisk)
	}
	w.awaitRest(w.describeDifference)
	w.checkUndoRestores(m, local, before)
}

// undoOnFullDisk undoes a mistake on a machine that has no room for the earlier photo. The other machines have it only as an old
// version, and have freed the file. The undo must still be completed after old versions have expired.
func (w *requestWorld) undoOnFullDisk(m *machine, local string) {
	before := w.noteMoment(m)
	w.savePhoto(m, local)
	w.awaitRest(w.describeDifference)
	for _, other := range w.listOthers(m) {
		w.mustRequest(other, "free", local, Request{})
	}
	m.SetRoom(m.Disk, int64(w.photoSize/2))
	w.expectTextsOf(before)
	w.mustRequest(m, "undo", local, Request{})
	w.Pause(time.Second)
	w.passDays(w.KeepOld + oneDay)
	w.startAll()
	w.Pause(5 * time.Second)
	m.SetRoom(m.Disk, WholeDisk)
	w.fetchEverywhere(before)
}

// expectTextsOf records that an undo asks for the texts of a moment.
func (w *requestWorld) expectTextsOf(q quietMoment) {
	clear(w.alive)
	for local := range q.files {
		n := w.saved[q.sums[local]]
		w.alive[n] = true
		w.askedFor[n] = true
		w.lives[n].damaged = false
	}
}

// rotPhoto lets a photo rot. Its person then verifies the folder or moves the photo, or another person frees it.
func (w *requestWorld) rotPhoto(m *machine, local string) {
	before := w.noteMoment(m)
	n := readText(m.path(local))
	if !w.rotFile(m, local) {
		w.checkDamageIsHarmless(n, local, before)
		return
	}
	switch w.IntN(3) {
	case 0:
		w.checkVerifyRepairs(m)
		w.awaitFolder(before)
	case 1:
		w.startRequest(w.pickOther(m), "free", local, Request{}).awaitResult() // CheckRemoval judges it
		w.settleRequests()
		m.simulated().Verify() // the request may have led to the repair already
		w.fetchEverywhere(before)
	default:
		moved := fmt.Sprint(photosDir, "/", w.step)
		w.noteDamaged(n)
		w.moveEntry(m, local, moved)
		w.awaitSafety(n)
		w.deleteEntry(m, moved)
		w.savePhoto(m, local)
	}
}

func (w *requestWorld) checkVerifyRepairs(m *machine) {
	w.count["verifications"]++
	if v := m.simulated().Verify(); v.Damaged != 1 || v.Repaired != 1 || v.Err != nil {
		w.t.Fatalf("step %d: verify on %s answers %+v, want one file damaged and repaired", w.step, m.Name, v)
	}
}

// cutPhoto shortens a photo while the daemon is off, as it is during the check of a disk.
func (w *requestWorld) cutPhoto(m *machine, local string) {
	before := w.noteMoment(m)
	n := readText(m.path(local))
	if w.IntN(2) == 0 {
		m.Kill()
	} else {
		m.TurnOff()
	}
	w.cutFile(m, local)
	w.Pause(time.Second)
	w.checkDamageIsHarmless(n, local, before)
}

// checkDamageIsHarmless checks that the whole text of a damaged photo is safe. If the damage has spread, people then undo it. Or they
// notice it only after the old versions have expired, and save a new photo.
func (w *requestWorld) checkDamageIsHarmless(n text, local string, before quietMoment) {
	w.noteDamaged(n)
	w.awaitSafety(n)
	m := pickOne(w.Rand, w.machines)
	switch {
	case maps.Equal(m.readFolder(), before.sums):
		w.alive[n] = true
		w.lives[n].damaged = false
	case w.IntN(3) == 0:
		w.passDays(w.KeepOld + oneDay)
		w.awaitSafety(n)
		w.savePhoto(m, local)
	default:
		w.checkUndoRestores(m, local, before)
	}
}

// awaitSafety waits until the devices agree about a damaged text, and checks that the whole one can't expire.
func (w *requestWorld) awaitSafety(n text) {
	w.startAll()
	w.Pause(5 * time.Second)
	w.await(func() string {
		for _, m := range w.machines {
			if m.readQuestion() != "" {
				w.answer(m, "restore")
			}
		}
		return w.describeDifference()
	})
	if unsafe := w.describeUnsafe(n, func(m *machine) []string { return m.ReadStatus().KeptPaths }); unsafe != "" {
		w.t.Fatalf("step %d: %s", w.step, unsafe)
	}
}

// freeOnFullDisk frees one photo or all of them on a laptop whose only disk is full.
func (w *requestWorld) freeOnFullDisk(m *machine, local string) {
	before := w.noteMoment(m)
	local = pickOne(w.Rand, []string{local, photosDir})
	want := int64(len(listTexts(m.path(local))))
	m.simulated().SetRoomOfOnlyDisk(0)
	w.noteFault(m, "full laptops")
	r := w.startRequest(m, "free", local, Request{})
	if result, ok := r.awaitResult(); !ok || result.Freed != want || len(listTexts(m.path(local))) > 0 {
		w.t.Fatalf("step %d: %s should free %d files on its full disk, and answers %+v, %v", w.step, m.Name, want, result, r.err)
	}
	if w.IntN(2) == 0 { // the freed files must not look like deletions afterwards
		m.Kill()
		w.startMachine(m)
	}
	m.simulated().SetRoomOfOnlyDisk(WholeDisk)
	w.fetchEverywhere(before)
}

// editApart lets two people who can't reach each other save the same photo.
func (w *requestWorld) editApart(m *machine, local string) {
	for _, other := range w.listOthers(m) {
		w.separate(m, other)
	}
	w.savePhoto(m, local)
	w.savePhoto(w.pickOther(m), local)
	w.await(func() string {
		if slices.ContainsFunc(m.ReadStatus().Devices, func(d share.SyncedDevice) bool { return d.Online || d.Current }) {
			return m.Name + " reaches no device, and calls one online"
		}
		return ""
	})
	w.think()
	w.reunite(m)
	w.awaitRest(w.describeDifference)
	w.checkTextsAreInFolders()
	for _, entry := range m.listEntries() {
		if stripCopyMarks(entry) != entry {
			w.deleteEntry(m, entry)
		}
	}
}
