package placing

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// KeptFiles are the old versions that never expire, because they may be the only copies. They are listed until the user has
// moved or deleted them. Its methods are safe for concurrent use.
type KeptFiles struct {
	mu      sync.Mutex
	count   int64
	first   []string  // local paths
	counted time.Time // zero: more may have been added
}

// recountAfter is how long the number stays if the first files are still there.
const recountAfter = time.Minute

// NoteAdded makes the next call of List count again.
func (k *KeptFiles) NoteAdded() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.counted = time.Time{}
}

// List returns the number of the kept files of the folder at dir, and the first ones, at most firstMax.
func (k *KeptFiles) List(dir string, firstMax int) (count int64, first []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	isGone := func(local string) bool { return disk.IsGone(filepath.Join(dir, filepath.FromSlash(local))) }
	if k.counted.IsZero() || (k.count > 0 && time.Since(k.counted) > recountAfter) || slices.ContainsFunc(k.first, isGone) {
		k.recount(dir, firstMax)
	}
	for _, local := range k.first {
		first = append(first, names.Escape(local))
	}
	return k.count, first
}

func (k *KeptFiles) recount(dir string, firstMax int) {
	k.count = 0
	k.first = nil
	root, err := os.OpenRoot(dir)
	if err != nil {
		k.counted = time.Time{}
		return
	}
	defer root.Close()
	for _, name := range slices.Sorted(slices.Values(disk.NamesIn(root, disk.OldDir))) {
		if !strings.HasPrefix(name, OwnDir) {
			continue
		}
		fs.WalkDir(root.FS(), path.Join(disk.OldDir, name), func(local string, d fs.DirEntry, err error) error {
			if err != nil || !d.IsDir() { // what can't be read counts as one file
				k.count++
				if len(k.first) < firstMax {
					k.first = append(k.first, local)
				}
			}
			return nil
		})
	}
	k.counted = time.Now()
}
