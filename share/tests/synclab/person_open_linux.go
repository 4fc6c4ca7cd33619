package synclab

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// openFile is a file that a program of a person has open for writing. Its text is precious.
type openFile struct {
	*os.File
	text    text
	earlier text   // what the file had before; other devices keep that until the file is closed
	data    []byte // only its beginning is written so far; nil: the program changes nothing
	closeAt int    // a step
}

// keepOpen opens a file for some steps, to write a new text or nothing. Often the person renames it or its directory at once.
func (w *World) keepOpen(m *machine, local string) {
	o := &openFile{text: readText(m.path(local)), closeAt: w.step + w.IntN(4*w.FaultSteps)}
	if w.alive[o.text] && w.IntN(2) == 0 {
		o.File, _ = os.OpenFile(m.path(local), os.O_WRONLY|syscall.O_NONBLOCK, 0) // see createText
	} else if w.makeRoom(m, local) {
		o.earlier = o.text
		o.File, o.text, o.data = w.createText(m, local, w.pickSize())
	}
	if o.File == nil {
		return
	}
	if o.data != nil { // with its whole size, because the disk may be full later
		_, err := o.Write(append(o.data[:textHead:textHead], make([]byte, len(o.data)-textHead)...))
		must(m.t, err)
	}
	m.open = append(m.open, o)
	w.precious[o.text] = true
	w.count["open files"]++
	w.record(m, "opens %d in %s", o.text, local)
	if from := pickOne(w.Rand, []string{local, filepath.Dir(local), ".", "."}); from != "." {
		w.moveEntry(m, from, fmt.Sprintf("%s-%d", pickOne(w.Rand, usualPaths), w.step))
	}
}

func (m *machine) hasOpen(n text) bool {
	return slices.ContainsFunc(m.open, func(o *openFile) bool { return o.text == n })
}

func (w *World) closeDueFiles(m *machine) {
	m.open = slices.DeleteFunc(m.open, func(o *openFile) bool {
		if o.closeAt > w.step {
			return false
		}
		w.record(m, "closes %d ", o.text)
		if o.data != nil {
			m.finishText(o.File, o.data, 0)
		}
		o.Close()
		return true
	})
}

func (w *World) closeFiles(m *machine) {
	for _, o := range m.open {
		o.closeAt = 0
	}
	w.closeDueFiles(m)
}

// describeMissingOpenFile names a machine that has lost a file from the last quiet phase, although a program elsewhere only has
// it open, perhaps under a new name. It returns "" if there is none.
func (w *World) describeMissingOpenFile() string {
	for _, m := range w.machines {
		for _, o := range m.open {
			for _, other := range w.machines {
				if w.agreed[o.text] == 0 || other == w.unlucky {
					continue
				}
				if !slices.ContainsFunc(slices.Collect(maps.Values(other.seen)), func(it item) bool { return it.text == o.text }) {
					return fmt.Sprintf("%s lacks text %d, which is open on %s%s", other.Name, o.text, m.Name, w.findInHistory(fmt.Sprintf("s %d ", o.text)))
				}
			}
		}
	}
	return ""
}
