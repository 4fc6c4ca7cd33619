package download

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
)

// A download of the user's own sealed pin restricts the files that it writes, and no others; see catalog.RestrictRestored.

// restore is the part of a download that only the user's own sealed pin has.
type restore struct {
	from  catalog.SealedPin
	paths []string     // the files and directories that it writes
	ids   []content.ID // the contents of their files
}

// rememberRestore is the part of RememberScope for a restore.
func (d *Download) rememberRestore(path string, id content.ID, listFiles func() ([]content.ID, error)) (err error) {
	d.restore.ids = []content.ID{id}
	if listFiles != nil {
		if d.restore.ids, err = listFiles(); err != nil {
			return err
		}
	}
	return d.restrictRestoredPaths(path)
}

// restrictRestoredPaths must be called before anything is saved at these paths.
func (d *Download) restrictRestoredPaths(paths ...string) error {
	d.restore.paths = paths
	return d.excuseFullDisk(d.Catalog.RestrictRestored(catalog.Restored{Scope: d.Scope, From: d.restore.from}, paths, nil))
}

// restrictRestoredFiles lets the restriction follow the saved files if they are moved or copied.
func (d *Download) restrictRestoredFiles() error {
	if d.restore == nil || len(d.restore.paths) == 0 {
		return nil
	}
	var files []disk.Identity
	collect := func(path string, e fs.DirEntry, err error) error {
		switch {
		case len(files) == catalog.RestrictedFiles:
			return fs.SkipAll
		case err != nil || !e.Type().IsRegular():
			return nil
		}
		if info, err := disk.Lstat(path); err == nil {
			files = append(files, disk.IdentityOf(info))
		}
		return nil
	}
	for _, path := range d.restore.paths {
		filepath.WalkDir(path, collect) // collect returns no error
	}
	if len(files) == 0 {
		return nil
	}
	r := catalog.Restored{Scope: d.Scope, From: d.restore.from}
	last := slices.MaxFunc(files, func(a, b disk.Identity) int { return cmp.Compare(a.Ctime, b.Ctime) })
	return d.excuseFullDisk(errors.Join(d.Catalog.RestrictRestored(r, nil, files), d.Catalog.RestrictLaterCopies(r, d.restore.ids, last.Ctime)))
}

// isRestoreAmongOriginals reports whether the target is a directory of the user, which must not be restricted as a whole.
func (f *folder) isRestoreAmongOriginals() bool {
	if f.restore == nil || len(f.written) > catalog.RestrictedFiles {
		return false
	}
	entries, _ := os.ReadDir(f.at.path) // after an error, the whole directory is restricted
	known, err := f.Catalog.RestrictedAt(f.at.path)
	return len(entries) > 0 && known == nil && err == nil
}

// rememberScopeOfTree is RememberScope for a directory.
func (f *folder) rememberScopeOfTree() error {
	if !f.isRestoreAmongOriginals() {
		return f.RememberScope(f.at.path, f.origin.ID, f.tree.Contents)
	}
	if err := f.rememberNetwork(f.origin.ID, f.tree.Contents); err != nil {
		return err
	}
	var paths []string
	for _, local := range f.written {
		paths = append(paths, filepath.Join(f.at.path, filepath.FromSlash(local)))
	}
	return f.restrictRestoredPaths(paths...)
}
