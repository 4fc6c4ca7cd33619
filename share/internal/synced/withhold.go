package synced

import (
	"cmp"
	"os"
	"path"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// A device does not upload a file that it excludes, nor its old versions. The scan takes such files out of the catalog; see withdraw.go.
// Other devices may ask before that scan, so each upload is also checked against the rules.

// uploadRules are the rules of a folder for uploads. They are safe for concurrent use, and keep no directory open.
type uploadRules struct {
	areCurrent atomic.Bool
	system     atomic.Pointer[disk.System] // nil until the loop has examined the disk

	mu       sync.Mutex
	rules    *disk.Rules
	readDirs map[string]bool // rules needs no disk for the files in these
	dirNames disk.NameCache
}

// expire makes the next upload read the rules again.
func (u *uploadRules) expire() { u.areCurrent.Store(false) }

func (u *uploadRules) setSystem(system disk.System) {
	u.system.Store(&system)
	u.expire()
}

// Excludes reports whether the folder at dir excludes the file at an absolute path, or its rules can't be read.
func (s *Syncer) Excludes(dir, file string) bool {
	f, err := s.findByDir(dir)
	if err != nil {
		return true
	}
	relative, err := filepath.Rel(dir, file)
	if err != nil {
		return true
	}
	excluded, err := f.holdings.excludesUpload(filepath.ToSlash(relative))
	return excluded || err != nil
}

// excludesUpload applies the rules to a file of the folder, or to an old version.
func (h *holdings) excludesUpload(at string) (bool, error) {
	if placing.IsStaged(at) { // another device has sent it
		return false, nil
	}
	local := placing.FormerPath(at)
	u := &h.uploadRules
	u.mu.Lock()
	defer u.mu.Unlock()
	wereCurrent := u.areCurrent.Swap(true)
	if !wereCurrent {
		u.rules = nil
		u.readDirs = map[string]bool{}
	}
	if dir := path.Dir(local); !u.readDirs[dir] {
		root, err := os.OpenRoot(h.dir)
		if err != nil {
			return false, err
		}
		defer root.Close()
		if u.rules == nil {
			u.rules = h.store.peekRules(root, *cmp.Or(u.system.Load(), &h.syncer.System))
			u.rules.Names = &u.dirNames
		}
		u.rules.SetRoot(root)
		u.readDirs[dir] = true
	}
	return u.rules.Excludes(local, false)
}

// withholds reports whether a rule is known to exclude a file or an old version. While the rules can't be read, other devices must
// wait for it, and not give it up.
func (h *holdings) withholds(at string) bool {
	excluded, _ := h.excludesUpload(at)
	return excluded
}

// recheckUploads applies changed rules, also to the uploads that run.
func (h *holdings) recheckUploads() {
	h.uploadRules.expire()
	h.syncer.Publisher.NotifyChange()
}
