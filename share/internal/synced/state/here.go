package state

import (
	"io/fs"
	"iter"
	"path"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/losses"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/modes"
	"github.com/p2pshare/p2pshare/share/internal/synced/pathtree"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// LocalFiles has the LocalFile of each path that has one. Folder.SetLocalFile changes it.
type LocalFiles struct {
	tree  *pathtree.Tree
	usual *pathtree.Map[usualFields]
	rare  map[names.Path]LocalFile // the records that have further fields
}

// usualFields are the fields that most records have. They contain no pointer.
type usualFields struct {
	id                              content.ID
	identity                        disk.Identity
	arrived                         losses.Arrival
	mode, diskMode                  fs.FileMode
	executable, seemExecutable, own bool
	rare                            bool // LocalFiles.rare has the record
}

func newLocalFiles(tree *pathtree.Tree) LocalFiles {
	return LocalFiles{tree, pathtree.NewMap[usualFields](tree), map[names.Path]LocalFile{}}
}

// Get returns the record of p, or the zero value.
func (l *LocalFiles) Get(p names.Path) LocalFile { return l.unpack(p, l.usual.Get(p)) }

func (l *LocalFiles) unpack(p names.Path, u usualFields) LocalFile {
	if u.rare {
		return l.rare[p]
	}
	return u.unpack()
}

func (u usualFields) unpack() LocalFile {
	return LocalFile{ID: u.id, Identity: u.identity, Mode: u.mode, DiskMode: u.diskMode, Executable: u.executable, SeemExecutable: u.seemExecutable, Own: u.own,
		Arrived: u.arrived}
}

func packLocalFile(f LocalFile) usualFields {
	return usualFields{id: f.ID, identity: f.Identity, mode: f.Mode, diskMode: f.DiskMode, executable: f.Executable, seemExecutable: f.SeemExecutable, own: f.Own,
		arrived: f.Arrived}
}

func (l *LocalFiles) set(p names.Path, f LocalFile) {
	u := packLocalFile(f)
	u.rare = u.unpack() != f
	if u.rare {
		l.rare[p] = f
	} else {
		delete(l.rare, p)
	}
	l.usual.Set(p, u)
}

// All yields all records, in no particular order. The caller may change them meanwhile.
func (l *LocalFiles) All() iter.Seq2[names.Path, LocalFile] {
	return func(yield func(names.Path, LocalFile) bool) {
		for p, u := range l.usual.All() {
			if !yield(p, l.unpack(p, u)) {
				return
			}
		}
	}
}

// NewMarks returns an empty set of paths, for a scan.
func (l *LocalFiles) NewMarks() *pathtree.Marks { return l.usual.NewMarks() }

// In yields the records directly in dir. The state must not change meanwhile.
func (l *LocalFiles) In(dir names.Path) iter.Seq2[names.Path, LocalFile] {
	return l.selectRecords(l.tree.Children(dir))
}

// Below yields the records below dir at any depth. The state must not change meanwhile.
func (l *LocalFiles) Below(dir names.Path) iter.Seq2[names.Path, LocalFile] {
	return l.selectRecords(l.tree.Below(dir))
}

func (l *LocalFiles) selectRecords(paths iter.Seq[names.Path]) iter.Seq2[names.Path, LocalFile] {
	return func(yield func(names.Path, LocalFile) bool) {
		for p := range paths {
			if f := l.Get(p); f != (LocalFile{}) && !yield(p, f) {
				return
			}
		}
	}
}

// ListInScope yields the records whose local paths are at or below one in scope. The state must not change meanwhile.
func (s *Folder) ListInScope(scope map[string]bool) iter.Seq2[names.Path, LocalFile] {
	if _, whole := scope["."]; whole {
		return s.Here.All()
	}
	return s.Here.selectRecords(func(yield func(names.Path) bool) {
		for _, top := range s.findIndexPaths(scope) {
			if !yield(top) {
				return
			}
			for p := range s.Tree().Below(top) {
				if !yield(p) {
					return
				}
			}
		}
	})
}

// findIndexPaths returns the paths of the index that have one of these local paths, except those that are below another one.
func (s *Folder) findIndexPaths(locals map[string]bool) (found []names.Path) {
	for local := range locals {
		if !index.IsAtOrBelowAny(string(index.Parent(names.Path(local))), locals) {
			found = append(found, s.findByLocalPath(local)...)
		}
	}
	return found
}

// findByLocalPath is the reverse of FindLocalPath. Two records may have the same local name for a while.
func (s *Folder) findByLocalPath(local string) (found []names.Path) {
	if len(s.Renamed) == 0 || local == "." || local == "/" {
		return []names.Path{names.Path(local)}
	}
	name := path.Base(local)
	for _, dir := range s.findByLocalPath(path.Dir(local)) {
		if p := index.JoinPath(dir, name); s.Here.Get(p).Name == "" {
			found = append(found, p)
		}
		found = append(found, s.byLocalName[index.JoinPath(dir, name)]...)
	}
	return found
}

// noteChange is called after the version or the record of p has changed.
func (s *Folder) noteChange(p names.Path) {
	s.Unsaved.Set(p, true)
	v := s.Get(p)
	s.differing.Set(p, mayDiffer(v, s.Here.Get(p)) && (v.ID.IsZero() || !s.IsAway(p)))
}

// mayDiffer reports whether an update may have something to do at a path.
func mayDiffer(v index.Version, here LocalFile) bool {
	if v.ID.IsZero() {
		return here != LocalFile{}
	}
	return v.ID != here.ID || LacksTime(v, here) || v.IsExecutable() != here.Executable || (here.Mode != 0 && modes.OfVersion(v) != here.Mode)
}

// Differing yields the paths whose record has another content or mode than the index, or is left of an entry that the index lacks.
// It leaves out the entries that are Away. The caller may change the state meanwhile.
func (s *Folder) Differing() iter.Seq[names.Path] { return s.differing.Paths() }

// MayDiffer reports whether Differing yields p.
func (s *Folder) MayDiffer(p names.Path) bool { return s.differing.Get(p) }

// Lacking yields the paths at which the index has a content that this disk does not have there, including those that are Away.
func (s *Folder) Lacking(yield func(names.Path) bool) {
	for _, paths := range []iter.Seq[names.Path]{s.differing.Paths(), s.choices.Paths()} {
		for p := range paths {
			if id := s.Get(p).ID; !id.IsZero() && id != s.Here.Get(p).ID && !yield(p) {
				return
			}
		}
	}
}
