package synclab

import (
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// This file has what disks do to single files. A damaged file keeps its time, and the beginning that names its text.

// rotFile changes one byte through a memory map. It reports whether that has left no trace, as on a failing disk. That is so
// on a tmpfs, while other file systems set the ctime.
func (w *World) rotFile(m *machine, local string) (traceless bool) {
	before, _ := m.lookAt(local)
	w.damageFile(m, local, "rotten files", func(f *os.File, size int) error {
		data, err := unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
		if err != nil {
			return err
		}
		at := textHead + w.IntN(size-textHead)
		copy(data[at:], []byte{^data[at]}) // a page that was read first is written without a fault
		return unix.Munmap(data)
	})
	after, _ := m.lookAt(local)
	return after.changed == before.changed
}

// cutFile shortens a file, as the check of a disk does after a crash.
func (w *World) cutFile(m *machine, local string) {
	w.damageFile(m, local, "shortened files", func(f *os.File, size int) error {
		return f.Truncate(int64(textHead + w.IntN(size-textHead)))
	})
}

func (w *World) damageFile(m *machine, local, kind string, damage func(f *os.File, size int) error) {
	defer m.Halt()()
	before, err := os.Stat(m.path(local))
	must(m.t, err)
	w.noteFault(m, kind, local, readText(m.path(local)))
	f, err := os.OpenFile(m.path(local), os.O_RDWR, 0)
	if errors.Is(err, fs.ErrPermission) { // it is read-only, and the test runs without root
		must(m.t, os.Chmod(m.path(local), before.Mode()|0o200))
		f, err = os.OpenFile(m.path(local), os.O_RDWR, 0)
		err = errors.Join(err, os.Chmod(m.path(local), before.Mode()))
	}
	must(m.t, err)
	must(m.t, errors.Join(damage(f, int(before.Size())), f.Close()))
	after, err := os.Stat(m.path(local))
	must(m.t, err)
	if !after.ModTime().Equal(before.ModTime()) {
		must(m.t, os.Chtimes(m.path(local), before.ModTime(), before.ModTime())) // the system would report one time alone as a write
	}
}

// noteDamaged records that the damaged copy of a text may spread, because a device may take it for an edit.
func (w *World) noteDamaged(n text) {
	delete(w.alive, n)
	w.lives[n].damaged = true
}
