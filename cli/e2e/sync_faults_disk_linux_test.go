package e2e

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/e2e/lab"
	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/sys/unix"
)

// This file has what happens to the disks of TestSyncSurvivesFaults, and to whole folders.

// breakDisks is like beginFault, but the daemon is halted while fault runs.
func (w *syncWorld) breakDisks(m *machine, fault func() (repair func())) {
	w.beginFault(m, func() func() {
		defer m.haltDaemon()()
		return fault()
	})
}

const (
	wholeDisk = -1
	// filmSize is the size of a file that is hashed and downloaded beside the others, and tightRoom is too little for it.
	filmSize, tightRoom = 17 * lab.MiB, 12 * lab.MiB
)

// resizeDisk leaves a tmpfs so many bytes of room, or makes it large again.
func resizeDisk(t testing.TB, disk string, room int64) {
	size := int64(machineDiskMiB * lab.MiB)
	if room != wholeDisk {
		var s unix.Statfs_t
		lab.NoError(t, unix.Statfs(disk, &s))
		size = int64(max(1, s.Blocks-s.Bfree))*int64(s.Bsize) + room
	}
	lab.NoError(t, unix.Mount("", disk, "", unix.MS_REMOUNT, fmt.Sprint("size=", size)))
}

func (w *syncWorld) enlargeDisks(m *machine) {
	resizeDisk(w.t, m.disk, wholeDisk)
	resizeDisk(w.t, m.homeDisk, wholeDisk)
	if m.full {
		clear(m.held) // old versions make room for downloads
	}
}

// fillDisks fills the disk of the folder, that of the data directory, or both.
func (w *syncWorld) fillDisks(m *machine) {
	w.breakDisks(m, func() func() {
		which := w.IntN(3)
		if m.full = which != 0; m.full {
			resizeDisk(w.t, m.disk, 0)
		}
		if which != 1 {
			resizeDisk(w.t, m.homeDisk, 0)
		}
		w.noteFault(m, "full disks", which)
		return func() { w.enlargeDisks(m) }
	})
}

// saveTooLargeFile lets another person save a film for which a machine has no room.
func (w *syncWorld) saveTooLargeFile(m *machine) {
	w.breakDisks(m, func() func() {
		m.full, m.tight = true, true
		resizeDisk(w.t, m.disk, tightRoom)
		w.noteFault(m, "tight disks")
		return func() { w.enlargeDisks(m) }
	})
	if other := pickOne(w.Rand, w.machines); !other.full && !other.gone {
		resume := other.haltDaemon()
		defer resume()
		w.saveFile(other, pickOne(w.Rand, usualPaths), filmSize, resume)
		w.count["films"]++
	}
}

// removeDisk unmounts the disk of the folder, or takes the folder away, or leaves an empty directory in its place.
func (w *syncWorld) removeDisk(m *machine) {
	w.breakDisks(m, func() func() {
		how, away := w.IntN(3), filepath.Join(m.Dir, "away")
		m.gone = true
		w.noteFault(m, "disks away", how)
		if how == 0 {
			lab.NoError(w.t, os.MkdirAll(away, 0o777))
			moveMount(w.t, m.disk, away)
			return func() {
				if left, err := os.ReadDir(m.disk); err != nil || len(left) > 0 {
					w.t.Errorf("the empty mount point has got %v, %v", left, err)
				}
				moveMount(w.t, away, m.disk)
			}
		}
		lab.NoError(w.t, os.Rename(m.folder, m.folder+"-away"))
		if how == 1 {
			lab.NoError(w.t, os.Mkdir(m.folder, 0o777))
		}
		return func() {
			defer m.haltDaemon()()
			lab.NoError(w.t, errors.Join(os.RemoveAll(m.folder), os.Rename(m.folder+"-away", m.folder)))
		}
	})
}

func moveMount(t testing.TB, from, to string) {
	lab.NoError(t, errors.Join(unix.Mount(from, to, "", unix.MS_BIND, ""), unix.Unmount(from, unix.MNT_DETACH)))
}

// chooseUnlucky returns the only machine that may lose its files until the next quiet phase. The others must have what it forgets.
func (w *syncWorld) chooseUnlucky(m *machine) *machine {
	w.unlucky = cmp.Or(w.unlucky, m)
	return w.unlucky
}

// forgetDevice records that a person destroys a device's folder, with the changes that may not have left it.
func (w *syncWorld) forgetDevice(m *machine) {
	w.closeFiles(m)
	for _, n := range listTexts(m.folder) {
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
func (w *syncWorld) emptyFolder(m *machine) {
	m = w.chooseUnlucky(m)
	w.endFault(m)
	if m.joins && !m.isEarlier() || w.emptied && (m.daemon == nil || len(listTexts(m.path(archive))) < archived || m.readStatus().State == share.FollowUpdating) {
		return // there may be nothing to ask about: a join deletes nothing, and its files may not be back yet
	}
	w.emptied = true
	w.breakDisks(m, func() func() {
		w.forgetDevice(m)
		how := pickOne(w.Rand, []string{"folders", "folders with their old versions", "files"})
		if how == "files" && !m.isEarlier() {
			m.emptyAllFiles()
		} else {
			m.deleteAllFiles(how != "folders")
		}
		m.gone = true
		w.noteFault(m, "emptied "+how)
		return func() {
			w.startMachine(m)
			awaitNoComplaint(w.t, 100*time.Millisecond, func() string {
				if m.readStatus().State != share.FollowAsking {
					return m.name + " does not ask about its empty folder"
				}
				return ""
			}, w.devices...)
			w.checkArchives()
			w.answer(m, "restore")
		}
	})
}

func (m *machine) deleteAllFiles(withOld bool) {
	entries, err := os.ReadDir(m.folder)
	lab.NoError(m.t, err)
	for _, e := range entries {
		if withOld || e.Name() != lab.OldVersions {
			lab.NoError(m.t, os.RemoveAll(m.path(e.Name())))
		}
	}
}

// emptyAllFiles empties the files. That ends the folder's ignore rules until the answer, so it deletes the ignored files. It spares the
// rules of projects: in a project that only a backup has brought back, an empty file is a new one, and would end them for ever.
func (m *machine) emptyAllFiles() {
	for local, it := range m.look() {
		if isSecret(local) {
			lab.NoError(m.t, os.Remove(m.path(local)))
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
	lab.NoError(m.t, err)
	lab.NoError(m.t, errors.Join(os.Remove(m.path(local)), os.WriteFile(m.path(local), nil, info.Mode()&fs.ModePerm)))
}

func copyTree(t testing.TB, from, to string) {
	lab.NoError(t, os.RemoveAll(to))
	if out, err := exec.Command("cp", "-a", from, to).CombinedOutput(); err != nil {
		t.Fatalf("cp: %v: %s", err, out)
	}
}

// makeBackups copies the folders and data directories while the daemons run. It first deletes the old versions, as a person may.
func (w *syncWorld) makeBackups() {
	for _, m := range w.machines {
		resume, backup := m.haltDaemon(), w.t.TempDir()
		old, _ := filepath.Glob(m.path(lab.OldVersions + "/[^.]*"))
		for _, dir := range old {
			for _, name := range listSecrets(dir) {
				delete(m.secrets, name)
			}
			lab.NoError(w.t, os.RemoveAll(dir))
		}
		copyTree(w.t, m.folder, filepath.Join(backup, "folder"))
		copyTree(w.t, m.Home, filepath.Join(backup, "home"))
		resume()
		m.backups = append(m.backups, backup)
	}
}

// restoreBackup restores the folder, the data directory, or both. If it is only the folder, the daemon keeps running.
func (w *syncWorld) restoreBackup(m *machine) {
	m = w.chooseUnlucky(m)
	w.endFault(m)
	which, backup := pickOne(w.Rand, []string{"folder", "home", "folder and home"}), w.IntN(len(m.backups))
	if strings.Contains(which, "home") {
		m.turnOff(os.Kill)
		m.outdated = true
		copyTree(w.t, filepath.Join(m.backups[backup], "home"), m.Home)
	}
	if strings.Contains(which, "folder") {
		defer m.haltDaemon()()
		w.forgetDevice(m)
		copyTree(w.t, filepath.Join(m.backups[backup], "folder"), m.folder)
		for _, n := range listTexts(m.folder) {
			w.restored[n] = true
		}
	}
	w.noteFault(m, "restored "+which, backup)
}
