package synclab

import (
	"fmt"
	"path"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// RunFirstReading lets devices join while the first one still reads its files. Meanwhile daemons are killed at any step, and people
// work. It needs Simulated devices that read slowly, and checks that:
//
//  1. no device says "up to date" while it lacks a file that the first one had from the start,
//  2. the rules of the first device apply on the others from their first file on, and
//  3. all folders end as people have left them, without a conflict copy.
func (w *World) RunFirstReading() {
	r := &readingWorld{World: w, first: w.machines[0]}
	r.fillFolder()
	for _, m := range w.machines[1:] {
		if w.IntN(4) == 0 {
			w.makeDir(m, ".", 0o755)
			m.write("brought-by-"+m.Name, "a file of "+m.Name)
			r.want["brought-by-"+m.Name] = hashFile(m.path("brought-by-" + m.Name))
		}
	}
	w.joinAll()

	for w.step = 1; w.step <= w.Steps; w.step++ {
		r.watch(w.IntN(8))
		r.takeStep(pickOne(w.Rand, w.machines))
	}
	w.startAll()
	w.await(func() string {
		r.watch(1)
		return w.describeDifference()
	})
	if differ := listDifferent(r.want, r.first.readFolder()); len(differ) > 0 {
		w.t.Fatalf("these paths are not as people have left them: %q", differ)
	}
}

// readingWorld is a World whose first device has many files.
type readingWorld struct {
	*World
	first *machine
	want  sums
	kept  []string // the files that nobody changes
	free  []string // those that nobody has changed yet
}

const lateDir = "z"

func (w *readingWorld) fillFolder() {
	w.makeDir(w.first, ".", 0o755)
	for i := range 24 {
		local := fmt.Sprintf("%s/%d", []string{"a", "b/c", "b/d/e", lateDir}[i%4], i)
		w.first.write(local, "the text of "+local)
		if i%3 == 0 {
			w.free = append(w.free, local)
		} else {
			w.kept = append(w.kept, local)
		}
	}
	w.first.write(path.Join(lateDir, ignoreFile), secretPrefix+"*\n")
	w.want = w.first.readFolder()
}

// watch lets the daemons work for some moments, and checks what they say.
func (w *readingWorld) watch(moments int) {
	for range moments {
		w.Pause(150 * time.Millisecond)
		for _, m := range w.machines {
			for local := range m.look() {
				w.checkIsOwnSecret(m, local)
			}
			if m.IsOn() {
				w.checkHasAllIfCurrent(m)
			}
		}
	}
}

func (w *readingWorld) checkHasAllIfCurrent(m *machine) {
	s := m.ReadStatus()
	for _, other := range s.Devices {
		if other.Reading && s.Files > 1 {
			w.count["downloads during a first reading"]++
		}
	}
	if s.State != share.FollowCurrent {
		return
	}

	for _, local := range w.kept {
		if hashFile(m.path(local)) != w.want[local] {
			w.t.Fatalf("step %d: %s says that it is up to date, and lacks %s%s", w.step, m.Name, local, w.describeMachines())
		}
	}
}

func (w *readingWorld) takeStep(m *machine) {
	switch k := w.IntN(10); {
	case !m.IsOn():
		w.startMachine(m)
	case k < 5:
		w.killDaemon(m)
	case k < 8:
		w.changeFreeFile(m)
	case m != w.first && m.ReadStatus().Files > 1:
		m.write(path.Join(lateDir, secretPrefix+m.Name), "a key")
		w.record(m, "saves a secret")
	}
}

// changeFreeFile edits, renames or deletes a file, if it has arrived.
func (w *readingWorld) changeFreeFile(m *machine) {
	w.Shuffle(len(w.free), func(i, j int) { w.free[i], w.free[j] = w.free[j], w.free[i] })
	local := w.free[0]
	if hashFile(m.path(local)) != w.want[local] {
		return
	}
	w.free = w.free[1:]

	switch w.IntN(3) {
	case 0:
		w.record(m, "edits %s", local)
		m.write(local, "another text of "+local)
		w.want[local] = hashFile(m.path(local))
	case 1:
		w.record(m, "renames %s", local)
		m.rename(local, local+"-renamed")
		w.want[local+"-renamed"] = w.want[local]
		delete(w.want, local)
	default:
		w.deleteEntry(m, local)
		delete(w.want, local)
	}
}
