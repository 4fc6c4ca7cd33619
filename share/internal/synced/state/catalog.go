package state

import (
	"path/filepath"
	"strings"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
)

// CompareWithCatalog returns the paths that the catalog has for the folder at dir, although they have no record. It also returns the
// local paths of the files that the catalog lacks, because a scan had to skip them. It keeps no list of all files.
func (s *Folder) CompareWithCatalog(c *catalog.Catalog, key catalog.Key, dir string) (stale []string, unshared map[string]bool) {
	prefix := strings.TrimSuffix(filepath.Join(dir, "x"), "x")
	shared := int64(0)
	for file, err := range c.FilesOfShare(key) {
		if err != nil {
			continue
		}
		local, inside := strings.CutPrefix(file.Path, prefix)
		recorded := false
		for _, p := range s.findByLocalPath(filepath.ToSlash(local)) {
			here := s.Here.Get(p)
			recorded = recorded || (inside && here != (LocalFile{}))
			if inside && index.IsFile(here.ID) && here.ID == file.ID {
				shared++
			}
		}
		if !recorded {
			stale = append(stale, file.Path)
		}
	}
	if shared == s.Files {
		return stale, nil
	}
	unshared = map[string]bool{}
	for p, here := range s.Here.All() {
		local := s.FindLocalPath(p)
		if file, _, _ := c.File(key, prefix+filepath.FromSlash(local)); index.IsFile(here.ID) && file.ID != here.ID { // also after an error
			unshared[local] = true
		}
	}
	return stale, unshared
}
