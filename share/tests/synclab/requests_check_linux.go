package synclab

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// This file has the checks of RunRequests.

// awaitRest waits until the devices are at rest, their records agree with their disks, and there is no complaint.
func (w *requestWorld) awaitRest(complaint func() string) {
	w.t.Helper()
	w.await(func() string {
		var unscanned string
		for _, m := range w.machines {
			w.acceptQuestion(m)
			_, files, size := m.summarize()
			if s := m.ReadStatus(); s.Files != files || s.Size != size { // an earlier version is "up to date" until it scans
				unscanned = m.Name + " has other files than it reports"
			}
		}
		return cmp.Or(unscanned, w.describeUnrest(), complaint(), w.describeUnrest())
	})
}

// findTextsOnDisks returns the texts that are whole in a folder or among its old versions, all at the same moment.
func (w *requestWorld) findTextsOnDisks() map[text]bool {
	for _, m := range w.machines {
		defer m.Halt()()
	}
	found := map[text]bool{}
	for _, m := range w.machines {
		filepath.WalkDir(m.Folder, func(path string, e fs.DirEntry, err error) error {
			if err == nil && isNamedLikeText(e) {
				found[w.saved[hashFile(path)]] = true
			}
			return nil
		})
	}
	return found
}

func (w *requestWorld) checkTextsAreOnDisks() {
	found := w.findTextsOnDisks()
	for n := range w.alive {
		if !found[n] {
			w.complain(n, "is on no disk, although no person has replaced or deleted it")
			w.t.FailNow()
		}
	}
}

func (w *requestWorld) checkTextsAreInFolders() {
	w.t.Helper()
	w.checkTextsAreOnDisks()
	w.awaitRest(func() string {
		missing := maps.Clone(w.alive)
		for _, m := range w.machines {
			for _, sum := range m.readFolder() {
				delete(missing, w.saved[sum])
			}
		}
		for n := range missing {
			if !w.isDraft[n] {
				return fmt.Sprintf("text %d is in no folder%s", n, w.findInHistory(fmt.Sprintf("s %d ", n)))
			}
		}
		return ""
	})
}

// checkStaysInArea checks that an undo has changed only files in the top directory of its path. No file moves between those.
func (w *requestWorld) checkStaysInArea(r *syncRequest) {
	area, _, _ := strings.Cut(r.scope, "/")
	if r.kind != "undo" || area == "." {
		return
	}
	for _, c := range r.result.First {
		if !isWithin(string(c.Path), area) {
			w.t.Errorf("step %d: the undo of %s on %s has changed %s", r.step, r.scope, r.asker.Name, c.Path)
		}
	}
}

// checkOneOtherDeviceSuffices makes nas the only device that can verify a file, and the only source of an undo.
func (w *requestWorld) checkOneOtherDeviceSuffices() {
	const local = photosDir + "/a.txt"
	ann, bob, nas := w.machines[0], w.machines[1], w.machines[2]
	before := w.noteMoment(ann)
	w.pauseFolder(bob)
	if r := w.mustRequest(ann, "free", draftsDir, Request{}); r.Freed != int64(min(len(pathsInArea), w.Archived)) || !slices.Equal(r.Holders, []string{nas.Name}) {
		w.t.Fatalf("the result of freeing is %+v, want all drafts verified on nas", r)
	}
	must(w.t, os.Chmod(ann.path(local), 0o600)) // it may be read-only
	ann.write(local, "a mistake")
	w.awaitText(nas, local, "a mistake")
	w.mustRequest(ann, "undo", local, Request{Time: before.at})
	w.awaitText(ann, local, before.files[local])
	w.settleRequests()
	w.fetchEverywhere(before)
}

// checkFreesAtOnce lets the devices free all files at once, when each of them could verify all files for the others.
func (w *requestWorld) checkFreesAtOnce() {
	before := w.noteMoment(w.machines[0])
	for range w.FreesAtOnce {
		w.freeAtOnce(".")
		w.settleRequests()
		w.checkTextsAreOnDisks()
		w.fetchEverywhere(before)
	}
}

// deleteOldVersions keeps the old versions of many rounds from reaching the limit for one day.
func (w *requestWorld) deleteOldVersions() {
	for _, m := range w.machines {
		days, err := filepath.Glob(m.path(disk.OldDir + "/[0-9]*/*"))
		must(w.t, err)
		for _, dir := range days {
			must(w.t, os.RemoveAll(dir))
		}
	}
}

// quietMoment is the whole folder at a time when all devices were at rest.
type quietMoment struct {
	at    time.Time
	sums  sums
	files map[string]string
}

// noteMoment reads the folder of a machine that has all files. From now on, exactly its texts must survive.
func (w *requestWorld) noteMoment(m *machine) quietMoment {
	q := quietMoment{time.Now(), m.readFolder(), map[string]string{}}
	clear(w.alive)
	for local, sum := range q.sums {
		if data, err := os.ReadFile(m.path(local)); err == nil {
			q.files[local] = string(data)
			w.alive[w.saved[sum]] = true
			if w.saved[sum] == 0 {
				w.t.Fatalf("step %d: %s has a damaged text in %s", w.step, m.Name, local)
			}
		}
	}
	return q
}

// noteLastingMoment is like noteMoment. A pause then makes each device store that it was in sync at that moment, which a kill would
// otherwise leave in doubt.
func (w *requestWorld) noteLastingMoment(m *machine) quietMoment {
	q := w.noteMoment(m)
	for _, paused := range []bool{true, false} {
		for _, asker := range w.machines {
			asker.SetPause(paused)
		}
	}
	w.settleRequests()
	return q
}

// checkGoingBack goes back to an earlier moment, and then undoes that, while devices have only parts of the folder.
func (w *requestWorld) checkGoingBack(earlier quietMoment) {
	m := pickOne(w.Rand, w.machines)
	w.mustRequest(m, "fetch", ".", Request{})
	w.checkTextsAreInFolders()
	w.supplyDestroyedTexts(m, earlier)
	latest := w.noteLastingMoment(m)
	w.startRequest(m, "free", w.pickEntry(m, photosDir), Request{})
	w.settleRequests()
	for _, q := range []quietMoment{earlier, latest} {
		m = pickOne(w.Rand, w.machines)
		r := w.startRequest(m, "undo", ".", Request{Time: q.at})
		w.disturbRequest(r)
		if _, ok := r.awaitResult(); !ok && !strings.Contains(r.err.Error(), "the history has no change") { // nobody may have changed a file yet
			w.mustRequest(m, "undo", ".", Request{Time: q.at})
		}
		w.settleRequests()
		w.checkTextsAreOnDisks()
		w.awaitRest(func() string { return w.compareParts(q) })
	}
	w.fetchEverywhere(latest)
	clear(w.deleted)
}

// supplyDestroyedTexts adds the texts of a moment to a machine's old versions if people have destroyed their only copies. No undo
// could bring these back.
func (w *requestWorld) supplyDestroyedTexts(m *machine, q quietMoment) {
	found := w.findTextsOnDisks()
	for local, data := range q.files {
		if n := w.saved[q.sums[local]]; !found[n] && w.deleted[n] != nil {
			m.write(fmt.Sprintf("%s/%s/text-%d", disk.OldDir, q.at.Format(time.DateOnly), n), data)
			w.record(m, "supplies %d as an old version", n)
			w.count["only copies destroyed"]++
		}
	}
}

// compareParts returns "" if each device has a part of the folder of a moment and counts the rest, and each file is on some device.
func (w *requestWorld) compareParts(q quietMoment) string {
	missing := maps.Clone(q.files)
	prefix := fmt.Sprintf("step %d: after going back to %s,", w.step, q.at.Format("15:04:05.000"))
	for _, m := range w.machines {
		for local, sum := range m.readFolder() {
			if want, ok := q.sums[local]; !ok || sum != want {
				return fmt.Sprintf("%s %s has text %d in %s, want %d", prefix, m.Name, w.saved[sum], local, w.saved[want])
			}
			delete(missing, local)
		}
	}
	if len(missing) > 0 {
		return fmt.Sprintf("%s no device has %q", prefix, slices.Sorted(maps.Keys(missing)))
	}
	for _, m := range w.machines {
		if s := m.ReadStatus(); s.Files+s.Elsewhere+s.Nowhere != int64(len(q.files)) {
			return fmt.Sprintf("%s %s counts %d files, want %d", prefix, m.Name, s.Files+s.Elsewhere+s.Nowhere, len(q.files))
		}
	}
	return ""
}

// fetchEverywhere fetches all files on all devices, which must then have the folder of a moment.
func (w *requestWorld) fetchEverywhere(q quietMoment) {
	w.t.Helper()
	for _, m := range w.machines {
		w.mustRequest(m, "fetch", ".", Request{})
	}
	w.awaitFolder(q)
}

// awaitFolder waits until all devices have the folder of a moment.
func (w *requestWorld) awaitFolder(q quietMoment) {
	w.t.Helper()
	w.awaitRest(func() string {
		for _, m := range w.machines {
			if differ := listDifferent(q.sums, m.readFolder()); len(differ) > 0 {
				return fmt.Sprintf("%s differs from the folder of %s in %q", m.Name, q.at.Format("15:04:05.000"), differ)
			}
		}
		return ""
	})
}
