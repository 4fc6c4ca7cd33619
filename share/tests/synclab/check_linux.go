package synclab

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// This file has the checks of RunFaults. Those of ignored files and of modes are beside what people do with them.

// item is a file or directory at one moment.
type item struct {
	inode   uint64
	mode    fs.FileMode
	size    int64
	changed syscall.Timespec
	text    text
}

func newItem(info fs.FileInfo) item {
	s := info.Sys().(*syscall.Stat_t)
	return item{inode: s.Ino, mode: info.Mode(), size: info.Size(), changed: s.Ctim}
}

// look returns the folder with all that is in it, except for the program's own files. The daemon may be changing it.
func (m *machine) look() map[string]item {
	items := map[string]item{}
	var visit func(local string)
	visit = func(local string) {
		it, ok := m.lookAt(local)
		if !ok {
			return
		}
		items[local] = it
		if it.mode.IsDir() {
			entries, _ := os.ReadDir(m.path(local)) // it may have vanished
			for _, e := range entries {
				if name := e.Name(); !strings.HasPrefix(name, ".p2pshare-") && !strings.HasPrefix(name, ".Probe-") {
					visit(path.Join(local, name))
				}
			}
		}
	}
	visit(".")
	return items
}

// lookAt reads a file only if it has changed since the last step.
func (m *machine) lookAt(local string) (it item, ok bool) {
	info, err := os.Lstat(m.path(local))
	if err != nil {
		return it, false
	}
	it = newItem(info)
	if was := m.seen[it.inode]; info.IsDir() || (was.changed == it.changed && was.size == it.size) {
		it.text = was.text
		return it, true
	}
	f, err := os.Open(m.path(local))
	if err != nil {
		return it, false
	}
	defer f.Close()
	info, err = f.Stat() // another file may have the path by now
	must(m.t, err)
	it = newItem(info)
	it.text = scanText(f)
	return it, true
}

// checkStep checks what must hold at every moment.
func (w *World) checkStep() {
	for _, m := range w.machines {
		if m.gone {
			continue
		}
		items := m.look()
		seen := map[uint64]item{}
		for local, it := range items {
			w.checkIsOwnSecret(m, local)
			w.checkIsNoMoreOpen(m, local, it)
			seen[it.inode] = it
			if m.joins {
				w.brought[stripCopyMarks(local)] = true
			}
		}
		m.seen = seen
	}
	w.checkGoodNews()
}

// A daemon learns of a change a moment after it is made. So good news are false only if it repeats them in lieAnswers answers and for
// lieMin, while nobody works. The first is for a busy machine. The second is shorter than the delay of a deletion.
const lieAnswers, lieMin = 200, 6 * time.Second

func (w *World) checkGoodNews() {
	lie := w.findFalseGoodNews()
	for began, answers := time.Now(), 0; lie != ""; answers++ {
		if answers >= lieAnswers && time.Since(began) >= lieMin {
			w.t.Errorf("step %d: %s%s", w.step, lie, w.describeMachines())
			return
		}
		w.Pause(min(time.Millisecond<<min(answers, 5), 25*time.Millisecond))
		if now := w.findFalseGoodNews(); now != lie {
			lie = now
			began = time.Now()
			answers = 0
		}
	}
}

// findFalseGoodNews describes a device that says "up to date", although it has not taken in all that is on its disk, or although a
// device that it calls current has other files. It returns "" if there is none.
func (w *World) findFalseGoodNews() string {
	folders := map[string]sums{} // of the devices that are up to date
	for _, m := range w.machines {
		if !m.IsOn() || m.gone || m.left {
			continue
		}
		s := m.ReadStatus()
		if s.State != share.FollowCurrent {
			continue
		}
		w.count["good news"]++
		m.joins = false
		folder, files, size := m.summarize()
		if s.Files != files || s.Size != size || s.Held > 0 {
			return fmt.Sprintf("%s says that it is up to date with %d files of %d bytes, and has %d of %d", m.Name, s.Files, s.Size, files, size)
		}
		for _, other := range s.Devices {
			m.outdated = m.outdated && !other.Current
			if there, current := folders[other.Name]; current && other.Current && !maps.Equal(folder, there) {
				return fmt.Sprintf("%s and %s say that they are up to date, and differ in %.1000q", m.Name, other.Name, listDifferent(folder, there))
			}
		}
		folders[m.Name] = folder
	}
	return ""
}

// summarize is like readFolder, but reads only the beginning of a file. It also counts the files and their bytes.
func (m *machine) summarize() (folder sums, files, size int64) {
	folder = sums{}
	for local, it := range m.look() {
		if it.mode.IsDir() {
			folder[local] = noFile
		} else if !isSecret(local) {
			folder[local] = hashBytes(fmt.Append(nil, it.text, it.size))
			files++
			size += it.size
		}
	}
	return folder, files, size
}

// checkArchives checks that each device without a fault still has the archive, from which people delete nothing.
func (w *World) checkArchives() {
	for _, m := range w.machines {
		if n := len(listTexts(m.path(archive))); !m.gone && m != w.unlucky && n != w.Archived {
			w.t.Errorf("step %d: %s has %d of the %d files in %s", w.step, m.Name, n, w.Archived, archive)
		}
	}
}

// checkSmallFileFits checks that a note arrives on a machine that has no room for a film.
func (w *World) checkSmallFileFits(m *machine) {
	i := slices.IndexFunc(w.machines, func(other *machine) bool { return !other.full })
	if !m.tight || i < 0 {
		return
	}
	resume := m.Halt()
	m.SetRoom(m.Disk, w.TightRoom) // others have used the room
	resume()
	local := fmt.Sprintf("note-%s-%d", m.Name, w.step)
	w.saveFile(w.machines[i], local, 0, func() {})
	w.awaitAnswering(func() string {
		if !exists(m.path(local)) {
			return m.Name + " has room for " + local + ", and does not get it"
		}
		return ""
	})
}

// checkQuietPhase checks the folders when they have become equal, and begins the expectations for the next quiet phase.
func (w *World) checkQuietPhase() {
	w.checkStep()
	present := w.checkTexts()
	w.checkModesHaveSpread(present)
	for _, m := range w.machines {
		w.checkOldVersions(m)
		w.checkSecretsAreKept(m)
		m.forgot = false
		m.held = maps.Clone(w.alive)
		maps.DeleteFunc(m.held, func(_ text, alive bool) bool { return !alive })
	}
	clear(w.brought)
	clear(w.chmodded)
	clear(w.restored)
	w.agreed = present
	w.precious = map[text]bool{}
	w.moved = map[text]bool{}
	w.deleted = map[text]*machine{}
}

var copyMarks = regexp.MustCompile(` \([^/)]*\)`)

// stripCopyMarks returns the path of which local is a conflict copy, or local.
func stripCopyMarks(local string) string { return copyMarks.ReplaceAllString(local, "") }

// checkTexts returns how often the folder has each text.
func (w *World) checkTexts() (present map[text]int) {
	present = map[text]int{}
	for local, sum := range w.machines[0].readFolder() {
		n, whole := w.saved[sum]
		present[n]++
		switch {
		case sum == noFile || sum == hashBytes(nil) || strings.HasPrefix(filepath.Base(local), ignoreFile):
		case !whole:
			w.complain(readText(w.machines[0].path(local)), "is damaged in "+local)
		case stripCopyMarks(local) != local && w.brought[stripCopyMarks(local)]: // the first answer to a joining device was outdated
		case w.chmodded[n]:
		case (w.dead[n] || w.deleted[n] != nil) && w.restored[n] && w.lacksNewest(local): // an old version is better than none
		case w.dead[n]:
			w.complain(n, "was gone in an earlier quiet phase, and has come back in "+local)
		case w.deleted[n] != nil && w.agreed[n] == 1 && !w.moved[n]:
			w.complain(n, "was replaced or deleted, and is still in "+local)
		}
	}
	for _, n := range w.saved {
		w.dead[n] = present[n] == 0
		if w.dead[n] && w.alive[n] {
			w.complain(n, "is not in the folder, although nobody has replaced or deleted it")
		}
		w.alive[n] = present[n] > 0
	}
	return present
}

// lacksNewest reports whether the newest version of a path was given up, or whether no device can know of it any more.
func (w *World) lacksNewest(local string) bool {
	remembers := func(m *machine) bool { return !m.forgot }
	return w.wasGivenUp(local) || !slices.ContainsFunc(w.machines, remembers)
}

// wasGivenUp reports whether a daemon has logged that no device has the newest version of a path.
func (w *World) wasGivenUp(local string) bool {
	line := regexp.MustCompile(`no device (has|can send) this version.* path="?` + regexp.QuoteMeta(local) + `"? id=`)
	return slices.ContainsFunc(w.machines, func(m *machine) bool { return line.MatchString(m.ReadLog()) })
}

// checkOldVersions checks that a machine still has what only others have replaced or deleted. Old versions are thinned out, but the first
// one of a path stays. That is the text of the last quiet phase, unless it was moved.
func (w *World) checkOldVersions(m *machine) {
	for _, n := range listTexts(m.Folder) {
		delete(m.held, n)
	}
	for n := range m.held {
		if w.agreed[n] > 0 && !w.moved[n] {
			w.complain(n, "was on "+m.Name+", and is neither in its folder nor in its old versions")
		}
	}
}

// complain fails the test with the history of a text, and the places that have it now.
func (w *World) complain(n text, what string) {
	what += w.findInHistory(fmt.Sprintf("s %d ", n))
	for _, path := range w.findCopies(n) {
		what += "\nit is in " + path
	}
	w.t.Errorf("step %d: text %d %s", w.step, n, what)
}

func (w *World) findInHistory(part string) (lines string) {
	for line := range bytes.Lines(w.history) {
		if bytes.Contains(line, []byte(part)) {
			lines += "\n" + string(bytes.TrimSpace(line))
		}
	}
	return lines
}
