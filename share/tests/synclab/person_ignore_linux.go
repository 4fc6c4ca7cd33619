package synclab

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// People keep secrets in projects. Each secret has an ignore rule of its own, which is written first. Nobody
// ever ends a rule: people only add lines, they delete and rename whole projects, and they use no name of a project twice.

const (
	projects     = "projects"
	projectsMax  = 4
	ignoreFile   = ".p2pignore"
	secretPrefix = "secret-" // the name of the machine follows
)

func isSecret(local string) bool { return strings.HasPrefix(path.Base(local), secretPrefix) }

// listSecrets returns the names of the secrets at and below a path.
func listSecrets(path string) (names []string) {
	filepath.WalkDir(path, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && isSecret(e.Name()) {
			names = append(names, e.Name())
		}
		return nil
	})
	return names
}

// workOnProject does one thing with a project. Often another person hides a secret in it at the same moment.
func (w *World) workOnProject(m *machine, resume func()) {
	entries, _ := os.ReadDir(m.path(projects)) // a restored folder may lack it
	if len(entries) == 0 || (len(entries) < projectsMax && w.IntN(10) == 0) {
		w.beginProject(m)
		return
	}
	project := path.Join(projects, pickOne(w.Rand, entries).Name())
	if other := pickOne(w.Rand, w.machines); other != m && !other.gone && !other.full && w.IntN(2) == 0 {
		defer other.Halt()()
		if exists(other.path(project)) {
			w.hideSecret(other, project)
		}
	}
	switch k := w.IntN(100); {
	case k < 3*len(entries):
		w.deleteEntry(m, project)
	case k < 30 && !m.full:
		w.hideSecret(m, project)
	case k < 75 && !m.full:
		w.saveFile(m, path.Join(project, pickOne(w.Rand, []string{"main.c", "src/util.c"})), w.pickSize(), resume)
		w.makeDisposable(m, project)
	case k < 85:
		w.changeMode(m, project)
	case k < 88:
		w.changeMode(m, ".")
	default:
		renamed := w.nameProject()
		w.moveEntry(m, project, renamed)
		if !exists(m.path(renamed)) {
			return
		}
		w.noteMode(m, original{dir: renamed}, renamed)
		w.rights[original{dir: renamed}].before = w.rights[original{dir: project}]
	}
}

func (w *World) nameProject() string { return fmt.Sprintf("%s/app-%d", projects, w.step) }

func (w *World) beginProject(m *machine) {
	if project := w.nameProject(); !m.full {
		w.makeDir(m, project, pickOne(w.Rand, dirModes))
		w.saveFile(m, project+"/main.c", w.pickSize(), func() {})
		w.makeDisposable(m, project)
		w.hideSecret(m, project)
	}
}

// makeDisposable lets people delete a project.
func (w *World) makeDisposable(m *machine, project string) {
	for _, n := range listTexts(m.path(project)) {
		delete(w.precious, n)
	}
}

// hideSecret adds a rule to the ignore file of a project or of the folder, and then saves a file that it matches.
func (w *World) hideSecret(m *machine, project string) {
	name := fmt.Sprintf("%s%s-%d", secretPrefix, m.Name, w.step)
	rules := path.Join(pickOne(w.Rand, []string{project, project, "."}), ignoreFile)
	f, err := os.OpenFile(m.path(rules), os.O_WRONLY|os.O_CREATE|os.O_APPEND|syscall.O_NONBLOCK, 0o666)
	if errors.Is(err, syscall.EWOULDBLOCK) { // see createText
		return
	}
	must(m.t, err)
	_, err = fmt.Fprintln(f, name)
	must(m.t, errors.Join(err, f.Close()))
	w.record(m, "ignores %s in %s", name, rules)
	local := path.Join(project, pickOne(w.Rand, []string{".", "src"}), name)
	m.write(local, "a key")
	m.secrets[name] = true
	w.count["secrets"]++
	w.record(m, "hides %s", local)
}

func (w *World) checkIsOwnSecret(m *machine, local string) {
	if name := path.Base(local); isSecret(name) && !strings.HasPrefix(name, secretPrefix+m.Name) {
		w.t.Errorf("step %d: the ignored file %s has reached %s%s", w.step, local, m.Name, w.findInHistory(name))
	}
}

// checkSecretsAreKept checks that each secret is in the folder, or is listed among the old versions that never expire.
func (w *World) checkSecretsAreKept(m *machine) {
	for _, name := range listSecrets(m.Folder) {
		w.checkIsOwnSecret(m, name)
	}
	inFolder := listSecrets(m.path(projects))
	kept := []string{}
	dirs, err := filepath.Glob(m.path(disk.OldDir + "/yours*")) // a second entry with the same path is in "yours (2)"
	must(m.t, err)
	for _, dir := range dirs {
		kept = append(kept, listSecrets(dir)...)
	}
	for name := range m.secrets {
		if !slices.Contains(inFolder, name) && !slices.Contains(kept, name) {
			w.t.Errorf("step %d: %s has lost the only copy of %s%s", w.step, m.Name, name, w.findInHistory(name))
		}
	}
	if s := m.ReadStatus(); s.Kept < int64(len(kept)) {
		w.t.Errorf("step %d: %s lists %d kept files, and keeps at least %q", w.step, m.Name, s.Kept, kept)
	}
}
