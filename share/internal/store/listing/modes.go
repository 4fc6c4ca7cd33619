package listing

import (
	"io/fs"
	"iter"
	"math"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// ModeChange is the mode that a publisher gives an entry, and the one that it had before.
type ModeChange struct {
	Path      names.Path
	Mode, Was fs.FileMode
	IsKnown   bool // Was is known
}

// IsNarrowed reports whether other users may have fewer rights than before.
func (c ModeChange) IsNarrowed() bool { return !c.IsKnown || c.Was&^c.Mode&0o077 != 0 }

// ListModeChanges yields the modes that differ between two versions of attributes. If earlier is nil or damaged, it yields all.
// A path may be that of no entry.
func ListModeChanges(earlier, now *File) iter.Seq2[ModeChange, error] {
	if earlier == nil {
		return listAllModes(now)
	}
	touched, err := DiffAttrs(earlier, now, math.MaxInt)
	if err != nil {
		return listAllModes(now)
	}

	return func(yield func(ModeChange, error) bool) {
		before, after := SeekAttrs(earlier), SeekAttrs(now)
		defer before.Stop()
		defer after.Stop()

		for _, p := range touched {
			c := ModeChange{Path: p, Mode: modeOf(after.Of(p)), Was: modeOf(before.Of(p)), IsKnown: true}
			if c.Mode != c.Was && !yield(c, nil) {
				return
			}
		}
	}
}

func listAllModes(now *File) iter.Seq2[ModeChange, error] {
	return func(yield func(ModeChange, error) bool) {
		for a, err := range now.Attrs() {
			if !yield(ModeChange{Path: a.Path, Mode: a.Mode}, err) {
				return
			}
		}
	}
}

// modeOf returns the mode of an entry. A usual directory has no line in the attributes.
func modeOf(a disk.Attrs) fs.FileMode {
	if a.Path == "" {
		return disk.UsualDirMode
	}
	return a.Mode
}

// AttrsFinder looks up the attributes of files in the order of the listing; see AttrsWalk.
type AttrsFinder interface {
	Of(names.Path) disk.Attrs
	DirMode(names.Path) fs.FileMode
	Stop()
}

// SearchAttrs is like WalkAttrs, but searches for each line. That is faster for a few files of a large directory.
func SearchAttrs(f *File) AttrsFinder {
	if f == nil {
		return WalkAttrs(nil)
	}
	return attrsSearch{f}
}

type attrsSearch struct{ file *File }

func (s attrsSearch) Of(p names.Path) disk.Attrs {
	a, _ := firstAttrsFrom(s.file.Section(), s.file.size, p) // as in AttrsWalk, an unreadable line counts as none
	if a.Path != p {
		return disk.Attrs{}
	}
	return a
}

func (s attrsSearch) DirMode(dir names.Path) fs.FileMode { return modeOf(s.Of(dir)) | 0o700 }

func (attrsSearch) Stop() {}
