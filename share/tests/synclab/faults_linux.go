package synclab

import (
	"fmt"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// RunFaults lets people work in a folder on several devices, while daemons are killed, disks fill up or go away,
// clocks jump, backups are restored, and devices leave and join. After each step:
//
//  1. a device that says "up to date" holds nothing back,
//  2. no ignored file has left its device, and
//  3. no copy is more open than its original, or than it was before.
//
// After each quiet phase:
//
//  4. each content that nobody has replaced or deleted is in the folder, and what a device had in the last quiet phase is still
//     in its folder or its old versions,
//  5. all folders are equal, rights that people have taken away are gone everywhere, and a restart changes nothing,
//  6. what people have deleted is gone, and nothing has come back that was gone in an earlier quiet phase,
//  7. an emptied folder has asked, and neither it nor a missing disk has deleted anything elsewhere, and
//  8. an open file, or one that does not fit, has held up no other one.
func (w *World) RunFaults() {
	w.beginFolder()
	for w.step = 1; w.step <= w.Rounds*w.Steps && !w.t.Failed(); w.step++ {
		w.takeStep()
		w.checkStep()
		if w.step%w.Steps == 0 && !w.t.Failed() {
			w.settleAndCheck()
		}
	}
}

// RunFaultsApart is like RunFaults, but also cuts the lines between devices. It needs Simulated ones.
func (w *World) RunFaultsApart() {
	w.extraFaults = slices.Repeat([]func(*machine){w.separateForSomeSteps}, 8)
	w.RunFaults()
}

func (w *World) beginFolder() {
	first := w.machines[0]
	w.makeDir(first, ".", pickOne(w.Rand, dirModes))
	for i := range 3 * w.Archived {
		w.saveFile(first, fmt.Sprintf("%s/%d", []string{archive, "g", "h"}[i%3], i), w.pickSize(), func() {})
	}
	w.beginProject(first)
	w.joinAll()
	w.awaitSameFolder()
	w.makeBackups()
	clear(w.precious)
	for i := 1; i < w.Archived+2; i += 3 { // the backups are outdated from the start
		w.saveFile(first, fmt.Sprint("g/", i), w.pickSize(), func() {})
	}
	for _, m := range w.machines { // and ignore files have a conflict
		w.hideSecret(m, w.nameProject())
	}
	w.awaitSameFolder()
	w.checkQuietPhase()
}

func (w *World) takeStep() {
	for _, m := range w.machines {
		if m.repair != nil && w.step >= m.repairAt {
			w.endFault(m)
		}
		if !m.IsOn() && w.step >= m.onAt {
			w.startMachine(m)
		}
		w.closeDueFiles(m)
	}
	switch m, k := pickOne(w.Rand, w.machines), w.IntN(100); {
	case w.step%w.FaultEvery == 0:
		w.causeFault(m)
	case k < 2:
		w.Pause(600 * time.Millisecond) // daemons wait for half a second without changes
	case k < 4:
		w.answerQuestion(m)
	case m.gone:
	case k < 30 && w.HaltsAnywhere:
		if resume := w.haltInUpdate(m, nil); resume != nil {
			w.count["actions in an update"]++
			defer resume()
		}
		w.actAsPerson(m)
	default:
		w.actAsPerson(m)
		w.think()
	}
}

// causeFault causes the next fault. Each kind has its turn, so that a short run has all of them.
func (w *World) causeFault(m *machine) {
	if len(w.faults) == 0 {
		w.faults = []func(*machine){w.killDaemon, w.killDaemon, w.killDaemon, w.killDaemon, w.leaveOff, w.moveClock, w.forgetDeletions,
			w.leaveFolder, w.fillDisks, w.saveTooLargeFile, w.removeDisk, w.emptyFolder, w.restoreBackup}
		w.faults = append(w.faults, w.extraFaults...)
		w.Shuffle(len(w.faults), func(i, j int) { w.faults[i], w.faults[j] = w.faults[j], w.faults[i] })
	}
	w.faults[0](m)
	w.faults = w.faults[1:]
}

func (w *World) noteFault(m *machine, kind string, details ...any) {
	w.count[kind]++
	w.record(m, "FAULT %s %v", kind, details)
}

// beginFault ends the present fault of a machine, and begins one that lasts for some steps.
func (w *World) beginFault(m *machine, fault func() (repair func())) {
	w.endFault(m)
	m.repair, m.repairAt = fault(), w.step+w.IntN(w.FaultSteps)
}

func (w *World) endFault(m *machine) {
	if repair := m.repair; repair != nil {
		m.repair = nil
		repair()
		m.full = false
		m.tight = false
		m.gone = false
		w.record(m, "is repaired")
	}
}

// settleAndCheck ends all faults, waits until the devices agree, and checks the rules. Open files and files that do not
// fit end last, because only in a folder that is otherwise at rest can they be told from other causes of waiting.
func (w *World) settleAndCheck() {
	for _, m := range w.machines {
		if !m.tight {
			w.endFault(m)
		}
		w.startMachine(m)
	}
	for _, m := range w.machines {
		w.checkSmallFileFits(m)
		w.endFault(m)
	}
	w.awaitAnswering(w.describeWork)
	w.awaitAnswering(w.describeMissingOpenFile)
	for _, m := range w.machines {
		w.closeFiles(m)
	}
	w.awaitAnswering(w.describeDifference)
	w.checkCalm(func() {
		m := pickOne(w.Rand, w.machines)
		m.TurnOff()
		w.startMachine(m)
		w.awaitSameFolder()
		w.Pause(time.Second)
	})
	w.checkQuietPhase()
	if !w.t.Failed() && w.step < w.Rounds*w.Steps {
		w.makeBackups()
	}
	w.unlucky = nil
	w.emptied = false
}

// awaitAnswering waits until there is no complaint. Meanwhile people answer questions, and the checks of each step go on.
func (w *World) awaitAnswering(complaint func() string) {
	w.t.Helper()
	w.await(func() string {
		for _, m := range w.machines {
			w.answerQuestion(m)
		}
		found := complaint()
		w.checkStep()
		if w.t.Failed() {
			w.t.FailNow()
		}
		return found
	})
}

// describeWork names a device that has something to do, or returns "".
func (w *World) describeWork() string {
	for _, m := range w.machines {
		if s := m.ReadStatus(); s.State != share.FollowCurrent && s.State != share.FollowWaiting {
			return m.Name + " is not at rest while files are open"
		}
	}
	return ""
}
