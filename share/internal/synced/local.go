package synced

import (
	"cmp"
	"io/fs"
	"path"
	"path/filepath"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/names"
)

// A path of the index is a names.Path. Its path on this disk is a string with '/', called local.

// localFile is what was at a path on this disk when this device last looked, or last wrote there.
type localFile struct {
	ID       content.ID    `json:"id,omitzero"` // zero: nothing was there
	Identity disk.Identity `json:"identity,omitzero"`
	// Name is the name on this disk if it differs from that in the index, as a_b does from a:b on Windows.
	Name string `json:"name,omitempty"`

	Executable     bool `json:"x,omitempty"`      // in the index
	SeemExecutable bool `json:"disk_x,omitempty"` // on this disk, which may not store the mode

	Mode     fs.FileMode `json:"mode,omitempty"`      // in the index, when the two last agreed; see modes.go
	DiskMode fs.FileMode `json:"disk_mode,omitempty"` // on this disk; 0: an earlier version has made the record

	Own bool `json:"own,omitempty"` // no other device may ever have had the content, so its old version is kept for ever

	Excluded bool    `json:"excluded,omitempty"` // see scan.markExcluded
	Git      gitWork `json:"git,omitzero"`
}

// state is all that a device knows about the files of a folder. The journal stores it.
type state struct {
	*index.Index
	specialPaths
	here    map[names.Path]localFile
	renamed map[names.Path]names.Path // the directory of a path and its localFile.Name, in NFC -> the path
	unsaved map[names.Path]bool       // the paths whose records are not in the journal yet

	commit int64 // see journalLine.Commit

	files, size int64 // of the files in here
	counted     int64 // number of those that count for the question; see question.go
}

func newState() *state {
	s := &state{Index: index.New(newRandomRunID()), here: map[names.Path]localFile{}, renamed: map[names.Path]names.Path{}, unsaved: map[names.Path]bool{}}
	s.specialPaths = newSpecialPaths()
	s.Changed = func(p names.Path) { s.unsaved[p] = true; s.noteIfSpecial(p) }
	return s
}

// setLocalFile records what is on the disk at p.
func (s *state) setLocalFile(p names.Path, now localFile) {
	was := s.here[p]
	if now = s.withGitWork(p, now); now == was {
		return
	}
	s.countFile(p, was, -1)
	s.countFile(p, now, 1)
	if was.Name != "" {
		delete(s.renamed, joinPath(index.Parent(p), names.Normalize(was.Name)))
	}
	if now.Name != "" {
		s.renamed[joinPath(index.Parent(p), names.Normalize(now.Name))] = p
	}
	if s.here[p], s.unsaved[p] = now, true; now == (localFile{}) {
		delete(s.here, p)
	}
}

func (s *state) countFile(p names.Path, f localFile, sign int64) {
	if index.IsFile(f.ID) {
		s.files, s.size = s.files+sign, s.size+sign*f.Identity.Size
	}
	if countsAsLossIfGone(p, f) {
		s.counted += sign
	}
}

// findLocalPath returns the path of p on this disk.
func (s *state) findLocalPath(p names.Path) string {
	if len(s.renamed) == 0 || p == "." {
		return string(p)
	}
	return joinPath(s.findLocalPath(index.Parent(p)), s.findLocalName(p))
}

func (s *state) findLocalName(p names.Path) string {
	return cmp.Or(s.here[p].Name, path.Base(string(p)))
}

// findIndexPath returns the path in the index for a name on the disk, which is in NFC.
func (s *state) findIndexPath(dir names.Path, name names.Name) names.Path {
	p := joinPath(dir, string(name))
	return cmp.Or(s.renamed[p], p)
}

// nameIfOther returns the value of localFile.Name for the path p with this name on the disk.
func nameIfOther(p names.Path, name string) string {
	if name == path.Base(string(p)) {
		return ""
	}
	return name
}

func joinPath[T ~string](dir T, name string) T {
	if dir == "." {
		return T(name)
	}
	return dir + "/" + T(name)
}

// isAtOrBelowAny reports whether the set has p or one of its parents, including ".".
func isAtOrBelowAny[T ~string, V any](p T, set map[T]V) bool {
	for ; len(set) > 0; p = T(index.Parent(names.Path(p))) {
		if _, has := set[p]; has || p == "." {
			return has
		}
	}
	return false
}

func (f *folder) makeAbsolute(local string) string {
	return filepath.Join(f.dir, filepath.FromSlash(local))
}
