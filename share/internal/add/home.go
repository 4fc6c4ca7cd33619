package add

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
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

// dataDirs keeps this peer's data directories out of all shares. It owns the cache of their files, and is safe for concurrent use.
type dataDirs struct {
	paths       []string
	home        disk.Identity          // of the first path
	isTemporary func(path string) bool // true for a path in them that may be shared nevertheless

	own atomic.Pointer[ownFiles]
}

// dataDirGuard recognises the files of the data directories for one job. The zero value recognises none.
type dataDirGuard struct {
	dirs *dataDirs
	own  []disk.Identity // files and directories in this peer's data directories
}

// refuseDataDir follows symbolic links in path, and returns ErrNotShareable if the result is in a data directory. regularFile
// is true if path itself is a regular file, and not a link to one. The guard is for the files that a job finds at path.
func (d *dataDirs) refuseDataDir(path string, regularFile bool) (dataDirGuard, error) {
	known := d.own.Load()
	if known == nil || time.Now().After(known.till) {
		files, err := d.dataDirIdentities()
		if err != nil {
			return dataDirGuard{}, err
		}
		known = &ownFiles{files: files, till: time.Now().Add(ownFor)}
	}
	guard := dataDirGuard{dirs: d, own: known.files}
	dir := filepath.Dir(path)
	if regularFile && known.outside == dir {
		return guard, nil // dir is known to be outside the data directory; openAndHashFile still refuses a hard link to a file inside it
	}
	inside, err := disk.InsideHome(path, guard.isInDataDir)
	if err == nil && inside && !d.isTemporary(path) {
		err = fmt.Errorf("it is in a p2pshare data directory: %w", report.ErrNotShareable)
	}
	if err == nil && regularFile {
		known = &ownFiles{known.files, dir, known.till}
	}
	d.own.Store(known)
	return guard, err
}

// dataDirIdentities returns the identities of this peer's data directories and of their entries.
func (d *dataDirs) dataDirIdentities() ([]disk.Identity, error) {
	own := []disk.Identity{d.home}
	for _, dir := range d.paths {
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
func (g dataDirGuard) isInDataDir(id disk.Identity) bool {
	if !slices.ContainsFunc(g.own, id.SameFile) {
		return false
	}
	files, err := g.dirs.dataDirIdentities()
	return err != nil || slices.ContainsFunc(files, id.SameFile)
}
