package synclab

import (
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// RunRules lets people exclude a subfolder that was synced already, rename the folders above it, and end the rule. Meanwhile one
// device is off for a while, and a third one stays off. It needs Simulated devices, and checks that:
//
//  1. a file that is saved in an excluded subfolder reaches no other device, also after a rename,
//  2. the devices that are on become up to date, and call no file lost, and
//  3. after all rules have ended, the folders are equal, and each text that nobody has replaced or deleted is in them, or is kept.
func (w *World) RunRules() {
	r := &ruleWorld{World: w, awake: w.machines[:2], rules: map[*machine]*rule{}}
	first := w.machines[0]
	w.makeDir(first, ".", 0o755)
	for _, local := range []string{"a", "b", "trips/rome/a", "trips/rome/b", "trips/rome/private/a", "trips/rome/private/b"} {
		w.saveNote(first, local, 0)
	}
	w.joinAll()
	w.awaitSameFolder()

	for _, m := range w.machines[2:] {
		m.TurnOff()
		w.noteFault(m, "devices that stay off")
	}
	for range w.Rounds {
		r.runRound()
	}

	w.startAll()
	r.awake = w.machines
	r.awaitRest()
	for _, m := range w.machines {
		r.endRule(m)
	}
	r.awaitRest()
	w.awaitSameFolder()
	r.checkTextsAreSafe()
}

// ruleWorld is a World in which devices exclude a subfolder.
type ruleWorld struct {
	*World
	awake []*machine // the others stay off
	rules map[*machine]*rule
}

// rule is what a person knows about an --exclude.
type rule struct {
	inode   uint64 // of the subfolder
	secrets []text // they were saved there after the rule
}

const privateDir = "private"

// runRound lets one person work. The other device is often off, and its person sometimes works as well.
func (w *ruleWorld) runRound() {
	first := w.IntN(2)
	m, other := w.awake[first], w.awake[1-first]
	if w.IntN(3) > 0 {
		other.TurnOff()
		w.record(other, "is off")
	}

	for range w.Steps {
		w.step++
		w.takeStep(m)
		w.checkSecretsStay()
	}
	if !other.IsOn() && w.IntN(3) == 0 {
		w.saveInTrip(other)
	}

	w.startMachine(other)
	w.awaitRest()
}

func (w *ruleWorld) takeStep(m *machine) {
	switch k := w.IntN(100); {
	case k < 35:
		w.saveInTrip(m)
	case k < 60 && w.rules[m] == nil:
		w.beginRule(m)
	case k < 45:
		w.endRule(m)
	case k < 75:
		w.renameParent(m)
	case k < 90:
		w.deleteEntry(m, path.Join(w.pickPrivateDir(m), pickOne(w.Rand, []string{"a", "b", "c"})))
	default:
		m.Kill()
		w.noteFault(m, "kills")
		w.startMachine(m)
	}
	w.Pause(5 * time.Second) // a file that changes again before it is sent may be lost without any rule
}

// pickPrivateDir returns the subfolder that the person excludes, or another one of that name, which need not exist.
func (w *ruleWorld) pickPrivateDir(m *machine) string {
	if dir := w.findExcludedDir(m); dir != "" {
		return dir
	}
	dirs := slices.DeleteFunc(m.listEntries(), func(local string) bool { return path.Base(local) != privateDir })
	if len(dirs) == 0 {
		return fmt.Sprintf("trips-%d/oslo/%s", w.step, privateDir)
	}
	return pickOne(w.Rand, dirs)
}

// findExcludedDir returns the present path of the subfolder that the person has excluded, or "".
func (w *ruleWorld) findExcludedDir(m *machine) string {
	for local, it := range m.look() {
		if r := w.rules[m]; r != nil && r.inode == it.inode && path.Base(local) == privateDir {
			return local
		}
	}
	return ""
}

// saveInTrip saves a file in a private subfolder, or beside it.
func (w *ruleWorld) saveInTrip(m *machine) {
	dir := w.pickPrivateDir(m)
	if w.IntN(4) == 0 {
		dir = path.Dir(dir)
	}
	local := path.Join(dir, pickOne(w.Rand, []string{"a", "b", "c"}))
	w.saveNote(m, local, 0)

	if dir == w.findExcludedDir(m) {
		w.rules[m].secrets = append(w.rules[m].secrets, readText(m.path(local)))
		w.count["secrets"]++
	}
}

func (w *ruleWorld) beginRule(m *machine) {
	dir := w.pickPrivateDir(m)
	if it, exists := m.lookAt(dir); exists {
		w.record(m, "excludes %s", dir)
		w.count["late rules"]++
		m.simulated().Exclude(dir)
		w.rules[m] = &rule{inode: it.inode}
	}
}

func (w *ruleWorld) endRule(m *machine) {
	w.record(m, "ends its rule")
	delete(w.rules, m)
	m.simulated().Exclude("")
}

func (w *ruleWorld) renameParent(m *machine) {
	parent := path.Dir(w.pickPrivateDir(m))
	if w.IntN(2) == 0 {
		parent = path.Dir(parent)
	}
	w.moveEntry(m, parent, path.Join(path.Dir(parent), fmt.Sprint("renamed-", w.step)))
}

func (w *ruleWorld) checkSecretsStay() {
	for m, r := range w.rules {
		for _, other := range w.listOthers(m) {
			for _, n := range listTexts(other.Folder) {
				if slices.Contains(r.secrets, n) {
					w.complain(n, "is excluded on "+m.Name+", and has reached "+other.Name)
				}
			}
		}
	}
}

// awaitRest waits until the devices that are awake are up to date with each other.
func (w *ruleWorld) awaitRest() {
	w.Pause(5 * time.Second)
	w.await(func() string {
		for _, m := range w.awake {
			if m.readQuestion() != "" {
				w.answer(m, "accept")
			}
			s := m.ReadStatus()
			current := slices.DeleteFunc(s.Devices, func(d share.SyncedDevice) bool { return !d.Current })
			if s.State != share.FollowCurrent || len(current) < len(w.awake)-1 {
				return m.Name + " is not at rest"
			}
		}
		return ""
	})

	w.checkSecretsStay()
	for _, m := range w.awake {
		if s := m.ReadStatus(); s.Lost > 0 {
			w.t.Errorf("step %d: %s calls %q lost", w.step, m.Name, s.LostPaths)
		}
	}
	if w.t.Failed() {
		w.t.FailNow()
	}
}

// checkTextsAreSafe checks that no text that people still want is only among the old versions that expire.
func (w *ruleWorld) checkTextsAreSafe() {
	listKept := func(m *machine) []string { return m.ReadStatus().KeptPaths }
	for n, isAlive := range w.alive {
		if isAlive && w.describeUnsafe(n, listKept) != "" {
			w.complain(n, "is neither in a folder nor kept, although nobody has replaced or deleted it")
		}
	}
}
