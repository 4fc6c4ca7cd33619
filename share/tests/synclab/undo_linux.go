package synclab

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// This file has the undos of RunTightDisks. The devices are seldom at rest there, so only the screen can say what an undo asks for.

// undoLastStep looks at the plan for a path, and carries it out. From then on, each text that the plan has promised must survive
// and must arrive in a folder, unless it was lost before. Another person's change of that very text still counts if it arrives later.
func (w *requestWorld) undoLastStep(m *machine, scope string) {
	plan, ok := w.startRequest(m, "undo", scope, Request{DryRun: true}).awaitResult()
	if !ok || plan.Undone == nil {
		return
	}
	step := Request{Step: plan.Undone.Number, Through: plan.Through}
	promised := w.readPromises(m, plan, step)
	w.retireReplacedTexts(m, plan, promised)
	result, ok := w.startRequest(m, "undo", scope, step).awaitResult()
	if !ok || result.Step == 0 {
		return
	}
	w.Pause(time.Second) // the other devices learn of it
	for _, local := range slices.Sorted(maps.Keys(promised)) {
		n := promised[local]
		w.lives[n].noteName(local)
		w.perhapsAlive[n] = true
		isRefused := slices.ContainsFunc(result.Problems, func(p share.Problem) bool { return p.Path == local })
		if !isRefused && w.isWithinReach(m, n) && !w.isReplacedUnheard(m, n) {
			w.alive[n] = true
			w.askedFor[n] = true
			w.count["texts that an undo asks for"]++
			w.record(m, "expects %d in %s", n, local)
		}
	}
}

// readPromises returns the texts that a plan brings back, by their paths. The plan for a single file shows its size, and no two
// photos have the same one.
func (w *requestWorld) readPromises(m *machine, plan share.SyncResult, step Request) map[string]text {
	promised := map[string]text{}
	step.DryRun = true
	for _, c := range plan.First {
		if c.IsDir || c.Kind == "deleted" {
			continue
		}
		local := string(cmp.Or(c.To, c.Path))
		single, ok := w.startRequest(m, "undo", local, step).awaitResult()
		if !ok || single.Files != 1 { // it has changed meanwhile
			continue
		}
		for n, l := range w.lives {
			if l.size == single.Size {
				promised[local] = n
			}
		}
		if promised[local] == 0 {
			w.t.Fatalf("step %d: %s offers a version of %s with %d bytes, which nobody has saved", w.step, m.Name, local, single.Size)
		}
	}
	return promised
}

// retireReplacedTexts records that the texts of the files in a plan may become old versions. The present file must stay if no
// device has the promised one. While devices are apart, they can't find that out, and another edit may come first.
func (w *requestWorld) retireReplacedTexts(m *machine, plan share.SyncResult, promised map[string]text) {
	stays := map[text]bool{}
	for local, n := range promised {
		if len(w.findCopies(n)) == 0 && len(w.apart) == 0 && !w.hasRivalEdit(m, local) {
			stays[readText(m.path(local))] = true
			w.count["undos of lost versions"]++
		}
	}
	for _, c := range plan.First {
		for n, l := range w.lives {
			isReplaced := l.names[nameFile(string(c.Path))] || l.names[nameFile(string(c.To))]
			if isReplaced {
				w.noteReplaced(m, n)
			}
			if isReplaced && w.alive[n] && !stays[n] {
				delete(w.alive, n)
				w.perhapsAlive[n] = true
			}
		}
	}
}

// hasRivalEdit reports whether another machine has an edit of a file that this one has not heard of. Devices that were apart take
// some seconds to find each other again.
func (w *World) hasRivalEdit(m *machine, local string) bool {
	return slices.ContainsFunc(w.machines, func(other *machine) bool {
		theirs := readText(other.path(local))
		return w.alive[theirs] && len(w.findCopiesOn(m, theirs)) == 0
	})
}

// isWithinReach reports whether a machine has a text, or can talk to one that has it.
func (w *World) isWithinReach(m *machine, n text) bool {
	return slices.ContainsFunc(w.machines, func(other *machine) bool {
		return !w.areApart(m, other) && len(w.findCopiesOn(other, n)) > 0
	})
}
