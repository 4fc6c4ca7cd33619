package synclab

import (
	"maps"
	"os"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// This file has what happens to the daemons of RunFaults, to their clocks, and to their membership.

// startMachine starts a daemon. Its clock is right until it is ready.
func (w *World) startMachine(m *machine) {
	if m.IsOn() {
		return
	}
	m.SetRoom(m.HomeDisk, WholeDisk)
	m.TurnOn()
	if m.clockError != 0 {
		m.setClock(m.clockError)
	}
	w.record(m, "is on")
}

func (w *World) startAll() {
	for _, m := range w.machines {
		w.startMachine(m)
	}
}

// killDaemon kills a daemon, if possible in the middle of an update.
func (w *World) killDaemon(m *machine) {
	if !m.IsOn() {
		return
	}
	kind := "kills"
	if resume := w.haltInUpdate(m, nil); resume != nil {
		defer resume()
		kind = "kills in an update"
	}
	m.Kill()
	m.onAt = w.step + w.IntN(10)
	w.noteFault(m, kind)
}

func (w *World) leaveOff(m *machine) {
	m.TurnOff()
	m.onAt = w.step + w.IntN(2*w.FaultSteps)
	w.noteFault(m, "absences", m.onAt)
}

const oneDay = 24 * time.Hour

func (m *machine) setClock(wrongBy time.Duration) {
	m.clockError = wrongBy
	m.SetClock(wrongBy)
}

// moveClock sets a clock wrong. Simulated daemons share one clock, so there it shows only in the times that people give their files.
func (w *World) moveClock(m *machine) {
	m.setClock(pickOne(w.Rand, []time.Duration{0, 0, 5 * time.Minute, -3 * time.Hour, 2 * oneDay, -400 * oneDay, 400 * oneDay}))
	kind := "clock jumps"
	if _, sharesClock := m.Device.(Simulated); sharesClock {
		kind = "wrong times of files"
	}
	w.noteFault(m, kind, m.clockError)
}

// forgetDeletions starts a daemon a hundred days later. At its start, it forgets the deletions that are older than 90 days.
func (w *World) forgetDeletions(m *machine) {
	m.TurnOff()
	m.SetRoom(m.HomeDisk, WholeDisk)
	m.clockError = m.TurnOnLater(100 * oneDay)
	w.noteFault(m, "forgotten deletions")
}

// leaveFolder stops syncing on a machine, whose person goes on working, and later joins again: with the journal in the
// folder, or without it.
func (w *World) leaveFolder(m *machine) {
	if m.outdated || slices.ContainsFunc(w.machines, func(m *machine) bool { return m.left }) {
		return // an outdated machine would take the devices with it that it has invited since the backup, which may be all
	}
	w.beginFault(m, func() func() {
		w.startMachine(m)
		w.answerQuestion(m)
		m.Leave()
		m.left = true
		withJournal := w.IntN(2) == 0
		w.noteFault(m, "departures", withJournal)
		return func() {
			if !withJournal {
				must(w.t, os.RemoveAll(m.path(disk.OldDir+"/.sync")))
				m.forgot = true
				w.noteBroughtBack(m)
			}
			w.joinAgain(m)
		}
	})
}

// noteBroughtBack records that a machine brings its files to the folder, also those that others have deleted.
func (w *World) noteBroughtBack(m *machine) {
	for _, n := range listTexts(m.Folder) {
		w.moved[n] = true
		delete(w.dead, n)
	}
}

// joinAgain lets a machine join by a code of another one. A join deletes nothing, so its person's deletions may come back.
func (w *World) joinAgain(m *machine) {
	for _, inviter := range w.machines {
		if inviter == m || inviter.left {
			continue
		}
		w.endFault(inviter)
		w.startMachine(inviter)
		if inviter.readQuestion() == "sync.removed" {
			continue
		}
		w.startMachine(m)
		m.setClock(inviter.clockError) // a code lasts for an hour
		m.Join(inviter.Device)
		m.left = false
		m.joins = true
		maps.DeleteFunc(w.deleted, func(_ text, by *machine) bool { return by == m })
		w.forgetChmods(m)
		w.record(m, "joins by a code of %s", inviter.Name)
		return
	}
	w.t.Fatalf("step %d: no device is left that could invite %s", w.step, m.Name)
}

// readQuestion returns the key of the problem with which a device asks, or says that it was removed. Otherwise it returns "".
func (m *machine) readQuestion() string {
	s := m.ReadStatus()
	switch key := s.ProblemKey; {
	case key == "sync.removed" || key == "sync.inviter_removed":
		return "sync.removed"
	case s.State == share.FollowAsking:
		return key
	}
	return ""
}

// answerQuestion accepts if a device asks about what its person has done on purpose. After a restored backup, the person wants the
// newer files. A device joins again if the news of its departure have overtaken its new code.
func (w *World) answerQuestion(m *machine) {
	if !m.IsOn() || (m.repair != nil && !m.tight) {
		return
	}
	switch question := m.readQuestion(); {
	case question == "":
	case question == "sync.removed":
		w.joinAgain(m)
	case question == "sync.restored", len(listTexts(m.path(archive))) < w.Archived: // a kill may have cut off the last answer
		w.answer(m, "restore")
	default:
		w.answer(m, "accept")
	}
}

// answer answers the question of a device. It may have ended by itself, because a disk is back.
func (w *World) answer(m *machine, answer string) {
	w.record(m, "answers %s to %q", answer, m.ReadStatus().Problem)
	if answer == "restore" {
		maps.DeleteFunc(w.deleted, func(_ text, by *machine) bool { return by == m })
		for local, it := range m.look() { // a clock that is behind gives an edit an old time, and the answer replaces older files
			if info, err := os.Lstat(m.path(local)); err == nil && w.agreed[it.text] == 0 && time.Unix(it.changed.Unix()).Sub(info.ModTime()) > time.Minute {
				w.alive[it.text] = false
			}
		}
	}
	m.accepted = m.accepted || answer == "accept"
	if m.Answer(answer) {
		w.count["answers "+answer]++
	}
}
