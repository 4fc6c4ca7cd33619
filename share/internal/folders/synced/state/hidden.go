package state

import "github.com/p2pshare/p2pshare/share/names"

// hiddenFiles are the files that have a record, but that a rule excludes by now. The scans find them, so no journal stores them.
type hiddenFiles struct {
	paths       map[names.Path]bool
	files, size int64
}

// IsHidden reports whether the last scan has found the file at p excluded. It is then neither counted, sent nor changed.
func (s *Folder) IsHidden(p names.Path) bool { return s.hidden.paths[p] }

// SetHidden changes the result of IsHidden.
func (s *Folder) SetHidden(p names.Path, hidden bool) {
	file := s.Here.Get(p)
	s.countFile(p, file, -1)
	if hidden {
		s.hidden.paths[p] = true
	} else {
		delete(s.hidden.paths, p)
	}
	s.countFile(p, file, 1)
}

// CountShown returns the number and the size of the files on this disk that this device syncs.
func (s *Folder) CountShown() (files, size int64) {
	return s.Files - s.hidden.files, s.Size - s.hidden.size
}
