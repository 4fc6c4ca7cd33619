package e2e

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// This file has what the people of TestSyncSurvivesFaults do with their files, and what they expect after that.

// text is the number of a content that a person has saved. The content begins with it. 0: a directory, or nothing.
type text int

// expectations are what people know about their texts.
type expectations struct {
	saved    map[[sha256.Size]byte]text
	alive    map[text]bool // nobody has replaced or deleted it, so it must be in the folder
	precious map[text]bool // nobody will replace or delete it before the next quiet phase
	agreed   map[text]int  // how often the folder had it in the last quiet phase
	moved    map[text]bool // since then, a person has moved or copied it, or has asked to get it back
	deleted  map[text]bool // since then, a person has replaced or deleted it
	dead     map[text]bool // it was missing in a quiet phase, and must not come back
}

// usualPaths are few, so that people often change the same ones. Some are files on one device and directories on another.
var usualPaths = strings.Fields("a.txt b.txt c.doc d e f d/a.txt d/b d/c e/a.txt e/f e/f/g e/f/h f/a g/a g/b g/c h/i/j h/i/k")

// archive is a directory that nobody changes, and archived the number of its files.
const archive, archived = "archive", 10

// readText returns the text of a file.
func readText(path string) (n text) {
	if f, err := os.Open(path); err == nil {
		defer f.Close()
		start := make([]byte, 16)
		f.Read(start) // fails for a directory
		fmt.Sscan(string(start), &n)
	}
	return n
}

// listTexts returns the texts of the files at and below a path.
func listTexts(path string) (all []text) {
	filepath.WalkDir(path, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() && !strings.HasPrefix(e.Name(), ".") {
			all = append(all, readText(path))
		}
		return nil
	})
	return slices.DeleteFunc(all, func(n text) bool { return n == 0 })
}

// haltDaemon stops the daemon wherever it is, so that a person knows exactly which content a change destroys. The function
// resume may be called more than once.
func (m *machine) haltDaemon() (resume func()) {
	if m.daemon == nil {
		return func() {}
	}
	p := m.daemon.cmd.Process
	noError(m.t, p.Signal(syscall.SIGSTOP))
	for unix.Waitid(unix.P_PID, p.Pid, new(unix.Siginfo), unix.WSTOPPED|unix.WEXITED|unix.WNOWAIT, nil) == unix.EINTR {
	}
	if strings.Contains(m.daemon.proc(m.t, "status"), "(zombie)") {
		m.t.Fatalf("the daemon of %s has ended\n%.5000s", m.name, m.daemon.stderr)
	}
	return func() { p.Signal(syscall.SIGCONT) }
}

// actAsPerson saves, deletes, moves or copies something, or moves a conflict copy back.
func (w *syncWorld) actAsPerson(m *machine) {
	resume := m.haltDaemon()
	defer resume()
	var present, copies []string
	m.walkFolder(func(local string, _ fs.DirEntry) {
		if !strings.HasPrefix(local, archive) {
			present = append(present, local)
		}
		if strings.Contains(filepath.Base(local), " (") {
			copies = append(copies, local)
		}
	})
	at, to := pickOne(w.Rand, usualPaths), pickOne(w.Rand, usualPaths)
	if len(present) > 0 && w.IntN(2) == 0 {
		at = pickOne(w.Rand, present)
	}
	if w.IntN(3) == 0 {
		to = fmt.Sprintf("%s-%d", to, w.step)
	}
	switch k := w.IntN(100); {
	case k < 10+len(present)/4: // the folder must not grow for ever
		w.deleteEntry(m, at)
	case k < 70 && !m.full:
		w.saveFile(m, at, resume)
	case k < 85:
		w.moveEntry(m, at, to)
	case k < 92 && !m.full:
		w.copyFile(m, at, to)
	case len(copies) > 0:
		at = pickOne(w.Rand, copies)
		mark, end := strings.LastIndex(at, " ("), strings.LastIndex(at, ")")
		w.moveEntry(m, at, at[:mark]+at[end+1:])
	}
}

func pickOne[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }

// giveUp records that a person destroys what is at a path. It returns false if that is precious.
func (w *syncWorld) giveUp(m *machine, local string) bool {
	texts := listTexts(m.path(local))
	if slices.ContainsFunc(texts, func(n text) bool { return w.precious[n] }) {
		return false
	}
	for _, n := range texts {
		w.record(m, "destroys %d in %s", n, local)
		w.deleted[n] = true
		delete(w.alive, n)
		delete(m.held, n)
	}
	return true
}

func (w *syncWorld) deleteEntry(m *machine, local string) {
	if w.giveUp(m, local) && exists(m.path(local)) {
		w.count["deletions"]++
		noError(m.t, os.RemoveAll(m.path(local)))
	}
}

// makeRoom makes the parents of a path directories, and removes a directory at the path. A file there stays, and is given up.
func (w *syncWorld) makeRoom(m *machine, local string) bool {
	for dir := filepath.Dir(local); dir != "."; dir = filepath.Dir(dir) {
		if info, err := os.Lstat(m.path(dir)); err == nil && !info.IsDir() {
			w.deleteEntry(m, dir)
		}
	}
	if os.MkdirAll(filepath.Dir(m.path(local)), 0o777) != nil {
		return false // the file in the way is precious
	}
	if info, err := os.Lstat(m.path(local)); err == nil && info.IsDir() {
		if w.IntN(4) == 0 {
			w.deleteEntry(m, local)
		}
		return !exists(m.path(local))
	}
	return w.giveUp(m, local)
}

// makeText returns a new content. One of twenty has several chunk groups, most of which other contents have as well.
func (w *syncWorld) makeText(m *machine, local string) []byte {
	n, size := text(len(w.saved)+1), w.IntN(2000)
	if w.IntN(20) == 0 {
		size += 2*group + w.IntN(group)
	}
	data := append(fmt.Appendf(nil, "%-15d\n", n), w.filling[:size]...)
	w.saved[sha256.Sum256(data)], w.alive[n], w.precious[n], m.held[n] = n, true, w.IntN(5) == 0, true
	w.record(m, "saves %d in %s", n, local)
	return data
}

// saveFile saves a new content, in place or by a rename. In place, the daemon runs again when half of it is written.
func (w *syncWorld) saveFile(m *machine, local string, resume func()) {
	if !w.makeRoom(m, local) {
		return
	}
	path, inPlace := m.path(local), w.IntN(2) == 0
	if !inPlace {
		path += ".tmp"
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC|syscall.O_NONBLOCK, 0o666)
	if errors.Is(err, syscall.EWOULDBLOCK) { // the daemon was halted while it asked whether the file has a writer
		w.moved[readText(path)] = true
		return
	}
	noError(m.t, err)
	defer f.Close()
	data := w.makeText(m, local)
	half := max(16, len(data)/2)
	_, err = f.Write(data[:half])
	if noError(m.t, err); inPlace {
		resume()
	}
	_, err = f.Write(data[half:])
	noError(m.t, err)
	now := unix.NsecToTimeval(time.Now().Add(m.clockError).UnixNano())
	noError(m.t, unix.Futimes(int(f.Fd()), []unix.Timeval{now, now}))
	if w.count["saves"]++; !inPlace {
		noError(m.t, os.Rename(path, m.path(local)))
	}
}

// noteMoved records that a person has put the contents at a path there.
func (w *syncWorld) noteMoved(m *machine, how, from, to string) {
	w.count[how]++
	for _, n := range listTexts(m.path(to)) {
		w.record(m, "%s %d from %s to %s", how, n, from, to)
		w.moved[n], m.held[n] = true, true
		delete(w.dead, n) // a restored backup has it until its device has caught up
	}
}

func isWithin(local, dir string) bool { return strings.HasPrefix(local+"/", dir+"/") }

func (w *syncWorld) moveEntry(m *machine, from, to string) {
	info, err := os.Lstat(m.path(from))
	if err != nil || isWithin(from, to) || isWithin(to, from) || !w.makeRoom(m, to) {
		return
	}
	if info.IsDir() {
		noError(m.t, os.RemoveAll(m.path(to)))
	}
	m.rename(from, to)
	if strings.Contains(from, " (") && !strings.Contains(to, " (") {
		w.count["conflict copies moved"]++
	}
	w.noteMoved(m, "moves", from, to)
}

func (w *syncWorld) copyFile(m *machine, from, to string) {
	data, err := os.ReadFile(m.path(from))
	if err != nil || isWithin(from, to) || isWithin(to, from) || !w.makeRoom(m, to) {
		return
	}
	m.write(to+".tmp", string(data))
	m.rename(to+".tmp", to)
	w.noteMoved(m, "copies", from, to)
}

// checkTexts checks the folders when they have become equal, and begins the expectations for the next quiet phase.
func (w *syncWorld) checkTexts() {
	present := map[text]int{}
	for local, sum := range w.machines[0].readFolder() {
		n, whole := w.saved[sum]
		switch present[n]++; {
		case sum == [sha256.Size]byte{}:
		case !whole:
			w.complain(readText(w.machines[0].path(local)), "is damaged in "+local)
		case w.dead[n]:
			w.complain(n, "was gone in an earlier quiet phase, and has come back in "+local)
		case w.deleted[n] && w.agreed[n] == 1 && !w.moved[n]:
			w.complain(n, "was replaced or deleted, and is still in "+local)
		}
	}
	for _, n := range w.saved {
		if w.dead[n] = present[n] == 0; w.dead[n] && w.alive[n] {
			w.complain(n, "is not in the folder, although nobody has replaced or deleted it")
		}
		w.alive[n] = present[n] > 0
	}
	for _, m := range w.machines {
		for _, n := range listTexts(m.folder) {
			delete(m.held, n)
		}
		for n := range m.held {
			w.complain(n, "was on "+m.name+", and is neither in its folder nor in its old versions")
		}
		m.held = maps.Clone(w.alive)
		maps.DeleteFunc(m.held, func(_ text, alive bool) bool { return !alive })
	}
	w.agreed, w.precious, w.moved, w.deleted = present, map[text]bool{}, map[text]bool{}, map[text]bool{}
}

// record adds a line to the history.
func (w *syncWorld) record(m *machine, format string, args ...any) {
	w.history = fmt.Appendf(w.history, "%s step %d: %s %s\n", time.Now().Format("15:04:05.000"), w.step, m.name, fmt.Sprintf(format, args...))
}

// complain fails the test with the history of a text, and the places that have it now.
func (w *syncWorld) complain(n text, what string) {
	for line := range bytes.Lines(w.history) {
		if bytes.Contains(line, fmt.Appendf(nil, "s %d ", n)) {
			what += "\n" + string(bytes.TrimSpace(line))
		}
	}
	for _, m := range w.machines {
		for local, sum := range readSums(w.t, m.folder) {
			if w.saved[sum] == n {
				what += "\n" + m.name + " has it in " + local
			}
		}
	}
	w.t.Errorf("step %d: text %d %s", w.step, n, what)
}
