package listing

import (
	"cmp"
	"io"
	"io/fs"
	"iter"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// BeginAttrs sets the line for the shared directory itself. If root is the zero value, there is no such line.
// WriteAttrs or EndAttrs writes this line later, at its place in the order of paths.
func (f *File) BeginAttrs(root disk.Attrs) { f.root = root }

// EndAttrs must be called after the last WriteAttrs.
func (f *File) EndAttrs() error { return f.writeRootLineIfDue("") }

// WriteAttrs writes the attributes of one entry. It skips an entry without a path, one whose time or mode is
// out of range, and a second entry with the same path.
func (f *File) WriteAttrs(a disk.Attrs) error {
	if a.Path == "" || !a.Fits() {
		return nil
	}
	if err := f.writeRootLineIfDue(a.Path); err != nil {
		return err
	}
	if a.Path <= f.last {
		return nil // if the directory has changed during the walk, there may be two entries for one path: keep the first one
	}
	f.last = a.Path
	f.line = disk.AppendAttrs(f.line[:0], a)
	return f.writeLine()
}

// writeRootLineIfDue writes the line for the shared directory itself, unless it belongs after the next line. The
// parameter next is the path of the next line, or empty after the last one.
func (f *File) writeRootLineIfDue(next names.Path) error {
	a := f.root
	if a.Path == "" || (next != "" && next < a.Path) {
		return nil
	}
	f.root = disk.Attrs{}
	return f.WriteAttrs(a)
}

// Attrs yields all attributes, from the beginning of the document.
func (f *File) Attrs() iter.Seq2[disk.Attrs, error] {
	return disk.ReadAttrs(io.NewSectionReader(f.file, 0, f.size))
}

// AttrsWalk looks up the attributes of files in the order of the listing.
type AttrsWalk struct {
	next func() (disk.Attrs, error, bool)
	stop func()
	at   disk.Attrs
	seek *io.SectionReader // nil, or the attributes, in which Of may skip lines
	// above has the lines whose paths are prefixes of the path that was last passed to Of(). They may belong
	// to its parent directories.
	above []disk.Attrs
}

// WalkAttrs returns an AttrsWalk through f. If f is nil, there are no attributes. The caller must call Stop.
func WalkAttrs(f *File) *AttrsWalk {
	if f == nil {
		return &AttrsWalk{stop: func() {}}
	}
	w := &AttrsWalk{}
	w.next, w.stop = iter.Pull2(f.Attrs())
	return w
}

// WalkAttrsIn is like WalkAttrs for attributes that are not in a File.
func WalkAttrsIn(attrs *io.SectionReader) *AttrsWalk {
	w := &AttrsWalk{}
	w.next, w.stop = iter.Pull2(disk.ReadAttrs(io.NewSectionReader(attrs, 0, attrs.Size())))
	return w
}

// SeekAttrs is like WalkAttrs, but Of reads only a small part of a long file if the paths are far apart. DirMode
// must not be called.
func SeekAttrs(f *File) *AttrsWalk {
	if f == nil {
		return WalkAttrs(nil)
	}
	return SeekAttrsIn(io.NewSectionReader(f.file, 0, f.size))
}

// SeekAttrsIn is like SeekAttrs for attributes that are not in a File.
func SeekAttrsIn(attrs *io.SectionReader) *AttrsWalk {
	w := &AttrsWalk{seek: attrs}
	w.next, w.stop = iter.Pull2(disk.ReadAttrs(attrs))
	return w
}

// skipTo continues the walk shortly before p.
func (w *AttrsWalk) skipTo(p names.Path) {
	w.stop()
	r := io.NewSectionReader(w.seek, 0, w.seek.Size())
	if err := seekNearPath(r, w.seek.Size(), string(p), attrsPath); err != nil {
		w.next = nil
		return
	}
	w.next, w.stop = iter.Pull2(disk.ReadAttrs(r))
}

// Stop ends the walk. It may be called twice.
func (w *AttrsWalk) Stop() { w.stop() }

// Of returns the attributes of the file at p, or the zero value if there are none. p must sort after the
// paths of all earlier calls.
func (w *AttrsWalk) Of(p names.Path) disk.Attrs {
	begins := func(a disk.Attrs) bool { return a.Path != "" && strings.HasPrefix(string(p), string(a.Path)) }
	for len(w.above) > 0 && !begins(w.above[len(w.above)-1]) {
		w.above = w.above[:len(w.above)-1]
	}
	for read := 0; w.next != nil && w.at.Path < p; read++ {
		if begins(w.at) {
			w.above = append(w.above, w.at)
		}
		isFirst := read == 0 && w.at.Path == ""
		if w.seek != nil && (isFirst || read == skipAfter) {
			w.skipTo(p)
			if w.next == nil {
				break
			}
		}
		a, err, ok := w.next()
		if !ok || err != nil {
			w.next = nil
		}
		w.at = a
	}
	if w.at.Path == p {
		return w.at
	}
	return disk.Attrs{}
}

// DirMode returns the mode with which to create the directory dir. dir must be the path that was last passed
// to Of, or one of its parent directories.
func (w *AttrsWalk) DirMode(dir names.Path) fs.FileMode {
	line := w.at
	for _, a := range w.above {
		if a.Path == dir {
			line = a
		}
	}
	if line.Path == dir {
		return line.Mode | 0o700
	}
	return disk.UsualDirMode
}

// DirMode returns the mode with which to create the directory at p; the empty path is the shared directory
// itself. If f is nil, the attributes are unknown. The directory is then private, because the original may be.
func (f *File) DirMode(p names.Path) fs.FileMode {
	if f == nil {
		return 0o700
	}
	p = cmp.Or(p, disk.AttrsRoot)
	w := WalkAttrs(f)
	defer w.Stop()
	w.Of(p)
	return w.DirMode(p)
}
