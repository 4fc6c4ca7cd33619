package state

import (
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/names"
)

// specialPaths has the paths of a state that need more care than others, so that no step has to search all paths for them.
type specialPaths struct {
	IgnoreFiles map[names.Path][]names.Path // by directory: the ignore files that it has or had
	GitIndexes  map[names.Path]bool         // the files that may be an index of git, and that package synced has not read yet
}

func newSpecialPaths() specialPaths {
	return specialPaths{IgnoreFiles: map[names.Path][]names.Path{}, GitIndexes: map[names.Path]bool{}}
}

// noteIfSpecial is called with each path whose version has changed.
func (s specialPaths) noteIfSpecial(p names.Path) {
	if dir := index.Parent(p); excludes.IsIgnoreFile(p) && !slices.Contains(s.IgnoreFiles[dir], p) {
		s.IgnoreFiles[dir] = append(s.IgnoreFiles[dir], p)
	}
}

// WasEmptied reports whether other devices have deleted most entries that a directory has on this disk, besides its ignore files.
func (s *Folder) WasEmptied(dir names.Path) bool {
	deleted, left := 0, 0
	for p, was := range s.Here.In(dir) {
		switch {
		case was.ID.IsZero() || excludes.IsIgnoreFile(p):
		case s.Get(p).ID.IsZero():
			deleted++
		default:
			left++
		}
	}
	return deleted > left
}

// WasExcluded reports whether p is below a directory that was excluded when this device last looked.
func (s *Folder) WasExcluded(p names.Path) bool {
	for dir := index.Parent(p); dir != "."; dir = index.Parent(dir) {
		if s.Here.Get(dir).Excluded {
			return true
		}
	}
	return false
}
