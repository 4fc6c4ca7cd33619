package index

import (
	"io/fs"
	"iter"
	"math"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/pathtree"
	"github.com/p2pshare/p2pshare/share/names"
)

// Versions has a version for each of some paths, in half the memory that a Go map needs. The zero value is empty.
type Versions struct {
	tree    *pathtree.Tree
	usual   *pathtree.Map[usualFields]
	rare    map[names.Path]Version // the versions that have further fields
	devices []string               // the values of Version.By
}

// usualFields are the fields that most versions have. They contain no pointer.
type usualFields struct {
	stamp      Stamp
	id, was    content.ID
	size, time int64
	mode       fs.FileMode
	by         uint8 // position in Versions.devices
	rare       bool  // Versions.rare has the version
}

func newVersions() Versions {
	tree := pathtree.NewTree()
	return Versions{tree: tree, usual: pathtree.NewMap[usualFields](tree), rare: map[names.Path]Version{}, devices: []string{""}}
}

// Len returns the number of versions.
func (vs *Versions) Len() int {
	if vs.tree == nil {
		return 0
	}
	return vs.usual.Len()
}

// Get returns the version of p, or the zero value.
func (vs *Versions) Get(p names.Path) Version {
	if vs.tree == nil {
		return Version{}
	}
	return vs.unpack(p, vs.usual.Get(p))
}

func (vs *Versions) unpack(p names.Path, u usualFields) Version {
	if u.rare {
		return vs.rare[p]
	}
	return Version{Stamp: u.stamp, ID: u.id, Was: u.was, Size: u.size, Time: u.time, Mode: u.mode, By: vs.devices[u.by]}
}

// Set sets the version of p. The zero version removes the path.
func (vs *Versions) Set(p names.Path, v Version) {
	if vs.tree == nil {
		*vs = newVersions()
	}
	by := slices.Index(vs.devices, v.By)
	if by < 0 && len(vs.devices) <= math.MaxUint8 {
		by = len(vs.devices)
		vs.devices = append(vs.devices, v.By)
	}
	u := usualFields{stamp: v.Stamp, id: v.ID, was: v.Was, size: v.Size, time: v.Time, mode: v.Mode, by: uint8(max(by, 0))}
	u.rare = vs.unpack(p, u) != v
	if u.rare {
		vs.rare[p] = v
	} else {
		delete(vs.rare, p)
	}
	vs.usual.Set(p, u)
}

// All yields all versions, in no particular order. The caller may change them meanwhile.
func (vs *Versions) All() iter.Seq2[names.Path, Version] {
	return func(yield func(names.Path, Version) bool) {
		if vs.tree == nil {
			return
		}
		for p, u := range vs.usual.All() {
			if !yield(p, vs.unpack(p, u)) {
				return
			}
		}
	}
}
