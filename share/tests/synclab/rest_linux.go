package synclab

import (
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// joinAll starts the machines. Each joins the folder by a code of the one before it.
func (w *World) joinAll() {
	for i, m := range w.machines {
		m.TurnOn()
		if i > 0 {
			m.Join(w.machines[i-1].Device)
		}
	}
}

// await repeats a check until it has no complaint.
func (w *World) await(check func() string) {
	w.t.Helper()
	for began := time.Now(); ; w.Pause(max(w.PollEvery, time.Since(began)/10)) {
		complaint := check()
		if complaint == "" {
			return
		}
		if time.Since(began) > w.WaitMax {
			w.t.Fatalf("step %d: %s%s", w.step, complaint, w.describeMachines())
		}
	}
}

func (w *World) awaitText(m *machine, local, want string) {
	w.t.Helper()
	w.await(func() string {
		if got, err := os.ReadFile(m.path(local)); string(got) != want {
			return fmt.Sprintf("%s has %.20q (%v) in %s, want %.20q", m.Name, got, err, local, want)
		}
		return ""
	})
}

func (w *World) awaitSameFolder() {
	w.t.Helper()
	w.await(w.describeDifference)
}

func (w *World) describeMachines() (text string) {
	for _, m := range w.machines {
		if m.IsOn() && !m.left {
			log := m.ReadLog()
			text += fmt.Sprintf("\n%s: %s\n%s", m.Name, w.describeState(m), log[max(0, len(log)-1000):])
		}
	}
	return text
}

func (w *World) describeState(m *machine) string {
	if w.follows {
		return fmt.Sprintf("%+v", m.simulated().ReadFollowed())
	}
	s := m.ReadStatus()
	return fmt.Sprintf("%s %s %+v", s.State, s.Problem, s.Problems)
}

// describeUnrest returns why the machines do not yet agree that nothing is left to do, or "".
func (w *World) describeUnrest() string {
	for _, m := range w.machines {
		s := m.ReadStatus()
		current := slices.DeleteFunc(s.Devices, func(d share.SyncedDevice) bool { return !d.Current })
		if s.State != share.FollowCurrent || len(current) < len(w.machines)-1 {
			return m.Name + " is not at rest"
		}
	}
	return ""
}

// describeDifference returns why the machines are not at rest with the same folder, or "".
func (w *World) describeDifference() string {
	if unrest := w.describeUnrest(); unrest != "" {
		return unrest
	}
	first := w.machines[0].readFolder()
	for _, m := range w.machines[1:] {
		if differ := listDifferent(first, m.readFolder()); len(differ) > 0 {
			return fmt.Sprintf("%s and %s differ in %.1000q", w.machines[0].Name, m.Name, differ)
		}
	}
	return w.describeUnrest()
}

// checkCalm checks that no file in the folders is written, renamed or replaced while during runs.
func (w *World) checkCalm(during func()) {
	look := func() map[string]item {
		files := map[string]item{}
		for _, m := range w.machines {
			for local, it := range m.look() {
				if !it.mode.IsDir() {
					files[m.Name+": "+local] = it
				}
			}
		}
		return files
	}
	before := look()
	during()
	if differ := listDifferent(before, look()); len(differ) > 0 {
		w.t.Fatalf("these files have changed although nobody works: %.1000q%s", differ, w.describeMachines())
	}
}
