package synclab

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"golang.org/x/sys/unix"
)

// This file has what people do with their files.

// text is the number of a content that a person has saved. The content begins with it. 0: any other file, a directory, or nothing.
type text int

// textHead is the length of that beginning.
const textHead = 16

// usualPaths are few, so that people often change the same ones. Some are files on one device and directories on another.
var usualPaths = strings.Fields("a.txt b.txt c.doc d e f d/a.txt d/b d/c e/a.txt e/f e/f/g e/f/h f/a g/a g/b g/c h/i/j h/i/k")

// archive is a directory that nobody changes.
const archive = "archive"

// makeFilling returns the bytes that follow the beginning of each text.
var makeFilling = sync.OnceValue(func() []byte {
	filling := make([]byte, 18<<20)
	rand.NewChaCha8([32]byte{}).Read(filling)
	return filling
})

// readText returns the text of a file.
func readText(path string) text {
	f, err := os.Open(path)
	if err != nil {
		return 0
	}
	defer f.Close()
	return scanText(f)
}

func scanText(r io.Reader) (n text) {
	start := make([]byte, textHead)
	r.Read(start) // fails for a directory
	fmt.Sscan(string(start), &n)
	return n
}

// listTexts returns the texts of the files at and below a path.
func listTexts(path string) (all []text) {
	filepath.WalkDir(path, func(path string, e fs.DirEntry, err error) error {
		if err == nil && isNamedLikeText(e) {
			all = append(all, readText(path))
		}
		return nil
	})
	return slices.DeleteFunc(all, func(n text) bool { return n == 0 })
}

func isNamedLikeText(e fs.DirEntry) bool {
	return e.Type().IsRegular() && !strings.HasPrefix(e.Name(), ".")
}

// actAsPerson does one thing in the folder.
func (w *World) actAsPerson(m *machine) {
	resume := m.Halt()
	defer resume()
	if w.IntN(8) == 0 {
		w.workOnProject(m, resume)
		return
	}
	var present, copies []string
	for _, local := range m.listEntries() {
		if isWithin(local, archive) || isWithin(local, projects) || strings.HasPrefix(local, ignoreFile) {
			continue
		}
		present = append(present, local)
		if strings.Contains(filepath.Base(local), " (") {
			copies = append(copies, local)
		}
	}
	at, to := pickOne(w.Rand, usualPaths), pickOne(w.Rand, usualPaths)
	if len(present) > 0 && w.IntN(2) == 0 {
		at = pickOne(w.Rand, present)
	}
	if w.IntN(3) == 0 {
		to = fmt.Sprintf("%s-%d", to, w.step)
	}
	switch k := w.IntN(100); {
	case k < 8+len(present)/4: // the folder must not grow for ever
		w.deleteEntry(m, at)
	case k < 60 && !m.full:
		w.saveFile(m, at, w.pickSize(), resume)
	case k < 63 && !m.full:
		w.keepOpen(m, at)
	case k < 65:
		w.truncateFile(m, at)
	case k < 67:
		w.touchFile(m, at)
	case k < 72:
		w.changeMode(m, at)
	case k < 84:
		w.moveEntry(m, at, to)
	case k < 87:
		w.moveEntry(m, filepath.Dir(at), to)
	case k < 93 && !m.full:
		w.copyFile(m, at, to)
	case len(copies) > 0:
		at = pickOne(w.Rand, copies)
		mark, end := strings.LastIndex(at, " ("), strings.LastIndex(at, ")")
		w.moveEntry(m, at, at[:mark]+at[end+1:])
	}
}

func pickOne[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }

// giveUp records that a person destroys what is at a path. It returns false if that is precious.
func (w *World) giveUp(m *machine, local string) bool {
	texts := listTexts(m.path(local))
	if slices.ContainsFunc(texts, func(n text) bool { return w.precious[n] }) {
		return false
	}
	for _, n := range texts {
		w.record(m, "destroys %d in %s", n, local)
		if !m.joins { // a join deletes nothing
			w.deleted[n] = m
		}
		w.noteReplaced(m, n)
		delete(w.alive, n)
		delete(w.perhapsAlive, n)
		delete(m.held, n)
		w.lives[n].damaged = false
	}
	for _, name := range listSecrets(m.path(local)) {
		delete(m.secrets, name)
	}
	return true
}

func (w *World) deleteEntry(m *machine, local string) {
	if w.giveUp(m, local) && exists(m.path(local)) {
		w.count["deletions"]++
		w.record(m, "deletes %s", local)
		w.forgetChmodsOfDir(local)
		must(m.t, os.RemoveAll(m.path(local)))
	}
}

func (w *World) truncateFile(m *machine, local string) {
	if readText(m.path(local)) != 0 && w.giveUp(m, local) {
		w.count["truncations"]++
		w.record(m, "empties %s", local)
		m.emptyFile(local)
	}
}

func (w *World) touchFile(m *machine, local string) {
	if n := readText(m.path(local)); n != 0 {
		w.count["touches"]++
		w.chmodded[n] = true
		w.record(m, "touches %d in %s", n, local)
		m.setTime(local, time.Now())
	}
}

// makeRoom makes the parents of a path directories, and removes a directory at the path. A file there stays, and is given up.
func (w *World) makeRoom(m *machine, local string) bool {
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

// pickSize returns the size of a text. One of twenty has several chunk groups, most of which other texts have as well.
func (w *World) pickSize() int {
	size := w.IntN(2000)
	if w.IntN(20) == 0 {
		size += 2*content.GroupSize + w.IntN(content.GroupSize)
	}
	return size
}

// createText opens a file for a new text, which it returns. The file is nil if the daemon was halted while it asked whether the
// file has a writer, or if it is read-only and the test runs without root.
func (w *World) createText(m *machine, local string, size int) (f *os.File, n text, data []byte) {
	f, err := os.OpenFile(m.path(local), os.O_WRONLY|os.O_CREATE|os.O_TRUNC|syscall.O_NONBLOCK, pickOne(w.Rand, fileModes))
	if errors.Is(err, syscall.EWOULDBLOCK) || errors.Is(err, fs.ErrPermission) {
		delete(w.deleted, readText(m.path(local)))
		return nil, 0, nil
	}
	must(m.t, err)
	n, filling := text(len(w.saved)+1), makeFilling()
	if size == w.FilmSize {
		filling = filling[w.IntN(content.GroupSize):] // it has to be downloaded
	}
	data = append(fmt.Appendf(nil, "%-*d\n", textHead-1, n), filling[:size]...)
	w.saved[hashBytes(data)], w.alive[n], w.precious[n], m.held[n] = n, true, w.IntN(5) == 0, true
	w.lives[n] = &life{size: int64(len(data)), names: map[string]bool{nameFile(local): true}}
	w.record(m, "saves %d in %s with the mode %o", n, local, w.noteMode(m, original{text: n}, local))
	return f, n, data
}

// finishText writes the end of a text, and gives the file the time of its machine.
func (m *machine) finishText(f *os.File, data []byte, from int) {
	defer f.Close()
	_, err := f.WriteAt(data[from:], int64(from))
	must(m.t, err)
	now := unix.NsecToTimeval(time.Now().Add(m.clockError).UnixNano())
	must(m.t, unix.Futimes(int(f.Fd()), []unix.Timeval{now, now}))
}

// saveFile saves a new text, in place or by a rename. In place, the daemon runs again when half of it is written.
func (w *World) saveFile(m *machine, local string, size int, resume func()) {
	if !w.makeRoom(m, local) {
		return
	}
	written := local + pickOne(w.Rand, []string{"", ".tmp"})
	f, _, data := w.createText(m, written, size)
	if f == nil {
		return
	}
	half := max(textHead, len(data)/2)
	_, err := f.Write(data[:half])
	must(m.t, err)
	if written == local {
		resume()
	}
	m.finishText(f, data, half)
	w.count["saves"]++
	if written != local {
		m.rename(written, local)
	}
}

// noteMoved records that a person has put the contents at a path there.
func (w *World) noteMoved(m *machine, how, from, to string) {
	w.count[how]++
	w.record(m, "%s %s to %s", how, from, to)
	items := m.look()
	for _, local := range slices.Sorted(maps.Keys(items)) {
		if n := items[local].text; n != 0 && isWithin(local, to) {
			w.record(m, "%s %d from %s to %s", how, n, from, to)
			w.moved[n] = true
			m.held[n] = true
			w.lives[n].noteName(local)
			delete(w.dead, n) // a restored backup has it until its device has caught up
			w.noteMode(m, original{text: n}, local)
			for _, o := range m.open {
				if o.text == n && w.restored[o.earlier] {
					w.moved[o.earlier] = true
					delete(w.dead, o.earlier)
				}
			}
		}
	}
}

func isWithin(local, dir string) bool { return strings.HasPrefix(local+"/", dir+"/") }

func (w *World) moveEntry(m *machine, from, to string) {
	info, err := os.Lstat(m.path(from))
	if err != nil || from == "." || isWithin(from, to) || isWithin(to, from) || !w.makeRoom(m, to) {
		return
	}
	if info.IsDir() {
		w.count["directories moved"]++
		w.forgetChmodsOfDir(from)
		must(m.t, os.RemoveAll(m.path(to)))
	}
	m.rename(from, to)
	if strings.Contains(from, " (") && !strings.Contains(to, " (") {
		w.count["conflict copies moved"]++
	}
	w.noteMoved(m, "moves", from, to)
}

func (w *World) copyFile(m *machine, from, to string) {
	it, _ := m.lookAt(from)
	if it.text == 0 || it.size > int64(w.FilmSize) || m.hasOpen(it.text) || isWithin(from, to) || isWithin(to, from) || !w.makeRoom(m, to) {
		return
	}
	data, err := os.ReadFile(m.path(from))
	must(m.t, err)
	must(m.t, os.WriteFile(m.path(to+".tmp"), data, it.mode))
	m.rename(to+".tmp", to)
	w.noteMoved(m, "copies", from, to)
}
