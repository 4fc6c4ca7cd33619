package synclab

import "fmt"

// RunKillInUpdate kills a daemon while the changes of another device arrive. Its person then edits or deletes files that have
// arrived. Each of these changes must count, without a conflict.
func (w *World) RunKillInUpdate() {
	ann, bob := w.machines[0], w.machines[1]
	w.makeDir(ann, ".", 0o755)
	for _, local := range pathsInArea {
		w.saveNote(ann, local, 0)
	}
	w.joinAll()
	w.awaitSameFolder()
	for w.step = 1; w.step <= w.Rounds; w.step++ {
		before := ann.readFolder()
		for range 1 + w.IntN(3) {
			w.changeAnyFile(ann)
		}
		want := ann.readFolder()
		w.killDaemon(bob)
		for _, local := range listDifferent(before, want) {
			if w.saved[want[local]] == 0 || hashFile(bob.path(local)) != want[local] {
				continue
			}
			w.count["changes of arrived files"]++
			if w.IntN(3) == 0 {
				w.deleteEntry(bob, local)
				delete(want, local)
			} else {
				w.saveNote(bob, local, 0)
				want[local] = hashFile(bob.path(local))
			}
		}
		w.startMachine(bob)
		w.withRequests().awaitRest(w.describeDifference)
		if differ := listDifferent(want, ann.readFolder()); len(differ) > 0 {
			w.t.Fatalf("step %d: after a kill, these paths are not as people have left them: %q", w.step, differ)
		}
	}
}

// saveNote saves a text that people may replace later. It has at least the given size.
func (w *World) saveNote(m *machine, local string, size int) {
	w.saveFile(m, local, size+len(w.saved), func() {})
	clear(w.precious)
}

// changeAnyFile adds, edits or renames a file, or renames a directory.
func (w *World) changeAnyFile(m *machine) {
	entry := pickOne(w.Rand, m.listEntries())
	unused := fmt.Sprint("new-", w.IntN(1e6))
	switch k := w.IntN(4); {
	case k == 0:
		w.saveNote(m, unused, 0)
	case k == 1 || readText(m.path(entry)) == 0:
		w.moveEntry(m, entry, unused)
	default:
		w.saveNote(m, entry, 0)
	}
}
