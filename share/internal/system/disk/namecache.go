package disk

import (
	"os"
	"path/filepath"
	"runtime"
	"time"
)

// NameCache remembers the names in large directories for as long as their ctimes prove that they are unchanged. It does that only on
// local disks of Linux. The zero value is empty. It is not safe for concurrent use.
type NameCache struct {
	dirs  map[[2]uint64]cachedNames // by device and inode
	early cachedNames               // see Remember
}

type cachedNames struct {
	dir   Identity
	names []string
}

// cachedNamesMin is the number of entries from which a directory takes much longer to list than to look at.
const cachedNamesMin = 500

// ReadNames is like the function ReadNames. The caller must not change the result.
func (c *NameCache) ReadNames(root *os.Root, dir string) ([]string, error) {
	start := time.Now()
	info, err := StatIn(root, dir) // first, so that a change during the listing gives the directory another identity
	if err != nil || runtime.GOOS != "linux" {
		return ReadNames(root, dir)
	}
	now := IdentityOf(info)
	if c.early.names != nil && c.early.dir == now {
		return c.early.names, nil
	}
	key := [2]uint64{now.Dev, now.Ino}
	if cached, has := c.dirs[key]; has && cached.dir == now {
		return cached.names, nil
	}
	delete(c.dirs, key)
	names, err := ReadNames(root, dir)
	if err == nil && len(names) >= cachedNamesMin && showsLaterChanges(filepath.Join(root.Name(), dir), now, start) {
		if c.dirs == nil {
			c.dirs = map[[2]uint64]cachedNames{}
		}
		c.dirs[key] = cachedNames{now, names}
	}
	return names, err
}

// Remember keeps the names of a directory that was read ahead, until the next call.
func (c *NameCache) Remember(e EarlyInfos) { c.early = cachedNames{e.dir, e.names} }

// showsLaterChanges reports whether a directory gets another identity by any change after the time start.
func showsLaterChanges(dir string, now Identity, start time.Time) bool {
	return !now.Settable() && now.Settled(start) == now && !IsRemote(dir)
}
