package spelling

import (
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/names"
	"golang.org/x/text/unicode/norm"
)

// findNameOnDisk returns the name under which its directory lists an existing entry.
func (r *reader) findNameOnDisk(path string, info fs.FileInfo) string {
	dir, name := filepath.Split(path)
	mayBeShort := runtime.GOOS == "windows" && strings.Contains(name, "~") // such as PROGRA~1
	if mayBeShort && !osfile.IsLink(info) {
		if real, err := filepath.EvalSymlinks(path); err == nil {
			return filepath.Base(real)
		}
	}

	listed, isTested := r.dirs[dir]
	if !isTested {
		other := respell(name)
		if other == name {
			return name
		}
		if _, err := os.Lstat(dir + other); err == nil {
			listed = recentDirs.list(dir)
		}
		r.dirs[dir] = listed
	}
	if listed == nil || listed.has(name) {
		return name
	}
	return readDirNames(dir).find(name) // on FAT, a directory keeps its time when it changes
}

// respell returns a name that some disks treat as the same one. It prefers ASCII letters, because some fold no others.
func respell(name string) string {
	flipped := strings.Map(func(r rune) rune {
		if r <= unicode.MaxASCII && unicode.IsLetter(r) {
			return r ^ 0x20
		}
		return r
	}, name)
	if flipped != name {
		return flipped
	}

	for _, other := range []string{strings.ToUpper(name), strings.ToLower(name), norm.NFD.String(name)} {
		if other != name {
			return other
		}
	}
	return norm.NFC.String(name)
}

// dirNames are the names in a directory that may ignore letter case.
type dirNames struct {
	sorted []string
	stamp  stamp
}

// dirCache spares a command with many paths from listing their directory for each one.
type dirCache struct {
	mu   sync.Mutex
	dirs map[string]*dirNames // guarded by mu
}

var recentDirs dirCache

// cachedDirsMax is the number of directories at which a dirCache is emptied.
const cachedDirsMax = 64

func (c *dirCache) list(dir string) *dirNames {
	c.mu.Lock()
	listed := c.dirs[dir]
	c.mu.Unlock()
	if listed != nil && listed.stamp.equals(readStamp(dir)) {
		return listed
	}

	listed = readDirNames(dir)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dirs == nil || len(c.dirs) == cachedDirsMax {
		c.dirs = map[string]*dirNames{}
	}
	c.dirs[dir] = listed
	return listed
}

// readDirNames returns nil if dir can't be listed.
func readDirNames(dir string) *dirNames {
	before := readStamp(dir)
	f, err := osfile.Open(dir)
	if err != nil {
		return nil
	}
	defer f.Close()

	all, _ := f.Readdirnames(-1) // a name that is not found keeps its spelling
	slices.Sort(all)
	return &dirNames{all, before}
}

func (d *dirNames) has(name string) bool {
	_, isListed := slices.BinarySearch(d.sorted, name)
	return isListed
}

func (d *dirNames) find(name string) string {
	if d == nil || d.has(name) {
		return name
	}

	key := names.Caseless(name)
	for _, listed := range d.sorted {
		if names.Caseless(listed) == key {
			return listed
		}
	}
	return name
}
