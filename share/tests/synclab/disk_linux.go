package synclab

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"golang.org/x/sys/unix"
)

// This file has what happens to the disks of RunFaults, and to whole folders.

// breakDisks is like beginFault, but the daemon is halted while fault runs.
func (w *World) breakDisks(m *machine, fault func() (repair func())) {
	w.beginFault(m, func() func() {
		defer m.Halt()()
		return fault()
	})
}

func (w *World) enlargeDisks(m *machine) {
	m.SetRoom(m.Disk, WholeDisk)
	m.SetRoom(m.HomeDisk, WholeDisk)
	if m.full {
		clear(m.held) // old versions make room for downloads
	}
}

// fillDisks fills the disk of the folder, that of the data directory, or both.
func (w *World) fillDisks(m *machine) {
	w.breakDisks(m, func() func() {
		which := w.IntN(3)
		m.full = which != 0
		if m.full {
			m.SetRoom(m.Disk, 0)
		}
		if which != 1 {
			m.SetRoom(m.HomeDisk, 0)
		}
		w.noteFault(m, "full disks", which)
		return func() { w.enlargeDisks(m) }
	})
}

// saveTooLargeFile lets another person save a film for which a machine has no room.
func (w *World) saveTooLargeFile(m *machine) {
	w.breakDisks(m, func() func() {
		m.full = true
		m.tight = true
		m.SetRoom(m.Disk, w.TightRoom)
		w.noteFault(m, "tight disks")
		return func() { w.enlargeDisks(m) }
	})
	if other := pickOne(w.Rand, w.machines); !other.full && !other.gone {
		resume := other.Halt()
		defer resume()
		w.saveFile(other, pickOne(w.Rand, usualPaths), w.FilmSize, resume)
		w.count["films"]++
	}
}

// removeDisk unmounts the disk of the folder, or takes the folder away, or leaves an empty directory in its place.
func (w *World) removeDisk(m *machine) {
	w.breakDisks(m, func() func() {
		how := w.IntN(3)
		m.gone = true
		w.noteFault(m, "disks away", how)
		if how == 0 {
			mount := m.Unmount()
			return func() {
				if left, err := os.ReadDir(m.Disk); err != nil || len(left) > 0 {
					w.t.Errorf("the empty mount point has got %v, %v", left, err)
				}
				mount()
			}
		}
		must(w.t, os.Rename(m.Folder, m.Folder+"-away"))
		if how == 1 {
			must(w.t, os.Mkdir(m.Folder, 0o777))
		}
		return func() {
			defer m.Halt()()
			must(w.t, errors.Join(os.RemoveAll(m.Folder), os.Rename(m.Folder+"-away", m.Folder)))
		}
	})
}

// chooseUnlucky returns the only machine that may lose its files until the next quiet phase. The others must have what it forgets.
func (w *World) chooseUnlucky(m *machine) *machine {
	w.unlucky = cmp.Or(w.unlucky, m)
	return w.unlucky
}

// forgetDevice records that a person destroys a device's folder, with the changes that may not have left it.
func (w *World) forgetDevice(m *machine) {
	w.closeFiles(m)
	for _, n := range listTexts(m.Folder) {
		if w.agreed[n] == 0 {
			delete(w.alive, n)
		}
	}
	w.forgetChmods(m)
	clear(w.deleted)
	clear(m.held)
	clear(m.secrets)
}

// emptyFolder deletes or empties all files by mistake. The device must ask, and its person answers with --restore.
func (w *World) emptyFolder(m *machine) {
	m = w.chooseUnlucky(m)
	w.endFault(m)
	if m.joins || (w.emptied && (!m.IsOn() || len(listTexts(m.path(archive))) < w.Archived || m.ReadStatus().State == share.FollowUpdating)) {
		return // there may be nothing to ask about: a join deletes nothing, and its files may not be back yet
	}
	w.emptied = true
	w.breakDisks(m, func() func() {
		w.forgetDevice(m)
		how := pickOne(w.Rand, []string{"folders", "folders with their old versions", "files"})
		if m.accepted || w.countAgreedFiles(m) < handful {
			how = "folders with their old versions" // only that is sure to raise the question
		}
		if how == "files" {
			m.emptyAllFiles()
		} else {
			m.deleteAllFiles(how != "folders")
		}
		m.gone = true
		w.noteFault(m, "emptied "+how)
		return func() {
			w.startMachine(m)
			w.await(func() string {
				if m.ReadStatus().State != share.FollowAsking {
					return m.Name + " does not ask about its empty folder"
				}
				return ""
			})
			w.checkArchives()
			w.answer(m, "restore")
		}
	})
}

// handful is the number of vanished files from which the manual promises a question.
const handful = 5

// countAgreedFiles returns the number of texts that a folder has had since the last quiet phase.
func (w *World) countAgreedFiles(m *machine) int {
	agreed := map[text]bool{}
	for _, it := range m.look() {
		if it.text != 0 && w.agreed[it.text] > 0 {
			agreed[it.text] = true
		}
	}
	return len(agreed)
}

func (m *machine) deleteAllFiles(withOld bool) {
	entries, err := os.ReadDir(m.Folder)
	must(m.t, err)
	for _, e := range entries {
		if withOld || e.Name() != disk.OldDir {
			must(m.t, os.RemoveAll(m.path(e.Name())))
		}
	}
}

// emptyAllFiles empties the files. That ends the folder's ignore rules until the answer, so it deletes the ignored files. It spares the
// rules of projects: in a project that only a backup has brought back, an empty file is a new one, and would end them for ever.
func (m *machine) emptyAllFiles() {
	for local, it := range m.look() {
		if isSecret(local) {
			must(m.t, os.Remove(m.path(local)))
		} else if it.mode.IsRegular() && !(isWithin(local, projects) && strings.Contains(local, ignoreFile)) {
			m.emptyFile(local)
		}
	}
}

// emptyFile also works while the halted daemon asks whether the file has a writer.
func (m *machine) emptyFile(local string) {
	if f, err := os.OpenFile(m.path(local), os.O_WRONLY|os.O_TRUNC|unix.O_NONBLOCK, 0); err == nil {
		f.Close()
		return
	}
	info, err := os.Stat(m.path(local))
	must(m.t, err)
	must(m.t, errors.Join(os.Remove(m.path(local)), os.WriteFile(m.path(local), nil, info.Mode()&fs.ModePerm)))
}

// copyTree replaces a directory by a copy of another one, with the modes and times.
func copyTree(t testing.TB, from, to string) {
	must(t, os.RemoveAll(to))
	must(t, filepath.Walk(from, func(path string, info fs.FileInfo, err error) error {
		copied := to + path[len(from):]
		switch {
		case err != nil:
			return err
		case info.IsDir():
			return os.Mkdir(copied, info.Mode().Perm())
		case !info.Mode().IsRegular(): // the socket of the daemon
			return nil
		}
		data, err := os.ReadFile(path)
		return errors.Join(err, os.WriteFile(copied, data, info.Mode()), os.Chtimes(copied, time.Time{}, info.ModTime()))
	}))
}

// makeBackups copies the folders and data directories while the daemons run. It first deletes the old versions, as a person may.
func (w *World) makeBackups() {
	for _, m := range w.machines {
		resume := m.Halt()
		backup := w.t.TempDir()
		old, _ := filepath.Glob(m.path(disk.OldDir + "/[^.]*"))
		for _, dir := range old {
			for _, name := range listSecrets(dir) {
				delete(m.secrets, name)
			}
			must(w.t, os.RemoveAll(dir))
		}
		copyTree(w.t, m.Folder, filepath.Join(backup, "folder"))
		copyTree(w.t, m.Home, filepath.Join(backup, "home"))
		resume()
		m.backups = append(m.backups, backup)
	}
}

// restoreBackup restores the folder, the data directory, or both. If it is only the folder, the daemon keeps running.
func (w *World) restoreBackup(m *machine) {
	m = w.chooseUnlucky(m)
	w.endFault(m)
	which := pickOne(w.Rand, []string{"folder", "home", "folder and home"})
	backup := w.IntN(len(m.backups))
	if strings.Contains(which, "home") {
		m.Kill()
		m.outdated = true
		copyTree(w.t, filepath.Join(m.backups[backup], "home"), m.Home)
	}
	if strings.Contains(which, "folder") {
		defer m.Halt()()
		w.forgetDevice(m)
		copyTree(w.t, filepath.Join(m.backups[backup], "folder"), m.Folder)
		m.forgot = true
		for _, n := range listTexts(m.Folder) {
			w.restored[n] = true
		}
	}
	w.noteFault(m, "restored "+which, backup)
}
