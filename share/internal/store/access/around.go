package access

import (
	"path/filepath"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
)

// ListFoldersServing returns the paths of the shared directories from which other peers can get an entry, the nearest first.
func (ru *Rules) ListFoldersServing(entry string) (dirs []string, _ error) {
	for path := entry; path != filepath.Dir(path); path = filepath.Dir(path) {
		dir, isShared, err := ru.Catalog.ByPath(filepath.Dir(path))
		if err != nil {
			return nil, err
		}
		if !isShared || dir.Kept || !ru.givesEntry(dir, entry) {
			continue
		}
		dirs = append(dirs, dir.Path)
	}
	return dirs, nil
}

// givesEntry reports whether a directory has files at path, and does not withhold them. After an error it is false.
func (ru *Rules) givesEntry(dir catalog.Record, path string) bool {
	has, _ := ru.Catalog.HasFilesAt(dir.Key, path)
	isWithheld := HasFixedListing(dir) && ru.isRestrictedEntry(dir, path)
	return has && !isWithheld
}
