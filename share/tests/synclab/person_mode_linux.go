package synclab

import (
	"fmt"
	"io/fs"
	"os"
	"path"
)

// This file has what people do with modes, and what they expect of them.

var (
	fileModes = []fs.FileMode{0o644, 0o644, 0o600, 0o640, 0o444, 0o755, 0o700}
	dirModes  = []fs.FileMode{0o755, 0o750, 0o700}
)

// forOthers are the rights of the group and of all other users.
const forOthers fs.FileMode = 0o077

// findOpenRights returns the rights of others. To run a file is none for those who may read it, so that chmod +x can spread.
func (it item) findOpenRights() fs.FileMode {
	if it.mode.IsDir() {
		return it.mode & forOthers
	}
	return it.mode & forOthers &^ (it.mode & 0o044 >> 2)
}

// original is what people give a mode: a text, or a directory whose path is never used for another one. Those are the folder and the projects.
type original struct {
	text text
	dir  string
}

// findOriginal returns the zero value for an item of which people keep no record.
func findOriginal(local string, it item) original {
	if it.mode.IsDir() && (local == "." || path.Dir(local) == projects) {
		return original{dir: local}
	}
	return original{text: it.text}
}

// rights are the rights for others that people have given to an original, or have taken from it.
type rights struct {
	ever  fs.FileMode              // on any device
	given fs.FileMode              // by chmod, since the last quiet phase
	taken map[*machine]fs.FileMode // the same

	before *rights // of a project under its last name
}

// findEver also counts the earlier names of a project, because other devices rename their own directories.
func (r *rights) findEver() (ever fs.FileMode) {
	for ; r != nil; r = r.before {
		ever |= r.ever
	}
	return ever
}

// noteMode records that a person has put an original at a path, with the mode that it has there.
func (w *World) noteMode(m *machine, o original, local string) fs.FileMode {
	info, err := os.Lstat(m.path(local))
	must(m.t, err)
	if w.rights[o] == nil {
		w.rights[o] = &rights{taken: map[*machine]fs.FileMode{}}
	}
	w.rights[o].ever |= info.Mode() & forOthers
	return info.Mode().Perm()
}

func (w *World) makeDir(m *machine, local string, mode fs.FileMode) {
	must(m.t, os.MkdirAll(path.Dir(m.path(local)), 0o777))
	must(m.t, os.Mkdir(m.path(local), mode))
	w.record(m, "makes %s with the mode %o", local, w.noteMode(m, original{dir: local}, local))
}

func (w *World) changeMode(m *machine, local string) {
	it, ok := m.lookAt(local)
	if !ok {
		return
	}
	mode := pickOne(w.Rand, fileModes)
	if it.mode.IsDir() {
		mode = pickOne(w.Rand, dirModes)
	}
	must(m.t, os.Chmod(m.path(local), mode))
	delete(m.seen, it.inode)
	w.count["chmods"]++
	w.chmodded[it.text] = true
	w.record(m, "chmods %d in %s from %o to %o", it.text, local, it.mode.Perm(), mode)
	if o := findOriginal(local, it); o != (original{}) {
		w.noteMode(m, o, local)
		w.rights[o].given |= mode &^ it.mode
		w.rights[o].taken[m] |= it.mode &^ mode & forOthers
	}
}

// forgetChmods records that the changes of modes on a machine may never leave it.
func (w *World) forgetChmods(m *machine) {
	for _, r := range w.rights {
		delete(r.taken, m)
	}
}

// forgetChmodsOfDir records that a directory goes away. If another device's new file brings it back, it has its last synced mode.
func (w *World) forgetChmodsOfDir(local string) {
	if r := w.rights[original{dir: local}]; r != nil {
		r.given = forOthers
	}
}

// checkIsNoMoreOpen compares an item with its original, and with itself at the last step.
func (w *World) checkIsNoMoreOpen(m *machine, local string, it item) {
	o := findOriginal(local, it)
	if r := w.rights[o]; r != nil && it.findOpenRights()&^r.findEver() != 0 {
		w.complainOfMode(m, local, it, fmt.Sprintf("people have given others only %03o", r.findEver()))
	}
	if was, ok := m.seen[it.inode]; ok && it.findOpenRights()&^was.mode != 0 {
		w.complainOfMode(m, local, it, fmt.Sprintf("it had %o", was.mode.Perm()))
	}
}

// checkModesHaveSpread checks that the owner has the same rights on all devices, and that no device gives others a right that a person
// has taken away. That is only certain for a text that the folder has once, at the same path as before.
func (w *World) checkModesHaveSpread(present map[text]int) {
	first := w.machines[0].look()
	for _, m := range w.machines {
		for local, it := range m.look() {
			if isSecret(local) {
				continue
			}
			if there := first[local].mode; (it.mode^there)&0o700 != 0 {
				w.complainOfMode(m, local, it, fmt.Sprintf("%s has %o", w.machines[0].Name, there.Perm()))
			}
			o := findOriginal(local, it)
			if r := w.rights[o]; r != nil && (o.dir != "" || (present[o.text] == 1 && w.agreed[o.text] == 1 && !w.moved[o.text])) {
				for by, taken := range r.taken {
					if it.findOpenRights()&taken&^r.given != 0 {
						w.complainOfMode(m, local, it, fmt.Sprintf("%s has taken %03o away", by.Name, taken))
					}
				}
			}
		}
	}
	for _, r := range w.rights {
		r.given = 0
		clear(r.taken)
	}
}

func (w *World) complainOfMode(m *machine, local string, it item, although string) {
	about := fmt.Sprintf("s %d ", it.text)
	if it.text == 0 {
		about = " " + local + " "
	}
	w.t.Errorf("step %d: %s has %s with the mode %o, although %s%s", w.step, m.Name, local, it.mode.Perm(), although, w.findInHistory(about))
}
