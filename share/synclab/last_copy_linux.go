package synclab

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
)

// CheckRemoval must be called before a device destroys all at and below a path, while no disk changes. It fails the test if that is
// the last copy of a text that is still wanted.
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
		disks, _ := filepath.Glob(m.Disk + "*")
		for _, dir := range disks {
			filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
				if err == nil && !e.IsDir() && readText(path) == n && w.saved[hashFile(path)] == n {
					paths = append(paths, path)
				}
				return nil
			})
		}
	}
	return paths
}

// explainWanted returns why a machine must not destroy the only file with a text, or "".
func (w *World) explainWanted(m *machine, n text, file string) string {
	switch {
	case w.alive[n]:
		return "nobody has replaced or deleted it"
	case m.lacksContentOf(file):
		return "its index wants it"
	case m.isLastOldVersion(file):
		return "it is the last old version of its file"
	}
	return ""
}

// lacksContentOf reports whether the stored index wants the content of a file at a path that does not have it.
func (m *machine) lacksContentOf(file string) bool {
	data, _ := os.ReadFile(file) // it was read a moment ago
	s := m.loadState()
	if s == nil {
		return false
	}
	id := content.Root(data)
	for p, v := range s.All() {
		if v.ID == id && s.Here.Get(p).ID != id {
			return true
		}
	}
	return false
}

// loadState returns what the journal in the folder has, or nil.
func (m *machine) loadState() *state.Folder {
	root, err := os.OpenRoot(m.Folder)
	if err != nil {
		return nil
	}
	defer root.Close()
	return (&state.Journal{Name: state.JournalInFolder}).LoadState(root, state.ReadFolderID(m.Folder))
}

// keepOld is a day less than the time after which old versions expire.
const keepOld = 29 * oneDay

// isLastOldVersion reports whether a file is the only old version of its path, and has not expired.
func (m *machine) isLastOldVersion(file string) bool {
	dir, local, _ := strings.Cut(strings.TrimPrefix(file, m.path(disk.OldDir)+"/"), "/")
	day, err := time.Parse(time.DateOnly, stripCopyMarks(dir))
	all, _ := filepath.Glob(m.path(disk.OldDir + "/[0-9]*/" + local))
	return err == nil && time.Since(day) < keepOld && len(all) == 1
}
