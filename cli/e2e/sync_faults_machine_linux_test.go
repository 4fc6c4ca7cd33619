package e2e

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/cli/e2e/lab"
	"github.com/p2pshare/p2pshare/node/testset"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/sys/unix"
)

// This file has what happens to the daemons of TestSyncSurvivesFaults, to their clocks, and to their membership.

// startMachine starts a daemon. Its clock is right until it is ready.
func (w *syncWorld) startMachine(m *machine) {
	if m.daemon != nil {
		return
	}
	resizeDisk(w.t, m.homeDisk, wholeDisk)
	if m.turnOn(); m.clockError != 0 {
		m.setClock(m.clockError)
	}
	w.record(m, "is on")
}

// haltDaemon stops the daemon wherever it is, so that a person knows exactly which content a change destroys. The function
// resume may be called more than once.
func (m *machine) haltDaemon() (resume func()) {
	if m.daemon == nil {
		return func() {}
	}
	p := m.daemon.Cmd.Process
	lab.NoError(m.t, p.Signal(syscall.SIGSTOP))
	for unix.Waitid(unix.P_PID, p.Pid, new(unix.Siginfo), unix.WSTOPPED|unix.WEXITED|unix.WNOWAIT, nil) == unix.EINTR {
	}
	if strings.Contains(m.daemon.ReadProc(m.t, "status"), "(zombie)") {
		m.t.Fatalf("the daemon of %s has ended\n%.5000s", m.name, m.daemon.Stderr)
	}
	return func() { p.Signal(syscall.SIGCONT) }
}

// killDaemon kills a daemon, if possible in the middle of an update.
func (w *syncWorld) killDaemon(m *machine) {
	if m.daemon == nil {
		return
	}
	kind := "kills"
	for began := time.Now(); time.Since(began) < time.Duration(testset.Count(0, 200, 800))*time.Millisecond && kind == "kills" && !m.left; lab.Pause(w.t.Context(), 3*time.Millisecond) {
		if m.readStatus().State == share.FollowUpdating {
			kind = "kills in an update"
		}
	}
	m.turnOff(os.Kill)
	m.onAt = w.step + w.IntN(10)
	w.noteFault(m, kind)
}

func (w *syncWorld) leaveOff(m *machine) {
	m.turnOff(syscall.SIGTERM)
	m.onAt = w.step + w.IntN(testset.Count(0, 60, 400))
	w.noteFault(m, "absences", m.onAt)
}

const oneDay = 24 * time.Hour

func (m *machine) setClock(wrongBy time.Duration) {
	if m.clockError = wrongBy; m.daemon != nil {
		defer m.haltDaemon()()
		m.daemon.SetClock(m.t, wrongBy)
	}
}

func (w *syncWorld) moveClock(m *machine) {
	if lab.CanSetClock {
		m.setClock(pickOne(w.Rand, []time.Duration{0, 0, 5 * time.Minute, -3 * time.Hour, 2 * oneDay, -400 * oneDay, 400 * oneDay}))
		w.noteFault(m, "clock jumps", m.clockError)
	}
}

// forgetDeletions starts a daemon a hundred days later. At its start, it forgets the deletions that are older than 90 days.
func (w *syncWorld) forgetDeletions(m *machine) {
	if !lab.CanSetClock {
		return
	}
	m.turnOff(syscall.SIGTERM)
	resizeDisk(w.t, m.homeDisk, wholeDisk)
	m.daemon = m.Start(w.t, "daemon")
	m.daemon.AwaitRuntime(w.t)
	m.setClock(100 * oneDay)
	m.daemon.AwaitReady(w.t)
	w.noteFault(m, "forgotten deletions")
}

// leaveFolder stops syncing on a machine, whose person goes on working, and later joins again: with the journal in the
// folder, or without it.
func (w *syncWorld) leaveFolder(m *machine) {
	if m.isEarlier() { // it loses the edits that it had not sent
		m = w.machines[0]
	}
	if m.outdated || slices.ContainsFunc(w.machines, func(m *machine) bool { return m.left }) {
		return // an outdated machine would take the devices with it that it has invited since the backup, which may be all
	}
	w.beginFault(m, func() func() {
		w.startMachine(m)
		w.answerQuestion(m)
		w.mustCall(m, "DELETE", lab.Event{"dir": m.folder})
		m.left = true
		withJournal := w.IntN(2) == 0
		w.noteFault(m, "departures", withJournal)
		return func() {
			if !withJournal {
				lab.NoError(w.t, os.RemoveAll(m.path(lab.OldVersions+"/.sync")))
				w.noteBroughtBack(m)
			}
			w.joinAgain(m)
		}
	})
}

// noteBroughtBack records that a machine brings its files to the folder, also those that others have deleted.
func (w *syncWorld) noteBroughtBack(m *machine) {
	for _, n := range listTexts(m.folder) {
		w.moved[n] = true
		delete(w.dead, n)
	}
}

// joinAgain lets a machine join by a code of another one. A join deletes nothing, so its person's deletions may come back.
func (w *syncWorld) joinAgain(m *machine) {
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
		code := w.mustCall(inviter, "POST", lab.Event{"dir": inviter.folder, "detached": true}).Text("code")
		w.mustCall(m, "POST", lab.Event{"dir": m.folder, "code": code, "peers": []string{inviter.daemon.Addr(w.t)}, "detached": true})
		m.left, m.joins = false, true
		maps.DeleteFunc(w.deleted, func(_ text, by *machine) bool { return by == m })
		w.forgetChmods(m)
		w.record(m, "joins by a code of %s", inviter.name)
		return
	}
	w.t.Fatalf("step %d: no device is left that could invite %s", w.step, m.name)
}

// mustCall sends a request that must succeed, and returns its last event.
func (w *syncWorld) mustCall(m *machine, method string, request lab.Event) (last lab.Event) {
	answer := bytes.TrimSpace(m.callSync(method, request))
	if json.Unmarshal(answer[bytes.LastIndexByte(answer, '\n')+1:], &last) != nil || last.Text("dir") != m.folder {
		w.t.Fatalf("step %d: %s answers %s %v with %s", w.step, m.name, method, request, answer)
	}
	return last
}

// readQuestion returns the key of the problem with which a device asks, or says that it was removed. Otherwise it returns "".
func (m *machine) readQuestion() string {
	var s lab.Event
	lab.NoError(m.t, json.Unmarshal(m.callSync("GET", nil), &s))
	switch key := s.Text("problem_key"); {
	case key == "sync.removed" || key == "sync.inviter_removed":
		return "sync.removed"
	case s.Text("state") == string(share.FollowAsking):
		return key
	}
	return ""
}

// answerQuestion accepts if a device asks about what its person has done on purpose. After a restored backup, the person wants the
// newer files. A device joins again if the news of its departure have overtaken its new code.
func (w *syncWorld) answerQuestion(m *machine) {
	if m.daemon == nil || m.repair != nil && !m.tight {
		return
	}
	switch question := m.readQuestion(); {
	case question == "":
	case question == "sync.removed":
		w.joinAgain(m)
	case question == "sync.restored", len(listTexts(m.path(archive))) < archived: // a kill may have cut off the last answer
		w.answer(m, "restore")
	default:
		w.answer(m, "accept")
	}
}

// answer answers the question of a device. It may have ended by itself, because a disk is back.
func (w *syncWorld) answer(m *machine, answer string) {
	w.record(m, "answers %s to %q", answer, m.readStatus().Problem)
	if answer == "restore" {
		maps.DeleteFunc(w.deleted, func(_ text, by *machine) bool { return by == m })
		for local, it := range m.look() { // a clock that is behind gives an edit an old time, and the answer replaces older files
			if info, err := os.Lstat(m.path(local)); err == nil && w.agreed[it.text] == 0 && time.Unix(it.changed.Unix()).Sub(info.ModTime()) > time.Minute {
				w.alive[it.text] = false
			}
		}
	}
	if !strings.Contains(string(m.callSync("POST", lab.Event{"dir": m.folder, "answer": answer})), "sync.no_question") {
		w.count["answers "+answer]++
	}
}
