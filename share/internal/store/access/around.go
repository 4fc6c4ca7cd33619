package access

import (
	"path/filepath"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
)

// ListFoldersServing returns the paths of the shares from which other peers can get an entry, the nearest first. These are
// the directories around it, and its other names.
func (ru *Rules) ListFoldersServing(entry string) (dirs []string, _ error) {
	same, err := ru.Catalog.SharesAt(entry)
	if err != nil {
		return nil, err
	}
	above, err := ru.Catalog.RecordsAbove(entry)

	for _, r := range slices.Concat(same, above) {
		isForOthers := r.Owner.IsZero() && !r.Kept && r.SuspendedBy == ""
		if isForOthers && r.Path != entry && ru.givesEntry(r, entry) {
			dirs = append(dirs, r.Path)
		}
	}
	return dirs, err
}

// givesEntry reports whether a directory has files at path, and does not withhold them. After an error it is false.
func (ru *Rules) givesEntry(dir catalog.Record, path string) bool {
	has, _ := ru.Catalog.HasFilesAt(dir.Key, path)
	isRestricted := func(local string) bool { return ru.isRestrictedEntry(dir, filepath.Join(dir.Path, local)) }
	isWithheld := HasFixedListing(dir) && slices.ContainsFunc(ru.Catalog.Locate(dir.Path, path), isRestricted)
	return has && !isWithheld
}
