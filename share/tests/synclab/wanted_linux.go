package synclab

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// This file decides which texts a person would want back. It knows only what people did, what the screens said and what is on the
// disks. It must use no record, rule or constant of the engine, or it would share the engine's mistakes.

// life is what people remember of a text.
type life struct {
	size  int64
	names map[string]bool // of the files that have had it

	days      int  // for how many days it was the newest version of its file
	daysShown int  // the same, including the days for which a device that was behind still had it in its folder
	morning   bool // it was the newest version of its file when this day began
	damaged   bool // a disk has damaged it, and nobody has replaced or deleted that file since
}

// noteName records that a text has been in the file at a path.
func (l *life) noteName(local string) { l.names[nameFile(local)] = true }

// nameFile returns the name by which people know a file, also if it is a conflict copy or its directory is renamed.
func nameFile(local string) string {
	return stripCopyMarks(strings.TrimSuffix(path.Base(local), ".tmp"))
}

// outweighs reports whether this version was current for at least a tenth as long as the other one. Whoever still has it then
// does not miss the other one.
func (l *life) outweighs(other *life) bool { return 10*l.daysShown >= other.days }

// beginAlbum saves photos that have not changed for two years.
func (w *World) beginAlbum(m *machine, paths []string) {
	const days = 730
	w.photoSize = 24 << 10
	if w.IntN(8) == 0 {
		w.photoSize = 270 << 10
		w.count["albums of large photos"]++
	}
	w.makeDir(m, ".", 0o755)
	for _, local := range paths {
		w.savePhoto(m, local)
		m.setTime(local, time.Now().Add(-days*oneDay))
	}
	w.ageTexts(days)
}

// ageTexts records that days pass, during which no folder changes.
func (w *World) ageTexts(days int) {
	shown := map[text]bool{}
	for _, m := range w.machines {
		for _, it := range m.look() {
			shown[it.text] = true
		}
	}
	for n, l := range w.lives {
		l.morning = w.alive[n]
		if w.alive[n] {
			l.days += days
		}
		if w.alive[n] || shown[n] || w.perhapsAlive[n] {
			l.daysShown += days
		}
	}
}

// CheckRemoval must be called before a device destroys all at and below a path, while no disk changes. It fails the test if that is
// the last copy of a text that a person would want back.
func (w *World) CheckRemoval(d Device, path string) {
	m := w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return m.Device == d })]
	filepath.WalkDir(path, func(file string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return nil
		}
		n := w.saved[hashFile(file)]
		if n == 0 || slices.ContainsFunc(w.findCopies(n), func(other string) bool { return !isWithin(other, path) }) {
			return nil
		}
		if why := w.explainWanted(m, n, file); why != "" {
			w.complain(n, fmt.Sprintf("loses its last copy on %s, although %s", m.Name, why))
		}
		return nil
	})
}

// findCopies returns the paths of all whole copies of a text, also on the disks that are away.
func (w *World) findCopies(n text) (paths []string) {
	for _, m := range w.machines {
		paths = append(paths, w.findCopiesOn(m, n)...)
	}
	return paths
}

func (w *World) findCopiesOn(m *machine, n text) (paths []string) {
	disks, _ := filepath.Glob(m.Disk + "*")
	for _, dir := range disks {
		filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() && readText(path) == n && w.saved[hashFile(path)] == n {
				paths = append(paths, path)
			}
			return nil
		})
	}
	return paths
}

// explainWanted returns why a machine must not destroy the only file with a text, or "".
func (w *World) explainWanted(m *machine, n text, file string) string {
	l := w.lives[n]
	dir, local, _ := strings.Cut(strings.TrimPrefix(file, m.path(disk.OldDir)+"/"), "/")
	day, err := time.Parse(time.DateOnly, stripCopyMarks(dir))
	switch {
	case w.alive[n] && w.askedFor[n]:
		return "an undo has asked for it"
	case w.alive[n]:
		return "nobody has replaced or deleted it"
	case l.damaged:
		return "it is the last whole one before the damage"
	case stripCopyMarks(dir) == disk.OwnDir:
		return "the device has listed it as kept"
	case err != nil: // a download, or a freed file, that was outdated meanwhile
		return ""
	case time.Since(day) >= w.KeepOld:
		return ""
	case l.morning:
		return fmt.Sprintf("it was current for %d days, until today", l.days)
	case !w.hasBetterOldVersion(n, local):
		return fmt.Sprintf("it was current for %d days, and no old version of %s is as good", l.days, local)
	}
	return ""
}

// hasBetterOldVersion reports whether some machine has another old version of a path that outweighs a text.
func (w *World) hasBetterOldVersion(n text, local string) bool {
	for _, m := range w.machines {
		paths, _ := filepath.Glob(m.path(disk.OldDir + "/[^.]*/" + local))
		for _, path := range paths {
			other := readText(path)
			if other != n && cmp.Or(w.lives[other], &life{}).outweighs(w.lives[n]) { // an emptied file has no text
				return true
			}
		}
	}
	return false
}

// describeUnsafe returns "" if a text is whole in a folder, or in a file that its device lists as kept. Other old versions expire
// without a word.
func (w *World) describeUnsafe(n text, listKept func(*machine) []string) string {
	for _, m := range w.machines {
		for _, path := range w.findCopiesOn(m, n) {
			local := strings.TrimPrefix(path, m.Folder+"/")
			if !isWithin(local, disk.OldDir) || slices.Contains(listKept(m), local) {
				return ""
			}
		}
	}
	return fmt.Sprintf("text %d is the last whole one before the damage, and is neither in a folder nor listed as kept: %q", n, w.findCopies(n))
}
