package state

import (
	"maps"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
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
	deleted := 0
	left := 0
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

// ListMarkedExcluded returns the records at and below the directories with LocalFile.Excluded. The user may have deleted their files
// to gain space, which must not reach the other devices, even if the rule has ended.
func (s *Folder) ListMarkedExcluded() []names.Path {
	marked := map[names.Path]bool{}
	for dir, was := range s.Here.rare {
		if was.Excluded {
			marked[dir] = true
			for p := range s.Here.Below(dir) {
				marked[p] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(marked))
}

// GuardIgnoreFiles is called before the index changes, and its result afterwards. That enters the ignore files on this disk again
// that another device has deleted or replaced together with their directory, if the directory stays. The person there has meant
// the directory, and not the rules. It does the same if a version with other rules is lost.
// restored is true if the folder comes from a backup. newVersion returns the version for the file on this disk.
func (s *Folder) GuardIgnoreFiles(restored bool, newVersion func(names.Path) index.Version) (restore func()) {
	type stamps struct{ file, dir index.Stamp }
	before := map[names.Path]stamps{}
	for dir, files := range s.IgnoreFiles {
		for _, p := range files {
			before[p] = stamps{s.Get(p).Stamp, s.Get(dir).Stamp}
		}
	}
	return func() {
		var doomed []names.Path
		for p, was := range before {
			here := s.Here.Get(p)
			v := s.Get(p)
			dir := s.Get(index.Parent(p))
			if !index.IsFile(here.ID) || v.ID == here.ID || (dir.ID != index.Dir && index.Parent(p) != ".") {
				continue
			}
			madeAgain := dir.Stamp != was.dir && dir.Was != index.Dir
			// A deletion without a mode is forgotten, or comes from the first release. It does not tell whether the directory went too.
			unclear := v.Mode == 0 && index.Parent(p) != "."
			lostRules := slices.ContainsFunc(s.IgnoreFiles[index.Parent(p)], func(other names.Path) bool {
				return s.Get(other).GivenUp && s.Get(other).Stamp != before[other].file
			})
			// The index may have been set back by another backup, and then never had the rules of this one.
			unrelated := restored && v.Stamp != was.file && v.Was != here.ID && index.IsFile(v.ID)
			if madeAgain || lostRules || unrelated || (v.ID.IsZero() && (v.WithDir || unclear || (v.Stamp != was.file && s.WasEmptied(index.Parent(p))))) {
				doomed = append(doomed, p)
			}
		}
		slices.Sort(doomed)
		for _, p := range doomed {
			v := newVersion(p)
			v.Was, v.Time = content.ID{}, s.Here.Get(p).Identity.Mtime // as a new file, it conflicts with a replacement
			s.Edit(p, v)
		}
	}
}
