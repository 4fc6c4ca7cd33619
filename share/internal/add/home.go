package add

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// ownFor is how long ownFiles is valid. Without this cache, each added file would cause a read of the data
// directory.
const ownFor = time.Second

// ownFiles are the identities of the files in this peer's data directories. Several jobs use the same value,
// so it must not be modified.
type ownFiles struct {
	files   []disk.Identity // the data directories and their entries
	outside string          // a directory that was found to be outside of all data directories
	till    time.Time
}

// refuseDataDir follows symbolic links in a.path, and returns ErrNotShareable if the result is in a data directory. regularFile
// is true if a.path itself is a regular file, and not a link to one.
func (a *addJob) refuseDataDir(regularFile bool) error {
	known := a.adder.own.Load()
	if known == nil || time.Now().After(known.till) {
		files, err := a.adder.dataDirIdentities()
		if err != nil {
			return err
		}
		known = &ownFiles{files: files, till: time.Now().Add(ownFor)}
	}
	a.own = known.files
	dir := filepath.Dir(a.path)
	if regularFile && known.outside == dir {
		return nil // dir is known to be outside the data directory; openAndHashFile still refuses a hard link to a file inside it
	}
	inside, err := disk.InsideHome(a.path, a.isInDataDir)
	if err == nil && inside && !a.adder.Files.IsTemporary(a.path) {
		err = fmt.Errorf("it is in a p2pshare data directory: %w", report.ErrNotShareable)
	}
	if err == nil && regularFile {
		known = &ownFiles{known.files, dir, known.till}
	}
	a.adder.own.Store(known)
	return err
}

// dataDirIdentities returns the identities of this peer's data directories and of their entries.
func (ad *Adder) dataDirIdentities() ([]disk.Identity, error) {
	own := []disk.Identity{ad.Home}
	for _, dir := range ad.Dirs {
		if dir == "" {
			continue
		}
		entries, err := os.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		names := []string{"."}
		for _, e := range entries {
			names = append(names, e.Name())
		}
		for _, name := range names {
			if id, err := disk.IdentifyNumbered(filepath.Join(dir, name)); err == nil {
				own = append(own, id)
			}
		}
	}
	return own, nil
}

// isInDataDir reports whether an existing file is in this peer's data directory. It reads the data directory again
// to be sure, because a new file may have the inode number of a deleted one.
func (a *addJob) isInDataDir(id disk.Identity) bool {
	if !slices.ContainsFunc(a.own, id.SameFile) {
		return false
	}
	files, err := a.adder.dataDirIdentities()
	return err != nil || slices.ContainsFunc(files, id.SameFile)
}
