package download

import (
	"os"
	"path/filepath"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
)

// A download of the user's own sealed pin restricts the files that it writes, and no others.

// isRestoreAmongOriginals reports whether the target is a directory of the user, which must not be restricted as a whole.
func (f *folder) isRestoreAmongOriginals() bool {
	if !f.isRestore || len(f.written) > catalog.RestrictedFiles {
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
		path := filepath.Join(f.at.path, filepath.FromSlash(local))
		known, err := f.Access.RecordedRestriction(path)
		if err != nil {
			return err
		}
		if known == nil || known.Cause != catalog.CauseUser {
			paths = append(paths, path)
		}
	}
	ids, err := f.tree.Contents()
	if err != nil {
		return err
	}
	return f.excuseFullDisk(f.Catalog.RestrictPaths(f.restriction(), paths, ids))
}
