package synclab

import "slices"

// This file has devices that are on, but can't reach each other.

func (w *World) listOthers(m *machine) []*machine {
	return slices.DeleteFunc(slices.Clone(w.machines), func(other *machine) bool { return other == m })
}

func (w *World) pickOther(m *machine) *machine { return pickOne(w.Rand, w.listOthers(m)) }

// separate cuts the line between two machines. A third one still reaches both.
func (w *World) separate(m, other *machine) {
	w.apart[[2]*machine{m, other}] = true
	m.simulated().SetApart(other.Device, true)
	w.noteFault(m, "separations", other.Name)
}

func (w *World) areApart(m, other *machine) bool {
	return w.apart[[2]*machine{m, other}] || w.apart[[2]*machine{other, m}]
}

// noteReplaced records that a person replaces or deletes a text, if no other machine can learn of that now.
func (w *World) noteReplaced(m *machine, n text) {
	isReached := func(other *machine) bool { return !w.areApart(m, other) }
	if !slices.ContainsFunc(w.listOthers(m), isReached) {
		m.unreported = append(m.unreported, n)
	}
}

// isReplacedUnheard reports whether a text was replaced or deleted on another machine, and m has yet to learn of that.
func (w *World) isReplacedUnheard(m *machine, n text) bool {
	return slices.ContainsFunc(w.listOthers(m), func(other *machine) bool { return slices.Contains(other.unreported, n) })
}

// reunite ends all separations of a machine.
func (w *World) reunite(m *machine) {
	for _, other := range w.machines {
		if w.areApart(m, other) {
			delete(w.apart, [2]*machine{m, other})
			delete(w.apart, [2]*machine{other, m})
			m.unreported = nil
			other.unreported = nil
			m.simulated().SetApart(other.Device, false)
			w.record(m, "reaches %s again", other.Name)
		}
	}
}

// separateForSomeSteps is a fault of RunFaultsApart.
func (w *World) separateForSomeSteps(m *machine) {
	w.beginFault(m, func() func() {
		w.separate(m, w.pickOther(m))
		return func() { w.reunite(m) }
	})
}
