package saving

import (
	"path/filepath"

	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
)

// Seeding returns what serves the saved files; it may be nil. A Store must move them through it.
func (t *Tree) Seeding() *fetch.Seeding { return t.job.Seeding }

// pathInFolder returns fetch.SavedFile.Entry for a file with these paths in the listing and on the disk. t may be nil.
func (t *Tree) pathInFolder(listed names.Path, local string) string {
	if t != nil && t.store != nil {
		return string(listed)
	}
	return local
}

// serveSaved serves the file from its target.
func (s *File) serveSaved() {
	s.Job.Seeding.Add(fetch.SavedFile{ID: s.ID, Size: s.Size, Outboard: s.outboard,
		Dir: s.Root.Name(), Name: s.Name, Entry: s.tree.pathInFolder(s.Path, s.Name)})
}

// serveSmallFile serves a file that was just written under this name.
func (f *filler) serveSmallFile(file *fetch.SmallFile, name string) {
	f.tree.job.Seeding.Add(fetch.SavedFile{ID: file.Entry.ID, Size: file.Entry.Size,
		Dir: f.root.Name(), Name: name, Entry: f.tree.pathInFolder(file.Entry.Path, file.Local)})
}

// moveWhileServing is moveToTarget for a file that is served under its partial name.
func (u stagedFile) moveWhileServing(s *fetch.Seeding) error {
	dir := u.root.Name()
	err := s.MoveFile(u.file.Entry.ID, filepath.Join(dir, u.temp), dir, u.name, func() error { return u.moveToTarget(u.replace) })
	if err != nil {
		s.Forget(u.file.Entry.ID)
	}
	return err
}
